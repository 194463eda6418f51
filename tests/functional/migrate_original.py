"""docs/how-to/migrate.md from end to end: out of the real Kubernetes, into two members, a witness and a worker, and back with the guide's own
commands. The tests build on each other. Replicated volumes are in tests/qemu/boards_migrate.py."""

import contextlib
import copy
import functools
import http.client
import json
import os
import re
import signal
import types
from pathlib import Path

import ingress
import original_cluster
import pod_lab
import pod_machines
import postgres
import transfer_image
from harness import ROOT, peer, run
from netlab import Lab, ip
from original_cluster import REGISTRY, OriginalCluster
from volume_lab import debian_image

BOARDS, OLD_NODES, LAST_NODE = 4, {"pi-a": 4, "pi-b": 5, "pi-c": 6}, 7
RELEASES = {"ledger": "helm-3", "recipes": "helm-4"}
TRANSFER_IMAGE = f"{REGISTRY}/debian:1"


def python_image():
    modules = [f"usr/lib/python3.13/lib-dynload/{name}.cpython-313-x86_64-linux-gnu.so" for name in ("_ssl", "_sqlite3")]
    return debian_image(["python3.13"], ["usr/bin/python3.13", *modules], ["usr/lib/python3.13"])


class Place:
    why_not = pod_lab.Boards.why_not

    @contextlib.contextmanager
    def cluster(self, folder, _preset, _overrides):
        for name in ("kubectl-1.32", "busybox", "crun", "restic", *RELEASES.values(), *original_cluster.PEERS):
            peer(name)
        images = {"postgres": postgres.image(), "python": python_image(), "debian": transfer_image.image(),
                  original_cluster.TRAEFIK: ingress.traefik_image(folder.parent)}
        with Lab(LAST_NODE + 1) as network:
            boards = copy.copy(network)
            boards.names = network.names[:BOARDS]
            lab = pod_machines.PodMachines(folder, boards)
            lab.images, lab.link, lab.stack, lab.notes, lab.timeout = images, network, contextlib.ExitStack(), [], 100
            lab.balancers = {"traefik": f"{network.subnet}.240", "postgres": f"{network.subnet}.245"}
            lab.on_destroy += [lab.stack.close, lab.stop]
            yield lab


PLACE, CLUSTER, LONG, ON_REQUEST, SECONDS_MAX = Place(), False, True, True, 900


def start_original(lab, name, nodes):
    cluster = lab.stack.enter_context(OriginalCluster(lab.folder / name, lab.link, lab.balancers))
    cluster.start(nodes, lab.images)
    ip("neigh", "flush", "all")
    return cluster


def helm(cluster, verb, edition, flags_of_helm_4=()):
    """Returns the releases' revisions."""
    values = json.dumps({"registry": REGISTRY, "start": postgres.START, "edition": edition})
    return [run([peer(version), verb, name, ROOT / "tests/functional/charts" / name, "-n", name, "--create-namespace", "-f-", "--wait", "-o=json",
                 *(flags_of_helm_4 if version == "helm-4" else ())], env=cluster.environment(), stdin=values, timeout=400).json()["version"]
            for name, version in RELEASES.items()]


def query(lab, text):
    with lab.until("PostgreSQL listens", lambda: postgres.Connection(types.SimpleNamespace(address=lab.balancers["postgres"]))) as connection:
        return connection.query(text)


def visit(lab, method="GET", body=None):
    with contextlib.closing(http.client.HTTPConnection(lab.balancers["traefik"], timeout=10)) as connection:
        connection.request(method, "/", body, {"Host": "recipes.home.arpa"})
        return json.load(connection.getresponse())


def recipe(eggs):
    return json.dumps({"apiVersion": "example.com/v1", "kind": "Recipe", "metadata": {"name": "cake", "namespace": "recipes"},
                       "spec": {"eggs": eggs}})


def state_of(lab, cluster, edition):
    """All that the applications have, as their users see it."""
    page = lab.until("the Ingress serves", lambda: visit(lab))
    assert [page.pop("edition")] == query(lab, "show cluster_name") == [edition] and page["integrity"] == "ok"
    lab.until("the webhook denies", lambda: "too many eggs" in cluster.kubectl("apply", "--dry-run=server", "-f-", stdin=recipe(13), check=False).err)
    cluster.kubectl("rollout", "status", "deployment/pinned", "--timeout=100s")
    return {"page": page, "rows": query(lab, "select count(*) || ' ' || md5(string_agg(text, '' order by text)) from rows"),
            "recipe": cluster.kubectl("get", "-n=recipes", "recipe", "cake", "-o=json").json()["spec"],
            "steps": cluster.kubectl("get", "-n=recipes", "configmap", "steps", "-o=json").json()["data"],
            "password": cluster.kubectl("get", "-n=ledger", "secret", "login", "-o=json").json()["data"]}


