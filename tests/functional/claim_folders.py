"""local-path claims on the machines of managed_lab.py. These run no pods, so the test makes the objects and the folders itself."""

import hashlib
import json
import os
import stat
from pathlib import Path

from harness import peer

PASSPHRASE = "two words"


def install_restic(lab):
    """Also on the laptop."""
    for machine in lab.boards:
        machine.install(peer("restic"))
    lab.path = f"{Path(peer('restic')).parent}:{os.environ['PATH']}"


def folder_of(machine, name):
    return machine.data / f"volumes/default/{name}/pvc-{name}"


def add_claim(lab, name, machine=None, backup=None):
    """Returns its folder. Without a machine it is on NFS."""
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": "test"}
    volume = {"capacity": {"storage": "1Gi"}, "claimRef": {"namespace": "default", "name": name}, **spec}
    annotations = {}
    if machine:
        folder_of(machine, name).mkdir(parents=True)
        annotations["pv.kubernetes.io/provisioned-by"] = "tripod.dev/local"
        on_board = {"key": "kubernetes.io/hostname", "operator": "In", "values": [f"board-{machine.number}"]}
        volume |= {"local": {"path": f"/{folder_of(machine, name).relative_to(machine.root)}"},
                   "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_board]}]}}}
    else:
        volume["nfs"] = {"server": "nas.test", "path": "/"}
    claim = {"name": name, "annotations": {"tripod.dev/backup": backup} if backup else {}}
    lab.kubectl("create", "--validate=false", "-f-", stdin="".join(map(json.dumps, [
        {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"pvc-{name}", "annotations": annotations}, "spec": volume},
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": claim, "spec": {"resources": {"requests": {"storage": "1Gi"}}, **spec}}])))
    wait_bound(lab, name)
    return machine and folder_of(machine, name)


def wait_bound(lab, name):
    lab.until(f"{name} is bound", lambda: lab.kubectl("get", "pvc", name, "-o=json").json()["status"]["phase"] == "Bound")


def fill(folder):
    """Files of each kind that a pod can make."""
    (folder / "a b/empty").mkdir(parents=True)
    (folder / "a b/photo").write_bytes(os.urandom(2_000_000))
    (folder / "note").write_text("hello")
    (folder / os.fsdecode(b"\xff\n")).write_text("not UTF-8")
    (folder / "link").symlink_to("/etc/tripod")
    (folder / "again").hardlink_to(folder / "note")
    os.mkfifo(folder / "pipe")
    for path, mode in ((folder, 0o2770), (folder / "note", 0o400)):
        os.chown(path, 7, 8)
        path.chmod(mode)


def describe(folder):
    """All that a restore must bring back."""
    def one(path):
        facts = path.lstat()
        content = os.readlink(path) if path.is_symlink() else path.is_file() and hashlib.sha256(path.read_bytes()).hexdigest()
        return facts.st_mode, facts.st_uid, facts.st_gid, facts.st_mtime_ns, content, stat.S_ISREG(facts.st_mode) and facts.st_nlink
    return {str(path.relative_to(folder)): one(path) for path in (folder, *folder.rglob("*"))}
