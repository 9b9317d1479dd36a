"""Turns type hints into JSON Schemas, which the library enforces, and converts values."""

import dataclasses
import enum
import inspect
import json
import types
import typing
from collections.abc import Callable, Mapping
from typing import Annotated, Any, Literal, NamedTuple

_SCALARS: dict[object, dict[str, Any]] = {
    Any: {},
    type(None): {"type": "null"},
    bool: {"type": "boolean"},
    int: {"type": "integer", "format": "int64"},
    str: {"type": "string"},
}


def _unchanged(value: Any) -> Any:
    return value


class Shape(NamedTuple):
    schema: dict[str, Any]
    convert: Callable[[Any], Any] = _unchanged  # from JSON that matches the schema


def shape_of(hint: Any, within: tuple[type, ...] = ()) -> Shape:
    """`within` has the classes that contain this hint. Raises TypeError."""
    origin, parts = typing.get_origin(hint), typing.get_args(hint)
    if origin is Annotated:
        inner = shape_of(parts[0], within)
        limits = {k: v for each in parts[1:] if isinstance(each, Mapping) for k, v in each.items()}
        return Shape(inner.schema | limits, inner.convert)
    if origin is Literal:
        return Shape({"enum": list(parts)} | _common_type(parts))
    if origin in (typing.Union, types.UnionType):
        return _union_shape([shape_of(each, within) for each in parts])
    if origin is list:
        item = shape_of(parts[0], within)
        return Shape({"type": "array", "items": item.schema}, lambda it: [*map(item.convert, it)])
    if origin is dict and parts[0] is str:
        entry = shape_of(parts[1], within)
        return Shape(
            {"type": "object", "additionalProperties": entry.schema},
            lambda it: {name: entry.convert(value) for name, value in it.items()},
        )
    return _class_shape(hint, within)


def _class_shape(hint: Any, within: tuple[type, ...]) -> Shape:
    if hint in _SCALARS:
        return Shape(_SCALARS[hint])
    if hint is float:
        return Shape({"type": "number"}, float)
    if isinstance(hint, enum.EnumType):
        values = [each.value for each in typing.cast(type[enum.Enum], hint)]
        return Shape({"enum": values} | _common_type(values), hint)
    if isinstance(hint, type) and dataclasses.is_dataclass(hint) and hint not in within:
        fields = shape_of_parameters(hint, (*within, hint))
        return Shape(fields.schema, lambda it: hint(**fields.convert(it)))
    raise TypeError(
        f"{hint!r} has no JSON form. Use bool, int, float, str, Any, Literal, an Enum, a dataclass "
        "that does not contain itself, list[T], dict[str, T] or T | None"
    )


def _common_type(values: typing.Sequence[object]) -> dict[str, Any]:
    """Without a type, 1.0 would pass for 1."""
    kinds = {type(each) for each in values}
    return _SCALARS.get(kinds.pop(), {}) if len(kinds) == 1 else {}


def _union_shape(shapes: list[Shape]) -> Shape:
    schema = {"anyOf": [each.schema for each in shapes]}
    others = [each for each in shapes if each.schema.get("type") != "null"]
    if len(others) == 1:
        return Shape(schema, lambda it: None if it is None else others[0].convert(it))
    if any(each.convert not in (_unchanged, float) for each in others):
        raise TypeError("a union may have a list, a dict or a class only together with None")
    return Shape(schema)


def shape_of_parameters(target: Any, within: tuple[type, ...] = ()) -> Shape:
    """The object whose fields are the keyword arguments of a bound method or a dataclass."""
    hints = typing.get_type_hints(target, include_extras=True)
    fields, required = {}, []
    for name, parameter in inspect.signature(target).parameters.items():
        is_keyword = parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY)
        if name not in hints or not is_keyword:
            raise TypeError(f"the parameter {name} must be an ordinary one with a type hint")
        fields[name] = shape_of(hints[name], within)
        if parameter.default is parameter.empty:
            required.append(name)
    properties = {name: shape.schema for name, shape in fields.items()}
    schema = {"type": "object", "properties": properties, "additionalProperties": False}
    if required:
        schema["required"] = required
    changing = {name: it.convert for name, it in fields.items() if it.convert is not _unchanged}
    if not changing:
        return Shape(schema)
    return Shape(schema, lambda it: it | {k: changing[k](it[k]) for k in changing if k in it})


def _plain(value: Any) -> Any:
    if isinstance(value, enum.Enum):
        return value.value
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    raise TypeError(f"{type(value).__name__} has no JSON form")


_ENCODER = json.JSONEncoder(
    separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_plain
)


def to_json(value: object) -> bytes:
    return _ENCODER.encode(value).encode()
