"""Turns the `backtrace:` lines of a crash into function names."""

import argparse
import re
import subprocess
import sys
from pathlib import Path

from project import ROOT

BACKTRACE = re.compile(r"backtrace: signal (\d+) build-id ([0-9a-f]+) frames((?: 0x[0-9a-f]+)*)")


def find_symbols(build_id: str, place: Path) -> Path | None:
    for file in sorted(place.rglob("*.debug")) if place.is_dir() else [place]:
        notes = subprocess.run(["llvm-readelf-19", "--notes", "--section-headers", file], capture_output=True, text=True).stdout
        if f"Build ID: {build_id}\n" in notes and ".symtab" in notes:
            return file
    return None


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/symbolize", description=__doc__)
    parser.add_argument("log", nargs="?", type=argparse.FileType("rb"), default=sys.stdin.buffer, help="standard input by default")
    parser.add_argument("--symbols", type=Path, default=ROOT / "build", help="a .debug file, or a folder to search; build by default")
    options = parser.parse_args()
    crashes = BACKTRACE.findall(options.log.read().replace(b"\0", b"").decode(errors="replace"))  # UTF-16, too
    if not crashes:
        sys.exit("tools/symbolize: no `backtrace:` line in the input")
    if subprocess.run([ROOT / "tools/install-deps", "llvm-19"]).returncode != 0:
        sys.exit(1)
    missing = set()
    for number, build_id, frames in crashes:
        if not (symbols := find_symbols(build_id, options.symbols)):
            missing.add(build_id)
            continue
        lines = subprocess.run(["llvm-addr2line-19", "-Cf", "-e", symbols, *frames.split()], input="", capture_output=True, text=True,
                               check=True).stdout.splitlines()
        print(f"signal {number} in {symbols}")
        for depth, (address, function) in enumerate(zip(frames.split(), lines[::2])):
            print(f"  #{depth:<2} {address} {function}")
    if missing:
        sys.exit(f"tools/symbolize: {options.symbols} has no symbol file with build id {', '.join(sorted(missing))}")


if __name__ == "__main__":
    main()
