"""Named handlers and concurrent workers in every client. suite.py runs these."""

import pathlib
import unittest

from driven_client import DrivenClient, Driver, Operation
from fixture import COMMANDS, INVALID, TERN, address
from members import PATIENCE_SECONDS, running_cluster, wait_for

MEMBER = [pathlib.Path(TERN).with_name("typed_member"), "--http", "0"]
PAYMENTS = 300
ACCOUNTS = 30


class Handlers(unittest.TestCase):
    def open(self, driver, member):
        client = DrivenClient(driver)
        client.open(members=[address(member)], timeout=PATIENCE_SECONDS).value()
        return client

    def each_language(self):
        for language, command in COMMANDS.items():
            with running_cluster(MEMBER) as cluster:
                driver = Driver(command)
                self.addCleanup(driver.close)
                client = self.open(driver, cluster.members[0])
                yield language, client, cluster.members[0], driver
                client.close().value()

    def test_calls_by_name(self):
        for language, client, *_ in self.each_language():

            def echo(text, **options):
                return Operation("call_handler", name="echo", arguments={"text": text}, **options)

            calls = [echo("ä"), echo("a", caller="Zoë %41"), echo("b", caller="bo", key="k")]
            texts = [it.value()["text"] for it in client.start(calls)]
            self.assertEqual(texts, [":ä", "Zoë %41:a", "bo:b"], language)
            batch = client.start([echo("closed" if i % 2 else "open") for i in range(50)])
            self.assertEqual(batch[-2].value(), {"text": ":open"})
            problem = batch[-1].result()["problem"]
            self.assertEqual((problem["http_status"], problem["detail"]), (409, {"since": "noon"}))
            self.assertEqual(client.query_handler(name="who", caller="ada").value(), "ada")
            self.assertEqual(client.query_handler(name="reports").value(), [])
            self.assertEqual(client.call_handler(name="a b").error(), INVALID)

    def test_a_killed_worker_reports_each_payment_once(self):
        for language, client, member, driver in self.each_language():

            def reports(client=client):
                return client.query_handler(name="reports").value()

            payments = {"count": PAYMENTS, "accounts": ACCOUNTS}
            client.call_handler(name="pay", arguments=payments).value()
            doomed = Driver(COMMANDS[language])
            self.addCleanup(doomed.kill)
            self.open(doomed, member).work(count=8, delay=0.05)
            wait_for("the first reports", reports)
            doomed.kill()

            worker = self.open(driver, member)
            working = worker.work(count=16, delay=0.01)
            wait_for("all reports", lambda: len(reports()) >= PAYMENTS)
            worker.close().value()
            begun = working.value()
            expected = [{"id": it, "is_paid": it % 100 != 7} for it in range(PAYMENTS)]
            self.assertEqual(reports(), expected, language)
            self.assertEqual(begun.count(207), 3, language)
            self.assertNotEqual(begun, sorted(begun), "a failing payment must not block the others")
            for account in range(ACCOUNTS):
                ids = [it for it in begun if it % ACCOUNTS == account]
                self.assertEqual(ids, sorted(ids), language)
