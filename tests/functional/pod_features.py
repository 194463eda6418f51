"""What only some pods ask of their node: static pods, shared processes, users of their own, seccomp profiles, volumes of images, mount
propagation, NFS and CSI."""

import contextlib
import json
import os
import platform
import re
from pathlib import Path

import image_files
from harness import DEBIAN_PYTHON, Background, Skip, run, tripod_cluster
from netlab import LIBC
from pod_lab import IMAGE, apply, fresh_namespace, pod, status, wait_phase
from small_machine import SmallBoards

PLACE = SmallBoards(1, peers=("python-grpc",), disk_bytes=400 << 20)
DRIVER = "folders.example.com"
PATIENCE = 90


def logs(t, name_space, name, *more):
    return t.kubectl("logs", name, "-n", name_space, *more).out


def events(t, name_space, name):
    return t.kubectl("get", "events", "-n", name_space, f"--field-selector=involvedObject.name={name}").out


def delete(t, name_space, *names):
    t.kubectl("delete", "pod", *names, "-n", name_space, "--grace-period=1", timeout=PATIENCE)


def mounts_of_pods(t):
    board = t.cluster.board(1)
    run_folder = tripod_cluster.run_folder_of(board)
    points = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
    return [point for point in points if point.startswith((f"{run_folder}/pods/", f"{run_folder}/users/", f"{board.data}/"))]


def restart_server(t):
    board = t.cluster.board(1)
    board.kill()
    board.start()
    t.cluster.wait_ready(PATIENCE)
    t.cluster.wait_balancer(PATIENCE)


def sharing(name, **spec):
    return pod(name, "", shareProcessNamespace=True, **spec, containers=[
        {"name": "main", "image": IMAGE, "command": ["sleep", "4711"]},
        {"name": "other", "image": IMAGE, "command": ["sleep", "4712"]}])


def processes(t, name_space, name):
    return t.kubectl("exec", name, "-c", "other", "-n", name_space, "--", "ps", "-o", "pid,stat,args").out


def test_containers_share_their_processes(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, sharing("both"), pod("alone", "exec sleep 4713"))
    wait_phase(t, name_space, "both", "Running")
    t.kubectl("exec", "both", "-c", "other", "-n", name_space, "--", "sh", "-c", "(true &)")
    restart_server(t)
    seen = t.eventually("the orphan is reaped", lambda: " Z " not in (now := processes(t, name_space, "both")) and now, PATIENCE)
    assert re.search(r"(?m)^ *1 \S+ +/pause", seen) and "sleep 4711" in seen and "4713" not in seen, seen
    t.kubectl("exec", "both", "-c", "other", "-n", name_space, "--", "kill", re.search(r"(\d+) \S+ +sleep 4711", seen).group(1))
    t.eventually("one container starts again", lambda: [
        c["restartCount"] for c in status(t, name_space, "both")["containerStatuses"]] == [1, 0], PATIENCE)
    t.eventually("among the same processes", lambda: "sleep 4711" in processes(t, name_space, "both"))
    t.kubectl("debug", "alone", "-n", name_space, f"--image={IMAGE}", "--target=main", "-c", "look", "--profile=baseline", "--", "ps")
    t.eventually("a debugger sees its target", lambda: "sleep 4713" in logs(t, name_space, "alone", "-c", "look"), PATIENCE)
    delete(t, name_space, "both", "alone")
    t.eventually("no mount is left", lambda: not mounts_of_pods(t))


def test_a_pod_has_users_of_its_own(t):
    if tuple(map(int, re.findall(r"\d+", platform.release())[:2])) < (6, 3) or not int(Path("/proc/sys/user/max_user_namespaces").read_text()):
        raise Skip("wants Linux 6.3 with user namespaces")
    name_space = fresh_namespace(t)
    t.kubectl("create", "secret", "generic", "hidden", "-n", name_space, "--from-literal=word=sesame")
    show = "cat /proc/self/uid_map; touch /v/file /file; stat -c %u /bin/busybox /v/file /file; cat /hidden/word; echo; exec sleep 1000"
    own = {"container": {"volumeMounts": [{"name": "v", "mountPath": "/v"}, {"name": "hidden", "mountPath": "/hidden"}]}, "hostUsers": False,
           "volumes": [{"name": "v", "emptyDir": {}}, {"name": "hidden", "secret": {"secretName": "hidden", "defaultMode": 0o400}}]}
    apply(t, name_space, pod("a", show, **own), pod("b", show, **own), sharing("both", hostUsers=False))
    firsts = set()
    for name in "ab":
        wait_phase(t, name_space, name, "Running")
        said = t.eventually("it has spoken", lambda n=name: (out := logs(t, name_space, n).split())[6:] and out)
        assert [said[0], *said[2:]] == ["0", "65536", "0", "0", "0", "sesame"], said
        firsts.add(int(said[1]))
    assert len(firsts) == 2 and min(firsts) >= 65536, firsts
    wait_phase(t, name_space, "both", "Running")
    assert "sleep 4711" in processes(t, name_space, "both")
    delete(t, name_space, "a", "b", "both")
    t.eventually("no mount is left", lambda: not mounts_of_pods(t))


