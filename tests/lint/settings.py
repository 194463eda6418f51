"""The commented files of config/ against the table of settings: whoever adds a key shows it to people, too."""

import re

from source import Finding, line_of

TABLE = "firmware/node/config/keys.cpp"
# Between them these show every key.
COMPLETE = ("config/board-1.ini", "config/external/board-1.ini", "config/external/etcd-1.ini")
FORMER_NAMES = {("etcd", "experimental-corrupt-check-time")}  # accepted, but not for new files

ROW = re.compile(r'\{\s*"([a-z-]+)",\s*"([a-z0-9-]+)",\s*AT\([\w.]+\),\s*Kind::\w+,\s*"([^"]*)"')
LINE = re.compile(r"(# )?([a-z][a-z0-9-]*) = ?(.*)")


def rows_of(text):
    """(section, key) -> (line, default)"""
    rows = {}
    for match in ROW.finditer(text):
        section, key, default = match.groups()
        line = line_of(text, match.start())
        if (section, key) in rows:
            yield Finding(TABLE, line, f"[{section}] {key} has a row already")
        rows[section, key] = line, default
    if len(rows) != len(re.findall(r"\bAT\((?!path\))", text)):
        yield Finding(TABLE, 1, "a row is not of the form {section, key, AT(field), Kind::..., default, ...}, or is there twice")
    return rows


def lines_of(text):
    """(line, section, key, value, is a comment) of what a file sets or shows."""
    section = None
    for number, line in enumerate(text.splitlines(), 1):
        if match := re.fullmatch(r"\[(.+)\]", line):
            section = match.group(1)
        elif match := LINE.fullmatch(line):
            yield number, section, match.group(2), match.group(3), bool(match.group(1))


def check(tree):
    if TABLE not in tree:
        return
    rows = yield from rows_of(tree[TABLE])
    shown = set()
    for path in sorted(p for p in tree if re.fullmatch(r"config/.*\.ini", p)):
        for line, section, key, value, is_comment in lines_of(tree[path]):
            if (section, key) not in rows:
                yield Finding(path, line, f"[{section}] {key} has no row in {TABLE}")
                continue
            if path in COMPLETE:
                shown.add((section, key))
            default = rows[section, key][1]
            if is_comment and default and value != default:
                yield Finding(path, line, f"{key}: a comment shows the default, which is {default}")
    for name, (line, _) in rows.items():
        if name not in shown | FORMER_NAMES:
            yield Finding(TABLE, line, f"[{name[0]}] {name[1]} is in none of {' and '.join(COMPLETE)}: "
                                       f"add a commented line with its default")


ROW_A = '{"etcd", "name", AT(name), Kind::name,\n "x"},\n'
ROW_B = '{"etcd", "port", AT(etcd.port), Kind::integer, "1", 1, 9},\n'
BAD = [
    ({TABLE: ROW_A + ROW_B, "config/board-1.ini": "[etcd]\nname = y\n"}, "[etcd] port is in none of"),
    ({TABLE: ROW_A, "config/board-1.ini": "[etcd]\nname = y\nother = 1\n"}, "[etcd] other has no row"),
    ({TABLE: ROW_A, "config/board-1.ini": "[etcd]\n# name = y\n"}, "the default, which is x"),
    ({TABLE: ROW_A + ROW_A, "config/board-1.ini": "[etcd]\nname = y\n"}, "has a row already"),
    ({TABLE: '{"etcd", "name", AT(name), "x"}', "config/board-1.ini": ""}, "a row is not of the form"),
]
GOOD = [
    {TABLE: "#define AT(path) x\n" + ROW_A + ROW_B,
     "config/board-1.ini": "# Text.\n[etcd]\nname = y\n# port = 1\n", "config/board-2.ini": "[etcd]\nport = 2\n"},
]
