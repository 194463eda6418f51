#!/usr/bin/env python3
"""tests/functional/run.py [STORY...] [--only TEST] [--tier TIER] [--preset release] [--topology T] [--jobs N] [--keep] [--list]:
runs the stories of this folder against build/PRESET, several side by side. A story's tests share one cluster; a failed test shows
the ends of the boards' logs. Each story ends with its wall and CPU time. The last line is `N passed, N failed, N skipped`."""

import argparse
import concurrent.futures
import contextlib
import importlib
import inspect
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import NamedTuple

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

from harness import Failure, Harness, Skip, diagnostics, tripod_cluster  # noqa: E402
import tiers  # noqa: E402
from project import defines_tests  # noqa: E402
from stopwatch import Stopwatch, children_cpu_seconds  # noqa: E402
from test_results import Outcome, Results  # noqa: E402

TEST_SECONDS_MAX = 240
SKIPS = (Skip, tripod_cluster.Unavailable)
JOBS = 6  # stories wait more than they compute; with more on two cores, clients run into their timeouts


def story_names(folder):
    return sorted(p.stem for p in folder.glob("*.py") if defines_tests(p.read_text()))


def memory_folder():
    """None where the tmpfs is small, as in a container."""
    return "/dev/shm" if os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free > 1 << 30 else None


def tests_of(module):
    found = [(n, f) for n, f in vars(module).items() if n.startswith("test_") and inspect.isfunction(f)]
    found.sort(key=lambda item: item[1].__code__.co_firstlineno)
    for variant in getattr(module, "VARIANTS", [None]):
        for name, function in found:
            yield (f"{name}[{variant}]" if variant else name), function, variant


def topologies_of(module):
    return getattr(module, "TOPOLOGIES", ("stacked",))


def ready_nodes(cluster):
    nodes = json.loads(cluster.boards[0].get("/api/v1/nodes")[1])["items"]
    return sum(c["type"] == "Ready" and c["status"] == "True" for n in nodes for c in n["status"].get("conditions", []))


def cause_of(error, story):
    frames = traceback.extract_tb(error.__traceback__)
    lines = [f"{story}.py:{frame.lineno}: " for frame in frames if Path(frame.filename).stem == story]
    return f"{''.join(lines)}{type(error).__name__}: {error}"


class TooLong(Exception):
    """Not a TimeoutError, which conditions take for "not yet"."""


