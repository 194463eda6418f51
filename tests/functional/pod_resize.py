"""Limits of a pod as a whole and in-place resize, as the kernel has them."""

import json

from pod_features import PATIENCE as TIMEOUT
from pod_lab import IMAGE, apply, fresh_namespace, pod, status, wait_phase
from small_machine import SmallBoards

PLACE = SmallBoards(1)
# Of cgroup v2 or v1.
LIMITS = "cd /sys/fs/cgroup; cat memory.max memory/memory.limit_in_bytes cpu.max cpu/cpu.cfs_quota_us 2> /dev/null; true"


def limits(t, name_space, name, container="main"):
    """Bytes of memory, and microseconds of CPU in 100 ms."""
    return [int(word) for word in t.kubectl("exec", name, "-n", name_space, "-c", container, "--", "sh", "-c", LIMITS).out.split()[:2]]


def resize(t, name_space, name, spec, **how):
    return t.kubectl("patch", "pod", name, "-n", name_space, "--subresource=resize", "-p", json.dumps({"spec": spec}), **how)


def of_container(**amounts):
    return {"containers": [{"name": "main", "resources": {"requests": amounts, "limits": amounts}}]}


def condition(t, name_space, name, kind):
    return next((each for each in status(t, name_space, name)["conditions"] if each["type"] == kind), None)


def test_the_limits_of_a_pod_hold_and_can_be_changed(t):
    name_space, resources = fresh_namespace(t), {"limits": {"cpu": "500m", "memory": "32Mi"}}
    apply(t, name_space, pod("whole", "exec sleep 1d", resources=resources),
          pod("greedy", "exec dd if=/dev/zero of=/dev/null bs=64M count=1", resources=resources, restartPolicy="Never"))
    assert wait_phase(t, name_space, "greedy", "Failed")["containerStatuses"][0]["state"]["terminated"]["reason"] == "OOMKilled"
    wait_phase(t, name_space, "whole", "Running")
    assert limits(t, name_space, "whole") == [32 << 20, 50_000]
    more = {"cpu": "600m", "memory": "48Mi"}
    resize(t, name_space, "whole", {"resources": {"requests": more, "limits": more}})
    t.eventually("the status has them", lambda: status(t, name_space, "whole")["resources"]["limits"] == more, TIMEOUT)
    assert limits(t, name_space, "whole") == [48 << 20, 60_000]


def wait_resized(t, name_space, name):
    """By the signs that Kubernetes' own tests take for it. Returns the pod."""
    def resized():
        now = t.kubectl("get", "pod", name, "-n", name_space, "-o", "json").json()
        conditions = {each["type"]: each["status"] for each in now["status"]["conditions"]}
        is_seen = now["status"]["observedGeneration"] == now["metadata"]["generation"]
        return is_seen and conditions["Ready"] == "True" and not {"PodResizePending", "PodResizeInProgress"} & set(conditions) and now
    return t.eventually(f"{name} is resized", resized, TIMEOUT)


def sized(name, milli, mebibytes, lists=("requests", "limits")):
    return {"name": name, "resources": dict.fromkeys(lists, {"cpu": f"{milli}m", "memory": f"{mebibytes}Mi"})}


def check_sizes(t, name_space, name, containers):
    now = wait_resized(t, name_space, name)
    assert "resources" not in now["spec"]
    milli = sum(int(each["resources"]["requests"]["cpu"][:-1]) for each in containers)
    assert now["status"]["allocatedResources"]["cpu"] == now["status"]["resources"]["requests"]["cpu"] == f"{milli}m", now["status"]
    for wanted, found in zip(containers, now["status"]["containerStatuses"], strict=True):
        resources = wanted["resources"]
        assert (found["resources"], found["allocatedResources"], found["restartCount"]) == (resources, resources["requests"], 0), found
        if most := resources.get("limits"):
            assert limits(t, name_space, name, wanted["name"]) == [int(most["memory"][:-2]) << 20, max(int(most["cpu"][:-1]) * 100, 1000)]


