"""Cards that are flashed again, and a setting that is left on one: the cluster keeps one history."""

import re

from harness import wait_for

FORCE = {("etcd", "force-new-cluster"): "true"}


def history_of(board):
    return re.findall(r'history of the cluster.*history="?([0-9a-f]{16})', board.log_file.read_text())[-1]


def test_two_reflashed_cards_do_not_replace_the_survivor(t):
    t.kubectl("create", "configmap", "precious")
    t.eventually("all boards log one history", lambda: len({history_of(b) for b in t.cluster.boards}) == 1, 10)
    t.kubectl("get", "configmap", "precious", board=3)
    reflashed = t.cluster.boards[:2]
    for board in reflashed:
        board.kill()
        board.lose_etcd_data()
    for board in reflashed:
        board.start()
    for board in reflashed:
        assert board.child.wait(30) == 65, board.log_tail()
        assert re.search("the data of this member were lost.*force-new-cluster", board.log_tail(3)), board.log_tail()
    kept = t.etcdctl("get", "/registry/configmaps/default/precious", "--keys-only", "--consistency=s", boards=[3])
    assert "precious" in kept.out, kept


def test_the_way_out_works_and_the_setting_may_stay(t):
    survivor, other = t.cluster.board(3), t.cluster.board(2)
    before = history_of(survivor)
    survivor.stop()
    t.cluster.configure(survivor, FORCE)
    survivor.start()
    t.cluster.wait_ready(30, [survivor])
    assert history_of(survivor) != before
    other.lose_etcd_data()
    t.cluster.replace_member(other, survivor)
    t.cluster.wait_ready(30, [other])
    t.kubectl("get", "configmap", "precious", board=2)

    # Nobody answers when it starts again, so only the record of the first use keeps it from going on alone.
    other.kill()
    survivor.kill()
    survivor.start()
    wait_for("the setting is called used", lambda: "force-new-cluster has no effect" in survivor.log_tail(200), 20)
    other.start()
    t.cluster.wait_ready(30, [survivor, other])
    t.kubectl("create", "configmap", "afterwards", board=3)
    t.kubectl("get", "configmap", "afterwards", board=2)
    assert history_of(other) == history_of(survivor)
