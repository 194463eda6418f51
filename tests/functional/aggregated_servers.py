"""Another API server behind this one, as a metrics server is: kubectl top, an autoscaler, who is said to ask, and what happens when
that server is gone."""

import base64
import contextlib
import json
import socket
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from access import as_user
from harness import run

NODES = 1
VARIANTS = ["kubectl-1.32", "kubectl-sid"]
HOST = "127.0.0.1"
ROOT = "/apis/metrics.k8s.io/v1beta1"
SERVICE = "v1beta1.metrics.k8s.io"
RESOURCES = [{"name": "nodes", "singularName": "", "namespaced": False, "kind": "NodeMetrics", "verbs": ["get", "list"]},
             {"name": "pods", "singularName": "", "namespaced": True, "kind": "PodMetrics", "verbs": ["get", "list", "watch"]}]


class Metrics(ThreadingHTTPServer):
    """Believes who is said to ask from clients that the cluster's ConfigMap names, as every aggregated server does."""
    daemon_threads = True

    def __init__(self, t, name_space, port=0):
        super().__init__((HOST, port), Handler)
        known = t.kubectl("get", "configmap", "extension-apiserver-authentication", "-n", "kube-system", "-o", "json").json()["data"]
        self.proxies = json.loads(known["requestheader-allowed-names"])
        self.certificate, key = t.folder / "metrics.crt", t.folder / "metrics.key"
        run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key, "-out",
             self.certificate, "-subj", "/CN=metrics", "-days", "2", "-addext", f"subjectAltName=DNS:metrics.{name_space}.svc"])
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cadata=known["requestheader-client-ca-file"])
        context.verify_mode = ssl.CERT_OPTIONAL
        context.load_cert_chain(self.certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.node = "none"  # whose metrics it has
        self.pods = []      # the same
        self.connections = []
        self.callers = {}   # path -> headers of the last request
        self.going_on = threading.Event()  # ends watches
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self):
        self.going_on.set()
        self.shutdown()
        self.server_close()
        for one in self.connections:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def answer(self, path):
        if path == ROOT:
            return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": ROOT[6:], "resources": RESOURCES}
        if path == "/openapi/v3":
            return {"paths": {ROOT[1:]: {"serverRelativeURL": f"/openapi/v3{ROOT}?hash=1"}}}
        if path == f"/openapi/v3{ROOT}":
            return {"openapi": "3.0.0", "info": {"title": "of the other server", "version": "1"}, "paths": {}}
        usage = {"cpu": "250m", "memory": "64Mi"}
        about = {"timestamp": "2026-01-01T00:00:00Z", "window": "15s"}
        if path == f"{ROOT}/nodes":
            return self.listed("NodeMetrics", [{"metadata": {"name": self.node}, **about, "usage": usage}])
        if path.endswith("/pods"):
            space = path.split("/")[-2]
            return self.listed("PodMetrics", [{"metadata": {"name": name, "namespace": space}, **about,
                                               "containers": [{"name": "main", "usage": usage}]} for name in self.pods])
        return None

    @staticmethod
    def listed(kind, items):
        return {"kind": f"{kind}List", "apiVersion": ROOT[6:], "metadata": {}, "items": items}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def setup(self):
        super().setup()
        self.server.connections.append(self.connection)

    def do_GET(self):
        path, _, query = self.path.partition("?")
        subject = {key: value for part in (self.connection.getpeercert() or {}).get("subject", ()) for key, value in part}
        if subject.get("commonName") not in self.server.proxies:
            return self.send_error(401)
        self.server.callers[path] = self.headers
        if "watch=" in query:
            return self.watch()
        document = self.server.answer(path)
        body = json.dumps(document or {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 404}).encode()
        self.send_response(200 if document else 404)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
        return None

    def watch(self):
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        for number in range(100):
            event = json.dumps({"type": "ADDED", "object": {"kind": "PodMetrics", "apiVersion": ROOT[6:],
                                                            "metadata": {"name": f"seen-{number}", "namespace": "default"}}}) + "\n"
            self.wfile.write(f"{len(event):x}\r\n{event}\r\n".encode())
            if self.server.going_on.wait(0.2):
                break
        self.close_connection = True

    def log_message(self, *_):
        pass


def condition(t):
    status = t.get(f"/apis/apiregistration.k8s.io/v1/apiservices/{SERVICE}").get("status", {})
    return {c["type"]: (c["status"], c["reason"]) for c in status.get("conditions", [])}.get("Available")


