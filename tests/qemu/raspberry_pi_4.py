"""The card of a Raspberry Pi 4 in the raspi4b of Debian 13's QEMU, which has neither PCIe nor Ethernet."""

import subprocess

import board_firmware
import image_command
from device_tree import DeviceTree
from harness import run, tripod_cluster
from single_board import pi_emulator

CLUSTER = False
ON_REQUEST = True
TREE = "bcm2711-rpi-4-b.dtb"
NOT_EMULATED = ".*@7ef0.*|gpu.*|bluetooth|brcm,bcm2835-aux-uart"  # the kernel stalls when it opens the emulated mini UART


def test_it_loads_its_drivers_and_explains_a_failed_start(t):
    """The role kubelet on a card without crun is the reason to fail."""
    image, boot, console = t.folder / "card.img", t.folder / "boot", t.write("console", "")
    settings = {("board", "watchdog-timeout"): "0s", ("node", "roles"): "etcd, apiserver, balancer, controller-manager, scheduler, kubelet"}
    ini = t.write("tripod.ini", tripod_cluster.render_ini(image_command.TEMPLATE.read_text(), settings))
    image_command.write(image_command.collect("raspberry-pi-4"), image, ini, compress=False)
    run(["truncate", "-s", "512M", image])
    board_firmware.extract(image, 2, ["kernel8.img", "initramfs.gz", "cmdline.txt", TREE], boot)
    for node in DeviceTree((boot / TREE).read_bytes()).find(NOT_EMULATED):
        run(["fdtput", "-t", "s", boot / TREE, node, "status", "disabled"])
    run(["fdtput", "-d", boot / TREE, "/soc/mmc@7e300000", "mmc-pwrseq"])  # QEMU has the card where the board has Wi-Fi
    command_line = (boot / "cmdline.txt").read_text().strip().replace("ttyS1", "ttyAMA0")
    board = subprocess.Popen([pi_emulator(), "-M", "raspi4b", "-nodefaults", "-display", "none", "-no-reboot", "-serial", f"file:{console}",
                              "-drive", f"if=sd,format=raw,file={image}", "-kernel", boot / "kernel8.img", "-initrd", boot / "initramfs.gz",
                              "-dtb", boot / TREE, "-append", command_line,
                              "-accel", "tcg,thread=single"])  # with a thread per CPU, the kernel stalls on a host with fewer
    t.cleanups.callback(board.wait)
    t.cleanups.callback(board.kill)
    t.eventually("the report is written", lambda: board.poll() is not None or b"wrote /boot/" in console.read_bytes(), 300, 0.5)
    assert board.poll() is None, console.read_text(errors="replace")[-6000:]
    report = board_firmware.read_file(image, 1, "start-failed.txt").decode()
    for text in ("Raspberry Pi 4 Model B", "made without crun", "data partition grown", "CPU clock", "The sensors report no problem"):
        assert text in report, f"no `{text}` in\n{report}"
