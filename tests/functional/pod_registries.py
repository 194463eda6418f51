"""Section [registries], and registries that throttle, redirect and ask for tokens. All servers are this test's own."""

import base64
import collections
import contextlib
import http.server
import json
import select
import socket
import ssl
import threading
import urllib.parse

import image_files
from harness import run
from netlab import ip
from pod_features import PATIENCE as TIMEOUT, events
from pod_lab import apply, busybox_image, fresh_namespace, pod
from pod_volumes import run_pod
from small_machine import SmallBoards

HOST = "192.0.2.5"  # on loopback of the test's network namespace
PLAIN, SECURE, PROXY, OTHER = 5001, 5443, 3128, 5002
PASSWORD = "Basic " + base64.b64encode(b"me:s@cret").decode()
Request = collections.namedtuple("Request", "port method path headers")
requests = []


class Handler(http.server.BaseHTTPRequestHandler):
    """A registry with one image, whose behaviour depends on the repository. It answers as a proxy, too."""
    protocol_version = "HTTP/1.1"

    def answer(self, code, body=b"", **headers):
        self.send_response(code)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def do_GET(self):
        port, path, image = self.server.server_port, urllib.parse.urlsplit(self.path).path, self.server.image
        is_first = not any(each.path == self.path for each in requests)
        requests.append(Request(port, self.command, self.path, self.headers))
        if port == PROXY and self.headers["Proxy-Authorization"] != PASSWORD:
            return self.answer(407)
        if self.command == "CONNECT":
            return self.tunnel() if self.path == "far.test:443" else self.answer(403)
        if path == "/token":
            return self.answer(200, b'{"token":"t"}')
        if "/moved/" in path and port == PLAIN:
            return self.answer(307, Location=f"http://{HOST}:{OTHER}{path}")
        if port == OTHER and self.headers["Authorization"] != "Bearer t":
            return self.answer(401, WWW_Authenticate=f'Bearer realm="http://{HOST}:{OTHER}/token"')
        if "/private/" in path and self.headers["Authorization"] != PASSWORD:
            return self.answer(401, WWW_Authenticate='Basic realm="home"')
        if "/exhausted/" in path or ("/throttled/manifests" in path and is_first):
            return self.answer(429, Retry_After=1 if "/throttled/" in path else 3600)
        if "/manifests/" in path:
            return self.answer(200, image.manifest, Docker_Content_Digest=image.digest)
        return self.answer(200, next(blob for blob in image.blobs() if path.endswith(image_files.digest_of(blob))))

    do_HEAD = do_CONNECT = do_GET

    def tunnel(self):
        self.close_connection = True
        with socket.create_connection((HOST, SECURE)) as server, contextlib.suppress(ConnectionError):
            self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
            other = {server: self.connection, self.connection: server}
            while data := (source := select.select(other, [], [])[0][0]).recv(65536):
                other[source].sendall(data)

    def log_message(self, *_):
        pass


def make_authority(folder, names):
    """Writes registry-ca.crt; returns a server's TLS context for `names`, which are as openssl's subjectAltName wants them."""
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    run([*new, "-subj", "/CN=home", "-keyout", folder / "registry-ca.key", "-out", folder / "registry-ca.crt"])
    run([*new, "-subj", "/CN=registry", "-keyout", folder / "registry.key", "-out", folder / "registry.crt", "-addext", f"subjectAltName={names}",
         "-CA", folder / "registry-ca.crt", "-CAkey", folder / "registry-ca.key"])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "registry.crt", folder / "registry.key")
    return context


def serve(stack, address, image, context=None):
    server = stack.enter_context(http.server.ThreadingHTTPServer(address, Handler))
    server.image = image
    if context:
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    stack.callback(server.shutdown)
    return server.server_port


