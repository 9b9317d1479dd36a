"""A counter with a large snapshot, which it does not finish while the file HOLD exists."""

import os
import time

import tern_cluster as tern


class Hoard(tern.StateMachine):
    exactly_once = True
    canonical_snapshots = True
    count = 0

    def on_message(self, sender, _command):
        self.count += 1
        self.answer(sender, str(self.count))

    def save(self):
        if os.path.exists(os.environ["HOLD"]):
            print("holding the snapshot", flush=True)
        while os.path.exists(os.environ["HOLD"]):
            time.sleep(0.01)
        for _ in range(300):
            yield str(self.count).ljust(60_000)

    def load(self, record):
        self.count = int(record.strip())


if __name__ == "__main__":
    tern.run_service(Hoard)
