"""What the processes of a pod may do, and how they are restarted, attached to, probed and shut down."""

import os
import signal
from pathlib import Path

import image_files
from harness import Skip, peer, run
from pod_features import PATIENCE as TIMEOUT, events, logs
from pod_lab import IMAGE, apply, busybox_image, fresh_namespace, pod, status, wait_phase
from pod_volumes import USER, run_pod, with_volume
from small_machine import SmallBoards

PLACE = SmallBoards(1)
OVERRIDES = {("kubelet", "allowed-unsafe-sysctls"): "net.ipv4.conf.*"}


def main_status(t, name_space, name):
    return status(t, name_space, name)["containerStatuses"][0]


def test_a_programs_file_capability_counts_without_privilege_escalation(t):
    bind_service = [("security.capability", "\x01\0\0\2\0\4" + "\0" * 14)]
    top = image_files.tar([image_files.entry("cap/busybox", Path(peer("busybox")).read_bytes(), mode=0o755, attributes=bind_service)])
    t.cluster.import_image(image_files.Image([*busybox_image().layers, top]), "capable:1")
    name_space, context = fresh_namespace(t), {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"], "add": ["NET_BIND_SERVICE"]}}
    for folder, wanted in (("cap", 1 << 10), ("bin", 0)):
        one = pod(folder, "", restartPolicy="Never", securityContext=USER, container={
            "image": "capable:1", "securityContext": context, "command": [f"/{folder}/busybox", "grep", "CapEff", "/proc/self/status"]})
        assert int(run_pod(t, name_space, one).split()[1], 16) == wanted


def test_low_ports_ping_and_allowed_sysctls(t):
    name_space = fresh_namespace(t)
    show = "httpd -p 80 && cd /proc/sys/net/ipv4 && cat ping_group_range conf/all/src_valid_mark"
    allowed, other = (pod(name, show, restartPolicy="Never", securityContext=USER | {"sysctls": [{"name": sysctl, "value": "1"}]})
                      for name, sysctl in (("allowed", "net.ipv4.conf.all.src_valid_mark"), ("other", "net.ipv4.ip_forward")))
    assert run_pod(t, name_space, allowed).split() == ["0", "2147483647", "1"]
    apply(t, name_space, other)
    assert wait_phase(t, name_space, "other", "Failed")["reason"] == "SysctlForbidden"


def test_huge_pages_are_off_for_the_server_and_the_shim_but_not_for_pods(t):
    name_space, show = fresh_namespace(t), ["grep", "THP_enabled"]
    if run([*show, "/proc/self/status"], check=False).out.split()[1:] != ["1"]:
        raise Skip("this process has no transparent huge pages")
    apply(t, name_space, pod("p", "echo $$$$ $PPID; exec sleep 1000", hostPID=True))
    container, shim = t.eventually("it has printed", lambda: logs(t, name_space, "p"), TIMEOUT).split()
    processes = {"server": t.cluster.board(1).pid(), "shim": shim, "container": container, "exec": "self"}
    enabled = {name: int(t.kubectl("exec", "p", "-n", name_space, "--", *show, f"/proc/{pid}/status").out.split()[1])
               for name, pid in processes.items()}
    assert enabled == {"server": 0, "shim": 0, "container": 1, "exec": 1}, enabled


def test_a_followed_log_loses_no_line_when_it_is_rotated(t):
    name_space, total = fresh_namespace(t), 6000  # of 4 kB, for two rotations
    script = f"""echo ready; until [ -e /go ]; do sleep 0.1; done; pad=$(head -c 4000 /dev/zero | tr '\\0' x)
        for i in $(seq {total}); do echo "$i $pad"; [ $((i % 100)) != 0 ] || sleep 0.1; done; echo end; exec sleep 1d"""
    apply(t, name_space, pod("talker", script))
    wait_phase(t, name_space, "talker", "Running")
    with t.kubectl_background("logs", "-f", "talker", "-n", name_space) as seen:
        seen.wait_for_line("the first line", lambda line: line == "ready")
        t.kubectl("exec", "talker", "-n", name_space, "--", "touch", "/go")
        t.eventually("the last line has come", lambda: seen.lines[-1] == "end", 120)
        missing = set(range(1, total + 1)) - {int(line.split()[0]) for line in seen.lines[1:-1]}
        assert not missing and len(seen.lines) == total + 2, sorted(missing)


def test_the_previous_log_in_a_back_off_is_the_last_crash(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("crashes", "echo >> /dev/shm/runs; wc -l < /dev/shm/runs; exit 1"))

    def during_one_back_off():
        before, log = main_status(t, name_space, "crashes"), logs(t, name_space, "crashes", "-p")
        return "waiting" in before["state"] and before == main_status(t, name_space, "crashes") and (before["restartCount"], int(log))
    restarts, run = t.eventually("it backs off", during_one_back_off, TIMEOUT)
    assert run == restarts + 1


def test_a_new_image_replaces_the_container_which_sees_the_new_config_map(t):
    name_space = fresh_namespace(t)
    t.kubectl("create", "configmap", "settings", "-n", name_space, "--from-literal=a=old")
    apply(t, name_space, with_volume("p", "cat /v/a; echo; exec sleep 1000", {"configMap": {"name": "settings"}}))
    t.eventually("it runs", lambda: logs(t, name_space, "p") == "old\n", TIMEOUT)
    t.api().must("PATCH", f"/api/v1/namespaces/{name_space}/configmaps/settings", {"data": {"a": "new"}})
    t.kubectl("set", "image", "pod/p", f"main={IMAGE}0", "-n", name_space)
    t.eventually("it is restarted", lambda: main_status(t, name_space, "p")["restartCount"] == 1, TIMEOUT)
    assert t.eventually("it has printed", lambda: logs(t, name_space, "p")) == "new\n" and status(t, name_space, "p")["phase"] == "Running"


def test_restart_all_containers_begins_with_the_init_containers(t):
    name_space, first = fresh_namespace(t), "[ `wc -l < /dev/shm/runs` = 1 ]"
    rule = {"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [42]}}
    apply(t, name_space, pod("p", "", [
        {"name": "worker", "image": IMAGE, "command": ["sh", "-c", f"if {first}; then sleep 1000; fi"]},
        {"name": "trigger", "image": IMAGE, "command": ["sh", "-c", f"if {first}; then exit 42; fi"], "restartPolicy": "Never",
         "restartPolicyRules": [rule]},
    ], restartPolicy="Never", initContainers=[{"name": "init", "image": IMAGE, "command": ["sh", "-c", "echo >> /dev/shm/runs"]}]))
    ended = wait_phase(t, name_space, "p", "Succeeded")
    assert [each["restartCount"] for each in ended["initContainerStatuses"] + ended["containerStatuses"]] == [1, 1, 1]


def test_attach_closes_the_input_only_with_stdin_once(t):
    name_space = fresh_namespace(t)
    for name, lines, phase in (("again", ["one\n", "two\n"], "Running"), ("once", ["one\n"], "Succeeded")):
        apply(t, name_space, pod(name, "exec cat", restartPolicy="Never", container={"stdin": True, "stdinOnce": name == "once"}))
        wait_phase(t, name_space, name, "Running")
        for line in lines:
            t.kubectl("attach", "-i", name, "-n", name_space, stdin=line)
        t.eventually("all has arrived", lambda name=name, lines=lines: logs(t, name_space, name) == "".join(lines))
        wait_phase(t, name_space, name, phase)


def test_a_probe_that_is_sent_to_another_host_succeeds_with_a_warning(t):
    name_space = fresh_namespace(t)
    script = r"#!/bin/sh\necho 'Status: 302 Found'; echo 'Location: http://other.invalid/'; echo\n"
    apply(t, name_space, pod("p", f'mkdir /cgi-bin; printf "{script}" > /cgi-bin/away; chmod +x /cgi-bin/away; exec httpd -f', container={
        "env": [{"name": "FILE", "value": "/cgi-bin/away"}],
        "startupProbe": {"exec": {"command": ["test", "-x", "$(FILE)"]}, "periodSeconds": 1, "timeoutSeconds": 30, "failureThreshold": 60},
        "readinessProbe": {"httpGet": {"path": "cgi-bin/away", "port": 80}, "periodSeconds": 1, "timeoutSeconds": 30}}))
    t.eventually("it warns", lambda: "Readiness probe warning: Probe terminated redirects" in events(t, name_space, "p"), TIMEOUT)
    t.eventually("it is ready", lambda: main_status(t, name_space, "p")["ready"])


def test_a_probe_that_times_out_leaves_no_process(t):
    name_space = fresh_namespace(t)
    scripts = {"waits": "sleep 881 & (sleep 882 >&- 2>&- &); setsid sleep 883 >&- 2>&- & touch /probed; wait",
               "exits": "setsid sleep 884 & touch /probed"}
    apply(t, name_space, *(pod(name, "exec sleep 1000", container={
        "lifecycle": {"postStart": {"exec": {"command": ["sh", "-c", "sleep 777 >/dev/null 2>&1 &"]}}},
        "readinessProbe": {"exec": {"command": ["sh", "-c", f"test -e /probed && exit; {script}"]}, "periodSeconds": 1, "timeoutSeconds": 3}})
        for name, script in scripts.items()))
    for name in scripts:
        def processes():
            return t.kubectl("exec", "-n", name_space, name, "--", "ps").out
        wait_phase(t, name_space, name, "Running")
        t.eventually("a later probe succeeds", lambda: main_status(t, name_space, name)["ready"], TIMEOUT)
        t.eventually("the first probe's processes are gone", lambda: "sleep 88" not in processes())
        assert "sleep 777" in processes(), "a hook that has ended in time keeps its daemon"


def test_a_shutdown_runs_hooks_and_completes_no_job(t):
    name_space, board, steps = fresh_namespace(t), t.cluster.board(1), t.folder / "shutdown/steps"
    apply(t, name_space, with_volume(
        "p", "trap 'echo term >> /v/steps; exit 0' TERM; echo start >> /v/steps; sleep 1000 & wait", {"hostPath": {"path": str(steps.parent)}},
        container={"lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", "echo hook >> /v/steps"]}}}},
        restartPolicy="OnFailure", terminationGracePeriodSeconds=30))
    wait_phase(t, name_space, "p", "Running")
    t.eventually("it has started", steps.exists)
    os.kill(board.pid(), signal.SIGUSR1)
    t.eventually("the server has ended", lambda: not board.pid(), TIMEOUT)
    assert steps.read_text().split() == ["start", "hook", "term"]
    board.start()
    t.eventually("the pod runs again", lambda: steps.read_text().split()[3:] == ["start"], TIMEOUT)
