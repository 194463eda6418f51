"""tools/test: lints, builds what the chosen labels need, runs them, counts. No test runs beside a compiler."""

import json
import os
import re
import subprocess
import sys
import tempfile
import time
import xml.etree.ElementTree as ElementTree
from pathlib import Path

sys.dont_write_bytecode = True
from project import HOST_ARCH, ROOT, preset_for  # noqa: E402

CTEST_LABELS = ["unit", "scenario", "sim", "fuzz-smoke", "vectors", "oracle"]
ON_REQUEST = ["armhf", "qemu", "oracle", "original", "long"]
EMULATORS = {"aarch64": "qemu-aarch64-static", "armhf": "qemu-arm-static"}
BOARD = ["tripod", "hollow-node"]
CLIENTS = [*BOARD, "etcd-load", "api-load", "balancer-load", "history_check", "faulty_board"]
# label -> preset -> targets
BUILDS = {
    "lint": {},
    **{label: {"dev": ["all"]} for label in CTEST_LABELS},
    "functional": {preset_for(HOST_ARCH): BOARD} | {"release": CLIENTS},  # the first for tools/release
    **{preset: {preset: BOARD} for preset in EMULATORS},
    "boot": {"release": BOARD, "aarch64": BOARD},
    "qemu": {"release": BOARD, "aarch64": BOARD},
    "original": {"release": BOARD},
    "long": {"release": [*CLIENTS, "property_sim"], "aarch64": BOARD, "armhf": BOARD},
}
LABELS = list(BUILDS)
GROUPS = {"cross": list(EMULATORS), "all": LABELS}


def cpu_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


class Lane:
    """Steps one after another, and how they went."""

    def __init__(self):
        self.passed, self.failed, self.skipped = 0, [], []

    def add(self, name, good):
        if good:
            self.passed += 1
        else:
            self.failed.append(name)
        return good

    def run(self, title, command, env=None):
        """The exit code."""
        begin, cpu = time.monotonic(), cpu_seconds()
        print(f"\n=== {title}", flush=True)
        code = subprocess.run(command, env=os.environ | (env or {})).returncode
        print(f"=== {time.monotonic() - begin:.0f} s, {cpu_seconds() - cpu:.0f} s of CPU", flush=True)
        return code

    def step(self, title, command):
        return self.add(title, self.run(title, command) == 0)

    def prepare(self, tool: str, *arguments: str) -> bool:
        """A step that is no test: it counts only when it fails."""
        title = " ".join([f"tools/{tool}", *arguments])
        return self.run(title, [ROOT / "tools" / tool, *arguments]) == 0 or self.add(title, False)


def run_lint(lane: Lane) -> bool:
    return all([lane.step("tests/lint", [sys.executable, ROOT / "tests/lint/lint.py"]), lane.step("tools/lint", [ROOT / "tools/lint"])])


def build(lane: Lane, chosen: set[str]) -> bool:
    for preset in ("release", "dev", *EMULATORS):
        targets = sorted({target for label in chosen for target in BUILDS[label].get(preset, [])})
        if targets and not lane.prepare("build", preset, *targets):
            return False
    tools = [({"functional", "boot", "qemu", "long"}, ["peers"]), ({"oracle"}, ["peers", "oracle"]),
             ({"boot", "qemu", "long"}, ["qemu", "install"])]
    for labels, command in tools:
        if labels & chosen:
            lane.prepare(*command)  # if it fails, the tests that need nothing of it still run
    return True


def count_ctest(lane: Lane, reports: Path) -> None:
    """A GoogleTest program that passes counts by its tests, of which some may have been skipped."""
    for program in ElementTree.parse(reports / "ctest.xml").iter("testcase"):
        name, good = program.get("name"), program.get("status") == "run" and program.find("failure") is None
        if not good or not (reports / f"{name}.xml").exists():
            lane.add(name, good)
            continue
        for case in ElementTree.parse(reports / f"{name}.xml").iter("testcase"):
            if case.get("result") == "completed":
                lane.passed += 1
            else:
                lane.skipped.append(f"{name}: {case.get('classname')}.{case.get('name')}")


