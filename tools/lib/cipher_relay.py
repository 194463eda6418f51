"""A TCP relay that notes which cipher each TLS 1.3 connection agrees on. Clients such as kubectl do not tell."""

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Iterator

CIPHERS = {"1301": "AES-128", "1302": "AES-256", "1303": "ChaCha20"}
SESSION_ID_OFFSET = 43  # in a record with a ServerHello; the cipher suite follows the session id (RFC 8446, 4.1.3)


def cipher_of(server_hello: bytes) -> str:
    start = SESSION_ID_OFFSET + 1 + server_hello[SESSION_ID_OFFSET]
    suite = server_hello[start:start + 2].hex()
    return CIPHERS.get(suite, f"suite {suite}")


def forward(client: socket.socket, server: socket.socket, ciphers: set[str]) -> None:
    other, is_first = {client: server, server: client}, True
    for each in other:
        each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    while True:
        for source in select.select(other, [], [])[0]:
            if not (data := source.recv(1 << 18)):
                return
            if source is server and is_first:
                is_first = False
                ciphers.add(cipher_of(data))
            other[source].sendall(data)


@contextlib.contextmanager
def relay(address: str, port: int) -> Iterator[tuple[str, set[str]]]:
    """Yields its own host:port and the ciphers so far. It has the server's address, so that the certificate fits."""
    ciphers: set[str] = set()

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(ConnectionError), socket.create_connection((address, port)) as server:
                forward(self.request, server, ciphers)

    with socketserver.ThreadingTCPServer((address, 0), Handler) as listener:
        threading.Thread(target=listener.serve_forever, args=(0.05,)).start()
        try:
            yield f"{address}:{listener.server_address[1]}", ciphers
        finally:
            listener.shutdown()
