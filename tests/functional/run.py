#!/usr/bin/env python3
"""tests/functional/run.py [STORY...] [--only TEST] [--tier smoke|rest] [--preset release] [--topology T] [--jobs N] [--keep] [--list]:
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

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

from harness import Failure, Harness, Skip, diagnostics, tripod_cluster  # noqa: E402
import tiers  # noqa: E402
from stopwatch import Stopwatch, children_cpu_seconds  # noqa: E402

NOT_STORIES = {"attackers", "csi_driver", "device_drivers", "harness", "image_files", "login_services", "netlab", "pair", "pod_lab",
               "property_objects", "run", "siege", "small_machine", "wall_clock", "web_lab", "webhook_server", "workload", "drills",
               "managed_lab", "s3_mock", "rest_mock", "claim_folders", "console_client", "tiers"}
TEST_SECONDS_MAX = 240
SKIPS = (Skip, tripod_cluster.Unavailable)
JOBS = 4  # stories wait more than they compute


def story_names():
    return sorted(p.stem for p in HERE.glob("*.py") if p.stem not in NOT_STORIES)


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


class TooLong(Exception):
    """Not a TimeoutError, which conditions take for "not yet"."""


class Run:
    def __init__(self, options):
        self.options, self.passed, self.failed, self.seconds_max = options, 0, [], TEST_SECONDS_MAX
        self.skipped = []

    def story(self, name):
        module = importlib.import_module(name)
        tests = [t for t in tests_of(module) if not self.options.only or self.options.only in t[0]]
        if not tests:
            return
        print(f"{name}", flush=True)
        stopwatch = Stopwatch(children_cpu_seconds)
        folder = Path(tempfile.mkdtemp(prefix=f"tripod-{name}-"))
        folder.chmod(0o700)  # without the set-group-ID bit that it may have inherited, and would pass on
        with contextlib.ExitStack() as stack:
            try:
                if reason := self.why_not(module):
                    raise Skip(reason)
                cluster = stack.enter_context(self.cluster_of(module, folder / "cluster"))
            except SKIPS as reason:
                print(f"  skipped: {reason}")
                self.skipped += [f"{name}.{t[0]}" for t in tests]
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
        outcomes = self.skipped if self.skipped and self.skipped[-1].startswith(f"{name}.") else self.failed
        outcomes += [f"{name}.{t[0]} ({why})" for t in tests]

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
            with harness.cleanups:
                function(harness)
        if self.attempt(story, test, body, cluster):
            self.passed += 1

    def attempt(self, story, test, body, cluster):
        begin = time.monotonic()
        signal.alarm(self.seconds_max)
        try:
            body()
        except SKIPS as reason:
            self.skipped.append(f"{story}.{test}")
            print(f"  skipped {test}: {reason}", flush=True)
            return False
        except Exception as error:  # noqa: BLE001 - every failure of a test is reported alike
            signal.alarm(0)
            self.failed.append(f"{story}.{test}")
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
    """(how many passed, the names of those that failed, and of those that were skipped)"""
    run = Run(options)
    for name in names:
        run.story(name)
    return run.passed, run.failed, run.skipped


def apart(name, only, options):
    """One story, or its tests `only`, in a process of its own: (passed, failed, skipped, what it printed)."""
    with tempfile.NamedTemporaryFile(suffix=".json") as summary:
        command = [sys.executable, sys.argv[0], name, "--preset", options.preset, "--summary", summary.name]
        command += ["--only", only] if only else []
        command += ["--topology", options.topology] if options.topology else []
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        counts = json.loads(Path(summary.name).read_text() or "null")
    if not counts:
        return 0, [f"{name} (exit code {done.returncode})"], [], done.stdout
    return counts["passed"], counts["failed"], counts["skipped"], done.stdout


def parts_of(module, only):
    """What `--only` says for each part of a story that may run beside the others."""
    variants = getattr(module, "VARIANTS", None)
    return [f"[{variant}]" for variant in variants] if variants and not only else [only]


def side_by_side(names, options):
    """As in_turn; what a story prints is shown in one piece when it ends. Each variant of a story has a cluster of its own."""
    modules = {name: importlib.import_module(name) for name in names}
    alone = [name for name in names if getattr(modules[name], "ALONE", False)]
    long_first = sorted(set(names) - set(alone), key=lambda name: (not getattr(modules[name], "LONG", False), name))
    passed, failed, skipped = 0, [], []
    for group, jobs in ((long_first, options.jobs), (alone, 1)):
        parts = [(name, only) for name in group for only in parts_of(modules[name], options.only)
                 if options.tier in (None, tiers.tier_of(name, only))]
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            futures = [] if failed and options.fail_fast else [pool.submit(apart, *part, options) for part in parts]
            for done in concurrent.futures.as_completed(futures):
                if done.cancelled():
                    continue
                count, names_failed, names_skipped, text = done.result()
                print(text, end="", flush=True)
                passed += count
                failed += names_failed
                skipped += names_skipped
                if failed and options.fail_fast:
                    for future in futures:
                        future.cancel()
    return passed, failed, skipped


def on_alarm(_signal, _frame):
    raise TooLong("the test took too long")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stories", nargs="*", metavar="STORY")
    parser.add_argument("--only", help="tests whose name contains this")
    parser.add_argument("--tier", choices=("smoke", "rest"), help="those of the default tools/test, or the others")
    parser.add_argument("--preset", default="release")
    parser.add_argument("--topology", choices=tripod_cluster.TOPOLOGIES, help="only stories that can live on it")
    parser.add_argument("--jobs", type=int, default=JOBS, help="stories side by side; %(default)s by default")
    parser.add_argument("--fail-fast", action="store_true", help="side by side: start no story after one has failed")
    parser.add_argument("--keep", action="store_true", help="leave the cluster running, say where")
    parser.add_argument("--all", action="store_true", help="also the stories on request")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--summary", type=Path, help="write the outcome there as JSON, not as last lines")
    options = parser.parse_args()
    names = [Path(s).stem for s in options.stories] or [
        name for name in story_names() if options.all or not getattr(importlib.import_module(name), "ON_REQUEST", False)]
    if options.tier and (options.stories or options.only or options.keep or options.list or options.topology):
        parser.error("--tier chooses the stories itself; it goes with --jobs, --preset and --all")
    unknown = {*names, *tiers.SMOKE} - set(story_names())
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
    if options.tier == "smoke":
        os.environ["TRIPOD_ALLOWED_PEERS"] = " ".join(tiers.SMOKE_PEERS)
    signal.signal(signal.SIGALRM, on_alarm)
    several = options.tier or len(names) > 1 and options.jobs > 1 and not options.keep
    return close(*(side_by_side if several else in_turn)(names, options), options.summary)


def close(passed, failed, skipped, summary):
    """Says how it went; the exit code."""
    if summary:
        summary.write_text(json.dumps({"passed": passed, "failed": failed, "skipped": skipped}))
    else:
        print(*(f"failed: {name}" for name in failed), f"{passed} passed, {len(failed)} failed, {len(skipped)} skipped", sep="\n")
    return 1 if failed or not (passed or skipped) else 0


if __name__ == "__main__":
    sys.exit(main())
