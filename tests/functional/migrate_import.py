"""`tripod import` into a member and a worker, from a folder that is written here as k3s with Longhorn would give it. The variable SEED
chooses the points at which it is killed."""

import hashlib
import io
import json
import os
import random
import re
import shlex
import signal
import subprocess
import tarfile
import time
from pathlib import Path
from typing import Any

import pod_lab
import pod_machines
import transfer_image
from harness import peer, run, wait_for

PLACE, CLUSTER = pod_machines.Place(2, peers=("helm-3", "helm-4"), transfer=transfer_image.image), False
Json = dict[str, Any]
ROLE, HOLD, SAVED_AT = "node-role.kubernetes.io/control-plane", "tripod.dev/importing", "2026-01-01T00:00:00Z"
FILES = {claim: {f"file-{n}": random.Random(f"{claim}{n}").randbytes(200_000) for n in range(count)}
         for claim, count in (("data-db-0", 100), ("media", 3), ("uploads", 30))}
CLUSTER_WIDE = ["validatingwebhookconfiguration/bases", "mutatingwebhookconfiguration/sidecars", "clusterrole/of-the-definition",
                "crd/bases.db.test", "namespace/shop", "storageclass/longhorn", "pv/pv-media", "pv/pv-share"]


def saved(api_version: str, kind: str, key: str, meta: Json | None = None, owner: Json | None = None, **fields: Any) -> Json:
    name_space, _, name = key.rpartition("/")
    metadata = {"name": name, "uid": f"old-{kind}-{name}", **({"namespace": name_space} if name_space else {}), **(meta or {})}
    if owner:
        metadata["ownerReferences"] = [{"apiVersion": owner["apiVersion"], "kind": owner["kind"], "controller": True,
                                        "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"]}]
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}


def bound_claim(key: str, storage_class: str, volume: Json, provisioner: str = "", mode: str = "ReadWriteOnce", **more: Any) -> list[Json]:
    name_space, name = key.split("/")
    both = {"accessModes": [mode], "storageClassName": storage_class}
    return [saved("v1", "PersistentVolumeClaim", key, status={"phase": "Bound"}, **more,
                  spec={**both, "volumeName": f"pv-{name}", "resources": {"requests": {"storage": "1Gi"}}}),
            saved("v1", "PersistentVolume", f"pv-{name}", {"annotations": {"pv.kubernetes.io/provisioned-by": provisioner} if provisioner else {}},
                  spec={**both, **volume, "capacity": {"storage": "1Gi"}, "claimRef": {"namespace": name_space, "name": name, "uid": "old"}})]


def local_volume(path: str, node: str) -> Json:
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    return {"local": {"path": path}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}


def pod_template(name: str, claims: tuple[str, ...] = (), **spec: Any) -> Json:
    """It meets the level `restricted`, and notes in each claim how many files it has found there."""
    security = {"runAsNonRoot": True, "runAsUser": 101, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
                "seccompProfile": {"type": "RuntimeDefault"}}
    script = "".join(f"ls /{each}/file-* | wc -l >>/{each}/starts; " for each in claims) + "trap exit TERM; sleep 1d & wait"
    pod = pod_lab.pod(name, script, volumes=[{"name": each, "persistentVolumeClaim": {"claimName": each}} for each in claims], **spec,
                      container={"securityContext": security, "volumeMounts": [{"name": each, "mountPath": f"/{each}"} for each in claims]})
    return {"metadata": {"labels": {"app": name}}, "spec": pod["spec"]}


def workload(kind: str, key: str, claims: tuple[str, ...] = (), owner: Json | None = None, **pod: Any) -> Json:
    name = key.split("/")[1]
    return saved("apps/v1", kind, key, owner=owner, status={"readyReplicas": 1},
                 spec={"replicas": 1, "selector": {"matchLabels": {"app": name}}, "template": pod_template(name, claims, **pod)})


