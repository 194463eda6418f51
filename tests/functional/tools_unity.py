"""toolchains/unity.py keeps sources apart whose meaning would change in one translation unit."""

import sys

from harness import ROOT, run

CLUSTER = False


def local(text):
    return f"namespace {{\n{text}\n}}  // namespace\n"


CALLER = '#include "shared.h"\nint g() {\n  return size_of(1);\n}\n'
CASES = [  # two sources in their order, and whether they share a unity file
    (local("int f(int);"), local("int g(int);"), True),
    (local("int f(int);"), local("std::function<void(int)> f(long);"), False),
    (local("template <typename T>\n[[nodiscard]] int size_of(T);"), CALLER, False),  # the better overload
    (local("int size_of(char);"), '#include "shared.h"\n', False),
    ('#include "other.h"\n', CALLER, False),
    (local("bool operator<(A, A);"), "int f();\n", False),
    (local("struct Row {};"), local("enum class Row {};"), False),
    (local("enum Color { red, green };"), "int f(int green);\n", False),
    (local("constexpr int low = 1, high = 2;"), "int f(int high);\n", False),
    ("static int f(int);\n", "int f(long);\n", False),
    (local("int size();"), 'int g(T t) {\n  return t.size("size()");  // size()\n}\n', True),
    ("using kube::Store;\n", "using kube::Store;\n", True),
    ("using kube::Store;\n", "using etcd::Store;\n", False),
    ("#define A 1\n", "int f();\n", False),
    ("using namespace kube;\n", "int f();\n", False),
]


def test_sources_are_grouped_unless_their_names_meet(t):
    t.write("shared.h", "int size_of(long);\n")
    t.write("other.h", "int size_of(int);\n")
    for number, case in enumerate(CASES):
        t.write(f"{number}.in", "\n".join(str(t.write(f"{number}{name}.cpp", text)) for name, text in zip("ab", case)))
    run([sys.executable, ROOT / "toolchains/unity.py", t.folder, t.folder])
    for number, case in enumerate(CASES):
        assert len((t.folder / f"{number}.out").read_text().split(";")) == (1 if case[2] else 2), case
