"""The clusters of earlier releases go on with this one, and their repositories of restic are restored (tests/compat/clusters)."""

import functools
import json
import shutil
import time

import claim_folders
import local_ca
import released_machines
import rest_mock
import wall_clock
from console_client import Console
from harness import Skip, run, tripod_cluster
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place
from released_board import contains, lab_recordings
from released_interface import management_api

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(4, ("crun", "restic")), False, True, 480


@functools.cache
def install(lab):
    allow_kubelets(lab)
    claim_folders.install_restic(lab)


def recordings(t):
    """The machines are empty and off for each, and the recorded repository is served."""
    lab = t.cluster
    install(lab)
    for folder, expected in lab_recordings(t, "clusters"):
        for machine in lab.boards:
            machine.wipe()
        shutil.rmtree(lab.home, ignore_errors=True)
        lab.written = dict(expected["secrets"])
        store = lab.store = rest_mock.Store()
        store.files = {f"/{file.relative_to(folder / 'restic')}": file.read_bytes() for file in folder.glob("restic/**/*") if file.is_file()}
        with rest_mock.serving(f"{lab.subnet}.1", store):
            yield folder, expected


def start_boards(lab, folder):
    released_machines.put_back(lab, folder)
    for machine in lab.boards:
        machine.settings.write_text(tripod_cluster.render_ini(machine.settings.read_text(), {("kubelet", "cgroup-root"): cgroup_root()}))
    lab.power_on(1, 2, 3)


def roles(status):
    return {each["name"]: (each["role"], each["address"]) for each in status["boards"]}


def check_console_and_schedule(t, expected):
    """Releases since 0.4.0 store these."""
    lab = t.cluster
    assert (lab.boards[0].data / "board/console/shared.json").exists() and lab.status()["boards"][0]["console"]["kitSaved"]
    history = lab.until("the console answers", Console(lab, lab.address(1)).log_in).get("history")
    assert history["jobs"] and contains(history["jobs"], expected["console"]["history"]["jobs"]), history
    # A status has the scheduled backup only if that is not also the last one.
    machine = next(each for each in lab.boards if (each.data / "board/last-scheduled-backup.json").exists())
    (machine.data / "board/last-backup.json").unlink()
    status = management_api(t, machine.number).must("GET", "/v1/status")
    assert contains(status["lastScheduledBackup"], json.loads((machine.data / "board/last-scheduled-backup.json").read_text())), status


def test_members_witness_and_worker_go_on_and_the_kit_manages_them(t):
    lab = t.cluster
    for folder, expected in recordings(t):
        lab.store.answer = lambda *_: (403, b"")  # a new backup would hide the loss of the last one's record
        start_boards(lab, folder)
        # The worker is off, so only its record tells of it.
        lab.until("all boards are known", lambda: roles(lab.status()) == roles(expected["status"]))
        lab.power_on(4)
        lab.until("all boards are ready", lambda: {each["state"] for each in lab.status()["boards"]} == {"ready"})
        assert lab.status()["clusterID"] == expected["status"]["clusterID"] == (lab.home / "cluster-id").read_text().strip()
        assert lab.status()["lastBackup"] == expected["status"]["lastBackup"]
        if "console" in expected:
            check_console_and_schedule(t, expected)
        claim_folders.folder_of(lab.boards[1], "photos").mkdir(parents=True)  # only the repository has its files
        claim_folders.folder_of(lab.boards[0], "cache").mkdir(parents=True)
        del lab.store.answer
        lab.until("a backup goes into the recorded repository", lambda: lab.tripod("backup", "--now"))
        newest, *older = lab.tripod("backup", "list", "-o=json").json()["backups"]
        assert newest["complete"] and expected["backups"]["backups"][0]["name"] in [each["name"] for each in older], (newest, older)
        lab.check_data()
        if "console" in expected:
            assert local_ca.have_it(lab, 1, 2), "the kit has the boards' local CA"


def test_the_console_keeps_its_password_its_last_job_and_its_sessions(t):
    lab = t.cluster
    for folder, expected in recordings(t):
        shutil.copytree(folder / "machine-1", lab.boards[0].root, dirs_exist_ok=True)
        lab.power_on(1)
        job = lab.until("the console answers", Console(lab, lab.address(1)).log_in).get("job")
        assert job["title"].startswith("adopt") and job["outcome"] == "succeeded", job
        if reason := wall_clock.why_not():
            raise Skip(f"the rest: {reason}")
        sessions = expected["sessions"]
        wall_clock.shift(int(run(["pgrep", "-P", lab.boards[0].pid(), "-f", "console-server"]).out), sessions["time"] - int(time.time()))
        assert [Console(lab, lab.address(1), sessions[name]).request("GET", "/api/job")[0] for name in ("open", "ended")] == [200, 401]
        if stored := expected.get("console"):
            assert released_machines.served_certificate(lab.address(1), "board-1.local") == stored["certificate"]


def test_an_unfinished_set_up_remembers_its_values(t):
    lab = t.cluster
    for folder, expected in recordings(t):
        shutil.copytree(folder / "unfinished", lab.boards[0].root, dirs_exist_ok=True)
        lab.power_on(1)
        console = lab.until("the page is there", Console(lab, lab.address(1)).log_in)
        console.begin("adopt", flags=expected["flags"] | {"virtual-ip": f"{lab.subnet}.9"})
        assert (message := console.finish("failed")["message"]).endswith(f"again:\n  virtual-ip: {lab.subnet}.10."), message


def test_the_repository_is_restored_with_the_files_of_its_claims(t):
    lab = t.cluster
    secrets = ("--passphrase-file", t.write("passphrase", claim_folders.PASSPHRASE), "--rest-credentials-file", t.write("login", rest_mock.LOGIN))
    for _, expected in recordings(t):
        target, (recorded,) = expected["backups"]["target"], expected["backups"]["backups"]
        listed, = lab.tripod("backup", "list", target, *secrets, "-o=json").json()["backups"]
        assert listed.items() >= recorded.items(), (listed, recorded)
        lab.insert_blank(2)
        lab.wait_discovered(1)
        lab.tripod("restore", target, *secrets, "--dir", lab.home, "--with", lab.address(2), "--yes", f"kubelet.cgroup-root={cgroup_root()}")
        assert json.loads(json.dumps(claim_folders.describe(claim_folders.folder_of(lab.boards[1], "photos")))) == expected["photos"]
        assert not list(claim_folders.folder_of(lab.boards[1], "cache").iterdir())
        restored = lab.until("a read", lambda: lab.kubectl("get", "secrets", "-o=json")).json()["items"]
        assert [each["data"] for each in restored] == [each["data"] for each in expected["secrets"].values()]
