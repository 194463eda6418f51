"""PostgreSQL has its files on a local-path claim and its log on a replicated one. Each backup under checkpoints must give a sound database, and
a restore of both claims can be undone. The tests build on each other."""

import dataclasses
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import postgres
import rest_mock
import volume_lab
from emulated_boards import SEGMENT
from harness import peer

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1800
OPTIONS = dataclasses.replace(volume_lab.options(), memory_mib=1024)
CLASSES, ROUNDS = {"data": "local-path", "second": "replicated"}, 3


def tripod(lab, *words, **how):
    return lab.tripod(*words, env={"PATH": f"{Path(peer('restic')).parent}:{os.environ['PATH']}"}, **how)


def connect(lab):
    return lab.until("PostgreSQL listens", lambda: postgres.Connection(lab.wait_running("pg-0")))


def replace_both(lab, *words):
    """Returns how many commits the database then has. None may be missing between them."""
    lab.scale("pg", 0)
    lab.until("it is unmounted", lambda: not lab.volumes()["second"]["mounted"])
    for claim in CLASSES:
        assert tripod(lab, "volume", *words, f"default/{claim}", "--yes", "-o=json").json()["replacedData"]["claim"] == f"default/{claim}"
    lab.scale("pg", 1)
    with connect(lab) as connection:
        count = int(connection.query("select n from counter")[0])
        assert connection.query("select n from commits order by n") == [str(n + 1) for n in range(count)]
    return count


def test_backups_under_checkpoints_are_of_one_moment(t):
    lab, store, stopped = volume_lab.lab_of(t, postgres=postgres.image), rest_mock.Store(), threading.Event()
    store.add_quick_repository("/lab")
    t.cluster.cleanups.enter_context(rest_mock.serving(f"{SEGMENT}1", store))
    tripod(lab, "config", "set", f"backup.target=restic:rest:http://{SEGMENT}1:{rest_mock.PORT}/lab", "backup.retention=10",
           f"backup.passphrase-file=@{t.write('passphrase', 'two words')}", f"backup.rest-credentials-file=@{t.write('login', rest_mock.LOGIN)}")
    for claim, storage_class in CLASSES.items():
        lab.claim(claim, "64Mi", storage_class)
    ports = {"ports": [{"containerPort": volume_lab.POSTGRES_PORT, "hostPort": volume_lab.POSTGRES_PORT}]}
    lab.start_set("pg", lab.pod_spec(postgres.START_WITH_SECOND_CLAIM, CLASSES, "postgres", container=ports, securityContext={"runAsUser": 65534}))
    lab.commits, lab.backups = 0, {}

    def commit(connection):
        while not stopped.wait(0.5):
            lab.commits = int(connection.query(postgres.COMMIT.format(0))[0])
            connection.query("select pg_switch_wal(); checkpoint")
    with connect(lab) as connection, ThreadPoolExecutor(1) as thread:
        connection.query(postgres.SCHEMA)
        writer = thread.submit(commit, connection)
        try:
            for _ in range(ROUNDS):
                before = lab.commits
                claims = tripod(lab, "backup", "--now", "-o=json").json()["claims"]
                assert [each["outcome"] for each in claims] == ["saved"] * 2 and lab.commits > before, claims
                lab.backups[claims[0]["lastGood"]] = before
                print(f"         a pause of {max(each.get('pausedMilliseconds', 0) for each in claims)} ms", flush=True)
        finally:
            stopped.set()
        writer.result()
    assert len(lab.backups) == ROUNDS


def test_a_restore_of_each_class_is_undone(t):
    lab = volume_lab.lab_of(t)
    backup, least = next(iter(lab.backups.items()))
    assert least <= replace_both(lab, "restore", "--backup", backup) < lab.commits
    assert len(tripod(lab, "volume", "list", "-o=json").json()["replacedData"]) == 2
    assert replace_both(lab, "undo") == lab.commits
    lab.wait_state("second")


def test_the_other_backups_are_sound_too(t):
    lab = volume_lab.lab_of(t)
    for backup, least in list(lab.backups.items())[1:]:
        assert least <= replace_both(lab, "restore", "--backup", backup)
