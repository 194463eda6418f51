"""As containment.py, on a single board that runs pods: faults in the kubelet and in an event handler of the network, and a board
that the kernel kills for lack of memory."""

import os
from pathlib import Path

import containment
from containment import PODS, REPLICA_SETS, Supervisor, expect_controller_works, replica_set
from pod_lab import Boards, pod

CLUSTER = False  # the tests start it, with another program
OVERRIDES = containment.OVERRIDES
PLACE = Boards(1)
NODES_PATH = "/api/v1/nodes"
MEMORY_BYTES_MAX = 128 << 20


def expect_pod_runs(boards, name):
    boards.create(PODS, pod(name, "sleep 1000", nodeName="board-1"))
    boards.until(f"{name} runs", lambda: boards.call("GET", f"{PODS}/{name}")["status"]["phase"] == "Running")


def test_crash_in_the_kubelet(t):
    boards = Supervisor(t)
    PLACE.bring_up(t.cluster)
    boards.create(PODS, pod("kubelet-segfault", "sleep 1000"))
    assert "crashed while the kubelet processed Pod" in boards.event("kubelet-segfault")["message"]
    expect_pod_runs(boards, "beside-a-segfault")
    boards.delete(PODS, "kubelet-segfault")  # gracefully: the kubelet has to confirm it
    boards.expect_contained()


def test_crash_in_an_event_handler(t):
    boards = Supervisor(t)
    boards.create(NODES_PATH, {"metadata": {"name": "handler-check"}})
    assert "the event handler in node_network.cpp processed Node" in boards.event("handler-check")["message"]
    expect_pod_runs(boards, "beside-a-handler")
    boards.delete(NODES_PATH, "handler-check")
    boards.expect_contained()


def test_out_of_memory(t):
    boards, root = Supervisor(t), Path("/sys/fs/cgroup")
    is_v2 = (root / "cgroup.controllers").exists()
    group = (root if is_v2 else root / "memory") / f"tripod-containment-{os.getpid()}"
    group.mkdir()
    t.cleanups.callback(group.rmdir)
    t.cleanups.callback(t.cluster.board(1).stop)
    (group / ("memory.max" if is_v2 else "memory.limit_in_bytes")).write_text(str(MEMORY_BYTES_MAX))
    if (swap := group / ("memory.swap.max" if is_v2 else "memory.swappiness")).exists():
        swap.write_text("0")
    (group / "cgroup.procs").write_text(str(t.cluster.board(1).pid()))
    boards.create(REPLICA_SETS, replica_set("controller-memory"))
    assert "ran out of memory while the replicaset controller" in boards.event("controller-memory")["message"]
    expect_controller_works(boards, "beside-no-memory")
    boards.delete(REPLICA_SETS, "controller-memory")
    boards.expect_contained()
