"""A repository of the last release restores whole, and keeps its backups. On request, because it builds that release from the history first."""

import shutil

import claim_folders
import drills
import older_release
import rest_mock
from claim_folders import add_claim, describe
from harness import run, tripod_cluster
from managed_lab import PlaceWithOldRelease

PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = PlaceWithOldRelease(3, ("restic",)), False, True, 1800


def test_both_releases_restore_each_others_backups(t):
    lab, store, old, new = t.cluster, rest_mock.Store(), older_release.native_program(), tripod_cluster.program("tripod")
    store.add_quick_repository("/lab")
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", store))
    claim_folders.install_restic(lab)
    for machine in lab.boards:
        shutil.copy(old, machine.root / "bin/tripod")
    drills.adopt(lab, "--no-pods")
    photos = add_claim(lab, "photos", lab.boards[1])
    claim_folders.fill(photos)
    saved = describe(photos)
    target = f"restic:rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab"
    passphrase, login = t.write("passphrase", claim_folders.PASSPHRASE), t.write("login", rest_mock.LOGIN)
    lab.tripod("config", "set", f"backup.target={target}", f"backup.passphrase-file=@{passphrase}", f"backup.rest-credentials-file=@{login}",
               "backup.retention=4")
    lab.until("the schedule makes a backup", lambda: lab.status()["lastBackup"])

    def backups():
        return [each["name"] for each in lab.tripod("backup", "list", "-o=json").json()["backups"] if each["complete"]]

    first, = backups()
    for machine in lab.boards:
        assert machine.stop(60)
        shutil.copy(new, machine.root / "bin/tripod")
        machine.start()
        lab.wait_healthy()
        (photos / "newer").write_text(str(machine.number))
        lab.tripod("backup", "--now")
    assert backups()[3:] == [first]
    newest = describe(photos)
    shutil.rmtree(photos)
    run([old, "volume", "restore", "default/photos", "--yes"], env=lab.environment(), timeout=lab.timeout)
    assert describe(photos) == newest

    def restore_first():
        done = lab.tripod("restore", target, "--backup", first, "--passphrase-file", passphrase, "--rest-credentials-file", login,
                          "--dir", lab.home, "--yes", "-o=json")
        return [each["outcome"] for each in done.json()["volumes"]]

    assert restore_first() == ["undecided"] and describe(photos) == newest
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    assert restore_first() == ["restored"] and describe(photos) == saved
    lab.check_data()
