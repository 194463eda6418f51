"""A custom kind whose versions a webhook converts, by real kubectl: read, listed, watched, changed and applied in each version, whatever
version lies in etcd, and gone although nobody converts it any more."""

import json

from webhook_server import WebhookServer

BOARDS = 1
VARIANTS = ["kubectl-sid"]
SERVERS = []  # one for all tests
TEXT = {"type": "string"}


def converted(group, item, wanted):
    """v1 has spec.hostPort, v2 spec.host and spec.port."""
    item = json.loads(json.dumps(item))
    spec = item.get("spec", {})
    if wanted == f"{group}/v2" and "hostPort" in spec:
        spec["host"], _, spec["port"] = spec.pop("hostPort").partition(":")
    elif wanted == f"{group}/v1" and "host" in spec:
        spec["hostPort"] = f"{spec.pop('host')}:{spec.pop('port', '')}"
    return item | {"apiVersion": wanted}


def convert(request):
    wanted = request["desiredAPIVersion"]
    items = [converted(wanted.partition("/")[0], item, wanted) for item in request["objects"]]
    return {"result": {"status": "Success"}, "convertedObjects": items}


ANSWERS = {
    "/convert": convert,
    "/refuse": lambda _: {"result": {"status": "Failure", "message": "no idea"}, "convertedObjects": []},
    "/rename": lambda r: convert(r) | {"convertedObjects": [
        item | {"metadata": item["metadata"] | {"name": "other"}} for item in convert(r)["convertedObjects"]]},
}


def server(t):
    if not SERVERS:
        SERVERS.append(WebhookServer(t.folder, ANSWERS))
    return SERVERS[0]


def versions(storage):
    def schema(*names):
        return {"openAPIV3Schema": {"type": "object", "properties": {"spec": {"type": "object", "properties": dict.fromkeys(names, TEXT)}}}}
    return [{"name": "v1", "served": True, "storage": storage == "v1", "schema": schema("hostPort", "note")},
            {"name": "v2", "served": True, "storage": storage == "v2", "schema": schema("host", "port", "note"),
             "selectableFields": [{"jsonPath": ".spec.host"}]}]


class Kind:
    """`places` of a group of its own, and a namespace for them."""

    def __init__(self, t, path="/convert"):
        self.t, self.namespace = t, t.namespace()
        self.group = f"{self.namespace}.example.com"
        self.name = f"places.{self.group}"
        definition = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": self.name},
                      "spec": {"group": self.group, "scope": "Namespaced", "versions": versions("v1"),
                               "names": {"plural": "places", "kind": "Place"},
                               "conversion": {"strategy": "Webhook", "webhook": {
                                   "clientConfig": server(t).client(path), "conversionReviewVersions": ["v1"]}}}}
        t.kubectl("create", "-f", "-", stdin=json.dumps(definition))
        t.cleanups.callback(t.kubectl, "delete", "crd", self.name, "--ignore-not-found", "--wait=false", check=False)
        t.kubectl("wait", "--for=condition=Established", f"crd/{self.name}", "--timeout=50s")
        t.eventually("both versions are served", lambda: f"{self.group}/v2" in t.kubectl("api-versions").out)

    def store_as(self, version):
        self.t.kubectl("patch", "crd", self.name, "--type=merge", "-p", json.dumps({"spec": {"versions": versions(version)}}))

    def place(self, version, name, **spec):
        return json.dumps({"apiVersion": f"{self.group}/{version}", "kind": "Place", "metadata": {"name": name}, "spec": spec})

    def kubectl(self, *arguments, **how):
        return self.t.kubectl(*arguments, "-n", self.namespace, **how)

    def get(self, version, name="", **how):
        return self.kubectl("get", f"places.{version}.{self.group}", *([name] if name else []), "-o", "json", **how)

    def spec(self, version, name):
        found = self.get(version, name).json()
        assert found["apiVersion"] == f"{self.group}/{version}", found
        return found["spec"]

    def stored(self, name):
        return json.loads(self.t.etcdctl("get", "--print-value-only", f"/registry/{self.group}/places/{self.namespace}/{name}").out)


def test_each_version_of_one_object(t):
    kind = Kind(t)
    kind.kubectl("create", "-f", "-", stdin=kind.place("v1", "a", hostPort="one:80"))
    assert kind.spec("v2", "a") == {"host": "one", "port": "80"}
    watched = f"/apis/{kind.group}/v2/namespaces/{kind.namespace}/places?watch=1"
    with t.kubectl_background("get", "--raw", watched) as seen:
        seen.wait_for_line("the object as it was", lambda line: '"port":"80"' in line and f"{kind.group}/v2" in line)
        kind.kubectl("patch", f"places.v2.{kind.group}", "a", "--type=merge", "-p", '{"spec":{"port":"81"}}')
        seen.wait_for_line("its change", lambda line: '"MODIFIED"' in line and '"port":"81"' in line)
    assert kind.spec("v1", "a") == {"hostPort": "one:81"}
    assert kind.stored("a")["apiVersion"] == f"{kind.group}/v1"
    kind.kubectl("create", "-f", "-", stdin=kind.place("v2", "b", host="two", port="82"))
    assert kind.stored("b")["spec"] == {"hostPort": "two:82"}
    unknown = kind.kubectl("create", "-f", "-", stdin=kind.place("v2", "c", hostPort="three:83"), check=False)
    assert 'unknown field "spec.hostPort"' in unknown.err, unknown


