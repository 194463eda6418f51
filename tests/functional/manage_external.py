"""The external topology on machines that run the package's service: first with etcd on boards, then with real etcd. The tests build on
each other. Failures in the midst of these operations are in tests/sim/operations."""

import json

from alert_receiver import Receiver
from harness import Background, peer, run, wait_for
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(6, ("etcd-stable", "etcdctl")), False, True, 400
SERVERS = (1, 2)


def roles(lab):
    return {each["name"]: each["role"] for each in lab.status()["boards"]}


def problems(lab):
    return {(each["id"], each["subject"]) for each in lab.status()["problems"] if each["id"] not in ("NoBackup", "BackupOld", "DiskNearlyFull")}


def wait_problems(lab, *expected):
    def check():
        assert problems(lab) == set(expected), lab.tripod("status", check=False).out
        return True
    lab.until(f"the problems are {expected}", check)


def wait_alert(lab, receiver, name, subject):
    lab.until(f"the alert {name}", lambda: any(each["labels"]["alertname"] == name and subject in json.dumps(each) for each in receiver.alerts))


def start_receiver(t):
    receiver = Receiver(f"{t.cluster.subnet}.1")
    t.cleanups.callback(receiver.shutdown)
    return receiver


def test_init_refuses_what_cannot_work(t):
    lab = t.cluster
    init = ["init", "--dir", lab.folder / "refused", "--address", "192.0.2.11/24"]
    lab.refused("is etcd-2's own", *init, "--topology", "external", "--boards", "6", "--virtual-ip", "192.0.2.15")
    pki = lab.folder / "other-pki"
    lab.tripod("pki", "init", "--dir", pki, "--board", "a=192.0.2.21")
    lab.refused("--etcd-keyfile", *init, "--etcd-servers", "https://192.0.2.21:2379", "--etcd-cafile", pki / "etcd-ca.crt",
                "--etcd-certfile", pki / "a/apiserver-etcd-client.crt", "--etcd-keyfile", pki / "a/apiserver.key")
    assert not (lab.folder / "refused").exists()


def test_adopt_makes_it(t):
    lab = t.cluster
    lab.timeout = 20
    lab.insert_blank(1, 2, 3, 4, 5)
    lab.wait_discovered(5)
    adopt = ("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--no-pods", "--encrypt-secrets", "--yes")
    lab.refused("expected stacked or external", *adopt, "--topology", "outside")
    lab.refused("need 6 boards, but there are 5", *adopt, "--topology", "external", "--etcd-boards", "5")
    lab.tripod(*adopt, "--topology", "external", "etcd.quota-backend-bytes=100000000")
    assert roles(lab) == {"board-1": "apiserver", "board-2": "apiserver", "etcd-1": "etcd", "etcd-2": "etcd", "etcd-3": "etcd"}
    wait_problems(lab)
    lab.until("it would survive", lambda: lab.status()["survival"]["level"] == "good")
    assert not list(lab.boards[2].data.glob("pki/encryption*"))
    lab.write_data()
    lab.refused("is for the stacked topology", "board", "replace", "etcd-1", "--role", "member")
    lab.refused("would go on serving", "board", "remove", "board-2")
    assert "changed board-1, board-2\n" in lab.tripod("config", "set", "apiserver.etcd-compaction-interval=7m").out


def test_dead_boards_are_reported_and_replaced(t):
    lab, receiver = t.cluster, start_receiver(t)
    lab.tripod("config", "set", f"alerts.webhook={receiver.url}", "alerts.patience=2s")
    lab.cut_power(2, 5)
    wait_problems(lab, ("BoardGone", "board-2"), ("BoardGone", "etcd-3"))
    lab.insert_blank(6)
    lab.wait_discovered(1)
    lab.tripod("board", "replace", "etcd-3", "--address", lab.address(6), "--yes")
    assert lab.address(6) in lab.tripod("config", "get", "apiserver.etcd-servers", "--board", "board-1").out
    wait_alert(lab, receiver, "BoardGone", "board-2")
    lab.insert_blank(2)
    lab.wait_discovered(1)
    lab.tripod("board", "replace", "board-2", "--yes")
    lab.tripod("config", "set", "alerts.webhook-")
    wait_problems(lab)
    lab.check_data(SERVERS)


