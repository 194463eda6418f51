"""Asks tripod and a real kube-apiserver the same, and compares whole answers: status, headers and documents.

    pair = same.Pair(t)
    pair.ask("GET", "/api/v1/nodes")
    pair.report()           # a Failure with all differences, unless KNOWN has them

An answer becomes lines such as `body.items[0].kind="Pod"`; a difference is a line that only one side has."""

import copy
import http.client
import json
import re
import ssl

import original
from harness import Failure, tripod_cluster

# What has another value each time: only that it is there is compared.
VOLATILE = {"uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "lastTransitionTime", "time", "audit-id", "kid", "continue", "etag", "expires",
            "x-kubernetes-pf-flowschema-uid", "x-kubernetes-pf-prioritylevel-uid"}
VOLATILE_TEXTS = [(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "<uid>"), (r"(in record \(|current: )\d+", r"\1<revision>"),
                  (r'(cells\[\d+\]=)"(\d+m)?\d+[ms]"', r'\1"<age>"'),  # each server made its object at another time
                  # Go shows its own names of fields.
                  (r"Invalid value: \{.*?\}", lambda found: found[0].lower())]
# How the answer travels.
OF_THE_WAY = {"date", "content-length", "transfer-encoding", "connection", "accept-ranges", "last-modified", "vary",
              "x-content-type-options"}

# No controllers: nothing changes by itself.
ALONE = {("node", "roles"): "etcd, apiserver, balancer"}

# Where tripod differs on purpose: the question and the line, as regular expressions. README.md says why, in the same order.
KNOWN = [
    # The original repairs services at times of its own, and writes an event about it.
    ("^kubectl (get )?events$", r"ClusterIPNotAllocated|LAST SEEN|No (events|resources) found|stderr: $"),
    # Versions
    ("", r"mutatingadmissionpolic|metrics\.k8s\.io|storagemigration\.k8s\.io|\[(clustertrustbundles|podcertificaterequests|devicetaintrules)"),
    ("^kubectl describe sts/", r"MaxUnavailable: 1"),
    ("GET /version/?( |$)", r"body(\.\w+)?="),
    ("GET /apis/", r"storageVersionHash"),
    # What is said more or less
    ("", r"(?i)warning.*tripod sets no SELinux labels"),
    ("", r"body\.items\[[^\]]+\]\.(kind|apiVersion)=|object\.(items|rows)\[.*\]\.(kind|apiVersion)="),
    ("application/yaml$", r"body\.kind: ConfigMap"),
    ("", r"\+ headers\.x-kubernetes-pf-"),
    ("review|^token ", r"body\.metadata"),
    ("rulesreviews", r"body\.spec"),
    ("", r"responseKind\.(group|version)=|body\.apiVersion=\"v1\""),
    ("", r"credential-id"),
    ("/resourcequotas$|/certificatesigningrequests.dryRun", r"managedFields"),
    ("with two blanks$", r"headers\.warning"),
    ("readyz", r"body=\"\[\+\]ping ok"),
    ("", r"serverAddress|jwks_uri"),
    ("GET /(openid|.well-known)/", r"keys\[0\]|id_token_signing_alg"),
    # Schemas and forms
    ("as=Table", r"columnDefinitions\[.*\]\.description="),
    ("watch .*as=Table", r"columnDefinitions=(\[\]|null)|\[6\]\.object"),
    ("configmaps/a .*as=PartialObjectMetadataList|configmaps\\?.*as=PartialObjectMetadata;|watch .*as=PartialObjectMetadataList", ""),
    ("(schema|definition) .*(MutatingWebhook|RuleWithOperations|Toleration|DeviceTaint|DeviceAllocationConfiguration|EndpointSlice|HTTPIngressPath)$",
     r"\.enum\["),
    ("(schema|definition) .*JSONSchemaProps$|schemas of apis/apiextensions|definitions",
     r"JSONSchemaProps|v1\.JSON$|oneOf|\$ref|\.type=|properties\.\w+(\.additionalProperties)?=\{\}"),
    ("definitions$", r"\.(FieldsV1|Patch|WatchEvent|RawExtension|Info)$"),
    # Words about what cannot be understood
    ("Accept: text/html", r"body\.(message|details)="),
    ("(POST|PATCH) .*(dryRun|configmaps)", r"body\.message=.*(unrecognized|cannot be handled as|does not match the expected API|"
                                           r"malformed protobuf|appear to be a protobuf|yaml: )"),
]


def name_of(element):
    """What tells an element of a list from its neighbours, as far as it says so."""
    if not isinstance(element, dict):
        return None
    metadata = element.get("metadata") or {}
    return next((str(name) for name in (
        element.get("name"), element.get("resource"), element.get("subresource"), element.get("groupVersion"),
        f"{metadata['namespace']}/{metadata['name']}" if "namespace" in metadata else metadata.get("name")) if name), None)


