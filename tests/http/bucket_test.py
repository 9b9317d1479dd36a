#!/usr/bin/env python3
"""Tests backups in a bucket, retention by age and erasure, with real processes and a real S3 server.

tests/http/bucket_test.py build/debug/bin [-k PATTERN]
"""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import random
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from typing import Any

import s3_rig
from http_rig import PATIENCE, ROOT, Caller, Server, enter_test_machine, until
from s3_rig import CREDENTIALS, FILER, S3_PORT, SERVERS, Proxy, decrypted, objects, request

BIN = pathlib.Path(sys.argv[1]).resolve()
THREE = "localhost:9000,localhost:9100,localhost:9200"
SMALL = "-Daeron.cluster.log.channel=aeron:udp?term-length=1m"
SECRET = b"forget-me@"
SEED = int(os.environ.get("TERN_SOAK_SEED", "1"))
KILLS = int(os.environ.get("TERN_SOAK_ROUNDS", "3"))


def tern(words: str, *more: str) -> subprocess.CompletedProcess[str]:
    command = [str(BIN / "tern"), *words.split(), *more]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)


def files_with(text: bytes) -> list[str]:
    """It searches the tests' directories and all shared memory, but not the processes' output."""
    command = [
        "grep",
        "-Rlas",
        "--exclude=*.out",
        "--exclude-dir=s3-server",
        "-D",
        "skip",
        text.decode(),
        "/dev/shm",
    ]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()


