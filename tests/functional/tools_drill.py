"""`tools/cluster drill` passes in both topologies, and fails when a failover or a write is missing."""

import re

from cluster_command import settings
from harness import Background, run, tripod_cluster
from netlab import OwnLoopback
from supervised_cluster import SupervisedCluster

PLACE, CLUSTER, LONG, SECONDS_MAX = OwnLoopback(3, ["etcd-stable"]), False, True, 240
ELECTION = {(section, f"leader-elect-{key}"): value for section in ("controller-manager", "scheduler")
            for key, value in (("lease-duration", "4s"), ("renew-deadline", "3s"), ("retry-period", "500ms"))}


def start(t, topology):
    folder = t.folder / f"{topology}-{len(list(t.folder.iterdir()))}"
    cluster = SupervisedCluster(folder, [f"127.0.0.{host}" for host in (11, 12, 13)], topology=topology, virtual_ip="127.0.0.10/8",
                                overrides=settings(folder) | ELECTION, etcd_peer="etcd-stable")
    t.cleanups.callback(cluster.destroy)
    cluster.prepare()
    cluster.start()
    cluster.wait_ready(60)
    cluster.wait_balancer()
    cluster.wait_management_api()
    return cluster


def command(cluster):
    return [tripod_cluster.ROOT / "tools/cluster", "--data", cluster.folder, "drill"]


def check_passes(cluster):
    out = run(command(cluster), timeout=200).out
    machines = [*cluster.boards, *cluster.stores]
    rows = [re.split(r"  +", line) for line in out.splitlines() if line.startswith(("board-", "etcd-"))]
    assert [row[0] for row in rows] == [each.name for each in machines], out
    for column in (1, 2, 3, 4):
        assert any(row[column].endswith(" s") for row in rows), out
    assert f"exactly {3 + len(machines)} of {3 + len(machines)} replicas" in out, out
    assert all(each.ready() for each in machines)


def test_stacked(t):
    check_passes(start(t, "stacked"))


def test_external_with_real_etcd(t):
    check_passes(start(t, "external"))


def test_a_lost_write_fails_it(t):
    cluster = start(t, "external-tripod")
    assert "etcd-3" in run([cluster.binary, "status", "--kubeconfig", cluster.admin_conf]).out
    with Background(command(cluster)) as drill:
        drill.wait_for_line("the first failover", lambda line: line.startswith("board-1"), 60)
        keys = t.eventually("the drill's writes", lambda: cluster.etcdctl("get", "--prefix", "--keys-only", "/registry/configmaps/drill-"))
        cluster.etcdctl("del", next(key for key in keys.split() if "/write-" in key))
        drill.wait_for_line("the verdict", lambda line: "acknowledged writes are lost" in line, 90)
        assert drill.child.wait(30) == 1
    assert all(board.pid() for board in cluster.boards)
