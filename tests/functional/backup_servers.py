"""Scheduled backups on real servers from conda-forge, which are killed in the middle, as are the job and the board."""

import base64
import contextlib
import json
import os
import socket
import subprocess
import time

import claim_folders
import rest_mock
import s3_mock
from harness import Background, peer, run, wait_for
from managed_lab import Place

PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = Place(1, ("rclone", "weed", "restic")), False, True, 1500
PORT = 9000


def rclone(t, address):
    (t.folder / "rclone/bucket").mkdir(parents=True, exist_ok=True)
    return [peer("rclone"), "serve", "s3", t.folder / "rclone", "--auth-key", "key,secret", "--addr", f"{address}:{PORT}"]


def rest_server(t, address):
    return [peer("rclone"), "serve", "restic", t.folder / "rest", "--addr", f"{address}:{PORT}"]


def make_bucket(lab):
    remote = f":s3,provider=Other,access_key_id=key,secret_access_key=secret,endpoint='http://{lab.subnet}.1:{PORT}':bucket"
    lab.until("the bucket is there", lambda: run([peer("rclone"), "mkdir", remote]))


def seaweedfs(t, address):
    (t.folder / "weed").mkdir(exist_ok=True)
    users = {"identities": [{"name": "lab", "credentials": [{"accessKey": "key", "secretKey": "secret"}], "actions": ["Admin"]}]}
    return [peer("weed"), "server", f"-dir={t.folder}/weed", f"-ip={address}", "-s3", f"-s3.port={PORT}", "-master.volumeSizeLimitMB=200",
            "-volume.fileSizeLimitMB=64", f"-s3.config={t.write('users.json', json.dumps(users))}", "-master.telemetry=false"]


@contextlib.contextmanager
def running(t, command):
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd=t.folder) as server:
        try:
            t.cluster.until("the server listens", lambda: socket.create_connection((f"{t.cluster.subnet}.1", PORT), 1).close() is None)
            yield server
        finally:
            server.kill()


def prepare(lab):
    """One board whose backup has several parts."""
    if lab.home.exists():
        return
    claim_folders.install_restic(lab)
    claim_folders.record_starts(lab)
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes")
    lab.write_data()
    for number in range(22):
        lab.kubectl("create", "-f-", stdin=json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"large-{number}"},
                                                       "binaryData": {"data": base64.b64encode(os.urandom(700_000)).decode()}}))
    (lab.boards[0].root / "key").write_text(s3_mock.CREDENTIALS)


def exercise(t, make_command):
    lab = t.cluster
    prepare(lab)
    address, name = f"{lab.subnet}.1", make_command.__name__
    job = lab.boards[0].backup_job(f"target = s3://bucket/{name}\ns3-endpoint = http://{address}:{PORT}\ns3-credentials-file = /key\nretention = 2")
    target = (f"s3://bucket/{name}", f"--s3-endpoint=http://{address}:{PORT}", "--s3-credentials-file", lab.boards[0].root / "key")

    def check_all():
        names = [each["name"] for each in lab.tripod("backup", "list", *target, "-o", "json").json()["backups"]]
        for each in names:
            assert "whole" in lab.tripod("restore", *target, "--backup", each, "--dir", t.folder / "check", "--keys-only").out
        time.sleep(1)  # the name of a backup has whole seconds
        return names

    with running(t, make_command(t, address)) as server:
        make_bucket(lab)
        lab.until("the first backup", lambda: run(job, timeout=200))
        first, shown = check_all(), lab.status()["lastBackup"]
        with Background(job) as killed:
            killed.wait_for_line("a part", lambda line: "uploaded part 1" in line)
            killed.child.kill()
        assert check_all() == first and lab.status()["lastBackup"] == shown
        interrupted = t.cleanups.enter_context(Background(job))
        interrupted.wait_for_line("a part", lambda line: "uploaded part 1" in line)
        server.kill()
    with running(t, make_command(t, address)):
        counts = interrupted.child.wait(300) == 0
        assert (lab.status()["lastBackup"] != shown) == counts, interrupted.lines
        assert len(lab.until("the server is back", check_all)) == 1 + counts, interrupted.lines
        for _ in range(2):
            assert "warning" not in run(job, timeout=200).err
            names = check_all()
        assert len(names) == 2 and first[0] not in names
        lab.kubectl("delete", "secret", *lab.written)
        lab.tripod("restore", *target, "--backup", names[0], "--dir", lab.home, "--yes")
        lab.check_data([1])


