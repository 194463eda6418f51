"""Attacks by somebody outside, with clients beside them that must not notice: no refusal, no long wait, no leader lost, and the
boards stay small. One test for each way in that once worked."""

import http.client
import json
import ssl
import time

import attackers
from harness import Failure, tripod_cluster

API, CLIENT, PEER, BALANCER = (tripod_cluster.API_PORT, tripod_cluster.CLIENT_PORT, tripod_cluster.PEER_PORT,
                               tripod_cluster.BALANCER_PORT)
ALONE = True
SECONDS = 8  # of each attack that are measured
# An answer may take so many times what the slowest took just before the attack, whose cores are the attacker's, too; but nobody
# minds that many seconds. What this story is about took 10 s and more.
SLOWER_MAX, FLOOR_SECONDS = 10, 1.5
USUAL_SECONDS = 3  # before each attack
RESIDENT_MAX = 64 << 20
# 16 to 18 before the attacks. What they have scattered over the heap stays, and the board that leads the controllers has more; it
# was hundreds when nobody counted what callers hold.
RETURNED_MIB_MAX = 48


class Heartbeats:
    """A kubelet's: one connection, one Lease."""

    def __init__(self, t, address, timeout=10):
        context = ssl.create_default_context(cafile=str(t.cluster.pki / "ca.crt"))
        context.load_cert_chain(*map(str, t.issue("honest", "/O=system:nodes/CN=system:node:honest")))
        self.connection = http.client.HTTPSConnection(address, API, timeout=timeout, context=context)
        self.path = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
        self.send("POST", self.path, {"metadata": {"name": "honest"}, "spec": {"holderIdentity": "honest"}})

    def send(self, method, path, body=None, content_type="application/json"):
        try:
            self.connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": content_type})
            answer = self.connection.getresponse()
            answer.read()
        except (OSError, http.client.HTTPException):
            self.connection.close()  # the next call makes a new one
            raise
        return answer.status

    def beat(self):
        status = self.send("GET", f"{self.path}/honest")
        return status if status != 200 else self.send("PATCH", f"{self.path}/honest", {"spec": {"leaseDurationSeconds": 40}},
                         "application/merge-patch+json")


class Bystanders:
    """Clients as they are everywhere, one call after the other."""

    def __init__(self, t, address):
        heartbeats = Heartbeats(t, address)
        balancer, member = t.cluster.board(1), t.cluster.board(2)
        self.calls = {
            "a new client through the balancer": lambda: balancer.get("/api/v1/namespaces/default", BALANCER, 10)[0],
            "a new client of the board": lambda: tripod_cluster.https_get(
                address, API, "/api/v1/namespaces/default", t.cluster.tls(), 10)[0],
            "a kubelet's heartbeat": heartbeats.beat,
            "a new client of etcd": lambda: member.health(timeout=10)[0],
        }

    def watch(self, seconds):
        """The slowest answer of each, and what was refused."""
        slowest, refused = dict.fromkeys(self.calls, 0.0), []
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for name, call in self.calls.items():
                begin = time.monotonic()
                try:
                    status = call()
                except (OSError, http.client.HTTPException) as error:
                    status = error
                slowest[name] = max(slowest[name], time.monotonic() - begin)
                if status != 200:
                    refused.append(f"{name}: {status}")
            time.sleep(0.02)
        return slowest, refused


def wait_for_freed_memory(t):
    """Boards return freed memory every 30 s. Until then, that of earlier attacks would count for the next one."""
    deadline = time.monotonic() + 35
    while max(b.resident_bytes() >> 20 for b in t.cluster.boards) >= RETURNED_MIB_MAX and time.monotonic() < deadline:
        time.sleep(0.5)


def withstand(t, attack, *arguments, resident_max=RESIDENT_MAX):
    wait_for_freed_memory(t)
    board = t.cluster.board(2)
    bystanders = Bystanders(t, board.address)
    leader, (usual, refused) = t.leader(), bystanders.watch(USUAL_SECONDS)
    assert not refused, refused
    with attackers.Attack(attack, *arguments) as running:
        strength = running.wait()
        slowest, refused = bystanders.watch(SECONDS)
        resident = max(b.resident_bytes() for b in t.cluster.boards)
    figures = f"{strength}: " + "; ".join(f"{name} {usual[name]:.3f} -> {slowest[name]:.3f} s" for name in slowest)
    figures += f"; {resident / 2**20:.0f} MiB"
    print(f"         {figures}", flush=True)
    slow = [name for name in slowest if slowest[name] > max(FLOOR_SECONDS, SLOWER_MAX * usual[name])]
    t.time_bound(not slow, slow)
    if refused or resident > resident_max or t.leader() != leader:
        raise Failure(f"{figures}\nrefused {len(refused)}: {refused[:5]}\nleader {leader}, now {t.leader()}")


def test_answers_that_nobody_reads(t):
    withstand(t, attackers.closed_windows, t.cluster.board(2).address, API, 60, 240)


def test_connections_that_say_nothing(t):
    boards = t.cluster.boards
    targets = [(boards[1].address, API), (boards[1].address, CLIENT), (boards[0].address, BALANCER),
               *((b.address, PEER) for b in boards)]
    withstand(t, attackers.silence, targets, 9000)


