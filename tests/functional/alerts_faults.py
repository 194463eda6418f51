"""Faults on running boards reach status, dashboard, console, metric and a real ntfy server, and their remedies end them. The cluster has
two members, a witness and a worker. The tests build on each other."""

import base64
import json
import os
import stat
import time
import urllib.request

from alert_receiver import Receiver
from console_client import PASSWORD, Console
from harness import Background, peer, run
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place

PLACE, CLUSTER, SECONDS_MAX = Place(4, ("crun", "ntfy")), False, 1200
PATIENCE_SECONDS = 2


def fetch(url, **headers):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(url, headers=headers), timeout=30) as answer:
        return answer.read().decode()


def messages(lab):
    return [json.loads(line) for line in fetch(f"{lab.topic}/json?poll=1").splitlines()]


def outlets(lab, name, subject):
    """Which of them show that problem now."""
    def lists(status):
        return any((each["id"], each["subject"]) == (name, subject) for each in status["problems"])
    about = [each for each in messages(lab) if any(f"[{name}]" in line and subject in f"cluster {line}" for line in each["message"].splitlines())]
    series = run([*lab.network.launcher(0), peer("busybox"), "wget", "-Y", "off", "-qO-", "http://127.0.0.1:10249/metrics"]).out.splitlines()
    page, _, token = lab.dashboard.partition("#")
    return {"status": lists(lab.status()), "console": lists(lab.console.get("status")),
            "dashboard": lists(json.loads(fetch(f"{page}api/status", Authorization=f"Bearer {token}"))),
            "metric": any(f'check="{name}"' in line and f'subject="{subject}"' in line for line in series),
            "ntfy": bool(about) and not about[-1]["title"].startswith("Resolved")}


class Problem:
    """Waits until all outlets show it, and at the end of the block until none does."""

    def __init__(self, lab, name, subject="cluster"):
        self.lab, self.name, self.subject = lab, name, subject

    def wait(self, is_shown):
        def agree():
            shown = outlets(self.lab, self.name, self.subject)
            assert set(shown.values()) == {is_shown}, shown
            return True
        self.lab.until(f"{self.name} is {'shown' if is_shown else 'resolved'}", agree)

    def __enter__(self):
        self.wait(True)
        self.remedies = next(each for each in self.lab.status()["problems"] if (each["id"], each["subject"]) == (self.name, self.subject))["remedies"]
        return self

    def __exit__(self, error, *_):
        if not error:
            self.wait(False)

    def run(self, command, *more, value=None, **how):
        """Runs the remedy of that command. `value` takes the place of a setting's placeholder."""
        remedy = next(each for each in self.remedies if each.get("command") == command)
        assert remedy["needsInput"] == (value is not None), remedy
        arguments = remedy["arguments"] if value is None else [f"{remedy['arguments'][0].partition('=')[0]}={value}"]
        return self.lab.tripod(*command.split(), *arguments, *(f"--{flag}={text}" for flag, text in remedy["flags"].items()), *more, **how)


def keep_running(lab, program):
    lab.on_destroy.append(lambda: program.__exit__(None, None, None))
    return program.__enter__()


def test_a_new_cluster_has_no_problem(t):
    lab = t.cluster
    allow_kubelets(lab)
    for machine in lab.boards:
        run(["mount", "-o", "remount,size=2g", machine.data])
        (machine.root / "manifests").mkdir()
    lab.topic, lab.receiver = f"http://{lab.subnet}.1:8080/lab", Receiver(f"{lab.subnet}.1")
    keep_running(lab, Background([peer("ntfy"), "serve", f"--listen-http={lab.subnet}.1:8080", "--visitor-request-limit-burst=100000"]))
    lab.insert_blank(1, 2, 3, 4)
    lab.wait_discovered(4)
    lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--witness", lab.address(3), "--yes", "--encrypt-secrets",
               f"kubelet.cgroup-root={cgroup_root()}", "kubelet.pod-manifest-path=/manifests")
    assert "it has no webhook" in lab.tripod("alerts", "test", check=False).out
    lab.tripod("backup", t.folder / "first.backup")
    lab.password_file = t.write("password", PASSWORD)
    lab.tripod("console", "enable", "--password-file", lab.password_file)
    lab.tripod("config", "set", f"alerts.webhook={lab.topic}", "alerts.format=ntfy", f"alerts.patience={PATIENCE_SECONDS}s",
               f"alerts.heartbeat-url={lab.receiver.url}", "alerts.heartbeat-interval=2s")
    lab.console = Console(lab, lab.address(1)).log_in()
    lab.dashboard = keep_running(lab, lab.background("dashboard", "--no-browser")).wait_for_line("its URL", lambda line: "#" in line).strip()
    lab.console.run("alerts test")
    assert lab.status()["problems"] == []
    assert [each["title"] for each in messages(lab)] == [f"Test: board-{number} can send alerts" for number in (1, 2, 3)], messages(lab)


