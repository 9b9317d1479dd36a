"""Named commands and queries. docs/handlers.md is the guide."""

import dataclasses
import inspect
import re
import typing
from collections.abc import Callable, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple, TypeVar, overload

from ._schemas import shape_of, shape_of_parameters, to_json

_Method = TypeVar("_Method", bound=Callable[..., object])

_NAME = re.compile(r"[A-Za-z]\w{0,63}", re.ASCII)


def named(name: str, arguments: Mapping[str, object] | None = None) -> bytes:
    """Returns the bytes that call a handler, for anything that takes a command or a query."""
    if not _NAME.fullmatch(name):
        raise ValueError(f"{name!r} is not a name of 1 to 64 letters, digits and underscores")
    return b"\xf7NAME\x9c%s %s" % (name.encode(), to_json(dict(arguments or {})))


@typing.dataclass_transform(eq_default=False)
class Problem(Exception):
    """The base class of a handler's refusals. Each subclass is a dataclass of the details.

        class InsufficientFunds(Problem, http_status=409):
            balance: int

    Its callers get the code "insufficient_funds". Like RefusedError, it undoes the command's rows
    and effects, but not changes to the service's attributes.
    """

    http_status: ClassVar[int] = 422
    code: ClassVar[str] = "refused"

    def __init_subclass__(cls, http_status: int | None = None) -> None:
        cls.http_status = cls.http_status if http_status is None else http_status
        if cls.http_status not in range(400, 500):
            raise ValueError("http_status must be from 400 to 499")
        cls.code = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", cls.__name__).lower().lstrip("_")
        dataclasses.dataclass(eq=False)(cls)


class _Mark(NamedTuple):
    kind: str
    name: str | None
    since: int
    internal: bool
    refuses: Sequence[type[Problem]]


class _Decorator:
    def __init__(self, kind: str) -> None:
        self._kind = kind

    @overload
    def __call__(self, method: _Method, /) -> _Method: ...

    @overload
    def __call__(
        self,
        /,
        *,
        name: str | None = None,
        since: int = 0,
        internal: bool = False,
        refuses: Sequence[type[Problem]] = (),
    ) -> Callable[[_Method], _Method]: ...

    def __call__(
        self,
        method: Any = None,
        /,
        *,
        name: str | None = None,
        since: int = 0,
        internal: bool = False,
        refuses: Sequence[type[Problem]] = (),
    ) -> Any:
        def mark(marked: Any) -> Any:
            marked.tern_handler = _Mark(self._kind, name, since, internal, refuses)
            return marked

        return mark if method is None else mark(method)


command = _Decorator("command")
"""Makes a method of a StateMachine a named command, whose type hints describe its JSON.

`name` replaces the method's. The handler exists from the service version `since` on. Only the
service itself can call an `internal` one. `refuses` adds to the OpenAPI description.
"""

query = _Decorator("query")
"""The same for a query, which must change nothing."""


class Handler(NamedTuple):
    description: dict[str, Any]
    method: Callable[..., object]
    convert: Callable[[Any], Any]


def find_handlers(machine: object) -> list[Handler]:
    """A method that overrides a handler stays one. Raises TypeError for a faulty type hint."""
    marks = {
        attribute: value.tern_handler
        for kind in reversed(type(machine).__mro__)
        for attribute, value in vars(kind).items()
        if inspect.isfunction(value) and hasattr(value, "tern_handler")
    }
    handlers = []
    for attribute, mark in marks.items():
        try:
            handlers.append(_describe(getattr(machine, attribute), mark.name or attribute, mark))
        except TypeError as error:
            raise TypeError(f"{attribute}() cannot be a handler: {error}") from None
    return handlers


def _describe(method: Callable[..., object], name: str, mark: _Mark) -> Handler:
    arguments = shape_of_parameters(method)
    result = typing.get_type_hints(method, include_extras=True).get("return", Any)
    description = {
        "name": name,
        "kind": mark.kind,
        "since": mark.since,
        "internal": mark.internal,
        "arguments": arguments.schema,
        "result": shape_of(result).schema,
        "refusals": [
            {"http_status": it.http_status, "error": it.code, "detail": shape_of(it).schema}
            for it in mark.refuses
        ],
    }
    if summary := inspect.getdoc(method):
        description["summary"] = summary.partition("\n")[0]
    return Handler(description, method, arguments.convert)
