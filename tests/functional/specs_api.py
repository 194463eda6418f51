"""What Kubernetes' conformance suite has come to ask of the API since 1.20, over plain HTTPS: all verbs of every kind,
discovery, pages, unknown fields, policies, and what each cluster has."""

import base64
import concurrent.futures
import http.server
import json
import ssl
import threading
from urllib.parse import quote

from harness import Api, Skip, run, tripod_cluster
from kubectl_kinds import manifests
from netlab import OwnLoopback, ip, why_not

PLACE = OwnLoopback(3, ["kubectl-1.32", "etcdctl"])
OUTSIDE = "198.51.100.78"  # nobody is led to loopback addresses; this one is put on that interface
TOLD = {"type": "Told", "status": "True", "reason": "Story", "message": "told", "lastTransitionTime": "2026-01-01T00:00:00Z"}
# What is written into a status that has no conditions.
STATUSES = {
    "cronjobs": {"lastScheduleTime": "2026-01-01T00:00:00Z"},
    "ingresses": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}},
    "persistentvolumes": {"reason": "Story", "message": "told"},
    "podcertificaterequests": {"conditions": [TOLD | {"type": "Denied"}]},
    "resourceclaims": {"allocation": {"devices": {"results": [
        {"request": "one", "driver": "example.com", "pool": "one", "device": "one"}]}}},
    "resourcequotas": {"hard": {"pods": "7"}},
    "volumeattachments": {"attached": True},
}
DEPLOYMENT = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {
    "replicas": 0, "selector": {"matchLabels": {"app": "web"}},
    "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "app:1"}]}}}}


def root_of(version):
    return f"/apis/{version}" if "/" in version else f"/api/{version}"


def served(api):
    """Verbs by version and resource, those of subresources included: one answer for each version."""
    versions = ["v1"]
    for group in api.must("GET", "/apis")["groups"]:
        versions += [each["groupVersion"] for each in group["versions"]]
        assert group["preferredVersion"] in group["versions"], group
    found = {}
    for version in versions:
        answer = api.must("GET", root_of(version))
        assert answer["groupVersion"] == version and answer["resources"], answer
        found |= {(version, each["name"]): tuple(sorted(each["verbs"])) for each in answer["resources"]}
    return found


def served_at_once(api):
    """The same from the two answers of aggregated discovery."""
    found = {}
    for path in ("/api", "/apis"):
        answer = api.must("GET", path, headers={
            "Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"})
        assert (answer["kind"], answer["apiVersion"]) == ("APIGroupDiscoveryList", "apidiscovery.k8s.io/v2"), answer
        for group in answer["items"]:
            for each in group["versions"]:
                name = "/".join(filter(None, (group["metadata"].get("name"), each["version"])))
                for resource in each["resources"]:
                    found[name, resource["resource"]] = tuple(sorted(resource["verbs"]))
                    for below in resource.get("subresources", []):
                        found[name, f"{resource['resource']}/{below['subresource']}"] = tuple(sorted(below["verbs"]))
    return found


def test_discovery(t):
    api = t.api()
    known = served(api)
    assert served_at_once(api) == known, set(known.items()) ^ set(served_at_once(api).items())
    group, _ = define(t, {"type": "object"})
    for board in (1, 2, 3):
        t.eventually("a new kind is listed", lambda board=board: (f"{group}/v1", "things") in served_at_once(t.api(board)))


def define(t, *schemas):
    """A kind of its own with a version for each schema: (group, path of each version)."""
    name = t.namespace()
    group = f"{name}.example.com"
    versions = [{"name": f"v{n}", "served": True, "storage": n == 1, "schema": {"openAPIV3Schema": schema}}
                for n, schema in enumerate(schemas, 1)]
    api = t.api()
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    api.must("POST", definitions, {"metadata": {"name": f"things.{group}"}, "spec": {
        "group": group, "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"}, "versions": versions}})
    t.cleanups.callback(t.kubectl, "delete", "crd", f"things.{group}", "--wait=false", check=False)
    t.eventually("the kind is served", lambda: api.get(f"/apis/{group}/v{len(schemas)}/things")[0] == 200)
    return group, [f"/apis/{group}/{version['name']}/things" for version in versions]


