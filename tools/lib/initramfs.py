"""The initramfs of a board: a cpio archive (the kernel's "newc" format) with the binary as /init, and the modules that reach the boot
slot, in the order to load them. Same inputs, same bytes."""

import stat
from pathlib import PurePosixPath

MOUNT_POINTS = ("boot", "boot-b", "dev", "etc", "proc", "run", "sys", "tmp", "usr", "var", "var/lib", "var/lib/tripod")


class Archive:
    """Entries of a cpio archive; each belongs to root and has the same time."""

    def __init__(self, epoch):
        self.epoch, self.parts, self.count = epoch, [], 0

    def add(self, name, mode, data=b""):
        self.count += 1
        header = [self.count, mode, 0, 0, 2 if stat.S_ISDIR(mode) else 1, self.epoch, len(data), 0, 0, 0, 0,
                  len(name.encode()) + 1, 0]
        self.append(b"070701" + b"".join(b"%08x" % n for n in header) + name.encode() + b"\0")
        self.append(data)

    def append(self, data):
        self.parts.append(data + b"\0" * (-len(data) % 4))

    def directory(self, name):
        self.add(name, stat.S_IFDIR | 0o755)

    def file(self, name, data, mode=0o644):
        self.add(name, stat.S_IFREG | mode, data)

    def bytes(self):
        self.add("TRAILER!!!", 0)
        data = b"".join(self.parts)
        return data + b"\0" * (-len(data) % 512)


def module_files(folder, modules):
    """[(path, bytes, mode)]; process 1 loads a folder's modules in the order of their names."""
    return [(f"{folder}/{n:03}-{name}.ko", data, 0o644) for n, (name, data) in enumerate(modules, 1)]


def build(files, epoch, links=None):
    """The archive's bytes. `files`: [(path, bytes, mode)]; `links`: path -> target."""
    archive = Archive(epoch)
    above = {str(folder) for path, _, _ in files for folder in PurePosixPath(path).parents} - {"."}
    for name in sorted({*MOUNT_POINTS, *above}):
        archive.directory(name)
    for path, data, mode in files:
        archive.file(path, data, mode)
    for path, target in (links or {}).items():
        archive.add(path, stat.S_IFLNK | 0o777, target.encode())
    return archive.bytes()
