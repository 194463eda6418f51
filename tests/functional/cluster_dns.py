"""The cluster's DNS, asked by busybox in a pod and by dig. The board's own name server is a dnsmasq."""

import atexit
import os
import re
import socket
import tempfile

from harness import Background, peer, run, tripod_cluster
from netlab import ip
from pod_lab import Boards, apply, fresh_namespace, network_of, pod, status, wait_phase
from web_lab import server, service

PLACE = Boards(1, peers=["dig", "dnsmasq"])
ROUTER = "127.0.0.53"
RESOLV_CONF = tempfile.NamedTemporaryFile("w", prefix="tripod-resolv-")
atexit.register(RESOLV_CONF.close)
print(f"nameserver {ROUTER}\nsearch home.arpa", file=RESOLV_CONF, flush=True)
OVERRIDES = {("kubelet", "resolv-conf"): RESOLV_CONF.name}
KUBE_DNS = "10.96.0.10"


def gateway(t):
    return t.kubectl("get", "nodes", "-o", "jsonpath={.items[0].spec.podCIDR}").out.replace(".0/24", ".1")


def dig(at, *arguments, **how):
    return run([peer("dig"), f"@{at}", *arguments], **how).out


def short(at, *arguments):
    return sorted(dig(at, "+short", *arguments).splitlines())


def start_router(t, *records):
    router = t.cleanups.enter_context(Background([
        peer("dnsmasq"), "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces", "--log-queries",
        f"--listen-address={ROUTER}", "--local=/#/", "--local-ttl=300", *records]))
    router.wait_for_line("its start", lambda line: "started" in line)
    return router


def test_a_pod_finds_services_and_the_machines_of_the_house(t):
    name_space = fresh_namespace(t)
    start_router(t, "--host-record=printer.home.arpa,192.0.2.7")
    apply(t, name_space, server("web", "echo hello"), service("web", "web"), pod("client", "sleep 600"))
    wait_phase(t, name_space, "client", "Running")

    def inside(*command):
        return t.kubectl("exec", "client", "-n", name_space, "--", *command).out

    assert inside("cat", "/etc/resolv.conf") == (f"search {name_space}.svc.cluster.local svc.cluster.local cluster.local home.arpa\n"
                                                 f"nameserver {gateway(t)}\noptions ndots:5\n")
    t.eventually("web answers by its name", lambda: inside("wget", "-q", "-T", "5", "-O", "-", "http://web/cgi-bin/page") == "hello\n", 60)
    assert "192.0.2.7" in inside("sh", "-c", "ping -c 1 -W 1 printer 2>&1 || true")
    t.eventually("kube-dns answers without a pod", lambda: "10.96.0.1\n" in inside(
        "nslookup", "kubernetes.default.svc.cluster.local", KUBE_DNS), 60)


def test_a_pod_of_the_host_network_can_have_port_53(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("pi-hole", "echo blocked > /index.html; exec httpd -f -p 53 -h /", hostNetwork=True, restartPolicy="Never"))
    t.cleanups.callback(t.kubectl, "delete", "pod", "pi-hole", "-n", name_space)
    t.eventually("it serves", lambda: run([peer("busybox"), "wget", "-qO-", "http://127.0.0.1:53/"]).out == "blocked\n", 60)
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(("0.0.0.0", 53))
        for protocol in ("+notcp", "+tcp"):
            assert short(gateway(t), protocol, "kubernetes.default.svc.cluster.local") == ["10.96.0.1"]


def test_queries_wait_while_the_server_restarts(t):
    """dig asks only once, and would end at a refusal."""
    name_space, at, board = fresh_namespace(t), gateway(t), t.cluster.board(1)
    start_router(t, "--host-record=printer.home.arpa,192.0.2.7")
    apply(t, name_space, pod("client", "sleep 600"))
    wait_phase(t, name_space, "client", "Running")

    def holders():
        return {len(set(re.findall(r"pid=(\d+)", line))) for line in run(["ss", "-Hlnptu", "src", at]).out.splitlines()}
    for end in (board.stop, board.kill):
        t.eventually("the shim has the sockets, too", lambda: holders() == {2})
        end()
        asked = {(protocol, name, address): t.cleanups.enter_context(Background([peer("dig"), f"@{at}", "+short", "+tries=1", "+time=25", protocol, name]))
                 for protocol in ("+notcp", "+tcp")
                 for name, address in (("kubernetes.default.svc.cluster.local", "10.96.0.1"), ("printer.home.arpa", "192.0.2.7"))}
        t.eventually("the queries wait", lambda: run(["ss", "-Hlnt", "src", at]).out.split()[1] == "2")
        board.start()
        for (*_, address), query in asked.items():
            query.wait_for_line(address, lambda line, address=address: line.strip() == address, 30)
    t.cluster.wait_ready(60)
    t.cluster.wait_balancer(60)


