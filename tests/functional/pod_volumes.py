"""Modes and owners in volumes, the life of a local volume, and what CSI drivers get beyond mounting. The expected modes are those that
tests/original/node sees on a kubelet."""

import datetime
import json
import os
import re
from pathlib import Path

import image_files
from harness import Skip, run
from pod_features import DRIVER, PATIENCE as TIMEOUT, calls, delete, events, logs, restart_server, start_driver, use_volume
from pod_lab import apply, busybox_image, fresh_namespace, pod, status, wait_phase
from small_machine import SmallBoards

USER = {"runAsUser": 1000, "runAsGroup": 1000}


class BoardWithVolumes(SmallBoards):
    def cluster(self, folder, preset, overrides):
        return super().cluster(folder, preset, {("controller-manager", "local-volume-dir"): folder.parent / "local"})


PLACE = BoardWithVolumes(1, peers=("python-grpc",))


def with_volume(name, command, source, mount=None, **spec):
    container = {"volumeMounts": [{"name": "v", "mountPath": "/v", **(mount or {})}]} | spec.pop("container", {})
    return pod(name, command, volumes=[{"name": "v", **source}], container=container, **{"restartPolicy": "Never", **spec})


def run_pod(t, name_space, one):
    """Its log, if it succeeds."""
    name = one["metadata"]["name"]
    apply(t, name_space, one)
    t.eventually(f"{name} has ended", lambda: status(t, name_space, name)["phase"] in ("Succeeded", "Failed"), TIMEOUT)
    assert status(t, name_space, name)["phase"] == "Succeeded", logs(t, name_space, name)
    return logs(t, name_space, name).strip()


def claim(t, name_space, name, source=None, **spec):
    """The source of a pod's volume. With `source` it is bound to a PersistentVolume of that kind."""
    spec |= {"accessModes": ["ReadWriteOnce"]}
    if source:
        spec |= {"storageClassName": "local-path"}
        everywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}]}}
        t.api().must("POST", "/api/v1/persistentvolumes", {
            "metadata": {"name": name}, "spec": {**spec, **source, "capacity": {"storage": "1Mi"}, "nodeAffinity": everywhere}})
        spec |= {"volumeName": name}
    t.api().must("POST", f"/api/v1/namespaces/{name_space}/persistentvolumeclaims", {
        "metadata": {"name": name}, "spec": {**spec, "resources": {"requests": {"storage": "1Mi"}}}})
    return {"persistentVolumeClaim": {"claimName": name}}


def private_folder(path):
    path.mkdir(mode=0o700, parents=True)
    (path / "file").touch(0o600)
    for each in (path, path / "file"):
        os.chown(each, 7, 7)
    return path


def modes(*paths):
    return [f"{each.st_mode & 0o7777:o} {each.st_uid}:{each.st_gid}" for each in map(os.stat, paths)]


def test_any_user_writes_to_a_new_sub_path(t):
    name_space = fresh_namespace(t)
    for name, context, wanted in (("plain", USER, "777 0"), ("group", USER | {"fsGroup": 33}, "2777 33")):
        one = with_volume(name, "touch /v/x && stat -c '%a %g' /v", {"emptyDir": {}}, {"subPath": "a/b"}, securityContext=context)
        assert run_pod(t, name_space, one) == wanted


def test_a_class_with_parameters_makes_a_volume_and_names_what_is_ignored(t):
    name_space = fresh_namespace(t)
    t.api().must("POST", "/apis/storage.k8s.io/v1/storageclasses", {
        "metadata": {"name": "tuned"}, "provisioner": "tripod.dev/local", "volumeBindingMode": "WaitForFirstConsumer",
        "parameters": {"nodePath": "/data"}, "mountOptions": ["noatime"]})
    source = claim(t, name_space, "tuned", storageClassName="tuned")
    assert run_pod(t, name_space, with_volume("writer", "echo kept > /v/file; cat /v/file", source)) == "kept"
    event, = t.eventually("the claim has a warning", lambda: t.get(
        f"/api/v1/namespaces/{name_space}/events?fieldSelector=reason=ClassSettingsIgnored")["items"])
    assert event["type"] == "Warning" and event["message"].endswith("parameters.nodePath, mountOptions[noatime]"), event


