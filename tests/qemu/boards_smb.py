"""One card backs up to Samba by the kernel's client, and keeps persistent volumes out of its memory. The tests build on each other."""

import dataclasses
import os
import shlex
import tarfile
from pathlib import Path

import pod_steps
import samba
import single_board
import volume_lab
from emulated_boards import SEGMENT
from harness import peer, run
from netlab import ip

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 900
THREE_CARDS = volume_lab.options()
OPTIONS = dataclasses.replace(THREE_CARDS, boards=("qemu-q35",), memory_mib=1024, overrides=THREE_CARDS.overrides | single_board.ALONE)
NAS, OLD_NAS, SLEEP = f"{SEGMENT}1", f"{SEGMENT}7", "exec sleep 1d"


class OneCard(volume_lab.Lab):
    def __init__(self, cluster, images):
        samba.install()
        self.restic, self.card = peer("restic"), cluster.boards[0]
        super().__init__(cluster, images)
        self.nas = cluster.cleanups.enter_context(samba.serving(NAS))

    def wait_boards(self):
        self.until("the node is ready", lambda: any(map(pod_steps.is_ready, self.request("GET", "/api/v1/nodes")["items"])))
        self.until("pods have a service account", lambda: self.request("GET", "/api/v1/namespaces/default/serviceaccounts/default"))

    def on_card(self, script):
        return self.host_shell(self.card, f"cd /proc/1/root; {script}")

    def list_on_card(self, url, password=samba.PASSWORD):
        """What `tripod backup list` prints on a machine that has cifs. Without a password it is a guest."""
        login, flag = shlex.quote(f"username={samba.USER}\npassword={password}"), "--smb-credentials-file /tmp/login" if password else ""
        return self.on_card(f"printf %s {login} > tmp/login; nsenter -t 1 -m -- /proc/1/exe backup list {url} {flag} 2>&1 || true")

    def claim_folder(self, name, kind, path):
        anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}]}}
        self.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], kind: {"path": path}, "nodeAffinity": anywhere}})
        self.claim(name, "1Gi", "", volumeName=name)


def test_each_mistake_has_its_own_message(t):
    lab = volume_lab.lab_of(t, OneCard)
    (lab.nas.folder.parent / "Büro, alt").mkdir()
    lab.on_card(f"echo {NAS} nas.test >> etc/hosts")
    ip("address", "add", f"{OLD_NAS}/24", "dev", "lan")
    t.cleanups.enter_context(samba.serving(OLD_NAS, "server min protocol = NT1", "server max protocol = NT1"))
    cases = [
        (f"{OLD_NAS}/backups", samba.PASSWORD, "enable SMB 3"), (f"{NAS}/archive/lab", samba.PASSWORD, "has no backups"),
        ("nas.test/backups/B%C3%BCro,%20alt", samba.PASSWORD, "has no backups"), (f"{NAS}:445/sealed", samba.PASSWORD, "has no backups"),
        (f"{NAS}/public/lab", None, "has no backups"), (f"{NAS}/backups/lab", None, "came as a guest"),
        (f"{NAS}/backups/lab", "mistyped", "check the user name, the password"), (f"{NAS}/backups", f"{samba.PASSWORD} ", "blanks or quotes"),
        (f"{NAS}/others", samba.PASSWORD, "its access to others"), (f"{NAS}/volume1/backups", samba.PASSWORD, 'no share "volume1"'),
        (f"{NAS}/backups/lab/none", samba.PASSWORD, "no folder /lab/none"), (f"{NAS}:446/backups", samba.PASSWORD, "not answer on port 446")]
    answers = [(lab.list_on_card(f"smb://{place}", password), expected) for place, password, expected in cases]
    assert all(expected in said and "mistyped" not in said and samba.PASSWORD not in said for said, expected in answers), answers


def test_a_share_that_is_read_only_fails_the_backup(t):
    lab = volume_lab.lab_of(t, OneCard)
    lab.tripod("config", "set", "--no-rollback", f"backup.target=restic:smb://{NAS}/archive/lab",
               f"backup.passphrase-file=@{t.write('passphrase', 'two words')}", f"backup.smb-credentials-file=@{lab.nas.credentials}")
    done = lab.tripod("backup", "--now", check=False)
    assert done.code == 1 and "permission denied" in done.err, done


def test_a_claim_comes_back_from_a_repository_on_the_share(t):
    lab, passphrase = volume_lab.lab_of(t, OneCard), t.write("passphrase", "two words")
    restic, source = [lab.restic, "--no-cache", "--no-lock", "-r", lab.nas.folder, "-p", passphrase], f"restic:{lab.nas.folder}"
    lab.claim("photos", "32Mi", "local-path")
    lab.start_set("photos", lab.pod_spec(SLEEP, ["photos"]))
    digest = lab.shell("photos-0", "head -c 3000000 /dev/urandom | tee /photos/a | md5sum")
    lab.tripod("config", "set", "--no-rollback", "--test", f"backup.target=restic:{lab.nas.url}", f"backup.passphrase-file=@{passphrase}",
               f"backup.smb-credentials-file=@{lab.nas.credentials}", "backup.retention=1")
    for _ in range(2):  # the second one prunes
        made = lab.tripod("backup", "--now", "--timeout=10m").out
        assert "warning" not in made, made
    assert len(run([*restic, "snapshots", "--json"]).json()) == 2 and not list((lab.nas.folder / "locks").iterdir())
    run([*restic, "check", "--read-data"])
    lab.shell("photos-0", "rm /photos/a")
    lab.scale("photos", 0)
    lab.tripod("volume", "restore", "default/photos", source, "--yes", env={"PATH": f"{Path(lab.restic).parent}:{os.environ['PATH']}"})
    lab.scale("photos", 1)
    assert lab.shell("photos-0", "md5sum < /photos/a") == digest
    assert "cifs" not in lab.on_card("cat /proc/1/mounts")


