"""The clusters of earlier releases go on with this one, and their repositories of restic are restored (tests/compat/clusters)."""

import base64
import functools
import json
import re
import shutil
import time

import claim_folders
import rest_mock
import wall_clock
from console_client import Console
from harness import Skip, run, tripod_cluster
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place
from released_board import lab_recordings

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


def renewed(pem, key, authorities):
    """Recorded certificates expire after a year, so each is signed again with today's date. Its key, names and extensions stay."""
    def openssl(*words, **how):
        return run(["openssl", "x509", *words], **how).out
    subject, issuer = openssl("-noout", "-subject_hash", "-issuer_hash", stdin=pem).split()
    if subject == issuer:
        return pem
    ca = next(each for each in authorities.glob("*ca.crt") if openssl("-noout", "-subject_hash", "-in", each).strip() == issuer)
    request = openssl("-x509toreq", "-key", key, "-copy_extensions=copy", stdin=pem)
    return openssl("-req", "-CA", ca, "-CAkey", ca.with_suffix(".key"), "-copy_extensions=copy", "-days=365", stdin=request)


def start_boards(lab, folder):
    shutil.unpack_archive(folder / "kit.tar.gz", lab.folder)
    kubeconfig = lab.home / "admin.conf"
    certificate, key = (re.search(rf"client-{half}-data: (\S+)", kubeconfig.read_text())[1] for half in ("certificate", "key"))
    (folder / "admin.key").write_bytes(base64.b64decode(key))
    fresh = renewed(base64.b64decode(certificate).decode(), folder / "admin.key", lab.pki)
    kubeconfig.write_text(kubeconfig.read_text().replace(certificate, base64.b64encode(fresh.encode()).decode()))
    for machine in lab.boards:
        shutil.copytree(folder / machine.name, machine.root, dirs_exist_ok=True)
        machine.settings.write_text(tripod_cluster.render_ini(machine.settings.read_text(), {("kubelet", "cgroup-root"): cgroup_root()}))
        for file in (machine.data / "pki").rglob("*.crt"):
            file.write_text(renewed(file.read_text(), file.with_suffix(".key"), lab.pki))
    lab.power_on(1, 2, 3)


def roles(status):
    return {each["name"]: (each["role"], each["address"]) for each in status["boards"]}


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
        claim_folders.folder_of(lab.boards[1], "photos").mkdir(parents=True)  # only the repository has its files
        claim_folders.folder_of(lab.boards[0], "cache").mkdir(parents=True)
        del lab.store.answer
        lab.until("a backup goes into the recorded repository", lambda: lab.tripod("backup", "--now"))
        newest, *older = lab.tripod("backup", "list", "-o=json").json()["backups"]
        assert newest["complete"] and expected["backups"]["backups"][0]["name"] in [each["name"] for each in older], (newest, older)
        lab.check_data()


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


def test_an_unfinished_set_up_remembers_its_values(t):
    lab = t.cluster
    for folder, expected in recordings(t):
        shutil.copytree(folder / "unfinished", lab.boards[0].root, dirs_exist_ok=True)
        lab.power_on(1)
        console = lab.until("the page is there", Console(lab, lab.address(1)).log_in)
        console.begin("adopt", flags=expected["flags"] | {"virtual-ip": f"{lab.subnet}.9"})
        assert (message := console.finish("failed")["lines"][-1]).endswith(f"again:\n  virtual-ip: {lab.subnet}.10"), message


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
