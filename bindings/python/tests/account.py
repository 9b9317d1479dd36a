"""A service that diverges if its members have different values of RATE."""

import os

import tern_cluster as tern


class Account(tern.StateMachine):
    exactly_once = True
    canonical_snapshots = True
    replies_depend_on_member = True  # Only a snapshot shows the difference.
    balance = 0

    def on_message(self, sender, amount):
        self.balance += int(amount) * int(os.environ["RATE"])
        self.answer(sender, str(self.balance))

    def save(self):
        yield str(self.balance)

    def load(self, record):
        self.balance = int(record)


if __name__ == "__main__":
    tern.run_service(Account)