def test_backup_files_go_to_an_encrypted_share(t):
    lab, url = volume_lab.lab_of(t, OneCard), f"smb://{NAS}/sealed"
    lab.tripod("config", "set", "--no-rollback", f"backup.target={url}", "backup.passphrase-file-", "controller-manager.local-volume-dir=/run/claims")
    for _ in range(2):
        lab.tripod("backup", "--now")
    file, = lab.nas.folder.parent.glob("tripod-*")
    with tarfile.open(file) as archive:
        assert "state.db.gz" in archive.getnames()
    assert file.name in lab.list_on_card(url)


def test_the_support_archive_has_no_password(t):
    volume_lab.lab_of(t, OneCard).tripod("support", t.folder / "support.tar.gz")
    with tarfile.open(t.folder / "support.tar.gz") as archive:
        content = b"".join(archive.extractfile(each).read() for each in archive if each.isfile())
    assert b"smb-credentials-file" in content and samba.PASSWORD.split()[0].encode() not in content


def test_no_pod_writes_to_a_persistent_volume_in_memory(t):
    lab = volume_lab.lab_of(t, OneCard)
    lab.on_card("mkdir -p srv/full run/local var/lib/tripod/host/opt%2Fapp%2Fdata; echo old > srv/full/file")
    refused = {"full": ("local", "/srv/full"), "in-run": ("local", "/run/local"), "in-tmp": ("hostPath", "/tmp/data"),
               "above-another": ("hostPath", "/opt/app")}
    for name, source in refused.items():
        lab.claim_folder(name, *source)
    lab.claim("of-class", "1Gi", "local-path")
    for name in (*refused, "of-class"):
        lab.start_pod(name, lab.pod_spec(SLEEP, [name]))
    lab.start_pod("reader", lab.pod_spec(SLEEP, ["full"], container={"volumeMounts": [{"name": "full", "mountPath": "/full", "readOnly": True}]}))
    assert lab.shell("reader", "cat /full/file") == "old"
    for name in (*refused, "of-class"):
        lab.wait_event(name, "is in this node's memory")
        assert lab.request("GET", f"{volume_lab.PODS}/{name}")["status"]["phase"] == "Pending"
    lab.tripod("config", "set", "--no-rollback", "controller-manager.local-volume-dir-")


def test_volumes_in_empty_folders_of_the_root_outlive_a_power_cut(t):
    lab = volume_lab.lab_of(t, OneCard)
    lab.on_card("mkdir -p mnt/ssd/a mnt/ssd/b; chown 7:8 mnt/ssd/a; chmod 2770 mnt/ssd/a")
    lab.claim_folder("a", "local", "/mnt/ssd/a/")
    lab.claim_folder("b", "hostPath", "/mnt/ssd/b")
    lab.start_set("album", lab.pod_spec(SLEEP, ["a", "b"]))
    lab.shell("album-0", "echo one > /a/file; echo two > /b/file; sync")
    lab.power_cycle(t)
    read = lab.until("the pod is back", lambda: lab.shell("album-0", "stat -c %u:%g:%a /a; cat /a/file /b/file", check=False))
    assert read.split() == ["7:8:2770", "one", "two"], read


def test_a_pod_that_never_stops_writing_is_paused(t):
    """It appends to two files in turn, and a large open one is copied between them. Without its request for CPU, the job would outrun it."""
    lab, passphrase = volume_lab.lab_of(t, OneCard), t.write("passphrase", "two words")
    script = "cd /busy; exec 3>a 4>m 5>z; yes | head -c 80000000 >&4; while :; do echo >&3; echo >&5; done"
    lab.claim("busy", "128Mi", "local-path")
    lab.start_set("busy", lab.pod_spec(script, ["busy"], container={"resources": {"requests": {"cpu": "600m"}}}))

    def size():
        return int(lab.on_card("cat var/lib/tripod/volumes/default/busy/*/z | wc -c"))
    before = lab.until("it writes", size)
    lab.tripod("config", "set", "--no-rollback", f"backup.target=restic:{lab.nas.url}", f"backup.passphrase-file=@{passphrase}",
               f"backup.smb-credentials-file=@{lab.nas.credentials}")

    def saved():
        return next((each["backup"] for each in lab.tripod("status", "-o=json", check=False).json()["claims"] or []
                     if each["claim"] == "default/busy"), None)
    backup, path = lab.until("the schedule makes a backup", saved, 600), "/run/tripod-claims/default/busy"
    dump = [lab.restic, "--no-cache", "--no-lock", "-r", lab.nas.folder, "-p", passphrase, "dump", "--path", path, "latest"]
    first, last = (len(run([*dump, f"{path}/{name}"]).out) for name in "az")
    after = size()
    print(f"         paused for {backup['pausedMilliseconds']} ms; lines: {before} before, {first} and {last} saved, {after} after")
    assert backup["outcome"] == "saved" and backup["pausedMilliseconds"] > 0, backup
    assert first - last in (0, 1) and before <= last < after
