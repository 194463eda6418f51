"""Unusual forms of ordinary requests: other versions in bodies, names that contradict the path, labels from templates, odd names of
service accounts, whitespace in header fields."""

import socket

import original
import same
from harness import tripod_cluster

BOARDS = 1
OVERRIDES = same.ALONE

HOME, APPS, BATCH = (f"{root}/namespaces/home" for root in ("/api/v1", "/apis/apps/v1", "/apis/batch/v1"))
CONTAINERS = [{"name": "c", "image": "i"}]


def begin(t):
    pair = same.Pair(t)
    pair.both("POST", "/api/v1/namespaces", {"metadata": {"name": "home"}})
    pair.both("POST", f"{HOME}/serviceaccounts", {"metadata": {"name": "default"}})
    return pair


def template(labels, restart="Always"):
    return {"metadata": {} if labels is None else {"labels": labels}, "spec": {"restartPolicy": restart, "containers": CONTAINERS}}


def test_labels_from_templates(t):
    pair = begin(t)
    for of_pods in (None, {}, {"a": "b"}):
        selected = {"selector": {"matchLabels": {"a": "b"}}, "template": template(of_pods)}
        kinds = [(f"{BATCH}/jobs", "batch/v1", "Job", {"template": template(of_pods, "Never")}),
                 (f"{BATCH}/jobs", "batch/v1", "Job", {**selected, "manualSelector": True, "template": template(of_pods, "Never")}),
                 (f"{BATCH}/cronjobs", "batch/v1", "CronJob",
                  {"schedule": "* * * * *", "jobTemplate": {"spec": {"template": template(of_pods, "Never")}}}),
                 (f"{HOME}/replicationcontrollers", "v1", "ReplicationController", {"template": template(of_pods)}),
                 *((f"{APPS}/{kind.lower()}s", "apps/v1", kind, selected) for kind in ("Deployment", "ReplicaSet", "DaemonSet", "StatefulSet"))]
        for own in (None, {}, {"a": "b"}, {"c": "d"}):
            for path, version, kind, spec in kinds:
                body = {"apiVersion": version, "kind": kind, "metadata": {"name": "x", **({} if own is None else {"labels": own})}, "spec": spec}
                for method, where, headers in (("POST", path, {}), ("PATCH", f"{path}/x", {"Content-Type": "application/apply-patch+yaml"})):
                    answers = pair.both(method, f"{where}?dryRun=All&fieldManager=m", body, headers=headers)
                    pair.compare(f"{method} {kind} {sorted(spec)} with {own}, its pods with {of_pods}", *(
                        [f"status={answer.status}", *sorted(answer.body["metadata"].get("labels") or {})] for answer in answers))
    pair.report()


def compare_status(pair, method, path, body, **how):
    pair.compare(f"{method} {path} {body} {how}", *([f"status={answer.status}"] for answer in pair.both(method, path, body, **how)))