def test_a_member_comes_back_beside_them(t):
    targets = [(b.address, PEER) for b in t.cluster.boards]
    with attackers.Attack(attackers.silence, targets, 150, 0.1) as running:
        for _ in range(20):  # 150 new ones each time, until the first have lost patience
            running.wait()
        board = t.cluster.board(3)
        board.kill()
        time.sleep(1)  # its places at the others are taken meanwhile
        begin = time.monotonic()
        board.start()
        t.cluster.wait_ready(30, [board])
        took = time.monotonic() - begin
    print(f"         ready after {took:.1f} s", flush=True)
    t.time_bound(took < 15, f"{took:.1f} s; without limits it took 28")


def test_strangers_that_wait_for_a_far_version(t):
    withstand(t, attackers.far_future, t.cluster.board(2).address, API, 20, 100)


def test_questions_without_end(t):
    withstand(t, attackers.endless_questions, t.cluster.board(2).address, API, 10)


def test_certificates_that_take_long_to_check(t):
    withstand(t, attackers.costly_handshakes, t.cluster.board(2).address, API, 20)


def test_bodies_that_never_come(t):
    kubelet = t.issue("kubelet", "/O=system:nodes/CN=system:node:kubelet")
    withstand(t, attackers.bodies_that_never_come, t.cluster.board(2).address, API, kubelet, 2160)


def test_slow_uploads(t):
    kubelet = t.issue("kubelet", "/O=system:nodes/CN=system:node:kubelet")
    withstand(t, attackers.slow_uploads, t.cluster.board(2).address, API, kubelet, 200, 2_900_000)


def test_requests_behind_a_watch(t):
    kubelet = t.issue("kubelet", "/O=system:nodes/CN=system:node:kubelet")
    withstand(t, attackers.requests_behind_a_watch, t.cluster.board(2).address, API, kubelet, 150)


def test_large_answers_that_nobody_reads(t):
    kubelet = t.issue("kubelet", "/O=system:nodes/CN=system:node:kubelet")
    for number in range(5):
        large = {"metadata": {"name": f"large-{number}", "annotations": {"example.com/large": "x" * 200_000}}}
        t.api(2).request("POST", "/api/v1/nodes", large)
    try:
        withstand(t, attackers.unread_tables, t.cluster.board(2).address, API, kubelet, "/api/v1/nodes", 2, 200)
    finally:
        t.kubectl("delete", "nodes", "--all")


def test_schemas_by_the_hundred(t):
    kubelet = t.issue("kubelet", "/O=system:nodes/CN=system:node:kubelet")
    withstand(t, attackers.crowds, t.cluster.board(2).address, API, kubelet, "/openapi/v3/api/v1", 10, 240)


OWN_NODE, OWN_LIST = "/api/v1/nodes/kubelet", "/api/v1/nodes?fieldSelector=metadata.name%3Dkubelet"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"


def by_the_hundred(t, path, accept="application/json"):
    """A kubelet's own Node, as large as it may make it."""
    kubelet = t.issue("kubelet", "/O=system:nodes/CN=system:node:kubelet")
    images = [{"names": [f"i{n}"], "sizeBytes": n} for n in range(7_000)]
    status, answer = t.api(2).request("POST", "/api/v1/nodes", {"metadata": {"name": "kubelet"}, "status": {"images": images}})
    assert status == 201, answer
    try:
        withstand(t, attackers.crowds, t.cluster.board(2).address, API, kubelet, path, 10, 240, accept)
    finally:
        t.kubectl("delete", "node", "kubelet")


def test_one_object_by_the_hundred(t):
    by_the_hundred(t, OWN_NODE)


def test_one_object_of_the_cache_by_the_hundred(t):
    by_the_hundred(t, f"{OWN_NODE}?resourceVersion=0")


def test_one_object_as_yaml_by_the_hundred(t):
    by_the_hundred(t, OWN_NODE, "application/yaml")


def test_lists_in_protobuf_by_the_hundred(t):
    by_the_hundred(t, OWN_LIST, "application/vnd.kubernetes.protobuf")


def test_watches_as_tables_by_the_hundred(t):
    by_the_hundred(t, f"{OWN_LIST}&watch=1", TABLE)


def test_selectors_of_thousands_of_terms(t):
    """Each was compared with each Service."""
    kubelet, services = t.issue("kubelet", "/O=system:nodes/CN=system:node:kubelet"), f"/api/v1/namespaces/{t.namespace()}/services"
    admin = t.api(2, timeout=30)
    for number in range(400):
        status, answer = admin.request("POST", services, {"metadata": {"name": f"s{number}"}, "spec": {"ports": [{"port": 80}]}})
        assert status == 201, answer
    withstand(t, attackers.crowds, t.cluster.board(2).address, API, kubelet,
              "/api/v1/services?labelSelector=" + ",".join(["a!=b"] * 3200), 4, 100)


def test_memory_returns(t):
    def small():
        held = [b.resident_bytes() >> 20 for b in t.cluster.boards]
        assert max(held) < RETURNED_MIB_MAX, held
        return held
    print(f"         {t.eventually('the boards are small again', small, 60)} MiB", flush=True)


def test_a_thousand_clients_of_one_address(t):
    """As behind a router that translates addresses, through the balancer."""
    first = t.cluster.board(1)
    made, context = [], t.cluster.tls()
    try:
        for _ in range(1000):
            made.append(http.client.HTTPSConnection(first.address, BALANCER, timeout=20, context=context))
            made[-1].request("GET", "/version")
            made[-1].getresponse().read()
        for connection in made:
            connection.request("GET", "/api/v1/namespaces/default")
        answers = [connection.getresponse().status for connection in made]
        assert answers == [200] * 1000, {status: answers.count(status) for status in answers}
    finally:
        for connection in made:
            connection.close()
