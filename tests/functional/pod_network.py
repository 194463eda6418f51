"""Pods find each other on three boards: by address in both families, through Services and host ports, as far as policies let them. This
process is a laptop on the boards' network."""

import contextlib
import http.client
import json
import socket
import time

from harness import peer, run, tripod_cluster
from netlab import ip
from pod_lab import Boards, apply, fresh_namespace, inside, network_of, pod, status

PLACE = Boards(3, peers=["cni-ptp"])
LONG = True
OVERRIDES = {("controller-manager", "cluster-cidr"): "10.244.0.0/16, fd00:244::/56"}
# Answers "NAME CLIENT" at /cgi-bin/who, and has 3 MB at /large.
SERVER = """mkdir -p /w/cgi-bin; head -c 3000000 /dev/zero > /w/large
printf '#!/bin/sh\\necho; echo $HOSTNAME $REMOTE_ADDR\\n' > /w/cgi-bin/who; chmod +x /w/cgi-bin/who
trap exit TERM; httpd -f -p 8080 -h /w & wait"""


def server(name, board, labels=None, **spec):
    ready = {"tcpSocket": {"port": 8080}, "periodSeconds": 1, "timeoutSeconds": 5, "failureThreshold": 10}
    container = {"ports": [{"name": "http", "containerPort": 8080}], "readinessProbe": ready} | spec.pop("container", {})
    made = pod(name, SERVER, nodeName=f"board-{board}", container=container, **spec)
    made["metadata"]["labels"] = labels or {"app": "web"}
    return made


def service(name, **spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": "http"}], **spec}}


def policy(name, **spec):
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec}


def ask(address, port, path="/cgi-bin/who", timeout=5):
    """The body of the answer, from the network namespace that this thread is in."""
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=timeout)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read()


def who(address, port, timeout=5):
    """(the pod that answers, the client's address as it sees it)"""
    name, client = ask(address, port, timeout=timeout).decode().split()
    return name, client.strip("[]").removeprefix("::ffff:")


def outcome(address, port):
    """For connections that may get no answer. Only the handshake, which kernels make without their programs."""
    try:
        socket.create_connection((address, port), timeout=0.7).close()
        return "open"
    except ConnectionRefusedError:
        return "refused"
    except TimeoutError:
        return "silent"


class Pods:
    """Of one fresh namespace."""

    def __init__(self, t, *objects):
        self.t, self.name_space = t, fresh_namespace(t)
        self.add(*objects)

    def add(self, *objects):
        apply(self.t, self.name_space, *objects)
        for name in [o["metadata"]["name"] for o in objects if o["kind"] == "Pod"]:
            self.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=55s")

    def kubectl(self, *arguments):
        return self.t.kubectl(*arguments, "-n", self.name_space)

    def ips(self, name):
        return [one["ip"] for one in status(self.t, self.name_space, name)["podIPs"]]

    def spec(self, name):
        return self.kubectl("get", "service", name, "-o", "json").json()["spec"]

    def network_of(self, name):
        return network_of(self.t, self.name_space, name)

    def until(self, what, name, condition):
        """`condition` is asked from within the pod's network."""
        with inside(self.network_of(name)):
            return self.t.eventually(what, condition, 40)


def on_board(t, number):
    return inside(t.cluster.namespace_of(t.cluster.board(number)))


def answering(address, port, tries=40):
    return {who(address, port)[0] for _ in range(tries)}


def check_all_reach_all(t, pods, names):
    ips = {name: pods.ips(name) for name in names}
    assert all(len(own) == 2 for own in ips.values()), ips
    for source in names:
        for target in names:
            for own, address in zip(ips[source], ips[target]):
                pods.until(f"{source} reaches {target} at {address}", source, lambda: who(address, 8080) == (target, own))
                with inside(pods.network_of(source)):
                    assert len(ask(address, 8080, "/large", 30)) == 3_000_000
    with on_board(t, 1):
        for name in names:
            assert [who(address, 8080)[0] for address in ips[name]] == [name, name]


