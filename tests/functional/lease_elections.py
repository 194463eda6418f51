"""Ten elections of client-go under faults, with batch-lease-renewals on and off, for TRIPOD_ELECTION_MINUTES=30.

Four clusters run side by side and get the same faults. In two of them half of the Leases are short, and are written at once. The other two
have long Leases only, and get slower syncs."""

import concurrent.futures
import contextlib
import os
import random
import statistics
import sys
import time

from harness import ROOT, Api, Background, peer, tripod_cluster, wait_for
from lease_batching import DEFERRED, metric

CLUSTER = False
ON_REQUEST = True
ROUNDS = int(os.environ.get("TRIPOD_ELECTION_MINUTES", "30"))
SECONDS_MAX = 60 * ROUNDS + 300
MIXES = {"15/10/2": ["15/10/2"] * 10, "15/10/2 and 5/3/1": ["15/10/2", "5/3/1"] * 5}
USUAL_SYNCS = 200
# Syncs a second, alone and beside a kill. With fewer, chance decides whether a short Lease survives, whatever the setting.
SLOW_SYNCS = {"15/10/2": ([1, 2, 4], [5, 10]), "15/10/2 and 5/3/1": ([3, 4], [20])}


class ElectionLab:
    def __init__(self, stack, folder, mix, batches):
        subnet = tripod_cluster.free_subnet()
        self.cluster = tripod_cluster.Cluster(folder, [f"{subnet}{n}" for n in (11, 12, 13)],
                                              overrides={("apiserver", "batch-lease-renewals"): str(batches).lower()})
        self.cluster.prepare()
        self.rate_file, self.deferred, self.latencies = folder / "syncs", 0, []
        self.slow_syncs = SLOW_SYNCS[mix]
        self.set_syncs(USUAL_SYNCS)
        for board in self.cluster.boards:
            board.launcher = [sys.executable, str(ROOT / "tools/lib/slow_card.py"), str(self.rate_file)]
        stack.callback(self.cluster.stop)
        self.cluster.start()
        self.cluster.wait_ready(60)
        servers = ",".join(f"{address}:{tripod_cluster.API_PORT}" for address in self.cluster.addresses)
        self.clients = stack.enter_context(Background([peer("election-load"), self.cluster.admin_conf, servers, *MIXES[mix]]))
        self.wait_for_holders()

    def count(self, event, suffix=""):
        return sum(line.startswith(f"{event} election-") and line.endswith(suffix) for line in self.clients.lines)

    def wait_for_holders(self):
        wait_for("every Lease has a holder", lambda: self.count("acquired") - self.count("lost") >= 10, 60)

    def set_syncs(self, per_second):
        self.rate_file.with_suffix(".new").write_text(str(per_second))
        self.rate_file.with_suffix(".new").replace(self.rate_file)

    def time_a_write(self, address):
        with contextlib.closing(Api(self.cluster.tls(), address, tripod_cluster.API_PORT)) as api:
            api.must("GET", "/version")
            began = time.monotonic()
            api.must("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"generateName": "probe-"}})
            self.latencies.append(time.monotonic() - began)

    def run_round(self, number):
        """A minute. Renewals wait again 30 s after a fault, and then the next one strikes at any moment of their wait."""
        chance, end = random.Random(number), time.monotonic() + 60
        time.sleep(31)
        for address in self.cluster.addresses:
            time.sleep(random.uniform(2, 3))
            self.time_a_write(address)
        time.sleep(chance.uniform(4, 8))
        kills, slows = [(True, False), (False, True), (True, True)][number % 3]
        leader = wait_for("a leader", lambda: next((board for board in self.cluster.boards if board.leads_etcd()), None), 30)
        if slows:
            self.set_syncs(chance.choice(self.slow_syncs[kills]))
        if kills:
            self.deferred += metric(leader, DEFERRED)
            leader.kill()
        time.sleep(10)
        self.set_syncs(USUAL_SYNCS)
        leader.start()
        self.cluster.wait_ready(60)
        time.sleep(max(0, end - time.monotonic()))


def test_batching_costs_no_lease_and_makes_no_second_leader(t):
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(4) as pool:
        labs = {(mix, batches): ElectionLab(stack, t.folder / f"{number}-{batches}", mix, batches)
                for number, mix in enumerate(MIXES) for batches in (True, False)}
        for number in range(ROUNDS):
            list(pool.map(ElectionLab.run_round, labs.values(), [number] * len(labs)))
        for (mix, batches), lab in labs.items():
            lab.wait_for_holders()
            lab.deferred += sum(metric(board, DEFERRED) for board in lab.cluster.boards)
            print(f"         {mix}, batching {'on' if batches else 'off'}: {lab.deferred:.0f} renewals waited; lost {lab.count('lost', '-15s')} long "
                  f"and {lab.count('lost', '-5s')} short Leases; {lab.count('overlap')} overlaps; other writes: median "
                  f"{1000 * statistics.median(lab.latencies):.1f} ms, slowest {1000 * max(lab.latencies):.0f} ms")
    for (mix, batches), lab in labs.items():
        assert (lab.deferred > 0) == batches, (mix, batches)
        assert lab.count("overlap") == 0, (mix, batches)
        assert lab.count("lost") <= labs[mix, False].count("lost"), mix
