"""Conformance specs of Kubernetes 1.36 and 1.37 that ask more of the API server and the controllers than specs_api.py shows."""

from specs_api import DEPLOYMENT, TOLD, everything, root_of

BOARDS = 1
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
STRATEGIC = "application/strategic-merge-patch+json"


def scaled(replicas):
    return {"spec": {"replicas": replicas, "template": {"spec": {"containers": [{"name": "main", "image": f"app:{replicas}"}]}}}}


# "plural" or "plural/subresource": (what a PATCH changes, what a PUT changes after it). The objects are those of kubectl_kinds.py.
CHANGES = {
    "configmaps": [{"data": {"a": value}} for value in ("patched", "replaced")],
    "deviceclasses": [{"spec": {"selectors": [{"cel": {"expression": text}}]}} for text in ("false", "2 < 1")],
    "devicetaintrules": [{"spec": {"taint": {"value": value}}} for value in ("patched", "replaced")],
    "events": [{"message": "patched"}, {"series": {"count": 7, "lastObservedTime": "2026-01-01T00:00:00.000000Z"}}],
    "jobs/status": [{"metadata": {"annotations": {"told": value}}} for value in ("patched", "replaced")],
    "limitranges": [{"spec": {"limits": [{"type": "Container", "max": {"cpu": cpu}}]}} for cpu in ("3", "4")],
    "mutatingadmissionpolicies": [{"spec": {"failurePolicy": policy}} for policy in ("Ignore", "Fail")],
    "namespaces/status": [{"status": {"conditions": [TOLD | {"type": name}]}} for name in ("Patched", "Replaced")],
    "persistentvolumeclaims/status": [{"status": {"conditions": [TOLD | {"type": name}]}} for name in ("Patched", "Replaced")],
    "poddisruptionbudgets": [{"spec": {"minAvailable": count}} for count in ("20%", 2)],
    "replicasets": [scaled(1), scaled(2)],
    "resourceclaims/status": [{"status": {"allocation": {}}}] * 2,
    "resourceslices": [{"spec": {"devices": [{"name": name}]}} for name in ("first", "second")],
    "serviceaccounts": [{"automountServiceAccountToken": mounts} for mounts in (False, True)],
    "statefulsets": [scaled(2), scaled(3)],
    "storageversionmigrations/status": [{"status": {"conditions": [TOLD | {"type": name}]}} for name in ("Patched", "Replaced")],
    "volumeattachments/status": [{"status": {"attached": attached}} for attached in (True, False)],
}
FIRST_STATUSES = {"namespaces": {"phase": "Active"}, "persistentvolumeclaims": {"phase": "Pending"}, "volumeattachments": {"attached": False}}


def contains(actual, wanted):
    if isinstance(wanted, dict):
        return all(key in actual and contains(actual[key], value) for key, value in wanted.items())
    if isinstance(wanted, list):
        return all(any(contains(each, value) for each in actual) for value in wanted)
    return actual == wanted


def merged(live, change):
    if not isinstance(live, dict) or not isinstance(change, dict):
        return change
    return live | {key: merged(live.get(key), value) for key, value in change.items()}


def replace(t, api, path, change):
    """Retries, because controllers write the object too."""
    return t.eventually(f"{path} is replaced", lambda: api.must("PUT", path, merged(api.must("GET", path), change)))


def test_fields_are_patched_and_replaced(t):
    api, namespace = t.api(), t.namespace()
    items = dict(everything(namespace))
    for resource, (patch, replacement) in CHANGES.items():
        plural, slash, subresource = resource.partition("/")
        item = next(item for name, item in items.items() if name.partition(".")[0] == plural)
        inside = f"/namespaces/{namespace}" if "namespace" in item["metadata"] else ""
        collection = f"{root_of(item['apiVersion'])}{inside}/{plural}"
        one = f"{collection}/{item['metadata']['name']}"
        api.must("POST", collection, item)
        t.cleanups.callback(api.request, "DELETE", one)
        path = one + slash + subresource
        first = api.must("GET", path).get("status", {})  # clients read a missing boolean as false
        assert all(first.get(key, False) == value for key, value in FIRST_STATUSES.get(plural, {}).items()), first
        patched = api.must("PATCH", path, patch, STRATEGIC)
        assert contains(patched, patch), patched
        replaced = replace(t, api, path, replacement)
        assert contains(replaced, replacement), replaced


