"""`tripod restore --namespace` on machines that run no pods. The tests build on each other."""

import base64
import contextlib
import json
import ssl

import claim_folders
import drills
import rest_mock
from claim_folders import PASSPHRASE, describe
from harness import Api, peer, run, wait_for
from managed_lab import Place
from released_board import RECORDINGS

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(3, ("restic", "helm-4")), False, True, 400
STORE = rest_mock.Store()
RBAC = "rbac.authorization.k8s.io"
POD = {"containers": [{"name": "main", "image": "lab.test/web:1"}]}
MODES = {"accessModes": ["ReadWriteOnce"], "storageClassName": "test"}
EXCLUDED = {"tripod.dev/backup": "false"}
CHART = """\
kind: ConfigMap
apiVersion: v1
metadata: {name: site, namespace: {{ .Release.Namespace }} }
data: {colour: {{ .Values.colour }} }
---
kind: ClusterRole
apiVersion: rbac.authorization.k8s.io/v1
metadata: {name: site}
"""


def item(api_version, kind, name, metadata=None, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, **(metadata or {})}, **fields}


def create(lab, *items, namespace="shop"):
    lab.kubectl("create", "-n", namespace, "--validate=false", "-f-", stdin="".join(map(json.dumps, items)))


def get(lab, what, namespace="shop"):
    """None if it does not exist."""
    return json.loads(lab.kubectl("get", "-n", namespace, what, "--ignore-not-found", "-o=json").out or "null")


def soon(what, condition):
    return wait_for(what, condition, 120, 0.2)


def helm(lab, namespace, *words):
    return run([peer("helm-4"), "-n", namespace, *words], env=lab.environment())


def define_widgets(lab, version):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    create(lab, item("apiextensions.k8s.io/v1", "CustomResourceDefinition", "widgets.lab.test", spec={
        "group": "lab.test", "scope": "Namespaced", "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": version, "served": True, "storage": True, "schema": schema}]}))
    soon("widgets are served", lambda: lab.kubectl("get", f"--raw=/apis/lab.test/{version}/widgets", check=False).code == 0)


def claim_with_volume(name, number=None, policy="Delete", annotations=None):
    """Without a board's number it is on NFS."""
    spec, origin = {"nfs": {"server": "nas.test", "path": "/"}}, {}
    if number:
        origin = {"pv.kubernetes.io/provisioned-by": "tripod.dev/local"}
        on_board = {"key": "kubernetes.io/hostname", "operator": "In", "values": [f"board-{number}"]}
        spec = {"local": {"path": f"/var/lib/tripod/volumes/shop/{name}/pvc-{name}"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_board]}]}}}
    spec |= {"capacity": {"storage": "1Gi"}, "claimRef": {"namespace": "shop", "name": name}, "persistentVolumeReclaimPolicy": policy}
    return (item("v1", "PersistentVolume", f"pvc-{name}", {"annotations": origin}, spec=spec | MODES),
            item("v1", "PersistentVolumeClaim", name, {"annotations": annotations}, spec={"resources": {"requests": {"storage": "1Gi"}}} | MODES))


def folder_of(lab, claim, namespace="shop"):
    name = soon(f"{claim} is bound", lambda: get(lab, f"pvc/{claim}", namespace)["spec"].get("volumeName"))
    volume = get(lab, f"pv/{name}")["spec"]
    board, = volume["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"]
    return lab.boards[int(board[-1]) - 1].root / volume["local"]["path"][1:]


def addresses(lab, namespace="shop"):
    service = get(lab, "service/web", namespace)
    ingress = service["status"]["loadBalancer"].get("ingress")
    return ingress and (service["spec"]["clusterIP"], service["spec"]["ports"][0]["nodePort"], ingress[0]["ip"])


