"""Kills of the server, of the keeper of containers, of crun and of "the power", at random moments while pods start, end and are deleted.
No container is lost or doubled, and nothing is left. Each program notes in a folder of the machine that it has begun.

"The power" ends all processes and takes away mounts, control groups and /run; what was written to the disk stays.
TRIPOD_POD_KILLS=1000 makes it long, TRIPOD_SEED=N repeats the choices."""

import collections
import contextlib
import os
import random
import signal
import time
from pathlib import Path

from harness import tripod_cluster
from pod_lab import IMAGE, fresh_namespace, pod
from small_machine import SmallBoards, group_folders, processes_of_pods, remove_groups

KILLS = int(os.environ.get("TRIPOD_POD_KILLS", 12))
SEED = int(os.environ.get("TRIPOD_SEED", random.randrange(1 << 32)))
PLACE = SmallBoards(1)
SECONDS_MAX = 240 + 10 * KILLS
PATIENCE = 90
JOB_CODE = 7


def processes():
    """(pid, parent, words of the command) of all."""
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as stat, open(f"/proc/{name}/cmdline", "rb") as line:
            yield int(name), int(stat.read().rpartition(b")")[2].split()[1]), line.read().decode(errors="replace").split("\0")


class Node:
    def __init__(self, t):
        self.t, self.board, self.api, self.random = t, t.cluster.board(1), t.api(1), random.Random(SEED)
        self.name_space = fresh_namespace(t)
        self.pods = f"/api/v1/namespaces/{self.name_space}/pods"
        self.run_folder = tripod_cluster.run_folder_of(self.board)
        self.notes = t.folder / "notes"
        self.notes.mkdir()
        self.kills = collections.Counter()
        self.born = {}  # the kills that there had been, by pod
        self.ids = set()  # of all containers that were seen
        self.codes_lost = 0
        t.kubectl("create", "configmap", "settings", "-n", self.name_space, "--from-literal=a=b")

    # Pods

    def create(self, name, job):
        note = f"echo >> /notes/{name}"
        mounts = [{"name": "notes", "mountPath": "/notes"}, {"name": "memory", "mountPath": "/memory"},
                  {"name": "settings", "mountPath": "/a", "subPath": "a"}]
        command = (f"{note}; sleep {self.random.uniform(0, 0.1):.3f}; exit {JOB_CODE}" if job else
                   f"trap exit TERM; {note}; sleep 100000 & wait")
        first = [] if job or self.random.random() < 0.5 else [{"name": "first", "image": IMAGE, "command": ["true"]}]
        self.born[name] = self.kills.copy()
        self.api.must("POST", self.pods, pod(
            name, command, nodeName=self.board.name, restartPolicy="Never" if job else "Always", initContainers=first,
            container={"volumeMounts": mounts, "env": [{"name": "POD", "value": name}]},
            volumes=[{"name": "notes", "hostPath": {"path": str(self.notes)}}, {"name": "memory", "emptyDir": {"medium": "Memory"}},
                     {"name": "settings", "configMap": {"name": "settings"}}]))

    def delete(self, name):
        del self.born[name]
        self.api.must("DELETE", f"{self.pods}/{name}", {"gracePeriodSeconds": self.random.choice([0, 3])})

    def beginnings(self, name):
        return len((self.notes / name).read_text()) if (self.notes / name).exists() else 0

    def sleepers(self):
        """How many programs of each pod run now."""
        found = collections.Counter()
        for pid in processes_of_pods(self.board):
            with contextlib.suppress(OSError):
                if Path(f"/proc/{pid}/cmdline").read_bytes() == b"sleep\x00100000\x00":
                    found.update(v[4:] for v in Path(f"/proc/{pid}/environ").read_text().split("\0") if v.startswith("POD="))
        return found

    def check(self, name):
        since = self.kills - self.born[name]

        def settled():
            now = self.api.must("GET", f"{self.pods}/{name}")["status"]
            main = now["containerStatuses"][0]
            assert now["phase"] == "Failed" if name.startswith("job") else "running" in main["state"] and self.sleepers()[name], now
            return main
        main = self.t.eventually(f"{name} is as it should be, after {dict(since)} (seed {SEED})", settled, PATIENCE, 0.05)
        seen = f"{name} began {self.beginnings(name)} times, after {dict(since)} (seed {SEED}): {main}"
        assert self.beginnings(name) <= 1 + since["power"] and self.sleepers()[name] <= 1, seen
        if not since["power"]:
            assert self.beginnings(name) == 1 and main["restartCount"] == 0, seen
        if ended := main["state"].get("terminated"):
            # Only its parent is told the exit code of a process.
            lost = ended["reason"] == "ContainerStatusUnknown" and (since["keeper"] or since["power"])
            assert lost or ended["exitCode"] == JOB_CODE, seen
            self.codes_lost += bool(lost) and not since["power"]

    # Kills: each says whether it has hit something.

    def keepers(self):
        return [pid for pid, _, words in processes() if words[1:3] == ["keep-containers", f"{self.run_folder}/containers"]]

    def restart(self):
        self.api.close()
        self.board.start()
        tripod_cluster.wait_for("the board is ready", lambda: self.t.cluster.alive(self.board) and self.board.ready(), PATIENCE, 0.02)
        return True

    def kill_server(self):
        self.board.kill()
        return self.restart()

    def kill_keeper(self):
        return [kill(pid) for pid in self.keepers()]

    def kill_crun(self):
        """Not the copy of it that becomes the container: that is in another pid namespace."""
        parents, own, until = {self.board.pid(), *self.keepers()}, os.readlink("/proc/self/ns/pid"), time.monotonic() + 0.3
        while time.monotonic() < until:
            for pid, parent, words in processes():
                with contextlib.suppress(OSError):
                    if parent in parents and words[0] == "crun" and os.readlink(f"/proc/{pid}/ns/pid") == own:
                        return kill(pid)
        return False

    def kill_power(self):
        self.board.send(signal.SIGSTOP)
        while self.kill_keeper():
            self.board.kill()
        self.board.kill()
        remove_groups(self.board)
        tripod_cluster.end_pods(self.board)
        return self.restart()

    def kill(self, victim):
        time.sleep(self.random.expovariate(1 / 0.04))
        self.ids.update(path.name for path in self.run_folder.glob("containers/*/"))
        self.kills[victim] += bool(getattr(self, f"kill_{victim}")())

    def left(self):
        """What there is of pods."""
        mounts = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
        return [*(m for m in mounts if m.startswith((f"{self.run_folder}/pods/", f"{self.board.data}/"))),
                *self.run_folder.glob("pods/*"), *(p for p in self.run_folder.glob("containers/*") if p.is_dir()),
                *self.board.data.glob("kubelet/pods/*"), *self.board.data.glob("log/*/*"), *processes_of_pods(self.board),
                *(group for root in group_folders(self.board) for group in root.glob("kubepods/**/pod*")),
                *(state for state in Path("/run/crun").glob("*") if state.name in self.ids)]