def test_a_field_selector_reads_the_version_that_was_asked_for(t):
    kind = Kind(t)
    path = f"/apis/{kind.group}/v2/namespaces/{kind.namespace}/places"

    def names(query=""):
        return [item["metadata"]["name"] for item in t.kubectl("get", "--raw", path + query).json()["items"]]

    def move(name, host):
        kind.kubectl("patch", f"places.v1.{kind.group}", name, "--type=merge", "-p", json.dumps({"spec": {"hostPort": f"{host}:80"}}))

    for name, host in (("a", "one"), ("b", "two"), ("c", "two")):
        kind.kubectl("create", "-f", "-", stdin=kind.place("v1", name, hostPort=f"{host}:80"))
    assert names("?fieldSelector=spec.host%3Dtwo") == ["b", "c"]
    with t.kubectl_background("get", "--raw", f"{path}?watch=1&fieldSelector=spec.host%3Done") as seen:
        seen.wait_for_line("the object as it was", lambda line: '"ADDED"' in line)
        move("c", "three")
        move("b", "one")
        move("a", "two")
        seen.wait_for_line("one has left", lambda line: '"DELETED"' in line)
        events = [(each["type"], each["object"]["metadata"]["name"], each["object"]["spec"]["host"]) for each in map(json.loads, seen.lines)]
    assert events == [("ADDED", "a", "one"), ("ADDED", "b", "one"), ("DELETED", "a", "one")], events
    t.kubectl("delete", "--raw", f"{path}?fieldSelector=spec.host!%3Done")
    assert names() == ["b"]


def test_objects_of_both_versions_lie_in_etcd(t):
    kind = Kind(t)
    kind.kubectl("create", "-f", "-", stdin=kind.place("v1", "old", hostPort="one:80"))
    kind.store_as("v2")

    def stored_as_v2():
        kind.kubectl("delete", f"places.v2.{kind.group}", "new", "--ignore-not-found")
        kind.kubectl("create", "-f", "-", stdin=kind.place("v1", "new", hostPort="two:81"))
        return kind.stored("new")["apiVersion"] == f"{kind.group}/v2"
    t.eventually("new objects are stored as v2", stored_as_v2)
    assert kind.stored("old")["apiVersion"] == f"{kind.group}/v1"
    assert [item["spec"] for item in kind.get("v2").json()["items"]] == [{"host": "two", "port": "81"}, {"host": "one", "port": "80"}]
    assert [item["spec"] for item in kind.get("v1").json()["items"]] == [{"hostPort": "two:81"}, {"hostPort": "one:80"}]
    # As migrations do: a write that changes nothing stores the object anew.
    kind.kubectl("replace", "-f", "-", stdin=kind.get("v2", "old").out)
    assert kind.stored("old")["apiVersion"] == f"{kind.group}/v2"


def test_owners_of_fields_in_other_versions(t):
    kind = Kind(t)

    def apply(manager, text, *more, check=True):
        return kind.kubectl("apply", "--server-side", f"--field-manager={manager}", "-f", "-", *more, stdin=text, check=check)
    apply("one", kind.place("v1", "a", hostPort="one:80"))
    apply("two", kind.place("v2", "a", note="mine"))
    assert kind.spec("v2", "a") == {"host": "one", "port": "80", "note": "mine"}
    taken = apply("two", kind.place("v2", "a", note="mine", host="two"), check=False)
    assert taken.code != 0 and 'conflict with "one"' in taken.err, taken
    apply("two", kind.place("v2", "a", note="mine", host="two"), "--force-conflicts")
    assert kind.spec("v1", "a") == {"hostPort": "two:80", "note": "mine"}


def test_a_webhook_that_does_not_convert(t):
    for path, why in (("/refuse", "failed: no idea"), ("/rename", "returned invalid object: must have the same name: a != other")):
        kind = Kind(t, path)
        kind.kubectl("create", "-f", "-", stdin=kind.place("v1", "a", hostPort="one:80"))
        assert kind.spec("v1", "a") == {"hostPort": "one:80"}
        refused = kind.get("v2", "a", check=False)
        assert refused.code != 0 and f"conversion webhook for {kind.group}/v1, Kind=Place {why}" in refused.err, refused
        kind.store_as("v2")
        t.kubectl("delete", "crd", kind.name, "--timeout=50s")