# Every kind


class Life:
    """An object is made, read, changed and deleted, twice. One server is written to, another one read, a third one watched."""

    def __init__(self, t, plural, item, verbs):
        self.t, self.plural, self.item = t, plural.partition(".")[0], item
        metadata, root = item["metadata"], root_of(item["apiVersion"])
        inside = f"/namespaces/{metadata['namespace']}" if "namespace" in metadata else ""
        self.everywhere, self.collection = f"{root}/{self.plural}", f"{root}{inside}/{self.plural}"
        self.one, self.mine = f"{self.collection}/{metadata['name']}", f"?labelSelector=story%3D{metadata['name']}"
        self.verbs = verbs[item["apiVersion"], self.plural]
        self.has_status = (item["apiVersion"], f"{self.plural}/status") in verbs
        metadata["labels"] = {"story": metadata["name"]}
        self.writer, self.reader, self.watcher = (t.api(board, timeout=30) for board in (1, 2, 3))

    def run(self):
        usual = {"create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"}
        assert usual - set(self.verbs) == ({"deletecollection"} if self.plural == "namespaces" else set()), self.verbs
        begin = self.watcher.must("GET", self.everywhere + self.mine)["metadata"]["resourceVersion"]
        made = self.writer.must("POST", self.collection, self.item)
        found = [each["metadata"]["uid"] for each in self.reader.must("GET", self.everywhere + self.mine)["items"]]
        assert found == [made["metadata"]["uid"]], found
        self.writer.must("PATCH", self.one, {"metadata": {"annotations": {"told": "patched"}}})
        assert self.reader.must("GET", self.one)["metadata"]["annotations"]["told"] == "patched"
        written = self.write_status() if self.has_status else None
        self.remove(self.one)
        of_kubeadm = {**self.item, "metadata": {**self.item["metadata"], "resourceVersion": "0"}}
        self.writer.must("POST", self.collection, of_kubeadm)
        self.replace(self.one, lambda live: live["metadata"].update(annotations={"told": "replaced"}))
        assert self.reader.must("GET", self.one)["metadata"]["annotations"]["told"] == "replaced"
        self.remove(self.collection + self.mine if "deletecollection" in self.verbs else self.one)
        self.look_back(begin, written)

    def remove(self, path):
        self.writer.must("DELETE", path)
        if self.plural == "servicecidrs":  # its controller takes ten seconds to be sure that no address is in use
            self.writer.request("PATCH", self.one, {"metadata": {"finalizers": None}}, "application/merge-patch+json")
        self.t.eventually(f"{self.one} is gone", lambda: self.reader.get(self.one)[0] == 404, 60)

    def replace(self, path, change):
        """Controllers write, too: who comes too late looks again."""
        def attempt():
            live = self.writer.must("GET", path)
            change(live)
            return self.writer.must("PUT", path, live)
        return self.t.eventually(f"{path} is replaced", attempt)

    def told(self, live):
        """Its status with something new in it."""
        known = live.get("status", {})
        return known | STATUSES.get(self.plural, {"conditions": [*(each for each in known.get("conditions", []) if each["type"] != TOLD["type"]), TOLD]})

    def is_told(self, live):
        known = live.get("status", {})
        if self.plural in STATUSES:
            return known | STATUSES[self.plural] == known
        return any(each["type"] == TOLD["type"] for each in known.get("conditions", []))

    def write_status(self):
        """Neither of an object and its status can be changed through the other."""
        live = self.reader.must("GET", f"{self.one}/status")
        ignored = self.writer.must("PATCH", self.one, {"status": self.told(live)})
        assert not self.is_told(ignored), ignored

        def patch():
            """With a precondition: an old status, merged into what a controller has written since, may be invalid."""
            current = self.writer.must("GET", f"{self.one}/status")
            return self.writer.must("PATCH", f"{self.one}/status", {
                "metadata": {"resourceVersion": current["metadata"]["resourceVersion"]}, "status": self.told(current)})
        patched = self.t.eventually(f"the status of {self.one} is patched", patch)
        assert self.is_told(patched), patched
        specs = []  # as each attempt read it: controllers change the spec of a node meanwhile

        def change(current):
            specs.append(current.get("spec"))
            current.update(status=self.told(current), spec={})
        written = self.replace(f"{self.one}/status", change)
        assert self.is_told(written) and written.get("spec") == specs[-1], (written, specs)
        return written

    def look_back(self, begin, written):
        """A watch that begins in the past tells of both lives."""
        events = []
        for event in self.watcher.watch(f"{self.everywhere}{self.mine}&watch=1&resourceVersion={begin}"):
            events.append(event)
            if [each["type"] for each in events].count("DELETED") == 2:
                break
        kinds = [event["type"] for event in events]
        assert kinds[0] == "ADDED" and kinds.count("ADDED") == 2 and kinds.count("MODIFIED") >= 2, kinds
        versions = {event["object"]["metadata"]["resourceVersion"]: event["object"] for event in events}
        assert not written or versions[written["metadata"]["resourceVersion"]]["status"] == written["status"], written


