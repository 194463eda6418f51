"""What `tripod volume replicate` checks and says before it changes anything, and what it reports of a change that has failed. The boards are real,
and a mock says that they can hold copies. The tests build on each other."""

import datetime
import json

import claim_folders
from console_client import Console
from managed_lab import Place
from volumes_mock import Mock

PLACE, CLUSTER = Place(), False
REPLICATE = ("volume", "replicate", "default/data-db-0")
POD = {"containers": [{"name": "db", "image": "lab.test/db:1"}]}


def create(lab, api_version: str, kind: str, metadata: dict, **fields: object) -> None:
    lab.kubectl("create", "--validate=false", "-f-", stdin=json.dumps({"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}))


def test_the_size_follows_the_files_and_the_room(t):
    mock, lab = Mock(t), t.cluster
    create(lab, "storage.k8s.io/v1", "StorageClass", {"name": "replicated"}, provisioner="replicated.tripod.dev")
    folder = claim_folders.add_claim(lab, "data-db-0", lab.boards[0])
    claim_folders.add_claim(lab, "nfs")
    before = lab.kubectl("get", "pvc,pv", "-o=json").out
    for message, *words in [("expected a namespace and a claim", "db"), ("there is no claim", "default/none"), ("not a local-path", "default/nfs")]:
        mock.refused(message, "volume", "replicate", *words)
    for message, size in [("expected a size", "5"), ("expected a size", "big"), ("at least 32Mi", "16Mi"), ("choose a size from 32Mi", "4000Gi")]:
        mock.refused(message, *REPLICATE, f"--size={size}")
    lab.refused("cannot hold replicated volumes", *REPLICATE)
    mock.refused("nothing was changed", *REPLICATE, "--size=32Mi")
    for number in range(2000):
        (folder / str(number)).touch()
    mock.refused("at least 48Mi", *REPLICATE, "--size=32Mi")
    assert mock.tripod(*REPLICATE, "--size=50M", "--dry-run", "-o=json").json()["size"] == "48Mi"
    assert lab.kubectl("get", "pvc,pv", "-o=json").out == before


def test_a_quota_or_a_pod_that_would_not_return_stops_it(t):
    mock, lab = Mock(t), t.cluster
    lab.kubectl("create", "quota", "small", "--hard=replicated.storageclass.storage.k8s.io/requests.storage=50Mi")
    lab.until("the quota counts", lambda: mock.refused("exceeded quota", *REPLICATE, "--size=64Mi", "--yes"))
    spec = POD | {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data-db-0"}}]}
    for message, more in [("might not start again", {"nodeName": "board-1"}), ("could not start again on board-1", {})]:
        create(lab, "v1", "Pod", {"name": "bare"}, spec=spec | more)
        mock.refused(message, *REPLICATE, "--size=48Mi", "--yes")
        lab.kubectl("delete", "pod", "bare", "--force")


def test_it_names_what_to_change(t):
    mock, lab = Mock(t), t.cluster

    def advice() -> str:
        return " ".join(mock.tripod(*REPLICATE, "--size=48Mi", "--dry-run", "-o=json").json()["advice"])
    assert "set storageClassName to replicated and storage to 48Mi" in advice()
    lab.kubectl("annotate", "pvc", "data-db-0", "meta.helm.sh/release-name=shop")
    assert "the values of the Helm release shop" in advice()
    template = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
    create(lab, "apps/v1", "StatefulSet", {"name": "db"}, spec={
        "replicas": 0, "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": POD},
        "volumeClaimTemplates": [template]})
    assert "kubectl delete statefulset -n default db --cascade=orphan" in advice()


def test_a_change_whose_board_has_died_ends_as_a_problem_with_a_remedy(t):
    lab = t.cluster

    def hold(seconds: int) -> None:
        until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=seconds)
        lab.kubectl("annotate", "pvc", "data-db-0", "tripod.dev/moving-to=pvc-new", f"tripod.dev/held-until={until:%Y-%m-%dT%H:%M:%SZ}")
    hold(120)
    assert "is under way" in lab.tripod("volume", "list").out
    lab.refused("is changing its class", "volume", "restore", "default/data-db-0", "any.backup")
    with lab.background(*REPLICATE) as second:
        second.wait_for_line("that it follows", lambda line: "already under way" in line)
        lab.tripod(*REPLICATE, "--cancel")
        second.wait_for_line("the end", lambda line: "was cancelled" in line)
    hold(1)
    lab.wait_problem("tripod volume replicate default/data-db-0")
    console = Console(lab, lab.address(1)).log_in(lab.tripod("console", "enable", "-o=json").json()["password"])
    console.get("status")
    assert console.get("class-changes")["classChanges"] == [{"claim": "default/data-db-0", "running": False, "failure": "it was interrupted"}]
    console.run("volume replicate", "default/data-db-0", flags={"cancel": "true"})
    assert console.get("class-changes") == {"classChanges": [], "oldData": []}
    lab.refused("no old data", "volume", "remove-old", "default/data-db-0")


def test_old_data_that_may_be_the_only_ones_are_not_deleted_unasked(t):
    lab, remove = t.cluster, ("volume", "remove-old", "default/again")
    present = claim_folders.add_claim(lab, "again", lab.boards[0])
    claim_folders.add_claim(lab, "old", lab.boards[0])
    lab.kubectl("patch", "pv", "pvc-old", "-p", json.dumps({
        "metadata": {"annotations": {"tripod.dev/replaced-by": "pvc-gone"}}, "spec": {"claimRef": {"name": "again", "uid": "replaced"}}}))
    assert "may be the only data" in (listed := lab.tripod("volume", "list").out) and "remove-old" not in listed, listed
    lab.refused("answer the question yourself", *remove, "--yes")
    assert "may be the only data" in lab.refused("nothing was changed", *remove).err
    present.rmdir()
    lab.refused("may still be needed", *remove, stdin="yes\n")
