"""The commands that restart, stop, start, change and remove an application, and delete a claim. The tests build on each other."""

import json

import pod_lab
from home_apps import NEWER_IMAGE, apps, cron_job, service, set_up, wait_ready, with_claim, workload
from pod_machines import Place, claim_object

PLACE, CLUSTER = Place(1), False
START = {"env": [{"name": "DB_HOST", "value": "db"}], "ports": [{"containerPort": 80, "hostPort": 8080}]}
TAG = pod_lab.IMAGE.rsplit(":", 1)[1]


def pods(lab, name):
    return {each["metadata"]["uid"]: each["spec"]["containers"][0]["image"]
            for each in lab.kubectl("get", "pods", f"-l=app={name}", "-o=json").json()["items"]}


def names(lab, kinds):
    return set(lab.kubectl("get", kinds, "-o=name").out.split())


def ingress(name, *services):
    paths = [{"path": f"/{each}", "pathType": "Prefix", "backend": {"service": {"name": each, "port": {"number": 80}}}} for each in services]
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": name}, "spec": {"rules": [{"http": {"paths": paths}}]}}


def test_a_dry_run_and_a_refusal_change_nothing(t):
    lab = t.cluster
    set_up(lab)
    helm = {"annotations": {"meta.helm.sh/release-name": "notes"}}
    scratch = {"volumes": [{"name": "config", "emptyDir": {}}], "container": {"volumeMounts": [{"name": "config", "mountPath": "/config"}]}}
    lab.apply("default", claim_object("data"), workload("web", metadata=helm, fields={"strategy": {"type": "Recreate"}}, **with_claim("data")),
              workload("db", kind="StatefulSet", fields={"replicas": 2}), workload("agent", kind="DaemonSet", **scratch),
              workload("start", container=START),
              cron_job("dump", "true", "@yearly"), service("web"), service("db", kind="ClusterIP"), ingress("own", "web"),
              ingress("shared", "web", "db"), pod_lab.pod("bare", "exec sleep 1d"))
    wait_ready(lab, "web", "db", "agent", "bare", "start")
    lab.shell("deploy/web", "echo precious >/data/file")
    lab.shell("daemonset/agent", "echo automations >/config/file")
    before = lab.kubectl("get", "deployments,statefulsets,daemonsets,services,pvc", "-o=jsonpath={..uid} {..generation}").out
    for words in (["restart"], ["stop"], ["remove"], ["change-tag", "newer"]):
        plan = lab.tripod("apps", words[0], "web", *words[1:], "--dry-run").out
        assert "This will stop" in plan and ("Helm manages it" in plan) == (words != ["restart"]), plan
        lab.refused("nothing was changed", "apps", words[0], "web", *words[1:], stdin="no\n")
    lab.until("the plan names the files", lambda: "/config" in lab.tripod("apps", "restart", "agent", "--dry-run").out)
    assert "default/start, which probably needs it" in lab.tripod("apps", "stop", "db", "--dry-run").out
    lab.refused("only one can have its host port", "apps", "restart", "default/start", "--yes")
    lab.refused("directly: accept, restart, stop", "apps", "stpo", "web")
    lab.refused("alerts.patience: expected", "config", "set", "alerts.patience=3")
    lab.refused("a single pod", "apps", "stop", "bare", "--yes")
    lab.refused("a CronJob", "apps", "restart", "dump", "--yes")
    lab.refused("what follows the colon", "apps", "change-tag", "web", "busybox:2", "--yes")
    lab.refused("no application", "apps", "stop", "web", "-n", "kube-system", "--yes")
    lab.refused("tripod apps stop default/Deployment/web", "apps", "delete-claim", "default/data", "--yes")
    lab.refused('expected a name after "stop"', "apps", "stop")
    lab.refused('did you mean "apps"', "aps")
    assert "default    start" in lab.tripod("apps", "start").out
    assert lab.kubectl("get", "deployments,statefulsets,daemonsets,services,pvc", "-o=jsonpath={..uid} {..generation}").out == before