def everything(namespace):
    """(plural, object) of all kinds."""
    for plural, item in manifests(namespace):
        if plural == "persistentvolumeclaims":
            item["spec"]["storageClassName"] = "other"  # the volume has a life of its own
        if plural == "pods":
            item["spec"]["volumes"] = [{"name": "inline", "csi": {"driver": "example.com"}}]
        yield plural, item
    about = {"kind": "Pod", "namespace": namespace, "name": "story"}
    yield "events", {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "told", "namespace": namespace},
                     "involvedObject": about, "reason": "Told", "message": "once"}
    yield "events.events.k8s.io", {
        "apiVersion": "events.k8s.io/v1", "kind": "Event", "metadata": {"name": "told-anew", "namespace": namespace},
        "regarding": about, "reason": "Told", "note": "once", "type": "Normal", "action": "Telling",
        "eventTime": "2026-01-01T00:00:00.000000Z", "reportingController": "example.com/story", "reportingInstance": "one"}


def test_life_of_every_kind(t):
    """With all verbs that discovery tells of."""
    namespace, verbs = t.namespace(), served(t.api())
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        lives = {plural: pool.submit(lambda plural=plural, item=item: Life(t, plural, item, verbs).run())
                 for plural, item in everything(namespace)}
    failures = [f"{plural}: {type(life.exception()).__name__} {life.exception()}" for plural, life in lives.items() if life.exception()]
    assert not failures, "\n".join(failures)


# Lists


def test_pages(t):
    """They show one state, also when it is long past; when it is forgotten, the rest is that of today."""
    api, path = t.api(), f"/api/v1/namespaces/{t.namespace()}/podtemplates"
    names = [f"template-{n:02}" for n in range(40)]
    for name in names:
        api.must("POST", path, {"metadata": {"name": name}, "template": DEPLOYMENT["spec"]["template"]})

    def pages(token=""):
        while token is not None:
            page = api.must("GET", f"{path}?limit=17&continue={quote(token)}")
            yield page
            token = page["metadata"].get("continue")

    def names_of(found):
        return [item["metadata"]["name"] for page in found for item in page["items"]]
    whole, first = list(pages()), next(pages())
    assert names_of(whole) == names == names_of([api.must("GET", f"{path}?limit=41")])
    assert [page["metadata"].get("remainingItemCount") for page in whole] == [23, 6, None], whole
    assert len({page["metadata"]["resourceVersion"] for page in whole}) == 1, whole

    api.must("DELETE", f"{path}/template-20")
    token = first["metadata"]["continue"]
    assert names_of(pages(token)) == names[17:]
    t.etcdctl("compact", api.must("GET", path)["metadata"]["resourceVersion"])
    gone = api.refused(410, "The provided continue parameter is too old", "GET", f"{path}?limit=17&continue={quote(token)}")
    rest = list(pages(gone["metadata"]["continue"]))
    assert gone["reason"] == "Expired" and names_of(rest) == [name for name in names[17:] if name != "template-20"], rest
    assert {page["metadata"]["resourceVersion"] for page in rest} != {first["metadata"]["resourceVersion"]}, rest


