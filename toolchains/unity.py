"""Groups the sources of each target into unity files, so that shared headers and templates are compiled once per group.

Usage: unity.py SOURCE_DIR FOLDER. For each FOLDER/TARGET.in, a list of sources, it writes the unity files and TARGET.out, the list
of what to compile instead. FOLDER/scanned lists the files that the result depends on.

In one translation unit, a file also sees what the files before it declare or include. It therefore joins a group only if it uses none
of these names. The scanner relies on the layout of clang-format: declarations at namespace scope start in the first column.
"""

import functools
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

FILES_MAX = 24  # of one group; an edit recompiles all of them

COMMENT_OR_LITERAL = re.compile(r'''//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|'(?:\\x\w+|\\.|[^'\\\n])\'''', re.S)
INCLUDE = re.compile(r'^#include "(.+)"', re.M)
STATEMENT = re.compile(r"^[A-Za-z_\[].*(?:\n +.*)*", re.M)
UNQUALIFIED = re.compile(r"(?<![\w.])(?<!->)(?<!::)([A-Za-z_]\w*)([(<]?)")
AFFECTS_LATER_FILES = re.compile(r"^(?:#define|#undef|#pragma clang|using enum|using namespace (?!\S*literals;)|template <>)", re.M)
BRACKETS = re.compile(r"<[^<>;]*>|\[\[.*?\]\]")


@dataclass
class Source:
    includes: list[str]
    standalone: bool
    functions: set[str] = field(default_factory=set)  # declared at namespace scope
    others: set[str] = field(default_factory=set)  # types, variables and aliases, likewise
    aliases: dict[str, str] = field(default_factory=dict)  # name -> declaration; two files may repeat the same one
    local: set[str] = field(default_factory=set)  # declared in an unnamed namespace, or static
    called: set[str] = field(default_factory=set)
    used: set[str] = field(default_factory=set)  # like `called`, without a qualifier
    qualified: set[str] = field(default_factory=set)


def declare(source: Source, statement: str) -> list[str]:
    """Records the names that a statement at namespace scope declares, and returns them."""
    if alias := re.match(r"(?:using|namespace) (?:(\w+) =|[\w:]*::(\w+);)", statement):
        names = [alias[1] or alias[2]]
        source.aliases[names[0]] = statement
    elif enum := re.match(r"enum (?!class)(\w*)[^{]*\{([^}]*)", statement):
        names = re.findall(r"\b[A-Za-z_]\w*", f"{enum[1]} {enum[2]}")
    elif kind := re.match(r"(?:struct|class|union|enum class|concept) (?:\[\[.*?\]\] )?(\w+)\b(?!::)", statement):
        names = [kind[1]]
    elif re.match(r"(?:namespace|using|template|static_assert|struct|class)\b|[A-Z_]+\(", statement):
        return []
    else:
        head = re.sub(r"\boperator\b[^(]*", "operator", statement[:400])
        while (shorter := BRACKETS.sub(" ", head)) != head:
            head = shorter
        declarator = re.search(r"([\w:~]+)\s*([(=;{\[])", head)
        if not declarator or ":" in declarator[1]:
            return []
        names = [declarator[1]]
        if declarator[2] == "(" and not re.match(r"\s*[\d{]", head[declarator.end():]):  # a literal initializes a variable
            source.functions.update(names)
            return names
        names += re.findall(r",\s+(\w+) =", head)
    source.others.update(names)
    return names


@functools.cache
def scan(path: Path) -> Source:
    text = path.read_text()
    code = COMMENT_OR_LITERAL.sub("0", text.replace("\n}  // namespace\n", "\nEND_UNNAMED\n"))
    source = Source(INCLUDE.findall(text), bool(AFFECTS_LATER_FILES.search(code)))
    unnamed = False
    for statement in STATEMENT.findall(code):
        if statement.startswith(("namespace {", "END_UNNAMED")):
            unnamed = statement.startswith("namespace")
            continue
        names = declare(source, statement)
        if unnamed or statement.startswith(("static ", "const ", "constexpr ", "using ", "namespace ")):
            source.local.update(names)
    source.standalone |= "operator" in source.local  # used without its name
    for name, bracket in set(UNQUALIFIED.findall(code)):
        source.used.add(name)
        if bracket:
            source.called.add(name)
    source.qualified = set(re.findall(r"(?<!std)::(\w+)", code))
    return source


@functools.cache
def headers_of(root: Path, path: Path) -> frozenset[Path]:
    """The project's headers that `path` includes, directly or not."""
    direct = [root / name for name in scan(path).includes if (root / name).exists()]
    return frozenset(direct).union(*(headers_of(root, header) for header in direct))


@functools.cache
def names_in_headers(root: Path, path: Path) -> frozenset[str]:
    return frozenset().union(*(scan(header).functions | scan(header).others for header in headers_of(root, path)))


def interferes(root: Path, first: Path, second: Path) -> bool:
    """Whether a name could mean something else in `second`, or in its headers, when `first` comes before it."""
    one, other = scan(first), scan(second)
    visible = names_in_headers(root, second) | other.functions | other.others
    resolved = other.used & visible  # the names that `second` finds at namespace scope
    local = {name for name in one.local if name not in one.aliases or one.aliases[name] != other.aliases.get(name)}
    own = local - one.aliases.keys()
    if local & (resolved | other.called | other.aliases.keys()) or local & one.others & other.used or own & other.qualified & visible:
        return True
    if other.local & ((one.functions | one.others) - one.local):
        return True
    for header in map(scan, headers_of(root, second) - headers_of(root, first)):
        if own & header.functions or own & header.others or local & header.called & visible:
            return True
    resolved -= {"operator"}
    return any(resolved & header.functions or resolved & header.others
               for header in map(scan, headers_of(root, first) - headers_of(root, second)))


def group(root: Path, paths: list[Path]) -> list[list[Path]]:
    """First fit, in the order of the paths: neighbours share most headers."""
    groups: list[list[Path]] = []
    for path in sorted(path for path in paths if not scan(path).standalone):
        for members in groups:
            if len(members) < FILES_MAX and not any(interferes(root, member, path) for member in members):
                members.append(path)
                break
        else:
            groups.append([path])
    return groups + [[path] for path in paths if scan(path).standalone]


def write_if_changed(path: Path, text: str) -> None:
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


def main(root: Path, folder: Path) -> None:
    scanned: set[Path] = set()
    for listing in folder.glob("*.in"):
        compiled = []
        for number, members in enumerate(group(root, [Path(line) for line in listing.read_text().splitlines()])):
            scanned.update(members, *(headers_of(root, member) for member in members))
            unity = folder / f"{listing.stem}_{number}.cpp"
            if len(members) > 1:  # relative paths, so that ccache hits in another clone
                write_if_changed(unity, "".join(f'#include "{member.relative_to(root)}"\n' for member in members))
            compiled.append(unity if len(members) > 1 else members[0])
        listing.with_suffix(".out").write_text(";".join(map(str, compiled)))
        listing.unlink()
    (folder / "scanned").write_text(";".join(sorted(map(str, scanned))))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