def register(t, name_space, certificate=None, port=443):
    spec = {"group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100, "versionPriority": 100,
            "service": {"name": "metrics", "namespace": name_space, "port": port}}
    if certificate:
        spec["caBundle"] = base64.b64encode(certificate.read_bytes()).decode()
    else:
        spec["insecureSkipTLSVerify"] = True
    t.kubectl("apply", "-f", "-", stdin=json.dumps(
        {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": SERVICE}, "spec": spec}))
    t.cleanups.callback(t.kubectl, "delete", "apiservice", SERVICE, "--ignore-not-found", check=False)


def metrics(t):
    """A server that this cluster's API has for metrics.k8s.io."""
    name_space = t.namespace()
    server = Metrics(t, name_space)
    t.cleanups.callback(server.stop)
    t.kubectl("apply", "-n", name_space, "-f", "-", stdin=json.dumps(
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "metrics"}, "spec": {"type": "ExternalName", "externalName": HOST}}))
    register(t, name_space, server.certificate, server.server_port)
    t.eventually("the other server is there", lambda: condition(t) == ("True", "Passed"))
    for board in (1, 2, 3):  # each asks for itself
        t.eventually("every board knows", lambda board=board: t.api(board=board).get(ROOT)[0] == 200)
    return name_space, server


def test_own_versions_are_registered(t):
    def listed():
        rows = t.kubectl("get", "apiservices", "--no-headers").out.splitlines()
        return {name: (service, available) for name, service, available, _ in map(str.split, rows)}
    found = t.eventually("they are there", lambda: (got := listed()) and "v1.apps" in got and got)
    groups = {version["groupVersion"] for group in t.api().get("/apis")[1]["groups"] for version in group["versions"]} | {"/v1"}
    # Whoever installs a metrics server creates the one of metrics.k8s.io.
    without = ("apiregistration", "metrics.k8s.io")
    wanted = {".".join(reversed(group.split("/"))) for group in groups if not group.startswith(without)}
    assert set(found) == wanted and set(found.values()) == {("Local", "True")}, (found, wanted)


def test_top_shows_what_the_other_server_measured(t):
    name_space, server = metrics(t)
    server.node = t.kubectl("get", "nodes", "-o", "name").out.split("/")[1].strip()
    server.pods = ["web"]
    top = t.kubectl("top", "nodes", "--no-headers").out.split()
    assert top[:2] == [server.node, "250m"] and "64Mi" in top, top
    assert t.kubectl("top", "pods", "-n", name_space, "--no-headers").out.split() == ["web", "250m", "64Mi"]
    assert "NodeMetrics" in t.kubectl("api-resources", "--api-group=metrics.k8s.io", "--cached=false").out
    assert ROOT[6:] in t.kubectl("api-versions").out.split()
    index = t.api().get("/openapi/v3")[1]["paths"][ROOT[1:]]["serverRelativeURL"]
    assert t.api().get(index)[1]["info"]["title"] == "of the other server"


def test_requests_go_on_while_the_registration_changes(t):
    _, server = metrics(t)
    api, path = t.api(board=1), f"/apis/apiregistration.k8s.io/v1/apiservices/{SERVICE}"
    for number in range(2, 12):
        for change in ({"versionPriority": number}, {"caBundle": base64.b64encode(server.certificate.read_bytes() * number).decode()}):
            api.must("PATCH", path, {"spec": change})
            assert api.get(ROOT)[0] == 200, list(change)


def test_the_other_server_hears_who_asks(t):
    _, server = metrics(t)
    team = f"devs-{t.kubectl_name}"
    ann = as_user(t, "ann", f"{team},night")
    refused = t.kubectl("--kubeconfig", ann, "get", "--raw", f"{ROOT}/nodes", check=False)
    assert "Forbidden" in refused.err and f"{ROOT}/nodes" not in server.callers, refused
    name = f"metrics-{t.kubectl_name.replace('.', '-')}"
    t.kubectl("create", "clusterrole", name, "--verb=list", "--resource=nodes.metrics.k8s.io")
    t.kubectl("create", "clusterrolebinding", name, f"--clusterrole={name}", f"--group={team}")
    t.eventually("ann may", lambda: t.kubectl("--kubeconfig", ann, "get", "--raw", f"{ROOT}/nodes", check=False).code == 0)
    told = server.callers[f"{ROOT}/nodes"]
    assert told["X-Remote-User"] == "ann", told
    assert set(told.get_all("X-Remote-Group")) == {team, "night", "system:authenticated"}, told
    forged = {"X-Remote-User": "root", "X-Remote-Group": "system:masters"}
    certificate = (t.folder / "ann.crt", t.folder / "ann.key")
    assert t.api(certificate=certificate).request("GET", f"{ROOT}/nodes", headers=forged)[0] == 200
    told = server.callers[f"{ROOT}/nodes"]
    assert told.get_all("X-Remote-User") == ["ann"] and "system:masters" not in told.get_all("X-Remote-Group"), told


def test_watches_pass_as_they_come(t):
    metrics(t)
    with t.kubectl_background("get", "--raw", f"{ROOT}/namespaces/default/pods?watch=1") as seen:
        seen.wait_for_line("the first event", lambda line: "seen-0" in line)
        seen.wait_for_line("a later one", lambda line: "seen-3" in line)
        assert seen.child.poll() is None


def test_an_autoscaler_asks_it(t):
    name_space, server = metrics(t)
    labels = {"app": "web"}
    t.kubectl("apply", "-n", name_space, "-f", "-", stdin=json.dumps({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
        "spec": {"replicas": 1, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": {
            "containers": [{"name": "main", "image": "none", "resources": {"requests": {"cpu": "100m"}}}]}}}}))
    t.kubectl("wait", "--for=condition=Available", "deployment/web", "-n", name_space, "--timeout=30s")
    server.pods = [name.split("/")[1] for name in t.kubectl("get", "pods", "-n", name_space, "-o", "name").out.split()]
    t.kubectl("apply", "-n", name_space, "-f", "-", stdin=json.dumps({
        "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"},
        "spec": {"maxReplicas": 3, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
                 "metrics": [{"type": "Resource", "resource": {"name": "memory", "target": {
                     "type": "AverageValue", "averageValue": "32Mi"}}}]}}))
    t.eventually("there are more", lambda: t.kubectl("get", "deployment", "web", "-n", name_space, "-o", "json").json()
                 ["spec"]["replicas"] > 1, 60)
    told = server.callers[f"{ROOT}/namespaces/{name_space}/pods"]
    assert told["X-Remote-User"].startswith("system:"), told


