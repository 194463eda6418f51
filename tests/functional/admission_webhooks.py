"""Webhooks of a cluster's users, by real kubectl: they change what is written, refuse it, warn, fail and take too long, behind a URL
and behind Services."""

import base64
import json
import signal
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import Skip, tripod_cluster
from netlab import OwnLoopback, ip, why_not
from webhook_server import WebhookServer

VARIANTS = ["kubectl-sid"]
SERVERS = []  # one for all tests
HELD = threading.Event()  # what /held waits for
SERVICES = "hooks"  # the namespace of the Services in front of it
PLACE = OwnLoopback(1, ["kubectl-sid"])
OUTSIDE = "198.51.100.77"  # Endpoints may not name loopback addresses; this one is put on that interface


def patch(*operations):
    return {"allowed": True, "patchType": "JSONPatch", "patch": base64.b64encode(json.dumps(operations).encode()).decode()}


def add(path, value):
    return patch({"op": "add", "path": path, "value": value})


def first(request):
    return add("/data/first", "yes") if "start" in request["object"].get("data", {}) else {"allowed": True}


def second(request):
    return add("/data/second", "yes") if "first" in request["object"].get("data", {}) else {"allowed": True}


def held(_):
    HELD.wait(60)
    return {"allowed": True}


ANSWERS = {
    "/allow": lambda _: {"allowed": True},
    "/deny": lambda r: {"allowed": False, "status": {"message": f"no {r['operation']} of {r['resource']['resource']}"}},
    "/warn": lambda _: {"allowed": True, "warnings": ["mind the gap"]},
    "/first": first, "/second": second, "/held": held,
    "/container": lambda _: add("/spec/initContainers", [{"name": "added", "image": "busybox"}]),
    "/spec": lambda _: patch({"op": "add", "path": "/spec/known", "value": "yes"}, {"op": "add", "path": "/spec/other", "value": "no"}),
    "/nonsense": lambda _: None,
    "/huge": lambda _: {"allowed": True, "patchType": "JSONPatch", "patch": "A" * (32 << 20)},
}


def server(t):
    if not SERVERS:
        SERVERS.append(WebhookServer(t.folder, ANSWERS, [f"{name}.{SERVICES}.svc" for name in ("outside", "inside")]))
    return SERVERS[0]


def webhook(t, path, resources=("configmaps",), client=None, groups=("",), operations=("CREATE",), **fields):
    """One that configure() narrows to a namespace."""
    service = server(t)
    return {"name": f"{path.strip('/')}.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "clientConfig": {"caBundle": service.authority, **(client or {"url": f"https://127.0.0.1:{service.server_port}{path}"})},
            "rules": [{"operations": list(operations), "apiGroups": list(groups), "apiVersions": ["*"], "resources": list(resources)}],
            **fields}


def configure(t, kind, *webhooks):
    """The configuration, and a namespace whose writes it hears of."""
    namespace = t.namespace()
    for each in webhooks:
        each["namespaceSelector"] = {"matchLabels": {"hooked": namespace}}
    t.kubectl("label", "namespace", namespace, f"hooked={namespace}")
    text = json.dumps({"apiVersion": "admissionregistration.k8s.io/v1", "kind": f"{kind}WebhookConfiguration",
                       "metadata": {"name": f"{namespace}-{kind.lower()}"}, "webhooks": webhooks})
    t.kubectl("apply", "-f", "-", stdin=text)
    t.cleanups.callback(t.kubectl, "delete", f"{kind.lower()}webhookconfiguration", f"{namespace}-{kind.lower()}", check=False)
    return namespace


def make(t, namespace, name, *more, check=True):
    return t.kubectl("create", "configmap", name, "-n", namespace, "--from-literal=start=yes", *more, check=check)


def refused(done, text):
    assert done.code != 0 and text in done.err, done


def test_changes_in_order_and_again(t):
    """The first webhook listed needs what the second one adds."""
    namespace = configure(t, "Mutating", webhook(t, "/second", reinvocationPolicy="IfNeeded"), webhook(t, "/first"))
    made = make(t, namespace, "a", "-o", "json").json()["data"]
    assert made == {"start": "yes", "first": "yes", "second": "yes"}, made


