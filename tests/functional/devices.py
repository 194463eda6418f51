"""Devices for pods: a driver says what nodes have, claims are made from templates, and each device has one user at a time."""

import json

NODES = 2
VARIANTS = ["kubectl-sid"]
DRIVER = "gpu.example.com"


def apply(t, *objects, namespace=None):
    t.kubectl("apply", *(["-n", namespace] if namespace else []), "-f", "-",
              stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)}))


def thing(kind, name, spec):
    return {"apiVersion": "resource.k8s.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def publish(t):
    """What drivers write: a card on each node, a large one on the second."""
    nodes = sorted(t.kubectl("get", "nodes", "-o", "jsonpath={.items[*].metadata.name}").out.split())
    slices = [thing("ResourceSlice", f"{node}-gpu", {
        "driver": DRIVER, "nodeName": node, "pool": {"name": node, "generation": 1, "resourceSliceCount": 1},
        "devices": [{"name": "gpu-0", "attributes": {"model": {"string": model}}, "capacity": {"memory": {"value": memory}}}]})
        for node, model, memory in zip(nodes, ("small", "large"), ("16Gi", "80Gi"))]
    gpus = thing("DeviceClass", "gpu", {"selectors": [{"cel": {"expression": f'device.driver == "{DRIVER}"'}}]})
    apply(t, gpus, *slices)
    return nodes


def template(name, *expressions):
    exactly = {"deviceClassName": "gpu", "selectors": [{"cel": {"expression": text}} for text in expressions]}
    return thing("ResourceClaimTemplate", name, {"spec": {"devices": {"requests": [{"name": "card", "exactly": exactly}]}}})


def pod(name, **claim):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "resourceClaims": [{"name": "gpu"} | claim],
        "containers": [{"name": "c", "image": "app:1", "resources": {"claims": [{"name": "gpu"}]}}]}}


def node_of(t, namespace, name):
    return t.kubectl("get", "pod", name, "-n", namespace, "-o", "jsonpath={.spec.nodeName}").out


def claims(t, namespace):
    lines = t.kubectl("get", "resourceclaims", "-n", namespace, "--no-headers", check=False).out.splitlines()
    return sorted(line.split()[1] for line in lines)


def test_a_card_for_each_pod(t):
    namespace = t.namespace()
    _, second = publish(t)
    apply(t, template("any"), template("large", f'device.capacity["{DRIVER}"].memory.compareTo(quantity("40Gi")) >= 0'),
          pod("wants-large", resourceClaimTemplateName="large"), namespace=namespace)
    t.eventually("the pod is where the large card is", lambda: node_of(t, namespace, "wants-large") == second)
    apply(t, pod("a", resourceClaimTemplateName="any"), pod("b", resourceClaimTemplateName="any"), namespace=namespace)
    t.eventually("one more has a card", lambda: [node_of(t, namespace, name) for name in "ab"].count("") == 1)
    waiting = "a" if not node_of(t, namespace, "a") else "b"
    t.eventually("the other one knows why it waits", lambda: "2 cannot allocate all claims" in t.kubectl(
        "describe", "pod", waiting, "-n", namespace).out)
    assert claims(t, namespace) == ["allocated,reserved", "allocated,reserved", "pending"], claims(t, namespace)
    t.kubectl("delete", "pod", "wants-large", "-n", namespace)
    t.eventually("it gets the card that is free", lambda: node_of(t, namespace, waiting) == second)
    t.kubectl("delete", "pod", "a", "b", "-n", namespace)
    t.eventually("no claim is left", lambda: claims(t, namespace) == [])


def test_a_claim_that_pods_share(t):
    namespace = t.namespace()
    first, _ = publish(t)
    spec = template("x", 'device.attributes["gpu.example.com"].model == "small"')["spec"]["spec"]
    apply(t, thing("ResourceClaim", "shared", spec), *(pod(name, resourceClaimName="shared") for name in "abc"),
          namespace=namespace)
    t.eventually("all are where the card is", lambda: {node_of(t, namespace, name) for name in "abc"} == {first})
    assert claims(t, namespace) == ["allocated,reserved"]
    t.kubectl("delete", "pod", "a", "b", "c", "-n", namespace)
    t.eventually("the claim stays, and its card is free", lambda: claims(t, namespace) == ["pending"])


