"""The sources that the GPL asks a release to offer: tripod's own, those of all linked libraries, and those of the images' copyleft packages."""

import json
import re
import sys
import tarfile
import tempfile
from pathlib import Path

import debian_archive
import least_versions
import project
import third_party
from debian_archive import ArchiveError

SUITES = ("trixie", *least_versions.LATER_SUITES)
COPYLEFT = re.compile(r"GPL|MPL")


def source_packages(folder: Path) -> set[str]:
    """NAME=VERSION, from the SBOMs in `folder`."""
    found = set()
    for file in folder.glob(f"*.{third_party.SBOM}"):
        sbom = json.loads(file.read_text())
        is_linked = sbom["metadata"]["component"]["type"] == "application"
        for component in (each for each in sbom["components"] if each["type"] == "library"):
            source = {each["name"].rpartition(":Src")[2]: each["value"] for each in component["properties"]}
            epoch, revision = source.get("Epoch"), source.get("Release")
            if is_linked or COPYLEFT.search(component["licenses"][0]["expression"]):
                found.add(f"{source['Name']}={f'{epoch}:' if epoch else ''}{source['Version']}{f'-{revision}' if revision else ''}")
    return found


def download(packages: set[str], target: Path) -> None:
    """apt checks each file against the signed index."""
    missing = set(packages)
    for suite in SUITES:
        with debian_archive.apt_of(project.HOST_ARCH, suite, sources=True) as apt:
            for package in sorted(missing):
                name, _, version = package.partition("=")
                if f"\nVersion: {version}\n" in apt.run("apt-cache", "showsrc", "--only-source", name):
                    print(f"  source of {name} {version}", file=sys.stderr, flush=True)
                    apt.run("apt-get", "source", "-qq", "--download-only", "--only-source", package, cwd=target)
                    missing.remove(package)
        if not missing:
            return
    raise ArchiveError(f"Debian's archive has no source of {', '.join(sorted(missing))}")


def write(folder: Path, epoch: int) -> None:
    """Debian's files go into one archive, because hosts of releases change the `~` in their names."""
    name = f"tripod-{project.version()}"
    debian_archive.run(["git", "-C", project.ROOT, "archive", f"--prefix={name}/", "-o", folder / f"{name}-source.tar.gz", "HEAD"])
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch, tarfile.open(folder / f"{name}-debian-sources.tar", "w") as archive:
        download(source_packages(folder), Path(scratch))
        for file in sorted(Path(scratch).iterdir()):
            entry = tarfile.TarInfo(f"{name}-debian-sources/{file.name}")
            entry.size, entry.mtime = file.stat().st_size, epoch
            with file.open("rb") as content:
                archive.addfile(entry, content)
