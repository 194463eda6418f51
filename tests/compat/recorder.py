"""What all recorders share. Importing it lets them import the fixtures."""

import argparse
import contextlib
import json
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "functional"))

from harness import Harness, run  # noqa: E402
from emulated_boards import EmulatedCluster  # noqa: E402
from released_board import RECORDINGS, TAR_FLAGS  # noqa: E402


def main(record, description, **switches):
    """Calls record(options, a temporary folder)."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("commit")
    parser.add_argument("binary", type=lambda text: Path(text).resolve())
    for name, meaning in switches.items():
        parser.add_argument(f"--{name}", action="store_true", help=meaning)
    with tempfile.TemporaryDirectory() as folder:
        record(parser.parse_args(), Path(folder))


@contextlib.contextmanager
def on_machines(place, binary, folder):
    """The harness of a lab of managed_lab.py whose boards and command are that binary."""
    with place.cluster(folder / "lab", None, None) as lab:
        lab.binary, t = binary, Harness(lab, folder)
        try:
            lab.prepare()
            with t.cleanups:
                yield t
        finally:
            lab.destroy()


@contextlib.contextmanager
def on_cards(options, folder):
    cluster = EmulatedCluster(folder / "cluster", options=options)
    try:
        with cluster.cleanups:
            yield Harness(cluster, folder)
    finally:
        cluster.destroy()


def save_folder(name, folder, expected):
    (folder / "expected.json").write_text(json.dumps(expected))
    (RECORDINGS / name).parent.mkdir(exist_ok=True)
    run(["tar", "-cJf", RECORDINGS / f"{name}.tar.xz", *TAR_FLAGS, "-C", folder, "."])


def require_files(folder, *patterns):
    """A recording must have what it is made for."""
    missing = [pattern for pattern in patterns if not any(folder.glob(f"**/{pattern}"))]
    assert not missing, missing


def save_json(name, document):
    (RECORDINGS / name).parent.mkdir(exist_ok=True)
    (RECORDINGS / f"{name}.json").write_text(json.dumps(document, indent=1) + "\n")
