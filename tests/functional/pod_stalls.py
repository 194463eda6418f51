"""A pod mounts a FUSE file system that never answers over each kind of volume. The node and its other pods go on.
tests/qemu/boards_stalls.py does the same with NFS."""

import json

import stalled_mounts
from harness import run
from pod_features import DRIVER, PATIENCE as TIMEOUT, delete, events, logs, mounts_of_pods, restart_server, start_driver
from pod_lab import IMAGE, apply, fresh_namespace, pod, wait_phase
from pod_volumes import BoardWithVolumes, with_volume

PLACE = BoardWithVolumes(1, peers=("python-grpc",))


def check_other_pods(t, name_space, name):
    """One starts and stops, and one that has run all the time answers."""
    node = f"/api/v1/nodes/{t.cluster.board(1).name}"
    for page in ("stats/summary", "stats/pod-files", "metrics", "metrics/cadvisor"):
        assert t.api(timeout=60).get(f"{node}/proxy/{page}")[0] == 200, page
    apply(t, name_space, with_volume(name, "echo up; exec sleep 1000", {"emptyDir": {"sizeLimit": "1Mi"}}))
    wait_phase(t, name_space, name, "Running")
    for each in (name, "bystander"):
        t.eventually(f"{each} has a log", lambda each=each: logs(t, name_space, each) == "up\n")
        assert t.kubectl("exec", "-n", name_space, each, "--", "echo", "here").out == "here\n"
    delete(t, name_space, name)
    assert [each["status"] for each in t.get(node)["status"]["conditions"] if each["type"] == "Ready"] == ["True"]


def test_a_container_that_holds_the_lock_of_its_output(t):
    """BusyBox's cat calls sendfile(2), which holds the pipe's lock while it waits for the socket."""
    name_space = fresh_namespace(t)

    def holding(port):
        return f"(echo line; sleep 1000) | nc -l -p {port} & sleep 1; exec nc 127.0.0.1 {port} -e sh -c 'exec cat >&2'"
    apply(t, name_space, pod("bystander", "echo up; exec sleep 1000"), pod("holder", holding(7)))
    wait_phase(t, name_space, "holder", "Running")
    t.cleanups.enter_context(t.kubectl_background("exec", "-n", name_space, "holder", "--", "sh", "-c", holding(8)))
    t.eventually("both wait for their sockets", lambda: t.kubectl("exec", "-n", name_space, "holder", "--", "pidof", "cat").out.count(" ") == 1)
    check_other_pods(t, name_space, "other")
    delete(t, name_space, "holder", "bystander")


def test_a_terminal_outlasts_a_moment_in_which_nobody_has_it_open(t):
    name_space = fresh_namespace(t)
    script = "exec </dev/null >/dev/null 2>&1; sleep 2; echo again > /dev/console; exec sleep 1000"
    apply(t, name_space, pod("init", script, container={"tty": True}))
    t.eventually("its log goes on", lambda: "again" in logs(t, name_space, "init"))
    delete(t, name_space, "init")


def test_other_pods_start_stop_log_and_exec(t):
    name_space = fresh_namespace(t)
    start_driver(t)
    # Should the node hang, the end of the FUSE servers frees it.
    t.cleanups.callback(run, ["pkill", "-KILL", "-f", f"^sh -c .*; : {name_space};"], check=False)
    volumes = stalled_mounts.sources("mounter", t.cluster.folder / "host") | {"csi": {"csi": {"driver": DRIVER}}}
    apply(t, name_space, pod("bystander", "echo up; exec sleep 1000"), *stalled_mounts.objects("mounter"),
          {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": DRIVER}, "spec": {"volumeLifecycleModes": ["Ephemeral"]}},
          stalled_mounts.mounter("mounter", IMAGE, volumes, then=f": {name_space}"))
    t.eventually("all mounts are there", lambda: "stalled" in logs(t, name_space, "mounter", "-c", "main"), TIMEOUT)
    # The node writes the volumes' files again.
    for kind, change in {"cm": {"data": {"key": "2"}}, "secret": {"stringData": {"key": "2"}}, "pod": {"metadata": {"labels": {"a": "b"}}}}.items():
        t.kubectl("patch", "-n", name_space, kind, "mounter", "-p", json.dumps(change))
    check_other_pods(t, name_space, "before")
    restart_server(t)
    t.eventually("the node answers", lambda: logs(t, name_space, "bystander"))
    check_other_pods(t, name_space, "after")
    t.eventually("the pod is named", lambda: "MountNotAnswering" in events(t, name_space, "mounter"), TIMEOUT, 3)
    assert "MountNotAnswering" not in events(t, name_space, "bystander")
    delete(t, name_space, "mounter", "bystander")
    assert not [point for point in mounts_of_pods(t) if "/pods/" in point]
