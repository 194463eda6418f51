"""Members of etcd in network namespaces of their own, on a bridge of their own, whose links can be cut one way: all made
and removed here. The bridge is in a new namespace, too, so no packet reaches the host. Wants root."""

import contextlib
import ctypes
import os
import random
import subprocess

from harness import Failure, tripod_cluster

NOWHERE = "02:00:00:00:00:fe"  # a hardware address nobody has
CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


def ip(*arguments, check=True):
    done = subprocess.run(["ip", *map(str, arguments)], capture_output=True, text=True)
    if check and done.returncode != 0:
        raise Failure(f"ip {' '.join(map(str, arguments))}: {done.stderr.strip()}")
    return done.returncode == 0


def why_not():
    """Why there can be no lab here, or nothing."""
    if os.geteuid() != 0:
        return "network namespaces want root"
    name = f"tripod-probe-{os.getpid()}"
    if not ip("netns", "add", name, check=False):
        return "this machine lets nobody make network namespaces"
    ip("netns", "del", name)
    return ""


@contextlib.contextmanager
def inside(namespace=None):
    """This thread, and what it starts, is in the network namespace of that file. None: in a new one."""
    with open("/proc/thread-self/ns/net") as before, open(namespace or os.devnull) as wanted:
        if LIBC.setns(wanted.fileno(), CLONE_NEWNET) if namespace else LIBC.unshare(CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), f"entering the network namespace {namespace or ''}")
        try:
            yield
        finally:
            LIBC.setns(before.fileno(), CLONE_NEWNET)


class OwnLoopback:
    """The PLACE of a file that adds addresses to `lo`: a namespace of its own, if why_not() allows one. `peers`: all that it needs."""

    def __init__(self, count, peers):
        self.count, self.peers = count, peers

    def why_not(self):
        return ""

    @contextlib.contextmanager
    def cluster(self, folder, preset, overrides):
        for name in self.peers:
            tripod_cluster.peer(name)
        with contextlib.ExitStack() as stack:
            if not why_not():
                stack.enter_context(inside())
                ip("link", "set", "lo", "up")
            prefix = tripod_cluster.free_subnet()
            yield tripod_cluster.Cluster(folder, [f"{prefix}{11 + n}" for n in range(self.count)], preset, overrides)

    def bring_up(self, _cluster):
        pass


class Lab:
    """`count` namespaces at .21, .22, ... of a free subnet; this thread is on the bridge, too, at .1, and until the lab ends it
    reaches nothing else: neither the host's loopback nor what tools/peers fetches."""

    def __init__(self, count):
        self.tag = f"tp{os.getpid() % 100000}"
        self.subnet = f"10.{random.randrange(200, 244)}.{random.randrange(1, 250)}"  # pods have 10.244
        self.addresses = [f"{self.subnet}.{20 + n}" for n in range(1, count + 1)]
        self.macs = [f"02:00:00:00:01:{n:02x}" for n in range(1, count + 1)]
        self.names = [f"{self.tag}-{n}" for n in range(1, count + 1)]

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.enter_context(inside())
            stack.callback(self.remove_boards)
            ip("link", "set", "lo", "up")
            # Without an address of its own, the bridge takes a port's, and changes it when a test unplugs that port.
            ip("link", "add", self.tag, "address", "02:00:00:00:01:00", "type", "bridge")
            ip("address", "add", f"{self.subnet}.1/24", "dev", self.tag)
            ip("link", "set", self.tag, "up")
            for name, address, mac in zip(self.names, self.addresses, self.macs):
                ip("netns", "add", name)
                ip("link", "add", f"{name}o", "type", "veth", "peer", "name", "eth0", "netns", name)
                ip("link", "set", f"{name}o", "master", self.tag, "up")
                ip("-n", name, "link", "set", "eth0", "address", mac, "up")
                ip("-n", name, "link", "set", "lo", "up")
                ip("-n", name, "address", "add", f"{address}/24", "dev", "eth0")
            self.heal()
            self.cleanups = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanups.close()

    def remove_boards(self):
        for name in self.names:
            ip("netns", "del", name, check=False)

    def launcher(self, node):
        return ["ip", "netns", "exec", self.names[node]]

    def cut(self, source, target):
        """Packets from one to the other are lost on the way, silently; the other direction works."""
        self.neighbour(source, target, NOWHERE)

    def neighbour(self, source, target, mac):
        ip("-n", self.names[source], "neigh", "replace", self.addresses[target], "lladdr", mac, "dev", "eth0", "nud",
           "permanent")

    def isolate(self, node):
        for other in range(len(self.names)):
            if other != node:
                self.cut(node, other)
                self.cut(other, node)

    def heal(self):
        for source in range(len(self.names)):
            for target in range(len(self.names)):
                if source != target:
                    self.neighbour(source, target, self.macs[target])

    def degrade(self, node):
        """A bad link: late and lossy where the kernel can, else a thin one. Says which, or nothing."""
        for what, discipline in (("late and lossy", ["netem", "delay", "40ms", "20ms", "loss", "5%"]),
                                 ("thin", ["tbf", "rate", "400kbit", "burst", "8kb", "latency", "200ms"])):
            if self.tc("replace", node, *discipline):
                return what
        return ""

    def mend(self, node):
        self.tc("del", node)

    def tc(self, verb, node, *discipline):
        return subprocess.run(["ip", "netns", "exec", self.names[node], "tc", "qdisc", verb, "dev", "eth0", "root", *discipline],
                              capture_output=True).returncode == 0


def members(lab, folder, preset, settings):
    """A cluster of which only the three members-only boards are started, each in its namespace."""
    boards = [f"{lab.subnet}.{10 + n}" for n in (1, 2, 3)]
    cluster = tripod_cluster.Cluster(folder, boards, preset, topology="external-tripod")
    cluster.prepare()
    for node, store in enumerate(cluster.stores):
        if store.address != lab.addresses[node]:
            raise Failure(f"{store.name} is at {store.address}, its namespace at {lab.addresses[node]}")
        store.config.write_text(tripod_cluster.render_ini(store.config.read_text(), {
            ("metrics", "listen"): f"127.0.0.1:{tripod_cluster.METRICS_PORT}", **settings}))
        store.launcher = lab.launcher(node)
    return cluster
