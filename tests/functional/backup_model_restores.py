"""The part of backup_model.py with pods: restores and undos that are interrupted, beside pods that start at any moment, on a worker whose
disk is nearly full. No byte outside the plan may change, and no other pod may be evicted. TRIPOD_SEED and TRIPOD_ROUNDS are as there."""

import contextlib
import os
import random
import shutil
import signal
import threading
import time
from pathlib import Path

from claim_folders import describe
from harness import run
from pod_machines import Place

SEED, ROUNDS = int(os.environ.get("TRIPOD_SEED", "1")), int(os.environ.get("TRIPOD_ROUNDS", "1"))
PLACE, CLUSTER, LONG, SECONDS_MAX = Place(2), False, True, 400 * ROUNDS
CLAIMS, DISK_BYTES, DATA_BYTES = ("notes", "photos"), 1500 << 20, 24 << 20
RESERVED_PERCENT = 12  # the kubelet evicts below 10


class Model:
    def __init__(self, lab):
        self.lab, self.random, self.saved = lab, random.Random(SEED), {}
        self.ballast, self.is_disk_full = lab.node.data / "ballast", False

    def start(self):
        lab, disk = self.lab, self.lab.folder / "disk.img"
        lab.node.kill()
        run(["truncate", "-s", DISK_BYTES, disk])
        run(["mkfs.ext4", "-qm0", disk])
        run(["mount", "-o", "loop", disk, lab.node.data])
        lab.insert_blank(lab.node.number)
        lab.start()
        lab.start_application("bystander", script="head -c 2000000 /dev/urandom >/tmp/file; exec sleep 1d")
        for claim in CLAIMS:
            lab.start_application(claim, [claim])
        self.folders, self.bystander = {claim: lab.folder_of(claim) for claim in CLAIMS}, self.pods("bystander")
        for claim in CLAIMS:
            (self.folders[claim] / "bulk").write_bytes(os.urandom(DATA_BYTES))
        self.back_up()

    def pods(self, name):
        return {each["metadata"]["uid"]: each["status"]["phase"]
                for each in self.lab.kubectl("get", "pods", f"-l=app={name}", "-o=json").json()["items"]}

    def write(self, claim):
        self.lab.shell(f"deploy/{claim}", f"echo {self.random.getrandbits(32)} >>/{claim}/data")

    def back_up(self):
        for claim in CLAIMS:
            self.write(claim)
        self.lab.back_up()
        self.saved = {claim: describe(folder) for claim, folder in self.folders.items()}

    def listed(self):
        """The replaced data by their id, the newest first."""
        return {each["id"]: each for each in self.lab.tripod("volume", "list", "-o=json").json().get("replacedData", [])}

    def files_of(self, replaced):
        return describe(self.lab.node.root / replaced["path"][1:])

    def leave_room(self, spare_bytes):
        self.ballast.unlink(missing_ok=True)
        disk = shutil.disk_usage(self.ballast.parent)
        run(["fallocate", "-l", disk.free - disk.total * RESERVED_PERCENT // 100 - spare_bytes, self.ballast])
        self.is_disk_full = True

    def wait_for_jobs(self):
        def jobs():
            for process in Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):
                    if b"backup-job" in (process / "cmdline").read_bytes() and (process / "root").samefile(self.lab.node.root):
                        yield process
        self.lab.until("the board has no job", lambda: not list(jobs()))

    def attempt(self, words, claim, wanted, disturb=None):
        """Runs a command that should give the claim the files `wanted`. Returns whether it has."""
        self.write(claim)
        before = {each: describe(folder) for each, folder in self.folders.items()}
        kept = [self.files_of(each) for each in self.listed().values()]
        with self.lab.background("volume", *words, f"default/{claim}", "--yes") as command:
            if disturb:
                disturb(command)
            code = command.child.wait(self.lab.timeout)
        at_exit = describe(self.folders[claim])
        self.wait_for_jobs()
        after = {each: describe(folder) for each, folder in self.folders.items()}
        is_replaced, now_kept = after[claim] == wanted, [self.files_of(each) for each in self.listed().values()]
        print(f"         {words[0]} {claim}: exit code {code}, {'replaced' if is_replaced else 'unchanged'}, {len(now_kept)} kept", flush=True)
        if code != 0:
            print("           " + " ".join(command.lines[-2:]), flush=True)
        assert after == before | ({claim: wanted} if is_replaced else {}), ("bytes outside the plan have changed", command.lines)
        assert is_replaced or code != 0, ("it has reported a success", command.lines)
        assert not is_replaced or not any("run it again" in line for line in command.lines), ("it advises a repetition", command.lines)
        assert at_exit == after[claim] or code == -signal.SIGKILL, ("the files have changed after the command's end", command.lines)
        assert before[claim] in [after[claim], *now_kept], ("the replaced files are not listed", command.lines)
        lost = [each for each in kept if each not in [after[claim], *now_kept]]
        assert not lost or self.is_disk_full, ("replaced files have gone without need", command.lines)
        self.ballast.unlink(missing_ok=True)
        self.is_disk_full = False
        if code == -signal.SIGKILL:  # the hold would last two minutes
            self.lab.kubectl("annotate", f"pvc/{claim}", "tripod.dev/held-until-")
        self.lab.wait_application(claim)
        assert self.lab.shell(f"deploy/{claim}", f"cat /{claim}/data") == (self.folders[claim] / "data").read_text().strip()
        assert self.pods("bystander") == self.bystander, "another pod was evicted"
        assert not self.lab.kubectl("get", "events", "--field-selector=reason=Evicted", "-o=name").out
        return is_replaced

    def restore_with(self, disturb=None, *flags):
        claim = self.random.choice(CLAIMS)
        return self.attempt(["restore", *(flags or ["--stop-pods"])], claim, self.saved[claim], disturb and (lambda command: disturb(command, claim)))

    def at_the_download(self, action):
        """Returns a disturbance that runs `action` while the repository holds back the first large pack."""
        def disturb(command, claim):
            reached, released = threading.Event(), threading.Event()

            def hold(method, path):
                if method == "GET" and len(self.lab.store.files.get(path, b"")) > 1 << 20:
                    reached.set()
                    released.wait(self.lab.timeout)
            self.lab.store.on_request = hold
            try:
                assert reached.wait(self.lab.timeout), command.lines
                action(command, claim)
            finally:
                released.set()
                self.lab.store.on_request = lambda *_: None
        return disturb

    def signal_at_random(self, command, _claim=None):
        time.sleep(self.random.uniform(0, 2.5))
        command.child.send_signal(self.random.choice([signal.SIGINT, signal.SIGTERM]))

    def restore(self):
        assert self.restore_with()

    def interrupt_a_download(self):
        def interrupt(command, _claim):
            command.child.send_signal(signal.SIGINT)
            time.sleep(0.5)
        assert not self.restore_with(self.at_the_download(interrupt))

    def kill_during_a_download(self):
        assert not self.restore_with(self.at_the_download(lambda command, _claim: command.child.kill()))

    def interrupt_a_restore(self):
        self.restore_with(self.signal_at_random)

    def start_a_pod_during_a_restore(self):
        claim = self.random.choice(CLAIMS)

        def start(_command):
            time.sleep(self.random.uniform(0, 1.5))
            self.lab.kubectl("scale", f"deploy/{claim}", "--replicas=0")
            self.lab.kubectl("scale", f"deploy/{claim}", "--replicas=1")
        self.attempt(["restore", "--stop-pods"], claim, self.saved[claim], start)

    def restore_onto_a_nearly_full_disk(self, spare_bytes=None):
        spare_bytes = spare_bytes or self.random.choice([DATA_BYTES // 2, DATA_BYTES + (8 << 20)])
        room_bytes = spare_bytes + sum(each["bytes"] for each in self.listed().values())
        self.leave_room(spare_bytes)
        assert self.restore_with() == (room_bytes > DATA_BYTES)

    def fill_the_disk_during_a_download(self):
        self.restore_with(self.at_the_download(lambda *_: self.leave_room(-(4 << 20))))

    def refuse_without_room(self):
        """While there are no replaced data that could give way."""
        assert not self.listed()
        self.leave_room(DATA_BYTES // 2)
        plan = self.lab.tripod("volume", "restore", "default/notes", "--stop-pods", "--dry-run", check=False)
        assert plan.code != 0 and "room" in plan.err, plan
        self.restore_onto_a_nearly_full_disk(DATA_BYTES // 2)

    def undo_with(self, disturb=None):
        if not self.listed():
            self.restore()
        replaced = self.random.choice(list(self.listed().values()))
        return self.attempt(["undo", "--stop-pods", f"--id={replaced['id']}"], replaced["claim"].removeprefix("default/"), self.files_of(replaced),
                            disturb)

    def undo(self):
        assert self.undo_with()

    def interrupt_an_undo(self):
        self.undo_with(self.signal_at_random)

    def replaced_data_give_way_to_pods(self):
        for _ in range(3):
            self.restore()
        count = len(self.listed())
        self.leave_room(-DISK_BYTES * 3 // 100)
        self.lab.until("replaced data give way", lambda: len(self.listed()) < count)
        self.ballast.unlink()
        self.is_disk_full = False
        self.undo()

    def round(self):
        steps = [self.back_up, self.restore, self.interrupt_a_download, self.kill_during_a_download, self.interrupt_a_restore,
                 self.start_a_pod_during_a_restore, self.restore_onto_a_nearly_full_disk, self.fill_the_disk_during_a_download, self.undo,
                 self.interrupt_an_undo, self.replaced_data_give_way_to_pods]
        self.random.shuffle(steps)
        for step in steps:
            print(f"         seed {SEED}, {step.__name__}", flush=True)
            step()


def test_no_byte_outside_the_plan_changes(t):
    model = Model(t.cluster)
    model.start()
    model.refuse_without_room()
    for _ in range(ROUNDS):
        model.round()
