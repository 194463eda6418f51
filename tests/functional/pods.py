"""The boards themselves run pods: an image from a registry, its logs and programs, exit codes, restarts, probes, volumes and users."""

import subprocess
import tarfile
import time
from pathlib import Path

import image_files
from harness import run
from pod_lab import IMAGE, Boards, apply, busybox_image, fresh_namespace, pod, status, wait_phase

PLACE = Boards(1)


def test_a_pod_runs_speaks_and_goes(t):
    name_space = fresh_namespace(t)
    t.kubectl("run", "web", "-n", name_space, f"--image={IMAGE}", '--overrides={"spec":{"terminationGracePeriodSeconds":3600}}',
              "--command", "--", "sh", "-c",
              "echo hello; mkdir /w; echo served > /w/index.html; exec httpd -f -p 8080 -h /w")
    t.kubectl("wait", "--for=condition=Ready", "pod/web", "-n", name_space, "--timeout=40s")
    now = status(t, name_space, "web")
    assert now["podIP"].startswith("10.244."), now
    assert t.kubectl("logs", "web", "-n", name_space).out == "hello\n"
    assert t.kubectl("exec", "web", "-n", name_space, "--", "cat", "/w/index.html").out == "served\n"
    failed = t.kubectl("exec", "web", "-n", name_space, "--", "sh", "-c", "exit 7", check=False)
    assert failed.code == 7, failed
    assert run(["curl", "-sf", f"http://{now['podIP']}:8080/"]).out == "served\n"
    t.kubectl("delete", "pod", "web", "-n", name_space, "--grace-period=2")  # times out if the hour of its spec applies
    assert t.kubectl("get", "pod", "web", "-n", name_space, check=False).code != 0


def test_exit_codes_and_restart_policies(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("good", "echo bye > /dev/termination-log", restartPolicy="Never"),
          pod("bad", "exit 3", restartPolicy="Never"), pod("again", "exit 4"))
    ended = wait_phase(t, name_space, "good", "Succeeded")["containerStatuses"][0]["state"]["terminated"]
    assert (ended["exitCode"], ended["reason"], ended["message"]) == (0, "Completed", "bye\n"), ended
    ended = wait_phase(t, name_space, "bad", "Failed")["containerStatuses"][0]["state"]["terminated"]
    assert (ended["exitCode"], ended["reason"]) == (3, "Error"), ended

    def waits():
        one = status(t, name_space, "again")["containerStatuses"][0]
        assert one["state"]["waiting"]["reason"] == "CrashLoopBackOff", one
        assert one["lastState"]["terminated"]["exitCode"] == 4 and one["restartCount"] >= 1, one
        return True
    t.eventually("it waits before it starts once more", waits)


def test_containers_outlive_the_server(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("clock", "i=0; while sleep 0.2; do i=$((i+1)); echo $i; done"),
          pod("short", "until [ -e /tmp/go ]; do sleep 0.1; done; sleep 2; echo done; exit 5", restartPolicy="Never"))
    for name in ("clock", "short"):
        wait_phase(t, name_space, name, "Running")
    before = status(t, name_space, "clock")["containerStatuses"][0]["containerID"]
    board = t.cluster.board(1)
    t.kubectl("exec", "short", "-n", name_space, "--", "touch", "/tmp/go")
    board.kill()
    time.sleep(3)  # the other one ends meanwhile
    board.start()
    t.cluster.wait_ready()
    ended = wait_phase(t, name_space, "short", "Failed")["containerStatuses"][0]["state"]["terminated"]
    assert ended["exitCode"] == 5, ended
    assert t.kubectl("logs", "short", "-n", name_space).out == "done\n"
    after = status(t, name_space, "clock")["containerStatuses"][0]
    assert after["containerID"] == before and after["restartCount"] == 0, after
    lines = t.kubectl("logs", "clock", "-n", name_space).out.split()
    assert lines == [str(n + 1) for n in range(len(lines))], lines


