"""tools/test: lints, builds what the chosen labels need, runs them, counts. No test runs beside a compiler."""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ElementTree
from pathlib import Path

sys.dont_write_bytecode = True
from project import HOST_ARCH, ROOT, preset_for  # noqa: E402
from stopwatch import Stopwatch, machine_cpu_seconds  # noqa: E402

sys.path.append(str(ROOT / "tests/functional"))
from tiers import SMOKE_PEERS  # noqa: E402

SANITIZED = ["unit", "scenario", "sim", "fuzz-smoke", "vectors"]
CTEST_LABELS = [*SANITIZED, "oracle"]
DEFAULT = ["lint-changed", "unit", "scenario", "sim-smoke", "fuzz-smoke", "functional-smoke", "boot-native"]
SMOKE_SEEDS_PERCENT = 20
EMULATORS = {"aarch64": "qemu-aarch64-static", "armhf": "qemu-arm-static"}
BOARD = ["tripod", "hollow-node"]
CLIENTS = [*BOARD, "etcd-load", "api-load", "balancer-load", "history_check", "faulty_board"]
NATIVE = {preset_for(HOST_ARCH): ["tripod"]}  # what tools/release and tools/image take
# label -> preset -> targets
BUILDS = {
    "lint": {},
    "lint-changed": {},
    **{label: {"release": [f"tests-{label}"]} for label in CTEST_LABELS},
    "sim-smoke": {"release": ["tests-sim"]},
    "sanitizers": {"dev": [f"tests-{label}" for label in SANITIZED]},  # and the oracle, if that is chosen, too
    "programs": {"release": ["all"]},
    "functional-smoke": {"release": BOARD},
    "functional-rest": NATIVE | {"release": CLIENTS},
    **{preset: {preset: ["tripod"]} for preset in EMULATORS},
    "boot-native": NATIVE | {"release": BOARD},
    "boot": {"release": BOARD, "aarch64": ["tripod"]},
    "qemu": {"release": BOARD, "aarch64": BOARD},
    "original": {"release": BOARD},
    "long": {"release": [*CLIENTS, "property_sim"], "aarch64": BOARD, "armhf": BOARD},
}
LABELS = list(BUILDS)
GROUPS = {"functional": ["functional-smoke", "functional-rest"], "cross": list(EMULATORS), "all": LABELS}
BOOT_STORIES = [("boot-native", "generic_image_native"), ("boot", "generic_image"), ("boot", "boards_volume_failover")]
EMULATED = {"boot-native", "boot", "qemu", "long"}


class Stop(Exception):
    """A step has failed, and no other one is to run."""


class Lane:
    """Steps one after another, and how they went."""

    def __init__(self, fail_fast: bool):
        self.passed, self.failed, self.skipped, self.times = 0, [], [], []
        self.fail_fast = fail_fast

    def add(self, name, good):
        if good:
            self.passed += 1
        else:
            self.failed.append(name)
        return good

    def run(self, title, command, env=None):
        """The exit code."""
        if self.failed and self.fail_fast:
            raise Stop
        stopwatch = Stopwatch(machine_cpu_seconds)
        print(f"\n=== {title}", flush=True)
        code = subprocess.run(command, env=os.environ | (env or {})).returncode
        self.times.append(f"{stopwatch}: {title}")
        print(f"=== {self.times[-1]}", flush=True)
        return code

    def step(self, title, command):
        return self.add(title, self.run(title, command) == 0)

    def prepare(self, tool: str, *arguments: str, good_codes: tuple[int, ...] = (0,)) -> bool:
        """A step that is no test: it counts only when it fails."""
        title = " ".join([f"tools/{tool}", *arguments])
        return self.run(title, [ROOT / "tools" / tool, *arguments]) in good_codes or self.add(title, False)


def fetch(lane: Lane, chosen: set[str]) -> None:
    """It comes first, so that sudo asks for its password while the user is there. After a failure, the tests that need nothing
    of it still run."""
    if chosen & EMULATED:
        lane.prepare("qemu", "install")
    if chosen & {"functional-rest", "qemu", "long"}:
        lane.prepare("peers")
    elif chosen & {"functional-smoke", *EMULATED}:
        lane.prepare("peers", *SMOKE_PEERS)
    if "oracle" in chosen:
        lane.prepare("peers", "oracle", good_codes=(0, os.EX_UNAVAILABLE))


def run_lint(lane: Lane, chosen: set[str]) -> bool:
    if not chosen & {"lint", "lint-changed"}:
        return True
    selection = [] if "lint" in chosen else ["--changed"]
    return all([lane.step("tests/lint", [sys.executable, ROOT / "tests/lint/lint.py"]),
                lane.step(" ".join(["tools/lint", *selection]), [ROOT / "tools/lint", *selection])])


