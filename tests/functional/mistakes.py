"""What people get wrong (mistakes.txt) is refused, and the answer names the fields that Kubernetes names."""

import json
from pathlib import Path

BOARDS = 1
OVERRIDES = {("node", "roles"): "etcd, apiserver, balancer"}  # nobody else writes to the pod

HOME, EVENTS = "/api/v1/namespaces/default", "/apis/events.k8s.io/v1/namespaces/default/events"
MADE, APPLIED = "application/yaml", "application/apply-patch+yaml"
POD = "metadata: {name: a}, spec: {containers: [{name: c, image: i, %s}], automountServiceAccountToken: false, %s}"
EVENT = 'type: Normal, eventTime: "2026-01-01T00:00:00.000000Z", reportingController: a, reportingInstance: b, action: c, reason: d'
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
THERE = "apiVersion: v1, kind: Pod, metadata: {name: there}"
APPS, BATCH, NETWORKING = (f"/apis/{group}/v1/namespaces/default" for group in ("apps", "batch", "networking.k8s.io"))
SPEC = "metadata: {name: a}, spec: {%s}"
WORKLOAD = SPEC % "selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}, %s"
JOB = "template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}"
# Form: path, and the object with the places for a line's YAML. A path of an object is applied to.
FORMS = {
    "pod": (f"{HOME}/pods", POD),
    "volume": (f"{HOME}/pods", POD % ("", "volumes: [{name: v, %s}]")),
    "node": (f"{HOME}/pods", POD % ("", "affinity: {nodeAffinity: {" + REQUIRED + ": {nodeSelectorTerms: [{%s}]}}}")),
    "term": (f"{HOME}/pods", POD % ("", "affinity: {podAffinity: {" + REQUIRED + ": [{topologyKey: k, %s}]}}")),
    "spread": (f"{HOME}/pods", POD % ("", "topologySpreadConstraints: [{maxSkew: 1, topologyKey: k, %s}]")),
    "debug": (f"{HOME}/pods/there/ephemeralcontainers", THERE + ", spec: {ephemeralContainers: [{name: d, image: i, %s}]}"),
    "annotated": (f"{HOME}/pods/there", "apiVersion: v1, kind: Pod, metadata: {name: there, annotations: {%s}}"),
    "status": (f"{HOME}/pods/there/status", THERE + ", status: {%s}"),
    "event": (EVENTS, "metadata: {name: a}, %s"),
    "event-change": (f"{EVENTS}/there", "apiVersion: events.k8s.io/v1, kind: Event, metadata: {name: there}, %s"),
    "deployment": (f"{APPS}/deployments", WORKLOAD), "daemonset": (f"{APPS}/daemonsets", WORKLOAD),
    "statefulset": (f"{APPS}/statefulsets", WORKLOAD), "replicaset": (f"{APPS}/replicasets", WORKLOAD),
    "job": (f"{BATCH}/jobs", "metadata: {name: a}, spec: {" + JOB + ", %s}"),
    "job-status": (f"{BATCH}/jobs/there/status", "apiVersion: batch/v1, kind: Job, metadata: {name: there}, status: {%s}"),
    "job-done": (f"{BATCH}/jobs/there-done/status", "apiVersion: batch/v1, kind: Job, metadata: {name: there-done}, status: {%s}"),
    "cronjob": (f"{BATCH}/cronjobs", "metadata: {name: a}, spec: {jobTemplate: {spec: {" + JOB + "}}, %s}"),
    "service": (f"{HOME}/services", SPEC), "service-port": (f"{HOME}/services", SPEC % "ports: [{port: 1}], %s"),
    "endpoints": (f"{HOME}/endpoints", "metadata: {name: a}, subsets: [{%s}]"),
    "slice": ("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", "metadata: {name: a}, addressType: IPv4, %s"),
    "ingress": (f"{NETWORKING}/ingresses", SPEC), "policy": (f"{NETWORKING}/networkpolicies", SPEC),
    "claim": (f"{HOME}/persistentvolumeclaims", SPEC % "accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}, %s"),
    "persistent": ("/api/v1/persistentvolumes", SPEC % "accessModes: [ReadWriteOnce], capacity: {storage: 1}, %s"),
    "limits": (f"{HOME}/limitranges", SPEC % "limits: [{%s}]"), "quota": (f"{HOME}/resourcequotas", SPEC),
    "scaler": ("/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers",
               SPEC % "maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d}, %s"),
    "node-status": ("/api/v1/nodes/there/status", "apiVersion: v1, kind: Node, metadata: {name: there}, status: {%s}"),
    "old-event": (f"{HOME}/events", "metadata: {name: a}, involvedObject: {}, %s"),
}
WORDS = {"EVENT": EVENT, "LONG": "x" * 1025, "EARLY": '"2026-01-01T00:00:00Z"', "LATE": '"2026-01-02T00:00:00Z"',
         "SUCCEEDED": '{type: SuccessCriteriaMet, status: "True"}, {type: Complete, status: "True"}',
         "FAILED": '{type: FailureTarget, status: "True"}, {type: Failed, status: "True"}'}


