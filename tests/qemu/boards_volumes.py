"""The life of replicated volumes on three emulated boards. The tests build on each other."""

import re
import signal
import socket

import volume_lab
from cluster_checks import cut_power
from harness import run, tripod_cluster
from volume_lab import CLAIMS, PODS, lab_of

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1200
OPTIONS = volume_lab.options(rebuild_delay="20s")
SLEEP = "exec sleep 1d"
WRITE = "head -c 3000000 /dev/urandom > /data/file; md5sum /data/file > /data/sum; sync"
CHECK = "md5sum -c /data/sum"
COPIES = "find /proc/1/root/var/lib/tripod/ -name '*.img'"


def container_of(lab):
    return lab.request("GET", f"{PODS}/app-0")["status"]["containerStatuses"][0]["containerID"]


def volume_series(board):
    return "".join(re.findall(r"(?m)^tripod_volume_.*\n", board.get("/metrics", timeout=60)[1]))


def test_a_claim_gets_two_copies_and_its_size_is_enforced(t):
    lab = lab_of(t)
    lab.claim("data", "32Mi")
    board = lab.start_set("app", lab.pod_spec(SLEEP, ["data"], securityContext={"runAsUser": 1000}))
    assert lab.wait_state("data")[0] is board
    assert lab.shell("app-0", "ls -A /data") == ""
    assert "No space left" in lab.shell("app-0", "dd if=/dev/zero of=/data/big bs=1M count=33 2>&1 || rm /data/big")
    lab.shell("app-0", WRITE)
    assert re.search(r'tripod_volume_current_copies{namespace="default",persistentvolumeclaim="data",\S+ 2', volume_series(board))


def test_it_grows_while_it_is_in_use(t):
    lab = lab_of(t)
    for size in ("1Ti", "96Mi"):
        lab.request("PATCH", f"{CLAIMS}/data", {"spec": {"resources": {"requests": {"storage": size}}}})
        lab.wait_event("data", "MiB for volumes")
    lab.until("the claim has grown", lambda: lab.request("GET", f"{CLAIMS}/data")["status"]["capacity"]["storage"] == "96Mi")
    lab.shell("app-0", f"until fallocate -l 70000000 /data/big; do sleep 1; done; rm /data/big; {CHECK}")


def test_a_restart_of_the_servers_changes_nothing(t):
    lab = lab_of(t)
    holders, container = lab.wait_state("data"), container_of(lab)
    for board in holders:
        recorded = board.console_text().count("copies recorded")
        pid = re.findall(r"server started pid=(\d+)", board.console_text())[-1]
        lab.host_shell(board, f"kill -9 {pid}", check=False)
        lab.until("the server is back", lambda board=board: board.console_text().count("node started") == 2 and board.ready())
        lab.until("the pod is found again", lambda: lab.shell("app-0", f"{WRITE}; echo done", check=False))
        assert board.console_text().count("copies recorded") == recorded
    assert (lab.wait_state("data"), container_of(lab)) == (holders, container)


def test_a_pod_follows_its_volume_and_the_volume_a_pod(t):
    lab = lab_of(t)
    primary, replica = lab.wait_state("data")
    third, = set(t.cluster.boards) - {primary, replica}
    lab.scale("app", 0)
    for board, other in ((replica, primary), (third, replica)):
        lab.start_pod("pinned", lab.pod_spec(SLEEP, ["data"], board=board))
        lab.shell("pinned", f"{CHECK}; {WRITE}")
        assert lab.wait_state("data") == [board, other]
        lab.delete_pod("pinned")
    assert lab.scale("app", 1) is third
    lab.until("the first copy is deleted", lambda: not lab.host_shell(primary, COPIES))


def test_only_boards_reach_the_replication_port(t):
    lab = lab_of(t)
    primary, replica = lab.wait_state("data")  # connected, so that the port is free
    for board in (primary, replica):
        lab.start_pod(board.name, lab.pod_spec("exec nc -ll -p 29700 -e echo open", [], board=board, hostNetwork=True))
        lab.wait_running(board.name)
    assert lab.host_shell(primary, f"sleep 2 | nc -w 3 {replica.ip} 29700") == "open"
    assert lab.shell("app-0", f"for ip in {primary.ip} {replica.ip}; do sleep 2 | nc -w 3 $ip 29700 || echo closed; done") == "closed\nclosed"
    for port, is_open in ((6444, True), (29700, False)):
        with socket.socket() as laptop:
            laptop.settimeout(3)
            assert (laptop.connect_ex((replica.ip, port)) == 0) == is_open
    for board in (primary, replica):
        lab.delete_pod(board.name)


