"""Cards of 1 GiB back up PostgreSQL and files into a repository of restic. Then all cards are lost, and blank ones are restored from it. The
tests build on each other."""

import dataclasses
import itertools
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import image_command
import postgres
import rest_mock
import volume_lab
from cluster_checks import cut_power
from emulated_boards import SEGMENT
from harness import peer, run, tripod_cluster

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1800
OPTIONS = dataclasses.replace(volume_lab.options(), memory_mib=1024)
REPOSITORY, STORE, SLEEP = f"rest:http://{SEGMENT}1:{rest_mock.PORT}/lab", rest_mock.Store(), "exec sleep 1d"
FILL = "mkdir a; for n in $(seq 20); do head -c 200000 /dev/urandom > a/$n; done; ln -s a/1 link; chown 7:8 . a/2; chmod 2750 ."
LISTING = "md5sum a/*; stat -c '%n %a %u:%g %F %Y' . a a/* link"


def lab_of(t):
    return volume_lab.lab_of(t, postgres=postgres.image)


def tripod(lab, *words, **how):
    return run([tripod_cluster.program("tripod"), *words], timeout=1500, **how,
               env={"PATH": f"{Path(peer('restic')).parent}:{os.environ['PATH']}", "KUBECONFIG": str(lab.cluster.cards / "admin.conf")})


def listings(lab):
    return {name: lab.until(f"{name} is read", lambda name=name: lab.shell(f"{name}-0", f"cd /{name}; {LISTING}", check=False))
            for name in ("photos", "notes")}


def elections(lab):
    return sum(board.console_text().count("this member leads") for board in lab.cluster.boards)


def test_the_database_commits_throughout_a_backup(t):
    lab = lab_of(t)
    t.cluster.cleanups.enter_context(rest_mock.serving(f"{SEGMENT}1", STORE))
    lab.passphrase, lab.login = t.write("passphrase", "two words"), t.write("login", rest_mock.LOGIN)
    lab.client = postgres.start(lab)
    for name, storage_class in (("photos", "local-path"), ("notes", "replicated")):
        lab.claim(name, "32Mi", storage_class)
        lab.start_set(name, lab.pod_spec(SLEEP, [name]))
        lab.shell(f"{name}-0", f"cd /{name}; {FILL}")
    tripod(lab, "config", "set", f"backup.target=restic:{REPOSITORY}", f"backup.passphrase-file=@{lab.passphrase}",
           f"backup.rest-credentials-file=@{lab.login}")
    lab.until("the schedule makes a backup", lambda: tripod(lab, "status", "-o=json", check=False).json()["lastBackup"], 900)
    for name in ("photos", "notes"):
        lab.shell(f"{name}-0", f"date >> /{name}/a/3")
    lab.listings, terms = listings(lab), elections(lab)
    lab.client.wait_commits()
    lab.saved_commits, began = list(lab.client.commits), time.monotonic()
    tripod(lab, "backup", "--now")
    times = [began, *(sent for *_, sent in lab.client.commits if sent > began), time.monotonic()]
    assert len({int(10 * (each - began) / (times[-1] - began)) for each in times[1:-1]}) >= 10, times
    assert elections(lab) == terms
    print(f"         {len(times)} commits in the {times[-1] - began:.0f} s of the backup; the longest pause is "
          f"{max(b - a for a, b in itertools.pairwise(times)):.1f} s")
    assert [each["complete"] for each in tripod(lab, "backup", "list", "-o=json").json()["backups"]] == [True, True]
    lab.backup = tripod(lab, "backup", "list", "-o=json").json()["backups"][0]["name"]


def test_restic_has_limits_and_reads_lately_changed_files_again(t):
    lab = lab_of(t)
    limits = lab.host_shell(t.cluster.boards[0], "cd /proc/1/root/sys/fs/cgroup/tripod-backup; cat memory.max io.max memory.peak")
    assert f"{320 << 20}\n" in limits and f"rbps={20 << 20} wbps={20 << 20}" in limits, limits
    print(f"         at most {int(limits.split()[-1]) >> 20} MiB, with the page cache")
    user, password = rest_mock.LOGIN.split(":")
    snapshots = run([peer("restic"), "--no-cache", "-r", REPOSITORY, "-p", lab.passphrase, "snapshots", "--json", "--tag", lab.backup],
                    env={"RESTIC_REST_USERNAME": user, "RESTIC_REST_PASSWORD": password}).json()
    changed = {Path(each["paths"][0]).name: each["summary"]["files_changed"] for each in snapshots}
    assert (changed["photos"], changed["notes"]) == (1, 20), changed


