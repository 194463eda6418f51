"""Boards whose pods have little, for stories about pods that take all they get: control groups of their own with a memory limit, logs in
the board's folder, and a small disk. Whatever such pods do, the machine that runs the story keeps its memory, processes and disk.

As a program, `small_machine.py FILE POINT` shows FILE at POINT (FUSE); after SIGUSR1 it is as slow as an SD card."""

import contextlib
import ctypes
import errno
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import time
from pathlib import Path

from harness import run, wait_for
from pod_lab import Boards

GROUPS = Path("/sys/fs/cgroup")
ONE_TREE = (GROUPS / "cgroup.controllers").exists()
PODS_MEMORY_BYTES = 256 << 20
UNWRITTEN_BYTES_MAX = 16 << 20  # vm.dirty_bytes of a board (firmware/appliance/boot/pods.cpp)
CARD_BYTES_PER_SECOND, CARD_SECONDS_PER_WRITE = 10e6, 0.001


def group_folders(board):
    """Where the groups of that board's pods are: one folder for each controller."""
    root = board.changes["kubelet", "cgroup-root"].lstrip("/")
    return [f / root for f in ([GROUPS] if ONE_TREE else GROUPS.iterdir()) if (f / root).is_dir()]


def processes_of_pods(board):
    found = set()
    for root in group_folders(board):
        for folder, _, _ in os.walk(root) if ONE_TREE or root.parent.name == "pids" else []:
            with contextlib.suppress(OSError):
                found.update(map(int, Path(folder, "cgroup.procs").read_text().split()))
    return found


def remove_groups(board):
    """With all processes in them."""
    def gone():
        for pid in processes_of_pods(board):
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        for root in group_folders(board):
            for folder, _, _ in os.walk(root, topdown=False):
                os.rmdir(folder)
        return True
    wait_for("the control groups of pods are removed", gone, 60, 0.02)


def written_bytes(folder):
    """What has reached the disk of that folder, after a sync."""
    run(["sync", "--file-system", folder])
    device = os.stat(folder).st_dev
    return 512 * int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6])


def like_a_card(folder, stack):
    """A loop device takes 128 requests at once and serves them in order; a card takes one, and the kernel lets reads go first. Four are
    the fewest that can be set. And what a board sets for all its disks is set for this one alone, which wants Linux 6.2."""
    device = os.stat(folder).st_dev
    settings = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}")
    for name, before, value in (("queue/scheduler", "none", "mq-deadline"), ("queue/nr_requests", None, 4), ("queue/max_sectors_kb", None, 512),
                                ("bdi/strict_limit", None, 1), ("bdi/max_ratio", None, 100), ("bdi/max_bytes", 0, UNWRITTEN_BYTES_MAX)):
        stack.callback((settings / name).write_text, str((settings / name).read_text() if before is None else before))
        (settings / name).write_text(str(value))


