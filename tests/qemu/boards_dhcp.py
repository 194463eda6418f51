"""A board meets a DHCP server that first offers an address in use, and that names a route but no time server."""

import socket
import struct

import segment
import single_board
from emulated_boards import SEGMENT

CLUSTER = False
ON_REQUEST = True
OPTIONS = single_board.options("qemu-q35", {("board", "address"): "dhcp", ("board", "gateway"): None})
DISCOVER, OFFER, REQUEST, DECLINE, ACK = range(1, 6)


class Router(segment.TimeServer):
    """Offers its own address until that is declined."""

    def __init__(self, path):
        super().__init__(path)
        self.offset, self.declined = 0, False

    def take(self, frame):
        if frame[12:14] != segment.IPV4.to_bytes(2) or frame[36:38] != (67).to_bytes(2):
            return super().take(frame)
        request, own = frame[42:], socket.inet_aton(self.ip)
        if request[242] == DECLINE:
            self.declined = bytes([50, 4]) + own in request[240:]
            return
        address = socket.inet_aton(f"{SEGMENT}11") if self.declined else own
        options = [53, 1, OFFER if request[242] == DISCOVER else ACK, 54, 4, *own, 1, 4, 255, 255, 255, 0,
                   121, 13, 24, 192, 0, 2, *own, 0, *own, 255]
        reply = b"\2" + request[1:16] + address + request[20:240] + bytes(options)
        headers = struct.pack(">BBHIBBH4s4sHHHH", 0x45, 0, 28 + len(reply), 0, 64, segment.UDP, 0, own, address, 67, 68, 8 + len(reply), 0)
        self.send(frame[6:12], segment.IPV4, headers + reply)


def test_it_declines_takes_the_routes_and_finds_the_default_time_server(t):
    t.cluster.prepare()
    t.cluster.start_network()
    t.cluster.host.stop()  # it is a DHCP server, too
    router, board = Router(t.cluster.free_plug), t.cluster.board(1)
    router.start()
    t.cleanups.callback(router.stop)
    board.start()
    for text in (f"address={SEGMENT}11/24", "route from DHCP to=192.0.2.0/24", f"gateway={router.ip}", f"clock compared server={router.ip}"):
        single_board.wait_console(t, text)
    assert router.declined and f"address={router.ip}/24" not in board.console_text()