def test_a_collection_ends_at_its_namespace(t):
    api, namespaces = t.api(), [t.namespace(), t.namespace()]
    label = {"story": namespaces[0]}
    for plural, spec in (("limitranges", {"limits": [{"type": "Container", "max": {"cpu": "2"}}]}),
                         ("resourcequotas", {"hard": {"pods": "5"}}), ("services", {"ports": [{"port": 80}]})):
        for namespace in namespaces:
            api.must("POST", f"/api/v1/namespaces/{namespace}/{plural}", {"metadata": {"name": "one", "labels": label}, "spec": spec})

        def found(plural=plural):
            items = api.must("GET", f"/api/v1/{plural}?labelSelector=story%3D{label['story']}")["items"]
            return sorted(item["metadata"]["namespace"] for item in items)
        assert found() == sorted(namespaces)
        api.must("DELETE", f"/api/v1/namespaces/{namespaces[0]}/{plural}?labelSelector=story%3D{label['story']}")
        t.eventually(f"the {plural} of one namespace are gone", lambda found=found: found() == namespaces[1:])


# What is refused


def test_fields_that_nobody_knows(t):
    api, namespace = t.api(), t.namespace()
    text = json.dumps(DEPLOYMENT)
    for wrong, message in (
            (text.replace('"replicas": 0', '"unknownField": "foo", "replicas": 2, "replicas": 3'),
             'strict decoding error: unknown field "spec.unknownField", duplicate field "spec.replicas"'),
            (text.replace('"name": "web"', '"name": "web", "unknownMeta": "foo"'),
             'strict decoding error: unknown field "metadata.unknownMeta"')):
        api.refused(400, message, "POST", f"/apis/apps/v1/namespaces/{namespace}/deployments?fieldValidation=Strict", wrong)


def test_fields_that_a_schema_does_not_know(t):
    """Of custom objects, by server-side apply: schemas that are open, closed, and open with an object inside."""
    unknown = "x-kubernetes-preserve-unknown-fields"
    inner = {"type": "object", "x-kubernetes-embedded-resource": True, "properties": {
        "metadata": {"type": "object", "properties": {"name": {"type": "string"}}}, "spec": {"type": "object"}}}
    known = {"foo": {"type": "string"}, "cronSpec": {"type": "string", "pattern": r"^(\d+|\*)(/\d+)?(\s+(\d+|\*)(/\d+)?){4}$"}}
    group, (free, closed, nested) = define(
        t, {"type": "object", unknown: True},
        {"type": "object", "properties": {"spec": {"type": "object", "properties": known}}},
        {"type": "object", "properties": {"spec": {"type": "object", unknown: True, "properties": {**known, "template": inner}}}})
    api = t.api()

    def applied(path, body):
        text = f"apiVersion: {group}/{path.split('/')[3]}\nkind: Thing\n{body}"
        return (f"{path}/one?fieldManager=story&fieldValidation=Strict&force=true", text, "application/apply-patch+yaml")
    plain = "metadata:\n  name: one\nspec:\n  foo: foo1\n  cronSpec: '* * * * */5'\n"
    api.must("PATCH", *applied(free, plain + "  unknown: uk1\n"))
    api.must("PATCH", *applied(closed, plain))
    within = plain + "  template:\n    apiVersion: foo/v1\n    kind: Sub\n    metadata:\n      name: inner\n"
    api.must("PATCH", *applied(nested, within))
    for path, body, message in (
            (closed, "unknownField: unknown\n" + plain, ".unknownField: field not declared in schema"),
            (nested, plain.replace("one\n", "one\n  unknownMeta: x\n"), ".metadata.unknownMeta: field not declared in schema"),
            (nested, within + "      unknownSubMeta: x\n", ".spec.template.metadata.unknownSubMeta: field not declared in schema"),
            (nested, plain + "  unknown: uk1\n  foo: foo2\n", 'line 9: key "foo" already set in map')):
        status, answer = api.request("PATCH", *applied(path, body))
        assert status // 100 == 4 or status == 500, answer  # as Kubernetes, whose type converter knows no codes
        assert message in answer["message"], answer


