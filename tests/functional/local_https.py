"""Certificates of local hosts, served by conda-forge's Traefik as a plain process, and judged by curl, Chromium and Firefox."""

import base64
import contextlib
import http.server
import json
import ssl
import threading
import urllib.error
from pathlib import Path

import browser
from harness import Background, peer, run
from local_ca import problems
from managed_lab import Machines, Place
from netlab import ip

PLACE, CLUSTER, ON_REQUEST = Place(1, ("traefik", "chromedriver", "geckodriver", "firefox", "certutil")), False, True
PUBLIC_ADDRESS = "203.0.113.7"  # on the loopback interface of the lab's namespace


class Notes(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\nContent-Length: 8\r\n\r\nmy notes")


def serve(lab: Machines, address: str, pair: tuple[Path, Path] | None = None) -> int:
    server = http.server.ThreadingHTTPServer((address, 0), Notes)
    server.handle_error = lambda *_: None  # browsers break off the handshakes that they refuse
    if pair:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*pair)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    lab.on_destroy.append(server.shutdown)
    return server.server_port


def sign(lab: Machines, name: str, ca: str = "local-ca") -> tuple[Path, Path]:
    """`name`: DNS:HOST or IP:ADDRESS."""
    certificate, key = lab.folder / f"{name}.crt", lab.folder / f"{name}.key"
    run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key, "-out", certificate,
         "-subj", "/CN=a test", "-CA", lab.pki / f"{ca}.crt", "-CAkey", lab.pki / f"{ca}.key", "-addext", f"subjectAltName={name}",
         "-addext", "basicConstraints=CA:FALSE", "-addext", "extendedKeyUsage=serverAuth"])
    return certificate, key


def create(lab: Machines, version: str, kind: str, name: str, **fields: object) -> None:
    lab.kubectl("create", "-f-", stdin=json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}))


def publish(lab: Machines, name: str, rule: str) -> None:
    host, _, options = rule.partition(",")
    lab.kubectl("create", "ingress", name, "--class=traefik", f"--rule={host}/*=notes:80,{options}".rstrip(","))


def wait_served(lab: Machines, host: str, ca: str = "local-ca") -> None:
    words = ["curl", "-sS", "--noproxy", "*", "-m", 5, "--cacert", lab.pki / f"{ca}.crt", "--resolve", f"{host}:443:127.0.0.1", f"https://{host}"]
    lab.until(f"{host} is served", lambda: run(words).out == "my notes")


def issued(lab: Machines) -> list[str]:
    return lab.kubectl("get", "secrets,ingresses", "-A", "-l", "tripod.dev/local-certificate", "-o=name").out.split()


def test_traefik_serves_each_host_with_the_right_certificate(t):
    lab = t.cluster
    lab.timeout, laptop = 40, f"{lab.subnet}.1"
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes", "ingress.local-names=true")
    create(lab, "networking.k8s.io/v1", "IngressClass", "traefik", spec={"controller": "traefik.io/ingress-controller"})
    create(lab, "v1", "Service", "notes", spec={"ports": [{"name": "web", "port": 80}]})
    create(lab, "v1", "Endpoints", "notes", subsets=[{"addresses": [{"ip": laptop}], "ports": [{"name": "web", "port": serve(lab, laptop)}]}])
    lab.on_destroy.append(Background(
        [peer("traefik"), "--providers.kubernetesingress", "--global.checknewversion=false", "--entrypoints.tls.address=127.0.0.1:443",
         "--entrypoints.tls.http.tls=true"], env=lab.environment() | {"NO_PROXY": "*", "KUBERNETES_SERVICE_HOST": ""}).stop)
    certificate, key = sign(lab, "DNS:own.local", "ca")
    lab.kubectl("create", "secret", "generic", "own", f"--from-file=tls.crt={certificate}", f"--from-file=tls.key={key}")
    for name, rule in {"own": "own.local,tls=own", "notes": "notes.local", "wiki": "wiki.home.arpa,tls=wiki", "all": "*.apps.home.arpa"}.items():
        publish(lab, name, rule)
    for host in ("notes.local", "wiki.home.arpa", "any.apps.home.arpa"):
        wait_served(lab, host)
    wait_served(lab, "own.local", "ca")
    assert len(issued(lab)) == 4 and "secret/wiki" in issued(lab), issued(lab)
    assert base64.b64encode((lab.pki / "local-ca.key").read_bytes()).decode() not in lab.kubectl("get", "secrets", "-A", "-o=json").out


def test_a_new_ca_reaches_traefik(t):
    t.cluster.tripod("certs", "local-ca", "--replace", "--yes")
    wait_served(t.cluster, "notes.local")
    wait_served(t.cluster, "wiki.home.arpa")


def test_browsers_trust_the_ca_only_for_local_names(t):
    lab = t.cluster
    lab.tripod("console", "enable")
    ip("address", "add", PUBLIC_ADDRESS, "dev", "lo")
    hosts = dict.fromkeys(("notes.local", "mock.local", "bank.example.com"), "127.0.0.1")

    def mock(host: str) -> str:
        return f"https://{host}:{serve(lab, hosts.get(host, host), sign(lab, ('DNS:' if host in hosts else 'IP:') + host))}/"
    # The mocks differ only in their names, so nothing else can be the reason for a refusal.
    accepted, refused = ["https://notes.local/", mock("mock.local"), mock(f"{lab.subnet}.1")], [mock("bank.example.com"), mock(PUBLIC_ADDRESS)]
    console, authority = f"https://{lab.address(1)}:6446/", lab.pki / "local-ca.crt"
    for opening, error in ((browser.open_in_chromium(console, t.folder / "chromium", authority, hosts), "ERR_CERT_"),
                           (browser.open_in_firefox(console, t.folder / "firefox", authority, hosts), "about:certerror")):
        with opening as page:
            assert page.evaluate("document.documentURI").startswith(console)
            for url in accepted:
                page.open(url)
                assert page.text() == "my notes", (url, page.text())
            for url in refused:
                with contextlib.suppress(urllib.error.HTTPError):
                    page.open(url)
                shown = page.evaluate("document.documentURI + document.body.innerText")
                assert error in shown and "my notes" not in shown, (url, shown)


def test_a_refused_secret_is_a_problem_until_its_host_goes(t):
    lab = t.cluster
    lab.kubectl("create", "quota", "none", "--hard=secrets=0")
    publish(lab, "late", "late.local,tls=late")
    lab.until("the problem", lambda: "LocalCertificatesFail" in problems(lab))
    lab.until("the event", lambda: "quota" in lab.kubectl("get", "events", "--field-selector=reason=CertificateFailed").out)
    lab.kubectl("delete", "ingress", "--all")
    lab.until("all is removed", lambda: not issued(lab) and "LocalCertificatesFail" not in problems(lab))
    assert lab.kubectl("get", "secrets", "-o=name").out.split() == ["secret/own"]
