"""tools/test: builds what the chosen labels need, runs them, counts."""

import concurrent.futures
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import xml.etree.ElementTree as ElementTree
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CTEST_LABELS = ["unit", "scenario", "sim", "fuzz-smoke", "vectors", "oracle", "lint"]
# Three emulated boards want a machine of their own; the oracle is built with Go, which takes minutes the first time; a real
# kube-apiserver is large; armhf compiles the whole product once more.
ON_REQUEST = ["armhf", "qemu", "oracle", "original"]
LABELS = [*CTEST_LABELS, "functional", "aarch64", "armhf", "qemu", "original"]
EMULATORS = {"aarch64": "qemu-aarch64-static", "armhf": "qemu-arm-static"}
GROUPS = {"cross": list(EMULATORS), "all": LABELS}


class Lane:
    """Steps one after another, and how they went. A lane `behind` another computes while that one waits: with the lowest
    priority, and each step's output is shown in one piece when it ends."""

    def __init__(self, behind=False):
        self.behind, self.passed, self.failed = behind, 0, []

    def add(self, name, good):
        if good:
            self.passed += 1
        else:
            self.failed.append(name)
        return good

    def run(self, title, command, brief=False):
        """The exit code. `brief`: the output matters only when it fails."""
        begin = time.monotonic()
        if not self.behind:
            print(f"\n=== {title}", flush=True)
            code = subprocess.run(command).returncode
            print(f"=== {time.monotonic() - begin:.0f} s", flush=True)
            return code
        done = subprocess.run(["nice", "-n", "19", *command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        text = "" if brief and done.returncode == 0 else done.stdout
        print(f"\n=== {title}\n{text}=== {time.monotonic() - begin:.0f} s", flush=True)
        return done.returncode

    def step(self, title, command, brief=False):
        return self.add(title, self.run(title, command, brief) == 0)

    def build(self, preset, *targets):
        return self.step(f"build {preset}", [ROOT / "tools/build", preset, *targets], brief=True)


def run_ctest(lane, labels):
    if not lane.build("dev"):
        return
    ctest = ["ctest", "--test-dir", ROOT / "build/dev", "-L", f"^({'|'.join(labels)})$"]
    listed = json.loads(subprocess.run([*ctest, "--show-only=json-v1"], capture_output=True, check=True).stdout)
    properties = [p for test in listed["tests"] for p in test["properties"] if p["name"] == "LABELS"]
    for label in set(labels) - {label for p in properties for label in p["value"]}:
        lane.add(f"no test with the label {label}", False)
    with tempfile.NamedTemporaryFile(suffix=".xml") as report:
        lane.run(f"ctest {' '.join(labels)}",
                 [*ctest, "--output-on-failure", "-j", str(os.cpu_count()), "--output-junit", report.name])
        cases = ElementTree.parse(report.name).getroot().findall("testcase")
    for case in cases:
        lane.add(case.get("name"), case.get("status") == "run" and case.find("failure") is None)


def build_for_stories(lane):
    return (lane.build("release", "tripod", "hollow-node", "etcd-load", "api-load", "balancer-load",
                       "history_check", "faulty_board") and
            lane.step("tools/peers", [ROOT / "tools/peers"]))


def run_stories(lane, folder):
    with tempfile.NamedTemporaryFile(suffix=".json") as summary:
        code = lane.run(folder, [sys.executable, ROOT / f"tests/{folder}/run.py", "--summary", summary.name])
        outcome = json.loads(Path(summary.name).read_text() or "null")
    outcome = outcome or {"passed": 0, "failed": [f"{folder} (exit code {code})"]}
    lane.passed += outcome["passed"]
    lane.failed += outcome["failed"]


def run_qemu(lane):
    if not lane.build("release", "tripod", "hollow-node") or not lane.build("aarch64", "tripod"):
        return
    if lane.step("tools/qemu", [ROOT / "tools/qemu", "install"]) and lane.step("tools/peers", [ROOT / "tools/peers"]):
        run_stories(lane, "qemu")


def run_cross(lane, chosen):
    for preset, emulator in EMULATORS.items():
        if preset not in chosen or not lane.build(preset, "tripod", "hollow-node"):
            continue
        done = subprocess.run([emulator, ROOT / f"build/{preset}/firmware/tripod", "version"], capture_output=True, text=True,
                              timeout=60)
        print(f"\n=== {emulator} tripod version\n{done.stdout}{done.stderr}", end="", flush=True)
        lane.add(f"tripod version on {preset}", done.returncode == 0 and re.search(r"\d+\.\d+\.\d+", done.stdout))


def compute(lane, chosen):
    if ctest := [label for label in CTEST_LABELS if label in chosen]:
        run_ctest(lane, ctest)
    run_cross(lane, chosen)


def main(labels):
    labels = [each for label in labels for each in GROUPS.get(label, [label])]
    unknown = set(labels) - set(LABELS)
    if unknown:
        sys.exit(f"tools/test: no label {', '.join(sorted(unknown))}; there are {', '.join([*LABELS, *GROUPS])}")
    chosen = labels or [label for label in LABELS if label not in ON_REQUEST]
    begin, front, back = time.monotonic(), Lane(), Lane(behind="functional" in chosen)
    # Stories wait most of the time: their program is built first, everything else while they run.
    ready = "functional" in chosen and build_for_stories(front)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        computed = pool.submit(compute, back, chosen)
        if ready:
            run_stories(front, "functional")
        computed.result()
    if "qemu" in chosen:
        run_qemu(front)
    if "original" in chosen and front.build("release", "tripod"):
        run_stories(front, "original")
    print(f"\n=== {time.monotonic() - begin:.0f} s in all")
    failed = front.failed + back.failed
    for name in failed:
        print(f"failed: {name}")
    print(f"{front.passed + back.passed} passed, {len(failed)} failed", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
