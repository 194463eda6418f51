"""Puts a benchmark's tables into docs/reference/performance.md, between `<!-- bench NAME -->` and `<!-- end -->`."""

import os
import platform
import re
import shlex
import sys

from project import ROOT

PAGE = ROOT / "docs/reference/performance.md"
HELP = f"put the tables into {PAGE.relative_to(ROOT)}"


def write(name: str, tables: str, conditions: str = "", section: str = "") -> None:
    """`section` stands for NAME if the benchmark has several sections."""
    section = section or name
    command = shlex.join(["tools/bench", name, *(word for word in sys.argv[1:] if word not in ("--write", "--inside"))])
    method = "; ".join(filter(None, [f"`{command}` on {platform.machine()}, {os.cpu_count()} cores", conditions]))
    before, marker, rest = PAGE.read_text().partition(f"<!-- bench {section} -->\n")
    if "<!-- end -->" not in rest:
        sys.exit(f"tools/bench: {PAGE} has no section marked <!-- bench {section} -->")
    tables = re.sub(r"(?m)^## (.*)", r"**\1**", tables.strip())
    PAGE.write_text(f"{before}{marker}{method}.\n\n{tables}\n\n{rest[rest.index('<!-- end -->'):]}")
