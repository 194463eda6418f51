"""Backups into a repository of restic, with the files of local-path claims. The tests build on each other."""

import os
import re
import shutil
import threading

import claim_folders
import drills
import rest_mock
from claim_folders import PASSPHRASE, add_claim, describe, folder_of
from harness import peer, run
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(3, ("restic",)), False, True, 600
STORE = rest_mock.Store()


def serve(t):
    lab = t.cluster
    if not lab.home.exists():
        claim_folders.install_restic(lab)
        drills.adopt(lab, "--no-pods")
        lab.target = f"restic:rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab"
        lab.passphrase, lab.login = lab.folder / "passphrase", lab.folder / "login"
        lab.passphrase.write_text(f"{PASSPHRASE}\n")
        lab.login.write_text(f"{rest_mock.LOGIN}\r\n")
        lab.secrets = ("--passphrase-file", lab.passphrase, "--rest-credentials-file", lab.login)
        lab.photos, lab.wiki = add_claim(lab, "photos", lab.boards[1]), add_claim(lab, "wiki", lab.boards[2])
    STORE.modes = set()
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", STORE))
    return lab


def restic(lab, *words):
    user, password = rest_mock.LOGIN.split(":")
    return run([peer("restic"), "--no-cache", "-r", lab.target.removeprefix("restic:"), "-p", lab.passphrase, *words],
               env={"RESTIC_REST_USERNAME": user, "RESTIC_REST_PASSWORD": password})


def backups(lab):
    return lab.tripod("backup", "list", "-o=json").json()["backups"]


def problems(lab):
    return {each["message"]: each["severity"] for each in lab.status()["problems"] if "backup" in each["message"]}


def test_settings_that_cannot_work_are_refused(t):
    lab = serve(t)
    lab.refused("has a backup target", "backup", "--now")
    lab.refused("passphrase-file", "config", "set", f"backup.target={lab.target}")
    for target, reason in (("rest:http://me:secret@nas.test/", "without a password"), ("sftp:nas.test:/srv", "restic:rest:https://"),
                           ("s3://bucket/lab", "restic:s3:https://"), ("//nas.test/lab", "restic:/FOLDER"),
                           ("s3:https://nas.test/bucket", "s3-credentials-file")):
        lab.refused(reason, "config", "set", f"backup.target=restic:{target}", f"backup.passphrase-file=@{lab.passphrase}")
    lab.refused("there is no repository", "backup", "list", lab.target, *lab.secrets)
    lab.refused("rest-credentials-file", "backup", "list", lab.target, *lab.secrets[:2])
    lab.refused("needs restic", "backup", "list", lab.target, *lab.secrets, env={"PATH": "/none"})


def test_a_backup_has_the_files_of_all_claims(t):
    lab = serve(t)
    claim_folders.fill(lab.photos)
    with (lab.photos / "a b/image").open("wb") as image:
        for number in range(100):
            image.seek(number << 17)
            image.write(b"between short holes")
    (lab.photos / "same image").hardlink_to(lab.photos / "a b/image")
    STORE.add_quick_repository("/lab")
    (lab.wiki / "page").write_text("first")
    (add_claim(lab, "cache", lab.boards[0], "false") / "large").write_bytes(os.urandom(5_000_000))
    add_claim(lab, "films")
    lab.tripod("config", "set", f"backup.target={lab.target}", f"backup.passphrase-file=@{lab.passphrase}",
               f"backup.rest-credentials-file=@{lab.login}", "backup.retention=1")
    lab.until("the schedule makes a backup", lambda: lab.status()["lastBackup"])
    assert 2_000_000 < STORE.received < 3_000_000
    assert len(problems(lab)) == 1, problems(lab)
    (message, severity), = problems(lab).items()
    assert severity == "warning" and "no files of default/films" in message, message
    lab.kubectl("annotate", "pvc", "films", "tripod.dev/backup=false")
    path = "/run/tripod-claims/default/wiki"
    assert restic(lab, "dump", "--path", path, "latest", f"{path}/page").out == "first"
    lab.refused("passphrase is not", "backup", "list", lab.target, "--passphrase-file", lab.login, *lab.secrets[2:])


def test_only_changes_are_sent_and_only_own_old_backups_go(t):
    lab = serve(t)
    restic(lab, "backup", lab.login)
    first, = backups(lab)
    STORE.received = 0
    (lab.wiki / "page").write_text("second")
    assert lab.tripod("backup", "--now").out == f"The backup is in {lab.target}.\n"
    second, = backups(lab)
    assert second["complete"] and second["time"] > first["time"] and STORE.received < 500_000 and not problems(lab)
    assert len(restic(lab, "snapshots", "--json").json()) == 4


