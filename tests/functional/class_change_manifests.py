"""What Helm and `kubectl apply` do after a claim has changed its class, as docs/how-to/replicate-a-claim.md says it. Hollow nodes have no DRBD,
so the test itself makes the writes of the claim's board."""

from harness import run

NODES = 1
VARIANTS = ["helm-4", "helm-3"]
SPEC = ("{accessModes: [ReadWriteOnce], resources: {requests: {storage: {{ .Values.size }} }}"
        "{{ with .Values.class }}, storageClassName: {{ . }}{{ end }} }")
CLAIM = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: " + SPEC + "}"
SET = """apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: "db:{{ .Values.tag }}"}]}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: """ + SPEC + "}]"


class Release:
    def __init__(self, t, template: str, claim: str, tool: str = "helm") -> None:
        self.t, self.tool, self.namespace, self.api = t, tool, t.namespace(), t.api()
        self.path = f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/{claim}"
        self.chart = t.folder / self.namespace
        (self.chart / "templates").mkdir(parents=True)
        (self.chart / "Chart.yaml").write_text("{apiVersion: v2, name: app, version: 1.0.0}")
        (self.chart / "values.yaml").write_text("{size: 1Gi, tag: 1}")
        (self.chart / "templates/all.yaml").write_text(f"---\n{template}")
        self.api.request("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "replicated"}, "provisioner": "lab.test", "allowVolumeExpansion": True})

    def run(self, program: str, *words: object, **how):
        return run([self.t.client(program), *words, "-n", self.namespace], env=self.t.kubectl_environment(), **how)

    def upgrade(self, values: str) -> str:
        """Returns its error."""
        if self.tool == "helm":
            done = self.run(self.t.kubectl_name, "upgrade", "--install", "app", self.chart, "--set", values, check=False)
        else:
            manifest = self.run(self.t.kubectl_name, "template", self.chart, "--set", values).out
            done = self.run("kubectl-1.32", "apply", "-f-", stdin=manifest, check=False)
        return done.err if done.code else ""

    def install(self, values: str) -> dict:
        assert not (error := self.upgrade(values)), error
        node = self.api.must("GET", "/api/v1/nodes")["items"][0]["metadata"]["name"]
        self.t.eventually("the claim is bound", lambda: self.api.must("PATCH", self.path, {
            "metadata": {"annotations": {"volume.kubernetes.io/selected-node": node}}})["status"]["phase"] == "Bound")
        return self.api.must("GET", self.path)

    def commit(self, size: str) -> dict:
        return {"metadata": {"annotations": {"tripod.dev/moving-to": self.namespace}},
                "spec": {"volumeName": self.namespace, "storageClassName": "replicated", "resources": {"requests": {"storage": size}}}}

    def change_class(self, size: str) -> None:
        metadata = self.api.must("GET", self.path)["metadata"]
        self.api.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": self.namespace}, "spec": {
            "capacity": {"storage": size}, "accessModes": ["ReadWriteOnce"], "storageClassName": "replicated", "hostPath": {"path": "/new"},
            "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")}}})
        managers = self.api.must("PATCH", f"{self.path}?fieldManager=board", self.commit(size))["metadata"]["managedFields"]
        self.api.must("PATCH", self.path, {"metadata": {"managedFields": [each for each in managers if each["manager"] != "board"]}})
        self.api.must("PATCH", f"{self.path}/status", {"status": {"capacity": {"storage": size}}})


def test_a_claim_needs_the_new_class_and_size(t):
    for tool in ("helm", "kubectl"):
        release = Release(t, CLAIM, "data", tool)
        release.install("class=local-path")
        release.change_class("2Gi")
        assert "immutable" in (error := release.upgrade("class=local-path,size=2Gi")), error
        assert "can not be less" in (error := release.upgrade("class=replicated")), error
        for size in ("2Gi", "3Gi"):
            assert not (error := release.upgrade(f"class=replicated,size={size}")), error


def test_a_claim_that_names_no_class_needs_nothing_but_grows_to_its_old_size(t):
    for tool in ("helm", "kubectl"):
        release = Release(t, CLAIM, "data", tool)
        release.install("tag=1")
        release.change_class("512Mi")
        assert not (error := release.upgrade("tag=2")), error
        spec = release.api.must("GET", release.path)["spec"]
        assert (spec["storageClassName"], spec["resources"]["requests"]["storage"]) == ("replicated", "1Gi"), spec


def test_a_stateful_set_needs_nothing_and_gets_a_new_template_without_its_pods(t):
    release = Release(t, SET, "data-db-0")
    uid = release.install("class=local-path")["metadata"]["uid"]
    release.change_class("2Gi")
    assert not (error := release.upgrade("class=local-path,tag=2")), error
    assert "updates to statefulset spec" in (error := release.upgrade("class=replicated,size=2Gi")), error
    release.run("kubectl-1.32", "delete", "statefulset", "db", "--cascade=orphan")
    assert not (error := release.upgrade("class=replicated,size=2Gi")), error
    release.run("kubectl-1.32", "rollout", "status", "statefulset/db", "--timeout=30s")
    metadata = release.api.must("GET", release.path)["metadata"]
    assert metadata["uid"] == uid and "deletionTimestamp" not in metadata, metadata


def test_only_an_administrator_who_says_so_can_give_a_claim_another_volume(t):
    release = Release(t, CLAIM, "data")
    release.install("tag=1")
    release.api.refused(422, "immutable", "PATCH", release.path, {"spec": release.commit("1Gi")["spec"]})
    release.run("kubectl-1.32", "create", "rolebinding", "ada", "--clusterrole=admin", "--user=ada")
    ada = {"content_type": "application/merge-patch+json", "headers": {"Impersonate-User": "ada"}}
    t.eventually("she may edit it", lambda: release.api.must("PATCH", release.path, {"metadata": {"labels": {"a": "b"}}}, **ada))
    assert release.api.request("PATCH", release.path, release.commit("1Gi"), **ada)[0] == 422
    changed = release.api.must("PATCH", release.path, {"metadata": release.commit("1Gi")["metadata"]}, **ada)
    assert "tripod.dev/moving-to" not in changed["metadata"]["annotations"], changed
