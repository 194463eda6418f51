"""The kubelets' certificates while a member and a worker are updated from release 0.3.0, in either order, under that release's commands.

On request, because it builds that release from the history first."""

import shutil
from pathlib import Path

import pod_machines
from kubelet_tls import ca_of_pods, check_logs_and_exec, start_with_a_pod, verifies, wait_verified
from released_programs import program_0_3_0

PLACE, CLUSTER, ON_REQUEST = pod_machines.Place(2, old_program=program_0_3_0), False, True


def restart_with(lab: pod_machines.PodMachines, number: int, program: Path) -> None:
    lab.cut_power(number)
    installed = lab.boards[number - 1].root / "bin/tripod"
    installed.unlink()
    shutil.copy(program, installed)
    lab.power_on(number)


def test_an_update_needs_no_further_step(t) -> None:
    lab = t.cluster
    new, old = lab.binary, lab.images["old_program"]
    lab.binary, lab.timeout = old, 70
    for number in (1, 2):
        restart_with(lab, number, old)
    start_with_a_pod(lab)
    ca_of_pods(lab)
    assert not verifies(lab, 2, lab.address(2))
    restart_with(lab, 2, new)
    check_logs_and_exec(lab)
    assert verifies(lab, 2, lab.address(2))
    restart_with(lab, 1, new)
    wait_verified(lab, 1, 2)
    assert [(each["role"], each["address"]) for each in lab.status()["boards"]] == [("member", lab.address(1)), ("worker", lab.address(2))]
    restart_with(lab, 2, old)
    check_logs_and_exec(lab)
