"""Debian's PostgreSQL on a replicated volume, and a client that records each commit that any board acknowledges."""

import contextlib
import itertools
import socket
import struct
import threading
import time

import image_files
from volume_lab import POSTGRES_PORT, debian_image

HOME = "usr/lib/postgresql/17"
START = f"""set -e; PATH=/{HOME}/bin:$PATH; cd /data
if [ ! -d pg ]; then
  initdb --data-checksums --wal-segsize=1 --no-locale --no-sync -A trust -D new > /dev/null
  echo 'host all all all trust' >> new/pg_hba.conf; sync; mv new pg; sync
fi
exec postgres -D pg -h '*' -k '' -c shared_buffers=16MB -c max_wal_size=16MB -c min_wal_size=4MB -c recovery_init_sync_method=syncfs -c jit=off"""
SCHEMA = "create table counter as select 0 as n; create table commits (n int primary key, token int, filler text)"
# Two writers would give out the same number.
COMMIT = "with next as (update counter set n = n + 1 returning n) insert into commits select n, {}, repeat('x', 500) from next returning n"


def image():
    return debian_image(["postgresql-17"], [f"{HOME}/{path}" for path in ("bin/postgres", "bin/initdb", "lib/plpgsql.so", "lib/dict_snowball.so")],
                        ["usr/share/postgresql/17"], [image_files.folder("usr/share/zoneinfo")])


def start(lab):
    """Returns a Client that is at work."""
    for board in lab.holders:
        lab.start_pod(f"pull-{board.name}", lab.pod_spec("exec sleep 1d", [], "postgres", board))
    lab.claim("data", "192Mi")
    ports = {"ports": [{"containerPort": POSTGRES_PORT, "hostPort": POSTGRES_PORT}]}
    first = lab.start_set("pg", lab.pod_spec(START, ["data"], "postgres", container=ports, securityContext={"runAsUser": 65534}))
    for board in lab.holders:
        lab.wait_running(f"pull-{board.name}")
        lab.delete_pod(f"pull-{board.name}")
    with lab.until("PostgreSQL listens", lambda: Connection(first)) as connection:
        connection.query(SCHEMA)
    return lab.cluster.cleanups.enter_context(Client(lab))


class Connection(contextlib.ExitStack):
    """The simple query protocol, version 3."""

    def __init__(self, board):
        super().__init__()
        self.socket = self.enter_context(socket.create_connection((board.address, POSTGRES_PORT), timeout=5))
        self.stream = self.enter_context(self.socket.makefile("rb"))
        self.exchange(b"", struct.pack(">I", 3 << 16) + b"user\0nobody\0database\0postgres\0\0")
        self.socket.settimeout(300)  # an answer that comes after a failover counts, too

    def query(self, text):
        """The first column of each row."""
        return self.exchange(b"Q", text.encode() + b"\0")

    def exchange(self, kind, body):
        self.socket.sendall(kind + struct.pack(">I", len(body) + 4) + body)
        rows = []
        while len(head := self.stream.read(5)) == 5:
            body = self.stream.read(int.from_bytes(head[1:]) - 4)
            if head[:1] == b"D":
                rows.append(body[6:].decode())
            elif head[:1] == b"E":
                break
            elif head[:1] == b"Z":
                return rows
        raise ConnectionError(body)


class Client(contextlib.AbstractContextManager):
    """Tries all boards all the time."""

    def __init__(self, lab):
        self.lab, self.tokens, self.stopped, self.pause = lab, itertools.count(), threading.Event(), 0.05
        self.commits = []  # (number, token, board, when it was sent)
        self.active_at = dict.fromkeys(lab.cluster.boards, 0)
        self.newest = {}  # thread by board
        threading.Thread(target=self.supervise, daemon=True).start()

    def __exit__(self, *_):
        self.stopped.set()

    def supervise(self):
        while not self.stopped.wait(1):
            for board, active_at in self.active_at.items():
                if time.monotonic() > active_at + 6 or not self.newest[board].is_alive():
                    self.active_at[board] = time.monotonic()
                    self.newest[board] = threading.Thread(target=self.write, args=(board,), daemon=True)
                    self.newest[board].start()

    def write(self, board):
        with contextlib.suppress(OSError), Connection(board) as connection:
            while self.newest[board] is threading.current_thread() and not self.stopped.wait(self.pause):
                token, sent = next(self.tokens), time.monotonic()
                self.commits.append((int(connection.query(COMMIT.format(token))[0]), token, board, sent))
                self.active_at[board] = time.monotonic()

    def wait_commits(self):
        """Of transactions that begin from now on. Returns the board that makes them."""
        now = time.monotonic()
        self.lab.until("commits go on", lambda: self.commits[-5][3] > now)
        return self.commits[-1][2]

    def check(self):
        def read():
            with Connection(self.wait_commits()) as connection:
                return set(connection.query("select n || ' ' || token from commits"))
        commits = list(self.commits)
        lost = {f"{number} {token}" for number, token, *_ in commits} - self.lab.until("the table is read", read)
        assert not lost, f"acknowledged commits are lost: {sorted(lost)}"
        assert len({number for number, *_ in commits}) == len(commits), "two writers gave out one number"
