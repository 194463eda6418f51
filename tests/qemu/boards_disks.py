"""A board moves its data to a USB disk, and never starts without them. The tests build on each other."""

import hashlib
import shutil
import time

import single_board
from emulated_boards import monitor
from harness import run, tripod_cluster
from single_board import card_file, has_marker, refusal, switch_off, switch_on, wait_console, wait_ready

ON_REQUEST = True
OPTIONS = single_board.options("qemu-q35", devices=("-device", "qemu-xhci,id=usb,addr=9"))
DISK = "/dev/disk/by-id/usb-QEMU_QEMU_HARDDISK_ssd-0:0"


def plug_in(board, file):
    monitor(board.monitor, "blockdev-add", {"driver": "file", "filename": str(file), "node-name": file.name})
    monitor(board.monitor, "device_add", {"driver": "usb-storage", "drive": file.name, "serial": file.name})


def configure(t, data_disk):
    text = (t.cluster.cards / "board-1/tripod.ini").read_text()
    t.cluster.board(1).put_on_card("tripod.ini", tripod_cluster.render_ini(text, {("board", "data-disk"): data_disk}))


def start_with(t, file, delay=0):
    switch_on(t)
    wait_console(t, "waiting for the data disk")
    time.sleep(delay)
    assert "server" not in t.cluster.board(1).phases()
    plug_in(t.cluster.board(1), file)


def blank_disk(file):
    run(["truncate", "-s", "256M", file])
    return file


def digest(file):
    return hashlib.sha256(file.read_bytes()).digest()


def test_a_disk_with_foreign_data_is_left_alone_and_the_card_says_why(t):
    board, ssd = t.cluster.board(1), blank_disk(t.folder / "ssd")
    single_board.write_marker(t)
    switch_off(board)
    run(["/sbin/mke2fs", "-q", "-t", "ext4", "-L", "photos", ssd])
    before = digest(ssd)
    configure(t, DISK)
    start_with(t, ssd)
    report = refusal(t)
    for text in ("it is not blank", "format-data-disk", "Standard PC (Q35", "/dev/sda 256 MiB photos", f"{DISK} is /dev/sda", "link up",
                 "## Drivers that are not loaded", "Attached SCSI disk"):
        assert text in report, f"no `{text}` in\n{report}"
    assert digest(ssd) == before


def test_on_request_it_is_formatted_and_the_data_move(t):
    board = t.cluster.board(1)
    board.put_on_card("format-data-disk.txt", "")
    start_with(t, t.folder / "ssd")
    wait_ready(t)
    assert has_marker(board)
    switch_off(board)
    assert card_file(board, "format-data-disk.txt") is None and card_file(board, "start-failed.txt") is None
    run(["/sbin/e2fsck", "-fn", t.folder / "ssd"])
    assert "raft.db" in run(["/sbin/debugfs", "-R", "ls etcd", t.folder / "ssd"]).out


def test_a_disk_that_is_ten_seconds_late_is_waited_for(t):
    start_with(t, t.folder / "ssd", delay=10)
    wait_ready(t)
    assert has_marker(t.cluster.board(1))
    switch_off(t.cluster.board(1))


def test_a_blank_disk_in_its_place_starts_no_empty_member(t):
    configure(t, "/dev/sda")
    other = blank_disk(t.folder / "other")
    start_with(t, other)
    assert "has not appeared" in refusal(t)
    assert other.stat().st_blocks == 0


def test_without_the_setting_the_old_data_of_the_card_are_not_served(t):
    configure(t, None)
    switch_on(t)
    assert "Set [board] data-disk again" in refusal(t)


def test_a_new_card_takes_its_disk_again(t):
    board = t.cluster.board(1)
    board.insert_card()
    configure(t, "/dev/sda")
    start_with(t, t.folder / "ssd")
    wait_ready(t)
    assert has_marker(board)
    switch_off(board)


def test_a_factory_reset_mends_a_broken_partition_and_takes_a_blank_disk(t):
    board = t.cluster.board(1)
    with open(board.disk_file, "r+b") as card:
        card.seek(board.data_partition()[0] + 4096)
        card.write(b"\xff" * (1 << 20))
    board.put_on_card("factory-reset", "")
    start_with(t, t.folder / "other")
    wait_ready(t)
    assert not has_marker(board)
    switch_off(board)
    assert card_file(board, "factory-reset") is None


def test_a_late_second_disk_with_the_same_labels_starts_no_empty_member(t):
    board = t.cluster.board(1)
    used = shutil.move(board.disk_file, t.folder / "used")
    board.insert_card()
    switch_on(t)
    wait_console(t, "phase modules")
    plug_in(board, used)
    assert "are both labelled" in refusal(t)
