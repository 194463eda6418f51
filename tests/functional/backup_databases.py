"""Databases on local-path claims of a worker are backed up while they commit. Each backup must restore to a sound database with every
commit from before the backup. Prints the pauses for docs/concepts/backup-consistency.md. The repository is in memory, and grows to fifteen times
the database."""

import concurrent.futures
import contextlib
import os
import sqlite3
import statistics
import threading
import time
import types

import image_files
import postgres
from harness import DEBIAN_PYTHON
from pod_machines import Place
from volume_lab import debian_image

MEGABYTES, ROUNDS = int(os.environ.get("TRIPOD_DATABASE_MB", 80)), int(os.environ.get("TRIPOD_BACKUPS", 20))
ROWS, COMMIT_SECONDS, POSTGRES_IMAGE = 1000 * MEGABYTES, 0.05, "127.0.0.1:5000/postgres:1"
SQLITE = f"""
import os, sqlite3, sys, time
db = sqlite3.connect("/data/app.db")
db.executescript("create table states(name, value); pragma cache_size=-100000; create index names on states(name)")
def add(count):
    db.executemany("insert into states values(?, ?)", ((os.urandom(16).hex(), os.urandom(900)) for _ in range(count)))
    db.commit()
    print(db.execute("select max(rowid) from states").fetchone()[0], flush=True)
add({ROWS})
db.execute("pragma journal_mode=" + sys.argv[1])
while True:
    add(10)
    time.sleep(-time.monotonic() % {COMMIT_SECONDS})
"""
INSERT = "insert into states select md5(random()::text), repeat(md5(random()::text), 28) from generate_series(1, {})"


def postgres_image():
    programs = ("bin/postgres", "bin/initdb", "lib/plpgsql.so", "lib/dict_snowball.so", "lib/amcheck.so")
    return debian_image(["postgresql-17"], [f"{postgres.HOME}/{path}" for path in programs], ["usr/share/postgresql/17"],
                        [image_files.folder("usr/share/zoneinfo")])


PLACE, CLUSTER, LONG, ON_REQUEST, SECONDS_MAX = Place(2, postgres=postgres_image), False, True, True, 3600


def started(t):
    if not t.cluster.home.exists():
        t.cluster.start()
    return t.cluster


def make_backups(lab, claim, committed_rows):
    """Returns the rows that each backup must have, by its name."""
    rows, pauses, first, began = {}, [], committed_rows(), time.monotonic()
    for _ in range(ROUNDS):
        before = committed_rows()
        pauses.append(lab.back_up()[claim])
        tags = lab.snapshots(claim)[-1]["tags"]
        assert "inconsistent" not in tags, lab.status()["problems"]
        rows[next(tag for tag in tags if tag.startswith("tripod-"))] = before
    assert len(set(rows.values())) == ROUNDS, "the database has not kept committing"
    print(f"  {claim}, {MEGABYTES} MB, {(committed_rows() - first) / 10 / (time.monotonic() - began):.1f} commits a second, {ROUNDS} backups: "
          f"median pause {statistics.median(pauses):.0f} ms, longest {max(pauses)} ms, {pauses.count(0)} without one", flush=True)
    lab.kubectl("annotate", "pvc", claim, "tripod.dev/backup=false")
    return rows


def restore(lab, claim, backup):
    lab.kubectl("delete", "pod", claim, "--ignore-not-found")
    lab.tripod("volume", "restore", f"default/{claim}", "--backup", backup, "--yes")


def check_sqlite(lab, journal):
    def committed_rows():
        return int(lab.kubectl("logs", "--tail=1", journal).out.split()[-1])
    folder = lab.start_pod(journal, journal, [DEBIAN_PYTHON, "-c", SQLITE, journal])
    lab.until("it commits", lambda: committed_rows() > ROWS)
    for backup, rows in make_backups(lab, journal, committed_rows).items():
        restore(lab, journal, backup)
        with contextlib.closing(sqlite3.connect(folder / "app.db")) as db:
            assert db.execute("pragma integrity_check").fetchall() == [("ok",)], backup
            count, last = db.execute("select count(*), max(rowid) from states").fetchone()
            assert count == last >= rows and count % 10 == 0, (backup, count, last, rows)


def test_sqlite_with_a_write_ahead_log(t):
    check_sqlite(started(t), "wal")


def test_sqlite_with_a_rollback_journal(t):
    check_sqlite(started(t), "delete")


def check_postgresql(lab, claim, script, second_claim=None):
    stopped, rows = threading.Event(), [ROWS]
    lab.import_image(lab.images["postgres"], POSTGRES_IMAGE)

    def start():
        lab.start_pod(claim, claim, ["sh", "-c", script], image=POSTGRES_IMAGE, second_claim=second_claim, hostNetwork=True,
                      securityContext={"runAsUser": 65534})
        return lab.until("PostgreSQL listens", lambda: postgres.Connection(types.SimpleNamespace(address=lab.address(2))))

    def commit(connection):
        while not stopped.wait(-time.monotonic() % COMMIT_SECONDS):
            connection.query(INSERT.format(10))
            if second_claim:
                connection.query("select pg_switch_wal(); checkpoint")
            rows[0] += 10
    with start() as connection, concurrent.futures.ThreadPoolExecutor(1) as thread:
        connection.query(f"create extension amcheck; create table states(name text, value text); {INSERT.format(ROWS)}")
        connection.query("create index names on states(name)")
        writer = thread.submit(commit, connection)
        try:
            backups = make_backups(lab, claim, lambda: rows[0])
        finally:
            stopped.set()
        writer.result()
    for backup, least in backups.items():
        for each in filter(None, (claim, second_claim)):
            restore(lab, each, backup)
        with start() as connection:
            connection.query("select bt_index_parent_check('names', true)")
            assert connection.query("select msg from verify_heapam('states')") == [], backup
            count = int(connection.query("select count(value) from states")[0])
            assert count >= least and count % 10 == 0, (backup, count, least)
    lab.kubectl("delete", "pod", claim)


def test_postgresql(t):
    check_postgresql(started(t), "postgres", postgres.START)


def test_postgresql_with_its_log_on_a_second_claim(t):
    check_postgresql(started(t), "split", postgres.START_WITH_SECOND_CLAIM, "split-log")


def test_a_bound_of_zero_never_pauses_and_says_so(t):
    lab = started(t)
    folder = lab.start_pod("never", "never",
                           ["sh", "-c", "head -c 50000000 /dev/urandom >/data/log; touch /data/ready; while :; do echo; done >>/data/log"])
    lab.kubectl("annotate", "pvc/never", "tripod.dev/backup-pause=0")
    lab.until("it writes", (folder / "ready").exists)
    assert lab.back_up()["never"] == 0
    snapshot, = lab.snapshots("never")
    assert "inconsistent" in snapshot["tags"] and snapshot["summary"]["total_bytes_processed"] > 50_000_000