def webhook(kind: str, name: str, group: str, resource: str, policy: str) -> Json:
    return saved("admissionregistration.k8s.io/v1", f"{kind}WebhookConfiguration", name, webhooks=[{
        "name": f"{name}.db.test", "admissionReviewVersions": ["v1"], "sideEffects": "None", "failurePolicy": policy, "timeoutSeconds": 1,
        "clientConfig": {"service": {"namespace": "shop", "name": "operator"}},
        "rules": [{"operations": ["CREATE", "UPDATE"], "apiGroups": [group], "apiVersions": ["*"], "resources": [resource]}]}])


def old_cluster(subnet: str) -> list[Json]:
    """Its webhooks never answer, so the import fails if it needs one."""
    schema = {"openAPIV3Schema": {"type": "object", "properties": {
        "spec": {"type": "object", "properties": {"size": {"type": "integer"}}},
        "status": {"type": "object", "properties": {"primary": {"type": "string"}}}}}}
    definition = saved("apiextensions.k8s.io/v1", "CustomResourceDefinition", "bases.db.test", spec={
        "group": "db.test", "scope": "Namespaced", "names": {"kind": "Base", "plural": "bases"},
        "conversion": {"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"],
                                                          "clientConfig": {"service": {"namespace": "shop", "name": "operator"}}}},
        "versions": [{"name": name, "served": True, "storage": name == "v1", "schema": schema, "subresources": {"status": {}}}
                     for name in ("v1", "v1beta1")]})
    base = saved("db.test/v1", "Base", "shop/main", spec={"size": 1}, status={"primary": "db-0"})
    job = {"template": pod_template("job", ("uploads",), restartPolicy="Never")}
    return [
        saved("v1", "Node", "pi-1", {"labels": {"kubernetes.io/hostname": "pi-1", ROLE: "true"}}),
        saved("v1", "Node", "pi-2", {"labels": {"kubernetes.io/hostname": "pi-2", "disk": "ssd"}}),
        saved("v1", "Namespace", "shop", {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}),
        saved("storage.k8s.io/v1", "StorageClass", "longhorn", provisioner="driver.longhorn.io"),
        definition, base, saved("rbac.authorization.k8s.io/v1", "ClusterRole", "of-the-definition", {"labels": {"a": "b"}}, definition),
        saved("db.test/v1", "Base", "shop/older-than-its-schema", spec={"size": 1}, status={"primary": 0}),
        webhook("Validating", "bases", "db.test", "bases", "Fail"), webhook("Mutating", "sidecars", "", "pods", "Ignore"),
        saved("v1", "ServiceAccount", "shop/default", automountServiceAccountToken=False), saved("v1", "ServiceAccount", "shop/db", owner=base),
        saved("v1", "Secret", "shop/token", {"annotations": {"kubernetes.io/service-account.name": "db"}},
              type="kubernetes.io/service-account-token", data={"token": "b2xk"}),
        *(saved("v1", "ConfigMap", f"shop/settings-{n}", owner=base, data={"n": str(n)}) for n in range(8)),
        saved("v1", "ResourceQuota", "shop/quota", spec={"hard": {"persistentvolumeclaims": "1"}}),
        *(saved("v1", "Service", f"shop/{name}", status={"loadBalancer": {"ingress": [{"ip": f"{subnet}.{host}"}]}}, spec={
            "type": "LoadBalancer", "clusterIP": f"10.96.3.{host}", "clusterIPs": [f"10.96.3.{host}"], "selector": {"app": name},
            "ports": [{"port": 443, "nodePort": 30000 + host}]}) for name, host in (("db", 77), ("operator", 201), ("web", 200))),
        *bound_claim("shop/data-db-0", "local-path", local_volume("/var/lib/rancher/db", "pi-1"), "rancher.io/local-path", owner=base),
        *bound_claim("shop/uploads", "longhorn", {"csi": {"driver": "driver.longhorn.io"}}, "driver.longhorn.io", "ReadWriteMany"),
        *bound_claim("shop/media", "", local_volume("/var/lib/tripod/media", "pi-2")),
        *bound_claim("shop/share", "", {"nfs": {"server": f"{subnet}.1", "path": "/share"}}),
        workload("StatefulSet", "shop/db", ("data-db-0",), base, nodeSelector={ROLE: "true"}),
        workload("Deployment", "shop/web", ("uploads", "media"), nodeSelector={"kubernetes.io/hostname": "pi-2", "disk": "ssd"}),
        workload("Deployment", "shop/operator"),
        saved("batch/v1", "CronJob", "shop/never", spec={"schedule": "0 0 29 2 *", "jobTemplate": {"spec": job}}),
        saved("batch/v1", "Job", "shop/done", spec=job, status={
            "startTime": SAVED_AT, "completionTime": SAVED_AT, "succeeded": 1,
            "conditions": [{"type": "Complete", "status": "True"}]})]  # as before Kubernetes 1.31


