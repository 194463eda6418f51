"""Boards of release 347de256 and of this one share the virtual IP and a full etcd, with the timing for slow cards.

On request, because it builds that release from the history first.
"""

import base64
import contextlib
import os

from harness import Api, Skip, run, tripod_cluster
from netlab import Lab, why_not
from virtual_address import HOST, LabLink, Witness

import older_release

CLUSTER, ON_REQUEST, SECONDS_MAX = False, True, 3600
RELEASE = "347de256"
TIMEOUT = 120
SECRETS = "/api/v1/namespaces/default/secrets"
OVERRIDES = {("metrics", "listen"): f"127.0.0.1:{tripod_cluster.METRICS_PORT}", ("etcd", "quota-backend-bytes"): "4000000",
             ("etcd", "heartbeat-interval"): "250", ("etcd", "election-timeout"): "2500"}


class MixedBoards:
    """Board 3 begins with the old release."""

    def __init__(self, t):
        if reason := why_not():
            raise Skip(reason)
        old_binary = str(older_release.program("release", RELEASE))
        self.t, self.lab = t, t.cleanups.enter_context(Lab(3))
        t.client("etcdctl")  # the lab has no route to fetch it
        self.cluster = tripod_cluster.Cluster(t.folder / "lab", self.lab.addresses, t.cluster.preset, OVERRIDES,
                                              virtual_ip=f"{self.lab.subnet}.{HOST}/24")
        t.cleanups.callback(self.cluster.destroy)
        self.cluster.prepare()
        for node, board in enumerate(self.cluster.boards):
            board.launcher = self.lab.launcher(node)
        self.cluster.board(3).command[0] = old_binary
        self.cluster.start()
        self.cluster.wait_ready(TIMEOUT)
        self.witness = Witness(LabLink(self.lab), self.cluster.api_address, self.lab.macs)
        self.witness.start()
        t.cleanups.callback(self.witness.finish)
        self.wait_holder(0)

    def request(self, method, path, body=None):
        with contextlib.closing(Api(self.cluster.tls(), self.cluster.api_address, tripod_cluster.BALANCER_PORT)) as api:
            return api.request(method, path, body)[0]

    def etcdctl(self, *words):
        return run([self.t.client("etcdctl"), *words], env=self.cluster.etcdctl_environment())

    def wait_holder(self, *nodes):
        self.t.eventually(f"one of {nodes} has the address", lambda: self.witness.holder() in nodes, TIMEOUT)
        self.t.eventually("the API answers there", lambda: self.request("GET", SECRETS) == 200, TIMEOUT)

    def lifetime(self):
        """In seconds, by the record."""
        top = int(self.etcdctl("get", "/registry/tripod/virtual-ip", "--print-value-only").out.split()[3], 16) >> 56
        return 1 + max(top - 0x80, 0)

    def cut_off_the_holder(self):
        self.lab.isolate(0)
        self.wait_holder(1, 2)
        self.lab.heal()
        self.cluster.wait_ready(TIMEOUT)
        self.wait_holder(0)
        assert not self.witness.conflicts()

    def members_agree(self):
        def states():
            return {each["HashKV"]["hash"] for each in self.etcdctl("endpoint", "hashkv", "-w", "json").json()}
        self.t.eventually("the members' hashes agree", lambda: len(states()) == 1, TIMEOUT)


def test_the_address_keeps_its_short_lifetime_until_the_last_board_is_updated(t):
    boards = MixedBoards(t)
    boards.cut_off_the_holder()
    assert boards.lifetime() == 1
    last = boards.cluster.board(3)
    last.stop()
    last.command[0] = str(boards.cluster.binary)
    last.start()
    t.eventually("the lifetime follows the election timeout", lambda: boards.lifetime() == 3, TIMEOUT)
    boards.cut_off_the_holder()


def test_an_old_member_applies_the_writes_that_pass_the_alarm(t):
    boards, names = MixedBoards(t), [f"blob-{number}" for number in range(10)]
    for name in names:
        status = boards.request("POST", SECRETS, {"metadata": {"name": name}, "data": {"blob": base64.b64encode(os.urandom(700_000)).decode()}})
    assert status == 429
    t.eventually("the alarm is raised", lambda: "NOSPACE" in boards.etcdctl("alarm", "list").out, TIMEOUT)
    boards.cluster.board(1).kill()
    boards.wait_holder(1)
    boards.cluster.board(1).start()
    boards.cluster.wait_ready(TIMEOUT)
    boards.wait_holder(0)
    boards.members_agree()
    assert "NOSPACE" in boards.etcdctl("alarm", "list").out
    for name in names:
        assert boards.request("DELETE", f"{SECRETS}/{name}") in (200, 404)
    t.eventually("writes resume", lambda: boards.request("POST", SECRETS, {"metadata": {"name": "small"}}) == 201, TIMEOUT)
    boards.members_agree()
    assert not boards.witness.conflicts()
