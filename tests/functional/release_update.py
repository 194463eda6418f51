"""Boards of release e720f800 and of this one: one cluster, and its data, settings and snapshots open whole.

On request, because it builds that release from the history first. TRIPOD_OLD_BINARY names a binary instead.
"""

import os
import shutil

from harness import run, tripod_cluster
from operator_mistakes import history_of

import older_release

CLUSTER = False
ON_REQUEST = True
SECONDS_MAX = 3600
RELEASE = "e720f800"
WRITTEN = []


def old_binary():
    return os.environ.get("TRIPOD_OLD_BINARY") or str(older_release.program("release", RELEASE))


def restart(t, board, binary, clean=True):
    if clean:
        board.stop()
    else:
        board.kill()
    board.command[0] = str(binary)
    board.start()
    t.cluster.wait_ready(40, [board])


def lead(t, number):
    leader = t.leader()
    if leader != number:
        t.etcdctl("move-leader", f"{t.endpoint_status(number)['header']['member_id']:x}", boards=[leader])


def write_and_compare(t):
    for number in (1, 2, 3):
        WRITTEN.append(f"written-{len(WRITTEN)}")
        t.kubectl("create", "secret", "generic", WRITTEN[-1], f"--from-literal=k={WRITTEN[-1]}", board=number)
    for number in (1, 2, 3):
        names = {each["metadata"]["name"] for each in t.api(number).must("GET", "/api/v1/namespaces/default/secrets")["items"]}
        assert names == set(WRITTEN), (number, names)
    revision = min(t.endpoint_status(number)["header"]["revision"] for number in (1, 2, 3))
    hashes = {each["HashKV"]["hash"] for each in t.etcdctl("endpoint", "hashkv", f"--rev={revision}", "-w", "json").json()}
    assert len(hashes) == 1, hashes


def no_conflict(t):
    for board in t.cluster.boards:
        assert "different histories" not in board.log_file.read_text(), board.log_tail()


def start_old_cluster(t, old):
    """Returns the binary of this release."""
    new, t.cluster.binary = t.cluster.binary, old
    shutil.rmtree(t.cluster.pki)
    t.cluster.prepare()
    t.cluster.leave_out_unknown_keys()
    t.cluster.binary = new
    for board in t.cluster.boards:
        board.command[0] = old
    t.cluster.start()
    t.cluster.wait_ready(30)
    write_and_compare(t)
    return new


def test_a_rolling_update_with_each_board_leading(t):
    new = start_old_cluster(t, old_binary())
    t.etcdctl("snapshot", "save", t.folder / "old.db", boards=[1])
    for board in t.cluster.boards:
        restart(t, board, new, clean=board.number != 2)
        for number in (1, 2, 3):
            lead(t, number)
            write_and_compare(t)
    assert len({history_of(board) for board in t.cluster.boards}) == 1
    no_conflict(t)


def test_a_board_falls_back_and_is_updated_again(t):
    board = t.cluster.board(2)
    before = history_of(board)
    restart(t, board, old_binary())
    for number in (1, 2, 3):
        lead(t, number)
        write_and_compare(t)
    restart(t, board, t.cluster.binary)
    lead(t, 2)
    write_and_compare(t)
    assert history_of(board) == before
    no_conflict(t)


def test_cards_flashed_with_the_old_release_do_not_touch_an_updated_survivor(t):
    survivor = t.cluster.board(3)
    t.cluster.stop()
    for board in t.cluster.boards[:2]:
        board.lose_etcd_data()
        board.command[0] = old_binary()
        board.start()
    t.cluster.wait_ready(30, t.cluster.boards[:2])
    survivor.start()
    t.eventually("the survivor refuses them", lambda: "different histories" in survivor.log_file.read_text(), 20)
    kept = t.etcdctl("get", "/registry/secrets/default/", "--prefix", "--keys-only", "--consistency=s", boards=[3]).out.split()
    assert {key.rpartition("/")[2] for key in kept} == set(WRITTEN), kept


def test_two_histories_of_the_old_release_stay_apart_after_the_update(t):
    survivor, reflashed = t.cluster.board(3), t.cluster.boards[:2]
    t.cluster.stop()
    for board in t.cluster.boards:
        board.lose_etcd_data()
        board.command[0] = old_binary()
    t.cluster.start()
    t.cluster.wait_ready(30)
    t.etcdctl("put", "first", "kept", boards=[3])
    t.cluster.stop()
    for board in reflashed:
        board.lose_etcd_data()
        board.start()
    t.cluster.wait_ready(30, reflashed)
    for number in range(100):
        t.gateway("kv/put", {"key": "c2Vjb25k", "value": "eA=="}, board=1 + number % 2)
    t.cluster.stop()
    seen = len(survivor.log_file.read_text())
    for board in t.cluster.boards:
        board.command[0] = str(t.cluster.binary)
    t.cluster.start()
    t.cluster.wait_ready(30, reflashed)
    t.eventually("the survivor refuses them", lambda: "different histories" in survivor.log_file.read_text()[seen:], 20)
    assert t.etcdctl("get", "first", "--print-value-only", "--consistency=s", boards=[3]).out == "kept\n"
    assert t.etcdctl("get", "second", "--consistency=s", boards=[3]).out == ""


def test_a_snapshot_of_the_old_release_is_restored(t):
    t.cluster.stop()
    members = ",".join(f"{b.name}=https://{b.address}:{tripod_cluster.PEER_PORT}" for b in t.cluster.boards)
    for board in t.cluster.boards:
        board.lose_etcd_data()
        board.command[0] = old_binary() if board.number == 1 else str(t.cluster.binary)
        run([board.command[0], "snapshot", "restore", t.folder / "old.db", "--data-dir", board.data / "etcd", "--name", board.name,
             "--initial-cluster", members, "--initial-cluster-token", "tripod"])
    t.cluster.start()
    t.cluster.wait_ready(30)
    del WRITTEN[3:]
    write_and_compare(t)
