"""One request that deletes very many keys: others see all of them or none, reads come between, and the leader stays."""

import base64
import http.client
import json
import threading
import time

from harness import run, tripod_cluster
from tripod_cluster import CLIENT_PORT

KEYS = 120_000


class Reader(threading.Thread):
    """Counts the keys on one member again and again, from its own state."""

    def __init__(self, t, board):
        super().__init__(daemon=True)
        self.connection = http.client.HTTPSConnection(board.address, CLIENT_PORT, context=t.cluster.etcd_tls(), timeout=60)
        start, end = (base64.b64encode(text).decode() for text in (b"bench/", b"bench0"))
        self.question = json.dumps({"key": start, "range_end": end, "count_only": True, "serializable": True})
        self.counts, self.slowest, self.ending = set(), 0.0, threading.Event()

    def run(self):
        while not self.ending.is_set():
            begun = time.monotonic()
            self.connection.request("POST", "/v3/kv/range", self.question)
            self.counts.add(int(json.loads(self.connection.getresponse().read()).get("count", 0)))
            self.slowest = max(self.slowest, time.monotonic() - begun)
            time.sleep(0.01)


def test_many_keys_go_at_once_and_the_leader_stays(t):
    pki = t.cluster.pki
    run([tripod_cluster.program("etcd-load"), "put", "--clients=300", "--connections=10", f"--operations={KEYS}", f"--keys={KEYS}",
         "--value-bytes=16", "--endpoints", ",".join(f"{b.address}:{CLIENT_PORT}" for b in t.cluster.boards),
         "--cacert", pki / "etcd-ca.crt", "--cert", pki / "etcd-client.crt", "--key", pki / "etcd-client.key"], timeout=200)
    term = t.endpoint_status(1)["raftTerm"]
    readers = [Reader(t, board) for board in t.cluster.boards]
    for reader in readers:
        reader.start()
    t.eventually("all readers see them", lambda: all(KEYS in r.counts for r in readers), 20)
    begun = time.monotonic()
    assert t.etcdctl("del", "bench/", "--prefix", "--command-timeout=60s", timeout=70).out == f"{KEYS}\n"
    took = time.monotonic() - begun
    t.eventually("none is left anywhere", lambda: all(0 in r.counts for r in readers), 30)
    for reader in readers:
        reader.ending.set()
        reader.join()
        assert reader.counts == {KEYS, 0}, f"a part of the deletion was seen: {sorted(reader.counts)[:5]}"
        print(f"         slowest read {reader.slowest:.2f} s beside a deletion of {took:.2f} s", flush=True)
        t.time_bound(reader.slowest < took / 3, (reader.slowest, took))
    assert t.endpoint_status(1)["raftTerm"] == term