def test_a_backup_that_hangs_does_not_hold_a_volume(t):
    lab = lab_of(t)
    lab.request("PATCH", f"{volume_lab.CLAIMS}/data", {"metadata": {"annotations": {"tripod.dev/backup": "false"}}})
    lab.claim("doomed", "16Mi")
    lab.start_pod("first", lab.pod_spec(SLEEP, ["doomed"]))
    lab.shell("first", "head -c 2000000 /dev/urandom > /doomed/upload")
    (primary, replica), name = lab.wait_state("doomed"), lab.volumes()["doomed"]["name"]
    STORE.modes = {"stalls"}
    with ThreadPoolExecutor(1) as thread:
        try:
            backup = thread.submit(tripod, lab, "backup", "--now")
            assert STORE.stalled.wait(600)
            lab.delete_pod("first")
            lab.start_pod("moved", lab.pod_spec(SLEEP, ["doomed"], board=replica))
            lab.shell("moved", "rm /doomed/upload")
            lab.delete_pod("moved")
            lab.request("DELETE", f"{volume_lab.CLAIMS}/doomed")
            lab.until("only the snapshot is left",
                      lambda: lab.host_shell(primary, f"cat /sys/block/*/dm/name | grep {name}") == f"{name}-snapshot", 120)
        finally:
            STORE.modes = set()
        backup.result()
    lab.until("the snapshot is gone", lambda: name not in lab.host_shell(primary, "cat /sys/block/*/dm/name || true"))


def test_one_claim_is_restored_once_its_pods_have_stopped(t):
    lab = lab_of(t)
    lab.shell("photos-0", "rm -r /photos/*")
    assert "stop its pods" in tripod(lab, "volume", "restore", "default/photos", "--backup", lab.backup, "--yes", check=False).err
    lab.shell("notes-0", "rm -r /notes/*")
    for name in ("photos", "notes"):
        lab.scale(name, 0)
        lab.until("it is unmounted", lambda name=name: not lab.volumes().get(name, {}).get("mounted"))
        done = tripod(lab, "volume", "restore", f"default/{name}", "--backup", lab.backup, stdin="yes\n")
        assert name != "notes" or "are set aside" in done.err, done
        lab.scale(name, 1)
    assert listings(lab) == lab.listings


def restore_onto_blank_cards(t, boards):
    lab, image = lab_of(t), t.folder / "generic.img"
    lab.client.stopped.set()
    image_command.write_generic("qemu-q35", image, compress=False)
    cut_power(t, [board for board in t.cluster.boards if board.pid()])
    for board in boards:
        board.disk.stop()
        run(["cp", "--sparse=always", image, board.disk_file])
        os.truncate(board.disk_file, volume_lab.DISK_BYTES)
    lab.power_on(*boards)

    def blank():
        found = run([tripod_cluster.program("tripod"), "discover", "-o=json"], env={"HOME": str(t.folder), "KUBECONFIG": ""},
                    check=False).json()["boards"]
        return len(found) == len(boards) and not any("%" in each["address"] for each in found) and [each["address"] for each in found]
    done = run([tripod_cluster.program("tripod"), "restore", f"restic:{REPOSITORY}", "--passphrase-file", lab.passphrase, "--rest-credentials-file",
                lab.login, "--backup", lab.backup, "--dir", t.folder / f"home-{len(boards)}", "--with", ",".join(lab.until("blank cards", blank)),
                "--yes", "-o=json"], timeout=1500, env={"PATH": str(Path(peer("restic")).parent), "HOME": str(t.folder), "KUBECONFIG": ""})
    assert [each["outcome"] for each in done.json()["volumes"]] == ["restored"] * 3, done
    assert listings(lab) == lab.listings

    def read():
        with postgres.Connection(lab.wait_running("pg-0")) as connection:
            return set(connection.query("select n || ' ' || token from commits")), int(connection.query("select n from counter")[0])
    rows, counter = lab.until("the table is read", read)
    assert {f"{number} {token}" for number, token, *_ in lab.saved_commits} <= rows
    assert sorted(int(row.split()[0]) for row in rows) == list(range(1, counter + 1))
    print(f"         {len(rows)} commits are back, of which {len(lab.saved_commits)} were before the backup")


def test_blank_cards_get_all_data_back(t):
    restore_onto_blank_cards(t, t.cluster.boards)


def test_one_blank_card_is_enough(t):
    restore_onto_blank_cards(t, t.cluster.boards[:1])
