"""Fields of a pod whose effect needs a real kernel or driver, and which no other test shows. firmware/kube/schema/support cites them."""

import base64
import json
import os
import stat

from harness import Skip, run
from pod_features import DRIVER, PATIENCE as TIMEOUT, calls, delete, events, logs, start_driver
from pod_lab import IMAGE, apply, fresh_namespace, pod, status, wait_phase
from pod_volumes import claim, modes, private_folder, run_pod, with_volume
from small_machine import SmallBoards

PLACE = SmallBoards(1, peers=("python-grpc",))


def test_a_host_path_must_be_of_its_type(t):
    name_space, folder = fresh_namespace(t), t.folder / "types"
    (folder / "d").mkdir(parents=True)
    for name, kind in (("f", stat.S_IFREG), ("S", stat.S_IFSOCK), ("c", stat.S_IFCHR), ("b", stat.S_IFBLK)):
        os.mknod(folder / name, kind | 0o600)
    for kind, flag, right, wrong in (("Directory", "d", "d", "f"), ("DirectoryOrCreate", "d", "new-folder", "f"), ("File", "f", "f", "missing"),
                                     ("FileOrCreate", "f", "new-file", "d"), ("Socket", "S", "S", "f"), ("CharDevice", "c", "c", "b"),
                                     ("BlockDevice", "b", "b", "c")):
        good, bad = (with_volume(f"{kind.lower()}-{which}", f"test -{flag} /v", {"hostPath": {"path": str(folder / name), "type": kind}})
                     for which, name in (("right", right), ("wrong", wrong)))
        apply(t, name_space, bad)
        run_pod(t, name_space, good)
        t.eventually(f"{wrong} is no {kind}", lambda one=bad: "hostPath type check failed" in events(t, name_space, one["metadata"]["name"]), TIMEOUT)


def test_fs_group_skips_a_volume_whose_top_matches_only_on_request(t):
    name_space = fresh_namespace(t)
    for policy, wanted in (("OnRootMismatch", "600 7:7"), ("Always", "660 7:33")):
        name = policy.lower()
        folder = private_folder(t.folder / name)
        os.chown(folder, 7, 33)
        folder.chmod(0o2770)
        source = claim(t, name_space, name, {"local": {"path": str(folder)}})
        run_pod(t, name_space, with_volume(name, "true", source, securityContext={"fsGroup": 33, "fsGroupChangePolicy": policy}))
        assert modes(folder / "file") == [wanted]


def test_only_a_privileged_container_has_devices_and_may_mount(t):
    name_space, disk = fresh_namespace(t), t.write("disk", "mark".ljust(4096))
    if not (device := run(["losetup", "--find", "--show", disk], check=False).out.strip()):
        raise Skip("no loop devices")
    t.cleanups.callback(run, ["losetup", "--detach", device])
    checks = {"has-the-device": f"grep -q mark {device}", "opens-a-mounted-device": "grep -q mark /v",
              "mounts": "mkdir /m && mount -t tmpfs none /m", "writable-sys": "grep -q ' /sys sysfs rw' /proc/mounts",
              "unmasked-proc": "! grep -q ' /proc/sys ' /proc/mounts"}
    script = "; ".join(f"if ({command}) 2>/dev/null; then echo {name}; fi" for name, command in checks.items())
    for name, privileged in (("privileged", True), ("ordinary", False)):
        one = with_volume(name, script, {"hostPath": {"path": device}}, container={"securityContext": {"privileged": privileged}})
        assert run_pod(t, name_space, one).split() == (list(checks) if privileged else []), logs(t, name_space, name)


