"""Boards without AES instructions use ChaCha20 on every port and as clients. The tests build on each other."""

import contextlib
import functools
import json
import socket
import ssl
import threading
import urllib.error
from collections.abc import Callable
from http.server import ThreadingHTTPServer

import browser
import s3_mock
from certificate_builder import Builder, names
from console_client import PORT as CONSOLE_PORT, Console
from harness import Harness, peer, run
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Machines, Place
from tls_capture import CLIENT_HELLO, SERVER_HELLO, Capture
from tls_peers import make_case
from tls_shapes import Shape, ca, line, spec

PLACE, CLUSTER = Place(4, ("chromedriver", "crun")), False
WITHOUT_AES = {"NETTLE_FAT_OVERRIDE": "none"}
PLAIN_PORTS = {10053, 10249}  # DNS, and metrics on loopback
PEER_PORT = 2380
MEMBER_PORTS = {2379, PEER_PORT, 2381, 6443, 6444, 6445, CONSOLE_PORT, 10250}
CURL = ["curl", "--silent", "--insecure", "--noproxy", "*", "--max-time", "10"]
CURL_VARIANTS = [([], "ChaCha20"), (["--tls-max", "1.2"], "ChaCha20"),
                 (["--tls13-ciphers", "TLS_AES_128_GCM_SHA256"], "AES"), (["--tls-max", "1.2", "--ciphers", "AESGCM"], "AES")]


def is_plain_http(host: str, port: int) -> bool:
    """The redirect to the console has no fixed port. It answers the beginning of a TLS record in HTTP."""
    with socket.create_connection((host, port), 10) as connection, contextlib.suppress(ConnectionResetError):
        connection.sendall(b"\x16\x03\x01\x00\x04\x01\x00\x00\x00")
        return connection.recv(5) == b"HTTP/"
    return False


def listening_ports(lab: Machines, number: int) -> set[int]:
    listeners = run([*lab.network.launcher(number - 1), "ss", "--no-header", "--listening", "--tcp", "--numeric"]).out.splitlines()
    return {int(each.split()[3].rpartition(":")[2]) for each in listeners}


def check_port(lab: Machines, page: browser.Page, host: str, port: int) -> None:
    url = f"https://{host}:{port}"
    name = "etcd-client" if port in (2379, 2381) else "admin"
    certificate, key = lab.pki / f"{name}.crt", lab.pki / f"{name}.key"
    identity = ["--cert", certificate, "--key", key] if lab.pki.exists() else []

    def expect(cipher: str, client: str, connect: Callable[[], object]) -> None:
        with Capture(lab.network) as capture:
            connect()
            seen = {each.cipher for each in capture.take()
                    if (each.kind, each.client, each.server, each.port) == (SERVER_HELLO, f"{lab.subnet}.1", host, port)}
        assert seen == {cipher}, f"{client} got {seen} from {url}"

    def browse() -> None:
        with contextlib.suppress(urllib.error.HTTPError):  # it does not trust the board, which it learns after the ServerHello
            page.open(url)

    if port == PEER_PORT:  # it has no HTTP, and sends no ServerHello to a client that asks for HTTP by ALPN
        for flags, cipher in CURL_VARIANTS:
            expect(cipher, f"curl {flags}", functools.partial(run, [*CURL, "--no-alpn", *flags, url], check=False))
        return
    # The exit code of kubectl says nothing here: most ports have no such path.
    expect("ChaCha20", "kubectl", lambda: run([peer("kubectl-1.32"), "--kubeconfig=/dev/null", f"--server={url}", "--insecure-skip-tls-verify",
                                               "--token=none", "--request-timeout=10s", "get", "--raw=/livez"], check=False))
    for flags, cipher in CURL_VARIANTS:
        expect(cipher, f"curl {flags}", functools.partial(run, [*CURL, *identity, *flags, f"{url}/livez"]))
    expect("ChaCha20", "Chromium", browse)


def check_board(lab: Machines, number: int, known_ports: set[int]) -> None:
    lab.until(f"board {number} listens on {known_ports}", lambda: listening_ports(lab, number) >= known_ports)
    with browser.open_page("about:blank") as page:
        for port in sorted(listening_ports(lab, number) - PLAIN_PORTS):
            if port in known_ports or not is_plain_http(lab.address(number), port):
                check_port(lab, page, lab.address(number), port)


