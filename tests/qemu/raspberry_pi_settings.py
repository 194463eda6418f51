"""Kernel arguments and firmware lines that an owner writes on TRIPOD-BOOT, in QEMU's raspi3b. Its watchdog resets the machine at the moment it
is armed, so softdog takes that place here."""

import board_firmware
import single_board
from update_steps import packed, status, update

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1500
SETTINGS = {("board", "kernel-arguments"): "quiet_lab=1", ("board", "firmware-config"): "arm_boost=1 gpu_mem=16",
            ("board", "watchdog-timeout"): "0s"}


def check_running(t, partition, slot):
    board = t.cluster.board(1)
    single_board.wait_console(t, f"the new slot is kept slot={slot}")
    single_board.wait_for(t, "it is ready", lambda: f"in slot {slot}, ready" in status(t)[1])
    assert "quiet_lab=1" in board.console_text().partition("Kernel command line:")[2].partition("\n")[0]
    assert board_firmware.read_file(board.disk_file, partition, "config.txt").endswith(b"[all]\narm_boost=1\ngpu_mem=16\n")


def test_they_are_tried_in_the_other_slot_and_survive_an_update(t):
    with single_board.changed_row("raspberry-pi-3", {("kernel", "modules"): "softdog, {}"}):
        board = single_board.new_board(t, "raspberry-pi-3", overrides=SETTINGS, firmware=True)
        board.row.sections["qemu"]["program"] = str(single_board.pi_emulator())
        single_board.switch_on(t)
        single_board.wait_for(t, "the copy is tried", lambda: "tripod.tried=1" in board.console_text())
        check_running(t, 3, "b")
        assert b"quiet_lab" not in board_firmware.read_file(board.disk_file, 2, "cmdline.txt")
        update(packed(t, "next.update"), [board])
        check_running(t, 2, "a")