def test_an_overridden_host_name_has_no_domain_and_leaves_dns_alone(t):
    name_space = fresh_namespace(t)
    t.kubectl("create", "service", "clusterip", "sub", "--clusterip=None", "-n", name_space)
    domain = f"sub.{name_space}.svc.cluster.local"
    script = "echo $(hostname) $HOSTNAME $(cat /etc/hostname) $(hostname -f)"
    plain = pod("plain", script, hostname="one", subdomain="sub", restartPolicy="Never")
    assert run_pod(t, name_space, plain) == f"one one one one.{domain}"
    apply(t, name_space, pod("sub", f"{script}; exec sleep 1000", hostname="two", subdomain="sub", hostnameOverride="mail.example"))
    address = wait_phase(t, name_space, "sub", "Running")["podIP"]
    assert t.eventually("it has printed its names", lambda: logs(t, name_space, "sub")).split() == ["mail.example"] * 4
    t.eventually("its record has the name of spec.hostname", lambda: address in t.kubectl(
        "exec", "sub", "-n", name_space, "--", "nslookup", "-type=a", f"two.{domain}.", check=False).out, TIMEOUT)


def test_an_ephemeral_container_sees_only_the_processes_of_its_target(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("p", "exec sleep 4711"))
    wait_phase(t, name_space, "p", "Running")
    debugger = {"image": IMAGE, "command": ["sh", "-c", "ps | grep -c 'sleep 471[1]'"]}
    t.api().must("PATCH", f"/api/v1/namespaces/{name_space}/pods/p/ephemeralcontainers", {"spec": {"ephemeralContainers": [
        debugger | {"name": "with", "targetContainerName": "main"}, debugger | {"name": "without"}]}})
    t.eventually("one of them sees it", lambda: [logs(t, name_space, "p", "-c", name) for name in ("with", "without")] == ["1\n", "0\n"], TIMEOUT)


def test_the_log_is_the_termination_message_only_on_request(t):
    name_space = fresh_namespace(t)
    for policy, message in (("File", None), ("FallbackToLogsOnError", "oops\n")):
        apply(t, name_space, pod(policy.lower(), "echo oops; exit 1", restartPolicy="Never", container={"terminationMessagePolicy": policy}))
        assert wait_phase(t, name_space, policy.lower(), "Failed")["containerStatuses"][0]["state"]["terminated"].get("message") == message


def test_a_rule_for_a_kill_restarts_a_container_that_exits_cleanly_after_a_failed_probe(t):
    name_space = fresh_namespace(t)
    container = {"restartPolicy": "Never", "restartPolicyRules": [{"action": "Restart", "exitCodes": {"operator": "In", "values": [137]}}],
                 "livenessProbe": {"exec": {"command": ["test", "!", "-e", "/up"]}, "periodSeconds": 1, "timeoutSeconds": 10, "failureThreshold": 1}}
    apply(t, name_space, pod("p", "trap 'exit 0' TERM; touch /up; sleep 1000 & wait", restartPolicy="Never", container=container))
    t.eventually("it restarts", lambda: status(t, name_space, "p")["containerStatuses"][0]["restartCount"], TIMEOUT)


def test_a_hook_sleeps_for_zero_seconds_with_or_without_the_number(t):
    name_space = fresh_namespace(t)
    for name, sleep in (("zero", {"seconds": 0}), ("empty", {})):
        one = pod(name, "trap 'exit 1' TERM; sleep 1 & wait", restartPolicy="Never", container={"lifecycle": {"postStart": {"sleep": sleep}}})
        t.api().must("POST", f"/api/v1/namespaces/{name_space}/pods", one)
        t.eventually("it has ended", lambda: status(t, name_space, name)["phase"] in ("Succeeded", "Failed"), TIMEOUT)
        assert "FailedPostStartHook" not in t.kubectl("get", "events", "-n", name_space).out, name
        assert status(t, name_space, name)["phase"] == "Succeeded", name


def test_the_memory_limit_of_a_pod_holds_for_the_downward_api_and_volumes_without_a_size(t):
    name_space = fresh_namespace(t)
    container = {"resources": {"limits": {"memory": "0"}},
                 "env": [{"name": "LIMIT", "valueFrom": {"resourceFieldRef": {"resource": "limits.memory", "divisor": "1Mi"}}}]}
    for size_mib, expected in ((8, "32 8"), (64, "32 64"), (0, "32 32")):
        source = {"emptyDir": {"medium": "Memory", "sizeLimit": f"{size_mib}Mi" if size_mib else None}}
        printed = run_pod(t, name_space, with_volume(f"size-{size_mib}", "set -- $(df -m /v | tail -n 1); echo $LIMIT $2", source,
                                                     container=container, resources={"limits": {"memory": "32Mi"}}))
        assert printed == expected, (size_mib, printed)


