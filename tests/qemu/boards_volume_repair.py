"""A replicated volume that fills up, whose copies differ, or whose file system is damaged, on three emulated boards. The tests build on
each other."""

import re

import volume_lab
from volume_lab import CLAIMS, PODS

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1200
OPTIONS = volume_lab.options(verify_interval="20s")


def start(t):
    return volume_lab.lab_of(t, debugfs=lambda: volume_lab.debian_image(["e2fsprogs"], ["usr/sbin/debugfs"]))


def read(lab, path):
    return lab.until(f"{path} is read", lambda: lab.shell("app-0", f"cat {path}", check=False))


def test_a_full_volume_is_reported_until_it_has_grown(t):
    lab = start(t)
    lab.claim("data", "16Mi")
    lab.start_set("app", lab.pod_spec("exec sleep 1d", ["data"]))
    lab.shell("app-0", "mkdir /data/folder; echo marker | tr a-z A-Z > /data/folder/file; sync; cat /dev/zero > /data/fill || sync")
    assert "raise the claim's storage request" in lab.wait_problem("it is full")["fix"]
    assert re.search(r"default/data .* Full .*\(100%\)", lab.tripod("volume", "list").out)
    lab.wait_event("data", "it is full")
    lab.request("PATCH", f"{CLAIMS}/data", {"spec": {"resources": {"requests": {"storage": "32Mi"}}}})
    lab.until("it has room", lambda: re.search(r"default/data .* Healthy .*\(\d\d%\)", lab.tripod("volume", "list").out))


def test_a_copy_that_has_rotted_is_found_kept_and_replaced(t):
    lab = start(t)
    replica = lab.wait_state("data")[1]
    lab.until("the copies have been compared", lambda: "verifiedAt" in lab.volumes()["data"])
    assert not any("differing-bytes=0" not in line for board in t.cluster.boards for line in re.findall("copies compared.*", board.console_text()))
    with open(replica.disk_file, "r+b") as card:
        card.seek(lab.find_sector(replica, "MARKER"))
        card.write(b"ROTTEN")
    lab.wait_event("data", "found 4 KiB that differed")
    fix = lab.wait_problem("differed from the primary")["fix"]
    lab.wait_state("data")
    assert lab.find_sector(replica, "MARKER") != lab.find_sector(replica, "ROTTEN")
    removal, search = (command.split() for command in re.findall(r"tripod ([^;]+)", fix))
    assert removal[-1].partition("/")[0] in lab.tripod(*search).out
    lab.tripod(*removal, "--yes")
    lab.until("the warnings have ended", lambda: "default/data:" not in lab.tripod("volume", "list").out)


def test_a_file_system_that_e2fsck_gives_up_on_is_repaired(t):
    lab, file = start(t), t.folder / "before.backup"
    primary = lab.wait_state("data")[0]
    assert "stop its pods" in lab.tripod("volume", "repair", "default/data", file, "--yes", check=False).err
    lab.scale("app", 0)
    lab.until("it is unmounted", lambda: not lab.volumes()["data"]["mounted"])
    lab.host_shell(primary, "debugfs -w -R 'clri data/folder' /dev/drbd700", "debugfs")
    lab.scale("app", 1)
    uid = lab.request("GET", f"{PODS}/app-0")["metadata"]["uid"]
    lab.shell("app-0", "ls /data/folder", check=False)
    lab.wait_event("data", "has stopped after an error")
    assert lab.wait_problem("it cannot be mounted")["fix"] == "tripod volume repair default/data FILE"
    done = lab.tripod("volume", "repair", "default/data", file, "--yes")
    assert "lost+found" in done.out and f"tripod volume restore default/data {file}" in done.out and "not encrypted" in done.err, done
    lab.until("the report is logged", lambda: "the file system is repaired" in primary.console_text(), 20)
    assert read(lab, "/data/lost+found-1/*") == "MARKER"
    assert lab.request("GET", f"{PODS}/app-0")["metadata"]["uid"] != uid
    lab.wait_state("data")
    assert "exists" in lab.tripod("volume", "repair", "default/data", file, "--yes", check=False).err
