"""A board with pods goes on with what an earlier release has stored, and finishes its import, its export and its restore of a namespace
(tests/compat/applications)."""

import hashlib
import tarfile

import claim_folders
import pod_lab
import released_applications
import released_machines
import rest_mock
import transfer_image
from harness import tripod_cluster
from released_applications import annotations_of, files_of, folder_of, tiny_image
from released_board import contains, lab_recordings

PLACE, CLUSTER, SECONDS_MAX = released_applications.PLACE, False, 600


def start_board(lab, folder):
    """The age of the recording decides whether a backup is due. So one always is, and the server refuses it."""
    released_machines.put_back(lab, folder)
    lab.node.settings.write_text(tripod_cluster.render_ini(lab.node.settings.read_text(), {("backup", "interval"): "30s"}))
    lab.store.modes = {"full"}
    lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE)
    lab.import_image(lab.images["transfer"], transfer_image.NAME)
    lab.power_on(1)
    lab.until("the application runs", lambda: lab.kubectl("exec", "-n", "notes", "deployment/app", "--", "cat", "/pages/note").out == "notes/pages")
    lab.until("the backup has failed", (lab.node.data / "board/backup-failure").exists)


def check_unchanged(t, expected):
    now = released_applications.observe(t)
    assert expected["aside"] in expected["folders"]
    for folder in expected["folders"].values():  # the failed backup has counted, and has marked the folders without an origin
        del folder["origin"]["version"]["saves"]
        if not folder["origin"]["version"]["id"]:
            del folder["origin"]
    for name, seen in now.items():
        assert contains(seen, expected[name]), (name, seen, expected[name])
    assert expected["aside"].rpartition("/")[2] in str(t.cluster.status()["problems"])


def check_images(lab):
    def open_damage():
        return [each["subject"] for each in lab.status()["boards"][0]["damage"]["incidents"] if "healedTime" not in each]
    assert len(open_damage()) == 1 and len(list(lab.node.data.glob("images/damaged/*"))) == 1
    assert {"lab.test/whole:1", "lab.test/damaged:1"} <= set(lab.tripod("image", "list", "--dir", lab.node.data / "images").out.split())
    lab.import_image(tiny_image("damaged"), "lab.test/damaged:1")
    assert not list(lab.node.data.glob("images/damaged/*"))
    lab.until("the damage is healed", lambda: not open_damage())


def check_ingress_is_taken_over(lab):
    """The board removes only what it recognizes as tripod's own."""
    lab.kubectl("delete", "-n", "notes", "ingress/notes")
    lab.until("its certificate is removed", lambda: not released_applications.local_certificates(lab))
    lab.tripod("config", "set", "ingress.controller=none")
    lab.until("Traefik is removed", lambda: not lab.kubectl("get", "-A", "daemonsets", "-o=name").out)


def finish_import(lab, folder, expected):
    assert annotations_of(lab, "shop", "pvc/second")["tripod.dev/importing"] and files_of(folder_of(lab, "shop", "second")) != expected["second"]
    (folder_of(lab, "shop", "first") / "later").touch()
    done = lab.tripod("import", folder / "shop", "--class=ssd=local-path", "--yes", "-o=json")
    lab.kubectl("-n", "shop", "rollout", "status", "deployment/app")
    (folder_of(lab, "shop", "first") / "later").unlink()  # a claim that was complete is not filled again
    for claim, files in expected.items():
        assert files_of(folder_of(lab, "shop", claim)) == files, (claim, done)
        assert "tripod.dev/importing" not in annotations_of(lab, "shop", f"pvc/{claim}")


def finish_export(lab, folder):
    lab.tripod("export", folder / "notes", "--namespace=notes", "--yes")
    with tarfile.open(folder / "notes/volumes/notes/pages.tar") as archive:
        saved = {each.name.removeprefix("./"): hashlib.sha256(archive.extractfile(each).read()).hexdigest() for each in archive if each.isfile()}
    assert saved == files_of(folder_of(lab, "notes", "pages"))


def finish_restore(lab):
    assert annotations_of(lab, "wiki", "pvc/pages")["tripod.dev/restoring-from"]
    for flags, outcome in (((), "restored"), (("--as=copy",), "kept")):
        done = lab.tripod("restore", "--namespace=wiki", *flags, "--yes", "-o=json")
        assert [each["outcome"] for each in done.json()["volumes"]] == [outcome], done
    assert annotations_of(lab, "copy", "pvc/pages")["tripod.dev/restored-from"] in done.err + done.out, done
    assert lab.until("it runs", lambda: lab.kubectl("exec", "-n", "wiki", "deployment/app", "--", "cat", "/pages/note")).out == "wiki/pages"
    assert "tripod.dev/restoring-from" not in annotations_of(lab, "wiki", "namespace/wiki") | annotations_of(lab, "wiki", "pvc/pages")


def check_backups(lab, recorded):
    listed = lab.tripod("backup", "list", "-o=json").json()["backups"]
    assert contains(listed, recorded), (listed, recorded)
    assert recorded[0]["inconsistent"] == ["default/files"] and lab.restic("snapshots", "--json", "--tag=draft").json()


def back_up(lab, recorded):
    """The next backup follows the recorded ones, and removes their drafts."""
    lab.store.modes = set()
    lab.until("a backup is made", lambda: lab.tripod("backup", "--now"))
    tags = [tag for each in lab.restic("snapshots", "--json").json() for tag in each["tags"]]
    sequence = sorted(int(tag.partition("=")[2]) for tag in tags if tag.startswith("sequence="))
    assert len(set(sequence)) == len(sequence) > len(recorded) and "draft" not in tags, tags


def test_the_board_goes_on_and_finishes_what_was_interrupted(t):
    lab = t.cluster
    for folder, expected in lab_recordings(t, "applications"):
        store = lab.store = rest_mock.Store()
        store.files = {f"/{file.relative_to(folder / 'restic')}": file.read_bytes() for file in folder.glob("restic/**/*") if file.is_file()}
        lab.target = f"rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab"
        lab.passphrase.write_text(claim_folders.PASSPHRASE)
        with rest_mock.serving(f"{lab.subnet}.1", store):
            start_board(lab, folder)
            check_unchanged(t, expected)
            check_images(lab)
            check_backups(lab, expected["backups"])
            finish_export(lab, folder)
            finish_import(lab, folder, expected["shop"])
            lab.until("no transfer pod is left", lambda: not lab.kubectl("get", "pods", "-A", "-l=tripod.dev/transfer", "-o=name").out)
            finish_restore(lab)
            back_up(lab, expected["backups"])
            check_ingress_is_taken_over(lab)