def test_an_empty_dir_is_found_at_the_kubelets_usual_path(t):
    one = with_volume("agent", "echo found > /v/x && cat /pods/*/volumes/kubernetes.io~empty-dir/v/x", {"emptyDir": {}})
    one["spec"]["volumes"].append({"name": "pods", "hostPath": {"path": "/var/lib/kubelet/pods"}})
    one["spec"]["containers"][0]["volumeMounts"].append({"name": "pods", "mountPath": "/pods"})
    assert run_pod(t, fresh_namespace(t), one) == "found"


def test_a_token_is_for_the_pods_user_or_group(t):
    name_space = fresh_namespace(t)
    for name, context, wanted in (("any", {}, "644 0:0"), ("user", USER, "600 1000:0"), ("group", {"fsGroup": 33}, "640 0:33")):
        show = "stat -Lc '%a %u:%g' /var/run/secrets/kubernetes.io/serviceaccount/token"
        unused = [{"name": "unused", "secret": {"secretName": "missing"}}]
        assert run_pod(t, name_space, pod(name, show, restartPolicy="Never", securityContext=context, volumes=unused)) == wanted


def test_fs_group_changes_local_volumes_once_and_host_paths_never(t):
    name_space, context = fresh_namespace(t), {"fsGroup": 33}
    host, local = private_folder(t.folder / "host"), private_folder(t.folder / "disk")
    (local / "link").symlink_to(host)
    run_pod(t, name_space, with_volume("host", "true", claim(t, name_space, "host", {"hostPath": {"path": str(host)}}), securityContext=context))
    source = claim(t, name_space, "disk", {"local": {"path": str(local)}})
    apply(t, name_space, with_volume("disk", "exec sleep 1000", source, securityContext=context))
    wait_phase(t, name_space, "disk", "Running")
    assert modes(host, host / "file", local, local / "file") == ["700 7:7", "600 7:7", "2770 7:33", "660 7:33"]
    (local / "file").chmod(0o600)
    restart_server(t)
    run_pod(t, name_space, with_volume("second", "true", source, securityContext={"fsGroup": 34}))
    assert modes(local / "file") == ["600 7:33"]
    made = {"hostPath": {"path": str(t.folder / "new/folder"), "type": "DirectoryOrCreate"}}
    assert run_pod(t, name_space, with_volume("made", "stat -c %a /v", claim(t, name_space, "made", made))) == "755"


def test_a_claim_needs_no_image_and_its_policy_decides_about_the_data(t):
    name_space, api, folders = fresh_namespace(t), t.api(), {}
    changes = {"deleted": {"spec": {"persistentVolumeReclaimPolicy": "Delete"}}, "retained": {"spec": {"persistentVolumeReclaimPolicy": "Retain"}},
               "of-a-release": {"metadata": {"annotations": {"tripod.dev/reclaimed-by": None}}}}
    for name, change in changes.items():
        run_pod(t, name_space, with_volume(name, "mkdir /v/a && touch /v/a/data", claim(t, name_space, name), securityContext=USER))
        volume = api.must("GET", f"/api/v1/namespaces/{name_space}/persistentvolumeclaims/{name}")["spec"]["volumeName"]
        folders[name] = Path(api.must("PATCH", f"/api/v1/persistentvolumes/{volume}", change)["spec"]["local"]["path"])
        assert modes(folders[name], folders[name].parent) == ["777 0:0", "700 0:0"]
    t.kubectl("delete", "pods,pvc", "--all", "-n", name_space, timeout=TIMEOUT)
    t.eventually("only the retained volume is left", lambda: [
        name for name, folder in folders.items() if api.get(f"/api/v1/persistentvolumes/{folder.name}")[0] == 200] == ["retained"], TIMEOUT)
    assert not folders.pop("deleted").parent.exists() and all((folder / "a/data").exists() for folder in folders.values())
    t.eventually("the helper pods are gone", lambda: not api.must("GET", "/api/v1/namespaces/kube-system/pods")["items"], TIMEOUT)
    assert "Pulling" not in t.kubectl("get", "events", "-n", "kube-system").out


