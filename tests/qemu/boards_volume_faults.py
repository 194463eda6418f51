"""PostgreSQL on a replicated volume, under 30 faults, on cards that lose what was not flushed. TRIPOD_FAULTS sets another number."""

import itertools
import os
import signal
import time

import postgres
import volume_lab
from cluster_checks import cut_power
from emulated_boards import monitor

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 3 * 3600
OPTIONS = volume_lab.options(syncs=40, resync_mib_per_second="8")


class Faults:
    """Each hits `victim`, waits until commits go on where they can, and ends."""

    def __init__(self, t, lab, client):
        self.t, self.lab, self.client = t, lab, client

    def cut_during_flush(self, boards):
        """A killed emulator takes longer to end than a flush does, so a cut at a random moment seldom meets an unflushed write."""
        before = {board: board.statistics()["stalled_flushes"] for board in boards}
        for board in boards:
            board.disk.send(signal.SIGHUP)
        self.t.eventually("a card is in a flush", lambda: any(board.statistics()["stalled_flushes"] > before[board] for board in boards), 60, 0.02)
        time.sleep(0.3)  # for the others to reach theirs
        cut_power(self.t, boards)

    def goes_on_without(self, victim):
        self.lab.away.add(victim)
        assert self.client.wait_commits() is not victim

    def power_cut(self, victim):
        self.cut_during_flush([victim])
        self.goes_on_without(victim)
        self.lab.power_on(victim)

    def freeze(self, victim):
        """Its clocks stand still, too."""
        monitor(victim.monitor, "stop")
        self.goes_on_without(victim)
        monitor(victim.monitor, "cont")

    def pulled_cable(self, victim):
        victim.pull_cable()
        self.goes_on_without(victim)
        victim.pull_cable(False)

    def one_way_partition(self, victim, direction=1):
        """The client still reaches it."""
        self.lab.block(*[(victim, other)[::direction] for other in self.t.cluster.boards])
        time.sleep(1)
        self.goes_on_without(victim)
        self.lab.block()

    def other_way_partition(self, victim):
        self.one_way_partition(victim, -1)

    def cut_during_resync(self, victim, second=None):
        self.power_cut(victim)
        while "Began resync" not in victim.console_text():
            time.sleep(0.1)
        time.sleep(1)
        self.cut_during_flush([second or victim])
        assert "Resync done" not in victim.console_text(), "the resync was too short for a second fault"
        self.lab.power_on(second or victim)

    def source_cut_during_resync(self, victim):
        self.cut_during_resync(victim, self.lab.wait_state("data")[1])

    def all_at_once(self, _):
        self.cut_during_flush(self.t.cluster.boards)
        self.lab.power_on(*self.t.cluster.boards)

    def all_at_once_and_one_stays_off(self, victim):
        self.cut_during_flush(self.t.cluster.boards)
        self.lab.power_on(*set(self.t.cluster.boards) - {victim})
        self.goes_on_without(victim)
        self.lab.power_on(victim)


PRIMARY, REPLICA = 0, 1
PLAN = [("one_way_partition", PRIMARY), ("freeze", PRIMARY), ("pulled_cable", REPLICA), ("cut_during_resync", PRIMARY),
        ("all_at_once_and_one_stays_off", PRIMARY), ("pulled_cable", PRIMARY), ("power_cut", REPLICA), ("other_way_partition", PRIMARY),
        ("source_cut_during_resync", PRIMARY), ("freeze", REPLICA), ("all_at_once", PRIMARY), ("one_way_partition", REPLICA),
        ("power_cut", PRIMARY), ("other_way_partition", REPLICA), ("freeze", PRIMARY)]


def start(t):
    lab = volume_lab.lab_of(t, postgres=postgres.image)
    if not hasattr(lab, "client"):
        lab.client = postgres.start(lab)
    lab.client.wait_commits()
    return lab, lab.client


def test_commits_go_on_during_a_backup(t):
    lab, client = start(t)
    began = time.monotonic()
    lab.tripod("backup", t.folder / "lab.backup")
    ended = time.monotonic()
    times = [began, *(sent for *_, sent in client.commits if began < sent < ended), ended]
    print(f"         {len(times) - 2} commits in the backup's {ended - began:.0f} s, at most "
          f"{max(later - earlier for earlier, later in itertools.pairwise(times)):.1f} s apart", flush=True)
    assert any(when > (began + ended) / 2 for when in times[:-1])


def test_no_commit_is_lost_and_no_two_boards_write(t):
    lab, client = start(t)
    for name, role in itertools.islice(itertools.cycle(PLAN), int(os.environ.get("TRIPOD_FAULTS", 30))):
        victim, began = lab.wait_state("data")[role], time.monotonic()
        getattr(Faults(t, lab, client), name)(victim)
        lab.wait_boards()
        client.check()
        print(f"         {name} of the {('primary', 'replica')[role]}, {victim.name}: {len(client.commits)} commits are there "
              f"({time.monotonic() - began:.0f} s)", flush=True)
    lab.wait_state("data")
    client.check()
    lab.scale("pg", 0)
    lab.check_copies("data")
    lost, torn = (sum(board.statistics()[kind] for board in t.cluster.boards) for kind in ("lost_writes", "torn_writes"))
    print(f"         the cards lost {lost} unflushed writes and tore {torn}")
    assert lost + torn > 0, "no power cut met an unflushed write, so this run shows nothing about them"
