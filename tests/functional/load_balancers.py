"""Services of type LoadBalancer on three boards that run pods. This process is a laptop on their network: it visits a web application
with a database, and asks by ARP who has the address. Gaps are printed, not judged. `TRIPOD_FAILOVERS=10` cuts the power of so many
holders in turn, of the IPv4 and of the IPv6 address. `TRIPOD_OUTAGE_SECONDS=300` keeps two boards off for so long."""

import itertools
import os
import time

from harness import Background, peer, run
from netlab import ip
from pod_lab import Boards, apply, fresh_namespace
from virtual_address import LabLink, Witness
from web_lab import (POOL_FIRST, POOL_LAST, Visitor, address_of, lose_board, page, pool_of, server, service, start_shop,
                     wait_everywhere)

PLACE = Boards(3)
IPV6 = "fd00:5::"  # the link's second network
LONG = True
FAILOVERS = int(os.environ.get("TRIPOD_FAILOVERS", "2"))
OUTAGE_SECONDS = int(os.environ.get("TRIPOD_OUTAGE_SECONDS", "25"))
SECONDS_MAX = 240 + 60 * FAILOVERS + OUTAGE_SECONDS


def dual_stack(lab):
    pool = {key: f"{ipv4}, {IPV6}100/120" for key, ipv4 in pool_of(lab).items()}
    return pool | {("controller-manager", "cluster-cidr"): "10.244.0.0/16, fd00:244::/56"}


OVERRIDES = dual_stack


def add_ipv6(t, name_space):
    lab = t.cluster.lab
    ip("address", "add", f"{IPV6}1/64", "dev", lab.tag, "nodad")
    for number, name in enumerate(lab.names, 21):
        ip("-n", name, "address", "add", f"{IPV6}{number}/64", "dev", "eth0", "nodad")
    apply(t, name_space, {"apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR", "metadata": {"name": "ipv6"},
                          "spec": {"cidrs": ["fd00:96::/112"]}})


def watch_arp(t, address):
    witness = Witness(LabLink(t.cluster.lab), address, t.cluster.lab.macs)
    witness.start()
    t.cleanups.callback(witness.finish)
    return witness


def holder(t, witness):
    """The board that answers at the address."""
    return t.cluster.boards[t.eventually("a board answers", lambda: (node := witness.holder()) is not None and [node], 60)[0]]


def leases(t):
    return t.get("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases?labelSelector=tripod.dev/load-balancer")["items"]


def give_back(t, name_space):
    t.kubectl("delete", "services", "--all", "-n", name_space)
    t.eventually("no address has a lease", lambda: not leases(t), 60)


def test_addresses_come_from_the_pool(t):
    name_space, subnet = fresh_namespace(t), t.cluster.lab.subnet
    apply(t, name_space, service("chosen", "none", type="LoadBalancer", loadBalancerIP=f"{subnet}.{POOL_LAST}"),
          service("foreign", "none", type="LoadBalancer", loadBalancerClass="example.org/other"))
    assert address_of(t, name_space, "chosen") == f"{subnet}.{POOL_LAST}"
    for name, number in (("first", POOL_FIRST), ("second", POOL_FIRST + 1)):
        apply(t, name_space, service(name, "none", type="LoadBalancer"))
        assert address_of(t, name_space, name) == f"{subnet}.{number}"
    apply(t, name_space, service("late", "none", type="LoadBalancer"))
    t.eventually("it is told why it waits", lambda: "has no free IPv4 address" in t.kubectl("describe", "service", "late", "-n", name_space).out)
    t.kubectl("patch", "service", "first", "-n", name_space, "-p", '{"spec":{"type":"ClusterIP"}}')
    assert address_of(t, name_space, "late") == f"{subnet}.{POOL_FIRST}"
    give_back(t, name_space)


def test_two_services_share_an_address(t):
    name_space, address = fresh_namespace(t), f"{t.cluster.lab.subnet}.{POOL_LAST}"
    for port in (80, 81):
        one = service(f"s{port}", f"s{port}", type="LoadBalancer", ports=[{"port": port, "targetPort": 8080}])
        one["metadata"]["annotations"] = {"metallb.io/allow-shared-ip": "both", "metallb.io/loadBalancerIPs": address}
        apply(t, name_space, one, server(f"s{port}", f"echo {port}"))
    t.eventually("each answers at its port", lambda: [page(address), page(address, port=81)] == ["80", "81"], 60)
    t.kubectl("delete", "service", "s80", "-n", name_space)
    t.eventually("the other keeps the address", lambda: [page(address), page(address, port=81)] == ["", "81"], 60)
    t.kubectl("label", "service", "s81", "-n", name_space, "service.kubernetes.io/headless=")
    t.eventually("the headless label takes its rules away", lambda: not page(address, port=81), 60)
    give_back(t, name_space)


