"""The steps that the labels of tools/test stand for, and how each one is run and counted."""

import dataclasses
import json
import multiprocessing
import os
import re
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ElementTree
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path

import project
from peers_command import BIN
from project import ROOT
from test_labels import BOOT_FILES, CROSS_TESTED, CROSS_TESTS, CTEST_LABELS, EMULATORS, SANITIZED, TSAN_FILES, TSAN_PROGRAM
from test_results import Outcome, Results
from tiers import TIERS

SMOKE_SEEDS_PERCENT = 20
SANITIZED_SIM = "ctest dev sim"


@dataclasses.dataclass
class Step:
    title: str
    run: Callable[[], Outcome]
    files: Sequence[str] = ()  # if it has these, its runner remembers the result of each
    command: Sequence[str | Path] = ()  # if the step is one program

    @property
    def names(self) -> Sequence[str]:
        return self.files or [self.title]


class Terminated(KeyboardInterrupt):
    """By SIGTERM or SIGHUP, which unlike Ctrl-C may reach only this process."""


def on_sigterm(*_: object) -> None:
    raise Terminated


def execute(command: Sequence[str | Path], **environment: str) -> int:
    """Returns the exit code. After an interruption, the command gets the time to end its boards."""
    with subprocess.Popen(command, env=os.environ | environment) as child:
        try:
            return child.wait()
        except KeyboardInterrupt as interruption:
            if isinstance(interruption, Terminated):
                child.terminate()
            child.wait()
            raise


def outcome_of(title: str, exit_code: int) -> Outcome:
    return Outcome(passed=1) if exit_code == 0 else Outcome(failed=[title])


def program_step(path: str, *arguments: str) -> Step:
    """The program counts as one test."""
    title = " ".join([path, *arguments])
    command: list[str | Path] = [sys.executable, ROOT / path] if path.endswith(".py") else [ROOT / path]
    command += arguments
    return Step(title, lambda: outcome_of(title, execute(command)), command=command)


def first_failure(report: Path) -> str:
    """From a GoogleTest program's report. A program that has crashed leaves none, or a part of one."""
    try:
        cases = ElementTree.parse(report).iter("testcase")
    except (OSError, ElementTree.ParseError):
        return ""
    return next((f"{case.get('classname')}.{case.get('name')}: {text}" for case in cases if (text := case.findtext("failure"))), "")


def count_ctest(reports: Path) -> Outcome:
    """A GoogleTest program that passes counts by its tests, of which some may have been skipped."""
    outcome = Outcome()
    for program in ElementTree.parse(reports / "ctest.xml").iter("testcase"):
        name = program.attrib["name"]
        if (skipped := program.find("skipped")) is not None and skipped.attrib["message"].startswith("SKIP_RETURN_CODE"):
            outcome.skipped.append(f"{name}: {' '.join(program.findtext('system-out', '').split())}")
            outcome.lacks_peer = True
        elif program.get("status") != "run" or program.find("failure") is not None:
            outcome.fail(name, first_failure(reports / f"{name}.xml"))
        elif not (reports / f"{name}.xml").exists():
            outcome.passed += 1
        else:
            for case in ElementTree.parse(reports / f"{name}.xml").iter("testcase"):
                if case.get("result") == "completed":
                    outcome.passed += 1
                    continue
                reason = case.findtext("skipped", "it is disabled").strip().splitlines()[-1]  # the first line has file and line
                outcome.skipped.append(f"{name} {case.get('classname')}.{case.get('name')}: {reason}")
    return outcome


def ctest_command(preset: str, labels: list[str], *flags: str) -> list[str]:
    return ["ctest", "--test-dir", f"{ROOT}/build/{preset}", "-L", f"^({'|'.join(labels)})$", *flags]


def list_ctest(command: list[str]) -> dict[str, list[str]]:
    """The labels of each program that the command would run."""
    tests = json.loads(subprocess.check_output([*command, "--show-only=json-v1"]))["tests"]
    return {test["name"]: [label for each in test["properties"] if each["name"] == "LABELS" for label in each["value"]] for test in tests}


