"""The checkout, its version, and which preset builds for which architecture on this machine."""

import platform
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CROSS_PRESETS = {"amd64": "x86_64", "arm64": "aarch64", "armhf": "armhf"}
HOST_ARCH = "arm64" if platform.machine() == "aarch64" else "amd64"


def preset_for(arch: str) -> str:
    """Always `aarch64` for arm64, where the tests of boards look for it."""
    return "release" if arch == HOST_ARCH == "amd64" else CROSS_PRESETS[arch]


def version() -> str:
    return str(re.findall(r"project\(tripod VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[0])
