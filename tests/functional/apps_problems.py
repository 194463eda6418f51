"""An application that is down is a problem and an alert, and a healthy home lab is quiet. The tests build on each other."""

import contextlib
import socket
import struct
import threading
import time
from pathlib import Path

import pod_lab
from alert_receiver import Receiver
from harness import run, wait_for
from home_apps import app_problems, apps, cron_job, preferring, service, set_up, wait_ready, with_claim, workload
from netlab import ip
from pod_machines import Place, claim_object

PLACE, CLUSTER, SECONDS_MAX = Place(3), False, 420
PATIENCE = 9


def answer_lookups(server, address):
    """Every name has that address."""
    with contextlib.suppress(OSError):
        while True:
            query, client = server.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            record = (b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 0, 4) + socket.inet_aton(address)) * (question[-3] == 1)
            server.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, bool(record), 0, 0) + question + record, client)


def use_name_server(lab, address):
    for machine in lab.boards:
        (machine.root / "etc/resolv.conf").write_text(f"nameserver {address}\n")


def messages(lab):
    return sorted((each["labels"]["alertname"], each["labels"].get("owner_name", each["labels"].get("instance")), each["status"])
                  for each in list(lab.receiver.alerts) if each["labels"]["alertname"] not in ("BuildOld", "NoBackup"))


def shut_down(lab, machine):
    """The service stops first, and releases its Leases. After a power cut, the controllers would pause for longer than PATIENCE."""
    supervisor = run(["pgrep", "--ns", machine.pid(), "--nslist", "uts", "--oldest", "--full", "^/bin/tripod supervise"], check=False).out.strip()
    wait_for("the service has stopped", lambda: not supervisor or not Path("/proc", supervisor).exists(), lab.timeout, 0.1)
    lab.cut_power(machine.number)


def reboot_all(lab):
    with lab.background("reboot", "--all") as rebooting:
        while rebooting.child.poll() is None:
            for machine in lab.boards:
                if (machine.root / "asked").exists():
                    (machine.root / "asked").unlink()
                    shut_down(lab, machine)
                    lab.power_on(machine.number)
            time.sleep(0.2)
        assert rebooting.child.returncode == 0, rebooting.lines


def test_rollouts_jobs_and_a_rolling_reboot_are_quiet(t):
    lab, host = t.cluster, f"{t.cluster.subnet}.1"
    lab.timeout, lab.receiver, server = 120, Receiver(host), socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    lab.on_destroy.append(server.close)
    server.bind((host, 53))
    threading.Thread(target=answer_lookups, args=(server, host), daemon=True).start()
    use_name_server(lab, host)
    set_up(lab, f"alerts.webhook={lab.receiver.url.replace(host, 'push.example')}", f"alerts.patience={PATIENCE}s")
    lab.apply("default", claim_object("dns"),
              workload("dns", fields={"strategy": {"type": "Recreate"}}, **with_claim("dns"), **preferring("board-3")),
              service("dns", 53), workload("web", **preferring("board-3")), service("web"), workload("pair", fields={"replicas": 2}),
              workload("db", kind="StatefulSet"), workload("agent", kind="DaemonSet"), workload("idle"), cron_job("tick", "sleep 2"))
    wait_ready(lab, "dns", "web", "pair", "db", "agent", "idle")
    lab.tripod("apps", "accept", "dns", "loses-data")
    lab.kubectl("scale", "deployment/idle", "--replicas=0")
    lab.kubectl("create", "job", "once", f"--image={pod_lab.IMAGE}", "--", "sleep", "20")
    lab.kubectl("rollout", "restart", "deployment/dns", "deployment/pair", "statefulset/db", "daemonset/agent")
    reboot_all(lab)
    until = time.monotonic() + 3 * PATIENCE
    while time.monotonic() < until:
        assert not (found := app_problems(lab)), found
        time.sleep(1)
    assert {each["id"] for each in lab.status()["problems"]} <= {"BuildOld", "NoBackup"}
    assert not messages(lab), messages(lab)


def test_each_kind_of_trouble_is_told_once_with_its_cause(t):
    lab = t.cluster
    missing = {"volumes": [{"name": "settings", "configMap": {"name": "absent"}}],
               "container": {"volumeMounts": [{"name": "settings", "mountPath": "/settings"}]}}
    lab.apply("default", workload("crash", "sleep 3; exit 3"), workload("typo", container={"image": pod_lab.IMAGE + "x"}),
              workload("huge", container={"resources": {"requests": {"memory": "9Ti"}}}), workload("unset", **missing),
              workload("muted", "exit 1", metadata={"annotations": {"tripod.dev/mute": "true"}}), cron_job("dump", "exit 1"))
    causes = {"crash": "ended with code 3", "typo": "cannot be pulled", "huge": "Insufficient memory", "unset": "absent", "dump": "runs have failed"}
    expected = sorted(("JobFailing" if name == "dump" else "ApplicationDown", name, "firing") for name in causes)
    lab.until("the alerts arrive", lambda: messages(lab) == expected)
    found = app_problems(lab)
    assert found.keys() == causes.keys() and all(cause in found[name]["message"] for name, cause in causes.items()), found
    assert lab.tripod("status").code == 0 and "ended with code 3" in apps(lab)["crash"]["warning"]
    lab.kubectl("delete", "deployment/typo", "deployment/huge", "deployment/muted", "cronjob/dump")
    lab.kubectl("create", "configmap", "absent")
    lab.tripod("apps", "stop", "crash", "--yes")
    lab.until("they are resolved", lambda: messages(lab) == sorted(expected + [(name, app, "resolved") for name, app, _ in expected]))


def test_a_name_server_in_the_cluster_is_a_problem_until_it_is_accepted(t):
    lab = t.cluster
    use_name_server(lab, apps(lab)["dns"]["addresses"][0].split(":")[0])
    problem = lab.until("it is reported", lambda: app_problems(lab).get("dns"))
    assert problem["id"] == "CircularDependency" and "board-1, board-2, board-3" in problem["message"], problem
    lab.tripod("apps", "accept", "dns", "dependency")
    lab.until("it is accepted", lambda: not app_problems(lab))


def test_a_death_is_one_alert_although_no_name_server_answers(t):
    lab = t.cluster
    victim = apps(lab)["dns"]["pods"][0]["board"]
    lab.apply("default", workload("web", **preferring(victim)))
    lab.tripod("apps", "restart", "web", "--yes")
    assert [pod["board"] for pod in apps(lab)["web"]["pods"]] == [victim]
    lab.tripod("config", "set", "alerts.patience=40s")  # longer than a failover, as the default is
    time.sleep(45)  # for so long after a command, alerts wait
    lab.receiver.alerts.clear()
    number = int(victim[-1])
    ip("link", "set", f"{lab.network.names[number - 1]}o", "nomaster")
    lab.cut_power(number)
    lab.until("the alert arrives", lambda: messages(lab))
    impact = lab.receiver.alerts[0]["annotations"]["impact"]
    assert impact.startswith("Down now: default/dns.\nMoved: ") and "default/web to board-" in impact, impact
    time.sleep(60)
    assert messages(lab) == [("BoardGone", victim, "firing")] and not app_problems(lab)
    lab.refused("which is down", "apps", "restart", "dns", "--yes")
    assert impact in lab.tripod("status", check=False).out
