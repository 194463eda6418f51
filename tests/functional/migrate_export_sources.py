"""What `tripod export` reads: a mock of an API server with faults, reached by a kubeconfig like that of k3s, and folders of manifests."""

import contextlib
import http.server
import json
import ssl
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

from harness import Harness, Result, run

CLUSTER = False


class FaultyApi(http.server.BaseHTTPRequestHandler):
    """Secrets are forbidden, an APIService is dead, and the first token for the second page of ConfigMaps has expired."""

    protocol_version, wbufsize = "HTTP/1.1", -1

    def answer(self) -> tuple[int, dict]:
        url = urllib.parse.urlsplit(self.path)
        name, is_continued = url.path.split("/")[-1], "continue" in urllib.parse.parse_qs(url.query)
        if name == "secrets":
            return 403, {"message": "secrets is forbidden"}
        if url.path.startswith("/apis/dead.example"):
            return 503, {}
        if is_continued and not self.server.has_expired:
            self.server.has_expired = True
            return 410, {"message": "the token is too old"}
        return 200, {
            "kube-system": {"metadata": {"uid": self.server.uid}},
            "version": {"gitVersion": "v1.24.17+k3s1"},
            "apis": {"groups": [{"versions": [{"groupVersion": "dead.example/v1"}]}]},
            "apiservices": {"items": [{"metadata": {"name": "v1.dead.example"}, "spec": {"group": "dead.example", "version": "v1", "service": {}}}]},
            "v1": {"groupVersion": "v1",
                   "resources": [{"name": kind.lower() + "s", "kind": kind, "namespaced": True, "verbs": ["list", "delete"]}
                                 for kind in ("ConfigMap", "Secret")]},
            "configmaps": {"apiVersion": "v1", "kind": "ConfigMapList", "metadata": {"continue": "" if is_continued else "next"},
                           "items": [{"metadata": {"namespace": "default", "name": "second" if is_continued else "first"}}]},
        }.get(name, {"items": []})

    def do_GET(self) -> None:
        status, document = self.answer()
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def issue_chain(folder: Path, name: str) -> None:
    """As k3s does: an authority for each side, keys in the SEC 1 format, and the authority after the certificate."""
    leaf = ["-CA", folder / f"{name}-ca.crt", "-CAkey", folder / f"{name}-ca.key", "-addext", "basicConstraints=CA:FALSE",
            "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost"]
    for each, more in ((f"{name}-ca", []), (name, leaf)):
        run(["openssl", "ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", folder / f"{each}.key"])
        run(["openssl", "req", "-x509", "-days", "99", "-subj", f"/CN={each}", "-key", folder / f"{each}.key", "-out", folder / f"{each}.crt", *more])
    (folder / f"{name}.crt").write_text((folder / f"{name}.crt").read_text() + (folder / f"{name}-ca.crt").read_text())


@contextlib.contextmanager
def serving(folder: Path) -> Iterator[http.server.HTTPServer]:
    for name in ("server", "client"):
        issue_chain(folder, name)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=folder / "client-ca.crt")
    tls.verify_mode, tls.verify_flags = ssl.CERT_REQUIRED, ssl.VERIFY_DEFAULT
    tls.load_cert_chain(folder / "server.crt", folder / "server.key")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), FaultyApi) as server:
        server.socket, server.uid, server.has_expired = tls.wrap_socket(server.socket, server_side=True), "one", False
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def kubeconfig(t: Harness, server: str, **user: dict) -> str:
    return "--kubeconfig=" + str(t.write("k3s.yaml", json.dumps({
        "current-context": "default", "contexts": [{"name": "default", "context": {"cluster": "default", "user": "default"}}],
        "clusters": [{"name": "default", "cluster": {"server": f"https://{server}", "certificate-authority": "server-ca.crt"}}],
        "users": [{"name": "default", "user": user or {"client-certificate": "client.crt", "client-key": "client.key"}}]})))


def export(t: Harness, code: int, text: str, *words: str | Path) -> Result:
    done = run([t.cluster.binary, "export", *words], env={"KUBECONFIG": str(t.folder / "none")}, stdin="", check=False)
    assert done.code == code and text in done.out + done.err, done
    return done


def test_no_object_is_silently_missing(t: Harness) -> None:
    folder = t.folder / "saved"
    with serving(t.folder) as server:
        address = f"127.0.0.1:{server.server_port}"
        export(t, 1, "exec is not supported", folder, kubeconfig(t, address, exec={"command": "login"}))
        export(t, 1, "with a path", folder, kubeconfig(t, f"{address}/k8s/clusters/one"))
        export(t, 0, "secrets is forbidden", "--check", kubeconfig(t, f"localhost:{server.server_port}"))
        source = kubeconfig(t, address)
        export(t, 1, "secrets is forbidden", source, folder, "--yes")
        assert not folder.exists()
        server.has_expired = False
        done = export(t, 0, "v1.dead.example is not available", source, folder, "--yes", "--skip-kinds=secrets")
        assert "all secrets" in done.out and all("NO workloads and NO claims" in each for each in (done.err, done.out)), done
        names = [json.loads(line)["object"]["metadata"]["name"] for line in (folder / "source.jsonl").read_text().splitlines()]
        assert names == ["first", "second"] and server.has_expired, names
        export(t, 1, "was begun for all namespaces", source, folder, "-n=default")
        server.uid = "two"
        export(t, 1, "another cluster", source, folder, "--yes")
    export(t, 1, "replace 127.0.0.1", source, "--check")
    export(t, 0, "NOT refreshed", source, folder)


def test_manifests_need_no_cluster(t: Harness) -> None:
    repository = t.folder / "repository"
    for name in ("apps/web", ".git"):
        (repository / name).mkdir(parents=True)
        (repository / name / "pod.yaml").write_text("apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: a, image: a}]}\n")
    (repository / "apps/loop").symlink_to("..")
    (repository / "outside").symlink_to("..")
    report = export(t, 0, "", "--check", "--manifests", repository, "-o=json").json()
    assert [each["file"] for each in report["workloads"]] == ["apps/web/pod.yaml"], report
    assert [each["subject"] for each in report["notChecked"]] == ["outside"], report
    export(t, 1, "no such file", "--check", "--manifests", repository / "missing")
    export(t, 1, "only with --check", "--manifests", repository)
    export(t, 1, "has other files", repository)
    export(t, 1, "expected FOLDER")
