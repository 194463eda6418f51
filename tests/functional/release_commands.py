"""The command of the last release and this one manage each other's boards, and a cluster of both releases sends no false alert.

On request, because it builds that release from the history first. TRIPOD_OLD_BINARY names a binary instead."""

import shutil

import drills
import older_release
from alert_receiver import Receiver
from harness import run, tripod_cluster
from managed_lab import PlaceWithOldRelease

PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = PlaceWithOldRelease(), False, True, 1800


def manage(t, level):
    lab = t.cluster
    lab.tripod("config", "set", f"node.log-level={level}")
    assert set(lab.tripod("config", "get", "node.log-level", "-o=json").json().values()) == {level}
    lab.tripod("backup", t.folder / f"{level}.backup")
    lab.tripod("board", "replace", "board-3", "--yes")
    lab.check_data()


def update(lab, number):
    machine = lab.boards[number - 1]
    assert machine.stop(60)
    shutil.copy(tripod_cluster.program("tripod"), machine.root / "bin/tripod")
    machine.start()
    lab.wait_healthy()


def test_the_new_command_manages_old_boards(t):
    lab = t.cluster
    for machine in lab.boards:
        run(["mount", "-o", "remount,size=2g", machine.data])
        shutil.copy(older_release.native_program(), machine.root / "bin/tripod")
    drills.adopt(lab, "--no-pods")
    manage(t, "warning")
    lab.kubectl("create", "-f-", stdin='{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "attic"}}')
    assert {each["id"] for each in lab.status()["problems"]} == {"FactsMissing", "NodeNotReady"}, lab.status()["problems"]
    lab.kubectl("delete", "node", "attic")
    assert "cannot send a test" in lab.tripod("alerts", "test", check=False).out


def test_a_cluster_of_both_releases_sends_nothing(t):
    lab = t.cluster
    receiver = Receiver(f"{lab.subnet}.1")
    lab.tripod("config", "set", f"alerts.webhook={receiver.url}", "alerts.patience=10s")
    update(lab, 1)
    lab.tripod("config", "set", f"alerts.heartbeat-url={receiver.url}", "alerts.heartbeat-interval=2s", "--board", "board-1")
    lab.until("the patience has passed twice", lambda: len(receiver.heartbeats) > 20)
    update(lab, 2)
    update(lab, 3)
    assert not receiver.alerts, receiver.alerts
    lab.tripod("config", "set", "alerts.heartbeat-url-", "alerts.heartbeat-interval-")


def test_the_old_command_manages_new_boards(t):
    t.cluster.binary = older_release.native_program()
    manage(t, "info")