def run_ctest(preset: str, labels: list[str], flags: list[str], seeds_percent: int = 100) -> Outcome:
    ctest = ctest_command(preset, labels, *flags)
    present = {label for each in list_ctest(ctest).values() for label in each}
    if missing := set(labels) - present:
        return Outcome(failed=[f"no test with the label {label}" for label in sorted(missing)])
    with tempfile.TemporaryDirectory() as reports:
        execute([*ctest, "--output-on-failure", "-j", str(os.cpu_count()), "--output-junit", f"{reports}/ctest.xml"],
                GTEST_OUTPUT=f"xml:{reports}/", TRIPOD_SEEDS_PERCENT=str(seeds_percent), PATH=f"{BIN}:{os.environ['PATH']}")
        return count_ctest(Path(reports))


def list_simulations() -> list[str]:
    """From the sources, because --left and --report work without a build."""
    definitions = "".join(file.read_text() for file in ROOT.glob("tests/**/CMakeLists.txt"))
    return sorted(f"{SANITIZED_SIM} {name}" for name in re.findall(r"tripod_c?test\((\w+) .*LABEL sim\b", definitions))


def run_simulation(name: str) -> tuple[str, Outcome]:
    try:
        return name, run_ctest("dev", ["sim"], ["-R", f"^{name.split()[-1]}$"])
    except KeyboardInterrupt:
        sys.exit(1)  # the pool's owner reports the interruption


def run_simulations(results: Results, resume: bool, fail_fast: bool) -> Outcome:
    """With sanitizers, the simulations take hours together, so the result of each is remembered when it ends."""
    names = list_simulations()
    built = {f"{SANITIZED_SIM} {name}" for name in list_ctest(ctest_command("dev", ["sim"]))}
    total = Outcome(failed=[f"{name}: list_simulations() does not find its definition" for name in sorted(built.difference(names))])
    names = [name for name in names if not (resume and results.pass_of(name))]
    for name in names:
        results.forget(name)
    with multiprocessing.get_context("fork").Pool() as pool:
        for name, outcome in pool.imap_unordered(run_simulation, names):
            results.record(name, outcome)
            total.add(outcome)
            if total.failed and fail_fast:
                break
        else:
            pool.close()
            pool.join()
    return total


def run_files(folder: str, *arguments: str, **environment: str) -> Outcome:
    with tempfile.NamedTemporaryFile(suffix=".json") as summary:
        code = execute([sys.executable, ROOT / f"tests/{folder}/run.py", *arguments, "--summary", summary.name], **environment)
        return Outcome.read(Path(summary.name)) or Outcome(failed=[f"{' '.join([folder, *arguments])} (exit code {code})"])


def list_files(folder: str, *arguments: str) -> list[str]:
    return subprocess.check_output([sys.executable, ROOT / f"tests/{folder}/run.py", *arguments, "--list-parts"], text=True).split()


def run_with_tsan(file: str) -> Outcome:
    """Tests kill their boards, so an exit code would not show a race. A report does."""
    with tempfile.TemporaryDirectory() as folder:
        outcome = run_files("functional", file, "--preset", "tsan", TSAN_OPTIONS=f"log_path={folder}/report")
        for report in Path(folder).iterdir():
            print(report.read_text(errors="replace"))
            outcome.failed.append(f"{file}: a report of ThreadSanitizer")
        return outcome


def check_size(preset: str) -> Outcome:
    size = (ROOT / f"build/{preset}/firmware/tripod").stat().st_size
    text = f"the binary of {preset} has {size / 2**20:.1f} MiB, and may have {project.BINARY_BYTES_MAX >> 20}"
    print(text)
    return Outcome(passed=1) if size <= project.BINARY_BYTES_MAX else Outcome(failed=[text])


def run_optimized(arch: str, *selection: str) -> Outcome:
    if execute([ROOT / "tools/optimize", arch]) != 0:
        return Outcome(failed=[f"tools/optimize {arch}"])
    outcome = check_size(f"{project.preset_for(arch)}-optimized")
    outcome.add(run_files(*selection, TRIPOD_OPTIMIZED="1"))
    return outcome