class Rig(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.succeed("bucket key key")
        self.prefix = self._testMethodName
        self.url = f"http://127.0.0.1:{S3_PORT}/backups/{self.prefix}"
        self.api = Caller(8080)

    def succeed(self, words: str, *more: str) -> str:
        done = tern(words, *more)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def fail_with(self, text: str, words: str) -> None:
        done = tern(words)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(text, done.stdout + done.stderr)

    def start(self, words: str, program: str = "tern") -> Server:
        log = pathlib.Path(f"{len(os.listdir())}.out")
        server = Server([str(BIN / program), *words.split()], log)
        self.addCleanup(server.kill)
        return server

    def members(
        self, count: int, flags: str = "", program: str = "tern", data: str = "d"
    ) -> list[Server]:
        words = f"{'node --service sql' if program == 'tern' else ''} {SMALL} {flags}"
        listed = ",".join(THREE.split(",")[:count])
        started = [
            self.start(
                f"{words} --members {listed} --data {data}{i} --id {i} --http 808{i}", program
            )
            for i in range(count)
        ]
        for member in started:
            member.await_log(": ready")
        self.api = Caller(8080)
        return started

    def back_up(self, flags: str = "") -> Server:
        backup = self.start(f"backup --data backup --endpoints {THREE.split(',')[0]} {flags}")
        backup.await_log("up to date")
        return backup

    def sql(self, statement: str, **headers: str) -> int:
        """Returns a position that is after the statement and its changes."""
        reply = self.api.open("POST /v1/call", statement.encode(), **headers)
        self.assertEqual(reply.status, 200, reply.read())
        return int(json.loads(tern("log d0 --last 1 --json").stdout)["position"])

    def listing(self) -> Any:
        return json.loads(
            tern(f"bucket list {self.url} --json").stdout or '{"position": -1, "snapshots": []}'
        )

    def await_upload(self, position: int) -> None:
        until(lambda: self.listing()["position"] >= position)

    def upload_snapshot(self) -> None:
        count = len(self.listing()["snapshots"])
        self.succeed("cluster-tool d0 snapshot")
        until(lambda: len(self.listing()["snapshots"]) > count)

    def exported(self, query: str, flags: str = "", source: str = "") -> list[Any]:
        self.succeed(f"store export {source or self.url} exported.db {flags}")
        with contextlib.closing(sqlite3.connect("exported.db")) as database:
            self.assertEqual(database.execute("PRAGMA integrity_check").fetchone(), ("ok",))
            rows = [row[0] for row in database.execute(query)]
        os.remove("exported.db")
        return rows


class BucketTest(Rig):
    def setUp(self) -> None:
        if not (SERVERS / "weed").exists():
            self.skipTest("it needs micromamba, with which `./dev s3` installs SeaweedFS")
        super().setUp()

    def proxy(self) -> Proxy:
        proxy = Proxy()
        self.addCleanup(proxy.shutdown)
        self.through_proxy = self.url.replace(str(S3_PORT), str(proxy.server_port))
        return proxy

    def test_a_restore_has_every_call_that_is_five_seconds_old(self) -> None:
        self.proxy().faults = [""] * 20 + ["slow", "lost", "500 InternalError", "503 SlowDown"]
        members = self.members(
            3, f"--bucket {self.through_proxy} -Dtern.cluster.snapshot.log.length=1m"
        )
        self.sql("CREATE TABLE t(n INTEGER PRIMARY KEY, filler)")
        acknowledged, done = {}, threading.Event()

        def load(port: int) -> None:
            caller = Caller(port)
            for n in itertools.count(port % 3, 3):
                if done.wait(0.005):
                    return
                try:
                    if (
                        caller.call(f"INSERT INTO t VALUES ({n}, randomblob(2000))".encode()).status
                        == 200
                    ):
                        acknowledged[n] = time.monotonic()
                except (OSError, http.client.HTTPException):
                    caller = Caller(port)

        callers = [threading.Thread(target=load, args=[8080 + i]) for i in range(3)]
        self.addCleanup(done.set)
        for caller in callers:
            caller.start()
        choice, kills, begin = random.Random(SEED), itertools.count(), time.monotonic()
        until(lambda: self.listing()["position"] > 0)
        while next(kills) < KILLS or time.monotonic() < begin + 12:
            count = len(acknowledged)
            until(lambda count=count: len(acknowledged) > count + 300)  # type: ignore[misc]
            victim = choice.choice(members)
            victim.kill()
            victim.start()
            victim.await_log(": ready")
        for member in members:
            member.kill()
        end = time.monotonic()
        done.set()
        for caller in callers:
            caller.join()
        for i in range(3):
            shutil.rmtree(f"d{i}")

        self.succeed(f"bucket list {self.through_proxy} --verify")
        self.succeed(f"restore {self.through_proxy} new0")
        self.members(3, "--join", data="new")
        (result,) = self.api.send("POST /v1/query", b"SELECT n FROM t").json["results"]
        restored = {row[0] for row in result["rows"]}
        due = {n for n, at in acknowledged.items() if at < end - 5}
        self.assertGreater(len(due), 100)
        self.assertEqual(due - restored, set())

    def test_a_users_program_with_default_settings_is_restored(self) -> None:
        flags = "--members localhost:9000 --http 8080"
        member = self.start(f"--data d0 {flags} --bucket {self.url}", "typed_member")
        member.await_log(": ready")
        self.succeed("call pay count=3 accounts=1")
        self.upload_snapshot()
        self.succeed("call pay count=4 accounts=1")
        self.await_upload(json.loads(self.succeed("log d0 --last 1 --json"))["position"])
        member.kill()
        shutil.rmtree("d0")
        self.succeed(f"restore {self.url} new0")
        self.start(f"--data new0 {flags}", "typed_member").await_log(": ready")
        self.assertEqual(len(self.succeed("events").splitlines()), 7)

    def test_it_restores_any_point_and_names_what_is_damaged(self) -> None:
        (member,) = self.members(1, f"--bucket {self.url}")
        self.sql(
            "CREATE TABLE t(a); CREATE TABLE filler AS SELECT randomblob(5000000) FROM (VALUES (1), (2))"
        )
        points = {}
        for name in ["first", "second", "third"]:
            points[name] = self.sql(f"DELETE FROM t; INSERT INTO t VALUES ('{name}')")
            self.upload_snapshot()
        points["last"] = self.sql("UPDATE t SET a = 'last'")
        member.stop()  # It uploads the rest as it stops.
        snapshots = self.listing()["snapshots"]
        self.assertEqual([it["bytes"] < 100_000 for it in snapshots[-2:]], [True, True])
        for name, position in points.items():
            self.assertEqual(self.exported("SELECT a FROM t", f"--until {position}"), [name])
        self.succeed(f"restore {self.url} early --before {points['second'] + 1}")
        self.assertEqual(
            self.exported("SELECT a FROM t", f"--until {points['last']}", "early"), ["second"]
        )
        self.assertIn(b"third", decrypted(self.prefix, "key"))
        self.assertNotIn(
            b"third", b"".join(request("GET", f"{FILER}/{it}") for it in objects(self.prefix))
        )

        pages = [name for name in objects(self.prefix) if "/pages-" in name][-1]
        request("DELETE", f"{FILER}/{pages}")
        done = tern(f"restore {self.url} from-older")
        self.assertIn(f"{pages.removeprefix(self.prefix + '/')} is missing", done.stderr)
        self.assertEqual((done.returncode, self.exported("SELECT a FROM t")), (0, ["last"]))
        log = objects(f"{self.prefix}/log")[-1]
        request("PUT", f"{FILER}/{log}", request("GET", f"{FILER}/{log}")[:-1] + b"?")
        for words in [
            f"restore {self.url} new",
            f"bucket list {self.url} --verify",
            f"store export {self.url} x",
        ]:
            self.fail_with(f"{log.removeprefix(self.prefix + '/')} is damaged", words)
        self.assertFalse(os.path.exists("new"))
        self.assertIn("Accepted as lost", self.succeed(f"restore {self.url} new --accept-loss"))
        request("DELETE", f"{FILER}/{log}")
        self.fail_with("is missing", f"restore {self.url} newer")

        self.succeed("bucket key other")
        self.fail_with("another key", f"bucket list {self.url} --bucket-key other")
        position = self.listing()["position"]
        for number in range(1001):  # These fill the first page of a listing.
            request("PUT", f"{FILER}/{self.prefix}/manifests/-{number}", b"")
        self.assertEqual(self.listing()["position"], position)

        restored = self.start(
            f"node --service sql --members localhost:9000 --data early --bucket {self.url}"
        )
        restored.await_log("the bucket belongs to cluster")
        self.assertEqual(self.listing()["position"], position)

    def test_a_bucket_that_fails_delays_nothing_and_catches_up(self) -> None:
        proxy = self.proxy()
        pathlib.Path("credentials").write_bytes(
            b"\xef\xbb\xbf[default]\r\ncredential_process = cat printed\r\n"
        )
        key, secret = CREDENTIALS.values()
        pathlib.Path("printed").write_text(
            json.dumps({"AccessKeyId": key, "SecretAccessKey": secret})
        )
        self.addCleanup(os.environ.update, CREDENTIALS)
        os.environ["AWS_ACCESS_KEY_ID"] = ""
        flags = "-Dtern.metrics.listen=0 -Dtern.cluster.retention.snapshots=1 -Daeron.archive.segment.file.length=1m"
        (member,) = self.members(1, f"--bucket {self.through_proxy} {flags}")
        self.await_upload(self.sql("CREATE TABLE t(a)"))
        proxy.faults = ["507 QuotaExceeded"]
        for _ in range(4):
            position = self.sql("INSERT INTO t VALUES (randomblob(1000000))")
            self.succeed("cluster-tool d0 snapshot")
        until(lambda: member.metric("aeron_bucket_failing") == 1)
        self.assertRegex(
            self.succeed("health d0"), "last upload was .* warning: .* 507 QuotaExceeded"
        )
        self.assertNotRegex(member.output(), f"{key}|{secret}")
        member.stop()
        proxy.faults = [""]
        member = self.start("node --data d0")  # It remembers the bucket.
        self.await_upload(position)
        self.assertEqual(len(self.listing()["ranges"]), 1)
        self.assertEqual(self.exported("SELECT count(*) FROM t"), [4])

    def test_a_provider_without_conditional_writes_is_refused(self) -> None:
        os.makedirs("served/backups")
        auth = ",".join(CREDENTIALS.values())
        words = f"serve s3 served --addr 127.0.0.1:8334 --auth-key {auth} --config /dev/null"
        self.start(words, str(SERVERS / "rclone")).await_that(
            "listen", lambda: s3_rig.is_listening(8334)
        )
        self.members(1)
        self.back_up("--bucket http://127.0.0.1:8334/backups").await_log("ignores If-None-Match")
        until(lambda: tern("health backup").returncode != 0)
        self.assertEqual(os.listdir("served/backups"), ["probe"])

    def test_an_erasure_leaves_a_deleted_value_nowhere(self) -> None:
        members = self.members(3, f"--bucket {self.url}")
        backup = self.back_up(f"--bucket {self.url}-of-backup")
        series = "WITH s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 8000)"
        secret = SECRET.decode()
        self.sql("CREATE TABLE t(k PRIMARY KEY, v); CREATE TABLE long(v)")
        self.sql(
            f"{series} INSERT INTO t SELECT hex(randomblob(4)) || n || iif(n % 4, 'kept', '{secret}'), zeroblob(n % 100) FROM s"
        )
        self.sql(f"{series} INSERT INTO long SELECT group_concat('{secret}') FROM s")
        for number in range(12):  # The older keys move to the store.
            self.sql("SELECT v FROM long", idempotency_key=f"key-{number}")
        self.assertIn(SECRET, self.api.open("POST /v1/call", b"SELECT [%b]" % SECRET).read())
        self.upload_snapshot()
        self.sql(f"DELETE FROM t WHERE k LIKE '%{secret}'; DELETE FROM long")
        self.assertIn(SECRET, decrypted(self.prefix, "key"))
        members[2].stop()
        backup.stop()

        done = tern("cluster-tool d0 erase")
        self.assertRegex(
            done.stdout + done.stderr, "could not reach member 2, the backup .*backup/cluster"
        )
        self.assertNotEqual(done.returncode, 0)
        for server in [members[2], backup]:
            server.start()
            server.await_log("(erased|deleted) everything before")
        self.assertIn("Every member and backup", self.succeed("cluster-tool d1 erase"))
        self.assertEqual(files_with(SECRET), [])
        for suffix in ["", "-of-backup"]:
            self.assertNotIn(SECRET, decrypted(self.prefix + suffix, "key"))
            self.assertEqual(self.exported("SELECT count(*) FROM t", "", self.url + suffix), [6000])
        self.succeed("restore backup new")
        repeated = self.api.call(b"SELECT v FROM long", idempotency_key="key-0")
        self.assertEqual(repeated.json["error"], "reply_lost")

    def test_an_erasure_is_not_confirmed_while_the_bucket_keeps_versions(self) -> None:
        self.proxy().has_versions = True
        self.members(1, f"--bucket {self.through_proxy}")
        self.await_upload(self.sql("CREATE TABLE t(a)"))
        self.fail_with(f"could not reach the backup {self.through_proxy}", "cluster-tool d0 erase")
        self.assertIn("keeps the versions of deleted objects", self.succeed("health d0"))

    def test_what_an_earlier_release_stored_still_opens(self) -> None:
        shutil.unpack_archive(ROOT / "tests/stored/bucket-dd1bff35.tar.xz")
        for path in pathlib.Path("objects").rglob("*"):
            if path.is_file():
                name = path.relative_to("objects")
                request("PUT", f"{FILER}/{self.prefix}/{name}", path.read_bytes())
        self.succeed(f"bucket list {self.url} --verify")
        rows = ["in the full snapshot", "in the changed pages", "in the log"]
        self.assertEqual(self.exported("SELECT a FROM t"), rows)
        self.members(1)  # It replays an erasure, and still knows the bucket that it had.
        self.assertEqual(
            self.api.call(b"SELECT 1", idempotency_key="k").json["error"], "reply_lost"
        )
        self.fail_with(
            "could not reach the backup http://127.0.0.1:8333/backups/stored",
            "cluster-tool d0 erase",
        )
        self.assertEqual(self.exported("SELECT a FROM t", source="d0"), rows)

    def test_each_copy_has_a_maximum_age(self) -> None:
        self.members(
            1,
            f"--bucket {self.url} -Dtern.cluster.retention.age=10s -Dtern.bucket.retention.age=10s",
        )
        self.back_up("-Dtern.cluster.retention.age=10s")
        self.sql(f"CREATE TABLE t(a); INSERT INTO t VALUES ('{SECRET.decode()}'), ('kept')")
        self.await_upload(self.sql("DELETE FROM t WHERE rowid = 1"))
        self.assertIn(SECRET, decrypted(self.prefix, "key"))
        until(lambda: not [path for path in files_with(SECRET) if path.startswith(os.getcwd())])
        until(lambda: SECRET not in decrypted(self.prefix, "key"))
        self.assertEqual(self.exported("SELECT a FROM t"), ["kept"])


class QuietClusterTest(Rig):
    def test_retention_deletes_the_log_before_the_snapshots_that_it_keeps(self) -> None:
        members = self.members(3)
        self.sql(f"CREATE TABLE t(a); INSERT INTO t VALUES ('kept'), ('{SECRET.decode()}')")
        self.sql("DELETE FROM t WHERE a != 'kept'")

        def has_secret() -> bool:
            return any("/archive/" in path for path in files_with(SECRET))

        self.assertTrue(has_secret())
        for _ in range(3):
            self.succeed("cluster-tool d0 snapshot")
        until(lambda: self.sql("SELECT 1") > 16 << 20)
        for _ in range(3):
            self.succeed("cluster-tool d0 snapshot")
        until(lambda: not has_secret())
        for member in members:
            member.kill()
        self.members(3)
        self.assertIn(b'[["kept"]]', self.api.open("POST /v1/call", b"SELECT a FROM t").read())


class EventsTest(Rig):
    def oldest_event(self) -> int:
        return int(self.api.send("GET /v1/consumers").json["oldest"].split("-")[0])

    def acknowledge(self) -> None:
        cursor = self.api.send("GET /v1/consumers").json["newest"]
        self.assertEqual(self.api.send("PUT /v1/consumers/payments", cursor.encode()).status, 204)

    def pay(self, count: int) -> None:
        response = self.api.open(
            "POST /v1/commands/pay", json.dumps({"count": count, "accounts": 7}).encode()
        )
        self.assertEqual((response.status, response.read()), (200, b"null"))

    def test_events_go_only_once_they_are_acknowledged(self) -> None:
        (member,) = self.members(1, program="typed_member")
        self.pay(5000)
        self.pay(1)
        self.api.open("POST /v1/commands/echo", b'{"text": "throw"}').read()
        self.fail_with("has not acknowledged", "cluster-tool d0 erase")
        self.assertEqual(self.oldest_event(), 0)
        self.acknowledge()
        self.assertNotEqual(files_with(b"as requested"), [])
        self.succeed("cluster-tool d0 erase")
        self.assertEqual(files_with(b'"account":6') + files_with(b"as requested"), [])
        member.stop()

        self.members(1, "-Dtern.cluster.retention.events.age=10s", "typed_member")
        self.pay(3000)
        self.acknowledge()
        self.pay(1000)
        until(lambda: self.oldest_event() == 8001)
        self.assertEqual(len(self.succeed("events").splitlines()), 1000)


if __name__ == "__main__":
    enter_test_machine()
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    files = {"AWS_SHARED_CREDENTIALS_FILE": "credentials", "AWS_CONFIG_FILE": "config"}
    os.environ.update(CREDENTIALS, TERN_BUCKET_KEY_FILE="key", **files)
    if (SERVERS / "weed").exists():  # It ends with this process's namespace.
        os.mkdir("/dev/shm/s3-server")
        s3_rig.start_seaweedfs(pathlib.Path("/dev/shm/s3-server"))
    unittest.main(argv=sys.argv[1:], warnings="ignore", verbosity=2)
