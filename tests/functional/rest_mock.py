"""A server of restic's REST protocol, version 2, that keeps its files in memory. `Store.modes` makes it misbehave."""

import base64
import contextlib
import http.server
import json
import re
import threading

PORT, LOGIN = 8000, "lab:pass word"


class Store:
    """Modes: "flips", "truncates" and "forgets" act on large packs that are uploaded; "stalls" holds them; "append-only" deletes only locks."""

    def __init__(self):
        self.files, self.modes, self.received, self.stalled = {}, set(), 0, threading.Event()

    def save(self, path, body):
        self.received += len(body)
        if "/data/" in path and len(body) > 500_000:
            while "stalls" in self.modes:
                self.stalled.set()
                threading.Event().wait(0.1)
            if "flips" in self.modes:
                body = body[:1000] + bytes([body[1000] ^ 1]) + body[1001:]
            if "truncates" in self.modes:
                body = body[:-1000]
            if "forgets" in self.modes:
                return
        self.files[path] = body

    def answer(self, method, path, body, wanted):
        if method == "POST":
            if not path.endswith("/"):
                self.save(path, body)
            return 200, b""
        if path.endswith("/"):
            listed = [{"name": name.removeprefix(path), "size": len(data)} for name, data in list(self.files.items()) if name.startswith(path)]
            return 200, json.dumps(listed).encode()
        if path not in self.files:
            return 404, b""
        if method == "DELETE":
            if "append-only" in self.modes and "/locks/" not in path:
                return 403, b""
            del self.files[path]
            return 200, b""
        if span := re.fullmatch(r"bytes=(\d+)-(\d*)", wanted):
            return 206, self.files[path][int(span[1]):int(span[2]) + 1 if span[2] else None]
        return 200, self.files[path]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        if len(body) < size:
            return
        if self.headers["Authorization"] == "Basic " + base64.b64encode(LOGIN.encode()).decode():
            status, reply = self.server.store.answer(self.command, self.path.partition("?")[0], body, self.headers.get("Range", ""))
        else:
            status, reply = 401, b""
        self.send_response(status)
        self.send_header("Content-Type", "application/vnd.x.restic.rest.v2")
        self.send_header("Content-Length", len(reply))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(reply)

    do_HEAD = do_POST = do_DELETE = do_GET

    def handle(self):
        with contextlib.suppress(OSError):  # boards are killed
            super().handle()

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def serving(address, store):
    with http.server.ThreadingHTTPServer((address, PORT), Handler) as server:
        server.store = store
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield store
        finally:
            server.shutdown()