def test_a_rolling_reboot_sends_nothing(t):
    lab, before = t.cluster, messages(t.cluster)
    with lab.background("reboot", "--all") as command:
        for _ in lab.boards:
            machine = lab.until("a machine goes down", lambda: next((each for each in lab.boards if not each.pid()), None))
            time.sleep(3 * PATIENCE_SECONDS)  # its boot
            machine.start()
        assert command.child.wait(lab.timeout) == 0, command.lines
    lab.receiver.heartbeats.clear()
    lab.until("several rounds have passed", lambda: len(lab.receiver.heartbeats) > 4)
    assert messages(lab) == before, messages(lab)[len(before):]


def test_a_dead_worker(t):
    lab = t.cluster
    lab.cut_power(4)
    with Problem(lab, "BoardGone", "board-4") as problem:
        lab.insert_blank(4)
        lab.wait_discovered(1)
        problem.run("board replace", "--yes")


def test_a_workers_disk(t):
    lab, filler = t.cluster, t.cluster.boards[3].data / "host/filler"
    filler.parent.mkdir(exist_ok=True)
    run(["fallocate", "-l", "1800M", filler])
    with Problem(lab, "DiskNearlyFull", "board-4") as problem:
        assert "host" in problem.run("disk usage").out
        lab.tripod("disk", "remove", "board-4", "host/filler", "--yes")


def test_a_workers_heat(t):
    lab, worker = t.cluster, t.cluster.boards[3]
    zone = worker.root / "sensors/thermal/thermal_zone0"
    zone.mkdir(parents=True)
    (zone / "temp").write_text("95000\n")
    inside = ["nsenter", "--target", worker.pid(), "--mount", "--root", "/bin/sh", "-c"]
    run([*inside, "mount -o bind /sensors /sys/class"])
    with Problem(lab, "HardwareProblem", "board-4"):
        (zone / "temp").write_text("50000\n")
    run([*inside, "umount /sys/class"])


def test_no_quorum(t):
    lab = t.cluster
    lab.cut_power(2, 3)
    with Problem(lab, "NoQuorum"):
        lab.receiver.heartbeats.clear()
        time.sleep(5)
        assert not lab.receiver.heartbeats
        lab.power_on(2, 3)
    lab.wait_healthy()


def test_invalid_settings(t):
    lab = t.cluster
    with lab.boards[1].settings.open("a") as settings:
        settings.write("\nnonsense = 1\n")
    with Problem(lab, "SettingsInvalid", "board-2") as problem:
        problem.run("config edit", env={"EDITOR": "sed -i /nonsense/d"})


def test_a_half_applied_setting(t):
    t.cluster.tripod("config", "set", "backup.retention=9", "--board", "board-2")
    with Problem(t.cluster, "SettingsDiffer") as problem:
        problem.run("config set", value=7)


def test_a_pool_outside_the_network(t):
    lab = t.cluster
    lab.tripod("config", "set", "services.load-balancer-pool=192.0.2.200-192.0.2.220")
    with Problem(lab, "PoolOutsideNetwork") as problem:
        problem.run("config set", value=f"{lab.subnet}.200-{lab.subnet}.220")


def test_a_cordoned_node(t):
    lab = t.cluster
    lab.until("it is cordoned", lambda: lab.kubectl("cordon", "board-2"))
    with Problem(lab, "NodeCordoned", "board-2") as problem:
        problem.run("board uncordon")


def test_an_invalid_static_pod(t):
    file = t.cluster.boards[3].root / "manifests/web.yaml"
    file.write_text("kind: [")
    with Problem(t.cluster, "StaticPodInvalid", "board-4"):
        file.unlink()


