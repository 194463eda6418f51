"""Random commands on a cluster and its restored copy, with the wrong folder or boards, interrupted, or two at once.

TRIPOD_STEPS and TRIPOD_SEED choose a longer or another sequence."""

import os
import random
import signal
import time

import drills
from managed_lab import Place, files_of, operator_of_copy, restore_copy

STEPS, SEED = int(os.environ.get("TRIPOD_STEPS", 8)), int(os.environ.get("TRIPOD_SEED", 1))
PLACE, CLUSTER, LONG, SECONDS_MAX = Place(6), False, True, 480 + 60 * STEPS


class Sequence:
    def __init__(self, lab):
        self.lab, self.random, copy = lab, random.Random(SEED), operator_of_copy(lab)
        self.sides = [(lab, lab.boards[:3]), (copy, copy.boards)]

    def command(self, own):
        board = f"board-{self.random.randint(1, 3)}"
        is_rotating = (own.home / "pki/next-ca.crt").exists()  # no board can join then
        rotation = ("certs", "rotate", *(["--finish"] if is_rotating else []), "--yes")
        backup = ("backup", self.lab.folder / f"{own.home.name}.backup", "--yes")
        restore = ("restore", backup[1], "--dir", own.home, "--yes")
        words = self.random.choice([
            ("config", "set", f"alerts.patience={self.random.randint(61, 999)}s", "--board", board),
            ("config", "set", f"alerts.patience={self.random.randint(61, 999)}s"),
            ("certs", "renew", board), rotation, rotation if is_rotating else ("board", "replace", board, "--yes"), backup, restore])
        if words is restore:
            own.tripod(*backup)
        return words

    def plain(self, own, _other, words):
        own.tripod(*words)

    def with_wrong_folder(self, own, other, words):
        self.must_refuse(own, *words, *(("--boards", other.address(1)) if words[0] == "config" else ("--dir", other.home)))

    def with_wrong_boards(self, own, other, words):
        for each in (words, ("board", "reset", "board-1", "--force", "--yes"), ("board", "remove", "board-2"), ("shutdown", "--all", "--yes")):
            self.must_refuse(own, *each, "--boards", ",".join(map(other.address, (1, 2, 3))))

    def with_a_mistake(self, own, _other, _words):
        self.must_refuse(own, *self.random.choice([
            ("config", "set", "alerts.patience=soon"), ("certs", "renew", "board-9"), ("board", "replace", "board-9", "--yes"),
            ("config", "set", "etcd.quota-backend-bytes=8"), ("certs", "rotate")]))

    def interrupted(self, own, _other, words):
        with own.background(*words) as command:
            time.sleep(self.random.uniform(0, 3))  # the moment is the input
            command.child.send_signal(self.random.choice([signal.SIGINT, signal.SIGKILL]))
            if command.child.wait() == 0:
                return
        own.tripod(*words)

    def twice_at_once(self, own, _other, words):
        with own.background("config", "set", f"alerts.patience={self.random.randint(61, 999)}s") as second:
            own.tripod(*words)
            # It may have begun with a certificate that the rotation has ended since, or with the id from before the restore.
            assert second.child.wait(own.timeout) == 0 or {"--finish", "restore"} & set(words), second.lines

    def must_refuse(self, own, *words):
        before = [files_of(side.home, machines) for side, machines in self.sides]
        done = own.tripod(*words, check=False)
        assert done.code == 1, done
        assert [files_of(side.home, machines) for side, machines in self.sides] == before, done

    def step(self, number):
        (own, machines), (other, other_machines) = self.random.sample(self.sides, 2)
        ways = [self.with_wrong_folder, self.interrupted, self.with_wrong_boards, self.twice_at_once, self.with_a_mistake, self.plain]
        way, words = ways[number] if number < len(ways) else self.random.choice(ways), self.command(own)
        print(f"    {number}: {own.home.name} {way.__name__}: {' '.join(map(str, words))}", flush=True)
        before = files_of(other.home, other_machines)
        way(own, other, words)
        assert files_of(other.home, other_machines) == before
        own.check_data()
        other.check_data()
        for name in ("ca.key", "etcd-ca.key"):
            assert {(each.data / "pki" / name).read_text() for each in machines} == {(own.home / "pki" / name).read_text()}, name


def test_no_command_changes_the_other_cluster_or_loses_a_key(t):
    lab = t.cluster
    drills.adopt(lab, "--no-pods")
    lab.tripod("backup", t.folder / "lab.backup")
    lab.insert_blank(4, 5, 6)
    lab.wait_discovered(3)
    restore_copy(lab, t.folder / "lab.backup", "--virtual-ip", f"{lab.subnet}.11")
    sequence = Sequence(lab)
    for number in range(STEPS):
        sequence.step(number)
