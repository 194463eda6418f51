"""A local-path claim is saved as of one moment, and its pods are paused only within bounds. The tests build on each other."""

import contextlib
import os
import signal
import stat
import struct
import time
from pathlib import Path

import claim_folders
from harness import DEBIAN_PYTHON, wait_for
from pod_machines import Place

PLACE, CLUSTER, SECONDS_MAX = Place(), False, 180
# It counts at the beginning and the end of two files, through mappings only. At any moment, the counters descend by at most 1.
WRITER = """
import itertools, mmap, os, signal, time
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
maps = []
for name in "ab":
    with open(f"/data/{name}", "w+b") as file:
        file.write(os.urandom(4096) * 2048)
        maps.append(memoryview(mmap.mmap(file.fileno(), 0)).cast("Q"))
for count in itertools.count():
    maps[0][0] = maps[0][-1] = maps[1][0] = maps[1][-1] = count
    if count == 0:
        open("/data/ready", "w").close()
    time.sleep(0.001)
"""


def counters(folder):
    return [int.from_bytes(data[at], "little") for data in ((folder / name).read_bytes() for name in "ab") for at in (slice(8), slice(-8, None))]


def restored(lab, claim):
    """By plain restic, from the newest snapshot, which must count as consistent."""
    snapshot, target = lab.snapshots(claim)[-1], lab.folder / f"restored-{next(lab.numbers)}"
    assert "inconsistent" not in snapshot["tags"], lab.status()["problems"]
    lab.restic("restore", f"{snapshot['id']}:/run/tripod-claims/default", "--target", target)
    return target / claim


def frozen_containers(lab):
    files = [*lab.group_files("kubepods/**/freezer.state"), *lab.group_files("kubepods/**/cgroup.freeze")]
    return sum(file.read_text().strip() not in ("THAWED", "0") for file in files)


def parent_of(pid):
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])


@contextlib.contextmanager
def held_pause(lab, bound, awaits_backup=True):
    """Stops the claim's job with SIGSTOP during its pause. Yields the ids of the job and its watchdog."""
    lab.kubectl("annotate", "--overwrite", "pvc/busy", f"tripod.dev/backup-pause={bound}")
    group = lab.group_files("tripod-backup")[0].with_name("tripod-backup-pause")
    group.mkdir(exist_ok=True)
    members = group / "cgroup.procs"
    for _ in range(20):  # a pause may be too short to be caught
        with lab.background("backup", "--now") as command:
            while len(pids := sorted(map(int, members.read_text().split()))) < 2 and command.child.poll() is None:
                time.sleep(0.001)
            if len(pids) < 2:
                continue
            os.kill(pids[0], signal.SIGSTOP)
            time.sleep(0.1)  # for a pause that was just beginning or ending
            try:
                if is_caught := frozen_containers(lab) > 0:
                    yield pids
            finally:
                if str(pids[0]) in members.read_text().split():
                    os.kill(pids[0], signal.SIGCONT)
            if is_caught and not awaits_backup:
                return
            command.child.wait(lab.timeout)
            if is_caught:
                return
    raise AssertionError("no backup has paused the pods")


def wait_thawed(lab):
    wait_for("no container is frozen", lambda: frozen_containers(lab) == 0, 20)


