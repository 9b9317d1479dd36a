"""A service with a store, in the test kit and on real members."""

import contextlib
import json
import pathlib
import sqlite3
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import tern_cluster as tern
from bank import BALANCES, OPEN, Bank, transfer
from members import PATIENCE_SECONDS, TERN, running_cluster, wait_for

BANK = [sys.executable, pathlib.Path(__file__).with_name("bank.py")]


def test_values_come_back_as_they_were_given():
    given = (None, -(2**63), 0.5, "é\0", b"\xff", "", b"")

    class Checker(Bank):
        def on_message(self, sender, message):
            assert self.store.execute("SELECT ?, ?, ?, ?, ?, ?, ?", *given) == [given]
            assert self.store.execute("INSERT INTO accounts(name) VALUES (1), (2)").changes == 2
            with pytest.raises(tern.SqlError) as failure:
                self.store.execute("INSERT INTO accounts(name) VALUES (?)", True)
            assert failure.value.is_constraint
            with pytest.raises(OverflowError):
                self.store.execute("SELECT ?", 2**63)
            with pytest.raises(TypeError):
                self.store.execute("SELECT ?", [1])
            self.answer(sender, str(self.store.execute("SELECT count(*) FROM accounts").value()))

    with tern.Harness(Checker) as harness:
        assert harness.call("") == b"2"


def test_a_large_store_survives_a_failed_call_a_lost_disk_and_a_restore(tmp_path):
    fill = """WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 8000)
        INSERT INTO accounts SELECT i, 0, randomblob(1000) FROM n"""
    member = [*BANK, "-Dtern.cluster.store.cache.size=1m"]
    with (
        running_cluster(*[member] * 3) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
    ):
        for command in [OPEN, json.dumps([[fill]]), transfer(30)]:
            client.call(command)
        with pytest.raises(tern.CallFailedError):
            client.call(transfer(80))
        assert json.loads(client.query(BALANCES)) == [[70], [30]]
        assert client.event_status().newest.sequence == 3

        leader = cluster.leader()
        wait_for("the snapshot", lambda: leader.tool("snapshot"))
        export = [TERN, "store", "export", leader.data, tmp_path / "bank.db", "--json"]
        exported = json.loads(subprocess.check_output(export))
        assert exported["bytes"] > 8_000_000
        client.call(transfer(1))
        assert subprocess.call(export) == 1
        with contextlib.closing(sqlite3.connect(tmp_path / "bank.db")) as copy:
            assert copy.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
            assert copy.execute(BALANCES).fetchall() == [(70,), (30,)]

        follower = next(each for each in cluster.members if each is not leader)
        follower.kill()
        follower.wipe()
        follower.start()
        follower.await_output(": ready")
        wait_for("the transfer", lambda: leader.tool("transfer-leadership", str(follower.id)))
        assert json.loads(client.call(json.dumps([[BALANCES]]))) == [[[69], [31]]]
        leader.kill()
        subprocess.check_output([*BANK, "--replay", leader.data])
        subprocess.check_output([TERN, "restore", leader.data, tmp_path / "restored"])
    again = [tmp_path / "restored", tmp_path / "again.db", "--until", str(exported["position"])]
    subprocess.check_output([TERN, "store", "export", *again])
    assert (tmp_path / "again.db").read_bytes() == (tmp_path / "bank.db").read_bytes()


def test_a_member_whose_rows_differ_is_repaired():
    saving, other = [*BANK, "--saving"], [*BANK, "--other-rows"]
    with (
        running_cluster(saving, saving, other) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
    ):
        client.call(OPEN)
        cluster.members[2].await_output("differ")
        client.call(transfer(30))
        assert json.loads(client.query(BALANCES)) == [[70], [30]]


@pytest.mark.parametrize("command", ["crash", "hang"])
def test_a_command_that_kills_its_leader_fails_and_the_others_stay_true(command):
    member = [*BANK, "--fragile", "-Dtern.cluster.store.time.limit=1s"]
    with (
        running_cluster(*[member] * 3) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
        ThreadPoolExecutor() as caller,
    ):
        names = [client.call("open").decode()]
        call = caller.submit(client.call, command)
        deaths = []

        def supervise():
            for each in cluster.members:
                if each.process.poll() is not None:
                    deaths.append(each.id)
                    each.start()
            return call.done()

        wait_for("the call to end", supervise)
        assert isinstance(call.exception(), tern.CallFailedError)
        # If the second victim restarts before the first, the next leader knows of one death only.
        assert len(deaths) in (2, 3)
        names.append(client.call("open").decode())
        stored = json.loads(client.query("SELECT name FROM accounts ORDER BY rowid"))
        assert stored == [[name] for name in names]


def test_a_rolling_upgrade_changes_the_schema_and_keeps_the_keys_and_events_on_disk():
    padded = json.dumps([["SELECT ?", " " * 2000]])
    bonuses = "SELECT bonus FROM accounts ORDER BY name"
    with (
        running_cluster(BANK, BANK, BANK) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
    ):
        client.call(OPEN)
        client.call(transfer(30), key="first")
        for number in range(500):
            client.call(padded, key=str(number))
        wait_for("the limit", lambda: cluster.leader().tool("set-limit", "max_key_bytes", "8g"))
        wait_for("the snapshot", lambda: cluster.leader().tool("snapshot"))
        for member in cluster.members:
            member.kill()
            member.command.insert(len(BANK), "--upgraded")
            member.start()
            member.await_output(": ready")
        wait_for("the version", lambda: cluster.leader().tool("raise-service-version", "1"))
        for member in cluster.members:
            wait_for("a snapshot", lambda: cluster.leader().tool("snapshot"))
            member.kill()
            member.start()
            member.await_output(": ready")
            client.call(transfer(30), key="first")
            assert json.loads(client.query(bonuses)) == [[7], [3]]
        assert json.loads(client.query(BALANCES)) == [[70], [30]]
        assert client.event_status().newest.sequence == 502
