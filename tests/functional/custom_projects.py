"""The custom kinds of projects that people install first (projects/), by real kubectl: applied, established, used as their documentation
shows, refused where they must be, converted, brought to a next version, and removed."""

import json
from pathlib import Path

from webhook_server import WebhookServer

BOARDS = 1
VARIANTS = ["kubectl-sid"]
PROJECTS = Path(__file__).parent / "projects"
NAMES = ["argo-cd", "cert-manager", "gateway-api", "longhorn", "metallb", "prometheus-operator"]


def converted(item, wanted):
    """BGPPeers of MetalLB: v1beta1 has no connectTime."""
    spec = dict(item.get("spec", {}))
    if wanted == "metallb.io/v1beta1":
        spec.pop("connectTime", None)
    return item | {"apiVersion": wanted, "spec": spec}


def convert(request):
    return {"result": {"status": "Success"},
            "convertedObjects": [converted(item, request["desiredAPIVersion"]) for item in request["objects"]]}


def install(t):
    """Returns a namespace with the objects of all projects."""
    server = WebhookServer(t.folder, {"/convert": convert})
    t.cleanups.callback(server.shutdown)
    namespace = t.namespace()
    for name in NAMES:
        text = (PROJECTS / f"{name}.yaml").read_text().replace("clientConfig: {}", f"clientConfig: {json.dumps(server.client('/convert'))}")
        definitions = t.write(f"{name}.yaml", text)
        t.cleanups.callback(t.kubectl, "delete", "-f", definitions, "--ignore-not-found", "--wait=false", check=False)
        t.kubectl("apply", "--server-side", "-f", definitions)
        t.kubectl("wait", "--for=condition=Established", "-f", definitions, "--timeout=50s")
        objects = PROJECTS / f"{name}-objects.yaml"
        t.kubectl("apply", "-n", namespace, "-f", objects)
        t.kubectl("apply", "-n", namespace, "-f", objects)  # once more
    return namespace


REFUSED = [
    ("cert-manager.io/v1", "Certificate", {"secretName": "a", "issuerRef": {"name": "a"}, "usages": ["flying"]},
     'spec.usages[0]: Unsupported value: "flying": supported values: "digital signature"'),
    ("cert-manager.io/v1", "Certificate", {"secretName": "a"}, "spec.issuerRef: Required value"),
    ("gateway.networking.k8s.io/v1", "Gateway",
     {"gatewayClassName": "a", "listeners": [{"name": "a", "port": 80, "protocol": "HTTP", "tls": {"mode": "Passthrough"}}]},
     "spec.listeners: Invalid value: tls must not be specified for protocols ['HTTP', 'TCP', 'UDP']"),
    ("gateway.networking.k8s.io/v1", "Gateway",
     {"gatewayClassName": "a", "listeners": [{"name": "a", "port": port, "protocol": "HTTP"} for port in (80, 81)]},
     'spec.listeners[1]: Duplicate value: {"name":"a"}'),
    ("gateway.networking.k8s.io/v1beta1", "HTTPRoute", {"rules": [{"backendRefs": [{"name": "a"}]}]},
     "spec.rules[0].backendRefs[0]: Invalid value: Must have port for Service reference"),
    ("longhorn.io/v1beta2", "Volume", {"accessMode": "rwxx"}, "spec.accessMode: Unsupported value"),
    ("metallb.io/v1beta1", "IPAddressPool", {"autoAssign": False}, "spec.addresses: Required value"),
    ("metallb.io/v1beta2", "BGPPeer", {"myASN": 1, "peerASN": 1, "connectTime": "100h"},
     'spec.connectTime: Invalid value: "100h": connect time should be between 1 seconds to 65535'),
    ("monitoring.coreos.com/v1", "Prometheus", {"retention": "forever"}, "spec.retention in body should match"),
    ("monitoring.coreos.com/v1", "Prometheus", {"storage": {"volumeClaimTemplate": {"spec": {}}}},
     "spec.storage.volumeClaimTemplate.kind: Required value"),
    ("argoproj.io/v1alpha1", "Application", {"project": "a", "destination": {}, "source": {"path": "a"}}, "spec.source.repoURL: Required value"),
]


def refuses(t, namespace):
    for version, kind, spec, why in REFUSED:
        item = {"apiVersion": version, "kind": kind, "metadata": {"name": "wrong"}, "spec": spec}
        refused = t.kubectl("create", "-n", namespace, "-f", "-", stdin=json.dumps(item), check=False)
        assert refused.code != 0 and why in refused.err, (why, refused)


