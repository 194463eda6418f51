"""Supervisors send alerts and heartbeats, whatever is down. The tests build on each other; alerts_faults.py has more faults."""

import contextlib
import gzip
import os
import signal
from pathlib import Path

import drills
from alert_receiver import Receiver
from harness import run
from managed_lab import Place
from supervised_cluster import command_line

PLACE, CLUSTER = Place(), False


def wait_alert(lab, status, name, instance=None):
    lab.until(f"{name} is {status}", lambda: lab.receiver.said(name, instance)[-1:] == [status])


def problems(lab):
    return {each["id"]: each["message"] for each in lab.status()["problems"]}


def monitor_of(machine):
    return run(["pgrep", "-P", machine.pid(), "-f", " monitor /"], check=False).out.strip()


def abort_monitor(machine):
    with contextlib.suppress(ProcessLookupError, ValueError):
        os.kill(int(monitor_of(machine)), signal.SIGABRT)


def test_each_board_reaches_a_server_with_a_public_ca(t):
    lab = t.cluster
    lab.receiver = Receiver(f"{lab.subnet}.1", lab.folder)
    for machine in lab.boards:
        run(["mount", "-o", "remount,size=2g", machine.data])
        (machine.root / "etc/ssl/certs").mkdir(parents=True)
        (machine.root / "etc/ssl/certs/ca-certificates.crt").write_text(Path("/etc/ssl/certs/ca-certificates.crt").read_text())
    drills.adopt(lab, "--no-pods", f"alerts.webhook={lab.receiver.url}", "alerts.patience=6s", f"alerts.heartbeat-url={lab.receiver.url}",
                 "alerts.heartbeat-interval=6s")
    refused = lab.tripod("alerts", "test", "--board", "board-2", check=False)
    assert refused.code == 1 and "certificate" in refused.out and not lab.receiver.alerts, refused
    for machine in lab.boards:
        with (machine.root / "etc/ssl/certs/ca-certificates.crt").open("a") as bundle:
            bundle.write(lab.receiver.authority.read_text())
    assert lab.tripod("alerts", "test").out.count("has accepted") == 6
    assert all(lab.receiver.said("TestAlert", f"board-{number}") == ["firing"] for number in (1, 2, 3))
    lab.until("only the backup is missing", lambda: set(problems(lab)) - {"BuildOld"} == {"NoBackup"})


def test_a_refusal_is_a_problem_and_the_alert_comes_later(t):
    lab = t.cluster
    lab.receiver.status = 400
    lab.cut_power(1)
    lab.until("status has the reason", lambda: "answered with 400: /*** wants a content" in problems(lab).get("AlertsUndelivered", ""))
    lab.tripod("support", t.folder / "support.tar.gz")
    assert b"hunter2" not in gzip.decompress((t.folder / "support.tar.gz").read_bytes())
    lab.receiver.status = 200
    lab.receiver.heartbeats.clear()
    wait_alert(lab, "firing", "BoardGone", "board-1")
    lab.until("the next board sends the heartbeat", lambda: lab.address(2) in lab.receiver.heartbeats)
    series = 'tripod_problem{check="BoardGone",severity="error",subject="board-1"} 1'
    lab.until("the metric has it", lambda: series in lab.kubectl("get", "--raw=/metrics").out)
    lab.power_on(1)
    wait_alert(lab, "resolved", "BoardGone", "board-1")


def test_a_monitor_that_crashes_repeats_no_alert_and_is_a_problem(t):
    lab, survivors = t.cluster, t.cluster.boards[:2]
    orphan = monitor_of(lab.boards[2])
    lab.cut_power(3)
    lab.until("the monitor ends with its supervisor", lambda: not command_line(int(orphan)))
    wait_alert(lab, "firing", "BoardGone", "board-3")
    before = {machine: (machine.pid(), monitor_of(machine)) for machine in survivors}
    for machine in survivors:
        lab.until("the alert is recorded", lambda m=machine: "board-3" in (m.data / "alerts-told").read_text())
    for machine in survivors:
        (machine.data / "alerts-told").unlink()  # only the supervisors still know what was sent
        abort_monitor(machine)
    lab.until("both are back", lambda: all(monitor_of(machine) not in ("", old) for machine, (_, old) in before.items()))
    lab.receiver.heartbeats.clear()
    lab.until("they have run for longer than the patience", lambda: lab.receiver.heartbeats.count(lab.address(1)) >= 4)
    assert lab.receiver.said("BoardGone", "board-3") == ["firing"]
    assert all(machine.pid() == supervisor for machine, (supervisor, _) in before.items())
    assert "MonitorNotRunning" not in problems(lab)

    lab.power_on(3)
    lab.until("another board sends the alert", lambda: abort_monitor(survivors[0]) or lab.receiver.said("MonitorNotRunning", "board-1"))
    [problem] = [each for each in lab.status()["problems"] if each["id"] == "MonitorNotRunning"]
    assert "signal 6" in problem["message"] and problem["remedies"][0]["command"] == "logs", problem
    assert "the monitor has failed" in lab.tripod("logs", "board-1").out
    wait_alert(lab, "resolved", "MonitorNotRunning", "board-1")
    wait_alert(lab, "resolved", "BoardGone", "board-3")


def test_the_last_board_sends_though_its_server_is_down(t):
    lab, last = t.cluster, t.cluster.boards[2]
    lab.cut_power(1, 2)
    with last.settings.open("a") as settings:
        settings.write(f"\n[alerts]\nwebhok = {lab.receiver.url}\n")
    os.kill(int(run(["pgrep", "-P", last.pid(), "-f", "run --config"]).out), signal.SIGKILL)
    wait_alert(lab, "firing", "NoQuorum")
    wait_alert(lab, "firing", "SettingsInvalid", "board-3")
    assert "hunter2" not in str(lab.receiver.alerts) + lab.tripod("logs", "board-3").out
