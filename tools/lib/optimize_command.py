"""Builds tripod with profile-guided optimization and ThinLTO, and prints the program's path. An instrumented build first runs a
training load on three boards; qemu-user runs those of another architecture. `tools/release --optimize` does the same for a release."""

import argparse
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import debian_archive
import least_versions
import project
import sysroot_command
import training_load
from tripod_cluster import ClusterError, program

RUNTIME_ARCHES = {"amd64": "x86_64", "arm64": "aarch64", "armhf": "armhf"}
EMULATOR_FLAGS = {"arm64": ["-cpu", "cortex-a72"]}  # the default CPU has pointer authentication, which is very slow to emulate


class ProfileError(Exception):
    pass


ERRORS = (ProfileError, ClusterError, debian_archive.ArchiveError, subprocess.CalledProcessError, OSError)


def preset_for(arch: str) -> str:
    return f"{project.preset_for(arch)}-optimized"


def profile_of(arch: str) -> Path:
    """Where toolchains/pgo.cmake reads it."""
    return project.ROOT / "build" / preset_for(arch) / "tripod.profdata"


def build(preset: str, *targets: str) -> None:
    subprocess.run([project.ROOT / "tools/build", preset, *targets], check=True)


def copy_if_changed(source: Path, target: Path) -> None:
    content = source.read_bytes()
    if not target.exists() or target.read_bytes() != content:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content)


def check_profile(file: Path, arch: str) -> None:
    """The compiler accepts a profile without counts, or one of another program, and then optimizes nothing."""
    if not file.is_file():
        found = ", ".join(sorted(each.name for each in (file if file.is_dir() else file.parent).glob("*.profdata"))) or "none"
        raise ProfileError(f"{file}: {'is a folder' if file.is_dir() else 'no such file'}; expected the .profdata file of an optimized "
                           f"release for {arch}. The folder has {found}.")
    if (named := file.stem.rpartition("-")[2]) in RUNTIME_ARCHES and named != arch:
        raise ProfileError(f"{file}: this profile is for {named}; expected one for {arch}")
    subprocess.run([project.ROOT / "tools/install-deps", "llvm"], check=True)
    shown = subprocess.run([project.llvm("llvm-profdata"), "show", "--counts", "--function=N6tripod9apiserver", file],
                           capture_output=True, text=True, errors="replace")
    if shown.returncode != 0:
        raise ProfileError(f"{file}: expected a profile, but this file is damaged or of another kind")
    if not re.search(r"Block counts: \[.*[1-9]", shown.stdout):
        raise ProfileError(f"{file}: expected a profile in which tripod's API server has run")


def runtime_packages(arch: str) -> list[debian_archive.Package]:
    """The profile's format depends on the compiler's version, and Debian 13 does not have every version."""
    name = project.llvm("libclang-rt") + "-dev"
    for suite in (sysroot_command.SUITE, *least_versions.LATER_SUITES):
        try:
            return list(debian_archive.fetch(arch, suite, "main", name))
        except debian_archive.ArchiveError as error:
            debian_archive.warn(f"{suite}: {str(error).splitlines()[-1]}")
    raise debian_archive.ArchiveError(f"no suite of Debian has {name} for {arch}")


def record_profile(arch: str, output: Path) -> None:
    preset = f"{project.preset_for(arch)}-instrumented"
    build("release", *training_load.CLIENTS)
    launcher = [] if arch == project.HOST_ARCH else [project.EMULATORS[arch], *EMULATOR_FLAGS.get(arch, [])]
    if launcher:
        subprocess.run([project.ROOT / "tools/install-deps", "qemu-user"], check=True)
    runtime, = (file for package in runtime_packages(arch)
                for file in package.folder.rglob(f"libclang_rt.profile-{RUNTIME_ARCHES[arch]}.a"))
    # Debian's stripping has invalidated this table, and lld would warn of it.
    subprocess.run([project.llvm("llvm-objcopy"), "--remove-section=.llvm_addrsig", runtime, output.parent / runtime.name], check=True)
    copy_if_changed(output.parent / runtime.name, project.ROOT / "build" / preset / "profile-runtime.a")
    build(preset, "tripod")
    print(f"running the training load on {arch}", file=sys.stderr, flush=True)
    recorded = training_load.run(preset, launcher, output.parent)
    subprocess.run([project.llvm("llvm-profdata"), "merge", "--output", output, *recorded], check=True)


def optimize(arch: str, profile: Path | None = None) -> None:
    """Without `profile`, it records a new one."""
    with tempfile.TemporaryDirectory(prefix="tripod-training-") as folder:
        if profile is None:
            profile = Path(folder, "tripod.profdata")
            record_profile(arch, profile)
        check_profile(profile, arch)
        copy_if_changed(profile, profile_of(arch))
    build(preset_for(arch), "tripod")


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/optimize", description=__doc__, allow_abbrev=False)
    parser.add_argument("arch", nargs="?", choices=project.CROSS_PRESETS, default=project.HOST_ARCH, help="this machine's by default")
    parser.add_argument("--profile", type=Path, metavar="FILE", help="use this profile of the same commit and architecture instead of a new one")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("tools/optimize: ended"))  # so that the boards are stopped
    try:
        optimize(options.arch, options.profile)
    except ERRORS as error:
        sys.exit(f"tools/optimize: {error}")
    except KeyboardInterrupt:
        sys.exit("tools/optimize: interrupted")
    print(program("tripod", preset_for(options.arch)))


if __name__ == "__main__":
    main()
