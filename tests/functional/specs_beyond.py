"""What Kubernetes' e2e suite asks of the control plane beyond its conformance specs, and who a caller is."""

import base64
import http.client
import json
import ssl
import time

from harness import run, tripod_cluster
from pod_features import restart_server
from pod_lab import Boards

PLACE = Boards(1)
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
KUBELET_PORT = 10250
NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]


def policy(name, group, resource, expression, **spec):
    rule = {"apiGroups": [group], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": [resource]}
    return {"metadata": {"name": name},
            "spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": expression, "message": name}], **spec}}


def test_an_update_that_changes_nothing_is_validated(t):
    api, name_space = t.api(), t.namespace()
    path = f"/api/v1/namespaces/{name_space}/configmaps"
    stored = api.must("POST", path, {"metadata": {"name": "kept"}})
    api.must("POST", f"{ADMISSION}/validatingadmissionpolicies", policy("frozen", "", "configmaps", "object.metadata.name != 'kept'"))
    assert api.must("PUT", f"{path}/kept", stored) == stored
    api.must("POST", f"{ADMISSION}/validatingadmissionpolicybindings",
             {"metadata": {"name": "frozen"}, "spec": {"policyName": "frozen", "validationActions": ["Deny"]}})
    t.eventually("the policy denies", lambda: api.request("PUT", f"{path}/kept", stored)[0] == 422)
    api.refused(422, "frozen", "PATCH", f"{path}/kept", {})
    # A policy also speaks before the complaint about a new object's resourceVersion.
    api.refused(422, "frozen", "POST", path, stored)
    api.refused(400, "resourceVersion", "POST", path, stored | {"metadata": stored["metadata"] | {"name": "other"}})


def test_policies_are_type_checked_against_custom_kinds(t):
    api = t.api()
    schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": {"watts": {"type": "integer"}}}}}
    api.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": "lamps.lab.example"}, "spec": {
        "group": "lab.example", "scope": "Namespaced", "names": {"plural": "lamps", "kind": "Lamp"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]}})
    t.eventually("the kind is served", lambda: api.get("/apis/lab.example/v1")[0] == 200)
    of_lamps = {"paramKind": {"apiVersion": "lab.example/v1", "kind": "Lamp"}}
    for one, wanted in ((policy("right", "lab.example", "lamps", "object.spec.watts < 9 && 'a' in object.metadata.labels"), None),
                        (policy("field", "lab.example", "lamps", "object.spec.wats < 9"), "lab.example/v1, Kind=Lamp: ERROR: <input>:1:12"),
                        (policy("type", "lab.example", "lamps", "object.spec.watts < '9'"), "no matching overload"),
                        (policy("params", "apps", "deployments", "params.spec.wats < 9", **of_lamps), "undefined field 'wats'"),
                        (policy("unknown", "other.example", "things", "object.anything == 1"), None)):
        api.must("POST", f"{ADMISSION}/validatingadmissionpolicies", one)
        path = f"{ADMISSION}/validatingadmissionpolicies/{one['metadata']['name']}"
        status = t.eventually("it is checked", lambda path=path: (found := t.get(path).get("status", {})).get("observedGeneration") and found)
        warnings = [each["warning"] for each in status["typeChecking"].get("expressionWarnings", [])]
        assert [wanted in each for each in warnings] == ([True] if wanted else []), (one, warnings)


def test_a_streamed_table_ends_with_a_row(t):
    query = "watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&timeoutSeconds=1"
    text = t.api().must("GET", f"/api/v1/namespaces?{query}", headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})
    events = [json.loads(line) for line in text.splitlines()]
    assert [bool(each["object"]["columnDefinitions"]) for each in events] == [True] + [False] * (len(events) - 1)
    assert events[1]["object"]["columnDefinitions"] is None
    row, = next(each for each in events if each["type"] == "BOOKMARK")["object"]["rows"]
    assert row["object"]["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}


def test_the_bookmark_of_every_kind_can_be_a_table(t):
    api, groups = t.api(), t.get("/apis")["groups"]
    query = "watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&labelSelector=none"
    for root in ["/api/v1", *(f"/apis/{version['groupVersion']}" for group in groups for version in group["versions"])]:
        for kind in (each["name"] for each in t.get(root)["resources"] if "watch" in each["verbs"] and "/" not in each["name"]):
            connection = http.client.HTTPSConnection(api.address, api.port, timeout=10, context=api.tls)
            connection.request("GET", f"{root}/{kind}?{query}", headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})
            table = json.loads(connection.getresponse().readline())["object"]
            connection.close()
            assert len(table["rows"][0]["cells"]) == len(table["columnDefinitions"]), kind


def test_a_timeout_must_be_a_duration(t):
    for path in ("/version", "/api/v1/namespaces"):
        assert [t.api().get(f"{path}?timeout={value}")[0] for value in ("", "0", "1m30s", "soon", "5")] == [200, 200, 200, 400, 400]


def test_openapi_has_no_empty_lists_of_parameters(t):
    for path, item in t.get("/openapi/v3/apis/policy/v1")["paths"].items():
        for owner in (item, *(each for each in item.values() if isinstance(each, dict))):
            assert owner.get("parameters") != [], path
        assert ("{namespace}" in path) == ("parameters" in item), path