def write_folder(folder: Path, objects: list[Json], claims: dict[str, dict[str, bytes]], **source: str) -> Path:
    """See docs/reference/export-format.md."""
    contents, entries = {"source.jsonl": "".join(json.dumps({"object": each}) + "\n" for each in objects).encode()}, []
    for claim, files in claims.items():
        with tarfile.open(fileobj=(stream := io.BytesIO()), mode="w") as archive:
            for name, data in {"": b"", **files}.items():
                member = tarfile.TarInfo(f"./{name}")
                member.size, member.uid, member.mode, member.type = len(data), 101, 0o700, tarfile.REGTYPE if name else tarfile.DIRTYPE
                archive.addfile(member, io.BytesIO(data))
        data = contents[f"volumes/{claim}.tar"] = stream.getvalue()
        entries.append({"claim": claim, "sha256": hashlib.sha256(data).hexdigest(), "archiveBytes": len(data), "unpackedBytes": len(data),
                        "files": len(files), "time": SAVED_AT})
    index = {"format": 1, "clusterUID": "old", "server": "https://k3s.test:6443", "time": SAVED_AT, "claims": entries, "complete": True}
    index |= {"sourceSHA256": hashlib.sha256(contents["source.jsonl"]).hexdigest(), **source}
    contents["export.json"] = json.dumps(index).encode()
    contents["SHA256SUMS"] = "".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in contents.items()).encode()
    folder.mkdir(0o700)
    for name, data in contents.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    return folder


def command(lab: Any, *flags: str) -> list[str]:
    return ["import", str(lab.folder / "old"), "--class=longhorn=local-path", "--timeout=30s", "--yes", *flags]


def get(lab: Any, *words: str) -> Json:
    return lab.kubectl("get", "-n=shop", "-o=json", "--show-managed-fields", *words).json()