def shows(t, namespace):
    t.kubectl("patch", "certificate", "shop", "-n", namespace, "--subresource=status", "--type=merge", "-p",
              '{"status":{"conditions":[{"type":"Ready","status":"True","message":"It is up to date"}]}}')
    t.kubectl("wait", "--for=condition=Ready", "cert/shop", "-n", namespace, "--timeout=10s")
    wanted = {"cert": ["NAME READY SECRET AGE", "shop True shop-tls"], "gtw": ["NAME CLASS ADDRESS PROGRAMMED", "front example"],
              "lhv": ["NAME DATA ENGINE STATE ROBUSTNESS SCHEDULED SIZE NODE AGE", "pvc-1 v1 10737418240"],
              "ipaddresspools": ["NAME AUTO ASSIGN AVOID BUGGY IPS ADDRESSES", 'home true false ["192.168.1.240-192.168.1.250"]'],
              "prom": ["NAME VERSION DESIRED READY", "main v3.5.0 2"], "apps.argoproj.io": ["NAME SYNC STATUS HEALTH STATUS", "guestbook"]}
    for kind, lines in wanted.items():
        found = [" ".join(line.split()) for line in t.kubectl("get", kind, "-n", namespace).out.splitlines()]
        assert found[0] == lines[0] and found[1].startswith(lines[1]), (kind, found)
    names = t.kubectl("get", "cert-manager,prometheus-operator", "-n", namespace, "-o", "name").out.split()
    assert "certificate.cert-manager.io/shop" in names and "prometheusrule.monitoring.coreos.com/shop" in names, names
    chosen = t.kubectl("get", "cert", "-n", namespace, "--field-selector=spec.issuerRef.name=letsencrypt", "-o", "name").out
    assert chosen == "certificate.cert-manager.io/shop\n", chosen
    t.kubectl("scale", "prometheus/main", "-n", namespace, "--replicas=3")
    assert t.kubectl("get", "prom", "main", "-n", namespace, "-o", "jsonpath={.spec.shards}").out == "3"


def test_life_with_projects(t):
    namespace = install(t)

    def get(kind, name):
        return t.kubectl("get", kind, name, "-n", namespace, "-o", "json").json()

    refuses(t, namespace)
    shows(t, namespace)
    route = get("httproutes.v1beta1.gateway.networking.k8s.io", "shop")["spec"]
    assert route["rules"] == [{"matches": [{"path": {"type": "PathPrefix", "value": "/buy"}}], "backendRefs": [
        {"group": "", "kind": "Service", "name": name, "port": 8080, "weight": weight} for name, weight in (("shop", 1), ("shop-next", 0))]}]
    assert get("clusterissuer", "letsencrypt")["spec"]["acme"]["solvers"][1]["dns01"]["webhook"]["config"]["zone"]["id"] == 7

    assert "connectTime" not in get("bgppeers.v1beta1.metallb.io", "router")["spec"]
    assert get("bgppeers.v1beta2.metallb.io", "router")["spec"]["connectTime"] == "10s"

    upgrades(t, get, route)
    removes(t, namespace)


def upgrades(t, get, route):
    """The next release of Gateway API has routes in v1, and one after it no v1beta1 any more."""
    crd = "httproutes.gateway.networking.k8s.io"
    definition = t.kubectl("get", "crd", crd, "-o", "json").json()
    old, = definition["spec"]["versions"]
    new = old | {"name": "v1"}

    def release(*versions):
        t.kubectl("patch", "crd", crd, "--type=merge", "-p", json.dumps({"spec": {"versions": versions}}))

    release(new, old | {"storage": False, "deprecated": True})
    t.eventually("v1 is served", lambda: get("httproutes.v1.gateway.networking.k8s.io", "shop")["spec"] == route)
    refused = t.kubectl("patch", "crd", crd, "--type=merge", "-p", json.dumps({"spec": {"versions": [new]}}), check=False)
    assert refused.code != 0 and "v1beta1 was previously a storage version, and must remain in spec.versions" in refused.err, refused
    # What a storage migration does: each object is written once more, then the old version is forgotten.
    item = get(f"httproutes.v1.{crd.partition('.')[2]}", "shop")
    t.kubectl("replace", "-f", "-", stdin=json.dumps(item))
    t.kubectl("patch", "crd", crd, "--subresource=status", "--type=merge", "-p", '{"status":{"storedVersions":["v1"]}}')
    release(new)
    t.eventually("v1beta1 is gone", lambda: "gateway.networking.k8s.io/v1beta1" not in t.kubectl("api-versions").out)
    assert get("httproute", "shop")["spec"] == route


def removes(t, namespace):
    for name in NAMES:
        t.kubectl("delete", "-f", t.folder / f"{name}.yaml", "--wait=false")
    # Argo CD wants to see its applications go.
    t.eventually("what has no finalizer is gone", lambda: t.kubectl("get", "crd", "-o", "name").out.split() == [
        "customresourcedefinition.apiextensions.k8s.io/applications.argoproj.io"], 60)
    t.kubectl("patch", "app", "guestbook", "-n", namespace, "--type=merge", "-p", '{"metadata":{"finalizers":null}}')
    t.eventually("nothing is left", lambda: not t.kubectl("get", "crd", "-o", "name").out, 60)
    left = t.etcdctl("get", "--prefix", "--keys-only", "/registry/argoproj.io/").out.strip()
    assert not left, left