class BoardWithRegistries(SmallBoards):
    @contextlib.contextmanager
    def cluster(self, folder, preset, overrides):
        context = make_authority(folder.parent, f"IP:{HOST},DNS:far.test")
        (folder.parent / "auth.json").write_text(json.dumps({"auths": {f"{HOST}:{PLAIN}": {"auth": PASSWORD.split()[1]}}}))
        settings = {"mirrors": f"hub.test=http://{HOST}:{PLAIN}/v2/cache", "plain-http": f"{HOST}:{PLAIN}, plain.test",
                    "ca-file": folder.parent / "registry-ca.crt", "auth-file": folder.parent / "auth.json",
                    "proxy": f"http://me:s%40cret@{HOST}:{PROXY}", "no-proxy": ".home, 192.0.2.0/24"}
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(super().cluster(folder, preset, {("registries", key): value for key, value in settings.items()}))
            ip("address", "add", f"{HOST}/32", "dev", "lo")
            for port in (PLAIN, SECURE, PROXY, OTHER):
                serve(stack, (HOST, port), busybox_image(), context if port == SECURE else None)
            yield cluster


PLACE = BoardWithRegistries(1)


def pull(t, image):
    """The requests that it took."""
    requests.clear()
    name_space = fresh_namespace(t)
    run_pod(t, name_space, pod("p", "true", restartPolicy="Never", container={"image": f"{image}:1", "imagePullPolicy": "Always"}))
    assert "Failed to pull" not in events(t, name_space, "p"), events(t, name_space, "p")
    return list(requests)


def expect_failure(t, image, text):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("p", "true", container={"image": f"{image}:1"}))
    t.eventually(f"it says `{text}`", lambda: text in events(t, name_space, "p"), TIMEOUT)
    t.kubectl("delete", "pod", "p", "-n", name_space)


def test_plain_http_a_private_authority_and_a_proxy(t):
    for image, ports in ((f"{HOST}:{PLAIN}/private", {PLAIN}), (f"{HOST}:{SECURE}/web", {SECURE}), ("far.test/web", {PROXY, SECURE}),
                         ("plain.test/web", {PROXY})):
        seen = pull(t, image)
        assert {each.port for each in seen} == ports and all(("Proxy-Authorization" in each.headers) == (each.port == PROXY) for each in seen)
    expect_failure(t, "denied.test/web", "the proxy answers HTTP/1.1 403")


def test_a_mirror_is_asked_with_its_own_credentials(t):
    assert pull(t, "hub.test/private")[0].path == "/v2/cache/private/manifests/1?ns=hub.test"


def test_an_unchanged_tag_costs_one_head_request(t):
    pull(t, f"{HOST}:{PLAIN}/web")
    assert [each.method for each in pull(t, f"{HOST}:{PLAIN}/web")] == ["HEAD"]


def test_a_short_retry_after_is_waited_for_and_a_long_one_is_reported(t):
    assert sum("/manifests/" in each.path for each in pull(t, f"{HOST}:{PLAIN}/throttled")) == 2
    expect_failure(t, f"{HOST}:{PLAIN}/exhausted", "too many requests")


def test_the_target_of_a_redirect_gets_a_token_and_no_password(t):
    seen = pull(t, f"{HOST}:{PLAIN}/moved")
    assert {(each.headers["Authorization"], each.headers["User-Agent"]) for each in seen} == {(None, "tripod"), ("Bearer t", "tripod")}


def test_wrong_settings_are_explained(t):
    config = t.cluster.board(1).config
    for setting, text in (("registries.mirrors=http://nas:5000", "expected REGISTRY=URL"), ("registries.proxy=nas:3128", "expected http://"),
                          ("registries.plain-http=http://nas:5000", "as images name it"), (f"registries.ca-file={config}", "ca-file"),
                          (f"registries.auth-file={config}", "auth-file"), ("kubelet.allowed-unsafe-sysctls=vm.*", "begins with one of")):
        done = run([t.cluster.binary, "check-config", config, f"--{setting}"], check=False)
        assert done.code != 0 and text in done.out + done.err, (setting, done)
