"""The checkout, its version, and which preset builds for which architecture on this machine."""

import functools
import platform
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CROSS_PRESETS = {"amd64": "x86_64", "arm64": "aarch64", "armhf": "armhf"}
HOST_ARCH = "arm64" if platform.machine() == "aarch64" else "amd64"
EMULATORS = {"arm64": "qemu-aarch64", "armhf": "qemu-arm", "amd64": "qemu-x86_64"}
EXEMPT_COMMIT = "e720f800"  # its files are not linted, type-checked or moved
BINARY_BYTES_MAX = 24 << 20  # on every architecture; a card keeps the whole program in memory
FIXTURE_FOLDERS = ("tests/fixtures", "tests/functional", "tests/qemu")  # the fixtures of that commit lie beside the tests


def use_fixtures() -> None:
    """Lets this program import the fixtures of the tests."""
    sys.path += [path for folder in FIXTURE_FOLDERS if (path := str(ROOT / folder)) not in sys.path]


def defines_tests(python_source: str) -> bool:
    """This alone tells a test file from a fixture."""
    return re.search(r"(?m)^def test_", python_source) is not None


def preset_for(arch: str) -> str:
    """Always `aarch64` for arm64, where the tests of boards look for it."""
    return "release" if arch == HOST_ARCH == "amd64" else CROSS_PRESETS[arch]


@functools.cache
def llvm_version() -> int:
    return int(subprocess.check_output([ROOT / "tools/lib/llvm-version"]))


def llvm(program: str) -> str:
    """This machine's name for one of LLVM's programs: "clang-19" for "clang"."""
    return f"{program}-{llvm_version()}"


def licence_file() -> Path | None:
    """The project's owner adds it."""
    files = (ROOT / f"{name}{suffix}" for name in ("LICENSE", "LICENCE", "COPYING") for suffix in ("", ".txt", ".md"))
    return next((file for file in files if file.is_file() and file.read_bytes().strip()), None)


def version() -> str:
    return str(re.findall(r"project\(tripod VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[0])
