"""api_support.py OUT.cpp: the marks of firmware/kube/schema/support as the constants that firmware/kube/validation/unsupported.h declares.
The manual's page and the lint rule `support` read the marks through this module, too."""

import json
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

FOLDER = "firmware/kube/schema"
ROOT = Path(__file__).resolve().parents[2]
HONOURED, NO_EFFECT, UNSUPPORTED = MARKS = "honoured", "no-effect", "unsupported"
OMITTED = "omitted"  # the tables lack the field
GATES = "gates"
# The kinds whose specs have marks. All fields of a StorageClass count as its spec.
KINDS = ["core.v1.Pod", "core.v1.PodTemplate", "core.v1.ReplicationController", "core.v1.Service", "core.v1.PersistentVolume",
         "core.v1.PersistentVolumeClaim", "storage.v1.StorageClass", "apiextensions.v1.CustomResourceDefinition", "apps.v1.Deployment",
         "apps.v1.ReplicaSet", "apps.v1.StatefulSet", "apps.v1.DaemonSet", "batch.v1.Job", "batch.v1.CronJob"]


@dataclass(frozen=True)
class Field:
    name: str  # "-": inlined, or a member of a choice
    type: str  # "core.v1.PodSpec"
    is_map: bool
    since: bool  # a later release than 1.36 has added it


@dataclass(frozen=True)
class Mark:
    mark: str
    text: str  # the test, or the reason
    path: str
    line: int


class Support:
    """`files`: texts by their paths in the checkout. Raises ValueError for a line that it cannot read."""

    def __init__(self, files: Mapping[str, str]) -> None:
        self.types: dict[str, list[Field]] = {}
        self.kinds: set[str] = set()  # the types with apiVersion and kind, but for lists
        self.enums: dict[str, list[str]] = {}
        self.marks: dict[str, dict[str, Mark]] = {}  # by type, enum or GATES, then by field, value or gate
        self.like: dict[str, str] = {}
        for path, text in sorted(files.items()):
            if path.startswith(f"{FOLDER}/types/"):
                self.read_types(Path(path).stem, text)
            elif path.startswith(f"{FOLDER}/support/"):
                self.read_marks(path, text)

    def read_types(self, table: str, text: str) -> None:
        fields: list[Field] = []
        is_choice = False
        for words in filter(None, (line.split("#")[0].split() for line in text.splitlines())):
            if words[0] == "enum":
                self.enums[f"{table}.{words[1]}"] = [word.strip('"') for word in words[2:]]
            elif words[0] == "type":
                owner = f"{table}.{words[1]}"
                fields, is_choice = self.types.setdefault(owner, []), "choice" in words[2:]
            elif words[:2] == ["0", "kind"] and not owner.endswith("List"):
                self.kinds.add(owner)
            elif words[0] != "package" and (words[0] != "0" or is_choice):
                name = words[2].lstrip("[]{}")
                fields.append(Field(words[1], name if "." in name else f"{table}.{name}", words[2].startswith("{}"), words[-1].startswith("since=")))

    def read_marks(self, path: str, text: str) -> None:
        owner = ""
        for number, line in enumerate(text.splitlines(), 1):
            words = line.split(maxsplit=2)
            if not words or words[0].startswith("#"):
                continue
            if not line.startswith(" "):
                owner = words[-1]
                if owner in self.marks:
                    raise ValueError(f"{path}:{number}: {owner} has marks already")
                self.marks[owner] = {}
            elif len(words) == 2 and words[0] == "=":
                self.like[owner] = words[1]
            elif owner and len(words) == 3 and words[1] in (*MARKS, OMITTED) and words[0] not in self.marks[owner]:
                self.marks[owner][words[0]] = Mark(words[1], words[2] if words[1] == HONOURED else json.loads(words[2]), path, number)
            else:
                raise ValueError(f"{path}:{number}: expected a name that is new here, one of {', '.join(MARKS)} or {OMITTED}, and a test or a reason")

    def mark_of(self, owner: str, name: str) -> Mark | None:
        own = self.marks.get(owner, {})
        found = own.get(name) or (own.get("*") if owner in self.enums else None)
        return found or (self.mark_of(self.like[owner], name) if owner in self.like else None)

    def omitted(self) -> list[tuple[str, str]]:
        return [(owner, name) for owner, marks in self.marks.items() for name, mark in marks.items() if mark.mark == OMITTED]

    def spec_of(self, kind: str) -> Field | None:
        return next((field for field in self.types.get(kind, []) if field.name in ("spec", "template")), None)

    def walk(self) -> Iterator[tuple[str, str, Mark | None]]:
        """(type or enum, field or value, mark) of all that is reached through honoured fields, and of the new fields of all types.
        The rest has the mark of the field above it."""
        waiting = [spec.type if (spec := self.spec_of(kind)) else kind for kind in KINDS]
        seen: set[str] = set()
        while waiting:
            owner = waiting.pop(0)
            if owner in seen or owner.startswith("meta."):
                continue
            seen.add(owner)
            for value in self.enums.get(owner, []):
                yield owner, value, self.mark_of(owner, value)
            for field in self.types.get(owner, []):
                mark = self.mark_of(owner, field.name)
                if field.name != "-":
                    yield owner, field.name, mark
                if field.name == "-" or (mark and mark.mark == HONOURED):
                    waiting.append(field.type)
        for owner in sorted(self.types.keys() - seen):
            yield from ((owner, field.name, self.mark_of(owner, field.name)) for field in self.types[owner] if field.since)

    def steps(self, owner: str) -> Iterator[tuple[Field, str, str]]:
        """(field, enum value or "", warning). Without a warning, the field may lead to one."""
        for field in self.types.get(owner, []):
            mark = self.mark_of(owner, field.name)
            if mark and mark.mark == UNSUPPORTED:
                yield field, "", mark.text
            elif field.name == "-" or (mark.mark == HONOURED if mark else field == self.spec_of(owner)):
                yield field, "", ""
                for value in self.enums.get(field.type, []):
                    if (of_value := self.mark_of(field.type, value)) and of_value.mark == UNSUPPORTED:
                        yield field, value, of_value.text


