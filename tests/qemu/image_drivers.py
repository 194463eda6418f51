"""The images of real boards, read against their device trees: every device that a board needs has its driver and those of its suppliers.
What leads to the boot disk is in the initramfs."""

import functools
import re
from unittest import mock

import driver_check
import image_command
from debian_archive import ArchiveError
from device_tree import DeviceTree
from driver_check import EARLY, NVME

CLUSTER = False
TEST_SECONDS_MAX = 1200  # the first run fetches two kernels and builds a module for each
U_BOOT_BOARDS = ("rockchip/rk3399-rockpro64", "rockchip/rk3588-rock-5b", "rockchip/rk3568-odroid-m1", "amlogic/meson-g12b-odroid-n2-plus")


@functools.cache
def image_of(board):
    row, parts = image_command.collect(board, image_command.ROOT / "build/aarch64/firmware/tripod", pods=True)
    image = driver_check.Image(row, image_command.packages_of(row, False)[0], parts.slot, [path for path, _, _ in parts.inner])
    image.parts = parts
    return image


def check_pi(board, *indispensable):
    image = image_of(board)
    assert not image.pi_gaps(), image.pi_gaps()
    for driver in ("bcm2835_wdt", "cpufreq_dt", "sd_mod", "usb_storage", *indispensable):
        assert image.pi_gaps(without=driver), f"nothing is missed without {driver}"
    assert image.early[0] == "bcm2835_wdt" and {"tripod_rpi", "leds_gpio", "ledtrig_timer"} <= set(image.early), image.early
    for name in re.findall(r"dtoverlay=(\S+)", image.row.config_txt.decode()):
        assert f"overlays/{name}.dtbo" in image.parts.slot
    assert sum(map(len, image.parts.slot.values())) < 120 << 20, "it must fit the slots of released cards"


def test_raspberry_pi_3(_):
    check_pi("raspberry-pi-3", "bcm2835", "dwc2", "lan78xx", "smsc95xx", "i2c_bcm2835", "pwm_raspberrypi_poe", "pwm_fan")
    assert {"bootcode.bin", "config.txt"} <= image_of("raspberry-pi-3").parts.files.keys()


def test_raspberry_pi_4(_):
    check_pi("raspberry-pi-4", "sdhci_iproc", "gpio_regulator", "reset_raspberrypi", "xhci_pci", "nvme", "genet", "broadcom", "pwm_fan")


def test_raspberry_pi_5(_):
    check_pi("raspberry-pi-5", "sdhci_brcmstb", "irq_bcm2712_mip", "rp1_pci", "pinctrl_rp1", "dwc3", "macb", "gpio_fan", "bcm2711_thermal")


def test_no_image_is_made_of_a_backports_kernel_that_does_not_fit(_):
    overlay = image_command.raspberry_pi.overlay
    for change, reason in ((mock.patch.object(driver_check, "COOLING_NODES", "pcie@.*"), "pi5-cooling overlaps"),
                           (mock.patch.dict(EARLY, network="ethernet@.*"), "lacks macb"),
                           (mock.patch("raspberry_pi.overlay", lambda name: overlay(name.replace("bcm2712d0", "pi5-led"))), "that stepping")):
        try:
            with change:
                image_of.__wrapped__("raspberry-pi-5")
        except ArchiveError as error:
            assert reason in str(error), error
        else:
            raise AssertionError(reason)


def test_the_uefi_image_reaches_disks_and_network_of_u_boot_boards(_):
    image, found = image_of("uefi-arm64"), {}
    for name in U_BOOT_BOARDS:
        tree = DeviceTree(image_command.one_file(image.packages, f"usr/lib/linux-image-*/{name}.dtb")[0].read_bytes())
        found |= image.gaps(tree, {"disk": EARLY["disk"]}, [NVME, "platform:rk808-regulator"], set(image.early))
        found |= image.gaps(tree, {"network": "ethernet@.*|pcie@.*"}, [], set(image.late))
    assert not found, found
