"""The member of lab/bench/programs/store_member.cpp in Python: store_member.py member ACCOUNTS FLAG..."""

import struct
import sys

import tern_cluster as tern

ACCOUNTS = int(sys.argv[2])
BRANCHES = max(ACCOUNTS // 100_000, 1)
TRANSACTION = struct.Struct("<4q")


class Bank(tern.StoredStateMachine):
    schema = (
        f"""CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance, filler);
        CREATE TABLE tellers(id INTEGER PRIMARY KEY, balance);
        CREATE TABLE branches(id INTEGER PRIMARY KEY, balance);
        CREATE TABLE history(account, delta, teller, branch, time);
        WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT {ACCOUNTS})
        INSERT INTO accounts SELECT i, 0, zeroblob(84) FROM n;
        INSERT INTO tellers SELECT id, 0 FROM accounts ORDER BY id LIMIT {BRANCHES * 10};
        INSERT INTO branches SELECT id, 0 FROM accounts ORDER BY id LIMIT {BRANCHES}""",
    )

    def on_message(self, sender: int | None, message: bytes, /) -> None:
        if len(message) != TRANSACTION.size:
            self.answer(sender, message)
            return
        account, teller, branch, delta = TRANSACTION.unpack(message)
        execute = self.store.execute
        execute("UPDATE accounts SET balance = balance + ? WHERE id = ?", delta, account)
        balance = execute("SELECT balance FROM accounts WHERE id = ?", account).value()
        execute("UPDATE tellers SET balance = balance + ? WHERE id = ?", delta, teller)
        execute("UPDATE branches SET balance = balance + ? WHERE id = ?", delta, branch)
        row = (account, delta, teller, branch)
        execute("INSERT INTO history VALUES (?, ?, ?, ?, CURRENT_TIMESTAMP)", *row)
        self.answer(sender, str(balance))


if __name__ == "__main__":
    del sys.argv[1:3]
    tern.run_service(Bank)