def test_a_server_that_is_gone(t):
    name_space, server = metrics(t)
    port = server.server_port
    server.stop()
    gone = t.kubectl("get", "--raw", f"{ROOT}/nodes", check=False)
    assert gone.code != 0 and "ServiceUnavailable" in gone.err, gone
    t.kubectl("get", "namespaces")  # the rest goes on
    t.eventually("that is known", lambda: condition(t) == ("False", "FailedDiscoveryCheck"), 60)
    assert t.api(board=1).get(f"{ROOT}/nodes") == (503, "service unavailable\n")
    again = Metrics(t, name_space, port)
    t.cleanups.callback(again.stop)
    register(t, name_space, again.certificate, port)
    t.eventually("it is back", lambda: t.kubectl("get", "--raw", f"{ROOT}/nodes", check=False).code == 0)
    t.kubectl("delete", "apiservice", SERVICE)
    names = [node["metadata"]["name"] for node in t.api().get(f"{ROOT}/nodes")[1]["items"]]
    assert names == t.kubectl("get", "nodes", "-o", "name").out.replace("node/", "").split(), "the boards measure again"


def test_reasons_of_what_cannot_be_reached(t):
    name_space = t.namespace()
    register(t, name_space)
    t.eventually("no service", lambda: condition(t) == ("False", "ServiceNotFound"))
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "metrics"}, "spec": {"ports": [{"port": 80}]}}
    for port, reason in ((80, "ServicePortError"), (443, "EndpointsNotFound")):
        service["spec"]["ports"] = [{"port": port}]
        t.kubectl("apply", "-n", name_space, "-f", "-", stdin=json.dumps(service))
        t.eventually(reason, lambda reason=reason: condition(t) == ("False", reason))
    t.kubectl("apply", "-n", name_space, "-f", "-", stdin=json.dumps(
        {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "metrics"}, "subsets": []}))
    t.eventually("no addresses", lambda: condition(t) == ("False", "MissingEndpoints"))
    assert "False (MissingEndpoints)" in t.kubectl("get", "apiservice", SERVICE).out