class Run:
    def __init__(self, options):
        self.options, self.outcome, self.seconds_max = options, Outcome(), TEST_SECONDS_MAX

    def story(self, name):
        module = importlib.import_module(name)
        tests = [t for t in tests_of(module) if not self.options.only or self.options.only in t[0]]
        if not tests:
            return
        print(f"{name}", flush=True)
        stopwatch = Stopwatch(children_cpu_seconds)
        folder = Path(tempfile.mkdtemp(prefix=f"tripod-{name}-", dir=memory_folder() if getattr(module, "IN_MEMORY", False) else None))
        folder.chmod(0o700)  # without the set-group-ID bit that it may have inherited, and would pass on
        with contextlib.ExitStack() as stack:
            try:
                if reason := self.why_not(module):
                    raise Skip(reason)
                cluster = stack.enter_context(self.cluster_of(module, folder / "cluster"))
            except SKIPS as reason:
                print(f"  skipped: {reason}")
                self.outcome.skipped += [f"{name}.{t[0]}: {reason}" for t in tests]
                shutil.rmtree(folder)
                return
            self.tests(name, module, tests, cluster, folder)
        print(f"  time   {' '.join(filter(None, [name, self.options.only]))}: {stopwatch}", flush=True)

    def why_not(self, module):
        return hasattr(module, "PLACE") and module.PLACE.why_not()

    def cluster_of(self, module, folder):
        overrides = getattr(module, "OVERRIDES", None)
        if hasattr(module, "PLACE"):
            return module.PLACE.cluster(folder, self.options.preset, overrides)
        return contextlib.nullcontext(tripod_cluster.Cluster(
            folder, self.addresses(getattr(module, "BOARDS", 3)), self.options.preset, overrides,
            self.options.topology or topologies_of(module)[0]))

    def tests(self, name, module, tests, cluster, folder):
        try:
            self.seconds_max = getattr(module, "SECONDS_MAX", TEST_SECONDS_MAX)
            if self.attempt(name, "cluster starts", lambda: self.bring_up(module, cluster), cluster):
                for test, function, variant in tests:
                    self.one(name, test, function, variant, cluster, folder)
            else:
                self.not_run(name, tests, "no cluster")
        finally:
            self.leave(cluster, folder)

    def not_run(self, name, tests, why):
        """The tests share the outcome of their cluster's start."""
        if self.outcome.skipped and self.outcome.skipped[-1].startswith(f"{name}."):
            reason = self.outcome.skipped.pop().partition(": ")[2]
            self.outcome.skipped += [f"{name}.{t[0]}: {reason}" for t in tests]
        else:
            self.outcome.failed += [f"{name}.{t[0]} ({why})" for t in tests]

    def addresses(self, count):
        prefix = tripod_cluster.free_subnet()
        return [f"{prefix}{10 + n}" for n in range(1, count + 1)]

    def bring_up(self, module, cluster):
        cluster.prepare()
        if not getattr(module, "CLUSTER", True):
            return
        cluster.start()
        cluster.wait_ready(30)
        cluster.wait_balancer()
        if hasattr(module, "PLACE"):
            module.PLACE.bring_up(cluster)
        if nodes := getattr(module, "NODES", 0):
            cluster.start_nodes(nodes, getattr(module, "NODE_FLAGS", []))
            tripod_cluster.wait_for(f"{nodes} nodes are Ready", lambda: ready_nodes(cluster) == nodes, 60)

    def one(self, story, test, function, variant, cluster, folder):
        harness = Harness(cluster, folder)
        if variant:
            harness.kubectl_name = variant

        def body():
            if variant in tripod_cluster.SUBSTITUTES:
                harness.kubectl_name = Path(tripod_cluster.peer(variant)).name
            with harness.cleanups:
                function(harness)
        if self.attempt(story, test, body, cluster):
            self.outcome.passed += 1

    def attempt(self, story, test, body, cluster):
        begin = time.monotonic()
        signal.alarm(self.seconds_max)
        try:
            body()
        except SKIPS as reason:
            self.outcome.skipped.append(f"{story}.{test}: {reason}")
            self.outcome.lacks_peer |= isinstance(reason, tripod_cluster.Unavailable)
            print(f"  skipped {test}: {reason}", flush=True)
            return False
        except Exception as error:  # noqa: BLE001 - every failure of a test is reported alike
            signal.alarm(0)
            self.outcome.fail(f"{story}.{test}", cause_of(error, story))
            print(f"  FAILED {test} ({time.monotonic() - begin:.1f} s)")
            detail = str(error) if isinstance(error, Failure) else ""
            frames = traceback.format_exc() if not detail else "".join(
                traceback.format_list(traceback.extract_tb(error.__traceback__)[-4:]))
            print(frames + detail, diagnostics(cluster), sep="\n", flush=True)
            return False
        finally:
            signal.alarm(0)
        print(f"  ok     {test} ({time.monotonic() - begin:.1f} s)", flush=True)
        return True

    def leave(self, cluster, folder):
        if self.options.keep:
            print(f"  kept: {folder}")
            return
        with contextlib.suppress(Exception):
            cluster.stop()
        cluster.destroy()
        shutil.rmtree(folder, ignore_errors=True)


def in_turn(names, options):
    run = Run(options)
    for name in names:
        run.story(name)
    return run.outcome


class Part(NamedTuple):
    """A story, or one of its variants, which has a cluster of its own."""
    story: str
    variant: str  # as `--only` takes it: "[kubectl-1.32]", or empty
    tier: str

    def __str__(self):
        return f"{HERE.name}/{self.story}{self.variant}"

    def has(self, option):
        return getattr(importlib.import_module(self.story), option, False)


def parts_of(name, only):
    variants = [f"[{each}]" for each in getattr(importlib.import_module(name), "VARIANTS", []) if not only] or [""]
    return [Part(name, variant, tiers.tier_of(name, index > 0)) for index, variant in enumerate(variants)]


def apart(part, options):
    """In a process of its own: (its outcome, what it printed)."""
    if options.results:
        Results(options.results).forget(str(part))  # an earlier pass must not hide a run that hangs
    with tempfile.NamedTemporaryFile(suffix=".json") as summary:
        command = [sys.executable, sys.argv[0], part.story, "--preset", options.preset, "--summary", summary.name]
        command += ["--only", only] if (only := options.only or part.variant) else []
        command += ["--topology", options.topology] if options.topology else []
        allowed = {"TRIPOD_ALLOWED_PEERS": " ".join(tiers.SMOKE_PEERS)} if options.tier and part.tier == "smoke" else {}
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", env=os.environ | allowed)
        return Outcome.read(Path(summary.name)) or Outcome(failed=[f"{part.story} (exit code {done.returncode})"]), done.stdout


