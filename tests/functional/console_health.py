"""What the console says about a cluster's health, and how soon. The tests build on each other."""

import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from console_client import Console
from console_cluster import adopt, plain, refused_field
from harness import peer, run, wait_for
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(4, ("crun", "etcdctl")), False, True


def prompt_status(console: Console) -> dict:
    began = time.monotonic()
    status = console.get("status")
    assert time.monotonic() - began < 5, f"the status took {time.monotonic() - began:.1f} s"
    return status


def states(status: dict) -> list[str]:
    return [each["state"] for each in status["boards"]]


def test_a_healthy_cluster_would_survive(t) -> None:
    lab = t.cluster
    lab.console = adopt(lab)
    lab.until("it would survive", lambda: lab.console.get("status")["survival"]["level"] == "good")
    shown = lab.tripod("status").out
    assert "would survive the failure of any one board" in shown, shown


def status_during_leader_change(lab, ask, running=(1, 2, 3)) -> dict:
    """The new leader answers before the change, and the old one after it. `ask` gets the number of a follower."""
    def etcdctl(*words):
        return run([peer("etcdctl"), f"--endpoints={','.join(f'https://{lab.address(n)}:2379' for n in running)}",
                    f"--cacert={lab.pki}/etcd-ca.crt", f"--cert={lab.pki}/etcd-client.crt", f"--key={lab.pki}/etcd-client.key", *words])

    def placed():
        # The holder of the virtual IP gives the leadership away by itself, but only while the other boards are a majority.
        now = lab.status()
        chosen = {now["leader"], now["holder"]}
        return chosen <= {f"board-{number}" for number in running} and (len(chosen) == 2 or len(running) == 2) and now
    before = lab.until("the leader and the holder of the virtual IP are settled", placed)
    leader = int(before["leader"].removeprefix("board-"))
    follower = min(set(running) - {leader}, key=lambda number: f"board-{number}" == before["holder"])
    target = next(each["ID"] for each in etcdctl("member", "list", "-w=json").json()["members"] if each["name"] == f"board-{follower}")
    with ThreadPoolExecutor(1) as pool:
        os.kill(lab.boards[leader - 1].pid(), signal.SIGSTOP)  # the supervisor, but not its server
        try:
            status = pool.submit(ask, follower)
            time.sleep(1)  # the other boards answer meanwhile
            etcdctl("move-leader", f"{target:x}")
        finally:
            os.kill(lab.boards[leader - 1].pid(), signal.SIGCONT)
        return status.result()


def test_a_change_of_the_leader_is_no_warning(t) -> None:
    lab = t.cluster
    asks = {"command": lambda _: lab.status(), "console": lambda number: lab.console.at(number).get("status")}
    for number in (1, 2, 3):
        lab.until("its console knows all boards", lambda n=number: asks["console"](n)["survival"]["level"] == "good")
    found = {name: status_during_leader_change(lab, ask)["survival"] for name, ask in asks.items()}
    assert all(each["level"] == "good" for each in found.values()), found


def test_a_change_of_the_leader_is_followed_while_a_board_is_off(t) -> None:
    lab = t.cluster
    lab.cut_power(3)
    t.cleanups.callback(lab.until, "it would survive again", lambda: lab.console.get("status")["survival"]["level"] == "good")
    t.cleanups.callback(lab.power_on, 3)
    leaders = [status_during_leader_change(lab, lambda _: lab.status(), running=(1, 2))["leader"] for _ in range(2)]
    assert sorted(leaders) == ["board-1", "board-2"], leaders


def test_the_remedy_of_a_cordon_ends_it(t) -> None:
    lab, console = t.cluster, t.cluster.console
    lab.kubectl("cordon", "board-4")
    [problem] = lab.until("the problem", lambda: [each for each in console.get("status")["problems"] if each["id"] == "NodeCordoned"])
    assert problem["title"].startswith("board-4 ") and [each["cordoned"] for each in console.get("status")["boards"]] == [False] * 3 + [True]
    plain(console.run(problem["remedies"][0]["command"], *problem["remedies"][0]["arguments"]))
    assert "SchedulingDisabled" not in lab.kubectl("get", "nodes").out
    assert refused_field(console, "board uncordon", "board-9") == "BOARD"


def test_a_worker_has_trends_and_a_selftest(t) -> None:
    lab, console = t.cluster, t.cluster.console
    job = plain(console.run("selftest", "board-4"))
    verdicts = {each["test"]: each["verdict"] for each in job["result"]["findings"]}
    assert verdicts["disk"] == verdicts["network"] == "ok" and verdicts["watchdog"] == "not tried" and not job["download"], job
    assert 0 < lab.until("a sample", lambda: console.get("trends/board-4")["memoryPercent"])[0] < 100
    assert console.get("trends/board-4")["syncMilliseconds"][0] is None and console.request("GET", "/api/trends/board-9")[0] == 404


def test_a_board_that_is_back_is_not_blamed_for_a_request_that_failed_when_it_died(t) -> None:
    lab, console = t.cluster, t.cluster.console

    def pause(number: int) -> None:
        os.kill(pid := lab.boards[number - 1].pid(), signal.SIGSTOP)  # the supervisor, but not its server
        t.cleanups.callback(os.kill, pid, signal.SIGCONT)
    os.kill(lab.boards[3].pid(), signal.SIGSTOP)
    assert prompt_status(console)["boards"][3]["late"]  # the request for its folders stays open
    lab.cut_power(4)
    lab.until("it is shown as dead", lambda: states(console.get("status"))[3] == "unreachable")
    lab.power_on(4)
    lab.until("it is back", lambda: states(lab.status())[3] == "ready")
    pause(3)
    with ThreadPoolExecutor(1) as pool:
        status = pool.submit(console.get, "status")
        time.sleep(1)  # board-4 tells its status, and the console waits for board-3 before it asks for the folders
        pause(4)
        assert not [each for each in status.result()["problems"] if each["id"] == "FactsMissing"], status.result()


def test_slow_boards_are_not_dead(t) -> None:
    lab, console = t.cluster, t.cluster.console
    lab.until("all boards are ready", lambda: states(console.get("status")) == ["ready"] * 4)
    for board in lab.boards[2:]:
        os.kill(board.pid(), signal.SIGSTOP)  # the supervisor, but not its server
        t.cleanups.callback(os.kill, board.pid(), signal.SIGCONT)
    began = time.monotonic()

    def has_lasted() -> bool:
        status = prompt_status(console)
        assert states(status) == ["ready"] * 4 and [each["late"] for each in status["boards"][2:]] == [True] * 2, status
        return time.monotonic() - began > 6
    wait_for("they have been slow for a while", has_lasted, lab.timeout, 1)


def test_boards_whose_packets_are_dropped_are_soon_dead(t) -> None:
    lab, console = t.cluster, t.cluster.console
    t.cleanups.callback(lab.cut_power, 1, 2, 3, 4)  # without a quorum, an orderly stop is slow
    lab.network.isolate(1)
    lab.network.isolate(2)

    def is_down() -> bool:
        status = prompt_status(console)
        return not status["quorum"] and states(status)[:3] == ["not ready", "unreachable", "unreachable"]
    wait_for("the loss is shown", is_down, 12, 0.5)
    assert prompt_status(console)["survival"]["level"] == "error"
    # This console has not run before.
    assert states(prompt_status(console.at(2)))[::2] == ["unreachable"] * 2
