"""The command of the last release and this one manage each other's boards, and a cluster of both releases sends no false alert. The
same holds for 0.3.0.

On request, because it builds those releases from the history first. TRIPOD_OLD_BINARY names the binary of the last one instead."""

import shutil

import drills
import older_release
from alert_receiver import Receiver
from harness import run, tripod_cluster
from released_programs import PlaceWithReleases, program_0_3_0

PLACE, CLUSTER, ON_REQUEST, SECONDS_MAX = PlaceWithReleases(), False, True, 1800


def manage(t, level):
    lab = t.cluster
    lab.tripod("config", "set", f"node.log-level={level}")
    assert set(lab.tripod("config", "get", "node.log-level", "-o=json").json().values()) == {level}
    lab.tripod("backup", t.folder / f"{next(lab.numbers)}.backup")
    lab.tripod("board", "replace", "board-3", "--yes")
    lab.check_data()


def update(lab, number):
    machine = lab.boards[number - 1]
    assert machine.stop(60)
    shutil.copy(tripod_cluster.program("tripod"), machine.root / "bin/tripod")
    machine.start()
    lab.wait_healthy()


def manage_old_boards(t, old):
    """Returns the problems of a cluster with a Node that is not ready."""
    lab = t.cluster
    lab.binary, lab.written = tripod_cluster.program("tripod"), {}
    shutil.rmtree(lab.home, ignore_errors=True)
    for machine in lab.boards:
        machine.kill()
        (machine.root / "bin/tripod").unlink()
        run(["mount", "-o", "remount,size=2g", machine.data])
        shutil.copy(old, machine.root / "bin/tripod")
    drills.adopt(lab, "--no-pods")
    manage(t, "warning")
    lab.kubectl("create", "-f-", stdin='{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "attic"}}')
    lab.wait_problem("attic")
    problems = {each["id"] for each in lab.status()["problems"]}
    lab.kubectl("delete", "node", "attic")
    return problems


def update_without_alerts(t):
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


def test_the_new_command_manages_boards_of_0_3_0(t):
    assert (problems := manage_old_boards(t, program_0_3_0())) == {"FactsMissing", "NodeNotReady"}, problems
    assert "cannot send a test" in t.cluster.tripod("alerts", "test", check=False).out


def test_a_cluster_with_boards_of_0_3_0_sends_nothing(t):
    update_without_alerts(t)


def test_the_command_of_0_3_0_manages_new_boards(t):
    t.cluster.binary = program_0_3_0()
    manage(t, "info")


def test_the_new_command_manages_old_boards(t):
    assert (problems := manage_old_boards(t, older_release.native_program())) == {"NodeNotReady"}, problems


def test_a_cluster_of_both_releases_sends_nothing(t):
    update_without_alerts(t)


def test_the_old_command_manages_new_boards(t):
    t.cluster.binary = older_release.native_program()
    manage(t, "info")