def build(lane: Lane, chosen: set[str]) -> bool:
    for preset in ("release", "dev", *EMULATORS):
        targets = sorted({target for label in chosen for target in BUILDS[label].get(preset, [])})
        if preset == "dev" and {"sanitizers", "oracle"} <= chosen:
            targets.append("tests-oracle")
        if targets and not lane.prepare("build", preset, *targets):
            return False
    return True


def count_ctest(lane: Lane, reports: Path) -> None:
    """A GoogleTest program that passes counts by its tests, of which some may have been skipped."""
    for program in ElementTree.parse(reports / "ctest.xml").iter("testcase"):
        name, good = program.get("name"), program.get("status") == "run" and program.find("failure") is None
        if (skipped := program.find("skipped")) is not None and skipped.get("message").startswith("SKIP_RETURN_CODE"):
            lane.skipped.append(name)
            continue
        if not good or not (reports / f"{name}.xml").exists():
            lane.add(name, good)
            continue
        for case in ElementTree.parse(reports / f"{name}.xml").iter("testcase"):
            if case.get("result") == "completed":
                lane.passed += 1
            else:
                lane.skipped.append(f"{name}: {case.get('classname')}.{case.get('name')}")


def run_ctest(lane, preset, labels, seeds_percent=100):
    ctest = ["ctest", "--test-dir", ROOT / "build" / preset, "-L", f"^({'|'.join(labels)})$"]
    listed = json.loads(subprocess.run([*ctest, "--show-only=json-v1"], capture_output=True, check=True).stdout)
    properties = [p for test in listed["tests"] for p in test["properties"] if p["name"] == "LABELS"]
    for label in set(labels) - {label for p in properties for label in p["value"]}:
        lane.add(f"no test with the label {label}", False)
    with tempfile.TemporaryDirectory() as reports:
        lane.run(f"ctest {preset} {' '.join(labels)}",
                 [*ctest, "--output-on-failure", "-j", str(os.cpu_count()), "--output-junit", f"{reports}/ctest.xml",
                  *(["--stop-on-failure"] if lane.fail_fast else [])],
                 {"GTEST_OUTPUT": f"xml:{reports}/", "TRIPOD_SEEDS_PERCENT": str(seeds_percent)})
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
    if "sim-smoke" in chosen and "sim" not in chosen:
        run_ctest(lane, "release", [label for label in CTEST_LABELS if label in {*chosen, "sim"}], SMOKE_SEEDS_PERCENT)
    elif labels := [label for label in CTEST_LABELS if label in chosen]:
        run_ctest(lane, "release", labels)
    if "sanitizers" in chosen:
        run_ctest(lane, "dev", CTEST_LABELS if "oracle" in chosen else SANITIZED)
    long = ["--all"] if "long" in chosen else []
    tiers = [tier for tier in ("smoke", "rest") if long or f"functional-{tier}" in chosen]
    if tiers:
        run_stories(lane, "functional", *long, *(["--tier", *tiers] if len(tiers) == 1 else []), *(["--fail-fast"] if lane.fail_fast else []))
    if chosen & {"qemu", "long"}:
        run_stories(lane, "qemu", *long)
    elif boots := [story for label, story in BOOT_STORIES if label in chosen]:
        run_stories(lane, "qemu", *boots)
    if "original" in chosen:
        run_stories(lane, "original")
        if (code := lane.run("original/node", [sys.executable, ROOT / "tests/original/node/run.py"])) == os.EX_UNAVAILABLE:
            lane.skipped.append("original/node")
        else:
            lane.add("original/node", code == 0)
    if long:
        without_root = [] if os.geteuid() == 0 else ["--no-pods"]
        lane.step("property_objects", [sys.executable, ROOT / "tests/functional/property_objects.py", "--seconds", "1800", *without_root])


def main(words):
    labels = [each for word in words if word != "--fail-fast" for each in GROUPS.get(word, [word])]
    unknown = set(labels) - set(LABELS)
    if unknown:
        sys.exit(f"tools/test: no label {', '.join(sorted(unknown))}; there are {', '.join([*LABELS, *GROUPS])}")
    chosen = set(labels or DEFAULT)
    stopwatch, lane = Stopwatch(machine_cpu_seconds), Lane("--fail-fast" in words)
    with contextlib.suppress(Stop):
        if not lane.prepare("install-deps"):
            raise Stop
        fetch(lane, chosen)
        if run_lint(lane, chosen) and build(lane, chosen):
            run_tests(lane, chosen)
    print(f"\n=== {stopwatch} in all", *(f"  {line}" for line in lane.times), sep="\n")
    print(*(f"skipped: {name}" for name in lane.skipped), *(f"failed: {name}" for name in lane.failed), sep="\n")
    print(f"{lane.passed} passed, {len(lane.failed)} failed, {len(lane.skipped)} skipped", flush=True)
    return 1 if lane.failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
