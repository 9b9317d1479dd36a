"""A service for the tests. A command names one of its methods, followed by an argument."""

import os
import time

import tern_cluster as tern

SECOND = 1_000_000_000


class Switchboard(tern.StateMachine):
    exactly_once = True
    versions = range(2)

    def __init__(self):
        self.total = 0
        self.events = []

    def on_message(self, sender, message):
        name, _, argument = message.partition(b" ")
        getattr(self, name.decode())(sender, argument)

    def echo(self, sender, text):
        self.answer(sender, text)

    def hold(self, sender, path):
        """Answers once the file exists."""
        while not os.path.exists(path):
            time.sleep(0.01)
        self.answer(sender, "held")

    def ignore(self, sender, _):
        pass

    def add(self, sender, amount):
        """Version 1 doubles the amount."""
        self.total += int(amount) * (1 + self.cluster.service_version)
        self.answer(sender, str(self.total))

    def pad(self, sender, length):
        self.answer(sender, bytes(int(length)))

    def burst(self, sender, count):
        for number in range(int(count)):
            self.answer(sender, b"%-65536d" % number)

    def remind(self, sender, seconds):
        self.cluster.schedule_timer(sender, self.cluster.time_ns + int(seconds) * SECOND)

    def forget(self, sender, _):
        self.cluster.cancel_timer(sender)

    def offer(self, sender, message):
        self.cluster.offer(message)

    def announce(self, sender, text):
        for session in self.cluster.sessions():
            self.answer(
                session, b"%b from %r to %b" % (text, sender, self.cluster.principal(session))
            )

    def hang_up(self, sender, _):
        self.cluster.close_session(sender)

    def fail(self, sender, text):
        self.answer(sender, "this must not be sent")
        raise LookupError(text.decode())

    def on_timer(self, timer):
        self.answer(timer, f"reminder at {self.cluster.time_ns}")

    def on_session_open(self, session):
        self.events.append(("open", session))

    def on_session_close(self, session, reason):
        self.events.append(("close", session, reason))

    def on_new_term(self, term, leader):
        self.events.append(("term", term, leader))

    def on_version_change(self, previous):
        self.events.append(("version", previous, self.cluster.service_version))

    def on_role_change(self, role):
        print(f"the role is now {role.name}", flush=True)

    def save(self):
        yield str(self.total)

    def load(self, record):
        self.total = int(record)


if __name__ == "__main__":
    tern.run_service(Switchboard)
