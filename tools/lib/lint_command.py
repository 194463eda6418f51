"""Runs flake8, mypy, shellcheck and clang-tidy on the files that release e720f800 does not have. mypy leaves tests out."""

import argparse
import concurrent.futures
import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path

from debian_archive import CACHE
from project import HOST_ARCH, ROOT

EXEMPT_COMMIT = "e720f800"
PYTHON = "/usr/bin/python3"  # sees Debian's packages


def git_paths(*arguments: str) -> set[str]:
    done = subprocess.run(["git", *arguments], capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"tools/lint: {done.stderr.strip()}; in a shallow clone, run: git fetch --unshallow")
    return set(done.stdout.split("\0"))


def new_files() -> list[str]:
    paths = git_paths("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(path for path in paths - git_paths("ls-tree", "-rz", "--name-only", EXEMPT_COMMIT) if os.path.isfile(path))


def scripts(paths: list[str], suffix: str, interpreter: bytes) -> list[str]:
    return [path for path in paths if path.endswith(suffix) or re.match(rb"#!.*\b" + interpreter, Path(path).read_bytes())]


def passes(command: list[str], paths: list[str]) -> bool:
    return not paths or subprocess.run([*command, *paths]).returncode == 0


def flake8(paths: list[str]) -> bool:
    return passes([PYTHON, "-m", "flake8", "--max-line-length=150"], scripts(paths, ".py", b"python"))


def mypy(paths: list[str]) -> bool:
    # Exempt modules have no annotations, and are only read.
    command = [PYTHON, "-m", "mypy", "--strict", "--allow-untyped-calls", "--follow-imports=silent", "--cache-dir=build/mypy"]
    os.environ["MYPYPATH"] = "tests/functional:tests/qemu"  # benchmarks use their labs
    return passes(command, [path for path in scripts(paths, ".py", b"python") if not path.startswith("tests/")])


def shellcheck(paths: list[str]) -> bool:
    return passes(["shellcheck", "--external-sources", "--source-path=SCRIPTDIR"], scripts(paths, ".sh", b"(ba)?sh"))


def with_includes(path: str) -> set[str]:
    found, waiting = {path}, [path]
    while waiting:
        more = set(filter(os.path.exists, re.findall(r'(?m)^#include "(.+)"', Path(waiting.pop()).read_text()))) - found
        found |= more
        waiting += more
    return found


def tidy_file(path: str, inputs: set[str], new_headers: set[str]) -> bool:
    """A pass is remembered until the file, one of its headers, the checks or the flags change."""
    headers = "|".join(re.escape(header) for header in sorted(inputs & new_headers))
    command = ["clang-tidy-19", "--quiet", "-p", "build/tidy", f"--header-filter=/({headers or 'none'})$", path]
    contents = [Path(name).read_bytes() for name in sorted({*inputs, ".clang-tidy", "tests/.clang-tidy", "toolchains/rules.cmake"})]
    stamp = CACHE / "tidy" / hashlib.sha256(b"\0".join([" ".join(command).encode(), *contents])).hexdigest()
    if stamp.exists():
        return True
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        print(done.stdout or done.stderr, end="", flush=True)
        return False
    stamp.parent.mkdir(parents=True, exist_ok=True)
    stamp.touch()
    return True


def clang_tidy(paths: list[str]) -> bool:
    subprocess.run(["tools/sysroot", HOST_ARCH], check=True)
    subprocess.run(["cmake", "--preset", "tidy"], check=True, stdout=subprocess.DEVNULL)
    headers = {path for path in paths if path.endswith(".h")}
    inputs = {path: with_includes(path) for path in paths if path.endswith(".cpp")}
    inputs |= {path: with_includes(path) for path in sorted(headers.difference(*inputs.values()))}
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return all(list(pool.map(lambda path: tidy_file(path, inputs[path], headers), inputs)))


LINTERS = {"flake8": flake8, "mypy": mypy, "shellcheck": shellcheck, "clang-tidy": clang_tidy}


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/lint", description=__doc__)
    parser.add_argument("linters", nargs="*", metavar="LINTER", help=f"of {', '.join(LINTERS)}; all by default")
    chosen = parser.parse_args().linters or LINTERS
    if unknown := set(chosen) - set(LINTERS):
        parser.error(f"no linter {', '.join(sorted(unknown))}; there are {', '.join(LINTERS)}")
    os.chdir(ROOT)
    if subprocess.run(["tools/install-deps"]).returncode != 0:
        sys.exit(1)
    paths = new_files()
    if failed := [name for name in chosen if not LINTERS[name](paths)]:
        sys.exit(f"tools/lint: findings of {', '.join(failed)}")


if __name__ == "__main__":
    main()
