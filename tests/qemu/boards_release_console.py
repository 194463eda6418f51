"""Four cards of the last release, with a worker, backups and PostgreSQL, are updated in Chromium from that release's own console. The image,
the set-up and the first backup come from the last release, too. The tests build on each other.

On request, because it builds that release from the history first."""

import dataclasses
import os
from pathlib import Path

import browser
import older_release
import postgres
import project
import release_command
import rest_mock
import volume_lab
from adopted_lab import AdoptedLab
from console_client import PASSWORD, PORT, Console
from console_page import PEERS, Owner
from emulated_boards import SEGMENT, SHARED_IP
from harness import ROOT, Skip, peer, run, tripod_cluster
from netlab import why_not

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 3600
OPTIONS = dataclasses.replace(volume_lab.options(), boards=("qemu-q35",) * 4, memory_mib=1024)
URL, REPOSITORY = f"https://{SHARED_IP}:{PORT}/", f"rest:http://{SEGMENT}1:{rest_mock.PORT}/lab"
WRITE_GENERIC = "import image_command, pathlib, sys; image_command.write_generic('qemu-q35', pathlib.Path(sys.argv[1]), compress=False)"


class ReleasedLab(AdoptedLab):
    timeout, is_updated = volume_lab.TIMEOUT, False

    def program(self):
        return tripod_cluster.program("tripod") if self.is_updated else older_release.program("release")

    def write_image(self, image):
        build = run(["git", "-C", ROOT, "log", "-1", "--format=%ct", older_release.COMMIT]).out.strip()
        run(["python3", "-B", "-c", WRITE_GENERIC, image], timeout=TEST_SECONDS_MAX,
            env={"PYTHONPATH": str(older_release.sources() / "tools/lib"), "SOURCE_DATE_EPOCH": build})

    def form_cluster(self):
        return self.adopt(self.cluster.boards, "--workers", "1")

    def tripod(self, *words, **how):
        return run([self.program(), *words], timeout=1500, **how,
                   env={"PATH": f"{Path(peer('restic')).parent}:{os.environ['PATH']}", "KUBECONFIG": str(self.cluster.cards / "admin.conf")})

    def in_notes(self, script):
        """Through a member, because the pod is on the worker."""
        return self.until("the worker's pod answers", lambda: run([
            self.kubectl, "--kubeconfig", self.holders[0].kubeconfig, "--cache-dir", self.cluster.folder / "cache",
            "exec", "notes-0", "--", "sh", "-ec", f"cd /notes; {script}"], timeout=self.timeout, check=False).out.strip())

    def check_release(self, version):
        boards = self.wait_healthy().values()
        assert [each["role"] for each in boards] == ["member"] * 3 + ["worker"]
        assert all(each["version"].startswith(version) for each in boards), boards

    def complete_backups(self):
        return [each["name"] for each in self.tripod("backup", "list", "-o=json").json()["backups"] if each["complete"]]


def lab_of(t):
    return volume_lab.lab_of(t, ReleasedLab, postgres=postgres.image)


def test_the_last_release_runs_a_database_and_makes_backups(t):
    if reason := why_not():
        raise Skip(reason)
    for name in (*PEERS, "restic"):
        peer(name)
    (t.folder / "release").mkdir()
    release_command.add_image("qemu-q35", t.folder / "release")
    release_command.add_checksums(t.folder / "release")
    lab = lab_of(t)
    t.cluster.cleanups.enter_context(rest_mock.serving(f"{SEGMENT}1", rest_mock.Store()))
    lab.client = postgres.start(lab)
    lab.claim("notes", "16Mi", "local-path")
    lab.start_set("notes", lab.pod_spec("exec sleep 1d", ["notes"], board=t.cluster.board(4)))
    lab.in_notes("echo saved | tee file; sync")
    lab.tripod("config", "set", f"backup.target=restic:{REPOSITORY}", f"backup.passphrase-file=@{t.write('passphrase', 'two words')}",
               f"backup.rest-credentials-file=@{t.write('login', rest_mock.LOGIN)}")
    lab.until("the schedule makes a backup", lambda: lab.tripod("status", "-o=json", check=False).json()["lastBackup"], 900)
    lab.tripod("backup", "--now")
    lab.old_backups = lab.complete_backups()
    lab.in_notes("echo changed | tee file; sync")
    lab.tripod("console", "enable", "--password-file", t.write("password", PASSWORD))
    lab.check_release(older_release.VERSION)
    lab.client.check()


def test_the_update_from_the_old_console_loses_no_commit(t):
    lab = lab_of(t)
    before, files = len(lab.client.commits), [file for file in (t.folder / "release").iterdir() if file.suffix in (".xz", ".manifest", "")]
    owner = lab.owner = Owner(t.cluster.cleanups.enter_context(browser.open_page(URL, t.folder)), t.folder, lab.timeout)
    owner.accept_warning()
    owner.type('//input[@type="password"]', PASSWORD + browser.ENTER)
    owner.press("Updates", "Update from files…")
    owner.fill("Files of the release", "\n".join(map(str, files)))
    owner.press("Update")
    # The old page stays open. Its job is begun by the old release, and finished by this one.
    text = owner.wait_job(timeout=3000)
    assert "this board has restarted, and goes on" in text and "all 4 boards run" in text, text
    lab.is_updated = True
    lab.check_release(project.version())
    lab.wait_state("data")
    lab.client.check()
    assert lab.in_notes("cat file") == "changed"
    print(f"         {len(lab.client.commits)} commits are there, {len(lab.client.commits) - before} of them since the update began")


def test_the_new_console_takes_the_old_session_and_password(t):
    lab = lab_of(t)
    lab.owner.page.open(URL)
    lab.owner.read("4 of 4 boards ready")
    lab.owner.press("Applications", "pg")
    lab.owner.read("That is a board's own address")  # the verdict on the database's host port
    assert Console(lab, SHARED_IP).log_in().get("status")["lastBackup"]


def test_backups_go_on_and_an_old_one_restores(t):
    lab = lab_of(t)
    lab.tripod("backup", "--now")
    assert set(lab.complete_backups()) > set(lab.old_backups)
    lab.scale("notes", 0)
    lab.tripod("volume", "restore", "default/notes", "--backup", lab.old_backups[0], "--yes")
    lab.scale("notes", 1)
    assert lab.in_notes("cat file") == "saved"
    lab.client.check()
    lab.scale("pg", 0)
    lab.check_copies("data")
