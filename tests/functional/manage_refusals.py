"""Commands that would hurt the cluster, and the remedies that their refusals name. The tests build on each other."""

import base64
import contextlib
import json
import os
import pty
import re
import shutil
import ssl
import subprocess

from harness import Api, run
from managed_lab import Place, files_of

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480


def test_a_refused_adoption_leaves_no_folder(t):
    lab = t.cluster
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    lab.refused("unknown key", "adopt", "--dir", lab.home, "--yes", "node.log-levl=debug")
    assert not lab.home.exists() and len(lab.wait_discovered(3)) == 3


def test_adopt_warns_of_a_setting_for_cards(t):
    lab = t.cluster
    done = lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--encrypt-secrets", "--no-pods", "--yes",
                      "board.ntp-servers=192.0.2.2")
    lab.write_data()
    assert re.findall(r"(board-\d) is not a card, and ignores (.*)\. Configure", done.err) == [
        (f"board-{number}", "board.ntp-servers") for number in (1, 2, 3)], done


def test_a_certificate_without_a_common_name_manages_nothing(t):
    pki, key, request, certificate = t.cluster.home / "pki", t.folder / "key", t.folder / "request", t.folder / "certificate"
    for subject, wanted in (("/O=system:masters/CN=anna", 200), ("/O=system:masters", 403)):
        run(["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", subject, "-keyout", key, "-out", request])
        run(["openssl", "x509", "-req", "-in", request, "-CA", pki / "ca.crt", "-CAkey", pki / "ca.key", "-set_serial", "7", "-out", certificate])
        context = ssl.create_default_context(cafile=pki / "ca.crt")
        context.load_cert_chain(certificate, key)
        with contextlib.closing(Api(context, t.cluster.address(1), 6445)) as api:
            assert api.get("/v1/status")[0] == wanted, subject


def test_a_repeated_flag_is_not_dropped(t):
    lab, change = t.cluster, ("config", "set", "node.log-level=warning", "--dry-run", "-o=json")
    done = lab.tripod(*change, "--board", "board-1", "--board", f"board-2,{lab.address(1)}", "--timeout=1s", "--timeout=1m")
    assert done.json()["changed"] == ["board-1", "board-2"] and "--timeout takes one value" in done.err, done
    lab.refused("--board: expected", *change, "--board=")


def test_a_setting_for_cards_gets_a_warning_on_a_machine(t):
    done = t.cluster.tripod("config", "set", "board.ntp-servers=192.0.2.1", "board.mtu=1400", "board.memory-max=900Mi", "node.log-level=warning",
                            "--board", "board-2", "--dry-run")
    assert done.err.count("is not a card") == 1 and "board-2 is not a card, and ignores board.mtu, board.ntp-servers. " in done.err, done


def test_adopt_gives_the_keys_of_a_cluster_to_no_other(t):
    lab = t.cluster
    for name, missing in (("id", ["board-*"]), ("boards", ["cluster-id"]), ("keys", ["board-*", "cluster-id"])):
        folder = shutil.copytree(lab.home, t.folder / f"only-{name}", ignore=shutil.ignore_patterns("admin.conf", *missing))
        lab.refused("has the keys of a cluster", "adopt", "--dir", folder, "--yes")
    shutil.copy(lab.home / "admin.conf", t.folder / "only-boards")
    assert "all its boards are adopted" in lab.tripod("adopt", "--dir", t.folder / "only-boards").err