def test_a_local_path_claim_is_copied_and_the_copy_deleted(t):
    lab = lab_of(t)
    listing = "stat -c '%n %a %u:%g %F' . a a/*; cat a/file"
    lab.claim("old", "1Mi", "local-path")
    lab.start_pod("old", lab.pod_spec(SLEEP, ["old"]))
    before = lab.shell("old", f"cd /old; mkdir -m 700 a; date > a/file; ln -s /etc/passwd a/link; chown 7:8 . a/file; chmod 2750 .; {listing}")
    lab.claim("new", "20M", dataSource={"kind": "PersistentVolumeClaim", "name": "old"})
    lab.start_pod("new", lab.pod_spec(SLEEP, ["new"]))
    lab.wait_event("new", "is in use: stop pod old")
    lab.delete_pod("old")
    assert lab.shell("new", f"cd /new; {listing}") == before
    holders, name = lab.wait_state("new"), lab.volumes()["new"]["name"]
    lab.until("it has series", lambda: all(name in volume_series(board) for board in holders))
    lab.delete_pod("new")
    lab.request("DELETE", f"{CLAIMS}/new")
    lab.until("the volume is gone", lambda: "new" not in lab.volumes() and not lab.request("GET", f"/api/v1/persistentvolumes/{name}"))
    assert not any(name in lab.host_shell(board, f"{COPIES}; cat /sys/block/*/dm/name || true") for board in holders)
    lab.until("its series are gone", lambda: not any(name in volume_series(board) for board in holders))


def test_claims_that_cannot_be_met_say_why(t):
    lab = lab_of(t)
    cases = {"many": ("1Mi", {"accessModes": ["ReadWriteMany"]}, "expected ReadWriteOnce"), "large": ("100Gi", {}, "MiB for volumes"),
             "huge": ("7Ei", {}, "at most 4000Gi"),
             "copy": ("1Mi", {"dataSource": {"kind": "PersistentVolumeClaim", "name": "none"}}, "does not exist")}
    for name, (size, spec, _) in cases.items():
        lab.claim(name, size, **spec)
    lab.start_pod("waits", lab.pod_spec(SLEEP, list(cases)))
    for name, (_, _, reason) in cases.items():
        lab.wait_event(name, reason)
    lab.delete_pod("waits")
    for name in cases:
        lab.request("DELETE", f"{CLAIMS}/{name}")
    lab.until("nothing is left of them", lambda: list(lab.volumes()) == ["data"])


def test_a_backup_under_writes_is_restored_into_the_volume(t):
    lab, file = lab_of(t), t.folder / "lab.backup"
    # At any moment one of the two files is whole, and `turn` names it.
    lab.start_pod("writer", lab.pod_spec(
        "cd /data; while :; do for f in a b; do dd if=/dev/urandom of=$f bs=1M count=2 conv=notrunc,fsync; md5sum $f > new; sync; mv new turn; "
        "sync; done; done", ["data"]))
    lab.shell("writer", "until [ -e /data/turn ]; do sleep 1; done")
    lab.tripod("backup", file)
    assert re.search(r"default/data .*Healthy", lab.tripod("status", check=False).out)
    lab.delete_pod("writer")
    lab.shell("app-0", "rm /data/*")
    assert "stop" in lab.tripod("volume", "restore", "default/data", file, "--yes", check=False).err
    lab.scale("app", 0)
    lab.until("it is unmounted", lambda: not lab.volumes()["data"]["mounted"])
    lab.tripod("volume", "restore", "default/data", file, "--yes")
    lab.scale("app", 1)
    lab.shell("app-0", f"{CHECK}; cd /data; md5sum -c turn")
    lab.wait_state("data")


def test_a_restore_of_the_cluster_keeps_the_newer_data(t):
    """The restored etcd names copies that have been replaced since."""
    lab = lab_of(t)
    newer = lab.shell("app-0", f"{WRITE}; cat /data/sum")
    run([tripod_cluster.program("tripod"), "restore", t.folder / "lab.backup", "--dir", t.cluster.cards, "--yes"], timeout=900)
    lab.wait_boards()
    lab.delete_pod("writer")
    assert lab.until("the pod has the volume", lambda: lab.shell("app-0", f"{CHECK} > /dev/null; cat /data/sum", check=False)) == newer
    lab.wait_state("data")


def test_a_board_that_was_cut_off_gives_the_volume_up(t):
    lab = lab_of(t)
    primary, replica = lab.wait_state("data")
    lab.shell("app-0", "setsid sh -c 'while date >> /data/log; do sync; sleep 0.2; done' > /dev/null 2>&1 &")
    lab.away.add(primary)
    primary.pull_cable()
    assert lab.wait_running("app-0", not_on=primary) is replica
    primary.pull_cable(False)
    lab.shell("app-0", f"{CHECK}; {WRITE}")
    lab.wait_boards()
    lab.wait_state("data")
    assert "Primary/" not in lab.host_shell(primary, "cat /proc/drbd")


def test_a_dead_card_fails_over_and_its_copy_is_rebuilt(t):
    lab = lab_of(t)
    primary, replica = lab.wait_state("data")
    lab.away.add(primary)
    primary.disk.send(signal.SIGUSR1)
    assert lab.wait_running("app-0", not_on=primary) is replica
    lab.shell("app-0", f"{CHECK}; {WRITE}")
    lab.wait_event("data", primary.name)
    assert primary not in lab.wait_state("data")
    cut_power(t, [primary])
    lab.scale("app", 0)
    lab.check_copies("data")