def load() -> Support:
    paths = [*ROOT.glob(f"{FOLDER}/types/*.txt"), *ROOT.glob(f"{FOLDER}/support/*.support")]
    return Support({str(path.relative_to(ROOT)): path.read_text() for path in paths})


def source(support: Support) -> str:
    steps = {owner: list(support.steps(owner)) for owner in sorted({*KINDS, *support.types}) if owner in support.types}
    warns: set[str] = set()
    while more := {owner for owner, own in steps.items() if any(text or field.type in warns for field, _, text in own)} - warns:
        warns |= more
    rows = [(owner, "" if field.name == "-" else field.name, value, "" if text else field.type, text, field.is_map)
            for owner in sorted(warns) for field, value, text in steps[owner] if text or field.type in warns]
    lines = "".join(f"    {{{', '.join(map(json.dumps, row))}}},\n" for row in rows)
    return ('// Compiled from firmware/kube/schema/support by tools/lib/api_support.py.\n\n#include "firmware/kube/validation/unsupported.h"\n\n'
            f"namespace tripod::kube {{\n\nconstexpr SupportRow all_support_rows[] = {{\n{lines}}};\n\n"
            "std::span<const SupportRow> support_rows() { return all_support_rows; }\n\n}  // namespace tripod::kube\n")


def page() -> str:
    support = load()
    marks = [(owner, name, mark) for owner, name, mark in support.walk() if mark]
    gates = [(GATES, name, mark) for name, mark in support.marks[GATES].items()]

    def counts(what: str, rows: list[tuple[str, str, Mark]]) -> str:
        return f"| {what} | " + " | ".join(str(sum(mark.mark == kind for *_, mark in rows)) for kind in MARKS) + " |\n"

    def table(heading: str, rows: list[tuple[str, str, Mark]]) -> str:
        names: dict[str, list[str]] = {}
        for owner, name, mark in rows:
            if mark.mark == UNSUPPORTED:
                names.setdefault(mark.text, []).append(f"`{name}`" if owner == GATES else f"`{owner.rpartition('.')[2]}.{name}`")
        return f"| {heading} | what happens |\n|---|---|\n" + "".join(f"| {', '.join(each)} | {text} |\n" for text, each in names.items())

    return (f"# Unsupported fields and features\n\n<!-- Generated by tools/docs from {FOLDER}/support. -->\n\n"
            "Every field and enum value in the specs of pods, workloads, Services, volumes, StorageClasses and CustomResourceDefinitions\n"
            f"[has a mark](../../{FOLDER}/README.md#support). So has every field that is new in Kubernetes 1.37, and every feature gate that\n"
            "is on by default there.\n\n"
            "| | honoured | no effect on Linux in Kubernetes either | unsupported |\n|---|---|---|---|\n"
            + counts("fields and values", marks) + counts("feature gates", gates)
            + "\n## Fields\n\nThe API server stores an object that has one of these, and answers with a warning that names it.\n"
            "A field that Kubernetes added after 1.36 for a feature that is off by default is an unknown field here: kubectl refuses it, and\n"
            "other clients that send JSON or YAML get a warning.\n\n"
            + table("field", marks) + "\n## Feature gates\n\nMost of these only add a setting to a Kubernetes component. "
            "tripod has no such setting, and refuses a key that it does not know.\n\n" + table("gate", gates))


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(source(load()))