def run_cross_build(preset: str) -> Outcome:
    done = subprocess.run([EMULATORS[preset], ROOT / f"build/{preset}/firmware/tripod", "version"], capture_output=True, text=True, timeout=60)
    print(done.stdout + done.stderr, end="")
    good = done.returncode == 0 and project.version() in done.stdout
    return Outcome(passed=1) if good else Outcome(failed=[f"tripod version on {preset}"])


def lint_steps(chosen: set[str]) -> Iterator[Step]:
    if chosen & {"lint", "lint-changed"}:
        yield program_step("tests/lint/lint.py")
        yield program_step("tools/lint", *([] if "lint" in chosen else ["--changed"]))


def compiled_steps(chosen: set[str], results: Results, resume: bool, fail_fast: bool) -> Iterator[Step]:
    flags = ["--stop-on-failure"] if fail_fast else []
    for preset in EMULATORS:
        if preset in chosen:
            yield Step(f"tripod version on {preset}", partial(run_cross_build, preset))
            yield Step(f"size on {preset}", partial(check_size, preset))
    labels = [label for label in CTEST_LABELS if label in chosen]
    if "sim-smoke" in chosen and "sim" not in chosen:
        yield Step(" ".join(["ctest release", *labels, "sim-smoke"]), partial(run_ctest, "release", [*labels, "sim"], flags, SMOKE_SEEDS_PERCENT))
    elif labels:
        yield Step(" ".join(["ctest release", *labels]), partial(run_ctest, "release", labels, flags))
    for preset in CROSS_TESTS:
        if preset in chosen:
            yield Step(" ".join(["ctest", preset, *CROSS_TESTED]), partial(run_ctest, preset, CROSS_TESTED, flags))
    if "sanitizers" in chosen:
        for label in CTEST_LABELS if "oracle" in chosen else SANITIZED:
            if label == "sim":
                yield Step(SANITIZED_SIM, partial(run_simulations, results, resume, fail_fast), list_simulations())
            else:
                yield Step(f"ctest dev {label}", partial(run_ctest, "dev", [label], flags))
    if "tsan" in chosen:
        yield Step(f"tsan {TSAN_PROGRAM}", partial(run_ctest, "tsan", ["unit"], ["-R", TSAN_PROGRAM]))
        yield from (Step(f"tsan functional/{file}", partial(run_with_tsan, file)) for file in TSAN_FILES)


def end_to_end_steps(chosen: set[str], runner_flags: list[str]) -> Iterator[Step]:
    long = ["--all"] if "long" in chosen else []
    if tiers := [f"--tier={tier}" for tier in TIERS if long or f"functional-{tier}" in chosen]:
        selection = ["functional", *tiers, *long]
        yield Step(" ".join(selection), partial(run_files, *selection, *runner_flags), list_files(*selection))
    boots = {file for label, file in BOOT_FILES.items() if label in chosen}
    for file in sorted(boots.union(list_files("qemu", *long) if chosen & {"qemu", "long"} else [])):
        yield Step(f"qemu/{file}", partial(run_files, "qemu", file))
    if "optimized" in chosen:  # the cards are set up by the binary of the first step
        yield Step("optimized functional", partial(run_optimized, project.HOST_ARCH, "functional", "--tier=smoke", "--tier=ci"))
        yield Step("optimized arm64 cards", partial(run_optimized, "arm64", "qemu", BOOT_FILES["boot-arm64-cluster"]))
    if "original" in chosen:
        yield Step("original", partial(run_files, "original", *runner_flags), list_files("original"))
        yield Step("original/node", partial(run_files, "original/node"))
    if "siege" in chosen:
        yield program_step("tests/functional/siege.py", "--no-time-bounds")
    if long:
        yield program_step("tests/functional/property_objects.py", "--seconds", "1800", *([] if os.geteuid() == 0 else ["--no-pods"]))
