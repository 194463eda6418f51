"""The marks of firmware/kube/schema/support against the schema, and the tests that they and the list of conformance specs name."""

import re
import sys

from source import ROOT, Finding

sys.path.append(str(ROOT / "tools/lib"))

from api_support import FOLDER, GATES, HONOURED, Support  # noqa: E402

CONFORMANCE = "tests/functional/conformance.tsv"


def exists(tree, test):
    path, _, name = test.partition(":")
    if path not in tree or not path.startswith("tests/"):
        return False
    return bool(re.search(rf"(def|\bTEST(_F|_P)?\(\w+,)\s+{re.escape(name)}[()]", tree[path])) if name else path.endswith(".txt")


def check(tree):
    try:
        support = Support(tree)
    except ValueError as error:
        yield Finding(f"{FOLDER}/support", 1, str(error))
        return
    reached = set()
    for owner, name, mark in support.walk():
        reached.add(mark)
        if not mark:
            yield Finding(f"{FOLDER}/support", 1, f"{owner}: {name} has no mark")
    for owner, marks in support.marks.items():
        for name, mark in marks.items():
            if owner != GATES and mark not in reached:
                yield Finding(mark.path, mark.line, f"{owner}: no honoured field of a spec leads to {name}")
            if mark.mark == HONOURED and not exists(tree, mark.text):
                yield Finding(mark.path, mark.line, f"there is no test {mark.text}")
    for number, line in enumerate(tree.get(CONFORMANCE, "").splitlines(), 1):
        _, shown_by, *_ = line.split("\t") + [""]
        if shown_by != "1.20" and not all(exists(tree, test) for test in shown_by.split(" ")):
            yield Finding(CONFORMANCE, number, f"expected 1.20 or tests that exist: {shown_by}")


def sample(marks, **more):
    types = "enum Policy A B\ntype Pod\n  2 spec PodSpec\ntype PodSpec\n  1 policy Policy\n  2 os PodOS\ntype PodOS\n  1 name string\n"
    return {f"{FOLDER}/types/core.v1.txt": types, f"{FOLDER}/support/pods.support": marks, "tests/a.py": "def test_a(t):", **more}


MARKS = ('type core.v1.PodSpec\n  policy honoured tests/a.py:test_a\n  os no-effect "Why."\n'
         'enum core.v1.Policy\n  A unsupported "What."\n  B no-effect "Why."\n')
BAD = [
    (sample(MARKS.replace('  os no-effect "Why."\n', "")), "os has no mark"),
    (sample(MARKS.replace('no-effect "Why."\nenum', "honoured tests/a.py:test_a\nenum")), "name has no mark"),
    (sample(MARKS.replace('  B no-effect "Why."\n', "")), "B has no mark"),
    (sample(MARKS + '  C no-effect "Why."\n'), "leads to C"),
    (sample(MARKS.replace("test_a", "test_b")), "there is no test"),
    (sample(MARKS.replace("honoured", "untested")), "expected a name"),
    (sample(MARKS, **{CONFORMANCE: "a spec\ttests/a.py:test_b\n"}), "expected 1.20 or tests"),
]
GOOD = [sample(MARKS, **{CONFORMANCE: "a spec\ttests/a.py:test_a\nanother\t1.20\n"})]
