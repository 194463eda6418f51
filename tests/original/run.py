#!/usr/bin/env python3
"""tests/original/run.py [STORY...] and the options of tests/functional/run.py: the stories of this folder, which ask a real
kube-apiserver and build/release the same. The last line is `N passed, N failed, N skipped`."""

import shutil
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path[0] = str(HERE.parent / "functional")
sys.path.append(str(HERE))

import run as functional  # noqa: E402 - the runner of tests/functional, whose harness these stories use

functional.HERE = HERE
functional.NOT_STORIES = {"compare", "known", "mutations", "original", "run", "same", "samples"}
functional.TEST_SECONDS_MAX = 900


def main():
    if not shutil.which("micromamba"):
        functional.Run.why_not = lambda *_: "kube-apiserver comes from conda-forge by micromamba, which is not on PATH"
        return functional.main()
    subprocess.run([HERE.parents[1] / "tools/peers", "etcd", "kube-apiserver"], check=True)
    return functional.main()


if __name__ == "__main__":
    sys.exit(main())