def test_pods_reach_each_other_and_the_world(t):
    pods = Pods(t, server("a", 1), server("b", 1), server("c", 2))
    check_all_reach_all(t, pods, "abc")
    with socket.create_server((f"{t.cluster.lab.subnet}.1", 0)) as laptop:
        with inside(pods.network_of("c")):
            socket.create_connection(laptop.getsockname(), 5).close()
        assert laptop.accept()[1][0] == t.cluster.board(2).address
    # IPv4 goes straight; the boards have no IPv6 address on their link, so that takes the tunnel.
    with on_board(t, 1):
        assert f"via {t.cluster.board(2).address} dev eth0" in run(["ip", "route", "get", pods.ips("c")[0]]).out
        assert "dev vxlan-" in run(["ip", "route", "get", pods.ips("c")[1]]).out


def test_a_pod_cannot_send_in_the_name_of_another(t):
    pods = Pods(t, server("a", 1), server("b", 1), server("c", 2))
    victim, target = pods.ips("b")[0], pods.ips("c")[0]
    with inside(pods.network_of("c")):
        listener = t.cleanups.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    listener.bind(("", 9000))
    listener.settimeout(10)
    with inside(pods.network_of("a")):
        ip("address", "add", f"{victim}/32", "dev", "eth0")
        for source in (victim, pods_own := run(["ip", "-j", "-4", "address", "show", "eth0"]).json()[0]["addr_info"][0]["local"]):
            with socket.socket(type=socket.SOCK_DGRAM) as sender:
                sender.bind((source, 0))
                sender.sendto(b"x", (target, 9000))
    assert listener.recvfrom(1)[1][0] == pods_own != victim


def test_services_lead_to_their_pods(t):
    pods = Pods(t, server("a", 1), server("b", 2), service("web", type="NodePort"), service("none", selector={"app": "none"}),
                service("sticky", sessionAffinity="ClientIP"))
    web, own = pods.spec("web"), pods.ips("a")[0]
    address, node_port = web["clusterIP"], web["ports"][0]["nodePort"]
    pods.until("both pods answer a pod, which is one of them", "a", lambda: answering(address, 80) == {"a", "b"})
    none, sticky = pods.spec("none")["clusterIP"], pods.spec("sticky")["clusterIP"]
    pods.until("the other Service is there", "a", lambda: who(sticky, 80))
    with inside(pods.network_of("a")):
        assert ("b", own) in {who(address, 80) for _ in range(40)}
        assert len(answering(sticky, 80)) == 1
        assert [outcome(none, 80), outcome(address, 81), outcome("10.96.0.1", 443)] == ["refused", "refused", "open"]
    with on_board(t, 3):
        t.eventually("both answer a board", lambda: answering(address, 80) == {"a", "b"})
    for door in (t.cluster.board(3).address, t.cluster.api_address):
        t.eventually(f"both answer at the node port of {door}", lambda: answering(door, node_port) == {"a", "b"})
    pods.kubectl("delete", "pod", "a")
    t.eventually("one is left", lambda: answering(t.cluster.board(1).address, node_port) == {"b"})
    with on_board(t, 1):  # an administrator can read what is there
        assert f"{address} . tcp . 80" in run([peer("nft"), "list", "table", "ip", tripod_cluster.table_of(t.cluster.board(1))]).out


def test_services_of_both_families(t):
    pods = Pods(t, server("a", 1), server("b", 2), service("before", ipFamilyPolicy="PreferDualStack"))
    assert pods.spec("before")["ipFamilies"] == ["IPv4"]
    refused = t.kubectl("create", "-n", pods.name_space, "-f", "-", stdin=json.dumps(service("web", ipFamilies=["IPv6"])), check=False)
    assert "not configured on this cluster" in refused.err, refused
    pods.add({"apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR", "metadata": {"name": "ipv6"}, "spec": {"cidrs": ["fd00:96::/112"]}})
    t.eventually("the range is used", lambda: pods.add(service("web", ipFamilyPolicy="RequireDualStack")) or True)
    first, second = pods.spec("web")["clusterIPs"]
    assert first.startswith("10.96.") and second.startswith("fd00:96::"), (first, second)
    for address in (first, second):
        pods.until(f"both answer at {address}", "a", lambda: answering(address, 80) == {"a", "b"})
    with on_board(t, 3):
        t.eventually("both answer a board", lambda: answering(second, 80) == {"a", "b"})
    t.kubectl("get", "ipaddress", second)
    pods.kubectl("patch", "service", "web", "-p", json.dumps({"spec": {"clusterIPs": [first]}}))
    assert pods.spec("web")["clusterIPs"] == [first, second]
    odd = service("odd", clusterIP="10.96.0.77", ipFamilies=["IPv6"])
    assert "expected an IPv6 value" in t.kubectl("create", "-n", pods.name_space, "-f", "-", stdin=json.dumps(odd), check=False).err
    pods.kubectl("patch", "service", "web", "-p", '{"spec": {"ipFamilyPolicy": "SingleStack"}}')
    assert pods.spec("web")["clusterIPs"] == [first]
    pods.until("the second address is gone", "a", lambda: outcome(second, 80) == "refused")
    assert t.kubectl("get", "ipaddress", second, check=False).code != 0