def test_what_is_immutable_stays(t):
    api, namespace = t.api(), t.namespace()
    for plural in ("configmaps", "secrets"):
        one = f"/api/v1/namespaces/{namespace}/{plural}/one"
        api.must("POST", one.removesuffix("/one"), {"metadata": {"name": "one"}, "data": {"a": "b25l"}})
        api.must("PATCH", one, {"data": {"a": "dHdv"}})
        api.must("PATCH", one, {"immutable": True})
        for change in ({"data": {"a": "b25l"}}, {"immutable": False}, {"immutable": None}):
            api.refused(422, "field is immutable when `immutable` is set", "PATCH", one, change)
        assert api.must("PATCH", one, {"metadata": {"labels": {"a": "b"}}})["data"] == {"a": "dHdv"}
        api.must("DELETE", one)


def test_kernel_parameters_have_names(t):
    wrong = {"sysctls": [{"name": name, "value": "1"} for name in ("foo-", "kernel.shmmax", "bar..")]}
    answer = t.api().refused(422, 'Invalid value: "foo-"', "POST", f"/api/v1/namespaces/{t.namespace()}/pods", {
        "metadata": {"name": "web"}, "spec": {"securityContext": wrong, "containers": [{"name": "c", "image": "app:1"}]}})
    assert 'Invalid value: "bar.."' in answer["message"] and "shmmax" not in answer["message"], answer


def test_policies_with_variables(t):
    api, namespace, root = t.api(), t.namespace(), "/apis/admissionregistration.k8s.io/v1"
    for plural, spec in (
            ("validatingadmissionpolicies", {
                "matchConstraints": {"resourceRules": [
                    {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["deployments"]}]},
                "variables": [{"name": "replicas", "expression": "object.spec.replicas"},
                              {"name": "isOdd", "expression": "variables.replicas % 2 == 1"}],
                "validations": [{"expression": "variables.replicas > 1"}, {"expression": "variables.isOdd"}]}),
            ("validatingadmissionpolicybindings", {
                "policyName": namespace, "validationActions": ["Deny"],
                "matchResources": {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}})):
        api.must("POST", f"{root}/{plural}", {"metadata": {"name": namespace}, "spec": spec})
        t.cleanups.callback(api.request, "DELETE", f"{root}/{plural}/{namespace}")

    def judged(replicas):
        body = DEPLOYMENT | {"spec": DEPLOYMENT["spec"] | {"replicas": replicas}}
        return api.request("POST", f"/apis/apps/v1/namespaces/{namespace}/deployments?dryRun=All", body)
    t.eventually("the policy counts", lambda: judged(1)[0] != 201)
    for replicas, failed in ((1, "variables.replicas > 1"), (4, "variables.isOdd")):
        status, answer = judged(replicas)
        assert status == 422 and f"denied request: failed expression: {failed}" in answer["message"], answer
    assert judged(3)[0] == 201, judged(3)


# What every cluster has


