"""A cluster that was made without a shared address gets one by a command, while it runs. Three boards in network namespaces; this
process is a fourth machine on their link."""

import contextlib
import re
import signal
import socket

from harness import Api, Skip, run, tripod_cluster, wait_for
from netlab import Lab, why_not

CLUSTER = False
SECONDS_MAX = 240
SIGNERS = (1, 2)  # board 3 asks them for its certificate
HOSTS = 30, 31  # of the addresses that it gets


class Home:
    """The cluster, and `tripod address` on this machine."""

    def __init__(self, t):
        t.client(t.kubectl_name)  # the lab has no route to fetch it
        self.t, self.lab = t, t.cleanups.enter_context(Lab(3))
        self.first, self.second = (f"{self.lab.subnet}.{host}" for host in HOSTS)
        self.cluster = tripod_cluster.Cluster(t.folder / "lab", self.lab.addresses, t.cluster.preset, {
            ("metrics", "listen"): f"127.0.0.1:{tripod_cluster.METRICS_PORT}"})
        t.cleanups.callback(self.cluster.destroy)
        self.cluster.prepare()
        for node, board in enumerate(self.cluster.boards):
            board.launcher = self.lab.launcher(node)
            if board.number in SIGNERS:
                self.cluster.configure(board, {("node", "ca-key-file"): f"{self.cluster.pki}/ca.key",
                                               ("node", "etcd-ca-key-file"): f"{self.cluster.pki}/etcd-ca.key"})
        self.start()
        self.cluster.wait_balancer()

    def start(self):
        self.cluster.start()
        self.cluster.wait_ready(60)

    def address(self, *arguments, check=True):
        return run([self.cluster.binary, "address", *arguments, "--kubeconfig", self.cluster.admin_conf], check=check, timeout=120)

    def kubectl(self, *arguments, **how):
        return self.t.kubectl(*arguments, env={"KUBECONFIG": str(self.cluster.admin_conf)}, **how)

    def holder(self):
        found = re.search(r"at board-(\d)", self.address("show", check=False).out)
        return found and self.cluster.board(int(found.group(1)))

    def server(self):
        return re.search(r"server: (.*)", self.cluster.admin_conf.read_text()).group(1)


def is_answered(address):
    with contextlib.suppress(OSError), socket.create_connection((address, tripod_cluster.BALANCER_PORT), 1):
        return True
    return False


def refuses_bad_addresses(home):
    subnet = home.lab.subnet
    for address, expected in (
            (f"{subnet}.1", "another machine has"), (f"{subnet}.23", "another machine has|own.*expected one that no board has"),
            ("10.99.1.2", "in none of this board's networks.*/24"), (f"{subnet}.30/16", rf"expected {subnet}.30/24"),
            (f"{subnet}.255", "broadcast"), ("127.0.0.5", "the network that boards are in"), ("home", "for example 192.168.1.10"),
            (f"{subnet}.30,x", "for example 192.168.1.10")):
        done = home.address("set", address, check=False)
        assert done.code != 0 and re.search(expected, done.err), (address, str(done))
    assert "no virtual IP is set" in home.address("show").out


def test_a_cluster_gets_an_address_while_it_runs(t):
    if reason := why_not():
        raise Skip(reason)
    home = Home(t)
    cluster = home.cluster
    refuses_bad_addresses(home)
    pids = [board.pid() for board in cluster.boards]
    clients = [Api(cluster.tls(), board.address, tripod_cluster.API_PORT) for board in cluster.boards]
    for client in clients:
        t.cleanups.callback(client.close)
        assert client.get("/api")[0] == 200
    sockets = [client.connection.sock for client in clients]

    said = home.address("set", home.first).out
    url = f"https://{home.first}:{tripod_cluster.BALANCER_PORT}"
    assert home.server() == url and url in said, (home.server(), said)
    home.kubectl("create", "configmap", "first", "-n", "default")
    # What was open is open; new connections, to each board, are shown a certificate with the address.
    assert [client.get("/api")[0] for client in clients] == [200] * 3 and [c.connection.sock for c in clients] == sockets
    assert [board.pid() for board in cluster.boards] == pids
    for board in cluster.boards:
        with socket.create_connection((board.address, tripod_cluster.API_PORT), 5) as plain:
            cluster.tls().wrap_socket(plain, server_hostname=home.first).close()
    told = home.kubectl("get", "cm", "-n", "kube-system", "kubeadm-config", "-o", "jsonpath={.data.ClusterConfiguration}").out
    assert re.search(rf"(?m)^controlPlaneEndpoint: .?{home.first}:{tripod_cluster.BALANCER_PORT}", told), told

    holder = home.holder()
    holder.kill()
    t.eventually("another board answers", lambda: home.kubectl("get", "cm", "first", "-n", "default", "--request-timeout=2s"), 15)
    t.eventually("it says so", lambda: home.holder() not in (None, holder), 15)

    # It outlives all boards, and a file that says otherwise.
    for board in cluster.boards:
        board.send(signal.SIGKILL)
        board.kill()
    other = cluster.board(2)
    cluster.configure(other, {k: v for k, v in cluster.balancing(other).items() if v} | {
        ("balancer", "virtual-ip"): f"{home.lab.subnet}.40/24"})
    home.start()
    t.eventually("the address is back", lambda: home.kubectl("get", "cm", "first", "-n", "default", "--request-timeout=2s"), 30)
    wait_for("the file is contradicted", lambda: re.search(r"virtual-ip.*ignored, because", other.log_file.read_text()), 20)

    # Another one, by way of the first; then none.
    home.address("set", home.second)
    assert home.second in home.server() and home.second in home.address("show").out
    assert not is_answered(home.first)
    home.address("remove")
    assert "no virtual IP is set" in home.address("show").out
    assert home.server() == f"https://{cluster.board(1).address}:{tripod_cluster.BALANCER_PORT}", home.server()
    home.kubectl("get", "cm", "first", "-n", "default")
    t.eventually("nobody answers there", lambda: not is_answered(home.second), 10)
    other.kill()
    begin = len(other.log_file.read_text())
    other.start()
    cluster.wait_ready(60, [other])
    wait_for("the file is contradicted again", lambda: "has been given none" in other.log_file.read_text()[begin:], 20)
    assert not is_answered(f"{home.lab.subnet}.40")
