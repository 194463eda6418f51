"""Three cards take over the changes of class that earlier releases have left in etcd (tests/compat/class-changes). The recordings have no
blocks of the new volume, so no pod uses it here."""

import volume_lab
from released_class_changes import CLAIM, VOLUMES, load, recorded_changes

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1800
OPTIONS = volume_lab.options()


def old_folder(lab, change):
    return "/proc/1/root" + lab.request("GET", f"{VOLUMES}/{change['old']}")["spec"]["local"]["path"]


def annotations(lab, path):
    return lab.request("GET", path)["metadata"]["annotations"]


def test_a_change_before_its_commit_is_undone_and_can_be_repeated(t):
    lab = volume_lab.lab_of(t)
    for change in recorded_changes():
        load(t, change, "copied")
        lab.until("the copy is gone", lambda: not lab.request("GET", f"{VOLUMES}/{change['new']}"))
        lab.wait_problem("its change to replicated has failed")
        assert lab.request("GET", CLAIM)["spec"]["volumeName"] == change["old"] and "tripod.dev/moving-to" not in annotations(lab, CLAIM)
        lab.host_shell(lab.boards[change["board"]], f"mkdir -p {old_folder(lab, change)}; echo saved > {old_folder(lab, change)}/file")
        lab.tripod("volume", "replicate", "default/files", "--yes")
        lab.start_pod("reader", lab.pod_spec("exec sleep 1d", ["files"]))
        assert lab.shell("reader", "grep -q 'drbd.* /files' /proc/mounts; cat /files/file") == "saved"
        lab.delete_pod("reader")
        lab.tripod("volume", "remove-old", "default/files", "--yes")
        lab.request("DELETE", CLAIM)
        lab.until("the volumes are gone", lambda: not lab.volumes() and not lab.request("GET", VOLUMES)["items"])


def test_a_committed_change_is_finished_and_keeps_the_old_data(t):
    lab = volume_lab.lab_of(t)
    for change in recorded_changes():
        old, new = (f"{VOLUMES}/{change[name]}" for name in ("old", "new"))
        for moment in ("committed", "finished"):
            load(t, change, moment)
            lab.until("it is finished",
                      lambda: not {"tripod.dev/copy-of", "tripod.dev/moving-to"} & {*annotations(lab, new), *annotations(lab, CLAIM)})
            assert lab.request("GET", CLAIM)["spec"]["volumeName"] == annotations(lab, old)["tripod.dev/replaced-by"] == change["new"]
            assert lab.request("GET", old)["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
            lab.until("the old data are listed",
                      lambda: [each["volume"] for each in lab.tripod("volume", "list", "-o=json").json()["oldData"]] == [change["old"]])