def test_a_backup_that_is_due_waits_for_a_command(t):
    """The command restarts boards, whose claims the backup would then lack."""
    lab = serve(t)
    shown, board = lab.status()["lastBackup"], lab.boards[0]
    with lab.background("shutdown", "--all", stdin=" ") as command:
        command.wait_for_line("its question", lambda line: "This powers off" in line, lab.timeout)
        for each in lab.boards:
            for record in each.data.glob("board/last-*backup.json"):
                record.unlink()
        # The supervisor writes this file again at the beginning of each poll.
        marker = board.data / "board/last-good.ini"
        for _ in range(2):
            marker.unlink()
            lab.until("the supervisor has polled", marker.exists)
        assert not lab.status()["lastBackup"] and backups(lab)[0]["time"] <= shown
    lab.until("the backup follows", lambda: lab.status()["lastBackup"] > shown and not problems(lab))


def test_a_wrong_new_passphrase_and_a_vanished_repository_show_in_status(t):
    lab = serve(t)
    shown = lab.status()["lastBackup"]
    lab.tripod("config", "set", f"backup.passphrase-file=@{lab.login}")
    lab.until("it has been tried", lambda: any("restic key passwd" in each for each in problems(lab)))
    lab.tripod("config", "set", f"backup.passphrase-file=@{lab.passphrase}")
    lab.until("the right one has been tried", lambda: lab.status()["lastBackup"] != shown and not problems(lab))
    STORE.files = {}
    assert "the repository was gone" in lab.tripod("backup", "--now").out


def test_data_that_the_server_has_damaged_do_not_count(t):
    """The repository has too many packs to be read whole, so only the new ones are."""
    lab = serve(t)
    ballast = add_claim(lab, "ballast", lab.boards[0])
    for number in range(8):
        restic(lab, "backup", t.write(f"other-{number}", str(number)))
    STORE.modes = {"append-only"}
    assert "old ones were not removed" in lab.tripod("backup", "--now").out and set(problems(lab).values()) == {"warning"}
    shown, files = lab.status()["lastBackup"], dict(STORE.files)
    for mode in ("flips", "forgets"):
        STORE.modes = {mode}
        (ballast / "new").write_bytes(os.urandom(1_000_000))
        lab.refused("the check of the repository has failed", "backup", "--now")
        assert lab.status()["lastBackup"] == shown and any("failed" in each for each in problems(lab)), mode
        assert not backups(lab)[0]["complete"]
        STORE.files = dict(files)
    lab.kubectl("delete", "pvc", "ballast")
    lab.kubectl("delete", "pv", "pvc-ballast")
    lab.wait_problem("disk remove board-1 volumes/default/ballast/pvc-ballast")
    lab.tripod("disk", "remove", "board-1", "volumes/default/ballast/pvc-ballast", "--yes")


def test_commands_name_the_claims_that_they_would_lose(t):
    lab = serve(t)
    named = rf"default/wiki \(.+B\) on board-3: its last good backup is {backups(lab)[0]['name']}"
    for words in (["board", "reset", "board-3"], ["disk", "remove", "board-3", "volumes/default"]):
        assert re.search(named, (done := lab.refused("nothing was changed", *words)).err), done
    assert "no files of default/photos, default/wiki" in lab.tripod("config", "set", "backup.target=/srv", "--dry-run").err


def test_a_snapshot_that_cannot_be_read_is_not_passed_over(t):
    lab = serve(t)
    STORE.files[f"/lab/snapshots/{'0' * 64}"] = b"damaged"
    lab.refused("may be unreadable", "volume", "restore", "default/photos", "--yes")
    STORE.files.popitem()


def test_a_claim_is_replaced_whole_or_not_at_all(t):
    lab = serve(t)
    saved = describe(lab.photos)
    (lab.photos / "a b/photo").write_text("overwritten")
    (lab.photos / "newer").touch()
    changed = describe(lab.photos)
    lab.refused("nothing was changed", "volume", "restore", "default/photos")
    lab.refused("annotation", "volume", "restore", "default/cache", "--yes")
    files = dict(STORE.files)
    STORE.files |= {name: bytes(len(data)) for name, data in files.items() if len(data) > 1_500_000}
    lab.refused("board-2: restic", "volume", "restore", "default/photos", "--yes")
    lab.refused("default/photos", "restore", lab.target, *lab.secrets, "--dir", t.folder / "check", "--keys-only")
    assert describe(lab.photos) == changed
    STORE.files = files
    lab.tripod("volume", "restore", "default/photos", "--yes")
    aside, = set(lab.photos.parent.iterdir()) - {lab.photos}
    assert describe(lab.photos) == saved and describe(aside) == changed
    assert (lab.photos / "a b/image").stat().st_blocks * 512 < 1_000_000


