#!/usr/bin/env python3
"""Records what the binary of a release stores beside etcd, as management/COMMIT.tar.xz: a backup with a passphrase and one without, and
the management state of a board that lost its power during a change of its settings. Needs root."""

import shutil

import recorder
import released_board
from managed_lab import Place
from volumes_mock import Mock


def record_backups(t, kept):
    """The released command writes them. A mock serves the volume's blocks, which would need DRBD."""
    mock = Mock(t)
    mock.add("pvc-1", "shop/db", released_board.VOLUME_BLOCKS)
    mock.tripod("backup", kept / "plain.backup")
    mock.tripod("backup", kept / "encrypted.backup", "--passphrase-file", t.write("passphrase", released_board.PASSPHRASE))


def record_state(lab, kept):
    board = lab.boards[0]
    lab.tripod("config", "set", "alerts.patience=4m", "--board", "board-1")
    status, = (each for each in lab.status()["boards"] if each["name"] == "board-1")
    expected = {"settings": board.settings.read_text(), "lastBackup": status["lastBackup"]}
    with lab.background("config", "set", lab.cut_off, "--board", "board-1"):
        lab.until("the change is on trial", lambda: board.settings.read_text() != expected["settings"])
        lab.until("the log is saved", lambda: "confirmed" in (board.data / "log/tripod.log").read_text())
        expected["changes"] = lab.tripod("logs", "board-1", "--changes").out
        lab.cut_power(1, 2, 3)
    for path in (board.settings.parent, *(board.data / name for name in ("board", "log", "pki"))):
        shutil.copytree(path, kept / "machine" / path.relative_to(board.root))
    return expected


def record(options, folder):
    kept = folder / "kept"
    kept.mkdir()
    with recorder.on_machines(Place(), options.binary, folder) as t:
        with t.cleanups:
            record_backups(t, kept)
        expected = {"subnet": t.cluster.subnet, "secrets": t.cluster.written, **record_state(t.cluster, kept)}
        expected["localCA"] = {name: (t.cluster.pki / name).read_text() for name in ("local-ca.crt", "local-ca.key")}
    recorder.save_folder(f"management/{options.commit}", kept, expected)


if __name__ == "__main__":
    recorder.main(record, __doc__)
