"""Boards of release 347de256 beside boards of this one, which defer renewals and write their state seldom.

On request, because it builds that release from the history first."""

import time

from etcdctl_membership import FOLLOWER_PATIENCE_SECONDS
from lease_batching import DEFERRED, metric, start_holders
from release_update import lead, no_conflict, restart, start_old_cluster, write_and_compare

import older_release

CLUSTER = False
ON_REQUEST = True
SECONDS_MAX = 3600


def old_binary():
    return str(older_release.program("release", "347de256"))


def test_an_old_follower_applies_batches_and_an_old_leader_writes_at_once(t):
    new = start_old_cluster(t, old_binary())
    restart(t, t.cluster.board(1), new)
    restart(t, t.cluster.board(2), new, clean=False)
    lead(t, 1)
    holders = start_holders(t, "mixed")
    t.eventually("renewals wait", lambda: metric(t.cluster.board(1), DEFERRED) > 30, 120)
    write_and_compare(t)
    lead(t, 3)
    wanted = max(holder.renewals for holder in holders) + 20  # more than the 30 s after an election
    t.eventually("renewals go on", lambda: all(holder.renewals >= wanted for holder in holders), 180)
    write_and_compare(t)


def test_each_release_takes_the_other_ones_snapshot(t):
    for leader, behind in ((1, t.cluster.board(3)), (3, t.cluster.board(2))):
        lead(t, leader)
        behind.kill()
        time.sleep(FOLLOWER_PATIENCE_SECONDS + 1)  # until then, the leader keeps its log for the follower
        seen = len(behind.log_file.read_text())
        for number in range(90):  # more than a leader keeps of its log
            t.etcdctl("put", f"large-{number}", stdin=f"{number:8}" * 125_000, boards=[leader])
        behind.start()
        t.cluster.wait_ready(60)
        assert "took in a snapshot" in behind.log_file.read_text()[seen:]
        write_and_compare(t)


def test_the_old_release_opens_what_a_killed_board_has_left(t):
    for board in t.cluster.boards:
        board.kill()
        board.command[0] = old_binary()
    t.cluster.start()
    t.cluster.wait_ready(60)
    write_and_compare(t)
    no_conflict(t)