class OutsideServer(s3_mock.Handler):
    """It notes the cipher by the first part of the path, and serves only S3."""

    def do_GET(self) -> None:
        self.server.seen.add((self.path.partition("?")[0].split("/")[1], self.connection.cipher()[0]))
        if self.path.startswith("/bucket"):
            return super().do_GET()
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_error(404)

    do_PUT = do_POST = do_DELETE = do_HEAD = do_GET

    def log_message(self, *_: object) -> None:
        pass


def start_outside_server(t: Harness) -> list[str]:
    """Returns the settings that make the boards call it."""
    lab, host = t.cluster, f"{t.cluster.subnet}.1"
    case = make_case(Builder(t.folder, "RSA-2048"), "outside", Shape(line(ca(), spec(names(f"IP:{host}")))))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(case.identity)
    context.options &= ~ssl.OP_CIPHER_SERVER_PREFERENCE
    server = lab.outside = ThreadingHTTPServer((host, 0), OutsideServer)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.seen, server.store, server.trusted = set(), s3_mock.Store(), case.trusted
    url = server.url = f"https://{host}:{server.server_port}"
    threading.Thread(target=server.serve_forever, daemon=True).start()
    lab.on_destroy += [server.shutdown, server.server_close]
    return [f"outgoing.ca-file=@{case.trusted}", f"alerts.webhook={url}/alerts",
            f"apiserver.oidc-issuer-url={url}/oidc", "apiserver.oidc-client-id=kubernetes",
            "backup.target=s3://bucket/lab", f"backup.s3-endpoint={url}", f"backup.s3-credentials-file=@{t.write('key', s3_mock.CREDENTIALS)}",
            f"backup.passphrase-file=@{t.write('passphrase', 'correct horse battery staple')}"]


def test_the_ports_of_a_blank_board(t: Harness) -> None:
    lab = t.cluster
    allow_kubelets(lab)
    for board in lab.boards:
        board.launcher = ["env", *(f"{name}={value}" for name, value in WITHOUT_AES.items())]
    lab.insert_blank(1, 2, 3, 4)
    lab.wait_discovered(4)
    lab.until("the set-up page is there", lambda: Console(lab, lab.address(1)).get("info"))
    check_board(lab, 1, {6445, CONSOLE_PORT})


def test_boards_and_the_command_line_among_themselves(t: Harness) -> None:
    lab = t.cluster
    with Capture(lab.network) as capture:
        lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--workers=1", "--yes", f"kubelet.cgroup-root={cgroup_root()}",
                   "etcd.listen-metrics-urls=https://0.0.0.0:2381", *start_outside_server(t), env=WITHOUT_AES)
        lab.tripod("console", "enable", env=WITHOUT_AES)
        hellos = capture.take()
        lab.until("the API server reaches the worker's kubelet",
                  lambda: lab.kubectl(f"--server=https://{lab.address(1)}:6444", "get", "--raw=/api/v1/nodes/board-4/proxy/healthz"))
        hellos |= {each for each in capture.take() if each.client != f"{lab.subnet}.1"}
    assert not (others := [each for each in hellos if each.cipher != "ChaCha20"]), others
    for kind in (CLIENT_HELLO, SERVER_HELLO):
        assert (ports := {each.port for each in hellos if each.kind == kind}) >= {PEER_PORT, 6443, 6444, 6445, 10250}, ports


def test_the_ports_of_a_member_and_of_a_worker(t: Harness) -> None:
    check_board(t.cluster, 1, MEMBER_PORTS)
    check_board(t.cluster, 4, {6445, 10250})


def test_clients_of_outside_servers(t: Harness) -> None:
    lab, server = t.cluster, t.cluster.outside
    lab.tripod("alerts", "test", check=False)
    lab.tripod("backup", "--now")
    lab.tripod("image", "pull", "--dir", t.folder / "images", server.url.removeprefix("https://") + "/app:1",
               env=WITHOUT_AES | {"SSL_CERT_FILE": str(server.trusted)}, check=False)
    hook = {"name": "hook.home.test", "clientConfig": {"url": f"{server.url}/admission"}, "sideEffects": "None", "failurePolicy": "Ignore",
            "admissionReviewVersions": ["v1"], "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["secrets"]}]}
    lab.kubectl("create", "--validate=false", "-f-", stdin=json.dumps({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "a"}, "webhooks": [hook]}))
    lab.until("the webhook is asked",
              lambda: lab.kubectl("create", "secret", "generic", "a", "--dry-run=server") and "admission" in dict(server.seen))
    assert server.seen == {(path, "TLS_CHACHA20_POLY1305_SHA256") for path in ("admission", "alerts", "bucket", "oidc", "v2")}, server.seen
