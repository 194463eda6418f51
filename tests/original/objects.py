"""Objects of every kind, as they are and changed at random, are sent to a real kube-apiserver and to tripod: code, object with what is
filled in, complaints, warnings and Tables are the same. What differs and stays so is in known.py.

TRIPOD_ORIGINAL_QUESTIONS=N changes so many objects, TRIPOD_ORIGINAL_SEED=N begins with that one."""

import json
import os
import random

import original
from compare import Pair, Speaker
from harness import Failure
from known import KNOWN
from kubectl_kinds import manifests
from mutations import Mutator
from samples import samples

BOARDS = 1
OVERRIDES = {("node", "roles"): "etcd, apiserver, balancer"}  # nobody else writes
QUESTIONS = int(os.environ.get("TRIPOD_ORIGINAL_QUESTIONS", "2000"))
SEED = int(os.environ.get("TRIPOD_ORIGINAL_SEED", "1"))
NAMESPACE, APART = "same", "apart"
# Written by machines, or by few people: seen as they are, not changed at random.
RARE = {"APIService", "CSIDriver", "CSINode", "CSIStorageCapacity", "CertificateSigningRequest", "ControllerRevision",
        "CustomResourceDefinition", "DeviceClass", "FlowSchema", "IPAddress", "Lease", "PriorityLevelConfiguration", "ResourceClaim",
        "ResourceClaimTemplate", "ResourceSlice", "RuntimeClass", "ServiceCIDR", "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicyBinding", "VolumeAttachment", "VolumeAttributesClass"}
LIMITS = {"LimitRange", "ResourceQuota"}  # live apart: of several, each server asks another one first
APPLY = "application/apply-patch+yaml"
PATCHES = ("application/merge-patch+json", "application/strategic-merge-patch+json")
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
BOTH = {}


class Resources:
    """Where objects of a kind live, by the discovery of the real server."""

    def __init__(self, api):
        self.api, self.known = api, {}

    def of(self, item):
        version = item["apiVersion"]
        root = f"/api/{version}" if "/" not in version else f"/apis/{version}"
        if version not in self.known:
            self.known[version] = {r["kind"]: r for r in reversed(self.api.must("GET", root)["resources"]) if "/" not in r["name"]}
        return root, self.known[version][item["kind"]]

    def has(self, item, subresource):
        root, resource = self.of(item)
        return any(r["name"] == f"{resource['name']}/{subresource}" for r in self.api.must("GET", root)["resources"])

    def namespaced(self, item):
        return self.of(item)[1]["namespaced"]

    def collection(self, item):
        root, resource = self.of(item)
        place = f"/namespaces/{item['metadata'].get('namespace', NAMESPACE)}" if resource["namespaced"] else ""
        return f"{root}{place}/{resource['name']}"

    def path(self, item):
        return f"{self.collection(item)}/{item['metadata']['name']}"