def test_defaults_of_what_was_added(t):
    namespace = configure(t, "Mutating", webhook(t, "/container", ["pods"]))
    text = json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {
        "schedulingGates": [{"name": "example.com/never"}], "containers": [{"name": "main", "image": "nginx"}]}})
    made = t.kubectl("create", "-n", namespace, "-f", "-", "-o", "json", stdin=text).json()["spec"]["initContainers"][0]
    assert (made["name"], made["terminationMessagePolicy"]) == ("added", "File"), made
    assert made["volumeMounts"][0]["mountPath"] == "/var/run/secrets/kubernetes.io/serviceaccount", made


def test_refusals(t):
    namespace = configure(t, "Validating", webhook(t, "/deny", ["configmaps", "pods/attach"], operations=["CREATE", "DELETE", "CONNECT"]))
    denied = 'admission webhook "deny.example.com" denied the request: no '
    refused(make(t, namespace, "a", check=False), denied + "CREATE of configmaps")
    account = "kube-root-ca.crt"  # made before the namespace had its label
    t.eventually("there is one", lambda: t.kubectl("get", "configmap", account, "-n", namespace, check=False).code == 0)
    refused(t.kubectl("delete", "configmap", account, "-n", namespace, check=False), denied + "DELETE of configmaps")
    status, answer = t.api().request("POST", f"/api/v1/namespaces/{namespace}/pods/web/attach?stdout=true&container=main")
    assert status == 400 and denied + "CONNECT of pods" in answer["message"], answer
    asked = server(t).requests("/deny")[-1]
    assert asked["object"] == {"kind": "PodAttachOptions", "apiVersion": "v1", "stdout": True, "container": "main"}, asked
    assert (asked["subResource"], asked["name"], asked["namespace"]) == ("attach", "web", namespace), asked


def test_silence(t):
    """Who does not answer in time, or not at all, holds up only his own."""
    namespace = configure(t, "Validating", webhook(t, "/held", timeoutSeconds=1))
    done = make(t, namespace, "a", check=False)
    refused(done, 'failed calling webhook "held.example.com"')
    assert "/held?timeout=1s" in done.err and "context deadline exceeded" in done.err, done
    name = f"{namespace}-validating"
    change = json.dumps([{"op": "replace", "path": "/webhooks/0/failurePolicy", "value": "Ignore"}])
    t.kubectl("patch", "validatingwebhookconfiguration", name, "--type=json", "-p", change)
    t.eventually("it is ignored", lambda: make(t, namespace, "a", check=False).code == 0)
    change = json.dumps([{"op": "replace", "path": "/webhooks/0/timeoutSeconds", "value": 30}])
    t.kubectl("patch", "validatingwebhookconfiguration", name, "--type=json", "-p", change)
    others = t.namespace()
    waiting = threading.Thread(target=make, args=(t, namespace, "b"))
    waiting.start()
    t.eventually("it is asked", lambda: server(t).requests("/held")[-1]["name"] == "b")
    make(t, others, "c")
    assert waiting.is_alive(), "nobody waited"
    HELD.set()
    waiting.join()


def test_a_stopping_board_ends_the_requests_under_way(t):
    namespace = configure(t, "Mutating", webhook(t, "/held", timeoutSeconds=30), webhook(t, "/first"))
    HELD.set()
    t.eventually("it is in force", lambda: "first" in make(t, namespace, "a", "--dry-run=server", "-o", "json").out)
    board = t.cluster.board(1)

    def closed():
        with socket.socket() as probe:
            return probe.connect_ex((board.address, tripod_cluster.API_PORT)) != 0

    HELD.clear()
    with ThreadPoolExecutor(1) as pool:
        answer = pool.submit(t.api(1, timeout=60).must, "POST", f"/api/v1/namespaces/{namespace}/configmaps",
                             {"metadata": {"name": "late"}, "data": {"start": "yes"}})
        try:
            t.eventually("it is asked", lambda: server(t).requests("/held")[-1]["name"] == "late")
            board.send(signal.SIGTERM)
            t.eventually("the board takes no connections", closed, poll=0.02)
        finally:
            HELD.set()
            board.wait_gone(60)
            board.start()
            t.cluster.wait_ready(60)
    assert answer.result()["data"] == {"start": "yes", "first": "yes"}


def test_answers_that_are_none(t):
    namespace = configure(t, "Validating", webhook(t, "/nonsense"))
    refused(make(t, namespace, "a", check=False), "webhook response was absent")
    refused(make(t, configure(t, "Mutating", webhook(t, "/huge")), "a", check=False), 'failed calling webhook "huge.example.com"')
    stranger = webhook(t, "/allow")
    stranger["clientConfig"].pop("caBundle")
    refused(make(t, configure(t, "Validating", stranger), "a", check=False), "certificate signed by unknown authority")


