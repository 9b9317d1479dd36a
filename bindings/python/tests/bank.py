"""A service with a store. A command is a JSON list of statements, each with its arguments."""

import json
import os
import sys
import threading

import tern_cluster as tern


class Bank(tern.StoredStateMachine):
    schema = ("CREATE TABLE accounts(name PRIMARY KEY, balance CHECK (balance >= 0), photo)",)
    answers_queries = True
    event_options = tern.EventOptions()

    def on_message(self, sender, message):
        self.emit(message)
        self.answer(sender, json.dumps([self.store.execute(*each) for each in json.loads(message)]))

    def on_query(self, caller, request):
        return json.dumps(self.store.execute(request.decode()))


class SavingBank(Bank):
    """It has a save() of its own, so every member runs it."""

    def save(self):
        return ()


class FragileBank(Bank):
    """Two commands end or hang its process. Any other gets a random reply, which it stores."""

    reads_only_store = True

    def on_message(self, sender, message):
        if message == b"crash":
            os.abort()
        if message == b"hang":
            threading.Event().wait()
        name = os.urandom(8).hex()
        self.store.execute("INSERT INTO accounts(name) VALUES (?)", name)
        self.answer(sender, name)


class WrongBank(SavingBank):
    """It sends the same replies and events, but opens an account with another balance."""

    def on_message(self, sender, message):
        super().on_message(sender, message)
        if message == OPEN.encode():
            self.store.execute("UPDATE accounts SET balance = 99 WHERE name = 'ada'")


class UpgradedBank(Bank):
    versions = range(2)
    schema = (
        *Bank.schema,
        "ALTER TABLE accounts ADD bonus; UPDATE accounts SET bonus = balance / 10",
    )


def transfer(amount):
    update = "UPDATE accounts SET balance = balance + ? WHERE name = ?"
    return json.dumps([[update, amount, "grace"], [update, -amount, "ada"]])


OPEN = json.dumps([["INSERT INTO accounts VALUES ('ada', 100, NULL), ('grace', 0, NULL)"]])
BALANCES = "SELECT balance FROM accounts WHERE name IN ('ada', 'grace') ORDER BY name"

if __name__ == "__main__":
    variants = {
        "--saving": SavingBank,
        "--fragile": FragileBank,
        "--other-rows": WrongBank,
        "--upgraded": UpgradedBank,
    }
    tern.run_service(variants[sys.argv.pop(1)] if sys.argv[1] in variants else Bank)
