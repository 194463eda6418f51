#!/usr/bin/env python3
"""tests/functional/siege.py [ATTACK...] [--times 10] [--seconds 20] [--after 60] [--emulated]: what ordinary clients see while one
address attacks the boards at a multiple of the strength that once stalled a cluster. Prints a row for each attack; the exit code
is 1 when one of them broke a promise.

Beside each attack run a kubectl, a kubelet that renews its Lease, and an etcd client that writes. They may see at most twice the
99th percentile of the time before it, and no refusal; the busiest board stays under 64 MiB, and its leader leads. It wants a quiet
machine, where the attacker has cores of its own. `--emulated` aims those attacks that need no certificate at emulated boards of
256 MiB (tests/qemu), from a machine of their own on the boards' segment."""

import argparse
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

import attackers  # noqa: E402
from harness import Api, Harness, peer, tripod_cluster, wait_for  # noqa: E402 - which also finds tools/lib
import emulated_boards  # noqa: E402
from outside import API, BALANCER, CLIENT, PEER, Heartbeats  # noqa: E402

RESIDENT_MIB_MAX, SLOWER_MAX = 64, 2.0
BEFORE_SECONDS = 15
SETUP_SECONDS_MAX = 600  # 2,000 slow uploads may wait a second each, 20 at a time, and the attacker has the lowest priority
ANSWER_SECONDS_MAX, CALL_SECONDS_MAX = 10, 120  # after the first, a call counts as refused; after the second, the siege ends
FLOOR_SECONDS = 0.02  # of a p99: below it, twice as much is nothing that a client notices


class Siege:
    """A cluster, and where the attacker reaches it: `doors` are the addresses of its boards."""

    def __init__(self, t, doors, ports):
        self.t, self.doors, self.ports = t, doors, ports
        self.kubelet = t.issue("siege", "/O=system:nodes/CN=system:node:siege")

    def everywhere(self, port):
        return [(address, port) for address in self.doors]


# name: (whether it needs no certificate, what runs at `n` times the strength that was seen to do harm: (function, arguments)...)
ATTACKS = {
    "heads whose answers nobody reads": (True, lambda s, n: [(attackers.closed_windows, s.doors[1], API, 20 * n, 240)]),
    "silent connections": (True, lambda s, n: [
        (attackers.silence, [(s.doors[0 if port == BALANCER else 1], port)], 1200 * n) for port in s.ports if port != PEER] + [
        (attackers.silence, s.everywhere(PEER), 600 * n) for port in s.ports if port == PEER]),
    "a version far in the future": (True, lambda s, n: [(attackers.far_future, s.doors[1], API, 4 * n, 100)]),
    "certificates of RSA 8192": (True, lambda s, n: [(attackers.costly_handshakes, s.doors[1], API, 4 * n)]),
    "questions without end": (True, lambda s, n: [(attackers.endless_questions, s.doors[1], API, n)]),
    "bodies that never come": (False, lambda s, n: [(attackers.bodies_that_never_come, s.doors[1], API, s.kubelet, 210 * n)]),
    "slow uploads": (False, lambda s, n: [(attackers.slow_uploads, s.doors[1], API, s.kubelet, 200 * n, 2_900_000)]),
    "requests behind a watch": (False, lambda s, n: [
        (attackers.requests_behind_a_watch, s.doors[1], API, s.kubelet, 50 * n)]),
    "unread tables": (False, lambda s, n: [(attackers.unread_tables, s.doors[1], API, s.kubelet, "/api/v1/nodes", 2 * n, 200)]),
    "lists of a node without end": (False, lambda s, n: [
        (attackers.flood_of_lists, s.doors[1], API, s.kubelet, "/api/v1/nodes", 4 * n)]),
    "schemas by the hundred": (False, lambda s, n: [
        (attackers.crowds, s.doors[1], API, s.kubelet, "/openapi/v3/api/v1", n, 200)]),
    "lists in protobuf by the hundred": (False, lambda s, n: [
        (attackers.crowds, s.doors[1], API, s.kubelet, "/api/v1/nodes?fieldSelector=metadata.name%3Dsiege", n, 240,
         "application/vnd.kubernetes.protobuf")]),
    "patches of megabytes": (False, lambda s, n: [
        (attackers.large_patches, s.doors[1], API, s.kubelet, "/api/v1/nodes/siege/status", n)]),
}