def test_a_seccomp_profile_of_the_node(t):
    name_space = fresh_namespace(t)
    folder = t.cluster.board(1).data / "kubelet/seccomp"
    folder.mkdir(exist_ok=True)
    (folder / "no-links.json").write_text(json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [
        {"names": ["symlink", "symlinkat"], "action": "SCMP_ACT_ERRNO"}]}))
    apply(t, name_space, *(pod(name, "touch /a && ln -s /a /b", restartPolicy="Never", securityContext={
        "seccompProfile": {"type": "Localhost", "localhostProfile": f"{name}.json"}}) for name in ("no-links", "missing")))
    wait_phase(t, name_space, "no-links", "Failed")
    assert logs(t, name_space, "no-links") == "ln: /b: Operation not permitted\n"
    t.eventually("the other says what it lacks", lambda: f'cannot load seccomp profile "{folder}/missing.json"' in status(
        t, name_space, "missing")["containerStatuses"][0]["state"]["waiting"].get("message", ""))


def test_a_container_of_its_own_policy_stays_ended_after_a_failed_probe(t):
    name_space = fresh_namespace(t)
    sick = {"restartPolicy": "Never", "livenessProbe": {"exec": {"command": ["false"]}, "periodSeconds": 1, "failureThreshold": 1}}
    apply(t, name_space, pod("once", "sleep 4711", restartPolicy="OnFailure", container=sick))
    assert wait_phase(t, name_space, "once", "Failed")["containerStatuses"][0]["restartCount"] == 0


def test_an_image_is_a_volume(t):
    name_space = fresh_namespace(t)
    t.cluster.import_image(image_files.Image([image_files.tar([image_files.folder("d"), image_files.entry("d/word", b"model\n")])], {}), "data:1")
    mounts = {"volumeMounts": [{"name": "v", "mountPath": "/all"}, {"name": "v", "mountPath": "/part", "subPath": "d"}]}
    apply(t, name_space, *(pod(name, "cat /all/d/word /part/word; touch /all/x 2>/dev/null || echo read-only", restartPolicy="Never",
                               container=mounts, volumes=[{"name": "v", "image": {"reference": f"{name}:1", "pullPolicy": "Never"}}])
                           for name in ("data", "none")))
    wait_phase(t, name_space, "data", "Succeeded")
    assert logs(t, name_space, "data") == "model\nmodel\nread-only\n"
    t.eventually("the other says what it lacks", lambda: status(
        t, name_space, "none")["containerStatuses"][0]["state"]["waiting"]["reason"] == "ErrImageNeverPull")


def test_mounts_pass_between_containers_and_the_node(t):
    """As CSI drivers in pods need it."""
    name_space, folder = fresh_namespace(t), t.cluster.folder / "shared"
    (folder / "inner").mkdir(parents=True)
    t.cleanups.callback(run, ["umount", "--lazy", folder / "inner"], check=False)

    def start(name, propagation, privileged):
        apply(t, name_space, pod(name, "exec sleep 1000", volumes=[{"name": "v", "hostPath": {"path": str(folder)}}], container={
            "securityContext": {"privileged": privileged}, "volumeMounts": [{"name": "v", "mountPath": "/v", "mountPropagation": propagation}]}))
        wait_phase(t, name_space, name, "Running")
    start("gives", "Bidirectional", True)
    start("takes", "HostToContainer", False)
    t.kubectl("exec", "gives", "-n", name_space, "--", "sh", "-c", "mount -t tmpfs none /v/inner && echo passed > /v/inner/word")
    assert (folder / "inner/word").read_text() == "passed\n"
    assert t.kubectl("exec", "takes", "-n", name_space, "--", "cat", "/v/inner/word").out == "passed\n"


