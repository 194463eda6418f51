"""The marks of firmware/kube/schema/support against the schema, and the tests that they name."""

import functools
import re
import sys
from collections.abc import Mapping

from source import ROOT, Finding

sys.path.append(str(ROOT / "tools/lib"))

from api_support import FOLDER, GATES, HONOURED, OMITTED, Support  # noqa: E402

TEST = re.compile(r"^TEST\w*\(\w+,\s+(?P<cpp>\w+)\).*?^}$|^def (?P<python>test_\w+).*?(?=^(?:def|class) |^\w+ = |\Z)", re.M | re.S)


def exists(tree, test):
    path, _, name = test.partition(":")
    if path not in tree or not path.startswith("tests/"):
        return False
    return bool(re.search(rf"(def|\bTEST(_F|_P)?\(\w+,)\s+{re.escape(name)}[()]", tree[path])) if name else path.endswith(".txt")


@functools.cache
def split_tests(text: str) -> dict[str, str]:
    """The code of each test by its name. All other code of the file has the name ""."""
    code = re.sub(r'(?m)(^|\s)(//+|#) .*$|^ *"""(?s:.*?)"""$', "", text)
    return {"": TEST.sub("", code)} | {found["cpp"] or found["python"]: found[0] for found in TEST.finditer(code)}


def fixtures_of(tree: Mapping[str, str], path: str) -> list[str]:
    folder = path.rpartition("/")[0]
    if path.endswith(".txt"):
        return [f"{folder}/main.cpp"]
    if path.endswith(".py"):
        return [f"{folder}/{module}.py" for module in re.findall(r"(?m)^(?:from|import) (\w+)", tree[path])]
    return re.findall(r'#include "(tests/.*)"', tree[path])


def mentions(tree: Mapping[str, str], test: str, word: str, is_value: bool) -> bool:
    """Whether the test or its helpers have the word as a string, a key or a keyword argument. Other tests and comments do not count."""
    path, _, name = test.partition(":")
    own = split_tests(tree[path])
    code = [own[""], own.get(name, "")]
    if not is_value or path.endswith(".cpp"):  # a shared module or a scenario's driver would vouch for every default
        code += [split_tests(tree[each])[""] for each in fixtures_of(tree, path) if each in tree]
    form = r"\b{0}\b" if not name else '"{0}"' if is_value else r'"{0}"|\b{0}(=|: )'
    return any(word in each and re.search(form.format(re.escape(word)), each) for each in code)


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
            if owner != GATES and mark.mark != OMITTED and mark not in reached:
                yield Finding(mark.path, mark.line, f"{owner}: no honoured field of a spec leads to {name}")
            if mark.mark == HONOURED and not exists(tree, mark.text):
                yield Finding(mark.path, mark.line, f"there is no test {mark.text}")
            elif mark.mark == HONOURED and owner != GATES and name != "*" and not mentions(tree, mark.text, name, owner in support.enums):
                yield Finding(mark.path, mark.line, f"{mark.text} never sets {name}")


def sample(marks, more=""):
    types = "enum Policy A B\ntype Pod\n  2 spec PodSpec\ntype PodSpec\n  1 policy Policy\n  2 os PodOS\ntype PodOS\n  1 name string\n" + more
    return {f"{FOLDER}/types/core.v1.txt": types, f"{FOLDER}/support/pods.support": marks, "tests/a.py": TESTS}


TESTS = 'def test_a(t):\n    run(policy="B")  # not "A"\ndef test_other(t):\n    run("A")\n'
MARKS = ('type core.v1.PodSpec\n  policy honoured tests/a.py:test_a\n  os no-effect "Why."\n'
         'enum core.v1.Policy\n  A unsupported "What."\n  B no-effect "Why."\n')
BAD = [
    (sample(MARKS.replace('  os no-effect "Why."\n', "")), "os has no mark"),
    (sample(MARKS.replace('no-effect "Why."\nenum', "honoured tests/a.py:test_a\nenum")), "name has no mark"),
    (sample(MARKS.replace('  B no-effect "Why."\n', "")), "B has no mark"),
    (sample(MARKS + '  C no-effect "Why."\n'), "leads to C"),
    (sample(MARKS.replace("test_a", "test_b")), "there is no test"),
    (sample(MARKS.replace("test_a", "test_other")), "never sets policy"),
    (sample(MARKS.replace('unsupported "What."', "honoured tests/a.py:test_a")), "never sets A"),
    (sample(MARKS.replace("honoured", "untested")), "expected a name"),
    (sample(MARKS, "type NodeSpec\n  1 old string\n  2 new string since=1.37\n"), "new has no mark"),
]
GOOD = [sample(MARKS), sample(MARKS.replace('B no-effect "Why."', "B honoured tests/a.py:test_a"))]
