"""tripod's own requests to a repository take the same proxy as those of restic, and trust the same CAs."""

import os
import ssl
import threading
from http.server import ThreadingHTTPServer
from urllib.parse import urlsplit

import claim_folders
import rest_mock
from certificate_builder import Builder, names
from harness import run
from managed_lab import Place
from tls_peers import OpenSsl, make_case
from tls_shapes import HOME, Shape, ca, line, spec

PLACE, CLUSTER, LONG = Place(1, ("restic",)), False, True
HOST = "nas.home.test"
DIRECT, CONFIGURED, INHERITED = 8000, 8001, 8002  # the ports of the server and of two proxies
CLEAN_ENVIRONMENT = {"PATH": "/bin"} | {name: "" for name in os.environ if name.upper().endswith("_PROXY") or name.startswith("SSL_CERT_")}


class Handler(rest_mock.Handler):
    """As a proxy it forwards nothing, and plays the server itself."""

    def do_CONNECT(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        with self.server.context.wrap_socket(self.connection.dup(), server_side=True) as session:
            Handler(session, self.client_address, self.server)
        self.close_connection = True

    def do_GET(self):
        client = "tripod" if self.headers["User-Agent"].startswith("tripod/") else "restic"
        self.server.seen.add((client, self.server.server_port))
        self.path = urlsplit(self.path).path
        super().do_GET()

    do_HEAD = do_POST = do_DELETE = do_GET


def serve(t):
    """Returns the set that gets each client with the port that it has used."""
    lab, store, seen = t.cluster, rest_mock.Store(), set()
    claim_folders.install_restic(lab)
    claim_folders.record_starts(lab)
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes")
    case = make_case(Builder(t.folder, "RSA-2048"), "home", Shape(line(ca(HOME), spec(names(f"DNS:{HOST}")))))
    for name, text in (("passphrase", claim_folders.PASSPHRASE), ("login", rest_mock.LOGIN), ("ca", case.trusted.read_text()),
                       ("etc/hosts", f"{lab.subnet}.1 {HOST}\n")):
        (lab.boards[0].root / name).write_text(text)
    store.add_quick_repository("/lab")
    store.files |= {f"/lab/data/{name}": data for name, data in claim_folders.unused_packs().items()}
    for port in (DIRECT, CONFIGURED, INHERITED):
        server = t.cleanups.enter_context(ThreadingHTTPServer((f"{lab.subnet}.1", port), Handler))
        server.context, server.store, server.seen = OpenSsl().context(ssl.PROTOCOL_TLS_SERVER, case.identity, None, "1.2"), store, seen
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        t.cleanups.callback(server.shutdown)
    return seen


def back_up(lab, scheme, outgoing, environment):
    job = lab.boards[0].backup_job(f"target = restic:rest:{scheme}://{HOST}:{DIRECT}/lab\npassphrase-file = /passphrase\n"
                                   f"rest-credentials-file = /login\nvolumes = false\nretention = 100\n[outgoing]\n{outgoing}")
    job[1:1] = ["--mount", "--mount-proc"]
    run([*job, "--force"], env=CLEAN_ENVIRONMENT | environment, timeout=lab.timeout)
    return claim_folders.take_starts(lab)


def test_packs_are_read_back_the_way_that_restic_has_sent_them(t):
    lab, seen, wrong = t.cluster, serve(t), []
    configured, inherited = f"proxy = http://{lab.subnet}.1:{CONFIGURED}", f"http://{lab.subnet}.1:{INHERITED}"
    back_up(lab, "http", "", {})
    for port, *case in ((INHERITED, "http", "", {"http_proxy": inherited}),
                        (INHERITED, "http", "no-proxy = home.test", {"HTTP_PROXY": inherited}),
                        (INHERITED, "http", "", {"HTTP_PROXY": inherited, "NO_PROXY": f".{HOST}"}),
                        (DIRECT, "http", configured, {"NO_PROXY": f"home.test:{DIRECT}"}),
                        (DIRECT, "http", f"{configured}\nno-proxy = .{HOST}", {}),
                        (DIRECT, "http", configured, {"HTTPS_PROXY": inherited}),
                        (CONFIGURED, "http", configured, {"HTTP_PROXY": inherited}),
                        (CONFIGURED, "https", configured, {"SSL_CERT_FILE": "/ca"}),
                        (INHERITED, "https", f"{configured}\nca-file = /ca", {"HTTPS_PROXY": inherited, "SSL_CERT_FILE": "/none"})):
        seen.clear()
        if back_up(lab, *case)["cat"] or seen != {("restic", port), ("tripod", port)}:
            wrong.append((case, set(seen)))
    assert not wrong, wrong
    public = lab.boards[0].root / "etc/ssl/certs/ca-certificates.crt"
    public.parent.mkdir(parents=True, exist_ok=True)
    (lab.boards[0].root / "ca").rename(public)
    assert not back_up(lab, "https", configured, {"SSL_CERT_FILE": "/none", "SSL_CERT_DIR": "/etc/ssl/certs"})["cat"]
