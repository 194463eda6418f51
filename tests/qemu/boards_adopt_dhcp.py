"""`tripod adopt` keeps the time server that a blank card got from a router without internet."""

import contextlib
import socket
import threading

from boards_dhcp import ACK, DISCOVER, OFFER
from emulated_boards import Options
from managed_cards import Cards

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 900
OPTIONS = Options(boards=("qemu-q35",), memory_mib=512, firmware=True)
SUBNET_MASK, ROUTER, NAME_SERVER, TIME_SERVER, MESSAGE_TYPE, SERVER_ID = 1, 3, 6, 42, 53, 54


def serve_dhcp(server, own, offered):
    with contextlib.suppress(OSError):
        while True:
            request = server.recv(1500)
            options = [MESSAGE_TYPE, 1, OFFER if request[242] == DISCOVER else ACK, SUBNET_MASK, 4, 255, 255, 255, 0]
            for code in (SERVER_ID, ROUTER, NAME_SERVER, TIME_SERVER):
                options += [code, 4, *own]
            server.sendto(b"\2" + request[1:16] + offered + request[20:240] + bytes([*options, 255]), ("255.255.255.255", 68))


def test_the_time_server_of_the_lease_is_kept(t):
    lab = Cards(t)
    t.cluster.cleanups.push(lab.stack)
    t.cluster.host.stop()  # it is a DHCP server, too
    router = f"{lab.subnet}.1"
    server = lab.stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    server.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lan")
    server.bind(("", 67))
    threading.Thread(target=serve_dhcp, args=(server, socket.inet_aton(router), socket.inet_aton(f"{lab.subnet}.50")), daemon=True).start()
    lab.insert_blank(1)
    lab.until("it has its lease", lambda: lab.wait_discovered(1)[0]["address"] == f"{lab.subnet}.50")
    lab.tripod("adopt", "--dir", lab.home, "--address", f"{lab.address(1)}/24", "--no-pods", "--yes")
    assert f"ntp-servers = {router}" in (lab.home / "board-1/tripod.ini").read_text()
    lab.until("the adopted board takes its time from the router", lambda: f"server={router}" in lab.tripod("logs", "board-1").out)