def test_an_nfs_server_that_is_away_holds_up_no_other_pod(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("nfs", "true", container={"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
                             volumes=[{"name": "v", "nfs": {"server": "127.0.0.99", "path": "/share"}}]),
          pod("other", "true", restartPolicy="Never"))
    t.eventually("it says why", lambda: "the NFS server at 127.0.0.99:2049 does not answer" in events(t, name_space, "nfs"), PATIENCE)
    wait_phase(t, name_space, "other", "Succeeded")


def test_a_file_system_that_does_not_answer_holds_up_only_its_pods(t):
    """A FUSE file system that nobody serves blocks its callers in the kernel, as a silent NFS server does."""
    name_space, folder, board = fresh_namespace(t), t.folder / "silent", t.cluster.board(1)
    folder.mkdir()
    try:
        device = os.open("/dev/fuse", os.O_RDWR)
    except OSError as error:
        raise Skip(error) from None
    t.cleanups.callback(os.close, device)  # which fails all calls that still wait
    if LIBC.mount(b"silent", bytes(folder), b"fuse", 0, f"fd={device},rootmode=40000,user_id=0,group_id=0".encode()):
        raise Skip("this machine mounts no FUSE")
    t.cleanups.callback(LIBC.umount2, bytes(folder), 2)  # MNT_DETACH

    def waiting():
        count = 0
        for file in Path("/proc").glob("[0-9]*/cmdline"):
            with contextlib.suppress(OSError):
                count += bytes(folder) in file.read_bytes()
        return count
    apply(t, name_space, pod("stuck", "true", container={"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
                             volumes=[{"name": "v", "hostPath": {"path": f"{folder}/films"}}]))
    t.eventually("a helper process waits for the file system", waiting, PATIENCE)
    apply(t, name_space, pod("other", "true", restartPolicy="Never"))
    wait_phase(t, name_space, "other", "Succeeded")
    assert board.stop(PATIENCE), board.log_tail()
    board.start()
    t.cluster.wait_ready(PATIENCE)
    t.eventually("the next server tries again", waiting, PATIENCE)
    delete(t, name_space, "stuck")
    t.eventually("the helper process is gone", lambda: not waiting(), PATIENCE)


def start_driver(t):
    volumes = t.cluster.folder / "volumes"
    volumes.mkdir(exist_ok=True)
    driver = t.cleanups.enter_context(Background(
        [DEBIAN_PYTHON, Path(__file__).with_name("csi_driver.py"), t.cluster.board(1).data / "kubelet", volumes]))
    driver.wait_for_line("registration", lambda line: '"registered": true' in line, PATIENCE)
    return driver


def calls(driver):
    return [call for call in map(json.loads, (line for line in driver.lines if line.startswith("{"))) if "volume" in call]


def test_volumes_of_a_csi_driver(t):
    name_space, node, api = fresh_namespace(t), t.cluster.board(1).name, t.api()
    driver = start_driver(t)
    assert api.must("GET", f"/apis/storage.k8s.io/v1/csinodes/{node}")["spec"]["drivers"] == [
        {"name": DRIVER, "nodeID": "node-7", "topologyKeys": ["example.com/shelf"], "allocatable": {"count": 5}}]
    assert api.must("GET", f"/api/v1/nodes/{node}")["metadata"]["labels"]["example.com/shelf"] == "top"
    t.kubectl("create", "secret", "generic", "key", "-n", name_space, "--from-literal=word=sesame")
    size = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    mounts = {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}
    apply(t, name_space,
          {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": DRIVER},
           "spec": {"podInfoOnMount": True, "volumeLifecycleModes": ["Persistent", "Ephemeral"]}},
          {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"}, "spec": {
              **size, "capacity": {"storage": "1Gi"}, "mountOptions": ["noatime"], "csi": {
                  "driver": DRIVER, "volumeHandle": "h1", "fsType": "ext4", "volumeAttributes": {"colour": "blue"},
                  "nodeStageSecretRef": {"name": "key", "namespace": name_space}}}},
          {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "disk"},
           "spec": {**size, "volumeName": "disk", "resources": {"requests": {"storage": "1Gi"}}}},
          *(pod(name, f"touch /v/{name}; exec sleep 1000", container=mounts,
                volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "disk"}}]) for name in "ab"))
    # The story is the driver's attacher.
    attachments = "/apis/storage.k8s.io/v1/volumeattachments"
    attachment, = t.eventually("it is to be attached", lambda: api.must("GET", attachments)["items"], PATIENCE)
    t.eventually("the node waits for that", lambda: "not attached" in events(t, name_space, "a"), PATIENCE)
    assert not calls(driver)
    api.must("PATCH", f"{attachments}/{attachment['metadata']['name']}/status", {"status": {"attached": True, "attachmentMetadata": {"lun": "3"}}})
    t.eventually("both write to it", lambda: {p.name for p in (t.cluster.folder / "volumes/h1").iterdir()} == {"a", "b"}, PATIENCE)
    staged, published = calls(driver)[:2]
    assert staged == {"method": "NodeStageVolume", "volume": "h1", "attachment": {"lun": "3"}, "secrets": {"word": "sesame"},
                      "context": {"colour": "blue"}, "fs_type": "ext4", "flags": ["noatime"], "mode": 1}, staged
    assert published["context"]["csi.storage.k8s.io/pod.namespace"] == name_space, published
    assert api.must("GET", f"/api/v1/nodes/{node}")["status"]["volumesInUse"] == [f"kubernetes.io/csi/{DRIVER}^h1"]
    driver.stop()
    restart_server(t)
    driver = start_driver(t)
    delete(t, name_space, "a")
    delete(t, name_space, "b")
    t.eventually("it is unstaged after the last pod", lambda: [call["method"] for call in calls(driver)] == [
        "NodeUnpublishVolume", "NodeUnpublishVolume", "NodeUnstageVolume"])
    t.eventually("it is detached", lambda: not api.must("GET", attachments)["items"], PATIENCE)
    assert (t.cluster.folder / "volumes/h1/a").exists() and not [point for point in mounts_of_pods(t) if "csi" in point]
    apply(t, name_space, *(pod(name, "touch /v/x", restartPolicy="Never", container=mounts,
                               volumes=[{"name": "v", "csi": {"driver": DRIVER, "volumeAttributes": {name: "no such thing"}}}])
                           for name in ("inline", "refuse")))
    wait_phase(t, name_space, "inline", "Succeeded")
    t.eventually("the driver's word is passed on", lambda: "code = NotFound desc = no such thing" in events(t, name_space, "refuse"), PATIENCE)
    delete(t, name_space, "refuse")