def run_ctest(lane, labels):
    ctest = ["ctest", "--test-dir", ROOT / "build/dev", "-L", f"^({'|'.join(labels)})$"]
    listed = json.loads(subprocess.run([*ctest, "--show-only=json-v1"], capture_output=True, check=True).stdout)
    properties = [p for test in listed["tests"] for p in test["properties"] if p["name"] == "LABELS"]
    for label in set(labels) - {label for p in properties for label in p["value"]}:
        lane.add(f"no test with the label {label}", False)
    with tempfile.TemporaryDirectory() as reports:
        lane.run(f"ctest {' '.join(labels)}",
                 [*ctest, "--output-on-failure", "-j", str(os.cpu_count()), "--output-junit", f"{reports}/ctest.xml"],
                 {"GTEST_OUTPUT": f"xml:{reports}/"})
        count_ctest(lane, Path(reports))


def run_stories(lane, folder, *arguments):
    with tempfile.NamedTemporaryFile(suffix=".json") as summary:
        code = lane.run(" ".join([folder, *arguments]),
                        [sys.executable, ROOT / f"tests/{folder}/run.py", *arguments, "--summary", summary.name])
        outcome = json.loads(Path(summary.name).read_text() or "null")
    outcome = outcome or {"passed": 0, "failed": [f"{folder} (exit code {code})"], "skipped": []}
    lane.passed += outcome["passed"]
    lane.failed += outcome["failed"]
    lane.skipped += outcome["skipped"]


def run_cross(lane, chosen):
    for preset, emulator in EMULATORS.items():
        if preset not in chosen:
            continue
        done = subprocess.run([emulator, ROOT / f"build/{preset}/firmware/tripod", "version"], capture_output=True, text=True,
                              timeout=60)
        print(f"\n=== {emulator} tripod version\n{done.stdout}{done.stderr}", end="", flush=True)
        lane.add(f"tripod version on {preset}", done.returncode == 0 and re.search(r"\d+\.\d+\.\d+", done.stdout))


def run_tests(lane: Lane, chosen: set[str]) -> None:
    run_cross(lane, chosen)
    if ctest := [label for label in CTEST_LABELS if label in chosen]:
        run_ctest(lane, ctest)
    long = ["--all"] if "long" in chosen else []
    if chosen & {"functional", "long"}:
        run_stories(lane, "functional", *long)
    if chosen & {"qemu", "long"}:
        run_stories(lane, "qemu", *long)
    elif "boot" in chosen:
        run_stories(lane, "qemu", "generic_image")
    if "original" in chosen:
        run_stories(lane, "original")
        if (code := lane.run("original/node", [sys.executable, ROOT / "tests/original/node/run.py"])) == os.EX_UNAVAILABLE:
            lane.skipped.append("original/node")
        else:
            lane.add("original/node", code == 0)
    if long:
        without_root = [] if os.geteuid() == 0 else ["--no-pods"]
        lane.step("property_objects", [sys.executable, ROOT / "tests/functional/property_objects.py", "--seconds", "1800", *without_root])


def main(labels):
    labels = [each for label in labels for each in GROUPS.get(label, [label])]
    unknown = set(labels) - set(LABELS)
    if unknown:
        sys.exit(f"tools/test: no label {', '.join(sorted(unknown))}; there are {', '.join([*LABELS, *GROUPS])}")
    chosen = set(labels) or set(LABELS) - set(ON_REQUEST)
    begin, lane = time.monotonic(), Lane()
    if ("lint" not in chosen or run_lint(lane)) and build(lane, chosen):
        run_tests(lane, chosen)
    print(f"\n=== {time.monotonic() - begin:.0f} s in all, {cpu_seconds():.0f} s of CPU")
    print(*(f"skipped: {name}" for name in lane.skipped), *(f"failed: {name}" for name in lane.failed), sep="\n")
    print(f"{lane.passed} passed, {len(lane.failed)} failed, {len(lane.skipped)} skipped", flush=True)
    return 1 if lane.failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
