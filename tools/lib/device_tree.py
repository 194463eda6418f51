"""A flattened device tree (Devicetree Specification, chapter 5), and which devices each of its devices depends on."""

import io
import re
import struct
from collections.abc import Iterable, Iterator
from pathlib import PurePosixPath

BEGIN_NODE, END_NODE, PROPERTY, END = 1, 2, 3, 9
# Properties that list phandles -> the property of the supplier that says how many cells follow each
REFERENCES = {
    "clocks": "#clock-cells", "dmas": "#dma-cells", "(.*-)?gpios?": "#gpio-cells", "interrupts-extended": "#interrupt-cells",
    "mboxes": "#mbox-cells", "msi-parent": "#msi-cells", "phys": "#phy-cells", "power-domains": "#power-domain-cells", "pwms": "#pwm-cells",
    "resets": "#reset-cells", "thermal-sensors": "#thermal-sensor-cells", "cooling-device": "#cooling-cells",
    r".*-supply|pinctrl-\d+|interrupt-parent|firmware|phy-handle|mmc-pwrseq|ddc|nvmem-cells": None,
}


def parse(blob: bytes) -> dict[PurePosixPath, dict[str, bytes]]:
    """path -> property -> bytes"""
    structure, strings = struct.unpack_from(">II", blob, 8)
    stream, path = io.BytesIO(blob[structure:]), PurePosixPath("/")
    nodes: dict[PurePosixPath, dict[str, bytes]] = {}
    while (token := int.from_bytes(stream.read(4))) != END:
        if token == BEGIN_NODE:
            name = stream.read(4)
            while 0 not in name:
                name += stream.read(4)
            path /= name.partition(b"\0")[0].decode()
            nodes[path] = {}
        elif token == END_NODE:
            path = path.parent
        elif token == PROPERTY:
            size, name_at = struct.unpack(">II", stream.read(8))
            nodes[path][blob[strings + name_at:].partition(b"\0")[0].decode()] = stream.read(size + -size % 4)[:size]
    return nodes


class DeviceTree:
    def __init__(self, blob: bytes) -> None:
        self.nodes = parse(blob)
        self.by_phandle = {properties["phandle"]: path for path, properties in self.nodes.items() if "phandle" in properties}

    def compatible(self, path: PurePosixPath) -> list[str]:
        return self.nodes[path].get("compatible", b"").decode().split("\0")[:-1] if path.name else []

    def is_enabled(self, path: PurePosixPath) -> bool:
        return all(self.nodes[each].get("status", b"ok").startswith(b"ok") for each in (path, *path.parents))

    def find(self, pattern: str) -> list[PurePosixPath]:
        """The enabled nodes whose name or compatible matches."""
        return [path for path in self.nodes
                if self.is_enabled(path) and any(re.fullmatch(pattern, name) for name in (path.name, *self.compatible(path)))]

    def suppliers(self, path: PurePosixPath) -> Iterator[PurePosixPath]:
        for name, value in self.nodes[path].items():
            for cells in (cells for pattern, cells in REFERENCES.items() if re.fullmatch(pattern, name)):
                stream = io.BytesIO(value)
                while phandle := stream.read(4):
                    if supplier := self.by_phandle.get(phandle):
                        yield supplier
                        stream.read(4 * int.from_bytes(self.nodes[supplier].get(cells or "", b"")))

    def closure(self, paths: Iterable[PurePosixPath]) -> list[PurePosixPath]:
        """The devices among these nodes, their parts, their parents and their suppliers, and so on."""
        needed: set[PurePosixPath] = set()
        pending = list(paths)
        while pending:
            path = pending.pop()
            if path.name and path not in needed and self.is_enabled(path):
                needed.add(path)
                parts = [each for each in self.nodes if each.parent == path and not self.compatible(each) and "gpio-hog" not in self.nodes[each]]
                pending += [path.parent, *self.suppliers(path), *parts]
        return sorted(path for path in needed if self.compatible(path))