def spelled(text):
    for word, meaning in WORDS.items():
        text = text.replace(word, meaning)
    return text


# What the lines stand on: method, path, object, its type.
GROUND = [("POST", path, "{" + body + "}", MADE) for path, body in (
    (f"{HOME}/serviceaccounts", "metadata: {name: default}"), (EVENTS, "metadata: {name: there}, " + EVENT),
    (f"{BATCH}/jobs", "metadata: {name: there}, spec: {" + JOB + "}"), ("/api/v1/nodes", "metadata: {name: there}"),
    (f"{BATCH}/jobs", "metadata: {name: there-done}, spec: {completions: 4, completionMode: Indexed, backoffLimitPerIndex: 1, " + JOB + "}"),
    (f"{HOME}/pods", (POD % ("", "volumes: [{name: v}]")).replace("name: a", "name: there")))]
GROUND.append(("PATCH", FORMS["job-done"][0] + "?fieldManager=other", "{" + FORMS["job-done"][1] % spelled(
    "startTime: EARLY, completionTime: EARLY, failed: 2, conditions: [SUCCEEDED]") + "}", APPLIED))


def questions(file="mistakes.txt"):
    """(line, method, path, body, its type, the fields that are wrong); nothing of them is stored."""
    for line in Path(__file__).with_name(file).read_text().splitlines():
        if line.startswith("#"):
            continue
        form, text, fields = (part.strip() for part in line.split("|"))
        path, around = FORMS.get(form, (form, "%s"))
        body = "{" + around % tuple(spelled(text).split(";")) + "}"
        how = ("PATCH", f"{path}?dryRun=All&fieldManager=m&force=true", body, APPLIED) if "/there" in path else \
              ("POST", f"{path}?dryRun=All", body, MADE)
        yield line, *how, set(fields.split()) - {"-"}


def fields_of(answer):
    return {cause.get("field", "").removeprefix("spec.").replace(" ", "") or "." for cause in answer.get("details", {}).get("causes", [])}


def test_each_is_refused_for_its_reason(t):
    api, wrong = t.api(), []
    for request in GROUND:
        api.must(*request)
    for line, method, path, body, form, fields in questions():
        status, answer = api.request(method, path, body, form)
        if status not in ((422,) if fields else (200, 201)) or fields_of(answer) != fields:
            wrong.append(f"{line}\n  {status} {answer.get('message', '')}")
    assert not wrong, "\n".join(wrong)


def tolerated(warnings: list[str]) -> list[tuple[str, str]]:
    """(field, complaint) of each header Warning that stands for a refusal by Kubernetes."""
    parts = (json.loads(warning.removeprefix("299 - ")).partition(": Kubernetes refuses this: ") for warning in warnings)
    return [(field, complaint) for field, found, complaint in parts if found]


def test_what_a_release_accepted_gets_a_warning(t):
    api, wrong = t.api(), []
    for request in GROUND:
        api.request(*request)  # unless another test has made it
    for line, method, path, body, form, fields in questions("mistakes_tolerated.txt"):
        api.connection.request(method, path, body, {"Content-Type": form})
        answer = api.connection.getresponse()
        text, warned = answer.read(), tolerated(answer.headers.get_all("Warning", []))
        if answer.status not in (200, 201) or {field.removeprefix("spec.") for field, _ in warned} != fields:
            wrong.append(f"{line}\n  {answer.status} {warned if answer.status < 300 else text}")
    assert not wrong, "\n".join(wrong)


def write(api, method: str, path: str, fields: str) -> tuple[dict, str]:
    """The object and the warnings of a write that must succeed. A PATCH takes JSON, and the others YAML."""
    api.must("GET", "/version")  # opens the connection
    api.connection.request(method, path, "{" + fields + "}", {"Content-Type": "application/merge-patch+json" if method == "PATCH" else MADE})
    answer = api.connection.getresponse()
    body = json.loads(answer.read())
    assert answer.status in (200, 201), body
    return body, "\n".join(answer.headers.get_all("Warning", []))