def test_an_unschedulable_pod_names_its_generation(t):
    path = f"/api/v1/namespaces/{t.namespace()}/pods"
    spec = {"nodeSelector": {"no": "where"}, "containers": [{"name": "main", "image": "app:1"}]}
    t.eventually("the pod is accepted", lambda: t.request("POST", path, {"metadata": {"name": "p"}, "spec": spec}))
    condition, = t.eventually("the scheduler has tried", lambda: t.get(f"{path}/p")["status"].get("conditions"))
    assert (condition["reason"], condition["observedGeneration"]) == ("Unschedulable", 1), condition


def test_a_signed_request_is_backdated_by_five_minutes(t):
    t.cluster.configure(t.cluster.board(1), {("node", f"{name}-key-file"): str(t.cluster.pki / f"{name}.key") for name in ("ca", "etcd-ca")})
    restart_server(t)
    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    request = run(["openssl", "req", "-new", *NEW_KEY, "-subj", "/CN=guest", "-keyout", t.folder / "key"]).out
    t.request("POST", path, {"metadata": {"name": "guest"}, "spec": {
        "signerName": "kubernetes.io/kube-apiserver-client", "expirationSeconds": 600, "usages": ["client auth"],
        "request": base64.b64encode(request.encode()).decode()}})
    t.kubectl("certificate", "approve", "guest")
    signed = t.eventually("it is signed", lambda: t.get(f"{path}/guest")["status"].get("certificate"), 90)  # after a new election
    dates = run(["openssl", "x509", "-noout", "-dates"], stdin=base64.b64decode(signed).decode()).out
    start, end = (ssl.cert_time_to_seconds(line.partition("=")[2]) for line in dates.splitlines())
    assert end - start == 900 and start < time.time() < end, dates


def status_on(t, port, path, certificate, headers=None):
    context = t.cluster.tls(certificate)
    context.check_hostname = False
    connection = http.client.HTTPSConnection(t.cluster.board(1).address, port, timeout=10, context=context)
    try:
        connection.request("GET", path, headers=headers or {})
        return connection.getresponse().status
    finally:
        connection.close()


def in_bmp_string(t, subject):
    key, request, certificate = (t.folder / f"bmp.{end}" for end in ("key", "csr", "crt"))
    config = t.write("bmp.cnf", "[req]\ndistinguished_name = name\nstring_mask = MASK:0x800\n[name]\n")
    run(["openssl", "req", "-new", "-utf8", *NEW_KEY, "-config", config, "-subj", subject, "-keyout", key, "-out", request])
    run(["openssl", "x509", "-req", "-in", request, "-CA", t.cluster.pki / "ca.crt", "-CAkey", t.cluster.pki / "ca.key", "-set_serial", "7",
         "-out", certificate])
    assert "BMPSTRING" in run(["openssl", "asn1parse", "-in", certificate]).out
    return certificate, key


def test_api_and_kubelet_agree_on_who_a_caller_is(t):
    masters = "/O=system:masters"
    foreign = t.folder / "foreign.crt", t.folder / "foreign.key"
    run(["openssl", "req", "-x509", *NEW_KEY, "-subj", f"{masters}/CN=anna", "-out", foreign[0], "-keyout", foreign[1]])
    expired, bmp = t.issue("expired", f"{masters}/CN=anna", days=-1), in_bmp_string(t, f"{masters}/CN=jürgen")
    ports = ((tripod_cluster.API_PORT, "/api/v1/nodes"), (KUBELET_PORT, "/pods"))
    for certificate, of_api in ((t.issue("anna", f"{masters}/CN=anna"), 200), (bmp, 200), (t.issue("nameless", masters), 403), (expired, 401),
                                (foreign, 401)):
        assert [status_on(t, port, path, certificate) for port, path in ports] == [of_api, 200 if of_api == 200 else 401], certificate
    review = t.api(certificate=bmp).must("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {})
    assert review["status"]["userInfo"]["username"] == "jürgen"
    # Beside a certificate that is refused, a token still counts.
    token = t.eventually("there is a token", lambda: t.kubectl("create", "token", "default").out.strip())
    for certificate in (foreign, expired):
        assert status_on(t, tripod_cluster.API_PORT, "/api", certificate, {"Authorization": f"Bearer {token}"}) == 200


def test_an_eviction_for_a_taint_names_the_generation(t):
    api, path = t.api(), f"/api/v1/namespaces/{t.namespace()}/pods"
    api.must("POST", "/api/v1/nodes", {"metadata": {"name": "tainted"}, "spec": {"taints": [{"key": "leave", "effect": "NoExecute"}]}})
    t.cleanups.callback(api.must, "DELETE", "/api/v1/nodes/tainted")
    spec = {"nodeName": "tainted", "containers": [{"name": "main", "image": "app:1"}]}
    t.eventually("the pod is accepted", lambda: t.request("POST", path, {"metadata": {"name": "p"}, "spec": spec}))
    condition, = t.eventually("it is evicted", lambda: t.get(f"{path}/p")["status"].get("conditions"))
    assert (condition["type"], condition["observedGeneration"]) == ("DisruptionTarget", 1), condition