def test_a_change_after_which_no_write_is_taken_is_not_kept(t):
    lab = t.cluster
    before = files_of(lab.home, lab.boards)
    lab.refused("would refuse all writes", "config", "set", "etcd.quota-backend-bytes=8")
    assert files_of(lab.home, lab.boards) == before
    lab.tripod("config", "set", "apiserver.disable-admission-plugins=ValidatingAdmissionWebhook", "--board", "board-1")
    webhook = {"name": "dead.example.com", "clientConfig": {"url": "https://127.0.0.1:1"}, "sideEffects": "None", "admissionReviewVersions": ["v1"],
               "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}]}
    lab.kubectl("create", "-f-", stdin=json.dumps({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
                                                   "metadata": {"name": "dead"}, "webhooks": [webhook]}))
    lab.refused("it takes no writes", "config", "set", "apiserver.disable-admission-plugins-", "--board", "board-1", "--timeout", "15s")
    lab.kubectl("delete", "validatingwebhookconfiguration", "dead")
    lab.check_data()


def test_settings_that_break_the_cluster_are_refused(t):
    lab = t.cluster
    lab.tripod("init", "--dir", t.folder / "other", "--address", f"{lab.address(1)}/24")
    before = files_of(lab.home, lab.boards)
    lab.refused("CA of another cluster", "config", "apply", "board-1", t.folder / "other/board-1", "--no-rollback")
    lab.refused("role controller-manager", "config", "set", "node.roles=etcd,apiserver,balancer")
    lab.refused("the same on all boards", "config", "set", "apiserver.service-cluster-ip-range=10.97.0.0/16", "--board", "board-2")
    lab.tripod("config", "set", "node.roles=etcd,apiserver,balancer", "--board", "board-2", "--dry-run")
    lab.refused("--dir", "certs", "renew", "--dir", t.folder / "hom")
    assert files_of(lab.home, lab.boards) == before
    (lab.home / "cluster-id").write_text("garbage\n")
    lab.refused("is damaged; delete it", "certs", "renew")
    (lab.home / "cluster-id").unlink()
    lab.tripod("certs", "renew")


def test_a_key_cannot_be_removed_before_its_secrets_are_rewritten(t):
    lab = t.cluster
    old = "{name: key-1, secret: %s}" % re.search(r"secret: (.*)", (lab.pki / "encryption.yaml").read_text())[1]
    new = "{name: key-2, secret: %s}" % base64.b64encode(os.urandom(32)).decode()

    def keys(*listed):
        file = t.write("keys.yaml", "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
                                    "- resources: [secrets]\n  providers: [{aesgcm: {keys: [%s]}}]\n" % ", ".join(listed))
        return "config", "set", f"apiserver.encryption-provider-config=@{file}"
    lab.refused("tripod secrets rewrite", *keys(new))
    lab.refused("do not decrypt", "config", "set", "apiserver.encryption-provider-config-")
    lab.check_data()
    lab.refused("board-1", *keys(new), "--board", "board-1", "--no-rollback", "--timeout", "8s")  # it does not become ready
    lab.wait_problem("add the old key again")
    assert lab.kubectl(f"--server=https://{lab.address(1)}:6444", "get", "secrets", check=False).code != 0
    lab.tripod(*keys(old, new))
    lab.tripod(*keys(new, old))
    lab.tripod("secrets", "rewrite")
    lab.tripod(*keys(new))
    lab.check_data()


def test_of_two_shutdowns_at_once_one_is_refused(t):
    lab = t.cluster
    commands = [t.cleanups.enter_context(lab.background("shutdown", f"board-{number}", "--yes")) for number in (2, 3)]
    codes = [command.child.wait(lab.timeout) for command in commands]
    assert sorted(codes) == [0, 1], [command.lines for command in commands]
    commands[codes.index(1)].wait_for_line("the reason", lambda line: "which is no quorum" in line)
    assert sum((board.root / "asked").exists() for board in lab.boards) == 1
    lab.cut_power(2 + codes.index(0))
    lab.power_on(2, 3)
    lab.check_data()


def test_a_removed_board_blocks_nothing(t):
    lab = t.cluster
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b"no\n")
    asked = subprocess.run([lab.binary, "board", "remove", "board-3"], env=lab.environment(), stdin=terminal, capture_output=True, text=True)
    os.close(keyboard)
    os.close(terminal)
    assert asked.returncode == 1 and "board-3 is running" in asked.stderr, asked
    direct = lab.home / "board-3.conf"
    direct.write_text(re.sub(r"server: \S+", f"server: https://{lab.address(3)}:6444", (lab.home / "admin.conf").read_text()))
    removed = lab.until("it is removed", lambda: lab.tripod("board", "remove", "board-3", "--kubeconfig", direct))
    assert "was not deleted" not in removed.err, "another board does the removal, so the Node can be deleted afterwards"
    lab.wait_problem("tripod board replace board-3")
    lab.refused("no quorum", "certs", "rotate", "--yes")
    assert not list(lab.pki.glob("next-*"))
    assert lab.tripod("config", "set", "node.log-level=info", "--force", "-o", "json").json()["changed"] in (
        ["board-1", "board-2"], ["board-2", "board-1"])
    tokens = lab.tripod("token", "list").out
    lab.refused("unknown key", "board", "replace", "board-3", "node.log-levl=debug", "--yes", "--force")
    assert lab.tripod("token", "list").out == tokens
    lab.tripod("board", "replace", "board-3", "--yes", "--force")
    lab.check_data()


def test_the_folder_follows_a_rotation_with_another_kubeconfig(t):
    lab = t.cluster
    lab.tripod("backup", t.folder / "old.backup")
    stale = (lab.home / "admin.conf").read_text()
    other = ("--kubeconfig", shutil.copy(lab.home / "admin.conf", t.folder / "config"), "--dir", lab.home, "--yes")
    lab.tripod("certs", "rotate", *other)
    lab.tripod("certs", "rotate", "--finish", *other)
    lab.kubectl("get", "namespace", "default")
    (lab.home / "admin.conf").write_text(stale)  # as release 0.2.0 left it
    before = files_of(lab.home, lab.boards)
    lab.refused("no board", "certs", "renew", "board-9")
    assert files_of(lab.home, lab.boards) == before
    lab.tripod("certs", "renew")
    lab.kubectl("get", "namespace", "default")


def test_a_backup_from_before_a_rotation_is_restored_as_advised(t):
    lab = t.cluster
    restore = ("restore", t.folder / "old.backup", "--yes", "--dir")
    advice = lab.refused("tripod board reset", *restore, lab.home).err
    assert "tripod install --unclaimed" in advice, advice
    for board in reversed(lab.boards):
        lab.tripod("board", "reset", f"board-{board.number}", "--force", "--yes", "--boards", lab.address(board.number))
    lab.refused("tripod install --unclaimed", *restore, t.folder / "new-home")
    for board in lab.boards:
        lab.tripod("install", "--unclaimed", "--root", board.root)
        board.stop()
        board.start()
    lab.wait_discovered(3)
    lab.home = t.folder / "new-home"
    lab.tripod(*restore, lab.home)
    lab.check_data()
