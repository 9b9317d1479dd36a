"""A member that echoes each message: python echo.py --data DIR --members LIST [--id N]"""

import tern_cluster as tern


class Echo(tern.StateMachine):
    exactly_once = True

    def on_message(self, sender: int | None, message: bytes) -> None:
        self.answer(sender, message)

    def save(self) -> list[bytes]:
        return []

    def load(self, record: bytes) -> None:
        pass


if __name__ == "__main__":
    tern.run_service(Echo)