def add_objects(lab):
    create(lab, item("v1", "Namespace", "shop", {"labels": {"team": "a"}}))
    define_widgets(lab, "v1")
    create(lab, item("lab.test/v1", "Widget", "db", spec={"size": 3}))
    owner = {"apiVersion": "lab.test/v1", "kind": "Widget", "name": "db", "uid": get(lab, "widget/db")["metadata"]["uid"], "controller": True}
    create(lab, item("v1", "Secret", "login", {"ownerReferences": [owner]}, stringData={"password": "secret"}),
           item("v1", "ServiceAccount", "robot"), item("v1", "ConfigMap", "obsolete"),
           item("v1", "Secret", "token", {"annotations": {"kubernetes.io/service-account.name": "robot"}},
                type="kubernetes.io/service-account-token"),
           item(f"{RBAC}/v1", "RoleBinding", "robot", roleRef={"apiGroup": RBAC, "kind": "ClusterRole", "name": "view"},
                subjects=[{"kind": "ServiceAccount", "name": "robot", "namespace": "shop"}]),
           item("v1", "Service", "web", spec={"type": "LoadBalancer", "loadBalancerIP": f"{lab.subnet}.205", "selector": {"app": "web"},
                                              "ports": [{"port": 80}]}),
           item("apps/v1", "Deployment", "web", spec={"selector": {"matchLabels": {"app": "web"}},
                                                      "template": {"metadata": {"labels": {"app": "web"}}, "spec": POD}}),
           item("autoscaling/v1", "HorizontalPodAutoscaler", "web", spec={
               "maxReplicas": 2, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}),
           item("batch/v1", "Job", "migrate", spec={"template": {"spec": POD | {"restartPolicy": "Never"}}}),
           item("v1", "Pod", "tool", spec=POD | {"serviceAccountName": "robot"}),
           *claim_with_volume("photos", 3), *claim_with_volume("wiki", 2, "Retain", EXCLUDED), *claim_with_volume("films", policy="Retain"),
           *claim_with_volume("cache", 1, annotations=EXCLUDED),
           item("v1", "ResourceQuota", "tight", spec={"hard": {"persistentvolumeclaims": "1"}}))
    lab.kubectl("delete", "-n=shop", "configmap/obsolete")
    lab.kubectl("patch", "-n=shop", "serviceaccount/default", '-p={"imagePullSecrets": [{"name": "login"}]}')
    pod = soon("the Job has a pod", lambda: lab.kubectl("get", "-n=shop", "pods", "-l=job-name", "-o=name").out.strip())
    lab.kubectl("patch", "-n=shop", pod, "--subresource=status", '-p={"status": {"phase": "Succeeded"}}')
    lab.addresses = soon("the Service has an address", lambda: addresses(lab))
    lab.kubectl("patch", "-n=shop", "service/web", '-p={"spec": {"loadBalancerIP": null}}')
    lab.chart = lab.folder / "chart"
    (lab.chart / "templates").mkdir(parents=True)
    (lab.chart / "Chart.yaml").write_text("{apiVersion: v2, name: site, version: 1.0.0}")
    (lab.chart / "templates/all.yaml").write_text(CHART)
    helm(lab, "shop", "install", "site", lab.chart, "--set=colour=red")
    lab.completed = soon("the Job is complete", lambda: get(lab, "job/migrate")["status"].get("completionTime"))


def serve(t):
    lab = t.cluster
    t.cleanups.enter_context(rest_mock.serving(f"{lab.subnet}.1", STORE))
    if lab.home.exists():
        return lab
    claim_folders.install_restic(lab)
    drills.adopt(lab, "--no-pods", "--load-balancer-pool", f"{lab.subnet}.200-{lab.subnet}.209")
    add_objects(lab)
    photos, lab.wiki = folder_of(lab, "photos"), folder_of(lab, "wiki")
    claim_folders.fill(photos, 100_000)
    lab.wiki.mkdir(parents=True)
    lab.photos, lab.file = describe(photos), lab.folder / "lab.backup"
    lab.tripod("backup", lab.file)
    lab.tripod("config", "set", f"backup.target=restic:rest:http://{lab.subnet}.1:{rest_mock.PORT}/lab",
               f"backup.passphrase-file=@{t.write('passphrase', PASSPHRASE)}",
               f"backup.rest-credentials-file=@{t.write('login', rest_mock.LOGIN)}")
    soon("the schedule makes a backup", lambda: any((each.data / "board/last-scheduled-backup.json").exists() for each in lab.boards))
    return lab


def restore(lab, *words):
    """The outcomes by KIND/NAME and by claim, and the plan."""
    done = lab.tripod("restore", *words, "--yes", "-o=json")
    lab.backup = done.json()["backup"]
    return ({f"{each['kind']}/{each['name']}": each["outcome"] for each in done.json()["objects"]}
            | {each["claim"]: each["outcome"] for each in done.json()["volumes"]}), done.err


def may_view(lab, namespace):
    """Whether the token in that namespace's Secret is valid, and its account has its role."""
    token = base64.b64decode(soon("the token is issued", lambda: get(lab, "secret/token", namespace).get("data", {}).get("token"))).decode()
    with contextlib.closing(Api(ssl.create_default_context(cafile=lab.pki / "ca.crt"), lab.address(1), 6444)) as api:
        return api.request("GET", f"/api/v1/namespaces/{namespace}/pods", headers={"Authorization": f"Bearer {token}"})[0] == 200


