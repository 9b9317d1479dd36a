"""A service for the tests whose save, load and every ten commands take TERN_SLOW_SECONDS."""

import os
import time

import tern_cluster as tern

SECONDS = float(os.environ.get("TERN_SLOW_SECONDS", "4"))


class SlowCounter(tern.StateMachine):
    exactly_once = True
    count = 0

    def on_message(self, sender, message):
        if message == b"add":
            time.sleep(SECONDS / 10)
            self.count += 1
        self.answer(sender, str(self.count))

    def save(self):
        time.sleep(SECONDS)
        yield str(self.count)

    def load(self, record):
        time.sleep(SECONDS)
        self.count = int(record)
        print(f"loaded {self.count}", flush=True)


if __name__ == "__main__":
    tern.run_service(SlowCounter)