def test_every_namespace_knows_the_authority(t):
    api, one = t.api(), f"/api/v1/namespaces/{t.namespace()}/configmaps/kube-root-ca.crt"
    authority = {"ca.crt": (t.cluster.pki / "ca.crt").read_text()}

    def is_there():
        return api.must("GET", one)["data"] == authority
    t.eventually("the certificate is there", is_there)
    api.must("DELETE", one)
    t.eventually("it comes back", is_there)
    api.must("PATCH", one, {"data": {"ca.crt": "wrong"}})
    t.eventually("it is mended", is_there)


def test_the_api_servers_are_a_service(t):
    api = t.api()

    def told():
        """By its Endpoints, and by its slices."""
        endpoints = api.must("GET", "/api/v1/namespaces/default/endpoints/kubernetes")["subsets"]
        assert {port["port"] for subset in endpoints for port in subset["ports"]} == {tripod_cluster.API_PORT}, endpoints
        slices = api.must("GET", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?"
                                 "labelSelector=kubernetes.io/service-name%3Dkubernetes")["items"]
        return (sorted(each["ip"] for subset in endpoints for each in subset["addresses"]),
                sorted(address for one in slices for each in one["endpoints"] for address in each["addresses"]))
    t.eventually("both name all API servers", lambda: told() == (sorted(t.cluster.addresses), sorted(t.cluster.addresses)))


def test_a_namespace_waits_for_its_finalizers(t):
    api, namespace = t.api(), t.namespace()
    one, held = f"/api/v1/namespaces/{namespace}", "example.com/held"

    def finalize(change):
        live = api.must("GET", one)
        del live["metadata"]["resourceVersion"]  # the controller writes the status meanwhile
        live["spec"]["finalizers"] = change(live["spec"]["finalizers"])
        return api.must("PUT", f"{one}/finalize", live)["spec"]["finalizers"]
    assert finalize(lambda known: [*known, held]) == ["kubernetes", held]
    api.must("DELETE", one)
    t.eventually("only the foreign one is left", lambda: api.must("GET", one)["spec"]["finalizers"] == [held])
    finalize(lambda _: [])
    t.eventually("the namespace is gone", lambda: api.get(one)[0] == 404)


def test_reviews_say_what_happens(t):
    """To an account that an administrator asks about, and whose part he plays."""
    api, namespace = t.api(), t.namespace()
    user = f"system:serviceaccount:{namespace}:default"
    t.kubectl("create", "role", "reader", "--verb=list", "--resource=pods", "-n", namespace)
    t.kubectl("create", "rolebinding", "reader", "--role=reader", f"--serviceaccount={namespace}:default", "-n", namespace)

    def allowed(resource, inside=""):
        kind = "LocalSubjectAccessReview" if inside else "SubjectAccessReview"
        return api.must("POST", f"/apis/authorization.k8s.io/v1{inside}/{kind.lower()}s", {"kind": kind, "spec": {
            "user": user, "resourceAttributes": {"namespace": namespace, "verb": "list", "resource": resource}}})["status"]["allowed"]
    t.eventually("the account may", lambda: allowed("pods"))
    for resource in ("pods", "secrets"):
        status, _ = api.request("GET", f"/api/v1/namespaces/{namespace}/{resource}", headers={"Impersonate-User": user})
        assert (status == 200) == allowed(resource) == allowed(resource, f"/namespaces/{namespace}") == (resource == "pods"), status