def test_what_cannot_be_honoured_is_refused(t):
    lab = serve(t)
    for flag in ("--keys-only", "--with=a", "--address=192.0.2.1/24", "--virtual-ip=192.0.2.9", "board.interface=eth1"):
        lab.refused("only for a whole cluster", "restore", lab.file, "--namespace=shop", flag)
    for flag in ("--as=b", "--skip=Job", "--kubeconfig=a"):
        lab.refused("only for the restore of a namespace", "restore", lab.file, "--dir", lab.home, flag)
    lab.refused("expected a backup", "restore", "--dir", lab.home)
    lab.refused("the name of one namespace", "restore", "--namespace=")
    lab.refused("has no namespace sho", "restore", lab.file, "--namespace=sho", "--dir", lab.home, env={"KUBECONFIG": ""})
    lab.refused("no such object", "restore", lab.file, "--namespace=shop", "--skip=Job/other")
    plan = lab.refused("the answer was not yes", "restore", lab.file, "--namespace=shop", "--as=copy").err
    assert "Deployment.apps: web" in plan and "copy/photos: it gets no data: a backup file" in plan and not get(lab, "namespace/copy"), plan
    shown = lab.tripod("restore", lab.file, "--namespace=shop", "--as=copy", "--dry-run", "--yes", "-o=json").json()
    assert shown["plan"]["action"] in plan and not get(lab, "namespace/copy"), shown


def test_obstacles_are_found_before_any_change(t):
    lab = serve(t)
    lab.kubectl("delete", "namespace/shop", "crd/widgets.lab.test")
    lab.refused("Widget.lab.test/db: the cluster does not serve", "restore", lab.file, "--namespace=shop", "--yes")
    assert not get(lab, "namespace/shop")
    lab.refused("Widget.lab.test/db is left out", "restore", lab.file, "--namespace=shop", "--skip=widget")
    create(lab, item("v1", "Namespace", "small"), item("v1", "ResourceQuota", "q", spec={"hard": {"secrets": "2", "services": "0"}}),
           namespace="small")
    soon("the quota counts", lambda: get(lab, "quota/q", "small").get("status"))
    done = lab.refused("limits secrets to 2; raise that to 3", "restore", lab.file, "--namespace=shop", "--as=small", "--yes")
    assert "Service/web: " in done.err and not get(lab, "serviceaccount/robot", "small"), done