def test_records_of_the_specification(t):
    name_space, at = fresh_namespace(t), gateway(t)
    zone = f"{name_space}.svc.cluster.local"
    start_router(t, "--host-record=example.org,192.0.2.8")
    apply(t, name_space, service("web", "db-0"), service("db", "db-0", clusterIP="None"),
          server("db-0", "true", hostname="db-0", subdomain="db"),
          {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "away"}, "spec": {"type": "ExternalName", "externalName": "example.org"}})
    wait_phase(t, name_space, "db-0", "Running")
    address = status(t, name_space, "db-0")["podIP"]
    cluster_ip = t.kubectl("get", "service", "web", "-n", name_space, "-o", "jsonpath={.spec.clusterIP}").out
    t.eventually("the pod has its name", lambda: short(at, f"db-0.db.{zone}") == [address])
    for question, answer in {
        (f"WEB.{zone}",): [cluster_ip], (f"db.{zone}",): [address],
        (f"_http._tcp.web.{zone}", "SRV"): [f"0 100 80 web.{zone}."], (f"_http._tcp.db.{zone}", "SRV"): [f"0 100 8080 db-0.db.{zone}."],
        ("-x", cluster_ip): [f"web.{zone}."], ("-x", address): [f"db-0.db.{zone}."],
        (f"away.{zone}",): ["192.0.2.8", "example.org."],
        (f"{address.replace('.', '-')}.{name_space}.pod.cluster.local",): [address],
        ("dns-version.cluster.local", "TXT"): ['"1.1.0"'],
    }.items():
        for transport in ("+notcp", "+tcp"):
            assert short(at, transport, *question) == answer, dig(at, transport, *question)
    for question, code in (((f"web.{zone}", "AAAA"), "NOERROR"), ((f"gone.{zone}",), "NXDOMAIN")):
        text = dig(at, *question)
        assert f"status: {code}" in text and "ANSWER: 0" in text and "\tSOA\t" in text, text
    t.kubectl("delete", "pod", "db-0", "-n", name_space)
    t.eventually("its name goes with it", lambda: "NXDOMAIN" in dig(at, f"db-0.db.{zone}"))


def test_long_answers_are_fetched_by_tcp_and_cached(t):
    at = gateway(t)
    router = start_router(t, *(f"--host-record=many.example.org,192.0.2.{n}" for n in range(1, 121)))
    t.eventually("it answers", lambda: len(short(at, "many.example.org")) == 120)
    router.stop()
    assert " tc " in dig(at, "+ignore", "many.example.org") and len(short(at, "+noedns", "many.example.org")) == 120
    assert "SERVFAIL" in dig(at, "other.example.org")


def test_a_stranger_gets_no_answer(t):
    at, stranger = gateway(t), "192.0.2.99"
    t.eventually("it answers", lambda: short(at, "kubernetes.default.svc.cluster.local") == ["10.96.0.1"])
    machine = f"tripod-stranger-{os.getpid()}"
    ip("netns", "add", machine)
    t.cleanups.callback(ip, "netns", "del", machine)
    ip("link", "add", "lan", "up", "type", "veth", "peer", "eth0", "netns", machine)
    t.cleanups.callback(ip, "link", "del", "lan")
    ip("address", "add", "192.0.2.98/31", "dev", "lan")
    for words in (f"address add {stranger}/31 dev eth0", "link set eth0 up", f"route add {at} via 192.0.2.98"):
        ip("-n", machine, *words.split())
    for transport in ("+notcp", "+tcp"):
        assert "status:" not in run(["nsenter", f"--net=/run/netns/{machine}", peer("dig"), f"@{at}", transport, "+tries=1", "+time=1",
                                     "kubernetes.default.svc.cluster.local"], check=False).out
    t.eventually("both were counted", lambda: 'tripod_dns_dropped_total{reason="stranger"} 2' in t.api(1).get("/metrics")[1])


def test_the_node_is_answered_if_another_address_comes_before_its_own(t):
    """The kernel masquerades the node's queries with the first global address of any interface."""
    ip("address", "add", "198.51.100.1/32", "dev", "lo")
    t.cleanups.callback(ip, "address", "del", "198.51.100.1/32", "dev", "lo")
    t.eventually("it answers", lambda: all(
        short(at, transport, "+tries=1", "+time=1", "kubernetes.default.svc.cluster.local") == ["10.96.0.1"]
        for at in (gateway(t), KUBE_DNS) for transport in ("+notcp", "+tcp")), 30)


def set_firewall(port):
    """It has no rule for established flows, so every packet of a query must have that port."""
    run([peer("nft"), "-f", "-"], stdin=f"""
        add table inet firewall
        flush table inet firewall
        add chain inet firewall input {{ type filter hook input priority 0; policy drop; }}
        add rule inet firewall input iif lo accept
        add rule inet firewall input meta l4proto {{ tcp, udp }} th dport {port} accept""")


def test_a_firewall_needs_only_the_port_that_one_of_the_releases_asked_for(t):
    name_space, at = fresh_namespace(t), gateway(t)
    apply(t, name_space, pod("client", "sleep 600"))
    wait_phase(t, name_space, "client", "Running")
    network = network_of(t, name_space, "client")

    def answers(seconds):
        return {run(["nsenter", f"--net={network}", peer("dig"), f"@{server}", transport, "+short", "+tries=1", f"+time={seconds}",
                     "kubernetes.default.svc.cluster.local"], check=False).out.strip()
                for server in (at, KUBE_DNS) for transport in ("+notcp", "+tcp")}

    t.eventually("it answers without a firewall", lambda: answers(1) == {"10.96.0.1"})
    t.cleanups.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("0.0.0.0", 53))  # as Pi-hole with hostNetwork does
    t.cleanups.enter_context(socket.create_server(("0.0.0.0", 53)))
    set_firewall(53)
    t.cleanups.callback(run, [peer("nft"), "delete", "table", "inet", "firewall"])
    assert (found := answers(10)) == {"10.96.0.1"}, found
    set_firewall(22)
    assert "10.96.0.1" not in answers(1)
    set_firewall(10053)
    tripod_cluster.end_rules(t.cluster.board(1))  # as after a boot, the board no longer knows that port 53 was open
    t.eventually("queries keep the server's port", lambda: answers(1) == {"10.96.0.1"}, 60)
