"""UEFI images under EDK2. The emulator is given a disk and nothing else, so firmware and systemd-boot alone choose the slot."""

import single_board
from single_board import card_file, has_marker, switch_on, wait_ready
from update_steps import packed, status, update

CLUSTER = False
ON_REQUEST = True
TEST_SECONDS_MAX = 1500


def check_updates(t, row, disk_device, disk_name):
    board = single_board.new_board(t, row)
    board.disk_device = disk_device
    switch_on(t)
    wait_ready(t)
    assert f"grown to the end of the disk disk={disk_name}" in board.console_text()
    single_board.write_marker(t)

    done = update(packed(t, "panic.update", init=b"no program\n"), [board], check=False)
    assert done.code != 0 and "went back to what it had: it did not come up" in done.err, done
    assert board.console_text().count("Kernel panic - not syncing") == 1
    wait_ready(t)
    assert "in slot a, ready" in status(t)[1]

    update(packed(t, "good.update"), [board])
    board.kill()
    board.disk.stop()
    assert "tripod.slot=3" in card_file(board, "loader/entries/default.conf")
    switch_on(t)
    wait_ready(t)
    assert "in slot b, ready" in status(t)[1] and "on trial" not in board.console_text()
    assert has_marker(board)


def test_x86_from_usb_falls_back_from_a_panic_and_keeps_a_good_update(t):
    check_updates(t, "uefi-amd64", "usb-storage", "sda")


def test_arm_from_nvme_falls_back_from_a_panic_and_keeps_a_good_update(t):
    check_updates(t, "uefi-arm64", "nvme,serial=boot", "nvme0n1")