def test_a_local_policy_keeps_the_clients_address(t):
    pods = Pods(t, server("a", 1), service("web", type="LoadBalancer", externalTrafficPolicy="Local"))
    web, laptop = pods.spec("web"), f"{t.cluster.lab.subnet}.1"
    port, with_pod, without = web["ports"][0]["nodePort"], t.cluster.board(1).address, t.cluster.board(2).address
    t.eventually("the pod sees the laptop", lambda: who(with_pod, port) == ("a", laptop))
    t.eventually("another board keeps silent", lambda: outcome(without, port) == "silent")
    for address, count in ((with_pod, 1), (without, 0)):
        t.eventually("its health check counts", lambda: json.loads(ask(address, web["healthCheckNodePort"]))["localEndpoints"] == count)


def test_a_udp_flow_follows_its_service(t):
    pods = Pods(t, server("old", 1), server("new", 2, {"app": "next"}), server("client", 3, {"app": "client"}),
                service("web", ports=[{"port": 53, "protocol": "UDP", "targetPort": 9000}]))
    sockets = {}
    for name in ("old", "new", "client"):
        with inside(pods.network_of(name)):
            sockets[name] = t.cleanups.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        sockets[name].bind(("", 9000))
        sockets[name].settimeout(0.2)
    address = pods.spec("web")["clusterIP"]

    def answered_by(name):
        sockets["client"].sendto(b"?", (address, 53))
        sockets[name].sendto(name.encode(), sockets[name].recvfrom(9)[1])
        return sockets["client"].recv(9) == name.encode()
    t.eventually("the old pod answers", lambda: answered_by("old"))
    pods.kubectl("set", "selector", "service/web", "app=next")
    t.eventually("the same flow reaches the new one", lambda: answered_by("new"))


def test_host_ports(t):
    ports = {"ports": [{"containerPort": 8080, "hostPort": 8000}]}
    pods = Pods(t, server("a", 2, container=ports))
    assert who(t.cluster.board(2).address, 8000) == ("a", f"{t.cluster.lab.subnet}.1")
    with on_board(t, 2):
        assert who("127.0.0.1", 8000)[0] == "a"
    apply(t, pods.name_space, server("late", 2, container=ports))
    t.eventually("a second pod is refused", lambda: status(t, pods.name_space, "late").get("reason") == "NodePorts")
    pods.kubectl("delete", "pod", "a")
    t.eventually("the port is closed", lambda: outcome(t.cluster.board(2).address, 8000) == "refused")


def test_policies_hold_from_the_first_packet_and_over_a_restart(t):
    pods = Pods(t, server("web", 1), server("friend", 2, {"app": "friend"}), server("foe", 1, {"app": "foe"}), service("web"))
    targets = [*((address, 8080) for address in pods.ips("web")), (pods.spec("web")["clusterIP"], 80)]

    def finds(name, expected):
        pods.until(f"{name} finds it {expected}", name, lambda: {outcome(*target) for target in targets} == {expected})
    finds("foe", "open")
    pods.add(policy("web", podSelector={"matchLabels": {"app": "web"}},
                    ingress=[{"from": [{"podSelector": {"matchLabels": {"app": "friend"}}}], "ports": [{"port": "http"}]}]))
    finds("foe", "silent")
    finds("friend", "open")
    first_packet = f"timeout 8 wget -qO /dev/null http://{pods.ips('friend')[0]}:8080/cgi-bin/who 2>/dev/null && echo open || echo silent"
    apply(t, pods.name_space, policy("mute", podSelector={"matchLabels": {"app": "mute"}}, policyTypes=["Egress"]),
          *(pod(name, first_packet, nodeName="board-3", restartPolicy="Never") for name in ("mute", "free")))
    for name, expected in (("mute", "silent\n"), ("free", "open\n")):
        assert t.eventually(f"{name} has tried", lambda: pods.kubectl("logs", name).out, 40) == expected
    foe, board = pods.network_of("foe"), t.cluster.board(1)
    board.kill()

    def stays_out():
        with inside(foe):
            if outcome(*targets[0]) != "silent":
                raise RuntimeError("the policy does not hold while the server starts")
        return True
    stays_out()
    board.start()
    t.eventually("the board is ready", lambda: stays_out() and board.ready(), 60)
    t.cluster.wait_balancer()
    finds("friend", "open")
    finds("foe", "silent")
    pods.kubectl("label", "--overwrite", "pod", "foe", "app=friend")
    finds("foe", "open")


