"""The images of real boards, read against their device trees: every device that a board needs has its driver and those of its suppliers.
What leads to the boot disk is in the initramfs."""

import fnmatch
import functools
import gzip
import re

import image_command
import kernel_modules
import raspberry_pi
from device_tree import DeviceTree, parse

CLUSTER = False
TEST_SECONDS_MAX = 1200  # the first run fetches two kernels and builds a module for each
NO_DRIVER = "simple-bus|simple-mfd|syscon|ethernet-phy.*|snps,dwmac-mdio"
# purpose -> pattern of node names and compatibles
EARLY = {"disk": "mmc@.*|pcie@.*", "USB": "usb@.*|usb424,.514", "watchdog": "watchdog@.*"}
LATE = {"clock": "raspberrypi,firmware-clocks", "fan": "pwm-fan|gpio-fan", "temperature": "cpu-thermal", "display": "hdmi@.*",
        "network": "ethernet@.*|mdio@.*|usb@.*"}
# The modaliases of devices that a bus finds or a driver makes.
USB_DISK = ["usb:v0001p0001d0100dc00dsc00dp00ic08isc06ip50in00", "usb:v0001p0001d0100dc00dsc00dp00ic08isc06ip62in00", "scsi:t-0x00"]
NVME, VL805 = "pci:v00000001d00000001sv0sd0bc01sc08i02", "pci:v00001106d00003483sv0sd0bc0Csc03i30"
FOUND_EARLY = {"raspberry-pi-3": USB_DISK, "raspberry-pi-4": [*USB_DISK, NVME, VL805], "raspberry-pi-5": [*USB_DISK, NVME, "platform:xhci-hcd"]}
PHYS = (0x600d84a2, 0x0007c132, 0x0007c0c3)  # BCM54213PE, LAN7800, LAN9514
FOUND_LATE = ["platform:raspberrypi-cpufreq", "platform:cpufreq-dt", "usb:v0BDAp8153d3000dc00dsc00dp00icFFiscFFip00in00", "fs-ext4",
              *(f"mdio:{phy:032b}" for phy in PHYS)]
# Compatibles that their module has no alias for
DRIVEN_BY = {"brcm,.*-hdmi.?": "vc4", "brcm,genet-mdio-v5": "mdio_bcm_unimac"}
LAN9514_HUB = "usb424,9514"
U_BOOT_BOARDS = ("rockchip/rk3399-rockpro64", "rockchip/rk3588-rock-5b", "rockchip/rk3568-odroid-m1", "amlogic/meson-g12b-odroid-n2-plus")


class Image:
    def __init__(self, board):
        self.row, self.parts = image_command.collect(board, image_command.ROOT / "build/aarch64/firmware/tripod", pods=True)
        self.packages = image_command.packages_of(self.row, False)[0]
        self.modules = kernel_modules.Modules(self.packages)
        self.aliases = [(" ".join(words), name) for _, *words, name in self.modules.table("alias")]
        kernel = self.parts.slot[self.row.text("kernel", "file")]
        self.kernel = gzip.decompress(kernel) if self.row.text("kernel", "compress") == "gzip" else kernel
        paths = [path for path, _, _ in self.parts.inner if ".ko" in path]
        self.early = [re.fullmatch(r".*/\d+-(\w+)\.ko", path)[1] for path in paths if "initramfs.gz:" in path]
        self.late = [kernel_modules.name_of(path) for path in paths if "system.img:" in path]

    @functools.cache
    def resolve(self, alias):
        return {name for pattern, name in self.aliases if alias.startswith(re.match(r"[^*?[]*", pattern)[0]) and fnmatch.fnmatchcase(alias, pattern)}

    @functools.cache
    def drivers_of(self, *compatibles):
        """The modules of which one is needed; None when it needs none."""
        for name in compatibles:
            if ids := re.fullmatch(r"(usb|pci)([0-9a-f]+),([0-9a-f]+)", name):
                vendor, product = int(ids[2], 16), int(ids[3], 16)
                if ids[1] == "pci":
                    return self.resolve(f"pci:v{vendor:08X}d{product:08X}sv0sd0bc02sc00i00")
                found = self.resolve(f"usb:v{vendor:04X}p{product:04X}d0dc0dsc0dp0ic0isc0ip0in0")
                return found or ({"usbcore"} if name == LAN9514_HUB else set())
            if found := {module for pattern, module in self.aliases if pattern == f"of:N*T*C{name}"}:
                return found
            if found := {module for pattern, module in DRIVEN_BY.items() if re.fullmatch(pattern, name)}:
                return found
            if re.fullmatch(NO_DRIVER, name) or f"\0{name}\0".encode() in self.kernel:
                return None
        return set()

    def gaps(self, tree, purposes, aliases, present):
        """What lacks a driver among the modules `present`."""
        wanted = {alias: self.resolve(alias) for alias in aliases}
        for purpose, pattern in purposes.items():
            assert tree.find(pattern), f"no device for {purpose}"
            wanted |= {f"{purpose}: {path}": self.drivers_of(*tree.compatible(path)) for path in tree.closure(tree.find(pattern))}
        return {device: drivers for device, drivers in wanted.items()
                if drivers is not None and not any(set(self.modules.load_order([name])) <= present for name in drivers)}

    @functools.cached_property
    def trees(self):
        """Each as the firmware hands it on: with each of its overlays, and with a fan."""
        overlays = [data for path, data in self.parts.slot.items() if path.endswith(".dtbo")]
        blobs = [data for path, data in self.parts.slot.items() if path.endswith(".dtb")]
        assert overlays and blobs
        return [DeviceTree(raspberry_pi.with_overlays(blob, chosen)) for blob in blobs for chosen in ([], *([each] for each in overlays))]

    def pi_gaps(self, without=None):
        found = {}
        for tree in self.trees:
            late = {purpose: pattern for purpose, pattern in LATE.items() if purpose != "fan" or tree.find(pattern)}
            found |= self.gaps(tree, EARLY, ["platform:bcm2835-wdt", *FOUND_EARLY[self.row.name]], set(self.early) - {without})
            found |= self.gaps(tree, late, FOUND_LATE, set(self.late) - {without})
        return found


image_of = functools.cache(Image)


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


def test_the_d0_overlay_gives_the_kernel_s_own_d0_tree(_):
    def hardware(blob):
        return {(path, name, value) for path, node in parse(blob).items() for name, value in node.items() if path.name and name != "gpio-line-names"}
    slot = image_of("raspberry-pi-5").parts.slot
    first, d0 = slot["bcm2712-rpi-5-b.dtb"], slot["bcm2712-d-rpi-5-b.dtb"]
    assert hardware(first) != hardware(d0)
    assert hardware(raspberry_pi.with_overlays(first, [slot["overlays/bcm2712d0.dtbo"]])) == hardware(d0)


def test_the_uefi_image_reaches_disks_and_network_of_u_boot_boards(_):
    image, found = image_of("uefi-arm64"), {}
    for name in U_BOOT_BOARDS:
        tree = DeviceTree(image_command.one_file(image.packages, f"usr/lib/linux-image-*/{name}.dtb")[0].read_bytes())
        found |= image.gaps(tree, {"disk": EARLY["disk"]}, [NVME, "platform:rk808-regulator"], set(image.early))
        found |= image.gaps(tree, {"network": "ethernet@.*|pcie@.*"}, [], set(image.late))
    assert not found, found
