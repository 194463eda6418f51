"""Libraries that must be newer than Debian 13's: the sections [least PACKAGE] of toolchains/third_party.ini."""

import configparser
import json
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

import debian_archive
import project
from debian_archive import INDEX, ArchiveError

TABLE = project.ROOT / "toolchains/third_party.ini"
LATER_SUITES = ("trixie-backports", "forky", "sid")
KEYS = ("version", "below", "reason")


@dataclass(frozen=True)
class Least:
    package: str
    version: str
    below: str  # the first version with another interface
    reason: str

    def is_met_by(self, version: str) -> bool:
        return is_at_least(version, self.version)


def is_at_least(version: str, other: str) -> bool:
    return subprocess.run(["dpkg", "--compare-versions", version, "ge", other]).returncode == 0


def read_table() -> configparser.ConfigParser:
    table = configparser.ConfigParser(interpolation=None)
    try:
        table.read_string(TABLE.read_text("utf-8-sig"), str(TABLE))
    except (configparser.Error, UnicodeError) as error:
        raise ArchiveError(f"{TABLE}: {error}") from None
    return table


def wanted() -> list[Least]:
    table, found = read_table(), []
    for name in (name for name in table.sections() if name not in ("linked", "image")):
        (kind, _, package), section = name.partition(" "), table[name]
        if kind != "least" or package not in table["linked"]:
            raise ArchiveError(f"{TABLE}: [{name}]: expected [least PACKAGE], with a package of [linked]")
        if set(section) != set(KEYS) or not all(section.values()):
            raise ArchiveError(f"{TABLE}: [{name}]: expected a value for each of {', '.join(KEYS)}, and no other key")
        for key in ("version", "below"):
            if subprocess.run(["dpkg", "--validate-version", "--", section[key]], capture_output=True).returncode:
                raise ArchiveError(f"{TABLE}: [{name}] {key} = {section[key]}: expected a version, for example 3.6.7")
        found.append(Least(package, section["version"], section["below"], " ".join(section["reason"].split())))
    return found


def shortfalls(versions: dict[str, str]) -> list[str]:
    """A sentence for each of these packages that is too old."""
    return [f"{least.package} is {versions[least.package]}, because {least.version} could not be had from Debian. {least.reason}"
            for least in wanted() if least.package in versions and not least.is_met_by(versions[least.package])]


def check_links(archives: list[Path], sysroot: Path, output: Path) -> None:
    """A library of a later suite may call functions that the sysroot's C library lacks."""
    if not archives:
        raise ArchiveError("it has no static library")
    triple = archives[0].parent.name
    debian_archive.run([project.llvm("clang++"), f"--target={triple}", f"--sysroot={sysroot}", "-fuse-ld=" + project.llvm("lld"),
                        "-static", "-o", output, "-Wl,--whole-archive", *archives, "-Wl,--no-whole-archive", "-xc++", "-"], input="int main() {}")


def take_from(suite: str, arch: str, least: Least, sysroot: Path) -> None:
    """Changes the sysroot only if the suite's package fits."""
    with debian_archive.apt_of(arch, suite) as apt:
        version = apt.record(least.package).get("Version")
        if not version or not least.is_met_by(version) or is_at_least(version, f"{least.below}~"):
            raise ArchiveError(f"it has {version or 'no such package'}")
        unpacked = apt.folder / "unpacked"
        apt.unpack_all([least.package], unpacked)
        check_links(sorted(unpacked.glob("usr/lib/*/*.a")), sysroot, apt.folder / "program")
        index = json.loads((sysroot / INDEX).read_text()) | json.loads((unpacked / INDEX).read_text())
        shutil.copytree(unpacked, sysroot, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.so"), ignore_dangling_symlinks=True)
        (sysroot / INDEX).write_text(json.dumps(index, indent=1))


def raise_versions(arch: str, sysroot: Path) -> None:
    """Replaces each package that is too old by that of the first later suite that has a fitting one, if any has."""
    for least in wanted():
        if least.is_met_by(json.loads((sysroot / INDEX).read_text())[least.package]["version"]):
            continue
        reasons = []
        for suite in LATER_SUITES:
            try:
                take_from(suite, arch, least, sysroot)
                break
            except ArchiveError as error:
                reasons.append(f"{suite}: {str(error).splitlines()[-1]}")
        else:
            debian_archive.warn(f"no later suite has a usable {least.package} {least.version} ({'; '.join(reasons)})")