def test_no_new_pod_gets_a_claim_that_is_changing_its_class(t):
    name_space, api = fresh_namespace(t), t.api()
    source, path = claim(t, name_space, "moving", {"hostPath": {"path": str(t.folder)}}), f"/api/v1/namespaces/{name_space}"
    until = f"{datetime.datetime.now(datetime.UTC) + datetime.timedelta(minutes=5):%Y-%m-%dT%H:%M:%SZ}"
    api.must("PATCH", f"{path}/persistentvolumeclaims/moving", {
        "metadata": {"annotations": {"tripod.dev/moving-to": "pvc-new", "tripod.dev/held-until": until}}})
    apply(t, name_space, with_volume("late", "true", source, nodeName=api.must("GET", "/api/v1/nodes")["items"][0]["metadata"]["name"]))
    t.eventually("the pod waits", lambda: "is being copied" in json.dumps(api.must("GET", f"{path}/events")), TIMEOUT)
    assert status(t, name_space, "late")["phase"] == "Pending"
    api.must("PATCH", f"{path}/persistentvolumeclaims/moving", {"metadata": {"annotations": {"tripod.dev/held-until": None}}})
    wait_phase(t, name_space, "late", "Succeeded")


def test_an_images_volume_is_writable_and_covers_no_volume_of_the_pod(t):
    name_space = fresh_namespace(t)
    top = image_files.tar([image_files.link("data", "/home"), image_files.entry("home/seed", b"seed")])
    t.cluster.import_image(image_files.Image([*busybox_image().layers, top], {"Volumes": {"/data": {}, "/v/db": {}, "/proc": {}}}), "volume:1")
    private_folder(t.folder / "kept/db")
    one = with_volume("p", "touch /data/x && ls /v/db && cat /data/seed && ! touch /x 2>/dev/null", {"hostPath": {"path": str(t.folder / "kept")}},
                      container={"image": "volume:1", "securityContext": {"readOnlyRootFilesystem": True}})
    assert run_pod(t, name_space, one) == "file\nseed"


def test_a_folder_that_a_layer_only_implies_keeps_its_mode_and_owner(t):
    layers = [image_files.tar([image_files.folder("home", user=101, mode=0o750)]),
              image_files.tar([image_files.entry(f"{name}/x") for name in ("tmp", "home", "new", "root")] + [image_files.folder("root", mode=0o711)])]
    t.cluster.import_image(image_files.Image([*busybox_image().layers, *layers]), "implied:1")
    one = pod("p", "stat -c %a:%u /tmp /home /new /root", restartPolicy="Never", container={"image": "implied:1"})
    assert run_pod(t, fresh_namespace(t), one).split() == ["1777:0", "750:101", "755:0", "711:0"]


def test_the_series_of_the_usual_dashboards(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, with_volume("busy", "while :; do :; done", claim(t, name_space, "measured"), container={
        "resources": {"limits": {"cpu": "50m"}}, "readinessProbe": {"tcpSocket": {"port": 1}, "periodSeconds": 1}}))
    wait_phase(t, name_space, "busy", "Running")

    def value(page, series):
        found = re.search(rf"(?m)^{series}.* (\S+)$", t.api().must("GET", f"/api/v1/nodes/{t.cluster.board(1).name}/proxy/metrics{page}"))
        return found and float(found[1])
    disk = os.statvfs(t.folder)
    assert value("", 'kubelet_volume_stats_capacity_bytes.*claim="measured"') == disk.f_blocks * disk.f_frsize
    for page, series in (("", "kubelet_volume_stats_used_bytes"), ("", "kubelet_pod_start_duration_seconds_count"),
                         ("", 'kubelet_runtime_operations_total.*"start_container"'), ("", "rest_client_requests_total"),
                         ("/cadvisor", 'container_cpu_cfs_throttled_periods_total.container="main".*"busy"'),
                         ("/cadvisor", 'container_network_receive_packets_total.*"busy"'),
                         ("/probes", 'prober_probe_total.*"Readiness",result="failed"')):
        t.eventually(f"{series} is above 0", lambda page=page, series=series: value(page, series), TIMEOUT)


