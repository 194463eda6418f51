"""What images for the Raspberry Pi add to Debian's kernel: the overlays and the module of platform/boards/raspberry-pi."""

import hashlib
import os
import re
import shlex
import shutil
import sys
import tempfile
from pathlib import Path

import board_rows
import debian_archive
import project
from debian_archive import ArchiveError, run
from kernel_modules import Modules

SOURCES = board_rows.BOARDS / "raspberry-pi"
TOOLCHAIN_SUITE = "trixie"
TOOLCHAIN = ["gcc-14-aarch64-linux-gnu", "libelf1t64"]  # the compiler that the kernel was configured for


def overlay(name: str) -> bytes:
    with tempfile.NamedTemporaryFile() as output:
        run(["dtc", "-q", "-I", "dts", "-O", "dtb", "-o", output.name, SOURCES / f"overlays/{name}.dtso"])
        return output.read()


def with_overlays(tree: bytes, overlays: list[bytes]) -> bytes:
    if not overlays:
        return tree
    with tempfile.TemporaryDirectory() as scratch:
        files = [Path(scratch, str(number)) for number in range(len(overlays) + 1)]
        for file, data in zip(files, [tree, *overlays]):
            file.write_bytes(data)
        run(["fdtoverlay", "-o", Path(scratch, "merged"), "-i", *files])
        return Path(scratch, "merged").read_bytes()


def use_own_libraries(root: Path) -> None:
    """Makes the programs below `root` start with the C library that is there, which may be newer than this machine's."""
    loader = next(root.glob("usr/lib/*-linux-gnu/ld-linux-*"))
    start = shlex.join([str(loader), "--library-path", str(loader.parent)])
    for file in [*root.glob("usr/bin/*"), *root.glob("usr/libexec/**/*"), *root.glob("usr/lib/linux-kbuild-*/**/*")]:
        if file.is_file() and not file.is_symlink() and os.access(file, os.X_OK) and file.read_bytes().startswith(b"\x7fELF"):
            program = file.rename(f"{file}.elf")
            file.write_text(f'#!/bin/sh\nexec {start} --argv0 "$0" {shlex.quote(str(program))} "$@"\n')
            file.chmod(0o755)


def unpack_build_environment(kernel: Modules, suite: str, root: Path) -> None:
    series, version = re.sub("-arm64$", "", kernel.release), kernel.package.version
    wanted = {"arm64": [f"linux-headers-{kernel.release}", f"linux-headers-{series}-common"]}
    wanted.setdefault(project.HOST_ARCH, []).append(f"linux-kbuild-{series}")
    for arch, names in wanted.items():
        with debian_archive.apt_of(arch, suite) as apt:
            try:
                apt.unpack_all([f"{name}={version}" for name in names], root)
            except ArchiveError as error:
                raise ArchiveError(f"no headers for Linux {version}; `tools/image --renew` takes Debian's current kernel\n{error}") from None
    with debian_archive.apt_of(project.HOST_ARCH, TOOLCHAIN_SUITE) as apt:
        apt.unpack_with_dependencies(TOOLCHAIN, root)
    use_own_libraries(root)


def module(name: str, kernel: Modules, suite: str) -> bytes:
    """Built by the kernel's own Makefiles, once for each kernel and each version of the source."""
    source = b"".join(file.read_bytes() for file in sorted((SOURCES / "module").iterdir()))
    cached: Path = debian_archive.BOARDS / f"{name}_{hashlib.sha256(source).hexdigest()[:16]}_{kernel.package.version}.ko"
    if not cached.exists():
        print(f"  building {name} for Linux {kernel.release}", file=sys.stderr, flush=True)
        with tempfile.TemporaryDirectory(dir=debian_archive.BOARDS) as scratch:
            root = Path(scratch)
            unpack_build_environment(kernel, suite, root)
            folder = shutil.copytree(SOURCES / "module", root / "module")
            run(["make", "-C", next(root.glob("usr/src/*-common")), f"O={root}/usr/src/linux-headers-{kernel.release}", f"M={folder}",
                 "CONFIG_DEBUG_INFO_BTF_MODULES=", f"KCFLAGS=-Werror -g0 -ffile-prefix-map={root}=", "modules"],
                env={"PATH": f"{root}/usr/bin:{os.environ['PATH']}"})
            (folder / f"{name}.ko").rename(cached)
    return cached.read_bytes()