def test_a_webhook_that_is_skipped(t):
    lab = t.cluster
    hook = {"name": "policy.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None", "failurePolicy": "Ignore",
            "clientConfig": {"url": f"https://{lab.subnet}.1:1/"},
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}]}
    lab.kubectl("create", "-f-", stdin=json.dumps({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
                                                   "metadata": {"name": "policy"}, "webhooks": [hook]}))

    def write():
        for _ in range(4):
            lab.kubectl(f"--server=https://{lab.address(1)}:6444", "create", "configmap", "any", "--dry-run=server")
    write()
    with Problem(lab, "WebhookSkipped", "board-1"):
        lab.kubectl("delete", "validatingwebhookconfiguration", "policy")
        write()


def test_a_driver_that_has_left_its_socket(t):
    path = t.cluster.boards[3].data / "kubelet/plugins_registry/gone.sock"
    path.parent.mkdir(exist_ok=True)
    os.mknod(path, stat.S_IFSOCK | 0o600)
    with Problem(t.cluster, "PluginNotRegistered", "board-4"):
        path.unlink()


def test_a_copy_without_a_volume(t):
    (t.cluster.boards[1].data / "replicated-orphans/pvc-1").mkdir(parents=True)
    with Problem(t.cluster, "DataWithoutClaim", "board-2") as problem:
        problem.run("disk remove", "--yes")


def test_a_heartbeat_that_is_refused(t):
    t.cluster.receiver.status = 404
    with Problem(t.cluster, "HeartbeatUndelivered") as problem:
        t.cluster.receiver.status = 200
        problem.run("alerts test")


def test_an_issuer_that_does_not_answer(t):
    lab = t.cluster
    lab.tripod("config", "set", f"apiserver.oidc-issuer-url=https://{lab.subnet}.1:1", "apiserver.oidc-client-id=lab",
               f"apiserver.oidc-ca-file=@{lab.pki / 'ca.crt'}", "--board", "board-2")
    with Problem(lab, "IssuerUnusable", "board-2") as problem:
        problem.run("config set", "apiserver.oidc-client-id-", "apiserver.oidc-ca-file-", "--board", "board-2", value="")


def test_a_balancer_without_backends(t):
    lab = t.cluster
    lab.tripod("config", "set", "balancer.health-check-path=/nonsense", "--board", "board-2", "--no-rollback")
    with Problem(lab, "BalancerWithoutBackends", "board-2") as problem:
        problem.run("config edit", env={"EDITOR": "sed -i /nonsense/d"})


def test_a_missing_encryption_key(t):
    lab = t.cluster
    lab.write_data()
    keys = t.write("keys.yaml", (lab.boards[0].data / "pki/encryption.yaml").read_text())
    lab.tripod("config", "set", "apiserver.encryption-provider-config-", "--board", "board-2", "--no-rollback", "--force", "--timeout=10s",
               check=False)
    with Problem(lab, "KeysMissing", "board-2") as problem:
        problem.run("config set", value=f"@{keys}")


def test_a_backup_that_fails(t):
    lab = t.cluster
    for machine in lab.boards:
        (machine.root / "nas").write_text("no folder")
    lab.tripod("config", "set", "backup.target=/nas")
    with Problem(lab, "BackupFailed", "board-1") as problem:
        for machine in lab.boards:
            (machine.root / "nas").unlink()
            (machine.root / "nas").mkdir()
        problem.run("backup")


def test_a_removed_board_that_still_runs(t):
    t.cluster.tripod("board", "remove", "board-4", "--yes")
    with Problem(t.cluster, "BoardRemoved", "board-4") as problem:
        problem.run("board replace", "--yes")


def test_a_full_database(t):
    lab = t.cluster
    lab.tripod("config", "set", "etcd.quota-backend-bytes=4000000")
    for number in range(8):
        blob = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"blob-{number}"},
                "data": {"blob": base64.b64encode(os.urandom(500_000)).decode()}}
        lab.kubectl("create", "--raw=/api/v1/namespaces/default/secrets", "-f-", stdin=json.dumps(blob), check=False)
    with Problem(lab, "DatabaseFull") as problem:
        problem.run("config set")


def test_damage_that_was_healed(t):
    lab, witness = t.cluster, t.cluster.boards[2]
    lab.cut_power(3)
    next(witness.data.glob("pki/*/etcd-peer.key")).write_bytes(b"")
    lab.power_on(3)
    Problem(lab, "DamageHealed", "board-3").wait(True)
    for each in messages(lab):
        print(f"         {each['title']}")