class SmallBoards(Boards):
    """A PLACE. `disk_bytes`: each board has a disk of that size; `card`: it is as slow as an SD card. `cluster.on_device` says whether the
    disks are block devices; they are none where the machine has no loop devices. Their content is in memory."""

    def __init__(self, count, peers=(), disk_bytes=0, card=False):
        super().__init__(count, peers)
        self.disk_bytes, self.card, self.card_servers = disk_bytes, card, []

    @contextlib.contextmanager
    def cluster(self, folder, preset, overrides):
        memory = int(re.search(r"MemTotal: +(\d+)", Path("/proc/meminfo").read_text()).group(1)) << 10
        with contextlib.ExitStack() as stack:
            if self.disk_bytes:
                stack.callback(shutil.rmtree, folder.parent, ignore_errors=True)
            on_device = self.disk_bytes and all([self.mount_disk(folder / f"board-{n + 1}", stack) for n in range(self.count)])
            cluster = stack.enter_context(super().cluster(folder, preset, overrides))
            cluster.on_device = on_device
            for board in cluster.boards:
                board.changes |= {("kubelet", "cgroup-root"): f"/tripod-{os.getpid()}-{board.number}",
                                  ("kubelet", "kube-reserved-memory"): memory - PODS_MEMORY_BYTES,
                                  ("kubelet", "pod-manifest-path"): board.data / "manifests",
                                  ("kubelet", "pod-logs-dir"): board.data / "log/pods"}
                stack.callback(remove_groups, board)
            yield cluster

    def bring_up(self, cluster):
        super().bring_up(cluster)
        for server in self.card_servers:
            server.send_signal(signal.SIGUSR1)

    def mount_disk(self, folder, stack):
        folder.mkdir(parents=True)
        memory = folder.parent.with_name(f"{folder.name}-memory")
        memory.mkdir(exist_ok=True)
        run(["mount", "-t", "tmpfs", "-o", f"size={self.disk_bytes}", "memory", memory])
        stack.callback(run, ["umount", "--lazy", memory], check=False)
        image = memory / "disk"
        with image.open("wb") as file:
            file.truncate(self.disk_bytes)
        made = shutil.which("mke2fs") and run(["mke2fs", "-q", "-t", "ext4", "-b", "4096", "-m", "0", "-E", "lazy_itable_init=0", image])
        if self.card:
            point = folder.parent.with_name(f"{folder.name}-card")
            point.touch()
            self.card_servers.append(subprocess.Popen([sys.executable, __file__, image, point]))
            stack.callback(self.card_servers[-1].wait, 60)
            wait_for("the card is there", lambda: point.stat().st_size, 20)
            stack.callback(run, ["umount", "--lazy", point], check=False)
            image = point
        on_device = bool(made) and run(["mount", "-o", "loop", image, folder], check=False).code == 0
        if on_device and self.card:
            like_a_card(folder, stack)
        if not on_device:
            run(["mount", "-t", "tmpfs", "-o", f"size={self.disk_bytes}", "disk", folder])
        stack.callback(run, ["umount", "--lazy", folder], check=False)
        return on_device


def serve_card(path, point):
    """One request at a time, until it is unmounted. linux/fuse.h has the messages."""
    getattr_, open_, read, write, release, fsync, flush, init, interrupt, destroy = 3, 14, 15, 16, 18, 20, 25, 26, 36, 38
    image, kernel = os.open(path, os.O_RDWR), os.open("/dev/fuse", os.O_RDWR)
    size, slow = os.fstat(image).st_size, []
    signal.signal(signal.SIGUSR1, lambda *_: slow.append(True))
    if ctypes.CDLL(None).mount(b"card", point.encode(), b"fuse", 0, f"fd={kernel},rootmode=100000,user_id=0,group_id=0".encode()):
        sys.exit("mounting the card failed")

    def answer(operation, body):
        if operation in (read, write):
            _, offset, count = struct.unpack_from("=QQI", body)
            if operation == read:
                return os.pread(image, count, offset)
            if slow:
                time.sleep(CARD_SECONDS_PER_WRITE + count / CARD_BYTES_PER_SECOND)
            return struct.pack("=II", os.pwrite(image, body[40:], offset), 0)
        big_writes_and_pages, direct = 1 << 5 | 1 << 22, 1
        return {init: struct.pack("=IIIIHHIIH34x", 7, 31, 0, big_writes_and_pages, 1, 1, 512 << 10, 1, 128),
                getattr_: struct.pack("=Q8xQQQ36xII20x", 3600, 1, size, size // 512, 0o100600, 1),
                open_: struct.pack("=QI4x", 0, direct), release: b"", fsync: b"", flush: b"", destroy: b""}.get(operation)

    with contextlib.suppress(OSError):
        while request := os.read(kernel, 1 << 20):
            _, operation, unique = struct.unpack_from("=IIQ", request)
            if operation != interrupt:
                body = answer(operation, request[40:])
                os.write(kernel, struct.pack("=IiQ", 16 + len(body or b""), -errno.ENOSYS if body is None else 0, unique) + (body or b""))


if __name__ == "__main__":
    serve_card(*sys.argv[1:])
