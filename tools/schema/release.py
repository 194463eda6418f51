"""What a new Kubernetes release changes in the schema tables, and which of those changes lack a decision. Used by import.py.

Nothing leaves a table, because stored objects may have it. A new field enters with `since=VERSION`, unless its feature gate is off by
default or it has the mark `omitted`."""

import re
import shlex
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))

import api_support  # noqa: E402

GATE_LIST = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
OFF = "@off"  # ends a field's line or an enum's value if a feature gate turns it off
NEEDS_NO_DECISION = ("kind", "apiVersion", "metadata", "items", "-")


class Gates:
    """The feature gates of a release. The last stage of a gate is its present one, unless it needs a cluster that cannot roll back."""

    def __init__(self, text: str) -> None:
        self.version = f"1.{max(int(minor) for minor in re.findall(r'version: .1[.]([0-9]+)', text))}"
        self.is_on = {}
        for name, stages in re.findall(r"^- name: (\w+)\n((?: .*\n)+)", text, re.M):
            defaults = [stage.split()[0] for stage in stages.split("default:")[1:] if f'minCompatibilityVersion: "{self.version}"' not in stage]
            self.is_on[name] = defaults[-1:] == ["true"]

    def turn_off(self, tags: Mapping[str, list[str]]) -> bool:
        """A gate that the list lacks was removed, and its feature is always on."""
        return any(not self.is_on.get(name, True) for names in tags.get("featureGate", []) for name in names.split(","))


@dataclass
class Type:
    heading: str
    lines: dict[str, str] = field(default_factory=dict)  # by field name; by number if the field has no name


class Table:
    def __init__(self, text: str) -> None:
        self.package = ""
        self.enums: dict[str, list[str]] = {}
        self.types: dict[str, Type] = {}
        for line in filter(None, text.splitlines()):
            words = line.split()
            if words[0] == "package":
                self.package = line
            elif words[0] == "enum":
                self.enums[words[1]] = shlex.split(line)[2:]
            elif words[0] == "type":
                current = self.types[words[1]] = Type(line)
            else:
                current.lines[words[0] if words[1] == "-" else words[1]] = line

    def text(self) -> str:
        enums = "".join(f"enum {name} {shlex.join(values)}\n" for name, values in sorted(self.enums.items()))
        types = "".join("\n" + "\n".join([each.heading, *each.lines.values()]) + "\n" for _, each in sorted(self.types.items()))
        return f"{self.package}\n\n{enums}{types}"


def referenced_type(table: str, line: str) -> tuple[str, str]:
    home, _, name = line.removesuffix(OFF).split()[2].lstrip("[]{}").rpartition(".")
    return home or table, name


def types_in_use(tables: Mapping[str, Table], old: Mapping[str, Table]) -> set[tuple[str, str]]:
    """The types and enums that are reached through fields that are on. The roots are the kinds, and the known types that no field has."""
    referenced = {referenced_type(name, line) for name, table in tables.items() for each in table.types.values() for line in each.lines.values()}
    waiting = [(name, type_name) for name, table in tables.items() for type_name, each in table.types.items()
               if each.lines.get("kind", "").startswith("  0 ") or (type_name in old[name].types and (name, type_name) not in referenced)]
    used: set[tuple[str, str]] = set()
    while waiting:
        name, type_name = waiting.pop()
        if (name, type_name) in used:
            continue
        used.add((name, type_name))
        if name in tables and type_name in tables[name].types:
            waiting += [referenced_type(name, line) for line in tables[name].types[type_name].lines.values() if not line.endswith(OFF)]
    return used


def merged_type(old: Type, new: Type, version: str) -> Type:
    merged = Type(new.heading)
    for name, line in new.lines.items():
        if line.endswith(OFF):
            if name in old.lines:
                merged.lines[name] = old.lines[name]
        elif name in old.lines:
            merged.lines[name] = line + "".join(re.findall(r" since=\S+", old.lines[name]))
        else:
            merged.lines[name] = line if line.split()[1] in NEEDS_NO_DECISION else f"{line} since={version}"
    merged.lines |= {name: line for name, line in old.lines.items() if name not in merged.lines}
    return merged


def write_tables(texts: Mapping[Path, str], version: str) -> None:
    """`texts`: the tables as the release has them."""
    new = {path.stem: Table(text) for path, text in texts.items()}
    old = {path.stem: Table(path.read_text() if path.exists() else "") for path in texts}
    for owner, field_name in api_support.load().omitted():
        name, _, type_name = owner.rpartition(".")
        for tables in (old, new):
            if name in tables and type_name in tables[name].types:
                tables[name].types[type_name].lines.pop(field_name, None)
    used = types_in_use(new, old)
    for path in texts:
        name, table = path.stem, old[path.stem]
        table.package = new[name].package
        for enum, values in new[name].enums.items():
            if (name, enum) in used:
                table.enums[enum] = sorted({*table.enums.get(enum, []), *(value for value in values if not value.endswith(OFF))})
        for type_name, each in new[name].types.items():
            if (name, type_name) in used:
                table.types[type_name] = merged_type(table.types.get(type_name, Type("")), each, version)
        path.write_text(table.text())


def kinds_without_row(support: api_support.Support) -> Iterator[str]:
    rows = "".join(path.read_text() for path in (api_support.ROOT / "firmware/apiserver/kinds").rglob("*.*"))
    for owner in sorted(support.kinds):
        is_new = {each.since for each in support.types[owner] if each.name != "metadata"} == {True}
        if is_new and f'"{owner.rpartition(".")[2]}"}}' not in rows:
            yield owner


def missing_decisions(gates: Gates) -> list[str]:
    support = api_support.load()
    return [*(f"kind {owner} has no row in firmware/apiserver/kinds" for owner in kinds_without_row(support)),
            *(f"{'value' if owner in support.enums else 'field'} {owner}.{name} has no mark" for owner, name, mark in support.walk() if not mark),
            *(f"gate {name} is on by default and has no mark" for name, is_on in gates.is_on.items()
              if is_on and name not in support.marks[api_support.GATES])]