def kill(pid):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    return True


def test_no_container_is_lost_or_doubled(t):
    node = Node(t)
    node.create("lasting", job=False)
    node.check("lasting")
    assert "tripod-shim\n" in [Path(f"/proc/{pid}/comm").read_text() for pid in node.keepers()]
    # Each victim comes once at least, and the power seldom: after it, less is promised.
    victims, before, number = ["server", "keeper", "crun", "power"], [], 0
    while node.kills.total() < KILLS:
        number += 1
        for name in before:
            node.delete(name)
        before = [f"job-{number}", f"server-{number}"]
        for name in before:
            node.create(name, job=name.startswith("job"))
        for victim in [victims.pop(0)] if victims else node.random.choices(["server", "keeper", "crun", "power"], [3, 3, 4, 1], k=3):
            node.kill(victim)
        for name in [*before, "lasting"]:
            node.check(name)
    for name in list(node.born):
        node.delete(name)

    def nothing_left():
        assert not node.left(), f"{node.left()} (seed {SEED})"
        return not node.api.must("GET", node.pods)["items"]
    t.eventually("nothing is left of the pods", nothing_left, PATIENCE)
    print(f"    {dict(node.kills)} over {2 * number + 1} pods; {node.codes_lost} exit codes were lost with a keeper")


def test_a_new_server_hears_of_the_end_of_an_old_container(t):
    """Also when nothing else makes it look at that pod."""
    board, api = t.cluster.board(1), t.api(1)
    path = "/api/v1/namespaces/default/pods"
    api.must("POST", path, pod("waits", "exec sleep 100000", nodeName=board.name, restartPolicy="Never", automountServiceAccountToken=False))
    t.eventually("it runs", lambda: api.must("GET", f"{path}/waits")["status"]["phase"] == "Running", PATIENCE)
    board.kill()
    board.start()
    t.cluster.wait_ready(PATIENCE)
    t.eventually("the server has the pod", lambda: "waits" in str(api.get(f"/api/v1/nodes/{board.name}/proxy/pods")), PATIENCE)
    for pid in processes_of_pods(board):
        kill(pid)
    t.eventually("it has failed", lambda: api.must("GET", f"{path}/waits")["status"]["phase"] == "Failed", PATIENCE)