def test_an_interrupted_restore_ends_on_the_board_too(t):
    lab = serve(t)
    (lab.photos / "newer").write_text("in no backup")
    changed, downloads, released = describe(lab.photos), threading.Event(), threading.Event()
    folders = set(lab.photos.parent.iterdir())

    def hold_photo(_, path):
        if len(STORE.files.get(path, b"")) > 1_500_000 and not released.is_set():
            downloads.set()
            released.wait()

    STORE.on_request = hold_photo
    t.cleanups.callback(released.set)
    with lab.background("volume", "restore", "default/photos", "--yes") as command:
        assert downloads.wait(60) and set(lab.photos.parent.iterdir()) > folders, command.lines
        command.child.terminate()  # a run in the background of a shell ignores SIGINT
        assert command.child.wait(60) != 0
    assert set(lab.photos.parent.iterdir()) == folders and "warning" not in str(command.lines), command.lines
    assert "held-until" not in lab.kubectl("get", "pvc", "photos", "-o=json").out
    released.set()
    lab.tripod("backup", "--now")  # a board runs one job of a claim at a time
    assert describe(lab.photos) == changed


def test_a_backup_without_a_board_displaces_no_complete_one(t):
    lab = serve(t)
    complete = backups(lab)[0]
    (lab.wiki / "upload").write_bytes(os.urandom(1_000_000))
    STORE.modes = {"stalls"}
    with lab.background("backup", "--now") as command:
        assert STORE.stalled.wait(60)
        lab.cut_power(3)
        STORE.modes = set()
        lab.power_on(3)
        command.wait_for_line("its end", lambda line: "the backup lacks default/wiki" in line, 120)
    newest, *older = backups(lab)
    assert not newest["complete"] and complete in older and "error" in problems(lab).values()
    lab.refused("newest backup is incomplete", "restore", lab.target, *lab.secrets, "--dir", lab.home, "--yes")
    lab.wait_discovered(3, None)
    lab.until("board-3 is ready", lambda: lab.status()["boards"][2]["state"] == "ready")
    lab.refused(f"the backups after {complete['name']} have no good snapshot", "volume", "restore", "default/wiki")
    lab.tripod("backup", t.folder / "by-hand.backup")
    assert any("lacks default/wiki" in each for each in problems(lab))
    lab.tripod("backup", "--now")
    assert [each["complete"] for each in backups(lab)] == [True] and not problems(lab)


def test_a_new_board_does_not_serve_the_files_of_a_rehearsal(t):
    lab = serve(t)
    saved = describe(lab.wiki)
    lab.insert_blank(3)
    lab.wiki.mkdir(parents=True)
    (lab.wiki / "page").write_text("rehearsed")
    os.setxattr(lab.wiki, "trusted.tripod.origin", b'{"version": {"id": "1"}, "backup": "older", "clusterID": "copy"}')
    lab.wait_discovered(1)
    done = lab.tripod("board", "replace", "board-3", "--yes")
    assert not lab.wiki.exists() and [each.read_text() for each in lab.wiki.parent.glob("aside-*/page")] == ["rehearsed"]
    lab.tripod(*done.err.partition("afterwards: tripod ")[2].splitlines()[0].split(), "--yes")
    assert describe(lab.wiki) == saved


def test_three_boards_come_back_as_one_with_all_files(t):
    lab = serve(t)
    saved = {name: describe(folder) for name, folder in (("photos", lab.photos), ("wiki", lab.wiki))}
    lab.cut_power(1, 2, 3)
    shutil.rmtree(lab.home)
    lab.insert_blank(2)
    lab.wait_discovered(1)
    done = lab.tripod("restore", lab.target, *lab.secrets, "--dir", lab.home, "--with", lab.address(2), "--yes", "-o=json")
    assert {each["claim"]: each["outcome"] for each in done.json()["volumes"]} == {f"default/{name}": "restored" for name in (*saved, "cache")}
    assert {name: describe(folder_of(lab.boards[1], name)) for name in saved} == saved
    assert not list(folder_of(lab.boards[1], "cache").iterdir())
    claim_folders.wait_bound(lab, "wiki")
    assert '"board-2"' in lab.kubectl("get", "pv", "pvc-wiki", "-o=jsonpath={.spec.nodeAffinity}").out
    lab.check_data([2])
    (folder_of(lab.boards[1], "wiki") / "page").write_text("newer")
    done = lab.tripod("restore", lab.target, *lab.secrets, "--dir", lab.home, "--with", lab.address(2), "--yes", "-o=json")
    assert {each["outcome"] for each in done.json()["volumes"]} == {"kept"} and (folder_of(lab.boards[1], "wiki") / "page").read_text() == "newer"
