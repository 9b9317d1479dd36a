"""A bank with its state in SQL. docs/tutorial.md takes it from a test to three secured members."""

from typing import Annotated

import tern_cluster as tern

Amount = Annotated[int, {"minimum": 1, "maximum": 10**9}]
SCHEMA = """CREATE TABLE bookings(id INTEGER PRIMARY KEY, account TEXT, amount INTEGER);
    CREATE INDEX by_account ON bookings(account, amount)"""


class InsufficientFunds(tern.Problem, http_status=409):
    balance: int


class Forbidden(tern.Problem, http_status=403): ...


class Bank(tern.StoredStateMachine):
    schema = (SCHEMA,)
    event_options = tern.EventOptions(consumers=["worker"])

    @tern.query
    def balance(self) -> int:
        sql = "SELECT coalesce(sum(amount), 0) FROM bookings WHERE account = ?"
        return int(self.store.execute(sql, self.cluster.caller).value())

    @tern.command(refuses=[Forbidden])
    def deposit(self, account: str, amount: Amount) -> None:
        """The worker books what comes in, and returns the payouts that have failed."""
        if self.cluster.caller != "worker":
            raise Forbidden
        self.book(account, amount)

    @tern.command(refuses=[InsufficientFunds])
    def transfer(self, target: str, amount: Amount) -> int:
        self.book(self.cluster.caller, -amount)
        self.book(target, amount)
        return self.balance()

    @tern.command(refuses=[InsufficientFunds])
    def pay_out(self, iban: str, amount: Amount) -> None:
        self.book(self.cluster.caller, -amount)
        self.emit({"account": self.cluster.caller, "iban": iban, "amount": amount})

    @tern.command
    def transfer_later(self, seconds: Amount, target: str, amount: Amount) -> int:
        return self.cluster.schedule(seconds, "transfer", {"target": target, "amount": amount})

    def book(self, account: str, amount: int) -> None:
        if amount < 0 and self.balance() < -amount:
            raise InsufficientFunds(self.balance())
        self.store.execute("INSERT INTO bookings(account, amount) VALUES (?, ?)", account, amount)


if __name__ == "__main__":
    tern.run_service(Bank)
