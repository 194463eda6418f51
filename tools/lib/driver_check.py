"""Reads an image against its device trees: every device that a board needs has its driver and those of its suppliers. What leads to the
boot disk is in the initramfs."""

import fnmatch
import functools
import gzip
import re

import kernel_modules
import raspberry_pi
from board_rows import Row
from debian_archive import ArchiveError, Package
from device_tree import DeviceTree, parse

Gaps = dict[str, set[str]]  # device -> the modules of which it needs one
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
# What the overlay pi5-cooling adds or uses
COOLING_NODES = "avs-monitor@.*|cpu-thermal|pwm-fan|gpio-fan"


class Image:
    """`paths`: as the manifest names the files inside the slot's archives."""

    def __init__(self, row: Row, packages: list[Package], slot: dict[str, bytes], paths: list[str]) -> None:
        self.row, self.packages, self.slot = row, packages, slot
        self.modules = kernel_modules.Modules(packages)
        patterns = [(" ".join(words), name) for _, *words, name in self.modules.table("alias")]
        self.aliases = [(re.split(r"[*?[]", pattern)[0], pattern, name) for pattern, name in patterns]
        kernel = slot[row.text("kernel", "file")]
        self.kernel = gzip.decompress(kernel) if row.text("kernel", "compress") == "gzip" else kernel
        self.early = [kernel_modules.name_of(path).partition("_")[2] for path in paths if ".ko" in path and "initramfs.gz:" in path]
        self.late = [kernel_modules.name_of(path) for path in paths if ".ko" in path and "system.img:" in path]
        self.resolve, self.drivers_of = functools.cache(self._resolve), functools.cache(self._drivers_of)

    def _resolve(self, alias: str) -> set[str]:
        return {name for start, pattern, name in self.aliases if alias.startswith(start) and fnmatch.fnmatchcase(alias, pattern)}

    def _drivers_of(self, *compatibles: str) -> set[str] | None:
        """The modules of which one is needed; None when it needs none."""
        for name in compatibles:
            if ids := re.fullmatch(r"(usb|pci)([0-9a-f]+),([0-9a-f]+)", name):
                vendor, product = int(ids[2], 16), int(ids[3], 16)
                if ids[1] == "pci":
                    return self.resolve(f"pci:v{vendor:08X}d{product:08X}sv0sd0bc02sc00i00")
                found = self.resolve(f"usb:v{vendor:04X}p{product:04X}d0dc0dsc0dp0ic0isc0ip0in0")
                return found or ({"usbcore"} if name == LAN9514_HUB else set())
            if found := {module for _, pattern, module in self.aliases if pattern == f"of:N*T*C{name}"}:
                return found
            if found := {module for pattern, module in DRIVEN_BY.items() if re.fullmatch(pattern, name)}:
                return found
            if re.fullmatch(NO_DRIVER, name) or f"\0{name}\0".encode() in self.kernel:
                return None
        return set()

    def gaps(self, tree: DeviceTree, purposes: dict[str, str], aliases: list[str], present: set[str]) -> Gaps:
        """What lacks a driver among the modules `present`."""
        wanted: dict[str, set[str] | None] = {alias: self.resolve(alias) for alias in aliases}
        for purpose, pattern in purposes.items():
            if not tree.find(pattern):
                wanted[f"{purpose}: no device"] = set()
            wanted |= {f"{purpose}: {path}": self.drivers_of(*tree.compatible(path)) for path in tree.closure(tree.find(pattern))}
        return {device: drivers for device, drivers in wanted.items()
                if drivers is not None and not any(set(self.modules.load_order([name])) <= present for name in drivers)}

    @functools.cached_property
    def trees(self) -> list[DeviceTree]:
        """Each as the firmware hands it on: with each of its overlays, and with a fan."""
        overlays = [data for path, data in self.slot.items() if path.endswith(".dtbo")]
        blobs = [data for path, data in self.slot.items() if path.endswith(".dtb")]
        choices: list[list[bytes]] = [[], *([each] for each in overlays)]
        return [DeviceTree(raspberry_pi.with_overlays(blob, chosen)) for blob in blobs for chosen in choices]

    def pi_gaps(self, without: str = "") -> Gaps:
        found: Gaps = {}
        for tree in self.trees:
            late = {purpose: pattern for purpose, pattern in LATE.items() if purpose != "fan" or tree.find(pattern)}
            found |= self.gaps(tree, EARLY, ["platform:bcm2835-wdt", *FOUND_EARLY[self.row.name]], set(self.early) - {without})
            found |= self.gaps(tree, late, FOUND_LATE, set(self.late) - {without})
        return found


def hardware_of(blob: bytes) -> set[tuple[str, str, bytes]]:
    return {(str(path), name, value) for path, node in parse(blob).items() for name, value in node.items() if path.name and name != "gpio-line-names"}


def check_pi(image: Image) -> None:
    """Raises ArchiveError if this kernel does not fit the board's list of modules or its overlays."""
    problems = [f"{device} lacks {' or '.join(sorted(drivers)) or 'a driver'}" for device, drivers in image.pi_gaps().items()]
    if "pi5-cooling" in image.row.words("kernel", "overlays"):
        originals = [file for package in image.packages for name in image.row.words("kernel", "device-trees") for file in package.folder.rglob(name)]
        problems += [f"{file.name} has {node}, which the overlay pi5-cooling overlaps"
                     for file in originals for node in DeviceTree(file.read_bytes()).find(COOLING_NODES)]
    if overlay := image.slot.get("overlays/bcm2712d0.dtbo"):
        merged = raspberry_pi.with_overlays(image.slot["bcm2712-rpi-5-b.dtb"], [overlay])
        if hardware_of(merged) != hardware_of(image.slot["bcm2712-d-rpi-5-b.dtb"]):
            problems.append("the overlay bcm2712d0 does not give the kernel's own tree of that stepping")
    if problems:
        raise ArchiveError(f"Linux {image.modules.release} does not fit {image.row.name}: {'; '.join(problems)}")
