"""Decides which differences between two sets of declarations stop a program from compiling."""

from collections.abc import Iterator, Mapping

from declarations import Function, Scope

Scopes = Mapping[str, Scope]


def find_breaks(old: Scopes, new: Scopes) -> Iterator[str]:
    """One line for each break, starting with the qualified name of the declaration."""
    for name, before in old.items():
        if name not in new:
            yield f"{name} was removed"
            continue
        yield from _class_breaks(name, _lineage(name, old), _lineage(name, new))
        yield from _member_breaks(name, before, _lineage(name, new))


def _lineage(name: str, scopes: Scopes) -> list[Scope]:
    """A class, followed by its public bases."""
    lineage = [scopes[name]]
    for base in scopes[name].bases:
        found = [each for each in scopes if each.endswith(f"::{base}") and each != name]
        # Base names have no namespace: take the candidate that is nearest to the derived class.
        found.sort(key=lambda each: len(set(each.split("::")) & set(name.split("::"))))
        lineage += _lineage(found[-1], scopes) if found else []
    return lineage


def _pure_virtuals(lineage: list[Scope]) -> set[str]:
    """The functions that a derived class has to implement."""
    pure: set[str] = set()
    for scope in reversed(lineage):
        pure = {each for each in pure if each.split(":")[0] not in scope.functions}
        pure |= scope.pure_virtuals
    return pure


def _class_breaks(name: str, old: list[Scope], new: list[Scope]) -> Iterator[str]:
    before, after = old[0], new[0]
    for function in sorted(_pure_virtuals(new) - _pure_virtuals(old)):
        yield f"{name}::{function} is a new pure virtual function"
    for base in before.bases:
        if not any(base in scope.bases for scope in new):
            yield f"{name} no longer derives from {base}"
    if after.is_final and not before.is_final:
        yield f"{name} became final"
    if before.is_aggregate and not after.is_aggregate:
        yield f"{name} is no longer an aggregate"
    kept = [each for each in before.fields if each in after.fields]
    if before.is_aggregate and kept != [each for each in after.fields if each in kept]:
        yield f"{name} has its fields in another order, which breaks designated initializers"


def _member_breaks(name: str, before: Scope, lineage: list[Scope]) -> Iterator[str]:
    for member, old_type in before.types.items():
        new_type = next((each.types[member] for each in lineage if member in each.types), None)
        if new_type is None:
            yield f"{name}::{member} was removed"
        elif new_type != old_type:
            yield f"{name}::{member} changed from {old_type} to {new_type}"
    for member, overloads in before.functions.items():
        offered = next((each.functions[member] for each in lineage if member in each.functions), [])
        for old in overloads:
            if not any(_can_replace(new, old) for new in offered):
                change = (
                    f"changed to {' or '.join(map(str, offered))}" if offered else "was removed"
                )
                yield f"{name}::{member}: {old} {change}"
    for member in sorted(lineage[0].protected - before.protected):
        if member in before.types or member in before.functions:
            yield f"{name}::{member} became protected"


def _can_replace(new: Function, old: Function) -> bool:
    """Whether every call of `old`, and every override of it, also compiles with `new`."""
    if new.result != old.result or new.required > old.required:
        return False
    if "virtual" in old.traits:
        return new.parameters == old.parameters and new.traits - {"pure"} == old.traits - {"pure"}
    # A static function can be called on a const object.
    kept = new.traits | {"const"} if "static" in new.traits else new.traits
    return new.parameters[: len(old.parameters)] == old.parameters and old.traits <= kept