def test_each_kind_is_restarted_stopped_and_started(t):
    lab = t.cluster
    for name in ("web", "db", "agent"):
        before = pods(lab, name)
        lab.tripod("apps", "restart", name, "--yes")
        assert len(pods(lab, name)) == len(before) and not pods(lab, name).keys() & before.keys()
        lab.tripod("apps", "stop", name, "--yes")
        assert not pods(lab, name) and apps(lab)[name]["stopped"]
        assert "stopped already" in lab.tripod("apps", "stop", name, "--yes").out
        lab.refused("tripod apps start", "apps", "restart", name, "--yes")
        lab.tripod("apps", "start", name)
        assert apps(lab)[name]["ready"] == len(before) and not apps(lab)[name]["stopped"]
    assert lab.shell("deploy/web", "cat /data/file") == "precious"
    for verb, suspended in (("stop", "true"), ("start", "false")):
        lab.tripod("apps", verb, "dump", "--yes")
        assert lab.kubectl("get", "cronjob/dump", "-o=jsonpath={.spec.suspend}").out == suspended


def test_a_wrong_tag_is_a_failure_with_the_way_back(t):
    lab = t.cluster
    lab.tripod("apps", "change-tag", "web", "newer", "--yes")
    assert list(pods(lab, "web").values()) == [NEWER_IMAGE]
    failure = lab.refused("cannot be pulled", "apps", "change-tag", "db", "mistyped", "--yes").err
    assert f"tripod apps change-tag default/StatefulSet/db {TAG}" in failure and apps(lab)["db"]["ready"] == 1, failure
    assert f"default/StatefulSet/db {TAG}" in lab.refused("not ready", "apps", "change-tag", "db", "mistyped", "--timeout=5s").err
    lab.tripod("apps", "change-tag", "default/StatefulSet/db", TAG, "--yes")
    assert list(pods(lab, "db").values()) == [pod_lab.IMAGE] * 2 and apps(lab)["db"]["ready"] == 2


def test_a_removal_keeps_the_claim_and_what_others_use(t):
    lab = t.cluster
    folder, before = lab.folder_of("data"), names(lab, "deployments,services,ingresses,pvc")
    assert "tripod apps delete-claim default/data" in lab.tripod("apps", "remove", "web", "--yes").out
    assert before - names(lab, "deployments,services,ingresses,pvc") == {"deployment.apps/web", "service/web", "ingress.networking.k8s.io/own"}
    assert not pods(lab, "web") and (folder / "file").exists()
    assert "no good backup" in lab.refused("nothing was changed", "apps", "delete-claim", "default/data", stdin="no\n").err
    lab.tripod("apps", "delete-claim", "default/data", "--yes")
    assert not folder.exists() and not names(lab, "pvc,pv")
    lab.refused("there is no claim", "apps", "delete-claim", "default/data", "--yes")


def test_a_finished_pod_goes_with_its_claim(t):
    lab = t.cluster
    lab.apply("default", claim_object("dumps"), pod_lab.pod("once", "echo dump >/data/file", restartPolicy="Never", **with_claim("dumps")))
    lab.kubectl("wait", "pod/once", "--for=jsonpath={.status.phase}=Succeeded")
    assert "the finished pod default/once" in lab.tripod("apps", "delete-claim", "default/dumps", "--yes").err
    assert not names(lab, "pvc,pv")


def test_a_stateful_set_that_owns_its_claims_is_refused(t):
    lab = t.cluster
    policy = {"spec": {"persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete", "whenScaled": "Delete"}}}
    lab.kubectl("patch", "statefulset/db", "-p", json.dumps(policy))
    lab.refused("whenScaled: Retain", "apps", "stop", "db", "--yes")
    lab.refused("whenDeleted: Retain", "apps", "remove", "db", "--yes")
    assert len(pods(lab, "db")) == 2


def test_a_compose_file_points_to_the_manual(t):
    compose = t.write("compose.yaml", "services:\n  web:\n    image: nginx\n")
    t.cluster.refused("docs/how-to/compose.md", "deploy", compose, "--yes")
