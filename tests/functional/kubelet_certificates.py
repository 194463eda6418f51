"""The CA of a pod verifies the kubelets of a member and a worker, whatever happens to the cluster. The tests build on each other."""

import hashlib
import json
import ssl
from pathlib import Path

import pod_lab
import pod_machines
import wall_clock
from harness import Skip, run
from kubelet_tls import ca_of_pods, check_logs_and_exec, curl, start_with_a_pod, verifies, wait_verified

PLACE, CLUSTER, LONG, SECONDS_MAX = pod_machines.Place(2), False, True, 480


def shown(lab: pod_machines.PodMachines, number: int) -> str:
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((lab.address(number), 10250), timeout=10))).hexdigest()


def test_a_pods_ca_verifies_each_kubelet_as_itself_only(t) -> None:
    lab = t.cluster
    lab.timeout = 45
    start_with_a_pod(lab, "--virtual-ip", f"{lab.subnet}.10")
    wait_verified(lab, 1, 2)
    check_logs_and_exec(lab)
    assert lab.kubectl("exec", "app", "--", "cat", "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt").out == ca_of_pods(lab).read_text()
    lab.kubectl("create", "clusterrolebinding", "scrape", "--clusterrole=system:kubelet-api-admin", "--serviceaccount=default:default")
    token = lab.kubectl("create", "token", "default").out.strip()
    for number, other in ((1, 2), (2, 1)):
        scraped = run([*curl(lab, number, f"board-{number}", "/metrics/resource"), "--oauth2-bearer", token]).out
        assert "node_memory_working_set_bytes" in scraped, scraped
        for host in (f"board-{other}", lab.address(other), f"{lab.subnet}.10", "10.96.0.1", "kubernetes.default.svc", "localhost", "tripod.local"):
            assert not verifies(lab, number, host), (number, host)
    lab.tripod("config", "set", "apiserver.kubelet-certificate-authority=/var/lib/tripod/pki/ca.crt")
    check_logs_and_exec(lab)


def test_image_peers_follow_a_renewal(t) -> None:
    lab = t.cluster
    for board in ("board-1", "board-2"):  # the signer first
        lab.tripod("config", "set", "--board", board, "node.certificate-lifetime=15s")
    wait_verified(lab, 1, 2)
    first = {number: shown(lab, number) for number in (1, 2)}

    def is_renewed(number: int) -> bool:
        pin = lab.kubectl("get", "node", f"board-{number}", "-o=json").json()["metadata"]["annotations"]["tripod.dev/image-peer"]
        return first[number] not in pin and shown(lab, number) in pin
    lab.until("both publish a new certificate", lambda: all(map(is_renewed, first)))
    assert verifies(lab, 2, "board-2") and not verifies(lab, 1, "kubernetes")
    lab.kubectl("create", "-f-", stdin=json.dumps(pod_lab.pod("copy", "sleep 9999", nodeName="board-1")))
    lab.until("the member has copied the worker's image", lambda: lab.kubectl("exec", "copy", "--", "true"))
    lab.tripod("config", "set", "node.certificate-lifetime-")


def test_a_worker_verifies_by_its_address_while_the_api_is_down(t) -> None:
    lab = t.cluster
    lab.tripod("backup", lab.folder / "lab.backup")
    lab.cut_power(1, 2)
    lab.power_on(2)
    lab.until("the worker verifies", lambda: verifies(lab, 2, lab.address(2)))
    assert not verifies(lab, 2, "board-2")
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("restore", lab.folder / "lab.backup", "--dir", lab.home, "--yes")
    wait_verified(lab, 1, 2)


def test_both_follow_a_rotation_of_the_ca(t) -> None:
    lab = t.cluster
    old = ca_of_pods(lab).read_text()
    lab.tripod("certs", "rotate", "--yes")
    wait_verified(lab, 1, 2)
    lab.tripod("certs", "rotate", "--finish", "--yes")
    lab.until("pods trust only the new CA", lambda: old not in ca_of_pods(lab).read_text())
    wait_verified(lab, 1, 2)
    check_logs_and_exec(lab)


def test_both_follow_a_move(t) -> None:
    lab = t.cluster
    old = lab.address(2)
    lab.change_subnet("10.78.0")
    lab.wait_problem("tripod move")
    lab.tripod("move", "--address", f"{lab.address(1)}/24", "--virtual-ip", f"{lab.subnet}.10", "--yes")
    wait_verified(lab, 1, 2)
    assert not verifies(lab, 2, old)


def test_a_clock_that_was_years_ahead_does_no_lasting_harm(t) -> None:
    lab = t.cluster
    if wall_clock.why_not():
        raise Skip(wall_clock.why_not())
    pids = {pid for file in lab.group_files("**/cgroup.procs", lab.boards[0]) for pid in file.read_text().split()}
    [server] = [int(pid) for pid in pids if Path(f"/proc/{pid}/cmdline").read_text().split("\0")[1:2] == ["run"]]
    wall_clock.shift(server, 4 * 365 * 86400)
    lab.until("it shows a certificate of the future", lambda: not verifies(lab, 1, "board-1"))
    wall_clock.shift(server, 0)
    lab.until("it verifies again", lambda: verifies(lab, 1, "board-1") and not verifies(lab, 1, "kubernetes"))