def both(t):
    """The servers of this story, and all objects that it begins with."""
    if not BOTH:
        real = original.Original(t.cluster, {"feature-gates": "ContainerRestartRules=true"}).start()  # on in 1.36
        apis = real.api(), t.api()
        pair = Pair(*(Speaker(api) for api in apis), known=KNOWN)
        resources = Resources(apis[0])
        for api in apis:
            for name in (NAMESPACE, APART):
                api.must("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
            api.must("POST", f"/api/v1/namespaces/{NAMESPACE}/serviceaccounts", {"metadata": {"name": "default"}})
        items = [item for _, item in manifests(NAMESPACE) if not too_new(resources, item)]
        items += list(samples(NAMESPACE, resources.namespaced))
        for item in items:
            if item["kind"] in LIMITS:
                item["metadata"]["namespace"] = APART
            if "aggregationRule" in item:  # tripod soon replaces its rules by those of the selected roles, which must be the same
                labels = item["aggregationRule"]["clusterRoleSelectors"][0]["matchLabels"]
                for api in apis:
                    api.must("POST", resources.collection(item), {"metadata": {"name": "selected", "labels": labels}, "rules": item["rules"]})
        BOTH.update(real=real, pair=pair, resources=resources, items=items, mutator=Mutator(apis[0].must("GET", "/openapi/v2"), items))
    return BOTH["pair"], BOTH["resources"], BOTH["items"]


def too_new(resources, item):
    try:
        resources.of(item)
        return False
    except (KeyError, Failure):
        return True


def settle(pair, codes=()):
    """Fails if something differs."""
    print(f"    {pair.asked} requests, answered {dict(sorted(pair.codes.items()))}", flush=True)
    missing = [code for code in codes if not pair.codes[code]]
    assert not missing, f"nothing was answered by {missing}"
    if pair.found:
        text, count = pair.report(), len(pair.found)
        pair.found.clear()
        raise Failure(f"{count} differences\n{text}")


def test_life(t):
    """Created, seen in every form, patched in every way."""
    pair, resources, items = both(t)
    for item in items:
        kind, path = item["kind"], resources.path(item)
        (code, _), _ = pair.ask(f"{kind} create", "POST", resources.collection(item), item)
        if code != 201:
            continue
        pair.ask(f"{kind} again", "POST", resources.collection(item), item)
        pair.ask(f"{kind} get", "GET", path)
        pair.ask(f"{kind} table", "GET", path, accept=TABLE)
        pair.ask(f"{kind} metadata", "GET", path, accept="application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io")
        for form in PATCHES:
            pair.ask(f"{kind} patch", "PATCH", path, {"metadata": {"labels": {"patched": "yes"}}}, form)
        pair.ask(f"{kind} json patch", "PATCH", path, [{"op": "add", "path": "/metadata/annotations", "value": {"a": "b"}}],
                 "application/json-patch+json")
        pair.ask(f"{kind} apply", "PATCH", f"{path}?fieldManager=me", item, APPLY)
        pair.ask(f"{kind} apply by force", "PATCH", f"{path}?fieldManager=me&force=true", item, APPLY)
    settle(pair, (200, 201, 409))


def test_changed_at_random(t):
    pair, resources, items = both(t)
    mutator = BOTH["mutator"]
    common = [item for item in items if item["kind"] not in RARE]
    for number in range(SEED, SEED + QUESTIONS):
        chance = random.Random(number)
        item = chance.choice(common)
        changed = mutator.changed(chance, item)
        kind, how = item["kind"], chance.random()
        if how < 0.6:
            changed["metadata"]["name"] += "-new"
            strict = chance.choice(("Warn", "Warn", "Strict", "Ignore"))
            pair.ask(f"{kind} create {number}", "POST", f"{resources.collection(item)}?dryRun=All&fieldValidation={strict}", changed)
        elif how < 0.85:
            pair.ask(f"{kind} replace {number}", "PUT", f"{resources.path(item)}?dryRun=All", changed)
        else:
            patch = {key: changed[key] for key in changed if changed[key] != item.get(key)}
            pair.ask(f"{kind} patch {number}", "PATCH", f"{resources.path(item)}?dryRun=All", patch, chance.choice(PATCHES))
    settle(pair, (200, 201, 422))


def test_status_and_scale(t):
    pair, resources, items = both(t)
    mutator = BOTH["mutator"]
    for number, item in enumerate(items * 4):
        chance = random.Random(SEED + number)
        kind, path = item["kind"], resources.path(item)
        if resources.has(item, "status") and "status" in mutator.schema_of(item)["properties"]:
            pair.ask(f"{kind} status {number}", "PUT", f"{path}/status?dryRun=All", mutator.changed(chance, item, "status"))
        if resources.has(item, "scale") and number < len(items):
            pair.ask(f"{kind} scale", "GET", f"{path}/scale")
            for replicas in (3, 0, -1, "many"):
                pair.ask(f"{kind} scaled", "PATCH", f"{path}/scale", {"spec": {"replicas": replicas}}, PATCHES[0])
            pair.ask(f"{kind} after scale", "GET", path)
    settle(pair, (200, 422))


# Options of a deletion, and whether it is only tried.
DELETIONS = [{"dryRun": ["All"]}, {"dryRun": ["Some"]}, {"propagationPolicy": "Sometimes"}, {"preconditions": {"uid": "another"}},
             {"preconditions": {"resourceVersion": "1"}}, {"orphanDependents": True, "propagationPolicy": "Orphan"},
             {"dryRun": ["All"], "propagationPolicy": "Foreground"}, {"dryRun": ["All"], "propagationPolicy": "Orphan"},
             {"dryRun": ["All"], "gracePeriodSeconds": 0}]


def test_deletion(t):
    pair, resources, items = both(t)
    for item in items:
        kind, path = item["kind"], resources.path(item)
        for options in DELETIONS:
            pair.ask(f"{kind} delete {json.dumps(options)}", "DELETE", path, {"kind": "DeleteOptions", "apiVersion": "v1", **options})
        pair.ask(f"{kind} delete", "DELETE", path)
        pair.ask(f"{kind} deleted", "GET", path)
        pair.ask(f"{kind} delete again", "DELETE", path)
    settle(pair, (200, 404, 409, 422))


def test_end(t):
    BOTH["real"].stop()
