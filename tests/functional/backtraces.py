"""The backtrace of a crash names every caller, in our code and in libraries."""

import re

from harness import ROOT, run, tripod_cluster
from project import llvm

CLUSTER = False
ABOVE = "inner outer main .*"
EXPECTED = {
    "leaf": f"leaf {ABOVE}",
    "before-prologue": f"before_prologue {ABOVE}",
    "after-calls": f"after_calls {ABOVE}",
    "library": rf"\S*memset\S* {ABOVE}",
    "callback": rf"after_calls comparator (\S*sort\S* )+{ABOVE}",
    "null-function": rf"\?\? {ABOVE}",
    "abort": rf"(\S+ )+abort {ABOVE}",
    "thread": "leaf inner outer .*start_thread .*",
    "overflow": "recurse( recurse){39}",
    "damaged-stack": "damage_stack inner",
}


def test_each_kind_of_crash(t):
    program = tripod_cluster.program("crashes")
    lines = [run(["prlimit", "--core=0", program, name], check=False).err for name in EXPECTED]
    traces = run([ROOT / "tools/symbolize", "--symbols", f"{program}.debug"], stdin="".join(lines)).out.split("signal ")[1:]
    found = {name: " ".join(re.findall(r"#\d+ +\w+ (\S+)", trace)) for name, trace in zip(EXPECTED, traces, strict=True)}
    assert not (wrong := {name: functions for name, functions in found.items() if not re.fullmatch(EXPECTED[name], functions)}), wrong


def test_the_product_has_unwind_tables_only_for_libraries(t):
    def section_bytes(file, name):
        return int(re.search(rf"(?m)^{name} +(\d+)", run([llvm("llvm-size"), "-A", file]).out)[1])
    binary = tripod_cluster.program("tripod")
    assert section_bytes(binary, ".eh_frame") < 1 << 20 < section_bytes(f"{binary}.debug", ".debug_frame")