def unpadded(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def test_others_can_verify_an_account(t):
    """With what the issuer publishes, asked with the very token."""
    token = t.kubectl("create", "token", "default", "-n", t.namespace()).out.strip()
    head, claims, signature = token.split(".")
    api = Api(ssl.create_default_context(cafile=str(t.cluster.pki / "ca.crt")), t.cluster.addresses[0], tripod_cluster.BALANCER_PORT)
    t.cleanups.callback(api.close)
    bearer = {"Authorization": f"Bearer {token}"}
    told = api.must("GET", "/.well-known/openid-configuration", headers=bearer)
    assert told["issuer"] == json.loads(unpadded(claims))["iss"] and told["jwks_uri"].endswith("/openid/v1/jwks"), told
    key = next(key for key in api.must("GET", "/openid/v1/jwks", headers=bearer)["keys"] if key["kid"] == json.loads(unpadded(head))["kid"])
    assert (key["kty"], key["crv"], key["alg"]) == ("EC", "P-256", "ES256"), key

    # openssl wants both in DER (RFC 5480, RFC 3279).
    def number(data):
        data = data.lstrip(b"\0")
        data = b"\0" * (data[0] >> 7) + data
        return bytes([2, len(data)]) + data
    numbers = number(unpadded(signature)[:32]) + number(unpadded(signature)[32:])
    files = {"signature": bytes([0x30, len(numbers)]) + numbers, "signed": f"{head}.{claims}".encode(), "key": bytes.fromhex(
        "3059301306072a8648ce3d020106082a8648ce3d03010703420004") + unpadded(key["x"]) + unpadded(key["y"])}
    for name, data in files.items():
        (t.folder / name).write_bytes(data)
    run(["openssl", "dgst", "-sha256", "-verify", t.folder / "key", "-keyform", "DER", "-signature", t.folder / "signature",
         t.folder / "signed"])


class Echo(http.server.BaseHTTPRequestHandler):
    """Says how it was asked."""
    protocol_version = "HTTP/1.1"

    def answer(self):
        body = json.dumps({"method": self.command, "path": self.path}).encode()
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)
    do_DELETE = do_GET = do_HEAD = do_OPTIONS = do_PATCH = do_POST = do_PUT = answer

    def log_message(self, *_):
        pass


def test_pods_and_services_answer_through_the_api_server(t):
    """Every method, with and without a path."""
    if why_not():
        raise Skip("wants root for an address of its own")
    ip("address", "add", f"{OUTSIDE}/32", "dev", "lo")
    t.cleanups.callback(ip, "address", "del", f"{OUTSIDE}/32", "dev", "lo")
    server = http.server.ThreadingHTTPServer((OUTSIDE, 0), Echo)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    t.cleanups.callback(server.server_close)
    t.cleanups.callback(server.shutdown)
    api, namespace, port = t.api(), t.namespace(), server.server_port
    inside = f"/api/v1/namespaces/{namespace}"
    api.must("POST", f"{inside}/pods", {"metadata": {"name": "web"}, "spec": {
        "schedulingGates": [{"name": "example.com/never"}], "containers": [{"name": "c", "image": "app:1"}]}})
    api.must("PATCH", f"{inside}/pods/web/status", {"status": {"podIP": OUTSIDE, "podIPs": [{"ip": OUTSIDE}]}})
    api.must("POST", f"{inside}/services", {"metadata": {"name": "web"}, "spec": {"ports": [{"name": "http", "port": 80}]}})
    behind = {"ip": OUTSIDE, "targetRef": {"kind": "Pod", "namespace": namespace, "name": "web"}}
    api.must("POST", f"{inside}/endpoints", {"metadata": {"name": "web"}, "subsets": [
        {"addresses": [behind], "ports": [{"name": "http", "port": port}]}]})
    for place in (f"pods/http:web:{port}", "services/http:web:http"):
        proxy = f"{inside}/{place}/proxy"
        for path in ("", "/some/path/with/A"):
            for method in ("DELETE", "GET", "OPTIONS", "PATCH", "POST", "PUT"):
                if method == "GET" and not path:  # links of a page want to begin somewhere
                    assert api.request(method, proxy)[0] == 301
                    continue
                answer = api.must(method, f"{proxy}{path}?method={method}")
                assert answer == {"method": method, "path": f"{path or '/'}?method={method}"}, answer
        assert api.must("HEAD", f"{proxy}/some/path") == ""