def test_a_resize_reaches_the_cgroups(t):
    name_space = fresh_namespace(t)
    steps = {"guaranteed": [[sized("a", 200, 16), sized("b", 300, 24)], [sized("a", 400, 24), sized("b", 400, 32)],
                            [sized("a", 100, 32), sized("b", 500, 16)], [sized("a", 100, 16), sized("b", 100, 12)]],
             "burstable": [[sized("a", 100, 16, ["requests"]), sized("b", 100, 16, ["requests"])],
                           [sized("a", 200, 24), sized("b", 50, 8, ["requests"])]]}
    for name, (first, *later) in steps.items():
        apply(t, name_space, pod(name, "", containers=[{"image": IMAGE, "command": ["sleep", "1d"], **each} for each in first]))
        wait_phase(t, name_space, name, "Running")
        for containers in later:
            resize(t, name_space, name, {"containers": containers})
            check_sizes(t, name_space, name, containers)
    path = f"/api/v1/namespaces/{name_space}/pods/burstable/resize"
    replaced = t.api().must("GET", path)
    replaced["spec"]["containers"][1] |= sized("b", 1, 8, ["requests"])
    assert t.api().must("PUT", path, replaced)["metadata"]["generation"] == 3
    check_sizes(t, name_space, "burstable", replaced["spec"]["containers"])
    resize(t, name_space, "burstable", {"containers": [sized("b", 2, 8, ["requests"])]})  # the same to the kernel
    check_sizes(t, name_space, "burstable", [sized("a", 200, 24), sized("b", 2, 8, ["requests"])])


def test_a_resize_that_cannot_be_done_says_so(t):
    name_space = fresh_namespace(t)
    apply(t, name_space, pod("full", "head -c 24000000 /dev/zero > /dev/shm/data; echo filled; exec sleep 1d",
                             container=of_container(cpu="200m", memory="48Mi")["containers"][0]))
    t.eventually("it is filled", lambda: "filled" in t.kubectl("logs", "full", "-n", name_space, check=False).out, TIMEOUT)
    assert "didn't have enough allocatable resources: cpu" in resize(t, name_space, "full", of_container(cpu="900"), check=False).err
    resize(t, name_space, "full", of_container(memory="16Mi"))
    waiting = t.eventually("the resize waits", lambda: condition(t, name_space, "full", "PodResizeInProgress"), TIMEOUT)
    assert "below current usage" in waiting["message"]
    assert status(t, name_space, "full")["containerStatuses"][0]["resources"]["limits"]["memory"] == "48Mi"
    t.kubectl("exec", "full", "-n", name_space, "--", "rm", "/dev/shm/data")
    t.eventually("the resize is done", lambda: not condition(t, name_space, "full", "PodResizeInProgress"), TIMEOUT)
    assert limits(t, name_space, "full")[0] == 16 << 20


def test_the_node_describes_itself(t):
    node, = t.kubectl("get", "nodes", "-l", "node-role.kubernetes.io/control-plane", "-o", "json").json()["items"]
    assert "InPlacePodLevelResourcesVerticalScaling" in node["status"]["declaredFeatures"]
    kubelet = f"/api/v1/nodes/{node['metadata']['name']}/proxy"
    assert t.kubectl("get", "--raw", f"{kubelet}/configz").json()["kubeletconfig"]["maxPods"] == int(node["status"]["capacity"]["pods"])
    for path, line in ((f"{kubelet}/flagz", "cluster-domain=cluster.local"), ("/flagz", "authorization-mode="), ("/statusz", "version: 1.37")):
        assert line in t.kubectl("get", "--raw", path).out


def test_a_pod_that_is_deleted_by_force_leaves_its_room_at_once(t):
    name_space, node = fresh_namespace(t), t.cluster.board(1).name
    t.api().must("PATCH", f"/api/v1/nodes/{node}/status", {"status": {"capacity": {"example.com/seat": "1"}}})
    seat = {"container": {"resources": {"limits": {"example.com/seat": "1"}}}}
    apply(t, name_space, pod("slow", "exec sleep 1d", **seat), pod("next", "exec sleep 1d", schedulingGates=[{"name": "example.com/wait"}], **seat))
    wait_phase(t, name_space, "slow", "Running")
    t.kubectl("patch", "pod", "next", "-n", name_space, "-p", '{"spec": {"schedulingGates": null}}')
    t.kubectl("delete", "pod", "slow", "-n", name_space, "--force")
    wait_phase(t, name_space, "next", "Running")