def test_a_resize_that_adds_limits_of_the_pod_gets_their_requests(t):
    name_space = fresh_namespace(t)
    pods = f"/api/v1/namespaces/{name_space}/pods"
    apply(t, name_space, pod("p", "exec sleep 1000", container={"resources": {"requests": {"cpu": "10m"}}}))
    wait_phase(t, name_space, "p", "Running")
    resized = t.api().must("PATCH", f"{pods}/p/resize", {"spec": {"resources": {"limits": {"cpu": "1", "memory": "32Mi"}}}})
    assert resized["spec"]["resources"]["requests"] == {"cpu": "10m", "memory": "32Mi"}
    t.eventually("the node has applied it", lambda: status(t, name_space, "p").get("resources") == resized["spec"]["resources"], TIMEOUT)


def test_a_sub_path_is_made_of_variables(t):
    folder = t.folder / "parts"
    run_pod(t, fresh_namespace(t), with_volume("p", "touch /v/file", {"hostPath": {"path": str(folder)}}, {"subPathExpr": "of-$(OWNER)"},
                                               container={"env": [{"name": "OWNER", "value": "me"}]}))
    assert (folder / "of-me/file").exists()


def test_a_token_has_its_account_audience_and_lifetime(t):
    name_space = fresh_namespace(t)
    t.kubectl("create", "serviceaccount", "robot", "-n", name_space)
    source = {"projected": {"sources": [{"serviceAccountToken": {"path": "vault", "audience": "vault", "expirationSeconds": 1200}}]}}
    for name, field in (("new", "serviceAccountName"), ("old", "serviceAccount")):
        token = run_pod(t, name_space, with_volume(name, "cat /v/vault", source, **{field: "robot"}))
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
        assert (claims["sub"], claims["aud"], claims["exp"] - claims["iat"]) == (f"system:serviceaccount:{name_space}:robot", ["vault"], 1200), claims


def test_an_inline_csi_volume_waits_for_its_secret_and_has_its_options(t):
    name_space, driver = fresh_namespace(t), start_driver(t)
    t.api().must("POST", "/apis/storage.k8s.io/v1/csidrivers", {"metadata": {"name": DRIVER}, "spec": {"volumeLifecycleModes": ["Ephemeral"]}})
    apply(t, name_space, with_volume("p", "! touch /v/file", {"csi": {
        "driver": DRIVER, "readOnly": True, "fsType": "xfs", "volumeAttributes": {"colour": "blue"}, "nodePublishSecretRef": {"name": "key"}}}))
    t.eventually("it waits for its secret", lambda: '"key" not found' in events(t, name_space, "p"), TIMEOUT)
    assert not calls(driver)
    t.kubectl("create", "secret", "generic", "key", "-n", name_space, "--from-literal=word=sesame")
    wait_phase(t, name_space, "p", "Succeeded")
    published = calls(driver)[0]
    assert (published["read_only"], published["fs_type"], published["context"]) == (True, "xfs", {"colour": "blue"}), published
    assert published["secrets"] == {"word": "sesame"}
    delete(t, name_space, "p")


def test_the_volume_limit_of_a_csi_driver_is_read_again_on_request(t):
    api, drivers = t.api(), "/apis/storage.k8s.io/v1/csidrivers"
    api.request("DELETE", f"{drivers}/{DRIVER}")
    api.must("POST", drivers, {"metadata": {"name": DRIVER}, "spec": {"nodeAllocatableUpdatePeriodSeconds": 10}})
    start_driver(t)

    def limit():
        return api.must("GET", f"/apis/storage.k8s.io/v1/csinodes/{t.cluster.board(1).name}")["spec"]["drivers"][0]["allocatable"]["count"]
    assert limit() == 5
    (t.cluster.folder / "volumes/limit").write_text("3")
    t.eventually("the node has the new limit", lambda: limit() == 3, TIMEOUT)