def test_rclone(t):
    exercise(t, rclone)


def test_seaweedfs(t):
    exercise(t, seaweedfs)


def exercise_repository(t, make_command, repository):
    lab, name = t.cluster, make_command.__name__.replace("_", "-")
    prepare(lab)
    address, key = f"{lab.subnet}.1", lab.boards[0].root / "key"
    folder, passphrase = claim_folders.add_claim(lab, name, lab.boards[0]), t.write("passphrase", "a b")
    target = f"restic:{repository.format(f'http://{address}:{PORT}')}"
    secrets = ("--passphrase-file", passphrase, *(("--s3-credentials-file", key) if repository.startswith("s3") else ()))

    def start_upload(store):
        """Returns once the server has a part of the new data."""
        def size():
            return int(run(["du", "-sb", store], check=False).out.split()[0])
        before = size()
        (folder / "file").write_bytes(os.urandom(50_000_000))
        command = t.cleanups.enter_context(lab.background("backup", "--now"))
        wait_for("an upload", lambda: size() > before + 5_000_000, 120, 0.01)
        return command

    def check_newest(expected):
        newest = lab.tripod("backup", "list", "-o=json").json()["backups"][0]["name"]
        assert "whole" in lab.tripod("restore", target, *secrets, "--backup", newest, "--dir", t.folder / "check", "--keys-only").out
        (folder / "file").unlink()
        lab.tripod("volume", "restore", f"default/{name}", "--yes")
        assert claim_folders.describe(folder) == expected

    store = t.folder / {rclone: "rclone", seaweedfs: "weed", rest_server: "rest"}[make_command]
    (folder / "file").write_text("first")
    with running(t, make_command(t, address)) as server:
        if repository.startswith("s3"):
            make_bucket(lab)
        lab.tripod("config", "set", f"backup.target={target}", f"backup.passphrase-file=@{passphrase}", f"backup.s3-credentials-file=@{key}")
        lab.tripod("backup", "--now")
        first, shown = claim_folders.describe(folder), lab.status()["lastBackup"]
        command = start_upload(store)
        lab.cut_power(1)
        command.stop()
        lab.power_on(1)
        lab.wait_healthy()
        assert lab.status()["lastBackup"] == shown
        check_newest(first)
        command = start_upload(store)
        server.kill()
    with running(t, make_command(t, address)):
        counts = command.child.wait(600) == 0
        print(f"         after the server was killed: {command.lines[-1]}")
        assert (lab.status()["lastBackup"] != shown) or not counts, command.lines
        if not counts:
            lab.tripod("backup", "--now")
        check_newest(claim_folders.describe(folder))
        lab.tripod("config", "set", "backup.target-")
        lab.kubectl("delete", "pvc", name)
        (folder / "file").unlink()


def test_restic_on_rclone(t):
    exercise_repository(t, rclone, "s3:{}/bucket/repository")


def test_restic_on_seaweedfs(t):
    exercise_repository(t, seaweedfs, "s3:{}/bucket/repository")


def test_restic_on_a_rest_server(t):
    exercise_repository(t, rest_server, "rest:{}/")


def make_certificate(t, address):
    certificate, key = t.folder / "rest.crt", t.folder / "rest.key"
    run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=nas",
         "-addext", f"subjectAltName=IP:{address}", "-keyout", key, "-out", certificate])
    return certificate, key