def test_a_card_as_an_extended_resource(t):
    namespace = t.namespace()
    _, second = publish(t)
    apply(t, thing("DeviceClass", "large", {"extendedResourceName": "example.com/large", "selectors": [
        {"cel": {"expression": f'device.attributes["{DRIVER}"].model == "large"'}}]}))
    apply(t, {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": {"containers": [
        {"name": "c", "image": "app:1", "resources": {"limits": {"example.com/large": "1"}}}]}}, namespace=namespace)
    t.eventually("the pod is where the large card is", lambda: node_of(t, namespace, "a") == second)
    assert claims(t, namespace) == ["allocated,reserved"]
    named = t.kubectl("get", "pod", "a", "-n", namespace, "-o", "jsonpath={.status.extendedResourceClaimStatus.resourceClaimName}")
    t.kubectl("get", "resourceclaim", named.out, "-n", namespace)
    t.kubectl("delete", "pod", "a", "-n", namespace)
    t.eventually("no claim is left", lambda: claims(t, namespace) == [])
    apply(t, {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "b", "annotations": {"hollow.tripod.dev/succeeds": "true"}}, "spec": {
        "restartPolicy": "Never", "containers": [{"name": "c", "image": "app:1", "resources": {"limits": {"example.com/large": "1"}}}]}},
          namespace=namespace)
    t.eventually("the pod is done", lambda: t.kubectl("get", "pod", "b", "-n", namespace, "-o", "jsonpath={.status.phase}").out == "Succeeded", 60)
    t.eventually("its claim goes, and counts against no quota", lambda: claims(t, namespace) == [], 60)


def test_a_taint_gets_the_time_at_which_it_came(t):
    tainted = thing("ResourceSlice", "tainted", {
        "driver": DRIVER, "allNodes": True, "pool": {"name": "tainted", "generation": 1, "resourceSliceCount": 1},
        "devices": [{"name": "gpu-0", "taints": [{"key": "hot", "effect": "NoExecute"}]}]})
    made = t.kubectl("create", "-f", "-", "--dry-run=server", "-o", "json", stdin=json.dumps(tainted)).json()
    assert made["spec"]["devices"][0]["taints"][0]["timeAdded"], made


def test_wrong_ones_are_refused(t):
    for expression, why in (("device.driver", "must evaluate to bool"), ("device.name == 'x'", "undefined field 'name'")):
        wrong = thing("DeviceClass", "wrong", {"selectors": [{"cel": {"expression": expression}}]})
        refused = t.kubectl("create", "-f", "-", stdin=json.dumps(wrong), check=False)
        assert refused.code != 0 and why in refused.err, refused


def test_a_taint_rule_keeps_pods_off_a_device_and_evicts_them(t):
    namespace, api = t.namespace(), t.api()
    first, second = publish(t)
    rules = "/apis/resource.k8s.io/v1/devicetaintrules"

    def rule(name, effect, **selector):
        api.must("POST", rules, thing("DeviceTaintRule", name, {"deviceSelector": selector, "taint": {"key": "hot", "effect": effect}}))
        t.cleanups.callback(api.request, "DELETE", f"{rules}/{name}")

    def condition(name):
        return api.must("GET", f"{rules}/{name}").get("status", {}).get("conditions", [{}])[0]
    rule("first", "NoSchedule", driver=DRIVER, pool=first)
    rule("other-driver", "NoExecute", driver="other.example.com")
    rule("other-device", "NoExecute", device="gpu-1")
    apply(t, template("any"), pod("a", resourceClaimTemplateName="any"), namespace=namespace)
    t.eventually("it gets the card without a taint", lambda: node_of(t, namespace, "a") == second)
    apply(t, pod("b", resourceClaimTemplateName="any"), namespace=namespace)
    t.eventually("the next one waits", lambda: "cannot allocate all claims" in t.kubectl("describe", "pod", "b", "-n", namespace).out)
    api.must("DELETE", f"{rules}/first")
    t.eventually("it runs once the rule is gone", lambda: node_of(t, namespace, "b") == first)
    rule("second", "None", pool=second, device="gpu-0")
    t.eventually("a rule without an effect tells what it would do", lambda: "1 pod would be evicted" in condition("second").get("message", ""))
    assert node_of(t, namespace, "a") == second
    api.must("PATCH", f"{rules}/second", {"spec": {"taint": {"effect": "NoExecute"}}})
    t.eventually("the pod on that card goes", lambda: t.kubectl("get", "pods", "-n", namespace, "-o", "name").out.split() == ["pod/b"])
    t.eventually("the rule reports it", lambda: condition("second")["reason"] == "Completed")
    assert (condition("second")["status"], condition("second")["observedGeneration"]) == ("False", 2), condition("second")
    t.kubectl("delete", "pod", "b", "-n", namespace)
