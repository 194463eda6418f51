"""tools/test: lints, builds what the chosen labels need, runs them, counts.
Only what runs at idle priority runs beside a test."""

import argparse
import contextlib
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True
import peers_command  # noqa: E402
import test_report  # noqa: E402
from idle_jobs import IdleJobs  # noqa: E402
from project import ROOT  # noqa: E402
from stopwatch import Stopwatch, machine_cpu_seconds  # noqa: E402
from test_labels import BOOT_FILES, BUILDS, CROSS_TESTS, EMULATED, EMULATORS, GROUPS, MEASURED, UNOPTIMIZED, expand, targets_of  # noqa: E402
from test_results import UNVERSIONED, Outcome, Results, source_state  # noqa: E402
from test_steps import Step, compiled_steps, end_to_end_steps, execute, lint_steps, on_sigterm, outcome_of, program_step  # noqa: E402
from tiers import SMOKE_PEERS, STRESS_PEERS  # noqa: E402


class Stop(Exception):
    """A step has failed, and no other one is to run."""


class Lane:
    """Steps one after another, and how they went."""

    def __init__(self, results: Results, fail_fast: bool):
        self.results, self.fail_fast, self.total, self.times = results, fail_fast, Outcome(), []

    def run(self, step: Step) -> Outcome:
        if self.total.failed and self.fail_fast:
            raise Stop
        stopwatch = Stopwatch(machine_cpu_seconds)
        print(f"\n=== {step.title}", flush=True)
        outcome = step.run()
        self.total.add(outcome)
        self.times.append(f"{stopwatch}: {step.title}")
        print(f"=== {self.times[-1]}", flush=True)
        return outcome

    def step(self, step: Step) -> bool:
        self.results.forget(step.title)
        outcome = self.run(step)
        if not step.files:
            self.results.record(step.title, outcome)
        return not outcome.failed

    def prepare(self, title: str, *arguments: str, good_codes: tuple[int, ...] = (0,)) -> bool:
        """A step that is no test: it counts only when it fails. `title` is the beginning of its command."""
        tool, *words = title.split()
        return not self.run(Step(title, lambda: Outcome(failed=[] if execute([ROOT / tool, *words, *arguments]) in good_codes else [title]))).failed

    def begin(self, jobs: IdleJobs, step: Step) -> Step:
        """Starts the step's program at idle priority, and returns the step that waits for it."""
        self.results.forget(step.title)
        job = jobs.submit(step.command)

        def wait() -> Outcome:
            code, output, cpu_seconds = job.result()
            self.times.append(f"beside the tests, {cpu_seconds:.0f} s of CPU: {step.title}")
            print(output, end="")
            return outcome_of(step.title, code)
        return Step(step.title, wait)


def peers_of(chosen: set[str]) -> list[str]:
    peers = ["oracle"] if "oracle" in chosen else []
    if chosen.intersection(CROSS_TESTS):
        peers.append("qemu-user")
    if chosen & {"functional-stress", "long"}:
        return peers + peers_command.for_tests()
    if chosen & {"functional-ci", "qemu", "optimized"}:
        return peers + [name for name in peers_command.for_tests() if name not in STRESS_PEERS]
    if chosen & {"functional-smoke", *EMULATED}:
        return peers + SMOKE_PEERS
    return peers + (["kubectl"] if chosen & {"unit", "sanitizers", *CROSS_TESTS} else [])


def fetch(lane: Lane, chosen: set[str]) -> None:
    """After a failure, the tests that need nothing of it still run."""
    if chosen & EMULATED:
        lane.prepare("tools/qemu install")
    if peers := peers_of(chosen):
        lane.prepare("tools/peers", *peers, good_codes=(0, os.EX_UNAVAILABLE))


def build(lane: Lane, chosen: set[str], presets: list[str]) -> bool:
    return all(lane.prepare(f"tools/build {preset}", *targets) for preset in presets if (targets := targets_of(preset, chosen)))


def run_side_by_side(lane: Lane, chosen: set[str], lints: list[Step], tests: list[Step]) -> None:
    """The end-to-end files mostly wait. The arm64 build and the lint use that time."""
    with contextlib.closing(IdleJobs()) as jobs:
        targets = targets_of(UNOPTIMIZED, chosen)
        arm64_build = lane.begin(jobs, program_step("tools/build", UNOPTIMIZED, *targets)) if targets else None
        lints = [lane.begin(jobs, step) for step in lints]
        for step in tests:
            if arm64_build and step.title == f"qemu/{BOOT_FILES['boot-arm64']}" and lane.run(arm64_build).failed:
                continue
            lane.step(step)
        for step in lints:
            lane.step(step)


