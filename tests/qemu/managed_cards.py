"""A lab of managed_lab.py whose boards are emulated and start from the generic image. This process is a laptop on their segment, in a
network namespace without a route out. It is their time server, too."""

import contextlib
import json
import socket
import struct
import threading
import time

import image_command
import pod_lab
from cluster_checks import cut_power
from emulated_boards import PATIENT, SEGMENT
from harness import Skip, peer, run
from managed_lab import Operator
from netlab import ip, why_not
from segment import NTP_PORT, SECONDS_1900_TO_1970

IMAGE = "drills.test/busybox:1"


def plug_in_laptop(cluster):
    """This network namespace gets the interface `lan` on the boards' switch."""
    ip("tuntap", "add", "lan", "mode", "tap")
    ip("link", "set", "lan", "up")
    cluster.stranger.command = [
        "tap,id=host,ifname=lan,script=no,downscript=no" if word.startswith("user,") else word
        for word in cluster.user_network(1, cluster.free_plug, cluster.stranger.marker, "")]
    cluster.stranger.start()


class Cards(Operator):
    timeout, trial, cut_off = 420, "20s", "board.interface=eth7"

    def __init__(self, t):
        if reason := why_not():
            raise Skip(reason)
        super().__init__(t.folder, SEGMENT[:-1], 11)
        self.t, self.cluster, self.clock_offset = t, t.cluster, 0
        self.pki = t.cluster.pki = self.home / "pki"
        self.image = t.folder / "generic.img"
        image_command.write_generic(t.cluster.boards[0].row.name, self.image, compress=False)
        peer("kubectl-1.32")
        busybox = pod_lab.busybox_image()
        self.stack = contextlib.ExitStack()
        self.stack.enter_context(pod_lab.inside())
        self.connect()
        self.stack.enter_context(pod_lab.Registry(busybox))  # the boards see this loopback as SEGMENT2
        self.settings = [f"registries.mirrors=drills.test=http://{SEGMENT}2:{pod_lab.REGISTRY_PORT}",
                         *(f"{section}.{key}={value}" for (section, key), value in PATIENT.items())]

    def connect(self):
        cluster = self.cluster
        cluster.folder.mkdir()
        ip("link", "set", "lo", "up")
        cluster.start_network()
        plug_in_laptop(cluster)
        self.change_subnet(self.subnet)
        server = self.stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        server.bind(("", NTP_PORT))
        threading.Thread(target=self.tell_time, args=(server,), daemon=True).start()

    def tell_time(self, server):
        with contextlib.suppress(OSError):
            while True:
                request, sender = server.recvfrom(48)
                stamp = struct.pack(">Q", int((time.time() + self.clock_offset + SECONDS_1900_TO_1970) * 2**32) % 2**64)
                server.sendto(bytes([4 << 3 | 4, 2]) + bytes(14) + stamp + request[40:48] + stamp + stamp, sender)

    def change_subnet(self, subnet):
        self.subnet, self.network_flags = subnet, ("--gateway", f"{subnet}.2", "--ntp-servers", f"{subnet}.1")
        ip("-4", "address", "flush", "dev", "lan")
        ip("address", "add", f"{subnet}.1/24", "dev", "lan")

    def machines(self, numbers):
        """Which emulator has become which board depends on the order of their leases."""
        every = range(1, len(self.cluster.boards) + 1)
        named = {n: board for n in every for board in self.cluster.boards
                 if board.console_text().rpartition("\nname      ")[2].startswith(f"board-{n}")}
        others = [board for board in self.cluster.boards if board not in named.values()]
        named |= zip([n for n in every if n not in named], others)
        return [named[number] for number in numbers]

    def cut_power(self, *numbers):
        cut_power(self.t, [board for board in self.machines(numbers) if board.pid()])

    def power_on(self, *numbers):
        for board in self.machines(numbers):
            board.start()

    def insert_blank(self, *numbers):
        self.cut_power(*numbers)
        for board in self.machines(numbers):
            board.disk.stop()
            run(["cp", "--sparse=always", self.image, board.disk_file])
            run(["truncate", "--size=+512M", board.disk_file])
            board.start()

    def fill_disk(self, number):
        script = "fallocate -l $(($(stat -fc '%a * %S' /srv) - 1000000)) /srv/fill; cat /dev/zero >> /srv/fill"
        self.kubectl("create", "--validate=false", "-f-", stdin=json.dumps(pod_lab.pod(
            "fill", script, container={"image": IMAGE, "volumeMounts": [{"name": "srv", "mountPath": "/srv"}]}, restartPolicy="Never",
            nodeName=f"board-{number}", volumes=[{"name": "srv", "hostPath": {"path": "/srv", "type": "DirectoryOrCreate"}}])))
