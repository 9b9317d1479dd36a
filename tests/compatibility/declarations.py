"""Reads the declarations that a set of headers offers to programs from Clang's syntax tree."""

import json
import pathlib
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

Node = dict[str, Any]

CLANG = ["clang++-22", "-std=c++23", "-fsyntax-only", "-w", "-xc++"]
DUMP = ["-skip-function-bodies", "-ast-dump=json", "-ast-dump-filter=tern"]
FUNCTIONS = {"FunctionDecl", "CXXMethodDecl", "CXXConstructorDecl", "CXXConversionDecl"}
TEMPLATES = {
    "FunctionTemplateDecl",
    "ClassTemplateDecl",
    "VarTemplateDecl",
    "TypeAliasTemplateDecl",
}
TYPED = {"FieldDecl", "VarDecl", "TypeAliasDecl", "TypedefDecl"}
UNTYPED = {"EnumConstantDecl", "ConceptDecl"}


@dataclass(frozen=True)
class Function:
    result: str
    parameters: tuple[str, ...]
    required: int  # the number of parameters without a default
    traits: frozenset[str]  # const, noexcept, static, virtual, pure

    def __str__(self) -> str:
        return " ".join([f"{self.result} ({', '.join(self.parameters)})", *sorted(self.traits)])


@dataclass
class Scope:
    """A namespace, class or enumeration with its public and protected members."""

    is_final: bool = False
    is_aggregate: bool = False
    bases: list[str] = field(default_factory=list)
    fields: list[str] = field(default_factory=list)
    types: dict[str, str] = field(default_factory=dict)  # of the members that are not functions
    functions: dict[str, list[Function]] = field(default_factory=lambda: defaultdict(list))
    protected: set[str] = field(default_factory=set)
    pure_virtuals: set[str] = field(default_factory=set)  # including private ones


def read_scopes(root: pathlib.Path, headers: Sequence[str]) -> dict[str, Scope]:
    """The scopes that these headers below root/tern declare, by qualified name."""
    source = "".join(f"#include <tern/{header}>\n" for header in headers)
    options = [word for option in DUMP for word in ("-Xclang", option)]
    dump = subprocess.run(
        [*CLANG, *options, f"-I{root}", "-"],
        check=True,
        cwd=root,
        input=source,
        stdout=subprocess.PIPE,
        text=True,
    ).stdout
    reader = _Reader({f"{root}/tern/{header}" for header in headers})
    for node in _parse(dump):
        if node["kind"] == "NamespaceDecl" and node.get("name") == "tern":
            reader.read_scope(node, "tern")
    return dict(reader.scopes)


def _parse(dump: str) -> Iterator[Node]:
    """The dump is a series of JSON objects, and it names a file only when the file changes."""
    file = ""

    def with_file(node: Node) -> Node:
        nonlocal file
        if "offset" in node:
            file = node.setdefault("file", file)
        return node

    for text in re.split(r"^(?=\{)", dump, flags=re.MULTILINE)[1:]:
        yield json.loads(text, object_hook=with_file)


def _unqualified(type_name: str) -> str:
    """Removes namespaces, so that it does not matter how a header spells a type."""
    return re.sub(r"\b[a-z_]\w*::", "", type_name)


def _type_of(node: Node) -> str:
    name: str = node["type"].get("desugaredQualType", node["type"]["qualType"])
    return _unqualified(name)


def _function(node: Node) -> Function:
    parameters = [each for each in node.get("inner", []) if each["kind"] == "ParmVarDecl"]
    signature = node["type"]["qualType"]
    qualifiers = signature.rpartition(")")[2].split()
    result = re.match(r"(?:<.*?>(?= ?[*&]*\()|[^(])*", signature)
    assert result is not None
    traits = {
        "const": "const" in qualifiers,
        "noexcept": "noexcept" in qualifiers,
        "static": node.get("storageClass") == "static",
        "virtual": node.get("virtual", False),
        "pure": node.get("pure", False),
    }
    return Function(
        result=_unqualified(result[0].strip()),
        parameters=tuple(_type_of(each) for each in parameters),
        required=sum("init" not in each for each in parameters),
        traits=frozenset(name for name, has in traits.items() if has),
    )


def _without_template(node: Node) -> Node:
    if node["kind"] not in TEMPLATES:
        return node
    inner: list[Node] = node["inner"]
    return next(each for each in inner if each.get("name") == node["name"])


class _Reader:
    def __init__(self, files: set[str]) -> None:
        self.scopes: dict[str, Scope] = defaultdict(Scope)
        self._files = files

    def read_scope(self, node: Node, name: str) -> None:
        scope = self.scopes[name]
        scope.is_aggregate = node.get("definitionData", {}).get("isAggregate", False)
        scope.bases = [
            _type_of(base) for base in node.get("bases", []) if base["access"] == "public"
        ]
        access = "private" if node.get("tagUsed") == "class" else "public"
        for member in node.get("inner", []):
            if member["kind"] == "AccessSpecDecl":
                access = member["access"]
            elif member["kind"] == "FinalAttr":
                scope.is_final = True
            elif member["kind"] == "FriendDecl":
                for friend in member.get("inner", []):
                    if friend["kind"] in FUNCTIONS and friend["name"].startswith("operator"):
                        self._read_member(friend, name)
            elif self._is_offered(member):
                if member.get("pure"):
                    scope.pure_virtuals.add(f"{member['name']}: {_function(member)}")
                if access == "protected":
                    scope.protected.add(member["name"])
                if access != "private":
                    self._read_member(_without_template(member), name)

    def _is_offered(self, node: Node) -> bool:
        location = node.get("loc", {})
        return (
            "name" in node
            and not node.get("isImplicit")
            and not node.get("explicitlyDeleted")
            and "parentDeclContextId" not in node  # a member that is defined outside its class
            and location.get("expansionLoc", location).get("file") in self._files
        )

    def _read_member(self, node: Node, scope_name: str) -> None:
        scope, kind, name = self.scopes[scope_name], node["kind"], node["name"]
        if kind in FUNCTIONS:
            scope.functions[name].append(_function(node))
        elif kind in TYPED:
            scope.types[name] = _type_of(node)
            if kind == "FieldDecl":
                scope.fields.append(name)
        elif kind == "UsingDecl":
            self._import(scope, name)
        elif kind in UNTYPED:
            scope.types[name] = kind
        elif (kind == "NamespaceDecl" and name != "detail") or (
            node.get("completeDefinition") if kind == "CXXRecordDecl" else kind == "EnumDecl"
        ):
            self.read_scope(node, f"{scope_name}::{name}")

    def _import(self, scope: Scope, qualified_name: str) -> None:
        """A function that moved to another namespace is still there if `using` names it."""
        origin, _, name = qualified_name.rpartition("::")
        if origin in self.scopes and name in self.scopes[origin].functions:
            scope.functions[name] += self.scopes[origin].functions[name]
        else:
            scope.types[qualified_name] = "UsingDecl"
