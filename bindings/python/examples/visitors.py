import tern_cluster as tern


class Visitors(tern.StateMachine):
    exactly_once = True
    count = 0

    def on_message(self, sender: int | None, name: bytes) -> None:
        self.count += 1
        self.answer(sender, b"Hello %b, you are visitor %d" % (name, self.count))

    def save(self) -> list[str]:
        return [str(self.count)]

    def load(self, record: bytes) -> None:
        self.count = int(record)


if __name__ == "__main__":
    tern.run_service(Visitors)
