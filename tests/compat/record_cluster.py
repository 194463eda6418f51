#!/usr/bin/env python3
"""Records a release's cluster as clusters/COMMIT.tar.xz. It was set up in the console, and has two members, a witness and a worker.
The archive has the files of all boards after a power cut, those of an unfinished set-up, the recovery kit, and a repository of restic.
Needs root."""

import shutil
import time

import recorder
import claim_folders
import rest_mock
from console_client import Console
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place
from released_machines import copy_machine, served_certificate


def set_up(lab, kept):
    """Returns the console, and the flags of the set-up."""
    lab.insert_blank(1, 2, 3, 4)
    lab.wait_discovered(4)
    console = lab.until("the page is there", Console(lab, lab.address(1)).claim)
    flags = {"with": ",".join(map(lab.address, (1, 2, 3, 4))), "witness": lab.address(3), "workers": "1", "virtual-ip": f"{lab.subnet}.10"}
    console.begin("adopt", "apiserver.token-auth-file=/none", flags=flags)  # it fails when it has made the keys
    console.finish("failed")
    copy_machine(lab.boards[0], kept / "unfinished")
    console.run("adopt", f"kubelet.cgroup-root={cgroup_root()}", flags=flags)
    (kept / "kit.tar.gz").write_bytes(console.post("kit"))
    console.post("kit/saved")
    shutil.unpack_archive(kept / "kit.tar.gz", lab.folder)
    return console, flags


def back_up(t, kept):
    """Returns what the repository must hold. The backup after the recorded one fails."""
    lab, store = t.cluster, rest_mock.Store()
    store.add_quick_repository("/lab")
    photos = claim_folders.add_claim(lab, "photos", lab.boards[1])
    claim_folders.fill(photos, photo_bytes=2000)
    (claim_folders.add_claim(lab, "cache", lab.boards[0], "false") / "file").touch()
    with rest_mock.serving(f"{lab.subnet}.1", store):
        lab.tripod("config", "set", f"backup.target=restic:rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab",
                   f"backup.passphrase-file=@{t.write('passphrase', claim_folders.PASSPHRASE)}",
                   f"backup.rest-credentials-file=@{t.write('login', rest_mock.LOGIN)}")
        lab.until("the schedule makes a backup", lambda: lab.status()["lastBackup"])
        lab.until("it has ended", lambda: not any(each["backupRunningSeconds"] for each in lab.status()["boards"]))
        listed = lab.tripod("backup", "list", "-o=json").json()
        for name, content in store.files.items():
            (kept / f"restic{name}").parent.mkdir(parents=True, exist_ok=True)
            (kept / f"restic{name}").write_bytes(content)
        store.answer = lambda *_: (403, b"")
        assert lab.tripod("backup", "--now", check=False).code == 1
        lab.until("the failure is stored", lambda: any((board.data / "board/backup-failure").exists() for board in lab.boards))
    return {"backups": listed, "photos": claim_folders.describe(photos)}


def record(options, folder):
    kept = folder / "kept"
    with recorder.on_machines(Place(4, ("crun", "restic")), options.binary, folder) as t:
        lab = t.cluster
        allow_kubelets(lab)
        claim_folders.install_restic(lab)
        console, flags = set_up(lab, kept)
        lab.write_data()
        expected = {"subnet": lab.subnet, "secrets": lab.written, "flags": flags, **back_up(t, kept), "status": lab.status()}
        ended = Console(lab, lab.address(1)).log_in()
        ended.post("logout")
        expected["sessions"] = {"time": int(time.time()), "open": console.token, "ended": ended.token}
        lab.until("the other boards' facts are stored", (lab.boards[0].data / "board/console/shared.json").exists)
        expected["console"] = {"history": console.get("history"), "certificate": served_certificate(lab.address(1), "board-1.local")}
        lab.cut_power(1, 2, 3, 4)
        for machine in lab.boards:
            copy_machine(machine, kept / machine.name)
    recorder.require_files(kept, "console/history/*", "console/certificates.json", "last-scheduled-backup.json", "pki/local-ca.key")
    recorder.save_folder(f"clusters/{options.commit}", kept, expected)


if __name__ == "__main__":
    recorder.main(record, __doc__)