def test_a_file_that_changes_during_the_upload_leaves_no_torn_snapshot(t):
    def describe(top):
        return claim_folders.describe(top), {
            path.name: (path.lstat().st_rdev, {name: os.getxattr(path, name, follow_symlinks=False)
                                               for name in os.listxattr(path, follow_symlinks=False)})
            for path in top.rglob("*")}
    lab = t.cluster
    lab.start()
    folder = claim_folders.add_claim(lab, "files", lab.node)
    claim_folders.fill(folder)
    os.mknod(folder / "device", stat.S_IFCHR, os.makedev(240, 300))
    acl = struct.pack("<I" + 5 * "HHi", 2, 1, 6, -1, 2, 4, 1234, 4, 4, -1, 16, 4, -1, 32, 0, -1)
    for name, value in {"user.empty": b"", "system.posix_acl_access": acl, "security.capability": struct.pack("<5I", 2 << 24, 1, 0, 0, 0)}.items():
        os.setxattr(folder / "note", name, value)
    large = folder / "large"
    large.write_bytes(os.urandom(100 << 20))  # more than restic reads ahead of its uploads
    lab.store.modes = {"stalls", "append-only"}
    with lab.background("backup", "--now") as command:
        assert lab.store.stalled.wait(lab.timeout)
        large.write_text("changed")
        (folder / "a b").rename(folder / "moved")
        lab.store.modes = {"append-only"}
        assert command.child.wait(lab.timeout) == 0, command.lines
    assert describe(restored(lab, "files")) == describe(folder)
    draft, final = lab.snapshots("files")
    assert set(draft["tags"]) & set(final["tags"]) == {"tripod", "volume=pvc-files"} and final["parent"] == draft["id"]
    lab.store.modes = set()


def test_pods_that_write_through_mappings_are_saved_as_of_one_moment(t):
    lab = t.cluster
    probe = {"periodSeconds": 1, "failureThreshold": 1, "timeoutSeconds": 2, "exec": {"command": ["/bin/true"]}}
    folder = lab.start_pod("whole", "busy", [DEBIAN_PYTHON, "-c", WRITER], container={"livenessProbe": probe})
    lab.start_pod("part", "busy", [DEBIAN_PYTHON, "-c", WRITER], {"subPath": "part"})
    lab.start_pod("reader", "busy", ["sleep", "1d"], {"readOnly": True})
    lab.start_pod("idle", "files", ["sh", "-c", "exec sleep 1d >>/data/open"])
    lab.until("all have started", lambda: len([*lab.node.data.glob("volumes/**/ready"), *lab.node.data.glob("volumes/**/open")]) == 3)
    before = {part: min(counters(folder / part)) for part in (".", "part")}
    assert lab.back_up()["files"] == 0
    copy = restored(lab, "busy")
    for part, least in before.items():
        found = counters(copy / part)
        assert found == sorted(found, reverse=True) and least <= found[-1] >= found[0] - 1, found
    assert not any("inconsistent" in each["tags"] for each in lab.snapshots("files")), "the draft is gone, too"
    lab.kubectl("annotate", "pvc/files", "tripod.dev/backup=false")


def test_a_pause_ends_at_its_bound_and_fails_no_probe(t):
    lab = t.cluster
    with held_pause(lab, "3500ms"):
        assert frozen_containers(lab) == 2
        assert lab.kubectl("exec", "whole", "--", "echo", "thawed").out == "thawed\n"
        wait_thawed(lab)
    assert "Unhealthy" not in [each["reason"] for each in lab.kubectl("get", "events", "-o=json").json()["items"]]
    assert "inconsistent" in lab.snapshots("busy")[-1]["tags"]


def test_the_server_thaws_what_a_killed_job_and_watchdog_have_left(t):
    with held_pause(t.cluster, "10m") as (job, watchdog):
        os.kill(watchdog, signal.SIGKILL)
        os.kill(job, signal.SIGKILL)
        wait_thawed(t.cluster)


def test_a_deleted_pod_ends_the_pause(t):
    with held_pause(t.cluster, "5m"):
        t.cluster.kubectl("delete", "pod/part", "--timeout=20s")
        wait_thawed(t.cluster)
    found = counters(restored(t.cluster, "busy"))
    assert max(found) - min(found) <= 1, found


def test_a_killed_supervisor_ends_the_pause(t):
    with held_pause(t.cluster, "10m", awaits_backup=False) as (job, _):
        os.kill(parent_of(job), signal.SIGKILL)
        wait_thawed(t.cluster)
