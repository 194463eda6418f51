"""The boards of tools/cluster come back after what the commands of `tripod` can do to them, and from an earlier release."""

import socket

from harness import tripod_cluster
from supervised_cluster import children_of, command_line
from tools_first_run import FirstRun

CLUSTER, LONG = False, True


def test_boards_that_are_killed_blocked_or_reset_come_back(t):
    first = FirstRun(t).up()
    children = children_of(first.supervisor(3))
    first.tool("kill", "3")
    assert children and not any(map(command_line, children))
    with socket.create_server((f"{first.prefix}13", tripod_cluster.API_PORT)):
        done = first.tool("start", "3", check=False)
        assert done.code == 1 and "the server of board-3 ended" in done.err and "in use" in done.err, done
    t.eventually("all boards are ready", lambda: first.typed("tripod status"), 60)

    first.typed("tripod certs rotate --yes")
    first.typed("tripod certs rotate --finish --yes")
    first.typed("tripod board reset board-1 --yes")
    assert "board-1 was reset" in first.tool("up", check=False).err
    assert "board-1 is ready, as a new member" in first.tool("replace", "1").out
    t.eventually("all boards are ready", lambda: first.typed("tripod status"), 60)


def test_the_folder_of_an_earlier_release_keeps_its_data(t):
    """Its boards shared their keys, and ran without a supervisor."""
    first = FirstRun(t)
    old = tripod_cluster.Cluster(first.data, [f"{first.prefix}{host}" for host in (11, 12, 13)], virtual_ip=f"{first.prefix}10/8")
    old.prepare()
    old.start()
    old.wait_ready(60)
    old.etcdctl("put", "name", "kept")
    first.tool("kill", "1")
    for command in ("start", "replace"):
        assert "board-1 was set up by an earlier release" in first.tool(command, "1", check=False).err
    first.up()
    assert old.etcdctl("get", "name") == "name\nkept\n"
    t.eventually("all boards have the management API", lambda: first.typed("tripod status"), 60)


def test_removed_boards_come_back_after_a_recovery(t):
    first = FirstRun(t).up()
    first.typed("kubectl create configmap kept")
    first.typed(f"kubectl --server=https://{first.prefix}13:6444 get configmap kept")  # the survivor has it
    for number in "12":
        first.tool("kill", number)
    assert "replaced only while" in first.tool("replace", "1", check=False).err and (first.data / "board-1/etcd/raft.db").exists()
    assert "the cluster serves again" in first.typed("tripod recover --yes", check=False).err
    assert "permanently removed" in first.tool("start", "2", check=False).err
    first.tool("replace", "1")
    first.typed("tripod recover --yes")
    t.eventually("all boards are ready", lambda: first.typed("tripod status").out.count(" ready ") == 3, 60)
    first.typed(f"kubectl --server=https://{first.prefix}12:6444 get configmap kept")
