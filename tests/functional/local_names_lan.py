"""Local names as Avahi, dnsmasq and a pod see them, on two members, a witness and a worker with both address families. The test writes the
status of each Ingress, as an ingress controller does. The tests build on each other."""

import contextlib
import json
import socket
import time

import pod_lab
from avahi import Avahi
from harness import Background, peer, run
from local_hosts import TABLE, ingress
from netlab import inside, ip
from pod_machines import BOOT, Place
from web_lab import service

PLACE = Place(4, peers=("avahi", "dig", "dnsmasq"))
CLUSTER, LONG = False, True
IPV6 = "fd00:1::40"
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
ROUTER = "127.0.0.53"


def apply(lab, manifest: dict, **how):
    return lab.kubectl("apply", "--server-side", "--validate=false", "-f-", stdin=json.dumps(manifest), **how)


def publish(lab, name: str, *hosts: str, has_ipv6: bool = False) -> None:
    apply(lab, ingress(name, *hosts))
    status = {"status": {"loadBalancer": {"ingress": [{"ip": each} for each in [IPV6] * has_ipv6 + [lab.ingress]]}}}
    lab.kubectl("patch", "ingress", name, "--subresource=status", "--type=merge", "-p", json.dumps(status))


def dig(at: str, *arguments: str) -> str:
    return run([peer("dig"), f"@{at}", "+time=1", "+tries=1", *arguments], check=False).out


def namespace_of(lab, number: int) -> str:
    return f"/run/netns/{lab.network.names[number - 1]}"


def ask_multicast(lab, label: str, kind: int = 1) -> str:
    """The board that answers a one-shot query, which no cache sees. Empty if none does."""
    with socket.socket(type=socket.SOCK_DGRAM) as asker, contextlib.suppress(TimeoutError):
        asker.settimeout(0.5)
        asker.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(f"{lab.subnet}.1"))
        asker.sendto(b"\0\7\0\0\0\1" + bytes(6) + bytes([len(label)]) + label.encode() + b"\5local\0" + bytes([0, kind, 0, 1]),
                     ("224.0.0.251", 5353))
        return asker.recvfrom(1500)[1][0]
    return ""


def has_problem(lab, text: str) -> bool:
    return text in json.dumps(lab.status()["problems"])


def test_avahi_resolves_both_families(t):
    lab = t.cluster
    lab.timeout, lab.ingress = 30, f"{lab.subnet}.40"
    for machine in lab.boards:
        script = machine.command.index(BOOT)
        machine.command[script] = f"hostname pi-{machine.number}\n{BOOT}"  # in its own UTS namespace
    lab.insert_blank(1, 2, 3, 4)
    lab.wait_discovered(4)
    lab.tripod("adopt", "--dir", lab.home, "--witness", lab.address(3), f"--virtual-ip={lab.subnet}.10", "--names=api.home.arpa", "--yes",
               "ingress.local-names=true", f"services.load-balancer-pool={lab.ingress},{IPV6}")
    ip("address", "add", "fd00:1::1/64", "dev", lab.network.tag, "nodad")
    for number, name in enumerate(lab.network.names, 21):
        ip("-n", name, "address", "add", f"fd00:1::{number}/64", "dev", "eth0", "nodad")
    lab.until("only board-1 may hold addresses", lambda: lab.kubectl("label", "--overwrite", "node", "board-2", "board-4", f"{EXCLUDED}="))
    apply(lab, {"apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR", "metadata": {"name": "ipv6"}, "spec": {"cidrs": ["fd00:96::/112"]}})
    lab.until("Services can have IPv6", lambda: apply(lab, service("proxy", "proxy", type="LoadBalancer", ipFamilyPolicy="RequireDualStack")))
    with Avahi(t.folder) as laptop, Avahi(t.folder, "debian", namespace_of(lab, 1)) as on_holder:
        publish(lab, "notes", "notes.local", "notes.home.arpa", has_ipv6=True)
        publish(lab, "wiki", "wiki.local", "*.apps.home.arpa")
        lab.until("notes.local resolves", lambda: laptop.resolve("notes.local") == [lab.ingress])
        assert laptop.resolve("NOTES.local", 6) == [IPV6]
        assert laptop.resolve("wiki.local") == on_holder.resolve("wiki.local") == [lab.ingress]
        assert laptop.resolve("debian.local")
    assert ask_multicast(lab, "wiki", kind=65), "a browser's question for an HTTPS record is denied at once"
    reserved = json.loads(lab.kubectl("get", f"--raw={TABLE}").json()["data"]["table.json"])["reserved"]
    assert {"board-3.home.arpa", "board-4.local", "api.home.arpa", "pi-1.local", "pi-2.local", "pi-3.local"} <= set(reserved), reserved


