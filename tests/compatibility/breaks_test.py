#!/usr/bin/env python3
"""Tests the compatibility check with small headers, before and after a change."""

import pathlib
import tempfile
import unittest

from breaks import find_breaks
from declarations import Scope, read_scopes

# Before, after, and a part of the expected report.
BREAKING = [
    ("void f();", "", "f: void () was removed"),
    ("void f(int);", "void f(char*);", "changed to"),
    ("int f();", "void f();", "changed to"),
    ("void f(int = 0);", "void f(int);", "changed to"),
    ("void f(int); void f(char*);", "void f(int);", "changed to"),
    ("void f();", "void f() = delete;", "was removed"),
    ("template <class T> void f(T);", "template <class T> void f(T, int);", "changed to"),
    ("struct S {};", "struct S;", "S was removed"),
    ("struct S { void f(); };", "class S { void f(); };", "was removed"),
    ("struct S { void f(); };", "struct S { protected: void f(); };", "became protected"),
    ("struct S { void f() const; };", "struct S { void f(); };", "changed to"),
    ("struct S { static void f(); };", "struct S { void f(); };", "changed to"),
    ("struct S { S(int); };", "struct S { S(int, int); };", "changed to"),
    ("struct S { int a; };", "struct S { long a; };", "a changed from int to long"),
    ("struct S { int a, b; };", "struct S { int b, a; };", "another order"),
    ("struct S { int a; };", "struct S { S(); int a; };", "no longer an aggregate"),
    ("struct S {};", "struct S final {};", "became final"),
    ("struct B {}; struct S : B {};", "struct B {}; struct S {};", "no longer derives"),
    ("class S { S(); };", "class S { S(); virtual void f() = 0; };", "new pure virtual"),
    ("struct S { virtual void f(); };", "struct S { virtual void f() = 0; };", "new pure virtual"),
    ("struct S { virtual void f(); };", "struct S { virtual void f(int = 0); };", "changed to"),
    ("struct S { virtual void f(); };", "struct S { virtual void f() noexcept; };", "changed to"),
    ("enum class E { a, b };", "enum class E { a };", "E::b was removed"),
    ("using T = int;", "using T = char*;", "T changed from"),
    ("constexpr int k = 1;", "", "k was removed"),
]
COMPATIBLE = [
    ("void f(int);", "void f(int, int = 0); void f(char*); void g();"),
    ("struct S { void f(); };", "struct S { void f() const noexcept; };"),
    ("struct S { int a; };", "struct S { int a; int b; };"),
    ("class S { int a; void f(); };", "class S {};"),
    ("struct S { virtual void f() = 0; };", "struct S { virtual void f(); virtual void g(); };"),
    ("struct S { S(); void f(); };", "struct B { void f(); }; struct S : B { S(); };"),
    ("namespace detail { void f(); }", ""),
]


def declared(text: str) -> dict[str, Scope]:
    with tempfile.TemporaryDirectory(prefix="tern-breaks-") as directory:
        root = pathlib.Path(directory)
        (root / "tern").mkdir()
        (root / "tern/header.hpp").write_text(f"namespace tern {{ {text} }}\n")
        return read_scopes(root, ["header.hpp"])


def report(before: str, after: str) -> str:
    return "\n".join(find_breaks(declared(before), declared(after)))


class Breaks(unittest.TestCase):
    def test_breaking_changes_are_reported(self) -> None:
        for before, after, expected in BREAKING:
            with self.subTest(before=before, after=after):
                self.assertIn(expected, report(before, after))

    def test_compatible_changes_are_not_reported(self) -> None:
        for before, after in COMPATIBLE:
            with self.subTest(before=before, after=after):
                self.assertEqual(report(before, after), "")


if __name__ == "__main__":
    unittest.main()
