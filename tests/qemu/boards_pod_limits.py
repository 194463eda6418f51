"""What pods get from a card's kernel: limits of cgroup v2, and a replicated claim below the pod's folder."""

from harness import Skip
from project import HOST_ARCH

import volume_lab
from volume_lab import PODS

CLUSTER, TEST_SECONDS_MAX = False, 900
OPTIONS = volume_lab.options()
LIMITS = "cd /sys/fs/cgroup; cat memory.max cpu.max"


def lab_of(t):
    if HOST_ARCH != "amd64":
        raise Skip("the boards run the native build, as x86-64 machines")
    return volume_lab.lab_of(t)


def status(lab, name):
    return lab.request("GET", f"{PODS}/{name}")["status"]


def resize(lab, name, **amounts):
    lab.request("PATCH", f"{PODS}/{name}/resize", {"spec": {"resources": {"limits": amounts}}})


def test_a_container_ends_as_a_whole_at_the_memory_limit_of_its_pod(t):
    lab = lab_of(t)
    lab.start_pod("greedy", lab.pod_spec("dd if=/dev/zero of=/dev/null bs=64M count=1; exec sleep 1d", [], resources={"limits": {"memory": "32Mi"}}))
    lab.until("it has failed", lambda: status(lab, "greedy")["phase"] == "Failed")
    assert status(lab, "greedy")["containerStatuses"][0]["state"]["terminated"]["reason"] == "OOMKilled"


def test_a_memory_limit_falls_only_when_the_usage_has(t):
    lab = lab_of(t)
    lab.start_pod("full", lab.pod_spec("exec sleep 1d", [], resources={"limits": {"cpu": "500m", "memory": "48Mi"}}))
    assert lab.shell("full", f"head -c 24000000 /dev/zero > /dev/shm/data; {LIMITS}").split() == [str(48 << 20), "50000", "100000"]
    resize(lab, "full", cpu="600m", memory="16Mi")
    lab.until("the resize waits", lambda: any("below current usage" in each.get("message", "") for each in status(lab, "full")["conditions"]))
    assert status(lab, "full")["resources"]["limits"]["memory"] == "48Mi"
    lab.shell("full", "rm /dev/shm/data")
    lab.until("it is done", lambda: status(lab, "full")["resources"]["limits"]["memory"] == "16Mi")
    assert lab.shell("full", LIMITS).split() == [str(16 << 20), "60000", "100000"]
    assert status(lab, "full")["containerStatuses"][0]["restartCount"] == 0


def test_a_backup_agent_finds_a_replicated_claim_and_does_not_hold_it(t):
    lab = lab_of(t)
    lab.claim("data", "16Mi")
    lab.start_pod("app", lab.pod_spec("exec sleep 1d", ["data"]))
    lab.shell("app", "echo kept > /data/marker")
    primary, replica = lab.wait_state("data")
    mount = {"name": "pods", "mountPath": "/pods", "mountPropagation": "HostToContainer"}
    lab.start_pod("agent", lab.pod_spec("exec sleep 1d", [], board=primary, container={"volumeMounts": [mount]},
                                        volumes=[{"name": "pods", "hostPath": {"path": "/var/lib/kubelet/pods"}}]))
    assert lab.shell("agent", "cat /pods/*/volumes/*/pvc-*/mount/marker") == "kept"
    lab.delete_pod("app")
    lab.start_pod("moved", lab.pod_spec("exec sleep 1d", ["data"], board=replica))
    assert lab.shell("moved", "cat /data/marker") == "kept"


def test_pods_do_not_swap_and_their_pressure_is_reported(t):
    lab = lab_of(t)
    mount = {"name": "groups", "mountPath": "/groups"}
    lab.start_pod("busy", lab.pod_spec("while :; do :; done", [], resources={"limits": {"cpu": "50m"}}, container={"volumeMounts": [mount]},
                                       volumes=[{"name": "groups", "hostPath": {"path": "/sys/fs/cgroup"}}]))
    assert lab.shell("busy", "cat /groups/kubepods/memory.swap.max") == "0"
    node = lab.request("GET", f"{PODS}/busy")["spec"]["nodeName"]
    busy, = (pod for pod in lab.request("GET", f"/api/v1/nodes/{node}/proxy/stats/summary")["pods"] if pod["podRef"]["name"] == "busy")
    assert busy["cpu"]["psi"]["some"]["total"] > 0 and "psi" in busy["memory"] and "psi" in busy["io"], busy
    lab.delete_pod("busy")
