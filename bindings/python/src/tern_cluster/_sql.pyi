from typing import Any

def execute(
    context: int, sql: str, arguments: tuple[object, ...], rows: list[tuple[Any, ...]], /
) -> int | tuple[int, int]:
    """Appends the statement's rows to `rows`, and returns the number of rows that it has changed.

    After a failure, it returns the status of tern_execute() and SQLite's result code instead.
    """