def new_namespace(api, name: str) -> str:
    api.must("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    api.must("POST", f"/api/v1/namespaces/{name}/serviceaccounts", {"metadata": {"name": "default"}})
    return f"/api/v1/namespaces/{name}"


def test_an_image_volume_gets_a_warning_instead_of_the_policy_always(t):
    api = t.api()
    pods = new_namespace(api, "images") + "/pods?dryRun=All"
    for image, warns in (({"reference": "data"}, True), ({"reference": "data:latest"}, True), ({"reference": "data:1"}, False),
                         ({"reference": "data", "pullPolicy": "Never"}, False)):
        pod, warnings = write(api, "POST", pods, FORMS["volume"][1] % f"image: {json.dumps(image)}")
        assert (pod["spec"]["volumes"][0]["image"], "image.pullPolicy" in warnings) == (image, warns), image


def test_empty_resources_of_a_pod_pass_a_quota_with_a_warning(t):
    api, hard, limits = t.api(), {"limits.memory": "1Gi"}, "resources: {limits: {memory: 1Mi}}"
    home = new_namespace(api, "quota")
    pods = f"{home}/pods?dryRun=All"
    api.must("POST", f"{home}/resourcequotas", {"metadata": {"name": "q"}, "spec": {"hard": hard}})
    api.must("PATCH", f"{home}/resourcequotas/q/status", {"status": {"hard": hard, "used": {"limits.memory": "0"}}})
    t.eventually("the quota is in force", lambda: api.request("POST", pods, "{" + POD % ("", "") + "}", MADE)[0] == 403)
    for container, own, count in (("", "resources: {}", 1), ("", "resources: {limits: {}}", 1), (limits, "resources: {}", 0), ("", limits, 0)):
        assert write(api, "POST", pods, POD % (container, own))[1].count("must specify limits.memory") == count, (container, own)


def test_a_resize_warns_of_changes_to_containers_and_claims(t):
    api, c, d = t.api(), {"name": "c", "image": "i"}, {"name": "d", "image": "i"}
    pods = new_namespace(api, "resize") + "/pods"
    api.must("POST", pods, {"metadata": {"name": "a"}, "spec": {"containers": [c, d], "resourceClaims": [{"name": "r", "resourceClaimName": "r"}]}})
    for containers, count in (([c, d], 0), ([d, c], 1), ([c], 1), ([c, d | {"resources": {"claims": [{"name": "r"}]}}], 1)):
        pod, warnings = write(api, "PATCH", f"{pods}/a/resize?dryRun=All", f'"spec": {json.dumps({"containers": containers})}')
        assert warnings.count("spec.containers: Kubernetes refuses this") == count, containers
        assert [each["name"] for each in pod["spec"]["containers"]] == ["c", "d"]


def test_the_removal_of_an_attributes_class_in_use_gets_a_warning(t):
    api, (claims, claim), (volumes, volume) = t.api(), FORMS["claim"], FORMS["persistent"]

    def warns(path: str, name: str | None) -> bool:
        spec = json.dumps({"volumeAttributesClassName": name})
        return "Kubernetes refuses this" in write(api, "PATCH", f"{path}/a?dryRun=All", f'"spec": {spec}')[1]
    write(api, "POST", claims, claim % "volumeAttributesClassName: fast")
    api.must("PATCH", f"{claims}/a/status", {"status": {"phase": "Bound"}})
    assert not warns(claims, None)
    api.must("PATCH", f"{claims}/a/status", {"status": {"currentVolumeAttributesClassName": "fast"}})
    assert [warns(claims, name) for name in (None, "", "slow")] == [True, True, False]
    write(api, "POST", volumes, volume % "volumeAttributesClassName: fast, csi: {driver: d, volumeHandle: h}")
    assert [warns(volumes, name) for name in (None, "slow")] == [True, False]


def test_the_group_annotation_of_a_volume_gets_a_warning(t):
    volumes, volume = FORMS["persistent"]
    annotated = volume.replace("name: a", 'name: b, annotations: {pv.beta.kubernetes.io/gid: "5"}') % "hostPath: {path: /a}"
    assert "supplementalGroups" in write(t.api(), "POST", f"{volumes}?dryRun=All", annotated)[1]


def test_a_csi_driver_is_advised_to_take_new_tokens_as_secrets(t):
    api, drivers, advice = t.api(), "/apis/storage.k8s.io/v1/csidrivers", "serviceAccountTokenInSecrets is unset"
    assert advice in write(api, "POST", drivers, "metadata: {name: tokens}, spec: {tokenRequests: [{audience: a}]}")[1]
    other = {"tokenRequests": [{"audience": "b"}]}
    for spec, warns in (({"requiresRepublish": True}, False), (other, True), (other | {"serviceAccountTokenInSecrets": False}, False)):
        assert (advice in write(api, "PATCH", f"{drivers}/tokens?dryRun=All", f'"spec": {json.dumps(spec)}')[1]) == warns, spec