def test_a_router_forwards_home_arpa(t):
    lab = t.cluster
    t.cleanups.enter_context(Background([peer("dnsmasq"), "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces",
                                         f"--listen-address={ROUTER}", f"--server=/home.arpa/{lab.ingress}", "--stop-dns-rebind",
                                         "--rebind-domain-ok=/home.arpa/", "--host-record=printer.home.arpa,192.0.2.7"]))
    with inside(namespace_of(lab, 1)):  # as a Pi-hole with hostNetwork does
        t.cleanups.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("0.0.0.0", 53))
        assert dig(lab.ingress, "+short", "notes.home.arpa").split() == [lab.ingress]
    for at in (ROUTER, lab.ingress, IPV6):
        lab.until(f"{at} answers", lambda: dig(at, "+short", "notes.home.arpa", "AAAA").split() == [IPV6])
        for transport in ("+notcp", "+tcp"):
            assert dig(at, transport, "+short", "Any.Apps.home.arpa").split() == [lab.ingress]
            assert "NXDOMAIN" in dig(at, transport, "missing.home.arpa")
    assert dig(ROUTER, "+short", "printer.home.arpa").split() == ["192.0.2.7"]
    for name in ("example.org", "kubernetes.default.svc.cluster.local"):
        assert "REFUSED" in dig(lab.ingress, name)


def test_a_pod_on_the_worker_resolves_them(t):
    lab = t.cluster
    lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE)
    script = f"for each in notes.home.arpa notes.local 'notes.home.arpa {lab.ingress}'; do nslookup -type=a $each; done"
    apply(lab, pod_lab.pod("client", script, nodeName="board-4", restartPolicy="Never"))
    lab.until("it has three answers", lambda: lab.kubectl("logs", "client").out.count(f"Address: {lab.ingress}\n") == 3)


def test_a_service_keeps_port_53(t):
    lab = t.cluster
    apply(lab, service("pi-hole", "pi-hole", externalIPs=[lab.ingress], ports=[{"port": 53, "protocol": "UDP"}]))
    lab.until("the Service, which has no pod, gets the queries", lambda: "connection refused" in dig(lab.ingress, "notes.home.arpa"))
    lab.until("status says so", lambda: has_problem(lab, "default/pi-hole has port 53"))
    lab.kubectl("delete", "service", "pi-hole")
    lab.until("the board answers again", lambda: "NOERROR" in dig(lab.ingress, "notes.home.arpa") and not has_problem(lab, "port 53"))


def test_the_names_follow_the_address_to_the_worker(t):
    lab = t.cluster
    publish(lab, "many", *(f"app-{n}.local" for n in range(200)))
    lab.until("board-1 answers", lambda: all(ask_multicast(lab, f"app-{n}") == lab.address(1) for n in range(200)))
    table = lab.kubectl("get", f"--raw={TABLE}").out
    lab.kubectl("label", "node", "board-4", f"{EXCLUDED}-")
    cut = time.monotonic()
    lab.cut_power(1)
    lab.until("the worker answers", lambda: ask_multicast(lab, "notes") == lab.address(4) and "NOERROR" in dig(lab.ingress, "notes.home.arpa"))
    print(f"         answered again after {time.monotonic() - cut:.1f} s")
    with Avahi(t.folder) as laptop:
        assert laptop.resolve("notes.local") == [lab.ingress]
    assert "reserved" in apply(lab, ingress("board", "pi-1.local"), check=False).err
    lab.power_on(1)
    lab.wait_healthy()
    assert lab.kubectl("get", f"--raw={TABLE}").out == table


def test_the_first_machine_with_a_name_keeps_it(t):
    lab = t.cluster
    with Avahi(t.folder, "notes") as later:
        assert later.name == "notes-2.local"
    with Avahi(t.folder, "printer") as earlier:
        publish(lab, "printer", "printer.local")
        lab.until("the Ingress has an event", lambda: "another machine" in lab.kubectl("describe", "ingress", "printer").out)
        lab.until("status says so", lambda: has_problem(lab, "has the name printer.local"))
        assert not any("conflict" in line for line in earlier.daemon.lines), earlier.daemon.lines
    lab.kubectl("delete", "ingress", "printer")
    lab.until("the problem is gone", lambda: not has_problem(lab, "printer.local"))


def test_only_a_removed_name_leaves_the_caches(t):
    lab = t.cluster
    with Avahi(t.folder) as laptop:
        assert laptop.resolve("wiki.local") == laptop.resolve("notes.local") == [lab.ingress]
        lab.kubectl("delete", "ingress", "wiki")
        lab.until("wiki.local is gone before its 120 s are over", lambda: not laptop.resolve("wiki.local"))
        lab.kubectl("label", "--overwrite", "node", "--all", f"{EXCLUDED}=")
        lab.until("no node answers", lambda: not ask_multicast(lab, "notes"))
        time.sleep(1.5)  # a goodbye takes effect after a second
        assert laptop.resolve("notes.local") == [lab.ingress]
