"""tools/older-release: the program of the minor version before this one, for boards that are not updated yet."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from tripod_cluster import ROOT  # noqa: E402

VERSION, COMMIT = "0.4.0", "fc014d61"
PRESETS = ("release", "aarch64", "armhf")
RELEASES = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "tripod/releases"


class OlderReleaseError(Exception):
    pass


def sources(commit=COMMIT):
    """The folder of its sources, taken from the history when it is not there."""
    folder = RELEASES / commit
    if folder.exists():
        return folder
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True)
    if archive.returncode != 0:
        raise OlderReleaseError(f"the history here does not reach back to {commit}; `git fetch --unshallow` brings it: "
                                f"{archive.stderr.decode().strip()}")
    RELEASES.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=RELEASES) as place:
        fresh = Path(place) / "sources"
        fresh.mkdir()
        subprocess.run(["tar", "-x", "-C", fresh], input=archive.stdout, check=True)
        shutil.move(fresh, folder)
    return folder


def program(preset, commit=COMMIT):
    folder = sources(commit)
    binary = folder / "build" / preset / "firmware/tripod"
    if not binary.exists():
        done = subprocess.run([folder / "tools/build", preset, "tripod"], stdout=sys.stderr)
        if done.returncode != 0:
            raise OlderReleaseError(f"{folder}: the build failed")
    return binary


def native_program() -> Path:
    """TRIPOD_OLD_BINARY names a binary of that release, and spares its build."""
    return Path(os.environ.get("TRIPOD_OLD_BINARY") or program("release"))


def main():
    parser = argparse.ArgumentParser(prog="tools/older-release", description=__doc__)
    parser.add_argument("preset", choices=PRESETS)
    try:
        print(program(parser.parse_args().preset))
    except OlderReleaseError as error:
        sys.exit(f"tools/older-release: {error}")


if __name__ == "__main__":
    main()