def test_deleting_a_collection_spares_other_labels(t):
    api, services = t.api(), f"/api/v1/namespaces/{t.namespace()}/services"
    for name, fate in (("a", "goes"), ("b", "stays"), ("c", "goes")):
        api.must("POST", services, {"metadata": {"name": name, "labels": {"fate": fate}}, "spec": {"ports": [{"port": 80}]}})
    assert len(api.must("GET", services)["items"]) == 3
    api.must("DELETE", f"{services}?labelSelector=fate%3Dgoes")
    assert [each["metadata"]["name"] for each in api.must("GET", services)["items"]] == ["b"]


def test_the_status_of_a_quota_follows_its_spec(t):
    api, quotas = t.api(), f"/api/v1/namespaces/{t.namespace()}/resourcequotas"
    one = f"{quotas}/one"
    first, second, wrong = ({"hard": {"cpu": str(n), "memory": f"{n}Gi"}} for n in (1, 2, 9))

    def wait_for_limits(limits):
        t.eventually(f"spec and status say {limits}", lambda: contains(api.must("GET", f"{one}/status"), {"spec": limits, "status": limits}))
    api.must("POST", quotas, {"metadata": {"name": "one"}, "spec": first})
    wait_for_limits(first)
    assert contains(replace(t, api, f"{one}/status", {"status": wrong}), {"spec": first, "status": wrong})
    assert api.must("PATCH", one, {"spec": second})["spec"] == second
    wait_for_limits(second)
    assert contains(api.must("PATCH", f"{one}/status", {"spec": wrong, "status": wrong}), {"spec": second, "status": wrong})
    wait_for_limits(second)


def test_a_service_without_pods_has_empty_endpoints(t):
    api, namespace = t.api(), t.namespace()
    inside = f"/api/v1/namespaces/{namespace}"

    def slices():
        return api.must("GET", f"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices?"
                               "labelSelector=kubernetes.io/service-name%3Dweb")["items"]
    api.must("POST", f"{inside}/services", {"metadata": {"name": "web"}, "spec": {"selector": {"app": "none"}, "ports": [{"port": 80}]}})
    assert not t.eventually("it has Endpoints", lambda: api.must("GET", f"{inside}/endpoints/web")).get("subsets")
    one, = t.eventually("it has a slice", slices)
    assert not one["endpoints"] and one["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"] == "endpointslice-controller.k8s.io", one
    api.must("DELETE", f"{inside}/services/web")
    t.eventually("both go with the service", lambda: not slices() and api.get(f"{inside}/endpoints/web")[0] == 404)


def test_a_policy_changes_a_deployment(t):
    api, namespace = t.api(), t.namespace()
    expressions = ("Object{metadata: Object.metadata{annotations: {'changed': 'yes'}}}",
                   "Object{spec: Object.spec{replicas: object.spec.replicas + 5}}")
    for plural, spec in (
            ("mutatingadmissionpolicies", {
                "matchConstraints": {"resourceRules": [
                    {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["deployments"]}]},
                "reinvocationPolicy": "Never",
                "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": each}} for each in expressions]}),
            ("mutatingadmissionpolicybindings", {
                "policyName": namespace,
                "matchResources": {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}})):
        api.must("POST", f"{ADMISSION}/{plural}", {"metadata": {"name": namespace}, "spec": spec})
        t.cleanups.callback(api.request, "DELETE", f"{ADMISSION}/{plural}/{namespace}")
    deployments = f"/apis/apps/v1/namespaces/{namespace}/deployments"
    changed = {"metadata": {"annotations": {"changed": "yes"}}, "spec": {"replicas": 5}}
    t.eventually("the policy counts", lambda: contains(api.must("POST", f"{deployments}?dryRun=All", DEPLOYMENT), changed))
    api.must("POST", deployments, DEPLOYMENT)
    assert contains(api.must("GET", f"{deployments}/web"), changed)


def test_a_new_webhook_needs_match_conditions_that_compile(t):
    webhook = {"name": "story.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
               "clientConfig": {"url": "https://127.0.0.1/"}, "matchConditions": [{"name": "broken", "expression": "object.( ["}]}
    for kind in ("mutating", "validating"):
        t.api().refused(422, "compilation failed", "POST", f"{ADMISSION}/{kind}webhookconfigurations",
                        {"metadata": {"name": "story"}, "webhooks": [webhook]})


def test_a_requested_token_passes_its_review(t):
    api, namespace = t.api(), t.namespace()
    accounts = f"/api/v1/namespaces/{namespace}/serviceaccounts"
    api.must("POST", accounts, {"metadata": {"name": "robot"}})
    token = api.must("POST", f"{accounts}/robot/token", {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}})
    review = api.must("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {
        "apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token["status"]["token"]}})["status"]
    assert contains(review, {"authenticated": True, "user": {"username": f"system:serviceaccount:{namespace}:robot"}}), review
    assert "error" not in review, review