class Client(threading.Thread):
    """One call after the other for as long as this program runs: when each began, how long it took, and what went wrong."""

    def __init__(self, name, call):
        super().__init__(daemon=True)
        self.name, self.call, self.seen, self.last_begun = name, call, [], time.monotonic()

    def run(self):
        while True:
            begun = self.last_begun = time.monotonic()
            try:
                trouble = self.call()
            except (OSError, http.client.HTTPException) as error:
                trouble = f"{type(error).__name__}: {error}"
            self.seen.append((begun, time.monotonic() - begun, trouble))
            time.sleep(0.03)

    def between(self, begin, end):
        """(the 99th percentile in seconds, what went wrong) of all calls that ran between those times. It waits for the last one."""
        wait_for(f"the last call of {self.name} ends", lambda: self.last_begun >= end, CALL_SECONDS_MAX)
        chosen = [(took, trouble) for begun, took, trouble in list(self.seen) if begun < end and begun + took > begin]
        times = [took for took, _ in chosen]
        slowest = statistics.quantiles(times, n=100, method="inclusive")[98] if len(times) > 1 else times[0]
        troubles = [trouble for _, trouble in chosen if trouble]
        if longer := [took for took in times if took > ANSWER_SECONDS_MAX]:
            troubles.append(f"no answer for {max(longer):.0f} s")
        return slowest, troubles


def clients_of(t, board):
    heartbeats = Heartbeats(t, board.address)
    etcd = Api(t.cluster.etcd_tls(), board.address, CLIENT)
    environment = {**os.environ, **t.kubectl_environment()}
    kubectl = [str(t.client(t.kubectl_name)), "get", "namespace", "default", "-o", "name"]

    def ask():
        done = subprocess.run(kubectl, env=environment, capture_output=True, text=True)
        return done.stderr.strip() if done.returncode else None

    def beat():
        status = heartbeats.beat()
        return None if status == 200 else status

    def put():
        status, answer = etcd.request("POST", "/v3/kv/put", {"key": "c2llZ2U=", "value": "eA=="})
        return None if status == 200 else answer
    return [Client("kubectl", ask), Client("heartbeat", beat), Client("etcd", put)]


class Watcher(threading.Thread):
    """What the boards say of themselves, twice a second."""

    def __init__(self, t):
        super().__init__(daemon=True)
        self.apis = [Api(t.cluster.tls(), board.address, API, timeout=30) for board in t.cluster.boards]
        self.resident, self.changes = [], 0

    def look(self):
        sizes, changes = [], []
        for api in self.apis:
            with contextlib.suppress(OSError, http.client.HTTPException):
                text = str(api.get("/metrics")[1])
                sizes += re.findall(r"^process_resident_memory_bytes ([\d.e+]+)$", text, re.M)
                changes += re.findall(r"^etcd_server_leader_changes_seen_total ([\d.e+]+)$", text, re.M)
        if sizes:
            self.resident.append((time.monotonic(), max(map(float, sizes)) / 2**20))
            self.changes = max(self.changes, *map(float, changes))

    def run(self):
        while True:
            self.look()
            time.sleep(0.5)

    def most(self, begin, end):
        return max([mib for at, mib in list(self.resident) if begin <= at < end], default=float("nan"))