def kill_after(lab: Any, words: list[str], text: str, delay_s: float) -> bool:
    """Counts from the first line with that text. False if the command has succeeded before."""
    with subprocess.Popen([lab.binary, *words], env=lab.environment(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as child:
        lines = []
        for line in child.stdout:
            lines.append(line)
            if text in line:
                time.sleep(delay_s)
                child.kill()
    assert child.returncode in (0, -signal.SIGKILL), "".join(lines)
    return child.returncode != 0


def folder_of(lab: Any, claim: str) -> Path:
    volume = get(lab, "pv", get(lab, "pvc", claim)["spec"]["volumeName"])
    return lab.boards[0 if claim == "data-db-0" else 1].data / Path(volume["spec"]["local"]["path"]).relative_to("/var/lib/tripod")


def checked_state(lab: Any) -> Json:
    """Checks the files and the owners. Returns the objects without what the cluster draws at random."""
    for claim, files in FILES.items():
        folder = folder_of(lab, claim)
        assert lab.until("its pod has started", (folder / "starts").read_text).split() == [str(len(files))], claim
        assert {each.name: each.read_bytes() for each in folder.iterdir() if each.name != "starts"} == files, claim
    assert not lab.kubectl("get", "pods", "-A", "-l=tripod.dev/transfer", "-o=name").out
    objects = get(lab, "bases,cm,secrets,sa,svc,pvc,deploy,sts,jobs,cronjobs,quota")["items"] + get(lab, *CLUSTER_WIDE)["items"]
    names = {each["metadata"]["uid"]: f"{each['kind']}/{each['metadata']['name']}" for each in objects}
    for each in objects:
        assert "tripod-restore" not in str(each["metadata"].pop("managedFields", "")) and HOLD not in str(each), each
        each["metadata"] = {key: each["metadata"].get(key) for key in ("uid", "labels", "annotations", "ownerReferences")}
        each.get("spec", {}).get("claimRef", {}).pop("resourceVersion", None)
        assert each.get("data", {}).pop("token", None) != "b2xk"
        if each["kind"] not in ("Base", "Service", "PersistentVolumeClaim"):
            each.pop("status", None)
        for condition in each.get("status", {}).get("conditions", []):
            condition.pop("lastTransitionTime", None)
    text = json.dumps({each["metadata"]["uid"]: each for each in objects})
    for uid, name in names.items():
        text = text.replace(uid, name)
    return json.loads(text)


def remove_imported(lab: Any) -> None:
    lab.kubectl("delete", "--ignore-not-found", *CLUSTER_WIDE)
    run(["rm", "-rf", lab.node.data / "media"])


def test_services_get_their_addresses_back_if_the_pool_is_set_too_late(t: Any) -> None:
    lab = t.cluster
    lab.wait_discovered(2)
    lab.tripod("adopt", "--dir", lab.home, "--workers=1", "--yes")
    for machine in lab.boards:
        lab.import_image(pod_lab.busybox_image(), pod_lab.IMAGE, machine)
        lab.import_image(lab.images["transfer"], transfer_image.NAME, machine)
    lab.until("both are nodes", lambda: lab.kubectl("wait", "--for=condition=Ready", "node/board-1", "node/board-2"))
    old = {"a": f"{lab.subnet}.222", "b": f"{lab.subnet}.220", "c": f"{lab.subnet}.221"}
    objects = [saved("v1", "Namespace", "late"),
               saved("networking.k8s.io/v1", "Ingress", "late/web", spec={"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}}),
               *(saved("v1", "Service", f"late/{name}", spec={"type": "LoadBalancer", "ports": [{"port": 80}]},
                       status={"loadBalancer": {"ingress": [{"ip": address}]}}) for name, address in old.items())]
    words = ("import", write_folder(lab.folder / "late", objects, {}), "--yes")
    first = lab.tripod(*words).out
    assert "no ingress controller has given an address to Ingress.networking.k8s.io/late/web" in first, first
    assert "1. tripod config set" in first and "2. Run this import again" in first, first

    def addresses() -> dict[str, str]:
        return {each["metadata"]["name"]: entry["ip"] for each in get(lab, "-n=late", "services")["items"]
                for entry in each["status"]["loadBalancer"].get("ingress", [])}
    lab.tripod("config", "set", f"services.load-balancer-pool={lab.subnet}.220-{lab.subnet}.222")
    lab.until("each has an address", lambda: len(addresses()) == len(old))
    assert addresses() != old
    for remedy in re.findall("run: kubectl (.*)", lab.tripod(*words).out):
        lab.kubectl(*shlex.split(remedy))
    lab.until("each has its old address", lambda: addresses() == old)
    assert "Service/" not in lab.tripod(*words).out
    lab.kubectl("delete", "namespace/late")


def test_the_kubeconfig_of_the_exported_cluster_is_recognized(t: Any) -> None:
    """With a token it reaches no management API, as in another distribution."""
    lab, file = t.cluster, t.cluster.folder / "old.conf"
    config = lab.kubectl("config", "view", "--flatten", "--minify", "-o=json").json()
    folder = write_folder(lab.folder / "same", [saved("v1", "Namespace", "same")], {}, server=config["clusters"][0]["cluster"]["server"],
                          clusterUID=get(lab, "namespace/kube-system")["metadata"]["uid"])
    lab.kubectl("create", "clusterrolebinding", "old", "--clusterrole=view", "--serviceaccount=default:default")
    for token, message in ((lab.kubectl("create", "token", "default").out.strip(), "the cluster"), ("expired", "the server")):
        config["users"][0]["user"] = {"token": token}
        file.write_text(json.dumps(config))
        lab.refused(f"{message} that was exported; name the new cluster's", "import", folder, "--kubeconfig", file, "--yes")
    lab.kubectl("delete", "clusterrolebinding/old")


def test_busybox_is_warned_of_before_anything_is_created(t: Any) -> None:
    lab = t.cluster
    objects = [saved("v1", "Namespace", "small"), *bound_claim("small/small", "", local_volume("/var/lib/tripod/small", "board-2"))]
    done = lab.tripod("import", write_folder(lab.folder / "small", objects, {"small/small": {"a": b"a"}}), "--image", pod_lab.IMAGE, "--yes")
    assert done.err.index("no GNU tar") < done.err.index("creating the namespaces"), done
    lab.kubectl("delete", "namespace/small", "pv/pv-small")


def test_nothing_changes_before_all_is_checked(t: Any) -> None:
    lab = t.cluster
    folder = write_folder(lab.folder / "old", old_cluster(lab.subnet), {f"shop/{claim}": files for claim, files in FILES.items()})
    lab.refused("--class longhorn=local-path", "import", folder, "--yes")
    lab.refused("such as --skip PersistentVolumeClaim/shop/uploads", "import", folder, "--yes")
    assert "  2 objects of the old cluster itself\n" in lab.tripod(*command(lab, "--dry-run")).out
    for flag, message in (("--node=pi-1=board-9", "no board"), ("--node=pi-1", "OLD=NEW"), ("--class=nfs=local-path", "had no class"),
                          ("--namespace=none", "no such namespace"), ("--skip=Job/none", "no such object"), ("--without-data=a", "no such claim"),
                          ("--skip=CustomResourceDefinition", "does not serve Base")):
        lab.refused(message, *command(lab, flag))
    lab.refused("nothing was changed", *command(lab)[:-1])
    done = lab.tripod(*command(lab, "--image=127.0.0.1:1/none", "--timeout=5s"), check=False)
    assert done.code == 1 and "nothing was imported" in done.out, done
    unsaved = write_folder(lab.folder / "unsaved", old_cluster(lab.subnet), {})
    lab.refused("--without-data shop/uploads", "import", unsaved, "--yes")
    settings = lab.tripod(*command(lab, "--dry-run", "-o=json")).json()["settingsCommand"]
    assert settings in lab.tripod(*command(lab, "--dry-run")).out and "load-balancer-pool" in settings
    lab.tripod(*shlex.split(settings.replace("FIRST-LAST", f"{lab.subnet}.209"), comments=True)[1:])
    assert not lab.tripod(*command(lab, "--dry-run", "-o=json")).json()["settingsCommand"]
    lab.tripod("config", "set", f"services.load-balancer-pool={lab.subnet}.200-{lab.subnet}.209")
    assert not lab.kubectl("get", "--ignore-not-found", *CLUSTER_WIDE).out and "disk" not in get(lab, "node/board-2")["metadata"]["labels"]


def test_an_import_without_interruption(t: Any) -> None:
    lab = t.cluster
    done = lab.tripod(*command(lab))
    assert "3 of 3 ready" in done.out and "in place of pi-2" in done.out and "has lost its status" in done.out, done
    assert "0 there before" in done.out and get(lab, "job/done")["status"]["succeeded"] == 1, done
    state = lab.expected = checked_state(lab)
    assert state["Base/main"]["status"] == {"primary": "db-0"} and state["PersistentVolumeClaim/share"]["status"]["phase"] == "Bound"
    assert state["Namespace/shop"]["metadata"]["labels"]["pod-security.kubernetes.io/enforce"] == "restricted"
    for name, owner in (("PersistentVolumeClaim/data-db-0", "Base/main"), ("StatefulSet/db", "Base/main"),
                        ("ClusterRole/of-the-definition", "CustomResourceDefinition/bases.db.test")):
        assert state[name]["metadata"]["ownerReferences"][0]["uid"] == owner, state[name]
    for name, host in (("db", 202), ("operator", 201), ("web", 200)):
        assert state[f"Service/{name}"]["status"]["loadBalancer"]["ingress"][0]["ip"] == f"{lab.subnet}.{host}"
    lab.kubectl("patch", "-n=shop", "cm/settings-1", "-p", '{"data": {"n": "own"}}')
    again = lab.tripod(*command(lab, "-o=json")).json()
    assert [each["name"] for each in again["objects"] if "differs" in str(each["notes"])] == ["settings-1"], again
    assert checked_state(lab)["ConfigMap/settings-1"]["data"] == {"n": "own"}


def test_killed_at_random_points_it_ends_the_same(t: Any) -> None:
    lab, seed = t.cluster, int(os.environ.get("SEED", "1"))
    chance, kills = random.Random(seed), 0
    remove_imported(lab)
    for text, longest_s, times in (("trying the transfer image", 1, 1), ("creating the namespaces", 0.15, 5), ("creating the namespaces", 3, 4),
                                   ("creating the custom objects", 0.2, 4), ("creating the custom objects", 1, 2)):
        for delay_s in sorted(chance.random() ** 2 * longest_s for _ in range(times)):
            kills += kill_after(lab, command(lab), text, delay_s)
    lab.tripod(*command(lab))
    state = checked_state(lab)
    assert state == lab.expected, (seed, [(state.get(name), each) for name, each in lab.expected.items() if state.get(name) != each])
    assert kills >= 10, kills


def test_files_that_are_not_the_imports_own_are_never_erased(t: Any) -> None:
    lab = t.cluster
    remove_imported(lab)
    own = lab.node.data / "media/own"
    own.parent.mkdir(0o777)
    own.write_text("mine")
    words = command(lab, "--skip=PersistentVolumeClaim/data-db-0,StatefulSet")
    done = lab.tripod(*words, check=False)
    assert done.code == 1 and "--without-data shop/media" in done.out and not get(lab, "deployments")["items"], done

    lab.kubectl("annotate", "-n=shop", "--overwrite", "pvc/media", f"{HOLD}=filling")  # as after a kill during the upload
    for name, spec in (("scheduled", {}), ("pinned", {"nodeName": "board-2"})):
        lab.kubectl("create", "-f-", stdin=json.dumps(saved("v1", "Pod", f"shop/{name}", spec=pod_template(name, ("media",), **spec)["spec"])))
    conditions = lab.until("the scheduler has decided", lambda: get(lab, "pod/scheduled")["status"].get("conditions"))
    assert "run it again" in str(conditions), conditions
    lab.refused("Pod/pinned may have written", *words)

    lab.kubectl("annotate", "-n=shop", "--overwrite", "pvc/media", f"{HOLD}=new")
    lab.tripod(*words, "--without-data=shop/media")
    lab.kubectl("wait", "-n=shop", "--for=condition=Ready", "pod/scheduled")
    assert own.read_text() == "mine"
    remove_imported(lab)


def test_a_kill_and_an_interrupt_in_the_middle_of_an_upload(t: Any) -> None:
    lab, files = t.cluster, {f"file-{n}": bytes([n % 256]) * 20_000 for n in range(5000)}
    objects = [saved("v1", "Namespace", "large"), *bound_claim("large/outer", "", local_volume("/var/lib/tripod/outer", "board-2")),
               *bound_claim("large/inner", "", local_volume("/var/lib/tripod/outer/inner", "board-2"))]
    folder = write_folder(lab.folder / "large", objects, {"large/outer": {"own": b"a", "inner/torn": b"b"}, "large/inner": files})
    inner = lab.node.data / "outer/inner"
    for number, code in ((signal.SIGINT, 1), (signal.SIGKILL, -signal.SIGKILL)):
        (inner / "file-0").unlink(missing_ok=True)
        with lab.background("import", folder, "--yes") as running:
            wait_for("the upload has begun", (inner / "file-0").exists, 30, 0.002)
            running.child.send_signal(number)
            assert running.child.wait(30) == code, running.lines
        assert str(running.lines).count("command again") == (number == signal.SIGINT), running.lines
        assert get(lab, "-n=large", "pvc/inner")["metadata"]["annotations"][HOLD] == "filling" and not (inner / "file-4999").exists()
        assert len(get(lab, "-n=large", "pods")["items"]) == (number == signal.SIGKILL)
    lab.tripod("import", folder, "--yes")
    assert {each.name: each.read_bytes() for each in inner.iterdir()} == files and (inner.parent / "own").exists()
    lab.kubectl("delete", "namespace/large", "pv/pv-outer", "pv/pv-inner")
    run(["rm", "-r", folder, inner.parent])


def test_a_placeholder_is_replaced_and_all_refused_objects_are_named(t: Any) -> None:
    def definition(**schema: Any) -> Json:
        version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object", **schema}}}
        return saved("apiextensions.k8s.io/v1", "CustomResourceDefinition", "routes.web.test",
                     spec={"group": "web.test", "scope": "Cluster", "names": {"kind": "Route", "plural": "routes"}, "versions": [version]})
    lab = t.cluster
    lab.kubectl("create", "-f-", stdin=json.dumps(definition(title="tripod.dev/placeholder")))
    routes = [saved("web.test/v1", "Route", name, port=port) for name, port in (("a", "http"), ("b", 80), ("c", "https"))]
    folder = write_folder(lab.folder / "routes", [definition(properties={"port": {"type": "integer"}}), *routes], {})
    done, skip = lab.tripod("import", folder, "--yes", check=False), "--skip Route.web.test/a,Route.web.test/c"
    assert done.code == 1 and skip in done.out, done
    lab.tripod("import", folder, "--yes", *skip.split())
    assert [each["port"] for each in get(lab, "routes")["items"]] == [80]


def test_workloads_that_do_not_start_are_named_with_the_reason(t: Any) -> None:
    objects = [saved("v1", "Namespace", "broken"), workload("Deployment", "broken/nowhere", nodeSelector={"a": "b"}),
               workload("Deployment", "broken/nobody", serviceAccountName="gone"), workload("Deployment", "broken/was-down", ("gone",))]
    objects[-1]["status"] = {}
    done = t.cluster.tripod("import", write_folder(t.cluster.folder / "broken", objects, {}), "--yes", "--timeout=5s", "-o=json", check=False)
    reasons = {each["name"]: each["reason"] for each in done.json()["workloads"]}
    assert done.code == 1 and len(reasons) == 2 and "selector" in reasons["nowhere"] and "gone" in reasons["nobody"], done


def test_releases_of_a_tripod_can_be_upgraded_after_the_import(t: Any) -> None:
    lab, chart = t.cluster, t.cluster.folder / "chart"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("apiVersion: v2\nname: notes\nversion: 1.0.0\n")
    claim = bound_claim("a/notes", "local-path", {})[0]
    del claim["spec"]["volumeName"]
    for each in (claim, workload("Deployment", "a/notes", ("notes",), hostname="{{ .Values.host }}")):
        manifest = {"apiVersion": each["apiVersion"], "kind": each["kind"], "metadata": {"name": "notes"}, "spec": each["spec"]}
        (chart / f"templates/{each['kind']}.yaml").write_text(json.dumps(manifest))

    def helm(*words: str) -> None:
        for name in ("helm-3", "helm-4"):
            run([peer(name), *words, "notes", chart, "-n", name, "--wait", "--timeout=40s"], env=lab.environment(), timeout=lab.timeout)
    helm("install", "--create-namespace", "--set=host=one")
    lab.kubectl("exec", "-n=helm-4", "deploy/notes", "--", "sh", "-c", "echo milk >/notes/list")
    lab.tripod("export", lab.folder / "own", "--yes")
    lab.kubectl("delete", "namespace", "helm-3", "helm-4")
    assert "differs" not in lab.tripod("import", lab.folder / "own", "--dry-run").out
    done = lab.tripod("import", lab.folder / "own", "--namespace=helm-3,helm-4", "--timeout=30s", "--yes")
    assert "the cluster that was exported" in done.err, done
    assert lab.kubectl("exec", "-n=helm-4", "deploy/notes", "--", "cat", "/notes/list").out == "milk\n"
    helm("upgrade", "--set=host=two")


def test_labels_outlast_a_reboot(t: Any) -> None:
    lab = t.cluster
    lab.cut_power(2)
    lab.refused("board-2 is not ready", *command(lab))
    lab.cut_power(1)
    lab.power_on(1, 2)
    lab.until("both run pods again", lambda: lab.tripod(*command(lab, "--dry-run")))
    lab.until("a kubelet answers", lambda: lab.kubectl("exec", "-n=helm-4", "deploy/notes", "--", "true"))
    first, second = (each["metadata"]["labels"] for each in get(lab, "nodes")["items"])
    assert first[ROLE] == "true" and second["disk"] == "ssd"
