"""As containment.py, on a single board that runs pods: faults in the kubelet, the scheduler and an event handler of the network,
and a board that the kernel kills for lack of memory."""

import os
from pathlib import Path

from containment import PODS, REPLICA_SETS, SHORT_LEASE, Supervisor, expect_controller_works, replica_set
from pod_lab import Boards, pod

CLUSTER = False  # the tests start it, with another program
OVERRIDES = {(section, key): value for section in ("controller-manager", "scheduler") for key, value in SHORT_LEASE.items()}
PLACE = Boards(1)
NODES_PATH = "/api/v1/nodes"
MEMORY_BYTES_MAX = 128 << 20


def expect_pod_runs(boards, name):
    boards.create(PODS, pod(name, "sleep 1000", nodeName="board-1"))
    boards.until(f"{name} runs", lambda: boards.call("GET", f"{PODS}/{name}")["status"]["phase"] == "Running")


def expect_one_crash(boards, event):
    boards.expect_released(event)
    assert boards.crashes == {1: 1}, boards.crashes


def test_crash_in_the_kubelet(t):
    boards = Supervisor(t)
    PLACE.bring_up(t.cluster)
    boards.create(PODS, pod("kubelet-segfault", "sleep 1000"))
    event = boards.event("kubelet-segfault")
    assert "crashed while the kubelet processed Pod" in event["message"], event
    expect_pod_runs(boards, "beside-a-segfault")
    boards.delete(PODS, "kubelet-segfault")  # gracefully: the kubelet has to confirm it
    expect_one_crash(boards, event)


def test_stack_overflow_in_the_scheduler(t):
    boards = Supervisor(t)
    boards.create(PODS, pod("scheduler-overflow", "sleep 1000"))
    event = boards.event("scheduler-overflow")
    assert "crashed while the scheduler processed Pod" in event["message"], event
    boards.create(PODS, pod("beside-an-overflow", "sleep 1000"))
    boards.event("beside-an-overflow", "Scheduled")
    boards.delete(PODS, "scheduler-overflow")
    expect_one_crash(boards, event)


def test_crash_in_an_event_handler(t):
    boards = Supervisor(t)
    boards.create(NODES_PATH, {"metadata": {"name": "handler-check"}})
    event = boards.event("handler-check")
    assert "the event handler in node_network.cpp processed Node" in event["message"], event
    expect_pod_runs(boards, "beside-a-handler")
    boards.delete(NODES_PATH, "handler-check")
    expect_one_crash(boards, event)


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
    event = boards.event("controller-memory")
    assert "ran out of memory while the replicaset controller" in event["message"], event
    expect_controller_works(boards, "beside-no-memory")
    boards.delete(REPLICA_SETS, "controller-memory")
    expect_one_crash(boards, event)
