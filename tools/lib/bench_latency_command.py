"""Runs the end-to-end tests that measure times, one after another, and fails those that miss a bound. Wants an idle machine."""

import argparse
import os
import sys

from project import ROOT


def main() -> None:
    folder = ROOT / "tests/functional"
    timed = sorted(path.stem for path in folder.glob("*.py") if "t.time_bound(" in path.read_text())
    parser = argparse.ArgumentParser(prog="tools/bench latency", description=__doc__)
    parser.add_argument("stories", nargs="*", metavar="STORY", default=timed, help=f"by default {', '.join(timed)}")
    command = [sys.executable, str(folder / "run.py"), "--jobs", "1", *parser.parse_args().stories]
    os.execve(sys.executable, command, {**os.environ, "TRIPOD_TIME_BOUNDS": "1"})


if __name__ == "__main__":
    main()
