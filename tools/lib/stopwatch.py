"""Wall and CPU time of a step, so that the tests' budget can be kept."""

import os
import time
from collections.abc import Callable
from pathlib import Path


def children_cpu_seconds() -> float:
    """The CPU time of this process and of the descendants that it has waited for."""
    return sum(os.times()[:4])


def machine_cpu_seconds() -> float:
    """The CPU time of all processes of the machine. It also counts daemons, and the work of other users."""
    user, nice, system, _idle, _iowait, irq, softirq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


class Stopwatch:
    def __init__(self, cpu_seconds: Callable[[], float]) -> None:
        self.cpu_seconds = cpu_seconds
        self.wall_start, self.cpu_start = time.monotonic(), cpu_seconds()

    def __str__(self) -> str:
        return f"{time.monotonic() - self.wall_start:.0f} s, {self.cpu_seconds() - self.cpu_start:.0f} s of CPU"