def test_a_deleted_namespace_comes_back_after_interruptions(t):
    lab = serve(t)
    define_widgets(lab, "v2")
    (lab.wiki / "newer").touch()
    create(lab, item("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "down", webhooks=[{
        "name": "down.lab.test", "admissionReviewVersions": ["v1"], "sideEffects": "None",
        "clientConfig": {"service": {"namespace": "shop", "name": "none"}},
        "rules": [{"apiGroups": ["lab.test"], "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["widgets"]}]}]))
    for line in ("shop/photos: restoring", "; retrying"):
        with lab.background("restore", "--namespace=shop", "--yes") as command:
            command.wait_for_line(line, lambda each, line=line: line in each, lab.timeout)
    photos = folder_of(lab, "photos")
    assert describe(photos) == lab.photos
    (photos / "newer").touch()
    lab.kubectl("delete", "validatingwebhookconfiguration/down")
    outcomes, plan = restore(lab, "--namespace=shop")
    assert [outcomes[f"shop/{name}"] for name in ("photos", "wiki", "films", "cache")] == ["kept"] * 4, plan
    assert [get(lab, f"pvc/{name}")["spec"].get("volumeName") for name in ("wiki", "films", "cache")] == ["pvc-wiki", "pvc-films", None]
    assert (photos / "newer").exists() and (folder_of(lab, "wiki") / "newer").exists() and "ConfigMap/obsolete" not in outcomes
    widget, login = lab.kubectl("get", "--raw=/apis/lab.test/v2/namespaces/shop/widgets/db").json(), get(lab, "secret/login")
    assert widget["spec"] == {"size": 3} and base64.b64decode(login["data"]["password"]) == b"secret"
    assert [each["uid"] for each in login["metadata"]["ownerReferences"]] == [widget["metadata"]["uid"]]
    job, namespace = get(lab, "job/migrate"), get(lab, "namespace/shop")["metadata"]
    assert job["status"]["completionTime"] == lab.completed and not job["spec"]["suspend"]
    assert sorted(each["metadata"]["name"].split("-")[0] for each in get(lab, "pods")["items"]) == ["tool", "web"]
    assert namespace["labels"]["team"] == "a" and not namespace.get("annotations")
    assert get(lab, "serviceaccount/default")["imagePullSecrets"] and get(lab, "quota/tight") and get(lab, "hpa/web")["spec"]["maxReplicas"] == 2
    assert addresses(lab) == lab.addresses and may_view(lab, "shop")
    helm(lab, "shop", "upgrade", "site", lab.chart, "--set=colour=blue")


def test_only_what_is_missing_comes_from_the_newest_backup_that_has_it(t):
    lab, folder = serve(t), t.folder / "target"
    folder.mkdir()

    def back_up(year):
        lab.tripod("backup", folder / f"{lab.backup[:16]}{year}0101T000000Z.backup")
    create(lab, item("v1", "Namespace", "notes"), item("v1", "ConfigMap", "edited", data={"a": "old"}),
           item("v1", "ConfigMap", "held", {"finalizers": ["lab.test/hold"]}), namespace="notes")
    back_up(2021)
    lab.kubectl("delete", "namespace/notes", "--wait=false")
    back_up(2022)
    with lab.background("restore", folder, "--namespace=notes") as command:
        command.wait_for_line("it waits", lambda line: "waiting until the deletion" in line, lab.timeout)
        lab.kubectl("patch", "-n=notes", "configmap/held", '-p={"metadata": {"finalizers": null}}')
        command.wait_for_line("its plan", lambda line: "ConfigMap: edited, held" in line, lab.timeout)
    back_up(2023)
    create(lab, item("v1", "Namespace", "notes"))
    back_up(2024)
    create(lab, item("v1", "ConfigMap", "edited", data={"a": "new"}), namespace="notes")
    outcomes, plan = restore(lab, folder, "--namespace=notes")
    assert plan.count("passing over") == 3 and "20210101T000000Z.backup is the newest backup that has" in plan, plan
    assert (outcomes["ConfigMap/held"], outcomes["ConfigMap/edited"]) == ("restored", "kept")
    assert get(lab, "configmap/held", "notes") and get(lab, "configmap/edited", "notes")["data"] == {"a": "new"}
    assert "lacks nothing" in lab.tripod("restore", lab.file, "--namespace=shop").out


def test_a_copy_takes_nothing_from_the_original_while_a_board_is_off(t):
    lab = serve(t)
    lab.boards[2].stop()
    lab.write_data()
    lab.kubectl("delete", "-n=shop", "pvc/cache")  # it is pending, and would take the next volume
    films = get(lab, f"pv/{get(lab, 'pvc/films')['spec']['volumeName']}")
    create(lab, item("v1", "PersistentVolume", "unused", spec=films["spec"] | {"claimRef": None}))
    lab.refused("it could take the PersistentVolume unused", "restore", "--namespace=shop", "--as=copy", "--yes")
    lab.kubectl("patch", "pv/unused", '-p={"spec": {"claimRef": {"namespace": "other", "name": "films"}}}')
    outcomes, plan = restore(lab, "--namespace=shop", "--as=copy", "--skip=PersistentVolumeClaim/wiki")
    assert (outcomes["copy/photos"], outcomes["copy/films"]) == ("restored", "empty") and not get(lab, "pvc/wiki", "copy")
    assert "board-3 is away" in plan and f"ClusterRole.{RBAC}/site was made for shop" in plan, plan
    assert describe(folder_of(lab, "photos", "copy")) == lab.photos and may_view(lab, "copy")
    assert not set(soon("the copy has an address", lambda: addresses(lab, "copy"))) & set(lab.addresses)
    helm(lab, "copy", "uninstall", "site")
    assert not get(lab, "configmap/site", "copy") and get(lab, "clusterrole/site")
    assert get(lab, "configmap/site")["data"] == {"colour": "blue"} and addresses(lab) == lab.addresses


def test_a_namespace_comes_from_a_repository_of_release_0_3_0(t):
    """It is of another cluster, so its Secrets have another key."""
    lab = serve(t)
    run(["tar", "-xf", RECORDINGS / "clusters/487be1ee.tar.xz", "-C", t.folder])
    expected = json.loads((t.folder / "expected.json").read_text())
    STORE.files = {f"/{file.relative_to(t.folder / 'restic')}": file.read_bytes() for file in t.folder.glob("restic/**/*") if file.is_file()}
    restore(lab, "--namespace=default", "--as=old", "--backup", expected["backups"]["backups"][0]["name"])
    assert json.loads(json.dumps(describe(folder_of(lab, "photos", "old")))) == expected["photos"]
    assert [each["data"] for each in get(lab, "secrets", "old")["items"]] == [each["data"] for each in expected["secrets"].values()]
    lab.cut_power(1, 2)  # without a quorum, the last board would be slow to stop