def lay(siege, name, clients, watcher, options):
    """One attack; its row, and the promises that it broke."""
    time.sleep(BEFORE_SECONDS)
    begun, changes = time.monotonic(), watcher.changes
    usual = [client.between(begun - BEFORE_SECONDS, begun)[0] for client in clients]
    with contextlib.ExitStack() as attack:
        running = [attack.enter_context(attackers.Attack(*call)) for call in ATTACKS[name][1](siege, options.times)]
        strength = " and ".join(each.wait(SETUP_SECONDS_MAX) for each in running)
        standing = time.monotonic()
        time.sleep(options.seconds)
    ended = time.monotonic()
    beside = [client.between(standing, ended) for client in clients]
    time.sleep(options.after)
    most, later = watcher.most(begun, ended), watcher.most(time.monotonic() - 3, time.monotonic())
    refused, moved = sum(len(troubles) for _, troubles in beside), watcher.changes - changes
    figures = [f"{1000 * before:.0f} -> {1000 * now:.0f}" for before, (now, _) in zip(usual, beside)]
    row = [name, *figures, refused, f"{most:.0f}", f"{moved:.0f}", f"{later:.0f}", strength]
    broken = [f"{client.name} {1000 * now:.0f} ms" for client, before, (now, _) in zip(clients, usual, beside)
              if not options.no_time_bounds and now > SLOWER_MAX * max(before, FLOOR_SECONDS)]
    broken += [f"{client.name}: {troubles[0]}" for client, (_, troubles) in zip(clients, beside) if troubles]
    broken += [f"{most:.0f} MiB"] if most > RESIDENT_MIB_MAX else []
    broken += ["another leader"] if moved else []
    return row, broken


def besiege(siege, options):
    t = siege.t
    t.api(1, timeout=60).request("POST", "/api/v1/nodes", {"metadata": {"name": "siege", "annotations": {"a": "x" * 200_000}}})
    clients, watcher = clients_of(t, t.cluster.board(2)), Watcher(t)
    for thread in (*clients, watcher):
        thread.start()
    titles = ["attack", *(f"{c.name} p99, ms" for c in clients), "refused", "most MiB", "new leaders", f"MiB after {options.after} s",
              "strength"]
    print(f"| {' | '.join(titles)} |\n|{'---|' * len(titles)}", flush=True)
    good = True
    for name in options.attacks or ATTACKS:
        if options.emulated and not ATTACKS[name][0]:
            continue
        row, broken = lay(siege, name, clients, watcher, options)
        print(f"| {' | '.join(map(str, row))} |", flush=True)
        if broken:
            print(f"{name}: broken: {'; '.join(broken)}", file=sys.stderr, flush=True)
        good = good and not broken
    return good


def start(cluster, timeout, cleanups):
    cleanups.callback(cluster.destroy)
    cluster.prepare()
    cluster.start()
    cluster.wait_ready(timeout)
    cluster.wait_balancer()
    return cluster


def made_here(folder, preset, cleanups):
    """Three boards as processes."""
    prefix = tripod_cluster.free_subnet()
    cluster = start(tripod_cluster.Cluster(folder / "cluster", [f"{prefix}{10 + n}" for n in (1, 2, 3)], preset), 30, cleanups)
    return cluster, [board.address for board in cluster.boards], (API, CLIENT, BALANCER, PEER)


def emulated(folder, _preset, cleanups):
    cluster = start(emulated_boards.EmulatedCluster(folder / "cluster"), 240, cleanups)
    return cluster, cluster.start_stranger(), emulated_boards.FORWARDED


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("attacks", nargs="*", metavar="ATTACK", help=f"all of them without: {'; '.join(ATTACKS)}")
    parser.add_argument("--times", type=int, default=10, help="the strength; %(default)s by default")
    parser.add_argument("--seconds", type=float, default=20, help="of each attack; %(default)s by default")
    parser.add_argument("--after", type=float, default=60, help="seconds until memory is looked at again; %(default)s by default")
    parser.add_argument("--no-time-bounds", action="store_true", help="print the percentiles, but do not fail on them")
    parser.add_argument("--preset", default="release")
    parser.add_argument("--emulated", action="store_true")
    options = parser.parse_args()
    if unknown := set(options.attacks) - set(ATTACKS):
        sys.exit(f"no such attack: {', '.join(sorted(unknown))}; there are {', '.join(ATTACKS)}")
    peer("kubectl-1.32")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the boards are stopped
    folder = Path(tempfile.mkdtemp(prefix="tripod-siege-"))
    with contextlib.ExitStack() as cleanups:
        cleanups.callback(shutil.rmtree, folder, ignore_errors=True)
        cluster, doors, ports = (emulated if options.emulated else made_here)(folder, options.preset, cleanups)
        return 0 if besiege(Siege(Harness(cluster, folder), doors, ports), options) else 1


if __name__ == "__main__":
    sys.exit(main())