def test_a_local_device_is_formatted_only_if_it_is_blank(t):
    name_space = fresh_namespace(t)

    def device(name, content, **local):
        disk = t.write(name, content)
        os.truncate(disk, 32 << 20)
        if not (path := run(["losetup", "--find", "--show", disk], check=False).out.strip()):
            raise Skip("no loop devices")
        t.cleanups.callback(run, ["losetup", "--detach", path])
        return disk, claim(t, name_space, name, {"local": {"path": path, **local}}, volumeMode="Filesystem")
    (_, blank), (disk, foreign) = device("blank", ""), device("foreign", "somebody's data")
    before = disk.read_bytes()
    apply(t, name_space, with_volume("refused", "true", foreign), with_volume("mismatch", "true", blank, container={
        "volumeMounts": [], "volumeDevices": [{"name": "v", "devicePath": "/dev/xvda"}]}))
    run_pod(t, name_space, with_volume("writer", "echo kept > /v/file", blank, securityContext=USER | {"fsGroup": 7}))
    delete(t, name_space, "writer")
    assert run_pod(t, name_space, with_volume("reader", "cat /v/file", blank)) == "kept"
    apply(t, name_space, with_volume("odd", "true", device("odd", "", fsType="nosuchfs")[1]))
    for text in ("mounting /dev/loop", "nosuchfs", "has volumeMode Filesystem, but is specified in volumeDevices"):
        t.eventually(text, lambda text=text: text in t.kubectl("get", "events", "-n", name_space).out, TIMEOUT)
    delete(t, name_space, "reader", "refused", "mismatch", "odd")
    assert disk.read_bytes() == before


def test_a_clone_has_the_data_and_a_backup_agent_finds_them(t):
    name_space = fresh_namespace(t)
    run_pod(t, name_space, with_volume("writer", "echo kept > /v/.marker", claim(t, name_space, "first")))
    clone = claim(t, name_space, "clone", dataSource={"kind": "PersistentVolumeClaim", "name": "first"})
    agent = pod("agent", "cat /v/.marker /pods/$UID/volumes/*/pvc-*/.marker", restartPolicy="Never", container={
        "env": [{"name": "UID", "valueFrom": {"fieldRef": {"fieldPath": "metadata.uid"}}}],
        "volumeMounts": [{"name": "v", "mountPath": "/v"}, {"name": "pods", "mountPath": "/pods"}]},
        volumes=[{"name": "v", **clone}, {"name": "pods", "hostPath": {"path": "/var/lib/kubelet/pods"}}])
    assert run_pod(t, name_space, agent).split() == ["kept", "kept"]
    delete(t, name_space, "agent")
    assert run_pod(t, name_space, with_volume("reader", "cat /v/.marker", clone)) == "kept"