def test_warnings_and_dry_runs(t):
    namespace = configure(t, "Validating", webhook(t, "/warn"))
    done = make(t, namespace, "a", "--dry-run=server")
    assert "Warning: mind the gap" in done.err, done
    assert server(t).requests("/warn")[-1]["dryRun"] is True
    assert t.kubectl("get", "configmap", "a", "-n", namespace, check=False).code != 0
    never = webhook(t, "/deny", matchConditions=[{"name": "never", "expression": "false"}])
    make(t, configure(t, "Validating", never), "a")


def test_match_conditions(t):
    """They spare one name, can be changed, and have to make sense."""
    spare = {"name": "spare", "expression": "object.metadata.name != 'skip-me'"}
    namespace = configure(t, "Mutating", webhook(t, "/first", matchConditions=[spare]))
    assert "first" in make(t, namespace, "changed", "-o", "json").json()["data"]
    assert "first" not in make(t, namespace, "skip-me", "-o", "json").json()["data"]
    configure(t, "Validating", webhook(t, "/allow", matchConditions=[spare]))
    for kind in ("mutatingwebhookconfiguration", "validatingwebhookconfiguration"):
        one = t.kubectl("get", kind, "-o", "name").out.split()[-1]

        def change(expression, one=one):
            body = [{"op": "replace", "path": "/webhooks/0/matchConditions", "value": [{**spare, "expression": expression}]}]
            return t.kubectl("patch", one, "--type=json", "-o", "json", "-p", json.dumps(body), check=False)
        assert change("false").json()["webhooks"][0]["matchConditions"] == [{**spare, "expression": "false"}]
        refused(change("... [} nobody understands this"), "compilation failed")


def test_custom_kinds(t):
    """What the schema does not know of a webhook's change is pruned."""
    schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": {"known": {"type": "string"}}}}}
    t.kubectl("apply", "-f", "-", stdin=json.dumps({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "pets.example.com"},
        "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "pets", "kind": "Pet"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]}}))
    t.cleanups.callback(t.kubectl, "delete", "crd", "pets.example.com", "--wait=false")
    t.kubectl("wait", "--for=condition=Established", "crd/pets.example.com")
    namespace = configure(t, "Mutating", webhook(t, "/spec", ["pets"], groups=["example.com"]))
    text = json.dumps({"apiVersion": "example.com/v1", "kind": "Pet", "metadata": {"name": "rex"}, "spec": {}})
    made = t.eventually("the kind is served", lambda: t.kubectl("create", "-n", namespace, "-f", "-", "-o", "json", stdin=text).json())
    assert made["spec"] == {"known": "yes"}, made


def test_services(t):
    """By a name elsewhere, and by the endpoints behind a Service."""
    t.kubectl("create", "namespace", SERVICES)
    t.cleanups.callback(t.kubectl, "delete", "namespace", SERVICES, "--wait=false")
    port = server(t).server_port
    t.kubectl("create", "service", "externalname", "outside", "--external-name=localhost", "-n", SERVICES)
    client = {"service": {"namespace": SERVICES, "name": "outside", "port": port, "path": "/deny"}}
    namespace = configure(t, "Validating", webhook(t, "/deny", client=client))
    refused(make(t, namespace, "a", check=False), "no CREATE of configmaps")
    client = {"service": {"namespace": SERVICES, "name": "inside", "path": "/deny"}}
    namespace = configure(t, "Validating", webhook(t, "/deny", client=client))
    refused(make(t, namespace, "a", check=False), 'service "inside" not found')
    if why_not():
        raise Skip("the rest wants root for an address of its own")
    ip("address", "add", f"{OUTSIDE}/32", "dev", "lo")
    t.cleanups.callback(ip, "address", "del", f"{OUTSIDE}/32", "dev", "lo")
    t.kubectl("apply", "-n", SERVICES, "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "inside"}, "spec": {"ports": [{"name": "tls", "port": 443}]}},
        {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "inside"}, "subsets": [
            {"addresses": [{"ip": OUTSIDE}], "ports": [{"name": "tls", "port": port}]}]}]}))
    t.eventually("the endpoints are known", lambda: "no CREATE of configmaps" in make(t, namespace, "a", check=False).err)
