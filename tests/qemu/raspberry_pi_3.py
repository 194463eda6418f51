"""The card of a Raspberry Pi 3 in QEMU's raspi3b, with the board's own device tree and a USB Ethernet adapter. QEMU's watchdog resets
the machine at the moment it is armed, so the card's tripod.ini goes without."""

import re

import pod_steps
import single_board
from update_steps import begin_update, key_of, tripod

CLUSTER = False
TEST_SECONDS_MAX = 900
OPTIONS = single_board.options("raspberry-pi-3", {("board", "watchdog-timeout"): "0s"}, pods=True)
SET_REBOOT_FLAGS = "tag:0x00038064"


def test_it_starts_up_to_the_status_screen(t):
    board = t.cluster.board(1)
    board.row.sections["qemu"]["program"] = str(single_board.pi_emulator())
    board.devices = ["-trace", "bcm2835_mbox_property", "-D", t.folder / "mailbox"]
    t.cluster.prepare()
    t.cluster.start()
    single_board.wait_ready(t)
    single_board.wait_console(t, "on raspberry-pi-3")
    print("         " + "  ".join(f"{name} {seconds} s" for name, seconds in board.phases().items()))


def test_clock_temperature_and_power_are_reported(t):
    text = pod_steps.kubectl(t, "get", "--raw", "/metrics", board=1).out
    metrics = {name: float(value) for name, value in re.findall(r"(?m)^tripod_(\w+) (\S+)$", text)}
    assert metrics["cpu_frequency_max_hertz"] >= metrics["cpu_frequency_hertz"] >= 600e6, "there is a cpufreq policy"
    assert 0 < metrics["temperature_celsius"] < 90 and metrics["undervoltage"] == metrics["cpu_throttled"] == 0
    single_board.wait_for(t, "the Node has the condition", lambda: ("HardwareProblem", "False") in [
        (each["type"], each["status"]) for each in pod_steps.get(t, "node", "board-1")["status"]["conditions"]])


def test_an_update_asks_the_firmware_for_the_other_slot(t):
    """What the slot holds does not matter: the emulator ends at the reset."""
    board, file = t.cluster.board(1), t.folder / "any.update"
    tripod("update-file", "pack", "--board", board.row.name, "--build", "1", "--image", t.write("slot", "x" * 4096), "--key", key_of(t),
           "--output", file)
    assert SET_REBOOT_FLAGS not in (t.folder / "mailbox").read_text()
    begin_update(t, file, [board])
    board.wait_gone(single_board.BOOT_SECONDS)
    assert SET_REBOOT_FLAGS in (t.folder / "mailbox").read_text(), board.log_tail()
