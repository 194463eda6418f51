"""Turns the `backtrace:` lines of a crash into function names."""

import argparse
import re
import subprocess
import sys
from pathlib import Path

from project import ROOT, llvm

BACKTRACE = re.compile(r"backtrace: signal (\d+) build-id ([0-9a-f]+) frames((?: 0x[0-9a-f]+)*)(?: possible-caller (0x[0-9a-f]+))?")
EM_X86_64 = 62


def find_symbols(build_id: str, place: Path) -> Path | None:
    for file in sorted(place.rglob("*.debug")) if place.is_dir() else [place]:
        notes = subprocess.run([llvm("llvm-readelf"), "--notes", "--section-headers", file], capture_output=True, text=True).stdout
        if f"Build ID: {build_id}\n" in notes and ".symtab" in notes:
            return file
    return None


def has_frame_pointer(symbols: Path, address: int) -> bool:
    """Whether the x86-64 function had set its frame pointer when it came to this address. The unwind table of a function is a head with its
    range, and a row for each address at which the frame changes."""
    tables = subprocess.run([llvm("llvm-dwarfdump"), "--debug-frame", symbols], capture_output=True, text=True, check=True).stdout
    for head in re.finditer(r" FDE cie=\w+ pc=(\w+)\.\.\.(\w+)", tables):
        if 0 < int(head[1], 16) <= address < int(head[2], 16):
            rows = re.findall(r"(0x\w+): CFA=(\w+)", tables[head.end():tables.find(" FDE ", head.end())])
            return bool([register for start, register in rows if int(start, 16) <= address][-1] == "RBP")
    return False


def functions_at(symbols: Path, addresses: list[str]) -> list[str]:
    done = subprocess.run([llvm("llvm-addr2line"), "-Cf", "-e", symbols, *addresses], input="", capture_output=True, text=True, check=True)
    return done.stdout.splitlines()[::2]


def is_caller(symbols: Path, candidate: str, fault: str) -> bool:
    """On x86-64 the candidate is the word on top of the stack. On ARM it is the link register, which after a call leads back to the function
    of the fault."""
    with open(symbols, "rb") as file:
        machine = int.from_bytes(file.read(20)[18:], "little")
    if machine == EM_X86_64:
        return not has_frame_pointer(symbols, int(fault, 16))
    return len(set(functions_at(symbols, [candidate, fault]))) == 2


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/symbolize", description=__doc__)
    parser.add_argument("log", nargs="?", type=argparse.FileType("rb"), default=sys.stdin.buffer, help="standard input by default")
    parser.add_argument("--symbols", type=Path, default=ROOT / "build", help="a .debug file, or a folder to search; build by default")
    options = parser.parse_args()
    crashes = BACKTRACE.findall(options.log.read().replace(b"\0", b"").decode(errors="replace"))  # UTF-16, too
    if not crashes:
        sys.exit("tools/symbolize: no `backtrace:` line in the input")
    if subprocess.run([ROOT / "tools/install-deps", "llvm"]).returncode != 0:
        sys.exit(1)
    missing = set()
    for number, build_id, frames, possible_caller in crashes:
        if not (symbols := find_symbols(build_id, options.symbols)):
            missing.add(build_id)
            continue
        addresses = frames.split()
        if possible_caller and is_caller(symbols, possible_caller, addresses[0]):
            addresses.insert(1, possible_caller)
        print(f"signal {number} in {symbols}")
        for depth, (address, function) in enumerate(zip(addresses, functions_at(symbols, addresses))):
            print(f"  #{depth:<2} {address} {function}")
    if missing:
        sys.exit(f"tools/symbolize: {options.symbols} has no symbol file with build id {', '.join(sorted(missing))}")


if __name__ == "__main__":
    main()