def write_more(lab, cluster, edition):
    query(lab, "create table if not exists rows (text text); insert into rows select md5(random()::text) from generate_series(1, 20000)")
    lab.until("the Ingress serves", lambda: visit(lab))
    for _ in range(20):
        lab.notes.append(os.urandom(8).hex())
        visit(lab, "PUT", lab.notes[-1])
    lab.state = state_of(lab, cluster, edition)
    assert lab.state["page"]["notes"] == lab.notes


def identities(cluster, kinds):
    return {(each["kind"], each["metadata"]["uid"], each["metadata"].get("generation"))
            for each in cluster.kubectl("get", "-A", kinds, "-o=json").json()["items"]}


def test_the_old_cluster_serves(t):
    lab = t.cluster
    old = lab.old = start_original(lab, "old", OLD_NODES)
    assert helm(old, "install", "first") == [1, 1]
    cake = lab.until("the webhook admits", lambda: old.kubectl("apply", "-f-", "-o=json", stdin=recipe(3)).json())
    old.kubectl("patch", "-n=recipes", "recipe", "cake", "--subresource=status", "--type=merge", '-p={"status": {"cooked": 7}}')
    owner = {"apiVersion": "example.com/v1", "kind": "Recipe", "name": "cake", "uid": cake["metadata"]["uid"]}
    pod = pod_lab.pod("pinned", "exec sleep 1d", nodeSelector={"kubernetes.io/hostname": "pi-b"},
                      container={"volumeMounts": [{"name": "media", "mountPath": "/media"}]},
                      volumes=[{"name": "media", "hostPath": {"path": "/var/lib/media", "type": "DirectoryOrCreate"}}])
    old.kubectl("apply", "-f-", stdin="".join(map(json.dumps, [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "steps", "namespace": "recipes", "ownerReferences": [owner]},
         "data": {"no": "yes", "0o17": "1e3", "text": " stir\n\n\tbake: 3:20 \n", "null": "~"}},
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "pinned"},
         "spec": {"selector": {"matchLabels": {"app": "pinned"}}, "template": {key: pod[key] for key in ("metadata", "spec")}}}])))
    write_more(lab, old, "first")


def test_the_check_changes_nothing(t):
    lab, kinds = t.cluster, "pods,deployments,statefulsets,configmaps,namespaces"
    before = identities(lab.old, kinds)
    report = lab.tripod("export", "--check", "--kubeconfig", lab.old.home / "admin.conf", check=False)
    print(report.out)
    assert all(each in report.out for each in ("/var/lib/media", "pi-b", *lab.balancers.values(), "postgres", "traefik")), report
    part = lab.tripod("export", "--check", "--kubeconfig", lab.old.home / "admin.conf", "-n=recipes").out
    assert all(each in part for each in ("the bundled Traefik", "ingress.controller=traefik", lab.balancers["traefik"])), part
    assert identities(lab.old, kinds) == before


def test_the_old_cluster_serves_after_the_export(t):
    lab, kinds = t.cluster, "deployments,statefulsets,pvc,pv,secrets,services,recipes"
    before, pods = identities(lab.old, kinds), len(identities(lab.old, "pods"))
    kubectl = functools.partial(lab.old.kubectl, "-n=recipes")
    pod = pod_lab.pod("backup", "true", restartPolicy="Never", container={"volumeMounts": [{"name": "data", "mountPath": "/data"}]},
                      volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "notes"}}])
    job = {"spec": {"backoffLimit": 0, "template": {"spec": pod["spec"]}}}
    kubectl("create", "-f-", stdin=json.dumps({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "backup"},
                                               "spec": {"schedule": "@daily", "suspend": True, "jobTemplate": job}}))
    with lab.background("export", "--kubeconfig", lab.old.home / "admin.conf", lab.folder / "moved", "--image", TRANSFER_IMAGE, "--yes") as export:
        export.wait_for_line("the pause", lambda line: "recipes/notes: stopping" in line, 200)
        export.child.send_signal(signal.SIGSTOP)
        kubectl("create", "job", "backup", "--from=cronjob/backup")
        lab.until("the Job's pod is held", lambda: "anti-affinity" in kubectl("get", "pods", "-l=job-name", "-o=json").out)
        export.child.send_signal(signal.SIGCONT)
        assert export.child.wait(200) == 0, export.lines
    print(*export.lines, sep="\n")
    kubectl("wait", "job/backup", "--for=condition=Complete", "--timeout=30s")
    kubectl("delete", "pods", "-l=job-name")
    assert state_of(lab, lab.old, "first") == lab.state
    assert (identities(lab.old, kinds), len(identities(lab.old, "pods"))) == (before, pods)
    lab.refused("the cluster that was exported", "import", lab.folder / "moved", "--kubeconfig", lab.old.home / "admin.conf", "--yes")
    lab.old.close()


