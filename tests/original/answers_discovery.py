"""What a server says of itself: its resources, schemas, version and health, and what it says of paths that it does not have."""

import same

BOARDS = 1
OVERRIDES = same.ALONE

PATHS = """/api /api/ /apis/ /version/ /healthz /livez /readyz /healthz/etcd /livez/ping /readyz?exclude=etcd /readyz?verbose&exclude=nope
/healthz/nope /readyz/nope /api/v2 /api/v1/nope /api/v1/namespaces/default/nope /api/nope/x/y /apis/apps/v2 /apis/apps/v1/nope /apis/nope
/apis/nope/v1 /nope /apisx /openapi /openapi/v1 /openid/v1/x /.well-known/x /logs/ /ui /swagger.json /robots.txt /version/x
/.well-known/openid-configuration /openid/v1/jwks""".split()

AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
FORMS = [AGGREGATED, f"{AGGREGATED},application/json", AGGREGATED.replace("v=v2", "v=v2beta1"),
         AGGREGATED.replace("v=v2", "v=v2beta1") + f",{AGGREGATED},application/json", "application/json;q=0.1",
         "application/vnd.kubernetes.protobuf;q=0.5,application/json", "*/*", "text/html,*/*;q=0.8"]


def order(pair, what, ours, real):
    """Of the names that both have."""
    common = set(ours) & set(real)
    pair.compare(f"order of {what}", *([f"order={[n for n in names if n in common]}"] for names in (ours, real)))


def test_resources_and_paths(t):
    pair = same.Pair(t)
    for path in PATHS:
        pair.ask("GET", path)
    for method, path in [("PUT", "/version"), ("POST", "/healthz"), ("POST", "/api"), ("DELETE", "/api/v1")]:
        pair.ask(method, path)
    groups = [[g["name"] for g in answer.body["groups"]] for answer in pair.ask("GET", "/apis")]
    order(pair, "groups", *groups)
    versions = ["/api/v1", *(f"/apis/{v['groupVersion']}" for g in pair.both("GET", "/apis")[1].body["groups"] for v in g["versions"])]
    for path in versions:
        order(pair, path, *([r["name"] for r in answer.body["resources"]] for answer in pair.ask("GET", path)))
    for name in groups[1]:
        pair.ask("GET", f"/apis/{name}")
    for form in FORMS:
        for path in ("/api", "/apis", "/api/v1", "/apis/apps/v1", "/apis/apps"):
            pair.ask("GET", path, headers={"Accept": form})
    for path in ("/api", "/apis"):
        asked = {"Accept": f"{AGGREGATED},application/json"}
        answers = pair.both("GET", path, headers=asked)
        again = [pair.ask_one(side, "GET", path, headers={**asked, "If-None-Match": answer.headers["etag"][0]}).status
                 for side, answer in zip(("ours", "real"), answers)]
        pair.compare(f"{path} that is known", *([f"status={status}"] for status in again))
    pair.report()


# What 1.35 to 1.37 have added to the schemas, or allow besides.
NEWER = """shardInfo observedGeneration declaredFeatures userAnnotations schedulingGroup allocatedResources resources
nodeAllocatableResourceClaimStatuses nodeAllocatableResourceMappings message volumeStatus bools ints strings versions
preventPodSchedulingIfMissing serviceAccountTokenInSecrets runningInUserNamespace""".split()
# What the tables of types do not have, for nothing here depends on it: what is required though nobody misses it, which member goes
# with which type, and whether bytes and maps are one value.
SILENT = ("required", "x-kubernetes-unions", "x-kubernetes-list-type", "x-kubernetes-map-type", "x-kubernetes-group-version-kind", "default")


def plain(schema):
    """Without words and what says nothing: zero as a default, a reference in brackets."""
    if isinstance(schema, list):
        return [plain(one) for one in schema]
    if not isinstance(schema, dict):
        return schema
    schema = dict(schema)
    if isinstance(schema.get("description"), str):
        del schema["description"]
    if isinstance(schema.get("allOf"), list) and len(schema["allOf"]) == 1:
        schema.update(schema.pop("allOf")[0])
    if schema.get("default") in ({}, "", 0, False):
        del schema["default"]
    if str(schema.get("$ref")).endswith((".FieldsV1", ".RawExtension", ".JSON")):
        schema = {"type": "object"}
    if "type" in schema or "$ref" in schema:
        schema = {key: value for key, value in schema.items() if key not in SILENT}
    if isinstance(schema.get("enum"), list):
        schema["enum"] = sorted(value for value in schema["enum"] if value)
    return {key: plain(value) for key, value in schema.items()}


def compare_schemas(pair, where, ours, real):
    for name in sorted(set(real) & set(ours)):
        lines = []
        for schema in (ours[name], real[name]):
            schema = plain(schema)
            for field in NEWER:
                if field not in plain(real[name]).get("properties", {}):
                    schema.get("properties", {}).pop(field, None)
            lines.append(list(same.lines_of(schema)))
        pair.compare(f"{where} {name}", *lines)


def test_schemas(t):
    pair = same.Pair(t)
    indexes = [answer.body["paths"] for answer in pair.both("GET", "/openapi/v3")]
    seen = set()
    for path in indexes[1]:
        if not path.startswith(("api/", "apis/")) or path.count("/") == 1 and path != "api/v1":
            continue
        documents = [pair.ask_one(side, "GET", index[path]["serverRelativeURL"])
                     for side, index in zip(("ours", "real"), indexes)]
        ours, real = ({name: schema for name, schema in one.body["components"]["schemas"].items() if name not in seen}
                      for one in documents)
        compare_schemas(pair, "schema", ours, real)
        pair.compare(f"schemas of {path}", [], [name for name in real if name not in ours and not name.startswith("io.k8s.apimachinery")])
        seen |= set(real)
    ours, real = (answer.body["definitions"] for answer in pair.both("GET", "/openapi/v2"))
    compare_schemas(pair, "definition", ours, real)
    pair.compare("definitions", [], [name for name in real if name not in ours])
    pair.report()