def test_a_local_service_is_held_where_its_pod_is(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, service("who", "who", type="LoadBalancer", externalTrafficPolicy="Local"))
    address = address_of(t, name_space, "who")
    witness = watch_arp(t, address)
    for board in t.cluster.boards[1:]:
        apply(t, name_space, server("who", "echo $REMOTE_ADDR", nodeName=board.name))
        t.eventually("the pod sees the laptop's own address", lambda: f"{t.cluster.lab.subnet}.1" in page(address), 60)
        assert holder(t, witness) is board
        t.kubectl("delete", "pod", "who", "-n", name_space)
        t.eventually("nobody answers without a pod", lambda: witness.holder() is None)
    assert not witness.conflicts(), witness.conflicts()
    give_back(t, name_space)


def test_an_application_outlives_the_quorum(t):
    """The survivor did not hold the address. Its server then restarts, and its pods still find each other by name."""
    name_space, lab = fresh_namespace(t), t.cluster.lab
    start_shop(t, name_space)
    apply(t, name_space, service("web", "web", type="LoadBalancer"))
    address = address_of(t, name_space, "web")
    wait_everywhere(t, name_space, "web", "db")
    witness = watch_arp(t, address)
    first = holder(t, witness)
    survivor, second = (board for board in t.cluster.boards if board is not first)

    def is_served():
        ip("neigh", "flush", "dev", lab.tag)
        return page(address) == "stock"

    with Background([peer("kubectl-1.32"), "--kubeconfig", survivor.kubeconfig, "get", "--raw", "/api/v1/namespaces?watch=1"]) as watch:
        watch.wait_for_line("the first event", lambda line: "ADDED" in line)
        for board in (first, second):
            t.cluster.power_off(board)
        began = time.monotonic()
        t.eventually("the survivor serves", is_served, 60)
        print(f"         served again after {time.monotonic() - began:.1f} s")
        t.eventually("the watch ends", lambda: watch.child.poll() is not None)
    survivor.kill()
    survivor.start()
    t.eventually("its new server runs", lambda: survivor.get("/livez"))
    time.sleep(max(10, began + OUTAGE_SECONDS - time.monotonic()))
    served = [is_served() for _ in range(5)]
    for board in (first, second):
        t.cluster.power_on(board)
    t.cluster.wait_ready(60)
    assert all(served), served
    t.cluster.wait_balancer()
    wait_everywhere(t, name_space, "web", "db")
    t.eventually("one board has the address", lambda: sum(f" {address}/" in run(["ip", "-n", name, "address"]).out for name in lab.names) == 1, 60)
    t.eventually("the shop is served", is_served, 60)
    give_back(t, name_space)


def test_the_address_outlives_its_board(t):
    name_space = fresh_namespace(t)
    add_ipv6(t, name_space)
    start_shop(t, name_space)
    t.eventually("the range of IPv6 is used", lambda: apply(
        t, name_space, service("web", "web", type="LoadBalancer", ipFamilyPolicy="RequireDualStack")) or True)
    addresses = [address_of(t, name_space, "web"), f"{IPV6}101"]
    witness = watch_arp(t, addresses[0])
    visitors = [t.cleanups.enter_context(Visitor(address, "shop")) for address in addresses]

    def holders(address):
        """By their interfaces."""
        return [board for board, name in zip(t.cluster.boards, t.cluster.lab.names)
                if f" {address}/" in run(["ip", "-n", name, "address"]).out]

    for address in itertools.islice(itertools.cycle(addresses), FAILOVERS):
        wait_everywhere(t, name_space, "web", "db")
        now = time.monotonic()
        t.eventually("the shop is served", lambda: all(visitor.count_since(now) >= 10 for visitor in visitors), 60)
        board, = t.eventually("a board holds it", lambda: len(found := holders(address)) == 1 and found, 60)
        led = t.leader() == board.number
        gaps = lose_board(t, board, visitors, lambda: set(holders(address)) - {board})
        print(f"         {board.name} held {address}{' and led etcd' if led else ''}: longest gap {gaps[0]:.1f} s by IPv4, {gaps[1]:.1f} s by IPv6")
    assert not witness.conflicts(), witness.conflicts()
    assert address_of(t, name_space, "web") == addresses[0]
