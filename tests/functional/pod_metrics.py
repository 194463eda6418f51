"""Series of the kubelet that alert rules and dashboards rely on, and what the node sets in the kernel for its pods."""

import re
import time
from pathlib import Path

from pod_lab import Boards, apply, fresh_namespace, pod, wait_phase

PLACE = Boards(1)


def value_of(t, page, series, *labels):
    text = t.get(f"/api/v1/nodes/{t.cluster.board(1).name}/proxy/{page}")
    found = [float(line.split()[-1]) for line in text.splitlines() if re.match(rf"{series}\b", line) and all(each in line for each in labels)]
    assert len(found) <= 1, found
    return found[0] if found else None


def test_limits_and_times_of_containers(t):
    name_space = fresh_namespace(t)
    resources = {"requests": {"cpu": "50m"}, "limits": {"cpu": "200m"}}
    apply(t, name_space, pod("limited", "sleep 600", container={"resources": resources}), pod("free", "sleep 600"))
    for name, shares, quota in (("limited", 51, 20_000), ("free", 2, None)):
        wait_phase(t, name_space, name, "Running")
        for container in ("main", ""):
            labels = f'container="{container}"', f'pod="{name}"'
            *cpu, started, seen = (value_of(t, "metrics/cadvisor", f"container_{series}", *labels) for series in (
                "spec_cpu_shares", "spec_cpu_quota", "spec_cpu_period", "start_time_seconds", "last_seen"))
            assert cpu == [shares, quota, 100_000] and time.time() - 600 < started <= seen <= time.time(), (name, cpu, started, seen)
    used, size = (value_of(t, "metrics/cadvisor", f"container_fs_{name}_bytes", 'id="/"') for name in ("usage", "limit"))
    assert 0 < used < size


def test_ends_of_containers_and_user_namespaces_are_counted(t):
    name_space = fresh_namespace(t)
    users = "kubelet_started_user_namespaced_pods"
    assert [value_of(t, "metrics", f"{users}{end}") for end in ("_total", "_errors_total")] == [0, 0]
    one = pod("ends", "exit 139", restartPolicy="Never")
    one["spec"]["initContainers"] = [one["spec"]["containers"][0] | {"name": "first", "command": ["true"]}]
    apply(t, name_space, one, pod("mapped", "", hostUsers=False, container={"command": ["missing"]}))
    wait_phase(t, name_space, "ends", "Failed")
    for kind, code, reason in (("container", 139, "Error"), ("init_container", 0, "Completed")):
        labels = f'container_type="{kind}"', f'exit_code="{code}"', f'reason="{reason}"'
        assert value_of(t, "metrics", "kubelet_terminated_containers_total", *labels) == 1
    t.eventually("the failed start is counted", lambda: [value_of(t, "metrics", f"{users}{end}") for end in ("_total", "_errors_total")] == [1, 1])


def test_a_half_closed_connection_is_tracked_for_an_hour(t):
    setting = Path("/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait")
    t.eventually("the timeout is raised", lambda: setting.read_text() == "3600\n")
