"""Certificates and backups, on machines that run the package's service."""

import shutil

import drills
import s3_mock
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480


def test_kubeconfigs_for_other_users(t):
    lab = t.cluster
    drills.adopt(lab, "--no-pods")
    lab.tripod("config", "set", "node.ca-key-file-", "node.etcd-ca-key-file=")
    ada = t.write("ada.conf", lab.tripod("kubeconfig", "ada", "--group", "family").out)
    assert "family" in lab.until("it is served", lambda: lab.kubectl("--kubeconfig", ada, "auth", "whoami")).out
    lab.refused("certificate of an administrator", "status", "--kubeconfig", ada)
    brief = t.write("brief.conf", lab.tripod("kubeconfig", "bo", "--group", "system:masters", "--ttl", "240h").out)
    assert "tripod certs renew" in lab.tripod("status", "--kubeconfig", brief, check=False).out
    assert lab.tripod("certs", "check", "--kubeconfig", brief, check=False).code == 1


def test_everything_has_expired_and_no_board_signs(t):
    lab = t.cluster
    lab.cut_power(1, 2, 3)
    expiring = t.folder / "expiring"
    shutil.copytree(lab.pki, expiring, ignore=shutil.ignore_patterns("board-*"))
    lab.tripod("pki", "init", "--dir", expiring, "--lifetime", "10s", "--board", ",".join(f"board-{n}={lab.address(n)}" for n in (1, 2, 3)))
    (lab.home / "admin.conf").write_text(lab.tripod("kubeconfig", "kubernetes-admin", "--group", "system:masters", "--ttl", "12s").out)
    for board in lab.boards:
        shutil.copytree(expiring / f"board-{board.number}", board.data / f"pki/board-{board.number}", dirs_exist_ok=True)
    lab.until("it has expired", lambda: lab.refused("if the clock is right: tripod certs renew", "status"))
    lab.power_on(1, 2, 3)
    lab.until("the servers refuse to start", lambda: all("the certificate expired" in board.log_tail() for board in lab.boards))
    assert "board-1, board-2, board-3" in lab.tripod("certs", "renew").out
    lab.tripod("certs", "check")
    lab.check_data()


def test_the_authorities_are_rotated(t):
    lab = t.cluster
    lab.tripod("config", "set", "node.ca-key-file=/var/lib/tripod/pki/ca.key", "node.etcd-ca-key-file=/var/lib/tripod/pki/etcd-ca.key")
    lab.refused("no rotation has begun", "certs", "rotate", "--finish")
    lab.tripod("certs", "rotate", "--yes")
    old = shutil.copy(lab.home / "admin.conf", t.folder / "old.conf")
    root = ("get", "configmap", "kube-root-ca.crt", "-o", r"jsonpath={.data.ca\.crt}")
    lab.until("pods are given both", lambda: lab.kubectl(*root).out.count("BEGIN") == 2)
    drills.interrupt(lab, "with the new settings", "certs", "rotate", "--finish", "--yes")
    lab.wait_healthy()
    lab.tripod("certs", "rotate", "--finish", "--yes")
    lab.check_data()
    lab.refused("no board of this cluster answers", "status", "--kubeconfig", old)
    assert lab.kubectl("--kubeconfig", old, "get", "secrets", check=False).code == 1
    lab.until("pods are given the new one", lambda: lab.kubectl(*root).out == (lab.pki / "ca.crt").read_text())


def test_a_scheduled_backup_restores_the_running_cluster(t):
    lab = t.cluster
    server = s3_mock.serve(t, f"{lab.subnet}.1", s3_mock.Store())
    server.objects["lab/notes.txt"] = b"mine"

    def credentials(key):
        return "backup.s3-credentials-file=@" + str(t.write("s3", f"[default]\naws_access_key_id = {key}\naws_secret_access_key = secret\n"))
    lab.tripod("config", "set", "--board=board-2", "backup.target=s3://bucket/lab", f"backup.s3-endpoint=http://{lab.subnet}.1:9000",
               credentials("wrong"), "backup.interval=30s", "backup.retention=1", "backup.passphrase-file=@" + str(t.write("words", "a b \r\n")))
    lab.until("status has the failure", lambda: "403 InvalidAccessKeyId" in lab.tripod("status", check=False).out)
    metrics = (f"--server=https://{lab.address(2)}:6444", "get", "--raw=/metrics")
    lab.until("so has Prometheus", lambda: "\ntripod_backup_failed 1" in lab.kubectl(*metrics).out)
    lab.tripod("config", "set", "--board=board-2", credentials("key"))
    t.eventually("an old one is removed", lambda: server.deleted, 240)
    assert "lab/notes.txt" in server.objects and lab.status()["lastBackup"]
    file = t.folder / "scheduled.backup"
    restore = ("restore", file, "--dir", lab.home, "--passphrase-file", t.write("same-words", "a b"))
    lab.kubectl("delete", "secret", "data-0")
    for content, message in ((server.deleted[0][:-1], "the file is damaged"), (b"", "no backup of tripod"), (server.deleted[0], "nothing was")):
        file.write_bytes(content)
        lab.refused(message, *restore)
    lab.tripod(*restore, "backup.target=", "--yes")
    lab.check_data()
    assert all(list(board.data.glob("etcd-replaced-*/raft.db")) for board in lab.boards)
