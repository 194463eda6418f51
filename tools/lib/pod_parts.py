"""What an image carries for pods, as platform/boards/pods.ini names it: crun with its libraries."""

import configparser
import re
from dataclasses import dataclass

import board_config
import board_rows
import debian_archive
import project

FILE = board_rows.BOARDS / "pods.ini"


@dataclass(frozen=True)
class File:
    path: str  # from the root, without the slash
    data: bytes
    mode: int
    origin: str


def row(file=FILE):
    parser = configparser.ConfigParser(interpolation=None, comment_prefixes=("#",))
    parser.read_string(file.read_text(), str(file))
    return board_rows.Row(file, {section: dict(parser[section]) for section in parser.sections()})


def wanted_by(config):
    """Does this tripod.ini give its board the role kubelet?"""
    roles = board_config.read(config).get(("node", "roles"), "")
    return "kubelet" in [role.strip().lower() for role in roles.split(",")]


def links_of(program):
    """(the path of its loader or None, the names of the libraries that it needs)"""
    text = debian_archive.run([project.llvm("llvm-readelf"), "--program-headers", "--dynamic-table", program])
    loader = re.search(r"program interpreter: /(\S+)\]", text)
    return loader and loader[1], re.findall(r"\(NEEDED\)\s+Shared library: \[(\S+)\]", text)


def find(packages, pattern, wanted_by):
    for package in packages:
        if found := sorted(package.folder.glob(pattern)):
            return found[0], package
    raise debian_archive.ArchiveError(f"{wanted_by} needs {pattern}, which is in none of the packages "
                                      f"{', '.join(p.name for p in packages)}")


def with_libraries(packages, programs):
    """[File] of these programs, their loader and every library that they need, at the places where the loader looks."""
    files = {}

    def add(pattern, wanted_by, path=None):
        source, package = find(packages, pattern, wanted_by)
        path = path or source.relative_to(package.folder).as_posix()
        if path in files:
            return
        files[path] = File(path, source.read_bytes(), 0o755, f"{package.name} {package.version}")
        loader, libraries = links_of(source)
        if loader:
            add(f"usr/{loader}", path, loader)
        for name in libraries:
            if not name.startswith("ld-linux"):  # the loader is there already
                add(f"usr/lib/*-linux-*/**/{name}", path)

    for program in programs:
        add(program, "the image")
    return [files[path] for path in sorted(files)]


def fetch(arch: str, renew: bool = False) -> list[debian_archive.Package]:
    parts = row()
    return debian_archive.fetch_all(arch, parts.text("programs", "suite"), "main", parts.words("programs", "packages"), renew)


def files(arch, renew=False):
    """[File] for the image."""
    return with_libraries(fetch(arch, renew), row().words("programs", "programs"))
