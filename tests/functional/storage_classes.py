"""StorageClasses that come from k3s, on a member and a worker. The tests build on each other."""

import json

import pod_lab
import pod_machines
from pod_machines import PodMachines

PLACE, CLUSTER = pod_machines.Place(2), False
RANCHER = "rancher.io/local-path"


def apply(lab: PodMachines, *objects: dict, check: bool = True):
    return lab.kubectl("apply", "-f-", stdin="".join(map(json.dumps, objects)), check=check)


def storage_class(name: str, provisioner: str = RANCHER, annotations: dict | None = None, **fields) -> dict:
    return {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name, "annotations": annotations or {}},
            "provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer", **fields}


def claim_and_pod(name: str, class_name: str) -> list[dict]:
    return [{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
             "spec": {"storageClassName": class_name, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}},
            pod_lab.pod(name, "sleep 9999", container={"volumeMounts": [{"name": "v", "mountPath": "/v"}]}, terminationGracePeriodSeconds=1,
                        volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": name}}], nodeSelector={"kubernetes.io/hostname": "board-2"})]


def get(lab: PodMachines, *words: str) -> dict:
    return lab.kubectl("get", *words, "-o=json").json()


def events(lab: PodMachines, reason: str) -> str:
    return "\n".join(each["message"] for each in get(lab, "events", f"--field-selector=reason={reason}")["items"])


def test_a_claim_gets_a_volume_although_a_tenant_runs_the_provisioners_image(t) -> None:
    lab = t.cluster
    lab.timeout = 45
    lab.start()
    lab.kubectl("create", "deployment", "provisioner", "--image=127.0.0.1:1/local-path-provisioner", "--replicas=0")
    apply(lab, storage_class("ssd", annotations={"defaultVolumeType": "hostPath", "permPattern": "0700"}, parameters={"nodePath": "/ssd"},
                             allowVolumeExpansion=True), *claim_and_pod("data", "ssd"))
    lab.until("it runs", lambda: lab.kubectl("exec", "data", "--", "sh", "-c", "echo saved >/v/file"))
    lab.until("the owner is told", lambda: all(each in events(lab, "ClassSettingsIgnored") for each in ("nodePath", "permPattern", "VolumeType")))


def test_the_installed_provisioner_gets_the_built_in_class_and_new_claims(t) -> None:
    lab = t.cluster
    apply(lab, storage_class("own", "tripod.dev/local"))
    for refused in (storage_class("own"), storage_class("local-path", "cluster.local/nfs")):
        assert "updates to provisioner are forbidden" in apply(lab, refused, check=False).err
    lab.kubectl("create", "clusterrolebinding", "volumes", "--clusterrole=system:persistent-volume-provisioner", "--serviceaccount=default:default")
    assert "backups have none" in apply(lab, storage_class("local-path", reclaimPolicy="Retain"), *claim_and_pod("theirs", "local-path")).err
    lab.until("it is asked", lambda: RANCHER in get(lab, "pvc", "theirs")["metadata"]["annotations"].values())
    assert "updates to reclaimPolicy are forbidden" in apply(lab, storage_class("local-path", reclaimPolicy="Delete"), check=False).err
    assert len(get(lab, "pv")["items"]) == 1
    lab.kubectl("delete", "pod/theirs", "pvc/theirs", "storageclass/local-path", "--wait=false")
    lab.until("the built-in class is back", lambda: get(lab, "storageclass", "local-path")["provisioner"] == "tripod.dev/local")


def test_the_volume_grows_and_is_saved_deleted_and_restored(t) -> None:
    lab = t.cluster
    lab.kubectl("patch", "pvc", "data", "-p", '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}')
    lab.until("it grows", lambda: get(lab, "pvc", "data")["status"]["capacity"]["storage"] == "2Gi")
    assert "The data of default/data are only on that board" in lab.tripod("apps", "data", check=False).out
    assert "data" in lab.back_up()
    [folder] = lab.node.data.glob("volumes/default/data/pvc-*")
    lab.kubectl("delete", "pod/data", "pvc/data")
    lab.until("it is deleted", lambda: not folder.exists() and not get(lab, "pv")["items"])
    lab.tripod("restore", "--namespace=default", "--yes")
    assert lab.until("it runs", lambda: lab.kubectl("exec", "data", "--", "cat", "/v/file")).out == "saved\n"


def test_no_worker_is_chosen_for_a_replicated_class_of_another_name(t) -> None:
    lab = t.cluster
    apply(lab, storage_class("longhorn", "replicated.tripod.dev"), *claim_and_pod("copies", "longhorn"))
    lab.until("the scheduler refuses", lambda: "didn't find available persistent volumes" in str(get(lab, "pod", "copies")["status"]))
    assert "volume.kubernetes.io/selected-node" not in get(lab, "pvc", "copies")["metadata"]["annotations"]
    lab.until("the owner is told", lambda: "needs two boards" in events(lab, "ProvisioningFailed"))