def use_volume(t, name_space, name, attributes, driver=None):
    """A pod with a claim. `driver`: the spec of the CSIDriver, if it needs attachments."""
    size = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    t.kubectl("delete", "csidriver", DRIVER, "--ignore-not-found")
    apply(t, name_space, {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": DRIVER},
                          "spec": driver or {"attachRequired": False}},
          {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
              **size, "capacity": {"storage": "1Gi"}, "csi": {"driver": DRIVER, "volumeHandle": name, "volumeAttributes": attributes}}},
          {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
           "spec": {**size, "volumeName": name, "resources": {"requests": {"storage": "1Gi"}}}},
          pod(name, "exec sleep 1d", container={"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
              volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": name}}]))


def test_a_volume_that_the_driver_refused_to_stage_is_not_unstaged(t):
    name_space, driver = fresh_namespace(t), start_driver(t)
    for name, code in (("refused", "INVALID_ARGUMENT"), ("uncertain", "ABORTED")):
        use_volume(t, name_space, name, {"stage-error": code})
        t.eventually("the driver has answered", lambda name=name: "not staged" in events(t, name_space, name), PATIENCE)
        delete(t, name_space, name)
    t.eventually("only the call that may have had an effect is undone", lambda: [(call["method"], call["volume"]) for call in calls(driver)] == [
        ("NodeUnpublishVolume", "uncertain"), ("NodeUnstageVolume", "uncertain")], PATIENCE)


def test_a_pod_goes_while_its_volume_cannot_be_unstaged(t):
    name_space, driver, busy = fresh_namespace(t), start_driver(t), t.cluster.folder / "volumes/busy"
    use_volume(t, name_space, "staged", {})
    wait_phase(t, name_space, "staged", "Running")
    busy.touch()
    t.cleanups.callback(busy.unlink, missing_ok=True)
    delete(t, name_space, "staged")
    assert [call["method"] for call in calls(driver)][-1] == "NodeUnpublishVolume"
    driver.stop()
    restart_server(t)
    busy.unlink()
    driver = start_driver(t)
    t.eventually("the next server unstages it", lambda: calls(driver) == [{"method": "NodeUnstageVolume", "volume": "staged"}], PATIENCE)
    t.eventually("nothing is left", lambda: not list((t.cluster.board(1).data / "kubelet/plugins/kubernetes.io/csi" / DRIVER).iterdir()), PATIENCE)


def test_a_static_pod_has_a_mirror(t):
    file, name = t.cluster.board(1).data / "manifests/web.yaml", f"web-{t.cluster.board(1).name}"
    file.parent.mkdir()

    def mirror():
        now = t.kubectl("get", "pod", name, "-o", "json").json()
        assert "running" in now["status"]["containerStatuses"][0]["state"], now
        return now
    file.write_text(json.dumps(pod("web", "echo first; exec sleep 1000")))
    first = t.eventually("it runs", mirror, PATIENCE)
    assert first["metadata"]["ownerReferences"][0]["kind"] == "Node" and first["status"]["podIP"], first
    t.kubectl("delete", "pod", name, timeout=PATIENCE)
    restart_server(t)
    second = t.eventually("its mirror comes again", mirror, PATIENCE)
    assert second["metadata"]["uid"] != first["metadata"]["uid"]
    assert second["status"]["containerStatuses"][0]["containerID"] == first["status"]["containerStatuses"][0]["containerID"]
    file.write_text(json.dumps(pod("web", "echo second; exec sleep 1000")))
    t.eventually("it follows its file", lambda: logs(t, "default", name) == "second\n", PATIENCE)
    file.unlink()
    t.eventually("it is gone", lambda: t.kubectl("get", "pod", name, check=False).code != 0, PATIENCE)