def test_tripod_serves_the_same_at_the_same_addresses(t):
    lab = t.cluster
    lab.wait_discovered(BOARDS)
    for name in lab.network.names:
        original_cluster.serve_images(lab.stack, name, lab.images)
    lab.tripod("adopt", "--dir", lab.home, "--workers=1", "--witness", lab.address(3), "--virtual-ip", f"{lab.subnet}.10", "--yes")
    for index in (0, 1, 3):
        lab.import_image(lab.images[original_cluster.TRAEFIK], ingress.image_name(), lab.boards[index])
    lab.tripod("config", "set", "ingress.controller=traefik", f"services.load-balancer-pool={lab.subnet}.240-{lab.subnet}.249")
    done = lab.tripod("import", lab.folder / "moved", "--class=longhorn=local-path", "--image", TRANSFER_IMAGE, "--yes")
    print(done.err, done.out)
    ip("neigh", "flush", "all")
    assert state_of(lab, lab, "first") == lab.state
    assert not lab.kubectl("get", "-n=kube-system", "deployments,services", "-l=app.kubernetes.io/name=traefik", "-o=name").out
    for name_space, *names in (("recipes", "recipe/cake", "configmap/steps"), ("ledger", "statefulset/postgres", "pvc/data-postgres-0")):
        owner, owned = lab.kubectl("get", "-n", name_space, *names, "-o=json").json()["items"]
        assert [each["uid"] for each in owned["metadata"]["ownerReferences"]] == [owner["metadata"]["uid"]]
    assert lab.kubectl("get", "-n=recipes", "recipe/cake", "-o=json").json()["status"] == {"cooked": 7}


def test_helm_upgrades_the_releases(t):
    lab = t.cluster
    assert helm(lab, "upgrade", "second") == [2, 2]
    assert state_of(lab, lab, "second") == lab.state
    write_more(lab, lab, "second")


def test_the_way_back_needs_only_kubectl_and_tar(t):
    lab = t.cluster
    driver = {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "nas.example.com"}, "spec": {"attachRequired": False}}
    lab.kubectl("create", "-f-", stdin=json.dumps(driver))  # it gets a default that the other cluster does not know
    lab.tripod("export", lab.folder / "back", "--image", TRANSFER_IMAGE, "--yes")
    pinned_to = lab.kubectl("get", "pods", "-l=app=pinned", "-o=jsonpath={.items[0].spec.nodeName}").out
    lab.stop()
    for name in lab.network.names:
        ip("link", "set", f"{name}o", "nomaster")
    new = start_original(lab, "new", {pinned_to: LAST_NODE})
    guide = (ROOT / "docs/how-to/migrate.md").read_text().partition("## Move out of tripod")[2].partition("\n## ")[0]
    script = "".join(re.findall(r"```sh\n(.*?)```", guide, re.S)).replace("debian:13-slim", TRANSFER_IMAGE)
    path = f"{Path(peer('kubectl-1.32')).resolve().parent}:{os.environ['PATH']}"
    run(["sh", "-ec", f"cd {lab.folder / 'back'}\n{script}"], env=new.environment() | {"PATH": path}, timeout=400)
    assert new.kubectl("get", "csidrivers", "-o=jsonpath={.items[*].metadata.name}").out == "nas.example.com"
    assert state_of(lab, new, "second") == lab.state
    assert helm(new, "upgrade", "third", ["--force-conflicts"]) == [3, 3]
    assert state_of(lab, new, "third") == lab.state