def side_by_side(parts, options):
    """What a story prints is shown in one piece when it ends."""
    results = Results(options.results) if options.results else None
    parts = [part for part in parts if not (options.resume and results.pass_of(str(part)))]
    long_first = sorted((part for part in parts if not part.has("ALONE")), key=lambda part: not part.has("LONG"))
    total = Outcome()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    for group, jobs in ((long_first, options.jobs), ([part for part in parts if part.has("ALONE")], 1)):
        pool = concurrent.futures.ThreadPoolExecutor(jobs)
        futures = {} if total.failed and options.fail_fast else {pool.submit(apart, part, options): part for part in group}
        try:
            for done in concurrent.futures.as_completed(futures):
                if done.cancelled():
                    continue
                outcome, text = done.result()
                print(text, end="", flush=True)
                total.add(outcome)
                if results:
                    results.record(str(futures[done]), outcome)
                if total.failed and options.fail_fast:
                    for future in futures:
                        future.cancel()
        finally:
            pool.shutdown(cancel_futures=True)  # after Ctrl-C, no further story begins
    return total


def on_alarm(_signal, _frame):
    raise TooLong("the test took too long")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stories", nargs="*", metavar="STORY")
    parser.add_argument("--only", help="tests whose name contains this")
    parser.add_argument("--tier", choices=(*tiers.TIERS, "rest"), action="append", help="may be repeated; rest is ci and stress")
    parser.add_argument("--preset", default="release")
    parser.add_argument("--topology", choices=tripod_cluster.TOPOLOGIES, help="only stories that can live on it")
    parser.add_argument("--jobs", type=int, default=JOBS, help="stories side by side; %(default)s by default")
    parser.add_argument("--fail-fast", action="store_true", help="side by side: start no story after one has failed")
    parser.add_argument("--keep", action="store_true", help="leave the cluster running, say where")
    parser.add_argument("--all", action="store_true", help="also the stories on request")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--summary", type=Path, help="write the outcome there as JSON, not as last lines")
    for_tools_test = parser.add_argument_group("for tools/test")
    for_tools_test.add_argument("--list-parts", action="store_true", help="print the names under which results are remembered")
    for_tools_test.add_argument("--results", metavar="STATE", help="remember what passes on this state of the sources")
    for_tools_test.add_argument("--resume", action="store_true", help="with --results: leave out what has passed")
    options = parser.parse_args()
    names = [Path(s).stem for s in options.stories] or [
        name for name in story_names(HERE) if options.all or not getattr(importlib.import_module(name), "ON_REQUEST", False)]
    if options.tier and (options.stories or options.only or options.keep or options.list or options.topology):
        parser.error("--tier chooses the stories itself; it goes with --jobs, --preset and --all")
    if options.results and (options.only or options.keep or options.topology or options.preset != "release"):
        parser.error("--results is for whole stories on the release build")
    if options.resume and not options.results:
        parser.error("--resume needs --results; `tools/test --resume LABEL` gives both")
    unknown = {*names, *(tiers.SMOKE | tiers.STRESS if options.tier else ())} - set(story_names(HERE))
    if unknown:
        sys.exit(f"no such story: {', '.join(sorted(unknown))}")
    if options.list:
        for name in names:
            print(name, *[f"  {t[0]}" for t in tests_of(importlib.import_module(name))], sep="\n")
        return 0
    if options.topology:
        fit = [n for n in names if options.topology in topologies_of(importlib.import_module(n))]
        if options.stories and fit != names:
            sys.exit(f"not on topology {options.topology}: {', '.join(sorted(set(names) - set(fit)))}")
        names = fit
    wanted = {each for tier in options.tier or tiers.TIERS for each in (("ci", "stress") if tier == "rest" else (tier,))}
    parts = [part for name in names for part in parts_of(name, options.only) if part.tier in wanted]
    if options.list_parts:
        print(*parts, sep="\n")
        return 0
    signal.signal(signal.SIGALRM, on_alarm)
    several = options.tier or options.results or len(names) > 1 and options.jobs > 1 and not options.keep
    return close(side_by_side(parts, options) if several else in_turn(names, options), options.summary)


def close(outcome, summary):
    """Says how it went; the exit code."""
    if summary:
        outcome.write(summary)
    else:
        print(outcome.report())
    return 1 if outcome.failed or not (outcome.passed or outcome.skipped) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