def test_packs_are_read_back_over_tls_without_restic(t):
    lab, address = t.cluster, f"{t.cluster.subnet}.1"
    prepare(lab)
    machine, (certificate, key) = lab.boards[0], make_certificate(t, address)
    (machine.root / "ca").write_text(certificate.read_text())
    (machine.root / "words").write_text(claim_folders.PASSPHRASE)
    store = rest_mock.Store()
    store.add_quick_repository("bucket/lab")
    store.files |= {f"bucket/lab/data/{name[:2]}/{name}": data for name, data in claim_folders.unused_packs().items()}
    for make_command, folder, kind, more in ((rclone, "rclone", "s3", "s3-credentials-file = /key"), (rest_server, "rest", "rest", "")):
        store.write_to(t.folder / folder)
        job = machine.backup_job(f"target = restic:{kind}:https://{address}:{PORT}/bucket/lab\npassphrase-file = /words\nvolumes = false\n"
                                 f"{kind}-ca-file = /ca\nretention = 1\nrestic-keep-daily = 0\nrestic-keep-weekly = 0\n"
                                 f"restic-keep-monthly = 0\n{more}")
        job[1:1] = ["--mount", "--mount-proc"]
        with running(t, [*make_command(t, address), f"--cert={certificate}", f"--key={key}"]):
            for _ in range(2):
                done = run(job, env={"PATH": "/bin"}, timeout=200)
                starts = claim_folders.take_starts(lab)
        assert "reading back pack 2" in done.err and (starts["cat"], starts["snapshots"], starts["prune"]) == (0, 1, 1), (done, starts)


def try_target(t, target, *settings, fault=None):
    """`fault` is the key of [backup] that the failure must name."""
    lab = t.cluster
    words = ("config", "set", "--test", "--dry-run", f"backup.target={target}", f"backup.passphrase-file=@{t.write('words', 'two words')}", *settings)
    began = time.monotonic()
    if fault:
        lab.refused(f"board-1: backup.{fault}: ", *words)
    else:
        assert "The backup target works" in lab.tripod(*words).out
    assert time.monotonic() - began < 30


def test_targets_are_probed(t):
    lab, address = t.cluster, f"{t.cluster.subnet}.1"
    prepare(lab)
    server = f"{address}:{PORT}"
    with running(t, rclone(t, address)):
        for prefix in ("s3://", f"restic:s3:http://{server}/"):
            settings = (f"backup.s3-endpoint=http://{server}", "backup.s3-credentials-file=/key")
            wrong_key = t.write("wrong-key", s3_mock.CREDENTIALS.replace("= secret", "= other"))
            try_target(t, f"{prefix}bucket/probed", *settings)
            try_target(t, f"{prefix}none/probed", *settings, fault="target")
            try_target(t, f"{prefix}bucket/probed", *settings, f"backup.s3-credentials-file=@{wrong_key}", fault="s3-credentials-file")
    assert not list(t.folder.glob("rclone/bucket/probed/*"))
    certificate, key = make_certificate(t, address)
    run([peer("restic"), "init", "--no-cache", "-r", t.folder / "rest/old", "-p", t.write("old-words", "old words")])
    login, trust = f"backup.rest-credentials-file=@{t.write('login', 'lab:secret')}", f"backup.rest-ca-file=@{certificate}"
    with running(t, [*rest_server(t, address), "--user=lab", "--pass=secret", f"--cert={certificate}", f"--key={key}"]):
        try_target(t, f"restic:rest:https://{server}/new", login, trust)
        try_target(t, f"restic:rest:https://{server}/new", trust, fault="rest-credentials-file")
        try_target(t, f"restic:rest:https://{server}/new", login, f"backup.rest-ca-file=@{lab.home}/pki/ca.crt", fault="rest-ca-file")
        try_target(t, f"restic:rest:http://{server}/new", login, fault="target")
        try_target(t, f"restic:rest:https://{server}/old", login, trust, fault="passphrase-file")
        try_target(t, f"restic:rest:https://{server}/old", login, trust, f"backup.passphrase-file=@{t.folder}/old-words")
    assert not [path for path in t.folder.glob("rest/new/**/*") if path.is_file()]
    try_target(t, f"restic:rest:http://{lab.subnet}.99/lab", fault="target")
    with socket.create_server((address, PORT)):  # it never answers
        try_target(t, f"restic:rest:http://{server}/lab", fault="target")
