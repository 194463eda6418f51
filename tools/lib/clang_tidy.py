"""clang-tidy for tools/lint. Most of a file's time goes to the headers that its neighbours share, so files are checked in groups."""

import concurrent.futures
import hashlib
import itertools
import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

from debian_archive import CACHE
from project import HOST_ARCH, ROOT

sys.path.append(str(ROOT / "toolchains"))
import unity  # noqa: E402

PROGRAM = "clang-tidy-22"  # newer than the compiler, because it skips the system's headers and so takes half the time
COMPILER = "clang++-22"  # the program reads only its own version's precompiled headers
SAME_OPTIONS = ["-O0", "-U_FORTIFY_SOURCE"]  # for all files, because a precompiled header needs the options of its users
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}  # they save most of its page faults
CONFIGURATION = (".clang-tidy", "tests/.clang-tidy", "toolchains/rules.cmake", "toolchains/tests.cmake", "tools/lib/clang_tidy.py")


def with_includes(path: str) -> set[str]:
    return {path, *(str(header.relative_to(ROOT)) for header in unity.headers_of(ROOT, ROOT / path))}


def stamp_of(path: str, checked_headers: set[str]) -> Path:
    """A pass is remembered until the file, one of its headers, the checks or the flags change."""
    inputs = with_includes(path)
    contents = [Path(name).read_bytes() for name in sorted({*inputs, *CONFIGURATION})]
    names = " ".join([path, *sorted(inputs & checked_headers)]).encode()
    return Path(CACHE, "tidy", hashlib.sha256(b"\0".join([names, *contents])).hexdigest())


def groups_of(paths: list[str]) -> list[list[str]]:
    """Each top folder apart, because tests/ has its own checks. A header is a group of its own."""
    groups = [[path] for path in paths if path.endswith(".h")]
    sources = sorted(path for path in paths if path.endswith(".cpp"))
    for _, members in itertools.groupby(sources, lambda path: path.partition("/")[0]):
        groups += [[str(member.relative_to(ROOT)) for member in group] for group in unity.group(ROOT, [ROOT / path for path in members])]
    return sorted(groups, key=len, reverse=True)


def header_set_of(members: list[str]) -> str:
    return "tripod_pch_test" if members[0].startswith("tests/") else "tripod_pch"


def precompile(name: str) -> None:
    """The libraries' headers would take a quarter of each group's time."""
    entry = next(each for each in json.loads(Path("build/tidy/compile_commands.json").read_text()) if each["file"].endswith(f"/pch/{name}.cpp"))
    words = shlex.split(entry["command"])
    subprocess.run([COMPILER, *words[1:words.index("-o")], *SAME_OPTIONS, "-w", "-fpch-instantiate-templates", "-x", "c++-header",
                    f"build/tidy/pch/{name}.h", "-o", f"build/tidy/pch/{name}.pch"], check=True, env=HUGE_PAGES | dict(os.environ))


def check_group(members: list[str], checked_headers: set[str]) -> bool:
    """The last member is the main file, and the others are included before it."""
    shown = set(members).union(*(with_includes(member) & checked_headers for member in members))
    flags = [*SAME_OPTIONS, f"-I{ROOT}/build/tidy/generated", *(f"-include{ROOT / member}" for member in members[:-1])]
    headers = ROOT / f"build/tidy/pch/{header_set_of(members)}.h"
    if f"<{members[-1]}>" not in headers.read_text():  # otherwise it would be defined twice
        flags += ["-include-pch", str(headers.with_suffix(".pch"))]
    done = subprocess.run([PROGRAM, "--quiet", "-p", "build/tidy", f"--header-filter=/({'|'.join(map(re.escape, sorted(shown)))})$",
                           "--checks=-bugprone-suspicious-include",  # it would report the members themselves
                           *(f"--extra-arg={flag}" for flag in flags), members[-1]],
                          capture_output=True, text=True, env=HUGE_PAGES | dict(os.environ))
    if done.returncode != 0 and len(members) > 1 and "[clang-diagnostic-" in done.stdout:
        # Files of different programs may not compile together.
        middle = len(members) // 2
        return all([check_group(half, checked_headers) for half in (members[:middle], members[middle:])])
    if done.returncode != 0:
        print(done.stdout or done.stderr, end="", flush=True)
        return False
    for member in members:
        stamp = stamp_of(member, checked_headers)
        stamp.parent.mkdir(parents=True, exist_ok=True)
        stamp.touch()
    return True


def check(paths: list[str]) -> bool:
    """Findings count in the C++ files among `paths`, and in no other header."""
    headers = {path for path in paths if path.endswith(".h")}
    sources = [path for path in paths if path.endswith(".cpp")]
    unreached = headers.difference(*map(with_includes, sources))
    pending = [path for path in [*sources, *sorted(unreached)] if not stamp_of(path, headers).exists()]
    if not pending:
        return True
    subprocess.run(["tools/sysroot", HOST_ARCH], check=True)
    subprocess.run(["cmake", "--preset", "tidy"], check=True, stdout=subprocess.DEVNULL)
    groups = groups_of(pending)
    print(f"clang-tidy: {len(pending)} files in {len(groups)} groups", flush=True)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(precompile, set(map(header_set_of, groups))))
        return all(list(pool.map(lambda members: check_group(members, headers), groups)))
