"""Fields that are on by default since Kubernetes 1.33, with the gates that 1.36 has on."""

import mistakes
import same

BOARDS = 1
OVERRIDES = same.ALONE
GATES = ("ContainerRestartRules", "EnvFiles", "HostnameOverride", "ImageVolume")
UNCHECKED_IN_1_34 = {"initContainers[0].resizePolicy[0].restartPolicy"}


def complaints(answer: same.Answer) -> list[str]:
    """The causes of a refusal, or the warnings that stand for them."""
    causes = [(cause["field"], cause["message"]) for cause in answer.body.get("details", {}).get("causes", [])]
    return sorted(f"{field}: {complaint}" for field, complaint in causes + mistakes.tolerated(answer.headers.get("warning", [])))


def test_warnings_defaults_and_quotas(t):
    pair = same.Pair(t, {"feature-gates": ",".join(f"{gate}=true" for gate in GATES)})
    for method, path, body, form in mistakes.GROUND:
        pair.both(method, path, body, headers={"Content-Type": form})
    for line, method, path, body, form, fields in mistakes.questions("mistakes_tolerated.txt"):
        if fields != UNCHECKED_IN_1_34:
            pair.compare(line, *map(complaints, pair.both(method, path, body, headers={"Content-Type": form})))
    for kind, spec, status in (("claim", "", {"currentVolumeAttributesClassName": "fast"}), ("persistent", "csi: {driver: d, volumeHandle: h}", {})):
        path, around = mistakes.FORMS[kind]
        pair.both("POST", path, "{" + around % f"volumeAttributesClassName: fast, {spec}" + "}", headers={"Content-Type": mistakes.MADE})
        pair.both("PATCH", f"{path}/a/status", {"status": {"phase": "Bound", **status}})
        ours, real = map(complaints, pair.both("PATCH", f"{path}/a", {"spec": {"volumeAttributesClassName": None}}))
        assert real, kind
        pair.compare(kind, ours, real)

    def create(spec: str, container: str = "") -> list[same.Answer]:
        body = "{" + mistakes.POD % (container, spec) + "}"
        return pair.both("POST", f"{mistakes.HOME}/pods?dryRun=All", body, headers={"Content-Type": mistakes.MADE})
    pods = [(f"terminationGracePeriodSeconds: {grace}", f"lifecycle: {{preStop: {{sleep: {{{sleep}}}}}}}")
            for grace in (0, 1) for sleep in ("", "seconds: -1", "seconds: 0", "seconds: 1")]
    pods += [(users, f"securityContext: {{procMount: {kind}}}") for users in ("", "hostUsers: false") for kind in ("Default", "Unmasked", "x", '""')]
    pods += [(f"securityContext: {{supplementalGroupsPolicy: {policy}}}", "") for policy in ("Merge", "Strict", "x", '""')]
    for pod in pods:
        pair.compare(" ".join(pod), *map(complaints, create(*pod)))
    for reference in ("data", "data:latest", "data:1", "host:5000/data", "data@sha256:" + "0" * 64):
        ours, real = create(f'volumes: [{{name: v, image: {{reference: "{reference}"}}}}]')
        assert ("warning" in ours.headers) == (real.body["spec"]["volumes"][0]["image"]["pullPolicy"] == "Always"), reference
    quotas, hard = f"{mistakes.HOME}/resourcequotas", {"limits.memory": "1Gi"}
    pair.both("POST", quotas, {"metadata": {"name": "q"}, "spec": {"hard": hard}})
    pair.both("PATCH", f"{quotas}/q/status", {"status": {"hard": hard, "used": {"limits.memory": "0"}}})
    t.eventually("both enforce the quota", lambda: all("must specify" in answer.body.get("message", "") for answer in create("")))
    for resources in ("{}", "{limits: {}}"):
        ours, real = create(f"resources: {resources}")
        pair.compare(resources, complaints(ours), ["spec.resources: " + real.body["message"].partition("forbidden: ")[2]])
    for resources in ("{requests: {cpu: 1}}", "{limits: {memory: 1Mi}}", "{limits: {memory: 2Gi}}"):
        pair.compare(resources, *([f"{answer.status} {answer.body.get('message')}"] for answer in create(f"resources: {resources}")))
    pair.report()
