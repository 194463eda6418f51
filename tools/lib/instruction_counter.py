"""Runs arm64 programs under qemu-user with the plugin of tools/instruction-counter, which counts their instructions."""

import shlex
import subprocess
from pathlib import Path
from typing import NamedTuple

from project import ROOT, llvm
from tripod_cluster import ClusterError, peer

SOURCES = ROOT / "tools/instruction-counter"


class Processor(NamedTuple):
    name: str
    model: str
    has_crypto: bool


PROCESSORS = (Processor("Pi 4", "cortex-a72", has_crypto=False), Processor("Pi 5", "cortex-a76", has_crypto=True))


class Counts(NamedTuple):
    all: int
    crypto: int


class CountedProgram:
    """`path` is a script that stands for the program. It is also argv[0], by which a supervisor starts its children."""

    def __init__(self, path: Path, program: Path, processor: Processor, plugin: Path) -> None:
        self.path = path
        # Without -R, a static PIE has almost no room for brk(2), and malloc aborts if that succeeds after it has failed.
        emulator = [peer("qemu-with-plugins"), "-R", "64G", "-cpu", processor.model, "-0", str(path),
                    "-plugin", f"{plugin},{'' if processor.has_crypto else 'crypto=off,'}counts={path}."]
        path.write_text(f'#!/bin/sh\nexec {shlex.join(emulator)}"$1" {shlex.quote(str(program))} "$@"\n')
        path.chmod(0o755)

    def counts(self, command: str = "*") -> Counts:
        """What all processes with that first argument have executed so far."""
        files = [memoryview(file.read_bytes()).cast("Q") for file in self.path.parent.glob(f"{self.path.name}.{command}")]
        return Counts(sum(each[0] for each in files if each), sum(each[1] for each in files if each))


def build_plugin(folder: Path) -> Path:
    """Also checks it against a program whose count is known."""
    plugin, known, rounds = folder / "plugin.so", folder / "known", 1_000_000
    subprocess.run([llvm("clang"), "-std=gnu23", "-O2", "-Wall", "-Wextra", "-shared", "-fPIC", SOURCES / "plugin.c", "-o", plugin], check=True)
    subprocess.run([llvm("clang"), "--target=aarch64-linux-gnu", "-fuse-ld=" + llvm("lld"), "-nostdlib", "-static", f"-DROUNDS={rounds}",
                    SOURCES / "known_count.S", "-o", known], check=True)
    program = CountedProgram(folder / "known-counted", known, PROCESSORS[0], plugin)
    subprocess.run([program.path], check=True)
    if program.counts() != (expected := Counts(4 + 2 * (8 + 6 * rounds), 2 * 4 * rounds)):
        raise ClusterError(f"the instruction counter reports {program.counts()} for a program with {expected}")
    return plugin