def test_rotation_backup_and_restore(t):
    lab = t.cluster
    lab.tripod("certs", "rotate", "--yes")
    lab.tripod("certs", "rotate", "--finish", "--yes")
    lab.check_data(SERVERS)
    lab.tripod("backup", lab.folder / "boards.backup")
    kept = dict(lab.written)
    lab.write_data()
    lab.insert_blank(1, 3)
    lab.wait_discovered(2)
    lab.tripod("restore", lab.folder / "boards.backup", "--dir", lab.home, "--yes")
    lab.written = kept
    lab.check_data(SERVERS)
    lab.refused("topology is external", "token", "create", "--board", f"board-9={lab.address(9)}/24")


def start_real_etcd(t, number, data=None):
    lab = t.cluster
    pki, address = lab.folder / "etcd-pki", lab.address(number)
    return t.cleanups.enter_context(Background([
        *lab.network.launcher(number - 1), peer("etcd-stable"), f"--name=etcd-{number}", f"--data-dir={data or lab.folder / f'etcd-{number}'}",
        f"--listen-client-urls=https://{address}:2379", f"--advertise-client-urls=https://{address}:2379", "--client-cert-auth",
        f"--cert-file={pki}/etcd-{number}/etcd-server.crt", f"--key-file={pki}/etcd-{number}/etcd-server.key",
        f"--trusted-ca-file={pki}/etcd-ca.crt", f"--listen-peer-urls=http://{address}:2380", *peer_flags(lab, number)]))


def peer_flags(lab, number):
    return [f"--initial-advertise-peer-urls=http://{lab.address(number)}:2380",
            "--initial-cluster=" + ",".join(f"etcd-{each}=http://{lab.address(each)}:2380" for each in (4, 5, 6))]


def test_real_etcd_is_watched_and_backed_up(t):
    lab, receiver = t.cluster, start_receiver(t)
    lab.cut_power(1, 2, 3, 4, 5, 6)
    lab.home, lab.written, pki = lab.folder / "second", {}, lab.folder / "etcd-pki"
    lab.tripod("pki", "init", "--dir", pki, "--board", ",".join(f"etcd-{number}={lab.address(number)}" for number in (4, 5, 6)))
    members = [start_real_etcd(t, number) for number in (4, 5, 6)]
    urls = [f"https://{lab.address(number)}:2379" for number in (4, 5, 6)]
    lab.insert_blank(*SERVERS)
    lab.wait_discovered(2)
    adopt = ("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--no-pods", "--yes", "--etcd-servers", ",".join(urls))
    lab.refused("--etcd-cafile: expected a file", *adopt)
    lab.tripod(*adopt, "--etcd-cafile", pki / "etcd-ca.crt", "--etcd-certfile", pki / "etcd-client.crt", "--etcd-keyfile", pki / "etcd-client.key",
               f"alerts.webhook={receiver.url}", "alerts.patience=2s")
    lab.until("it would survive", lambda: lab.status()["survival"]["level"] == "good")
    wait_problems(lab)
    assert all(url in lab.tripod("status").out for url in urls)
    lab.write_data()
    lab.tripod("certs", "rotate", "--yes")
    lab.tripod("certs", "rotate", "--finish", "--yes")
    lab.refused("does not run on boards", "config", "set", "etcd.heartbeat-interval=200")
    lab.refused("change its members with etcdctl", "board", "remove", "etcd-4")

    members[0].stop()
    wait_alert(lab, receiver, "EtcdEndpointDown", urls[0])
    wait_problems(lab, ("EtcdEndpointDown", urls[0]))
    backup = lab.folder / "real.backup"
    lab.tripod("backup", backup)
    kept = dict(lab.written)
    lab.write_data()
    members[1].stop()
    # A status that begins while the quorum still seems to exist waits for the API's timeouts.
    wait_for("no quorum", lambda: ("NoQuorum", "cluster") in problems(lab), 120, 1)
    assert "tripod recover" not in lab.tripod("status", check=False).out
    lab.refused("tripod cannot restore it", "restore", backup, "--dir", lab.home, "--yes")

    members[2].stop()
    unpacked = lab.tripod("restore", backup, "--dir", lab.home, "--keys-only", "-o", "json").json()
    snapshot = unpacked["snapshot"]
    saved = lab.folder / unpacked["boardsFolder"] / "board-2"
    assert "etcd-servers" in (saved / "tripod.ini").read_text() and (saved / "pki/ca.crt").exists()
    for number in (4, 5, 6):
        data = lab.folder / f"restored-{number}"
        run([peer("etcdctl"), "snapshot", "restore", snapshot, f"--name=etcd-{number}", f"--data-dir={data}", *peer_flags(lab, number),
             "--initial-cluster-token=restored"])
        start_real_etcd(t, number, data)
    lab.written = kept
    lab.until("the state of the backup is served", lambda: lab.check_data(SERVERS) or True)
