"""Blank cards become two members and a witness of 256 MiB, under PostgreSQL on a replicated volume. Then a fourth one joins as a worker. The
tests build on each other."""

import dataclasses
import os
import re
import time
from unittest import mock

import image_command
import postgres
import volume_lab
from adopted_lab import AdoptedLab
from cluster_checks import cut_power
from harness import run

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1800
OPTIONS = dataclasses.replace(volume_lab.options(syncs=200), boards=("qemu-q35",) * 4, own_memory_mib={3: 256, 4: 512})
NODES = "/api/v1/nodes"


class WitnessLab(AdoptedLab):
    members = 2

    def run_in(self, pod, script):
        """Through a member, wherever the pod is."""
        return run([self.kubectl, "--kubeconfig", self.holders[0].kubeconfig, "--cache-dir", self.cluster.folder / "cache",
                    "exec", pod, "--", "sh", "-ec", script], timeout=volume_lab.TIMEOUT, check=False).out.strip()

    def form_cluster(self):
        return self.adopt(self.cluster.boards[:3], "--witness", self.fingerprint(self.cluster.board(3)))


def lab_of(t):
    return volume_lab.lab_of(t, WitnessLab, postgres=postgres.image)


def test_the_witness_votes_and_runs_no_pods(t):
    lab = lab_of(t)
    boards = lab.wait_healthy()
    assert [each["role"] for each in boards.values()] == ["member", "member", "witness"], boards
    assert boards["board-3"]["memory"]["totalBytes"] < 256 << 20
    assert [each["metadata"]["name"] for each in lab.request("GET", NODES)["items"]] == ["board-1", "board-2"]
    lab.client = postgres.start(lab)
    lab.client.check()


def test_each_of_the_three_is_cut_in_turn(t):
    lab = lab_of(t)
    primary, replica = lab.wait_state("data")
    # The database moves to the replica, and is then cut there.
    for board in (primary, replica, t.cluster.board(3)):
        assert board is t.cluster.board(3) or lab.client.wait_commits() is board
        lab.away.add(board)
        cut_power(t, [board])
        began = time.monotonic()
        assert lab.client.wait_commits() is not board
        print(f"         {board.name} is cut: commits go on after {time.monotonic() - began:.0f} s")
        lab.request("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"name": f"without-{board.name}"}})
        lab.client.check()
        lab.power_on(board)
        lab.wait_boards()
        lab.wait_state("data")
        lab.wait_healthy()
    lab.client.check()
    memory = lab.wait_healthy()["board-3"]["memory"]
    print(f"         all {len(lab.client.commits)} commits are kept; the witness has {memory['availableBytes'] >> 20} MiB available")


def web_pods(lab):
    pods = lab.request("GET", f"{volume_lab.PODS}?labelSelector=app%3Dweb")["items"]
    return {pod["spec"]["nodeName"]: pod for pod in pods if pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]}


def test_a_worker_joins_and_its_pods_are_reached(t):
    lab, worker = lab_of(t), t.cluster.board(4)
    added = lab.tripod("board", "add", "--with", lab.fingerprint(worker), "--address", worker.ip, "--yes", "-o=json").json()
    assert (added["name"], added["role"]) == ("board-4", "worker"), added
    prefers = {"weight": 100, "preference": {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [worker.name]}]}}
    spec = lab.pod_spec("hostname > /tmp/index.html; exec httpd -f -p 8080 -h /tmp", [],
                        affinity={"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [prefers]}})
    lab.until("the worker takes pods", lambda: not lab.request("GET", f"{NODES}/{worker.name}")["spec"].get("taints"))
    lab.request("POST", "/apis/apps/v1/namespaces/default/deployments", {"metadata": {"name": "web"}, "spec": {
        "selector": {"matchLabels": {"app": "web"}}, "template": {"metadata": {"labels": {"app": "web"}}, "spec": spec}}})
    lab.request("POST", "/api/v1/namespaces/default/services", {"metadata": {"name": "web"}, "spec": {
        "selector": {"app": "web"}, "ports": [{"port": 8080}]}})
    name = lab.until("the pod runs on the worker", lambda: web_pods(lab).get(worker.name))["metadata"]["name"]
    for asking in ("pg-0", name):
        assert lab.until(f"{asking} reaches the Service", lambda asking=asking: lab.run_in(asking, "wget -qO- -T5 web:8080")) == name


def test_all_four_are_updated(t):
    lab, update = lab_of(t), t.folder / "next.update"
    build = image_command.epoch_of_build() + 60
    with mock.patch.dict(os.environ, SOURCE_DATE_EPOCH=str(build)):
        image_command.write_update(image_command.collect("qemu-q35", pods=True), update, t.cluster.pki / "update.key")
    lab.tripod("update", update, timeout=1500)
    assert len(re.findall(rf"board-\d.*build {build}.*in slot b", lab.tripod("update", "status").out)) == 4
    lab.wait_boards()
    lab.client.check()


def test_the_pods_of_a_dead_worker_move(t):
    lab, worker = lab_of(t), t.cluster.board(4)
    lab.until("the worker may be fenced", lambda: lab.request("GET", f"{NODES}/{worker.name}")["metadata"]["annotations"]["tripod.dev/fencing"]
              == "active")
    lab.until("the pod runs on the worker", lambda: list(web_pods(lab)) == [worker.name])
    cut_power(t, [worker])
    began = time.monotonic()
    lab.until("the pod runs elsewhere", lambda: set(web_pods(lab)) - {worker.name})
    print(f"         the pod runs elsewhere after {time.monotonic() - began:.0f} s")
    assert lab.request("GET", f"{NODES}/{worker.name}")["metadata"]["annotations"]["tripod.dev/fencing"] == "fenced"
    assert "tripod board replace board-4" in lab.wait_problem("does not answer")["fix"]
    lab.power_on(worker)
    assert lab.wait_healthy()["board-4"]["state"] == "ready"
    lab.client.check()
    print(f"         all {len(lab.client.commits)} commits are kept")
