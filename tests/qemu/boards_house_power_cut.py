"""All three emulated boards lose their power, and one of them returns late or not at all. The tests build on each other."""

import re
import time

import volume_lab
from cluster_checks import cut_power
from volume_lab import PODS, lab_of

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1200
OPTIONS = volume_lab.options()
SLEEP = "exec sleep 1d"
LATE_SECONDS = 30


def restart_all_but(t, lab, board):
    """Returns when the other two were switched on."""
    cut_power(t, t.cluster.boards)
    lab.away.add(board)
    lab.power_on(*(other for other in t.cluster.boards if other is not board))
    return time.monotonic()


def has_logged(t, text, but=None):
    return any(text in board.console_text() for board in t.cluster.boards if board is not but)


def test_a_board_that_boots_later_keeps_its_pods(t):
    lab = lab_of(t)
    lab.claim("data", "32Mi")
    board = lab.start_set("app", lab.pod_spec(SLEEP, ["data"]))
    lab.wait_state("data")
    lab.shell("app-0", "echo kept > /data/file; sync")
    uid = lab.request("GET", f"{PODS}/app-0")["metadata"]["uid"]
    switched_on = restart_all_but(t, lab, board)
    time.sleep(max(0, switched_on + LATE_SECONDS - time.monotonic()))
    lab.power_on(board)
    lab.wait_boards()
    lab.until("the pod runs again", lambda: lab.shell("app-0", "cat /data/file", check=False) == "kept")
    assert lab.request("GET", f"{PODS}/app-0")["metadata"]["uid"] == uid
    assert not has_logged(t, "phase=fenced")


def test_the_pods_of_a_board_that_stays_off_start_elsewhere(t):
    lab = lab_of(t)
    board = lab.wait_state("data")[0]
    pinned = lab.pod_spec(SLEEP, [], board=board, container={"ports": [{"containerPort": 514, "hostPort": 1514}]})
    lab.request("POST", "/apis/apps/v1/namespaces/default/deployments", {"metadata": {"name": "pinned"}, "spec": {
        "selector": {"matchLabels": {"app": "pinned"}}, "template": {"metadata": {"labels": {"app": "pinned"}}, "spec": pinned}}})
    lab.until("the pinned pod runs", lambda: [pod["status"]["phase"] for pod in pinned_pods(lab)] == ["Running"])
    restart_all_but(t, lab, board)
    lab.until("there is a quorum", lambda: has_logged(t, "this member leads", but=board))
    quorum = time.monotonic()
    row = lab.until("status lists the volume", lambda: re.search(r"default/data .*", lab.tripod("status", check=False).out))[0]
    assert re.search(r"Degraded +no ", row), row
    lab.until("the board is fenced", lambda: has_logged(t, f"{board.name} phase=fenced", but=board))
    fenced = time.monotonic()
    lab.wait_running("app-0", not_on=board)
    print(f"         after the quorum: fenced at {fenced - quorum:.0f} s, running at {time.monotonic() - quorum:.0f} s", flush=True)
    assert lab.shell("app-0", "cat /data/file") == "kept"


def pinned_pods(lab):
    return lab.request("GET", f"{PODS}?labelSelector=app=pinned")["items"]


def test_a_pod_that_waits_for_the_board_starts_there_once(t):
    lab = lab_of(t)
    waiting, = lab.until("a pod waits", lambda: [pod for pod in pinned_pods(lab) if not pod["spec"].get("nodeName")])
    lab.power_on(*lab.away)
    lab.wait_boards()
    lab.wait_running(waiting["metadata"]["name"])
    assert [pod["metadata"]["uid"] for pod in pinned_pods(lab)] == [waiting["metadata"]["uid"]]
