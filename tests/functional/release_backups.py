"""A repository of the last release or of 0.3.0 restores whole, and keeps its backups. On request, because it builds those releases from the
history first."""

import shutil

import claim_folders
import drills
import older_release
import rest_mock
from claim_folders import add_claim, describe
from harness import run, tripod_cluster
from released_programs import PlaceWithReleases, program_0_3_0

PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = PlaceWithReleases(3, ("restic",)), False, True, 1800


def restore_each_others_backups(t, old, surviving_outcome):
    """`surviving_outcome`: what a restore of the old release's backup says of a folder that is still there."""
    lab, store, new = t.cluster, rest_mock.Store(), tripod_cluster.program("tripod")
    shutil.rmtree(lab.home, ignore_errors=True)
    lab.written = {}
    store.add_quick_repository("/lab")
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", store))
    claim_folders.install_restic(lab)
    for machine in lab.boards:
        machine.kill()
        (machine.root / "bin/tripod").unlink()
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

    assert restore_first() == [surviving_outcome] and describe(photos) == newest
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    assert restore_first() == ["restored"] and describe(photos) == saved
    lab.check_data()


def test_with_the_last_release(t):
    restore_each_others_backups(t, older_release.native_program(), "kept")


def test_with_0_3_0_which_recorded_no_origin_of_folders(t):
    restore_each_others_backups(t, program_0_3_0(), "undecided")
