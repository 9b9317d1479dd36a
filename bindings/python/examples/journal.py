"""A member that emits each note as an event, and answers the query "count".

python journal.py --data DIR --members localhost:9000 --http 8080
"""

from collections.abc import Iterator

import tern_cluster as tern

MAX_NOTE_LENGTH = 1000


class Journal(tern.StateMachine):
    answers_queries = True
    event_options = tern.EventOptions()
    count = 0

    def on_query(self, caller: bytes, request: bytes) -> bytes:
        if request != b"count":
            raise ValueError("the only query is count")
        return b"%b:%d" % (caller, self.count)

    def on_message(self, sender: int | None, note: bytes) -> None:
        if sender is None or len(note) > MAX_NOTE_LENGTH:
            raise tern.RefusedError("too long")
        self.emit(b"%b:%b" % (self.cluster.principal(sender) or b"", note))
        self.count += 1
        self.answer(sender, str(self.count))

    def save(self) -> Iterator[str]:
        yield str(self.count)

    def load(self, record: bytes) -> None:
        self.count = int(record)


if __name__ == "__main__":
    tern.run_service(Journal)
