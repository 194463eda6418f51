"""The modules of one of Debian's kernels, as depmod indexes them."""

import fnmatch
import lzma
import shutil
import tempfile
from collections.abc import Iterable
from pathlib import Path

import debian_archive
from debian_archive import ArchiveError, Package


def name_of(path: str) -> str:
    """A module's name as the kernel knows it."""
    return Path(path).name.partition(".ko")[0].replace("-", "_")


def is_selected(path: str, patterns: list[str]) -> bool:
    """The last pattern that matches decides; one that begins with ! leaves out."""
    return not next((each for each in reversed(patterns) if fnmatch.fnmatchcase(path, each.lstrip("!"))), "!").startswith("!")


class Modules:
    def __init__(self, packages: list[Package]) -> None:
        self.package, tree = next((each, found) for each in packages for found in each.folder.glob("usr/lib/modules/*/kernel"))
        self.folder: Path = tree.parent
        self.release: str = self.folder.name
        self.index: Path = debian_archive.BOARDS / f"depmod_{self.package.folder.name}"
        with debian_archive.locked("depmod"):
            if not self.index.exists():
                self.run_depmod(packages)
        self.builtin = {name_of(path) for path, in self.table("builtin")}
        self.paths = {name_of(path): path.rstrip(":") for path, *_ in self.table("dep")}
        self.needs = {name_of(path): [name_of(each) for each in needed] for path, *needed in self.table("dep")}
        for _, name, *words in self.table("softdep"):
            before = words[:words.index("post:")] if "post:" in words else words
            self.needs[name] += [each for each in map(name_of, before) if each in self.paths]

    def run_depmod(self, packages: list[Package]) -> None:
        with tempfile.TemporaryDirectory(dir=debian_archive.BOARDS) as root:
            folder = Path(root, "lib/modules", self.release)
            folder.mkdir(parents=True)
            Path(root, "usr").symlink_to(".")  # where newer versions of depmod look
            (folder / "kernel").symlink_to(self.folder / "kernel")
            for package in packages:
                for file in package.folder.glob("usr/lib/modules/*/modules.*"):
                    shutil.copy(file, folder)
            debian_archive.run(["/sbin/depmod", "--config", "/dev/null", "--basedir", root, self.release])
            (folder / "kernel").unlink()
            folder.rename(self.index)

    def table(self, name: str) -> list[list[str]]:
        return [line.split() for line in (self.index / f"modules.{name}").read_text().splitlines() if not line.startswith("#")]

    def matching(self, patterns: list[str]) -> list[str]:
        return [name for name, path in self.paths.items() if is_selected(path.removeprefix("kernel/"), patterns)]

    def load_order(self, wanted: Iterable[str]) -> list[str]:
        """These modules, each after those that it needs, without what is built in."""
        seen, order = set(self.builtin), []

        def visit(name: str) -> None:
            if name in seen:
                return
            if name not in self.paths:
                raise ArchiveError(f"Linux {self.release} has no module {name}")
            seen.add(name)
            for needed in self.needs[name]:
                visit(needed)
            order.append(name)

        for name in wanted:
            visit(name_of(name))
        return order

    def uncompressed(self, name: str) -> bytes:
        data = (self.folder / self.paths[name]).read_bytes()
        return lzma.decompress(data) if self.paths[name].endswith(".xz") else data
