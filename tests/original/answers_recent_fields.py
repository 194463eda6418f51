"""Fields that are on by default since Kubernetes 1.33, with the gates that 1.36 has on."""

import mistakes
import same

BOARDS = 1
OVERRIDES = same.ALONE
GATES = ("ContainerRestartRules", "EnvFiles", "HostnameOverride", "ImageVolume")
UNCHECKED_IN_1_34 = {"initContainers[0].resizePolicy[0].restartPolicy"}


def test_warnings_defaults_and_quotas(t):
    pair = same.Pair(t, {"feature-gates": ",".join(f"{gate}=true" for gate in GATES)})
    pair.both("POST", f"{mistakes.HOME}/serviceaccounts", {"metadata": {"name": "default"}})
    for line, method, path, body, form, fields in mistakes.questions("mistakes_tolerated.txt"):
        if fields != UNCHECKED_IN_1_34:
            ours, real = pair.both(method, path, body, headers={"Content-Type": form})
            pair.compare(line, sorted(f"{field}: {complaint}" for field, complaint in mistakes.tolerated(ours.headers.get("warning", []))),
                         sorted(f"{cause['field']}: {cause['message']}" for cause in real.body.get("details", {}).get("causes", [])))

    def create(spec: str) -> list[same.Answer]:
        return pair.both("POST", f"{mistakes.HOME}/pods?dryRun=All", "{" + mistakes.POD % ("", spec) + "}", headers={"Content-Type": mistakes.MADE})
    for reference in ("data", "data:latest", "data:1", "host:5000/data", "data@sha256:" + "0" * 64):
        answers = create(f'volumes: [{{name: v, image: {{reference: "{reference}"}}}}]')
        pair.compare(reference, *(list(same.lines_of(answer.body["spec"]["volumes"][0])) for answer in answers))
    quotas, hard = f"{mistakes.HOME}/resourcequotas", {"limits.memory": "1Gi"}
    pair.both("POST", quotas, {"metadata": {"name": "q"}, "spec": {"hard": hard}})
    pair.both("PATCH", f"{quotas}/q/status", {"status": {"hard": hard, "used": {"limits.memory": "0"}}})
    t.eventually("both enforce the quota", lambda: all("must specify" in answer.body.get("message", "") for answer in create("")))
    for resources in ("{}", "{limits: {}}", "{requests: {cpu: 1}}", "{limits: {memory: 1Mi}}", "{limits: {memory: 2Gi}}"):
        pair.compare(resources, *([f"{answer.status} {answer.body.get('message')}"] for answer in create(f"resources: {resources}")))
    pair.report()
