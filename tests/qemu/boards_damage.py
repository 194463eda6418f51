"""Sectors of a card go bad below the kernel's page cache while clients write. The board heals, and nothing is lost."""

import contextlib
import re

from cluster_checks import cut_power, members_agree
from disk_damage import flip, overwrite
from emulated_boards import Options
from harness import run, tripod_cluster
from workload import Writer, nothing_lost, present

ON_REQUEST = True
OPTIONS = Options(boards=("qemu-q35",) * 3, memory_mib=512, overrides={("node", "scrub-interval"): "20s"})
BACK_SECONDS = 240
BLOCK_BYTES = 4096


def spoil(board, path, block):
    """Overwrites a sector of that file of the data partition in the card's image."""
    start = board.data_partition()[0]
    number = int(run(["/sbin/debugfs", "-c", "-R", f"bmap {path} {block}", f"{board.disk_file}?offset={start}"]).out)
    assert number > 0, path
    overwrite(board.disk_file, start + number * BLOCK_BYTES, b"\x5a" * 512)


def wait_for_text(t, board, text):
    t.eventually(f"the console says {text}", lambda: text in board.console_text(), BACK_SECONDS, 0.5)


@contextlib.contextmanager
def under_writes(t, name):
    writer = Writer(t.cluster, t.cluster.board(1).address, tripod_cluster.API_PORT, "default", name, timeout=15)
    writer.start()
    t.cleanups.callback(writer.finish)
    t.eventually("there are writes", lambda: len(writer.acknowledged) >= 20, 120)
    yield
    acknowledged = writer.finish()
    t.cluster.wait_ready(BACK_SECONDS)
    for board in t.cluster.boards:
        nothing_lost(acknowledged, present(t, "default", board.number))
    members_agree(t)
    print(f"         {len(acknowledged)} writes, {len(writer.errors)} refused")


def test_the_scrub_reads_past_the_page_cache(t):
    board = t.cluster.board(3)
    assert board.stop()  # debugfs does not read the journal
    board.start()
    t.cluster.wait_ready(BACK_SECONDS)
    with under_writes(t, "scrub"):
        spoil(board, "/etcd/state.db", 12)
        wait_for_text(t, board, "rewritten from memory")


def test_a_bad_log_key_and_settings_after_a_power_cut(t):
    board = t.cluster.board(3)
    with under_writes(t, "cut"):
        cut_power(t, [board])
        spoil(board, "/etcd/raft.db-wal", 2)
        spoil(board, f"/pki/{board.name}/etcd-peer.key", 0)
        with board.disk_file.open("rb") as card:
            lines = [found.start() for found in re.finditer(rb"\nscrub-interval = 20s", card.read(board.data_partition()[0]))]
        assert lines
        for at in lines:  # tripod.ini, on the FAT partition
            flip(board.disk_file, at + 1)
        board.start()
        wait_for_text(t, board, "promoted member")


def test_a_damaged_file_system_is_repaired_and_its_lost_files_are_healed(t):
    board = t.cluster.board(3)
    with under_writes(t, "inode"):
        assert board.stop()
        for path in ("/etcd/state.db", f"/pki/{board.name}/etcd-peer.key"):
            run(["/sbin/debugfs", "-w", "-R", f"clri {path}", f"{board.disk_file}?offset={board.data_partition()[0]}"])
        board.start()
        wait_for_text(t, board, "e2fsck checks it")
    assert board.stop()
    run(["/sbin/e2fsck", "-fn", f"{board.disk_file}?offset={board.data_partition()[0]}"])
    board.start()