def test_bodies_of_subresources(t):
    pair = begin(t)
    pair.both("POST", f"{HOME}/pods", {"metadata": {"name": "x"}, "spec": {"containers": CONTAINERS}})
    pair.both("POST", f"{APPS}/deployments",
              {"metadata": {"name": "x"}, "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": template({"a": "b"})}})
    subresources = [
        ("POST", f"{HOME}/pods/x/eviction", "Eviction", ["policy/v1", "policy/v1beta1", "policy/v2", "v1"], {}),
        ("POST", f"{HOME}/pods/x/binding", "Binding", ["v1", "v2"], {"target": {"name": "n"}}),
        ("PUT", f"{APPS}/deployments/x/scale", "Scale", ["autoscaling/v1", "apps/v1beta1", "apps/v1beta2", "extensions/v1beta1", "apps/v1"], {}),
        ("POST", f"{HOME}/serviceaccounts/default/token", "TokenRequest", ["authentication.k8s.io/v1", "authentication.k8s.io/v1beta1"], {})]
    for method, path, kind, versions, more in subresources:
        name = path.split("/")[-2]
        for version in [*versions, ""]:
            compare_status(pair, method, f"{path}?dryRun=All", {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **more})
        for metadata in ({"name": "y"}, {"name": name, "namespace": "default"}, {"name": name, "namespace": "home"}):
            compare_status(pair, method, f"{path}?dryRun=All", {"metadata": metadata, **more})
    compare_status(pair, "PUT", f"{HOME}/finalize?dryRun=All", {"metadata": {"name": "default"}})
    for version in ("v1", "meta.k8s.io/v1", "apps/v1", "policy/v1beta1", "extensions/v1beta1"):
        compare_status(pair, "DELETE", f"{APPS}/deployments/x", {"apiVersion": version, "kind": "DeleteOptions", "dryRun": ["All"]})
    for path, version, kind in ((f"{APPS}/deployments", "apps/v1beta2", "Deployment"), (f"{HOME}/events", "events.k8s.io/v1", "Event"),
                                ("/apis/authentication.k8s.io/v1/tokenreviews", "authentication.k8s.io/v1beta1", "TokenReview")):
        compare_status(pair, "POST", path, {"apiVersion": version, "kind": kind, "metadata": {"name": "y"}})
    pair.report()


def test_names_like_those_of_service_accounts(t):
    pair = begin(t)
    for name in ("home:a", "home:a.b", "home:a:b", "home:A", "home:", ":a", "a.b:c", "Home:a", "home", "home:" + "a" * 254):
        pair.ask("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {}, headers={"Impersonate-User": f"system:serviceaccount:{name}"})
    pair.report()


def connect(t, port, protocol):
    tls = t.cluster.tls()
    tls.set_alpn_protocols([protocol])
    address = t.cluster.addresses[0]
    return tls.wrap_socket(socket.create_connection((address, port), timeout=10), server_hostname=address)


def ask_http1(t, port, fields):
    with connect(t, port, "http/1.1") as stream:
        stream.sendall("".join([f"GET {HOME} HTTP/1.1\r\nHost: h\r\n", *(f"{name}:{value}\r\n" for name, value in fields), "\r\n"]).encode())
        return stream.makefile("rb").readline().split()[1] == b"200"


def ask_http2(t, port, fields):
    """Whether the answer is 200. By hand, because libraries trim the values: RFC 9113 section 4.1, RFC 7541 section 6.2.2."""
    def frame(kind, flags, stream_id, payload):
        return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream_id.to_bytes(4, "big") + payload

    pairs = [(":method", "GET"), (":scheme", "https"), (":authority", "h"), (":path", HOME), *fields]
    block = b"".join(b"\0" + b"".join(bytes([len(text.encode())]) + text.encode() for text in pair) for pair in pairs)
    with connect(t, port, "h2") as stream:
        stream.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(1, 5, 1, block))
        received = stream.makefile("rb")
        while head := received.read(9):
            payload = received.read(int.from_bytes(head[:3], "big"))
            if head[3] in (1, 3, 7):  # HEADERS, RST_STREAM, GOAWAY
                return head[3] == 1 and 0x88 in payload[:5]  # the indexed field ":status: 200", perhaps after a table size
    return False


FIELDS = [("x", "a "), ("x", " a"), ("x", "a\t"), ("x", " "), ("x", ""), ("x", "ä"), ("x", "a\x01"), ("x_y", "a"), ("accept", "application/json "),
          ("accept", " application/json , */* "), ("accept-encoding", "gzip "), ("user-agent", "tool "), ("te", "trailers"),
          ("content-length", "0"), ("impersonate-user", "system:apiserver ")]


def test_header_fields(t):
    pair = begin(t)
    for ask in (ask_http1, ask_http2):
        for field in FIELDS:
            fields = [field, *([("impersonate-group", "system:masters ")] if field[0] == "impersonate-user" else [])]
            pair.compare(f"{ask.__name__} {field}", *([f"served={ask(t, port, fields)}"] for port in (tripod_cluster.API_PORT, original.API_PORT)))
    pair.report()