def lines_of(value, path=""):
    """The leaves of a document, a line each; an empty object or list is a leaf."""
    if isinstance(value, dict) and value:
        for key in sorted(value):
            where = f"{path}.{key}" if path else key
            if key in VOLATILE and not isinstance(value[key], dict):
                yield f"{where}=..."
            else:
                yield from lines_of(value[key], where)
    elif isinstance(value, list) and value:
        names = [name_of(one) for one in value]
        named = None not in names and len(set(names)) == len(names)
        for index, one in enumerate(value):
            yield from lines_of(one, f"{path}[{names[index] if named else index}]")
    else:
        yield f"{path}={json.dumps(value)}"


def steady(text):
    for pattern, put in VOLATILE_TEXTS:
        text = re.sub(pattern, put, text)
    return text


class Answer:
    def __init__(self, status, headers, text):
        self.status, self.headers = status, headers
        try:
            self.body = json.loads(text)
        except ValueError:
            self.body = text.decode(errors="replace")
        if headers.get("content-type") == ["application/yaml"]:
            self.body = dict.fromkeys(re.sub(f"^({'|'.join(VOLATILE)}): .*", r"\1", line.strip("- ")) for line in self.body.splitlines())

    def lines(self, address):
        headers = {name: value for name, value in self.headers.items() if name not in OF_THE_WAY}
        found = lines_of({"status": self.status, "headers": headers, "body": self.body})
        return [steady(line.replace(address, "ADDRESS")) for line in found]


class Pair:
    """Both servers, new and without objects of a user. Whoever asks is an administrator unless `headers` or `certificate` say
    otherwise; `certificate=None`: nobody."""

    def __init__(self, t, flags=None):
        self.cluster, self.real = t.cluster, original.start(t, {"enable-admission-plugins": "NodeRestriction", **(flags or {})})
        self.address = t.cluster.addresses[0]
        self.connections, self.asked, self.found = {}, 0, []

    # Asking

    def connection(self, side, certificate):
        key = side, certificate
        if key not in self.connections:
            if certificate == "admin":
                tls = self.cluster.tls()
            else:
                tls = ssl.create_default_context(cafile=str(self.cluster.pki / "ca.crt"))
            port = tripod_cluster.API_PORT if side == "ours" else original.API_PORT
            self.connections[key] = http.client.HTTPSConnection(self.address, port, timeout=30, context=tls)
        return self.connections[key]

    def ask_one(self, side, method, path, body=None, headers=None, certificate="admin"):
        data = None if body is None else body if isinstance(body, (bytes, str)) else json.dumps(body)
        usual = "application/merge-patch+json" if method == "PATCH" else "application/json"
        wanted = {**({"Content-Type": usual} if data is not None else {}), **(headers or {})}
        for attempt in (1, 2):
            connection = self.connection(side, certificate)
            try:
                connection.request(method, path, data, wanted)
                answer = connection.getresponse()
                fields = {}
                for name, value in answer.getheaders():
                    fields.setdefault(name.lower(), []).append(value)
                return Answer(answer.status, fields, answer.read())
            except (OSError, http.client.HTTPException):
                connection.close()
                del self.connections[side, certificate]
                if attempt == 2:
                    raise

    def both(self, method, path, body=None, **how):
        """The answers of tripod and of the original, which are not compared: what only prepares the ground."""
        return [self.ask_one(side, method, path, copy.deepcopy(body), **how) for side in ("ours", "real")]

    def ask(self, method, path, body=None, **how):
        ours, real = self.both(method, path, body, **how)
        text = "" if body is None else f" {body if isinstance(body, str) else json.dumps(body, default=repr)}"
        said = "".join(f" {name}: {value}" for name, value in (how.get("headers") or {}).items())
        self.compare(f"{method} {path}{text[:300]}{said}", ours.lines(self.address), real.lines(self.address))
        return ours, real

    def compare(self, question, ours, real):
        """Lines of two answers to that question."""
        self.asked += 1
        differences = [f"  - {line}" for line in ours if line not in set(real)]
        differences += [f"  + {line}" for line in real if line not in set(ours)]
        left = [d for d in differences if not any(re.search(where, question) and re.search(line, d) for where, line in KNOWN)]
        if left:
            self.found.append("\n".join([question, *(line[:900] for line in left[:40])]))

    def report(self):
        for connection in self.connections.values():
            connection.close()
        print(f"    {self.asked} questions, {len(self.found)} answered in another way")
        if self.found:
            raise Failure("- tripod, + the original\n" + "\n".join(self.found))