def test_csi_tokens_fs_group_expansion_and_block_volumes(t):
    name_space, api, driver = fresh_namespace(t), t.api(), start_driver(t)
    api.must("POST", "/apis/storage.k8s.io/v1/csidrivers", {"metadata": {"name": DRIVER}, "spec": {
        "attachRequired": False, "fsGroupPolicy": "File", "requiresRepublish": True, "tokenRequests": [{"audience": "vault"}]}})
    folder = private_folder(t.cluster.folder / "volumes/grows")
    secrets = {}
    for call, field in (("Publish", "nodePublishSecretRef"), ("Expand", "nodeExpandSecretRef")):
        t.kubectl("create", "secret", "generic", call.lower(), "-n", name_space, f"--from-literal=for={call}")
        secrets[field] = {"name": call.lower(), "namespace": name_space}
    source = claim(t, name_space, "grows", {"csi": {"driver": DRIVER, "volumeHandle": "grows", **secrets}})
    apply(t, name_space, with_volume("grows", "exec sleep 1000", source, securityContext={"fsGroup": 33}))
    wait_phase(t, name_space, "grows", "Running")
    assert modes(folder / "file") == ["660 7:33"]
    token = json.loads(calls(driver)[1]["context"]["csi.storage.k8s.io/serviceAccount.tokens"])["vault"]["token"]
    review = api.must("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token, "audiences": ["vault"]}})
    assert review["status"]["user"]["username"] == f"system:serviceaccount:{name_space}:default"
    # The test is the driver's resizer. A change of the pod spares it the minute until the next resync.
    path = f"/api/v1/namespaces/{name_space}/persistentvolumeclaims/grows"
    api.must("PATCH", f"{path}/status", {"status": {"conditions": [{"type": "FileSystemResizePending", "status": "True"}]}})
    api.must("PATCH", "/api/v1/persistentvolumes/grows", {"spec": {"capacity": {"storage": "2Mi"}}})
    t.kubectl("annotate", "pod", "grows", "-n", name_space, "resync=now")
    t.eventually("the claim has grown", lambda: not api.must("GET", path)["status"].get("conditions"), TIMEOUT)
    assert api.must("GET", path)["status"]["capacity"] == {"storage": "2Mi"}
    t.eventually("the driver was asked", lambda: len(calls(driver)) >= 4)
    assert (calls(driver)[2]["method"], calls(driver)[2]["secrets"]) == ("NodePublishVolume", {"for": "Publish"})
    assert calls(driver)[3] == {"method": "NodeExpandVolume", "volume": "grows", "bytes": 2 << 20, "mounted": True, "secrets": {"for": "Expand"}}
    raw = claim(t, name_space, "raw", {"csi": {"driver": DRIVER, "volumeHandle": "raw"}}, volumeMode="Block")
    assert run_pod(t, name_space, with_volume("raw", "head -c 3 /dev/xvda | wc -c", raw, container={
        "volumeMounts": [], "volumeDevices": [{"name": "v", "devicePath": "/dev/xvda"}]})) == "3"
    fixed = claim(t, name_space, "fixed", {"csi": {"driver": DRIVER, "volumeHandle": "fixed", "readOnly": True}})
    run_pod(t, name_space, with_volume("fixed", "! touch /v/file", fixed))
    assert [call["read_only"] for call in calls(driver) if (call["method"], call["volume"]) == ("NodePublishVolume", "fixed")] == [True]
    delete(t, name_space, "grows", "raw", "fixed")


def test_a_pod_with_an_ephemeral_claim_can_be_deleted_in_the_foreground(t):
    name_space = fresh_namespace(t)
    template = {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}}
    apply(t, name_space, pod("p", "exec sleep 1d", container={"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
                             volumes=[{"name": "v", "ephemeral": {"volumeClaimTemplate": template}}]))
    wait_phase(t, name_space, "p", "Running")
    t.kubectl("delete", "pod", "p", "-n", name_space, "--cascade=foreground", "--wait=false")
    t.eventually("both are gone", lambda: not t.kubectl("get", "pods,pvc", "-n", name_space, "-o", "name").out, TIMEOUT)


def test_an_ephemeral_claim_is_made_when_a_claim_of_its_name_is_gone(t):
    name_space = fresh_namespace(t)
    template = {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}}
    apply(t, name_space, {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "p-v"}, **template},
          pod("p", "true", restartPolicy="Never", container={"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
              volumes=[{"name": "v", "ephemeral": {"volumeClaimTemplate": template}}]))
    t.eventually("the pod waits", lambda: "not created for pod" in events(t, name_space, "p"), TIMEOUT)
    t.kubectl("delete", "pvc", "p-v", "-n", name_space, "--wait=false")  # kubectl may take the new claim for the old one
    wait_phase(t, name_space, "p", "Succeeded")


