"""A seeded model of claims and their backups, with a member, a worker and a spare machine, whose data are on the disk. All that tripod says
of a claim must be true of its bytes, and no last copy may go. A claim has one file, which only grows, so newer data begin with older ones.
TRIPOD_SEED chooses another sequence, and TRIPOD_ROUNDS a longer one."""

import os
import random
import shlex
import shutil

import claim_folders
import rest_mock
from harness import Skip, peer, run
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place

SEED, ROUNDS = int(os.environ.get("TRIPOD_SEED", "1")), int(os.environ.get("TRIPOD_ROUNDS", "1"))
PLACE, CLUSTER, SECONDS_MAX = Place(3, ("restic", "crun")), False, 600 * ROUNDS
MEMBER, WORKER = "board-1", "board-2"


def content_of(folder):
    """None if the folder is gone."""
    return ((folder / "data").read_text() if (folder / "data").exists() else "") if folder.exists() else None


class Model:
    def __init__(self, lab, store):
        self.lab, self.store, self.random = lab, store, random.Random(SEED)
        self.machines, self.spare = {MEMBER: lab.boards[0], WORKER: lab.boards[1]}, lab.boards[2]
        self.target = f"restic:rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab"
        self.passphrase, self.login = lab.folder / "passphrase", lab.folder / "login"
        self.secrets = ("--passphrase-file", self.passphrase, "--rest-credentials-file", self.login)
        self.claims = {}  # name -> board
        self.backups = {}  # name -> {claim: content, or None if it could not be read}, in the order in which they were made
        self.dumps, self.violations, self.step, self.count = {}, {}, "", 0

    def start(self):
        lab = self.lab
        for machine in lab.boards:
            run(["umount", machine.data])
        if run(["stat", "-f", "-c%T", lab.folder]).out.strip() == "tmpfs":
            raise Skip("TMPDIR is not on a disk")
        allow_kubelets(lab)
        claim_folders.install_restic(lab)
        self.passphrase.write_text(claim_folders.PASSPHRASE)
        self.login.write_text(rest_mock.LOGIN)
        self.spare.erase()
        lab.insert_blank(1, 2)
        lab.wait_discovered(2)
        lab.tripod("adopt", "--dir", lab.home, "--workers", "1", "--yes", f"kubelet.cgroup-root={cgroup_root()}")
        lab.tripod("config", "set", f"backup.target={self.target}", f"backup.passphrase-file=@{self.passphrase}",
                   f"backup.rest-credentials-file=@{self.login}", "backup.retention=1")
        lab.until("the schedule makes a backup", lambda: lab.status()["lastBackup"])
        self.backups = {name: {} for name, _ in self.snapshots()}

    def expect(self, holds, violation):
        if not holds:
            self.violations.setdefault(violation, self.step)

    def restic(self, *words):
        user, password = rest_mock.LOGIN.split(":")
        return run([peer("restic"), "--no-cache", "-r", self.target.removeprefix("restic:"), "-p", self.passphrase, *words],
                   env={"RESTIC_REST_USERNAME": user, "RESTIC_REST_PASSWORD": password}, check=words[0] != "dump")

    def snapshots(self):
        """(backup, claim) -> content, as plain restic reads it. The claim of a state snapshot is None."""
        found = {}
        for each in self.restic("snapshots", "--no-lock", "--json").json():
            claim = each["paths"][0].partition("/run/tripod-claims/default/")[2] or None
            if claim and each["id"] not in self.dumps:
                self.dumps[each["id"]] = self.restic("dump", "--no-lock", each["id"], f"{each['paths'][0]}/data").out
            found |= {(tag, claim): self.dumps.get(each["id"]) for tag in each["tags"] if tag.startswith("tripod-")}
        return found

    def folder(self, claim):
        return claim_folders.folder_of(self.machines[self.claims[claim]], claim)

    def contents(self):
        return {claim: content_of(self.folder(claim)) for claim in self.claims}

    def copies(self):
        return {file.read_text() for machine in self.lab.boards for file in machine.data.glob("volumes/*/*/*/data")}

    def last_saved(self, claim):
        return next((held[claim] for held in reversed(self.backups.values()) if held.get(claim)), None)

    def any_with_data(self):
        return self.random.choice([claim for claim, content in sorted(self.contents().items()) if content] or [self.create()])

    def read_claims(self):
        volumes = self.lab.until("the API answers", lambda: self.lab.kubectl("get", "--raw=/api/v1/persistentvolumes")).json()["items"]
        self.claims = {spec["claimRef"]["name"]: spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"][0]
                       for spec in (each["spec"] for each in volumes)}

    def check(self):
        stored, status, contents = self.snapshots(), self.lab.status(), self.contents()
        for claim in {claim for held in self.backups.values() for claim, content in held.items() if content}:
            self.expect(any(content == self.last_saved(claim) and (backup, None) in stored for (backup, _), content in stored.items()),
                        f"the last snapshot of {claim} is pruned")
        said = {each["claim"].removeprefix("default/"): each for each in status.get("claims") or []}
        self.expect(said.keys() == contents.keys(), "status does not list the claims")
        for claim in said.keys() & contents.keys():
            data = "unknown" if not self.machines[self.claims[claim]].pid() else "missing" if contents[claim] is None else "present"
            self.expect(said[claim]["data"] == data, f"the data of {claim} are {data}, but status says {said[claim]['data']}")
            is_named = any(each["id"] == "ClaimFolderMissing" and each["subject"].endswith(claim) for each in status["problems"])
            self.expect(is_named == (data == "missing"), f"the data of {claim} are {data}, but the problems say otherwise")
            if good := (said[claim]["backup"] or {}).get("lastGood"):
                self.expect(stored.get((good, claim)) == (self.last_saved(claim) or ""), f"{good} is not the last good backup of {claim}")

    def create(self, board=None):
        self.count += 1
        claim = f"claim-{self.count:03}"
        self.claims[claim] = board or self.random.choice([MEMBER, WORKER])
        (claim_folders.add_claim(self.lab, claim, self.machines[self.claims[claim]], board=self.claims[claim]) / "data").write_text(claim)
        return claim

    def write(self):
        for claim, content in sorted(self.contents().items()):
            if content:
                (self.folder(claim) / "data").write_text(f"{content} {self.random.getrandbits(32)}")

    def delete(self):
        claim = self.any_with_data()
        self.lab.kubectl("delete", f"pvc/{claim}", f"pv/pvc-{claim}")
        shutil.rmtree(self.folder(claim))
        del self.claims[claim]

    def empty(self):
        (self.folder(self.any_with_data()) / "data").unlink()

    def lose_folder(self):
        shutil.rmtree(self.folder(self.any_with_data()))

    def back_up(self):
        held = {claim: content if self.machines[self.claims[claim]].pid() else None for claim, content in self.contents().items()}
        done = self.lab.tripod("backup", "--now", check=False)
        stored = self.snapshots()
        new = [backup for backup, claim in stored if not claim and backup not in self.backups]
        assert len(new) == (0 if self.store.modes else 1), (new, done)
        self.expect((done.code == 0) == (bool(new) and None not in held.values()), f"a backup has the exit code {done.code}")
        for name in new:
            self.backups[name] = held
            self.expect({claim: stored.get((name, claim)) for claim in held} == held, f"{name} differs from the claims")
            emptied = {f"volume default/{claim}" for claim in held if held[claim] == "" and self.last_saved(claim)}
            self.expect({each["subject"] for each in self.lab.status()["problems"] if each["id"] == "ClaimEmptied"} == emptied,
                        f"status does not name exactly {emptied} as emptied")

    def back_up_to_a_full_target(self):
        self.store.modes = {"full"}
        self.back_up()
        self.store.modes = set()

    def back_up_with_a_wrong_clock(self):
        """tripod dates a backup only by its name."""
        self.back_up()
        name, held = self.backups.popitem()
        wrong = f"{name[:16]}{int(name[16:20]) + self.random.choice([-4, 4, 4])}{name[20:]}"
        self.restic("tag", "--tag", name, "--remove", name, "--add", wrong)
        self.backups[wrong] = held
        self.write()
        self.back_up()

    def back_up_without_the_worker(self):
        self.create(WORKER)
        self.machines[WORKER].kill()
        self.write()
        self.back_up()
        self.check()
        self.start_worker()

    def start_worker(self):
        self.machines[WORKER].start()
        self.lab.until("all boards are ready", lambda: [each["state"] for each in self.lab.status()["boards"]] == ["ready"] * 2)

    def restore_a_claim(self):
        self.back_up()
        claim = self.any_with_data()
        self.write()
        if expected := self.last_saved(claim):
            self.lab.tripod("volume", "restore", f"default/{claim}", "--yes", check=False)
            self.expect(self.contents()[claim] == expected, f"volume restore has not given {claim} its last good files")

    def follow_remedies(self):
        for problem in self.lab.status()["problems"]:
            claim = problem["subject"].rpartition("/")[2]
            if problem["id"] in ("ClaimFolderMissing", "ClaimEmptied") and "backup" in problem["remedies"][0]["flags"]:
                self.lab.tripod(*shlex.split(problem["remedies"][0]["text"].partition("tripod ")[2]), "--yes")
                self.read_claims()
                self.expect(self.contents()[claim] == (self.last_saved(claim) or ""), f"the remedy has not given {claim} its last good files")

    def restore(self, machines, home, *flags):
        """Takes the last backup. Returns the commands that it advises for claims with an error or a board that is off."""
        name, held = list(self.backups.items())[-1]
        before = self.copies()
        done = self.lab.tripod("restore", self.target, *self.secrets, "--backup", name, "--dir", home, "--yes", "-o=json", *flags, check=False)
        assert done.out, done
        said = {each["claim"].removeprefix("default/"): each for each in done.json().get("volumes", [])}
        assert said.keys() == held.keys(), done
        for claim, each in said.items():
            found = [content for machine in machines if (content := content_of(claim_folders.folder_of(machine, claim))) is not None]
            if each["outcome"] == "restored":
                self.expect(held[claim] in found, f"{claim} is called restored, but differs from the backup")
            elif each["outcome"] == "kept":
                self.expect(any(content.startswith(held[claim] or "") for content in found), f"{claim} is kept, but has nothing as new as the backup")
            else:
                # A folder that is there is not given up for an empty snapshot.
                is_explained = held[claim] is None or (not held[claim] and found and each["outcome"] == "undecided") or len(machines) > 1
                self.expect(is_explained, f"{claim} has not come back from {self.claims.get(claim)}: {each['message']}")
        self.expect(before <= self.copies(), "a restore has deleted files")
        if home == self.lab.home and len(machines) > 1:
            self.expect(all(claim in done.err for claim in self.claims.keys() - held.keys()), "a rollback has not named a claim that it forgets")
        return [shlex.split(each["fix"])[1:] for each in said.values() if "--if-lost" in each.get("fix", "")]

    def onto_spare(self):
        self.spare.start()
        self.lab.wait_discovered(1)
        return "--address", f"{self.lab.address(self.spare.number)}/24"

    def rehearse(self):
        home = self.lab.folder / "rehearsal"
        self.restore([self.spare], home, *self.onto_spare(), "backup.target=")
        shutil.rmtree(home)
        # A reset leaves the volumes of a Debian machine.
        volumes = self.spare.data / "volumes"
        volumes.mkdir(exist_ok=True)
        volumes.rename(self.spare.root / "volumes")
        self.spare.erase()
        (self.spare.root / "volumes").rename(volumes)

    def follow_advice(self, commands):
        before = self.copies()
        for words in commands:
            self.lab.tripod(*words, "--yes")
        self.expect(before <= self.copies(), "the advice of a restore has deleted files")
        self.read_claims()

    def roll_back_without_the_worker(self):
        self.create(MEMBER)
        self.machines[WORKER].kill()
        advice = self.restore(self.machines.values(), self.lab.home)
        self.start_worker()
        self.follow_advice(advice)

    def lose_all_boards(self):
        for machine in self.machines.values():
            machine.erase()
        advice = self.restore([self.spare], self.lab.home, *self.onto_spare(), "--with", self.lab.address(self.spare.number))
        self.machines[MEMBER], self.spare = self.spare, self.machines[MEMBER]
        self.follow_advice(advice)
        self.machines[WORKER].start()
        self.lab.wait_discovered(1)
        self.lab.tripod("board", "replace", WORKER, "--yes")

    def prepare_for_a_restore(self):
        for board in sorted(self.machines.keys() - {self.claims[claim] for claim, content in self.contents().items() if content}):
            self.create(board)
        self.write()
        self.back_up()
        self.write()

    def round(self):
        """Each kind of step at least once, in an order in which a rehearsal comes before the loss of all boards."""
        steps = [self.create, self.create, self.write, self.delete, self.empty, self.lose_folder, self.lose_folder, self.back_up, self.back_up,
                 self.back_up_to_a_full_target, self.back_up_with_a_wrong_clock, self.back_up_without_the_worker, self.restore_a_claim,
                 self.follow_remedies, self.roll_back_without_the_worker, self.rehearse]
        self.random.shuffle(steps)
        for step in [self.prepare_for_a_restore, *steps, self.lose_all_boards, self.follow_remedies]:
            self.step = step.__name__
            if step in (self.roll_back_without_the_worker, self.rehearse, self.lose_all_boards):
                self.prepare_for_a_restore()
            step()
            self.check()


def test_all_that_tripod_says_of_claims_is_true(t):
    store = rest_mock.Store()
    store.add_quick_repository("/lab")
    t.cleanups.enter_context(rest_mock.serving(f"{t.cluster.subnet}.1", store))
    model = Model(t.cluster, store)
    model.start()
    try:
        for _ in range(ROUNDS):
            model.round()
    finally:
        for violation, step in model.violations.items():
            print(f"         seed {SEED}, {step}: {violation}")
    assert not model.violations