def run_all(lane: Lane, chosen: set[str], lints: list[Step], tests: list[Step]) -> None:
    if not lane.prepare("tools/install-deps"):
        return
    # Fetching leaves a core idle, so root does it beside the build. For others it comes first, so that sudo asks while they are there.
    is_root = os.geteuid() == 0
    if not is_root:
        fetch(lane, chosen)
    has_idle_time = "functional-ci" in chosen and not chosen & MEASURED
    idle_lints = [step for step in lints if has_idle_time and step.title == "tools/lint"]  # the others take seconds
    if not all([lane.step(step) for step in lints if step not in idle_lints]):
        return
    presets = ["release", "dev", "tsan", *EMULATORS, *CROSS_TESTS, *([] if has_idle_time else [UNOPTIMIZED])]
    with ThreadPoolExecutor(1) as background:
        fetched = background.submit(fetch, lane, chosen if is_root else set())
        is_built = build(lane, chosen, presets)
        fetched.result()
    if is_built and has_idle_time:
        run_side_by_side(lane, chosen, idle_lints, tests)
    elif is_built:
        for step in tests:
            lane.step(step)


def print_left(results: Results, names: list[str]) -> list[str]:
    left = [name for name in names if not results.pass_of(name)]
    print(*(f"left: {name}" for name in left), f"{len(names) - len(left)} of {len(names)} files and steps have passed on {results.state}",
          sep="\n", flush=True)
    return left


def parse(words):
    parser = argparse.ArgumentParser(prog="tools/test", allow_abbrev=False)
    parser.add_argument("labels", nargs="*", metavar="LABEL")
    parser.add_argument("--fail-fast", action="store_true")
    modes = parser.add_mutually_exclusive_group()
    for flag in ("--resume", "--restart", "--left", "--report"):
        modes.add_argument(flag, action="store_true")
    options = parser.parse_intermixed_args(words)
    if unknown := expand(options.labels) - set(BUILDS):
        sys.exit(f"tools/test: no label {', '.join(sorted(unknown))}; there are {', '.join([*BUILDS, *GROUPS])}")
    if options.report and ("all" not in options.labels or source_state() == UNVERSIONED):
        sys.exit("tools/test: --report needs the label all, and a git checkout")
    options.resume |= "all" in options.labels
    return options


def main(words):
    options = parse(words)
    stopwatch, chosen, results = Stopwatch(machine_cpu_seconds), expand(options.labels), Results(source_state())
    runner_flags = ["--results", results.state, *["--resume"] * options.resume, *["--fail-fast"] * options.fail_fast]
    lints = list(lint_steps(chosen))
    tests = [*compiled_steps(chosen, results, options.resume, options.fail_fast), *end_to_end_steps(chosen, runner_flags)]
    names = [name for step in lints + tests for name in step.names]
    if options.report:
        return 0 if test_report.write(names) else 1
    if options.left:
        return 1 if print_left(results, names) else 0
    for name in names if options.restart else ():
        results.forget(name)
    lane = Lane(results, options.fail_fast)
    if options.resume:
        left = set(print_left(results, names))
        lints, tests = ([step for step in steps if left.intersection(step.names)] for steps in (lints, tests))
        for earlier in filter(None, map(results.pass_of, names)):
            lane.total.add(earlier)
    passed_earlier = lane.total.passed
    signal.signal(signal.SIGTERM, on_sigterm)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # a closed terminal does not reach the idle jobs
        signal.signal(signal.SIGHUP, on_sigterm)
    try:
        run_all(lane, chosen, lints, tests)
    except Stop:
        pass
    except KeyboardInterrupt:
        lane.total.failed.append(f"interrupted, so the last step is not counted; to continue: tools/test --resume {' '.join(options.labels)}")
    print(f"\n=== {stopwatch} in all", *(f"  {line}" for line in lane.times), sep="\n")
    if options.resume:
        print_left(results, names)
    if passed_earlier:
        print(f"The count includes {passed_earlier} passes of earlier runs. --restart runs those tests again.")
    print(lane.total.report(), flush=True)
    return 1 if lane.total.failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
