"""Keeps notes in SQLite on port 8080, and denies recipes with more than 12 eggs on port 8443."""

import http.server
import json
import os
import signal
import socketserver
import sqlite3
import ssl
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, document):
        text = json.dumps(document).encode()
        self.send_response(200)
        self.send_header("Content-Length", len(text))
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(text)

    def body(self):
        return self.rfile.read(int(self.headers["Content-Length"])).decode()

    def do_GET(self):
        self.answer({"edition": os.environ["EDITION"], "integrity": database.execute("pragma integrity_check").fetchone()[0],
                     "notes": [text for text, in database.execute("select text from notes")]})

    def do_PUT(self):
        database.execute("insert into notes values (?)", [self.body()])
        self.answer({})

    def do_POST(self):
        review = json.loads(self.body())
        request = review.pop("request")
        verdict = {"uid": request["uid"], "allowed": request["object"]["spec"]["eggs"] <= 12, "status": {"message": "too many eggs"}}
        self.answer(review | {"response": verdict})


class Server(socketserver.TCPServer):
    allow_reuse_address = True


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # this leaves commits in the write-ahead log
database = sqlite3.connect("/data/notes.db", isolation_level=None)
database.executescript("pragma journal_mode=wal; create table if not exists notes (text)")
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("/app/tls.crt", "/app/tls.key")
webhook = Server(("", 8443), Handler)
webhook.socket = tls.wrap_socket(webhook.socket, server_side=True)
threading.Thread(target=webhook.serve_forever).start()
Server(("", 8080), Handler).serve_forever()