def test_what_a_pod_asks_for_is_there(t):
    """Volumes of all kinds, variables, users and limits, as the programs inside see them."""
    name_space = fresh_namespace(t)
    t.kubectl("create", "configmap", "settings", "-n", name_space, "--from-literal=colour=blue", "--from-literal=size=9")
    t.kubectl("create", "secret", "generic", "hidden", "-n", name_space, "--from-literal=word=sesame")
    show = """
        id -u; id -g; id -G; echo $FROM_IMAGE $COLOUR $WORD $POD_NAME $MEMORY $TWICE
        cat /settings/colour; echo; cat /hidden/word; echo; cat /parts/one; echo
        cat /about/labels; echo; ls -ld /shared | cut -c1-10; cat /etc/hostname
        test -s /var/run/secrets/kubernetes.io/serviceaccount/token && echo token
        touch /forbidden 2>/dev/null || echo read-only; grep NoNewPrivs /proc/self/status | tr -d '\\t'
        grep Seccomp: /proc/self/status | tr -d '\\t'; echo $KUBERNETES_SERVICE_HOST"""
    apply(t, name_space, pod("asks", show, restartPolicy="Never", hostname="named", container={
        "env": [{"name": "COLOUR", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": "colour"}}},
                {"name": "WORD", "valueFrom": {"secretKeyRef": {"name": "hidden", "key": "word"}}},
                {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
                {"name": "MEMORY", "valueFrom": {"resourceFieldRef": {"resource": "limits.memory", "divisor": "1Mi"}}},
                {"name": "TWICE", "value": "$(COLOUR)-$(COLOUR)"}],
        "resources": {"limits": {"memory": "64Mi", "cpu": "500m"}},
        "securityContext": {"readOnlyRootFilesystem": True, "allowPrivilegeEscalation": False,
                            "seccompProfile": {"type": "RuntimeDefault"}},
        "volumeMounts": [{"name": "settings", "mountPath": "/settings"}, {"name": "hidden", "mountPath": "/hidden"},
                         {"name": "about", "mountPath": "/about"}, {"name": "shared", "mountPath": "/shared"},
                         {"name": "settings", "mountPath": "/parts/one", "subPath": "size"}],
    }, securityContext={"runAsUser": 101, "fsGroup": 2000, "supplementalGroups": [3000]}, volumes=[
        {"name": "settings", "configMap": {"name": "settings"}}, {"name": "hidden", "secret": {"secretName": "hidden"}},
        {"name": "about", "downwardAPI": {"items": [{"path": "labels", "fieldRef": {"fieldPath": "metadata.labels"}}]}},
        {"name": "shared", "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}}]))
    wait_phase(t, name_space, "asks", "Succeeded")
    said = t.kubectl("logs", "asks", "-n", name_space).out.splitlines()
    assert said == ["101", "102", "102 103 2000 3000", "yes blue sesame asks 64 blue-blue", "blue", "sesame", "9", 'app="asks"',
                    "drwxrwsrwt", "named", "token", "read-only", "NoNewPrivs:1", "Seccomp:2", "10.96.0.1"], said


def test_init_containers_sidecars_and_probes(t):
    name_space = fresh_namespace(t)
    shared = {"volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}
    probe = {"exec": {"command": ["test", "-e", "/shared/ready"]}, "periodSeconds": 1}
    apply(t, name_space, pod("stages", "", containers=[
        {"name": "main", "image": IMAGE, "command": ["sh", "-c", "cat /shared/order; exec sleep 1000"],
         "readinessProbe": probe, "livenessProbe": {**probe, "exec": {"command": ["test", "!", "-e", "/shared/broken"]},
                                                    "failureThreshold": 1}, **shared}],
        initContainers=[
            {"name": "first", "image": IMAGE, "command": ["sh", "-c", "echo first >> /shared/order"], **shared},
            {"name": "beside", "image": IMAGE, "restartPolicy": "Always",
             "command": ["sh", "-c", "echo beside >> /shared/order; exec sleep 1000"],
             "startupProbe": {"exec": {"command": ["test", "-e", "/shared/order"]}, "periodSeconds": 1}, **shared},
            {"name": "last", "image": IMAGE, "command": ["sh", "-c", "echo last >> /shared/order"], **shared}],
        volumes=[{"name": "shared", "emptyDir": {}}]))
    wait_phase(t, name_space, "stages", "Running")
    assert t.kubectl("logs", "stages", "-c", "main", "-n", name_space).out.split() == ["first", "beside", "last"]
    ready = ("get", "pod", "stages", "-n", name_space, "-o", 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')
    assert t.kubectl(*ready).out == "False"
    t.kubectl("exec", "stages", "-c", "main", "-n", name_space, "--", "touch", "/shared/ready")
    t.eventually("its probe is content", lambda: t.kubectl(*ready).out == "True")
    t.kubectl("exec", "stages", "-c", "main", "-n", name_space, "--", "sh", "-c",
              "touch /shared/broken; sleep 3; rm -f /shared/broken", check=False)
    t.eventually("it was started once more",
                 lambda: status(t, name_space, "stages")["containerStatuses"][0]["restartCount"] >= 1)


def test_too_much_memory_and_missing_things_are_said(t):
    name_space = fresh_namespace(t)
    eats = "x=xxxxxxxxxxxxxxxx; while true; do x=$x$x; done"
    apply(t, name_space, pod("eats", eats, restartPolicy="Never", container={"resources": {"limits": {"memory": "16Mi"}}}),
          pod("nowhere", "true", container={"image": "docker.io/library/nowhere:1", "imagePullPolicy": "Never"}),
          pod("lacks", "true", container={"envFrom": [{"configMapRef": {"name": "missing"}}]}),
          pod("odd", "true", securityContext={"appArmorProfile": {"type": "RuntimeDefault"}}),
          pod("daring", "true", securityContext={"sysctls": [{"name": "kernel.msgmax", "value": "1"}]}),
          pod("talks", "printf 'it is over'; exit 1", restartPolicy="Never",
              container={"terminationMessagePolicy": "FallbackToLogsOnError"}))
    assert wait_phase(t, name_space, "daring", "Failed")["reason"] == "SysctlForbidden"
    talked = wait_phase(t, name_space, "talks", "Failed")["containerStatuses"][0]["state"]["terminated"]
    assert talked["message"] == "it is over", talked
    ended = wait_phase(t, name_space, "eats", "Failed")["containerStatuses"][0]["state"]["terminated"]
    assert (ended["reason"], ended["exitCode"]) == ("OOMKilled", 137), ended
    for name, reason, text in (("nowhere", "ErrImageNeverPull", ""), ("lacks", "CreateContainerConfigError", '"missing" not found'),
                               ("odd", "CreateContainerConfigError", "RuntimeDefault is not supported by this node")):
        def says(name=name, reason=reason, text=text):
            waiting = status(t, name_space, name)["containerStatuses"][0]["state"]["waiting"]
            assert waiting["reason"] == reason and text in waiting.get("message", ""), waiting
            return True
        t.eventually(f"{name} says {reason}", says)


def test_what_an_operator_adds_to_a_node_is_there_for_pods(t):
    name_space = fresh_namespace(t)
    t.kubectl("patch", "node", "board-1", "--subresource=status", "-p", '{"status": {"capacity": {"example.com/dongle": "1"}}}')
    apply(t, name_space, pod("needs", "true", restartPolicy="Never", container={"resources": {"limits": {"example.com/dongle": "1"}}}))
    wait_phase(t, name_space, "needs", "Succeeded")


def test_pods_and_their_machine_keep_to_themselves(t):
    """Nobody else on the machine reads the secrets of a pod, and a pod does not fill the machine's memory by its files."""
    name_space = fresh_namespace(t)
    t.kubectl("create", "secret", "generic", "hidden", "-n", name_space, "--from-literal=word=sesame")
    fill = "for f in /etc/hosts /dev/termination-log; do dd if=/dev/zero of=$f bs=1M count=100 2>/dev/null || echo full; done"
    apply(t, name_space, pod("fills", f"{fill}; exec sleep 1000", container={
        "volumeMounts": [{"name": "hidden", "mountPath": "/hidden"}]},
        volumes=[{"name": "hidden", "secret": {"secretName": "hidden"}}]))
    wait_phase(t, name_space, "fills", "Running")
    t.eventually("it fills its room", lambda: t.kubectl("logs", "fills", "-n", name_space).out == "full\nfull\n")
    uid = t.kubectl("get", "pod", "fills", "-n", name_space, "-o", "jsonpath={.metadata.uid}").out
    word, = Path("/run/tripod").glob(f"*/pods/{uid}/volumes/hidden/word")
    assert word.read_text() == "sesame"
    assert subprocess.run(["cat", word], user=65534, capture_output=True).returncode != 0


def test_an_image_with_a_bad_user_or_a_fifo_as_passwd_is_refused_and_others_start(t):
    name_space = fresh_namespace(t)
    base = busybox_image().layers
    fifo = image_files.tar([image_files.entry("etc/passwd", kind=tarfile.FIFOTYPE)])
    for name, image, message in (("fifo", image_files.Image([*base, fifo]), "etc/passwd is not a regular file"),
                                 ("minus", image_files.Image(base, {"User": "4294967295"}), "invalid user id of the image")):
        t.cluster.import_image(image, f"example.com/{name}:1")
        apply(t, name_space, pod(name, "true", container={"image": f"example.com/{name}:1", "imagePullPolicy": "Never"}))
        t.eventually(f"{name} says why it waits", lambda: message in str(status(t, name_space, name)))
    apply(t, name_space, pod("after", "true", restartPolicy="Never"))
    wait_phase(t, name_space, "after", "Succeeded")


def test_a_config_map_volume_is_read_only_and_takes_mounts_inside_it(t):
    name_space = fresh_namespace(t)
    t.kubectl("create", "configmap", "files", "-n", name_space, "--from-literal=a=1", "--from-literal=a.new=2")
    mounts = [{"name": "files", "mountPath": "/v"}, {"name": "scratch", "mountPath": "/v/inner"}]
    apply(t, name_space, pod("reads", "cat /v/a /v/a.new; touch /v/inner/x && ! touch /v/x 2>/dev/null", restartPolicy="Never",
                             container={"volumeMounts": mounts},
                             volumes=[{"name": "files", "configMap": {"name": "files"}}, {"name": "scratch", "emptyDir": {}}]))
    wait_phase(t, name_space, "reads", "Succeeded")
    assert t.kubectl("logs", "reads", "-n", name_space).out == "12"
