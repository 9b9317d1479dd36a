"""A service whose first argument names a JSON file with its limit, and whether its bug is fixed.

It charges a fee while a file with the suffix .fee exists beside that one.
"""

import json
import os
import pathlib
import sys

import tern_cluster as tern

BUILD_PATH = pathlib.Path(sys.argv.pop(1))
BUILD = json.loads(BUILD_PATH.read_text())


class Payments(tern.StateMachine):
    exactly_once = tern.ExactlyOnceLimits(max_key_bytes=BUILD.get("max_key_bytes", 1 << 20))
    answers_queries = True
    stops_on_exception = False
    raises_before_changes = not BUILD.get("counts_first")
    paid = 0

    def on_message(self, sender, amount):
        self.paid += 1000 if BUILD.get("counts_first") and not amount.isdigit() else 0
        if amount == b"crash":
            os.abort()
        self.paid += int(float(amount) if BUILD.get("is_corrected") else amount)
        self.paid += BUILD_PATH.with_suffix(".fee").exists()
        self.answer(sender, str(self.paid))

    def on_query(self, caller, request):
        return str(self.paid)

    def save(self):
        yield str(self.paid)

    def load(self, record):
        self.paid = int(record)


tern.run_service(Payments)