def test_flushed_rules_come_back(t):
    pods = Pods(t, server("a", 1), service("web", type="NodePort"))
    door = (t.cluster.board(3).address, pods.spec("web")["ports"][0]["nodePort"])
    t.eventually("it answers", lambda: who(*door))
    with on_board(t, 3):
        run([peer("nft"), "flush", "table", "ip", tripod_cluster.table_of(t.cluster.board(3))])
        ip("route", "flush", "proto", "84")
    t.eventually("it answers again", lambda: who(*door, timeout=1), 40)


def test_boards_in_other_networks_take_a_tunnel(t):
    pods = Pods(t, server("a", 1), server("c", 2), service("web", type="NodePort"))
    for board in t.cluster.boards:
        t.cluster.configure(board, {("network", "tunnel"): "always"})
        board.stop()
        board.start()
        t.cluster.wait_ready(60)
    t.cluster.wait_balancer()
    for number, other in ((1, "c"), (2, "a"), (3, "a"), (3, "c")):
        address = pods.ips(other)[0]
        with on_board(t, number):
            t.eventually("the route takes the tunnel", lambda: "dev vxlan-" in run(["ip", "route", "get", address]).out)
    check_all_reach_all(t, pods, "ac")
    port = pods.spec("web")["ports"][0]["nodePort"]
    t.eventually("both answer at a node port", lambda: answering(t.cluster.board(3).address, port) == {"a", "c"})


def test_a_service_avoids_a_dead_board_before_the_api_knows(t):
    pods = Pods(t, server("a", 1), server("c", 3), service("web", type="NodePort"))
    door = (t.cluster.board(2).address, pods.spec("web")["ports"][0]["nodePort"])
    t.eventually("both answer", lambda: answering(*door) == {"a", "c"})
    lost = time.monotonic()
    t.cluster.power_off(t.cluster.board(3))
    last_failure = lost
    good = 0
    while good < 40:
        try:
            with socket.create_connection(door, timeout=0.2) as connection:
                connection.settimeout(10)  # the handshake is the kernel's; the pod may take its time
                connection.sendall(b"GET /none HTTP/1.0\r\n\r\n")
                connection.recv(1)
            good += 1
        except OSError:
            good, last_failure = 0, time.monotonic()
    print(f"         connections failed for {last_failure - lost:.1f} s")
    conditions = t.eventually("the API answers", lambda: t.api(2).must("GET", "/api/v1/nodes/board-3"))["status"]["conditions"]
    assert any(each["type"] == "Ready" and each["status"] == "True" for each in conditions), "the API knew first"
    t.cluster.power_on(t.cluster.board(3))
    t.cluster.wait_ready(60)
    t.eventually("both answer again", lambda: answering(*door) == {"a", "c"}, 90)


def test_a_cni_plugin_takes_over(t):
    board = t.cluster.board(3)
    (board.data / "net.d").mkdir()
    leases = t.folder / "leases"
    (board.data / "net.d/10-own.conflist").write_text(json.dumps({"cniVersion": "0.4.0", "name": "own", "plugins": [
        {"type": "ptp", "ipam": {"type": "host-local", "subnet": "172.29.0.0/24", "dataDir": str(leases), "routes": [{"dst": "0.0.0.0/0"}]}}]}))
    pods = Pods(t, server("a", 3), service("web", type="NodePort"))
    address, = pods.ips("a")
    assert address.startswith("172.29.0.") and (leases / "own" / address).exists(), address
    port = pods.spec("web")["ports"][0]["nodePort"]
    t.eventually("Services still work", lambda: who(board.address, port)[0] == "a")
    pods.kubectl("delete", "pod", "a")
    assert not (leases / "own" / address).exists()