def test_a_claim_for_one_pod_is_kept_from_a_second_that_names_the_node(t):
    name_space = fresh_namespace(t)
    spec = {"container": {"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
            "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]}
    apply(t, name_space, {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "c"},
                          "spec": {"accessModes": ["ReadWriteOncePod"], "resources": {"requests": {"storage": "1Mi"}}}},
          pod("first", "exec sleep 1d", **spec))
    wait_phase(t, name_space, "first", "Running")
    apply(t, name_space, pod("second", "exec sleep 1d", nodeName=t.cluster.board(1).name, **spec))
    t.eventually("the second waits", lambda: "already in use by another pod" in events(t, name_space, "second"), TIMEOUT)
    restart_server(t)
    apply(t, name_space, pod("third", "exec sleep 1d", nodeName=t.cluster.board(1).name, **spec))
    t.eventually("the next server knows the user", lambda: "already in use by another pod" in events(t, name_space, "third"), TIMEOUT)
    delete(t, name_space, "third")
    assert status(t, name_space, "second")["phase"] == "Pending"
    delete(t, name_space, "first")
    wait_phase(t, name_space, "second", "Running")


def test_a_claim_tells_that_the_node_could_not_grow_it(t):
    name_space, api, _ = fresh_namespace(t), t.api(), start_driver(t)
    use_volume(t, name_space, "small", {})
    wait_phase(t, name_space, "small", "Running")
    path, error = f"/api/v1/namespaces/{name_space}/persistentvolumeclaims/small", t.cluster.folder / "volumes/expand-error"
    t.cleanups.callback(error.unlink, missing_ok=True)
    api.must("PATCH", "/api/v1/persistentvolumes/small", {"spec": {"capacity": {"storage": "2Gi"}}})

    def state():
        now = api.must("GET", path)["status"]
        conditions = [each["type"] for each in now.get("conditions", []) if each["type"] != "Unused"]
        return now.get("allocatedResourceStatuses", {}).get("storage"), conditions, now["capacity"]["storage"]
    for code, wanted in (("INTERNAL", ("NodeResizeInProgress", ["NodeResizeError"], "1Gi")),
                         ("OUT_OF_RANGE", ("NodeResizeInfeasible", ["NodeResizeError"], "1Gi")), ("", (None, [], "2Gi"))):
        error.write_text(code) if code else error.unlink()
        api.must("PATCH", path + "/status", {"status": {"allocatedResourceStatuses": {"storage": "NodeResizePending"}, "conditions": None}})
        t.kubectl("annotate", "pod", "small", "-n", name_space, "--overwrite", f"resync={code}")
        t.eventually(f"the claim is {wanted}", lambda wanted=wanted: state() == wanted, TIMEOUT)
    delete(t, name_space, "small")


def test_a_pod_fails_if_its_driver_attaches_no_more_volumes(t):
    name_space, api, _ = fresh_namespace(t), t.api(), start_driver(t)
    use_volume(t, name_space, "too-many", {}, {"attachRequired": True, "nodeAllocatableUpdatePeriodSeconds": 3600})
    attachments = "/apis/storage.k8s.io/v1/volumeattachments"
    attachment, = t.eventually("it is to be attached", lambda: api.must("GET", attachments)["items"], TIMEOUT)
    limit = t.cluster.folder / "volumes/limit"
    limit.write_text("3")
    t.cleanups.callback(limit.unlink)
    api.must("PATCH", f"{attachments}/{attachment['metadata']['name']}/status", {"status": {"attachError": {"errorCode": 8}}})
    assert wait_phase(t, name_space, "too-many", "Failed")["reason"] == "VolumeAttachmentLimitExceeded"
    node = f"/apis/storage.k8s.io/v1/csinodes/{t.cluster.board(1).name}"
    t.eventually("the limit is read again", lambda: api.must("GET", node)["spec"]["drivers"][0]["allocatable"]["count"] == 3, TIMEOUT)
