"""What tests of one emulated board do alike."""

import contextlib
from unittest import mock

import board_firmware
import board_rows
import debian_archive
import project
import raspberry_pi
from emulated_boards import EmulatedCluster, Options
from harness import Api, Failure, tripod_cluster

BOOT_SECONDS = 300
MARKER = "/api/v1/namespaces/default/configmaps/marker"
ALONE = {("etcd", "heartbeat-interval"): None, ("etcd", "election-timeout"): None}  # it has no slow peers


def pi_emulator():
    """Debian 13's QEMU. That of Debian 12 has no Pi 4, and its firmware lists no clocks."""
    folder = debian_archive.BOARDS / "qemu-trixie"
    if not folder.exists():
        with debian_archive.apt_of(project.HOST_ARCH, "trixie") as apt:
            apt.unpack_with_dependencies(["qemu-system-arm"], apt.folder / "root")
            (apt.folder / "root").rename(folder)
        raspberry_pi.use_own_libraries(folder)
    return folder / "usr/bin/qemu-system-aarch64"


def options(row, overrides=None, **more):
    return Options(boards=(row,), overrides=ALONE | (overrides or {}), **more)


def changed_row(name, changes):
    """A context in which that board's file has other values: (section, key) -> text, with {} for the old one."""
    read = board_rows.board

    def board(wanted):
        row = read(wanted)
        for (section, key), text in changes.items() if wanted == name else ():
            row.sections[section][key] = text.format(row.sections[section][key])
        return row
    return mock.patch.object(board_rows, "board", board)


def new_board(t, row, **more):
    """With a fresh card, switched off, for this test alone."""
    t.cluster = EmulatedCluster(t.folder / "own", options=options(row, **more))
    t.cleanups.callback(t.cluster.destroy)
    t.cluster.prepare()
    return t.cluster.board(1)


def wait_for(t, what, condition):
    try:
        return t.eventually(what, lambda: t.cluster.alive(t.cluster.board(1)) and condition(), BOOT_SECONDS, 0.3)
    except Failure as error:
        raise Failure(f"{error}\n{t.cluster.board(1).log_tail(60)}") from None


def wait_console(t, text):
    wait_for(t, f"`{text}` on the console", lambda: text in t.cluster.board(1).console_text())


def wait_ready(t):
    board = t.cluster.board(1)
    wait_for(t, "it is ready or has given up", lambda: any(text in board.console_text() for text in ("phase ready", "waits for a person")))
    assert "ready" in board.phases(), board.log_tail(60)
    wait_for(t, "the API is ready", board.ready)


def switch_on(t):
    t.cluster.board(1).console.unlink(missing_ok=True)
    t.cluster.start()


def switch_off(board):
    assert board.stop(), board.log_tail()
    board.disk.stop()


def write_marker(t):
    with contextlib.closing(Api(t.cluster.tls(), t.cluster.board(1).address, tripod_cluster.API_PORT)) as api:
        api.must("POST", MARKER.rpartition("/")[0], {"metadata": {"name": "marker"}})


def has_marker(board):
    return {200: True, 404: False}[board.get(MARKER, timeout=60)[0]]


def card_file(board, name):
    """Its text, or None."""
    with contextlib.suppress(board_firmware.FirmwareError):
        return board_firmware.read_file(board.disk_file, 1, name).decode(errors="replace")


def refusal(t):
    """The report of a board that waits for a person and has started no server. It is off afterwards."""
    board = t.cluster.board(1)
    wait_console(t, "this board waits for a person")
    wait_console(t, "wrote /boot/start-failed.txt")
    assert "server" not in board.phases(), board.log_tail(60)
    board.kill()
    board.disk.stop()
    return card_file(board, "start-failed.txt")
