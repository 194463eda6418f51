"""The failover drill of tools/cluster and tools/qemu: each board loses its power in turn, while a client writes."""

import contextlib
import functools
import http.client
import itertools
import json
import secrets
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tripod_cluster import BALANCER_PORT, ClusterError, wait_for

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
ELECTED = {"CONTROLLER MANAGER": "kube-controller-manager", "SCHEDULER": "kube-scheduler"}
COLUMNS = ("KILLED", "6443", "ETCD LEADER", *ELECTED, "WRITES", "REPLICAS")
WIDTHS = (9, 8, 13, 20, 11, 12, 0)
FIRST_REPLICAS = 3


@dataclass(frozen=True)
class Limits:
    """In seconds."""
    request: float = 1
    failover: float = 45
    start: float = 30


class Client:
    """Talks to the cluster's address on 6443, as kubectl does."""

    def __init__(self, cluster: Any, timeout: float) -> None:
        self.address, self.tls, self.timeout = cluster.api_address, cluster.tls(), timeout
        self.connection: http.client.HTTPSConnection | None = None

    def request(self, method: str, path: str, body: object = None) -> Any:
        """Raises OSError or ClusterError unless it succeeds."""
        self.connection = self.connection or http.client.HTTPSConnection(self.address, BALANCER_PORT, timeout=self.timeout, context=self.tls)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            self.connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": kind})
            answer = self.connection.getresponse()
            text = answer.read()
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise ClusterError(f"{method} {path}: {error}") from None
        if answer.status // 100 != 2:
            self.close()
            raise ClusterError(f"{method} {path}: {answer.status} {text.decode(errors='replace')[:200]}")
        return json.loads(text)

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None


class Writer(threading.Thread):
    """Creates a ConfigMap ten times a second."""

    def __init__(self, client: Client, path: str) -> None:
        super().__init__(daemon=True)
        self.client, self.path, self.stopped = client, path, threading.Event()
        self.acknowledged: list[tuple[str, float, float]] = []  # name, sent, answered

    def run(self) -> None:
        for number in itertools.count():
            name, sent = f"write-{number}", time.monotonic()
            with contextlib.suppress(ClusterError):
                self.client.request("POST", self.path, {"metadata": {"name": name}})
                self.acknowledged.append((name, sent, time.monotonic()))
            if self.stopped.wait(0.1):
                return

    def first_answer_after(self, moment: float) -> float | None:
        return next((answered for _, sent, answered in list(self.acknowledged) if sent >= moment), None)


def print_row(*cells: str) -> None:
    print("".join(f"{cell:{width or ''}}" for cell, width in zip(cells, WIDTHS)), flush=True)


class Drill:
    """`cluster` is a Cluster or an EmulatedCluster. `cut_power` and `power_on` take one of its boards."""

    def __init__(self, cluster: Any, cut_power: Callable[[Any], None], power_on: Callable[[Any], None], limits: Limits) -> None:
        self.cluster, self.cut_power, self.power_on, self.limits = cluster, cut_power, power_on, limits
        self.client = Client(cluster, 2 * limits.request)
        self.namespace = f"drill-{secrets.token_hex(3)}"
        self.objects = f"/api/v1/namespaces/{self.namespace}"
        self.deployments = f"/apis/apps/v1/namespaces/{self.namespace}/deployments"
        self.writer = Writer(Client(cluster, limits.request), f"{self.objects}/configmaps")
        self.replicas = FIRST_REPLICAS

    def until(self, what: str, condition: Callable[[], Any]) -> Any:
        return wait_for(what, condition, self.limits.failover, 0.1)

    def holder_of(self, lease: str) -> str:
        """The name of a board."""
        return str(self.client.request("GET", f"{LEASES}/{lease}")["spec"].get("holderIdentity") or "").partition("_")[0]

    def etcd_leader(self, without: Any = None) -> Any:
        return next((member for member in self.cluster.members if member is not without and member.leads_etcd()), None)

    def begin(self) -> None:
        self.client.request("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        labels = {"app": "drill"}
        # The pods need only be scheduled, so no node fetches an image for them.
        container = {"name": "drill", "image": "drill", "imagePullPolicy": "Never"}
        self.client.request("POST", self.deployments, {"metadata": {"name": "drill"}, "spec": {
            "replicas": self.replicas, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container], "terminationGracePeriodSeconds": 0}}}})
        self.writer.start()
        self.check_replicas()

    def check_replicas(self) -> str:
        """The controller manager must have made each pod once, and the scheduler must have decided on it."""
        def count() -> bool:
            pods = [pod for pod in self.client.request("GET", f"{self.objects}/pods")["items"] if "deletionTimestamp" not in pod["metadata"]]
            if len(pods) > self.replicas:
                raise RuntimeError(f"the Deployment has {len(pods)} pods, and should have {self.replicas}")
            decided = [pod for pod in pods if any(each["type"] == "PodScheduled" for each in pod["status"].get("conditions", []))]
            if len(decided) < self.replicas:
                raise ClusterError(f"{len(pods)} exist, and the scheduler has seen {len(decided)}")
            return True
        self.until(f"the Deployment has {self.replicas} pods", count)
        return f"{self.replicas} of {self.replicas}"

    def check_writes(self) -> str:
        expected = {name for name, _, _ in list(self.writer.acknowledged)}
        listed = self.until("the writes are listed", lambda: self.client.request("GET", self.writer.path))
        if lost := sorted(expected - {each["metadata"]["name"] for each in listed["items"]}):
            raise ClusterError(f"{len(lost)} of {len(expected)} acknowledged writes are lost, such as the ConfigMap {lost[0]}")
        return f"{len(expected)} of {len(expected)}"

    def time_moves(self, victim: Any, held: set[str]) -> dict[str, str]:
        """Cuts the power, and returns for each column how long it took to move."""
        self.cut_power(victim)
        began = time.monotonic()

        def at(has_moved: Callable[[], Any]) -> Callable[[], float | None]:
            return lambda: time.monotonic() if has_moved() else None

        def lease_moved(lease: str) -> Callable[[], bool]:
            return lambda: self.holder_of(lease) not in ("", victim.name)

        pending = {"6443": lambda: self.writer.first_answer_after(began), "ETCD LEADER": at(lambda: self.etcd_leader(without=victim)),
                   **{column: at(lease_moved(lease)) for column, lease in ELECTED.items()}}
        cells = {column: "stayed" for column in pending if column not in held}
        while waiting := [column for column in pending if column not in cells]:
            if time.monotonic() - began > self.limits.failover:
                raise ClusterError(f"{' and '.join(waiting).lower()} did not move from {victim.name} within {self.limits.failover:.0f} s")
            # The leases are read through 6443, and would only delay the other two.
            for column in [each for each in waiting if each not in ELECTED] or waiting:
                with contextlib.suppress(ClusterError):
                    if moved := pending[column]():
                        cells[column] = f"{moved - began:.1f} s"
            time.sleep(0.05)
        return cells

    def kill(self, victim: Any) -> None:
        held = {"6443"} | {column for column, lease in ELECTED.items()
                           if self.until(f"{lease} has a leader", functools.partial(self.holder_of, lease)) == victim.name}
        if self.until("etcd has a leader", self.etcd_leader) is victim:
            held.add("ETCD LEADER")
        try:
            cells = self.time_moves(victim, held)
            self.replicas += 1
            self.until("the Deployment is scaled", lambda: self.client.request(
                "PATCH", f"{self.deployments}/drill", {"spec": {"replicas": self.replicas}}))
            replicas = self.check_replicas()
            print_row(victim.name, *(cells[column] for column in COLUMNS[1:5]), self.check_writes(), replicas)
        finally:
            self.power_on(victim)
        wait_for(f"{victim.name} is ready again", victim.ready, self.limits.start, 0.2)

    def run(self) -> None:
        machines = [*self.cluster.boards, *self.cluster.stores]
        if len(self.cluster.members) < 3 or len(self.cluster.boards) < 2:
            raise ClusterError("a failover needs three members of etcd and two API servers")
        if down := [each.name for each in machines if not each.pid() or not each.ready()]:
            raise ClusterError(f"the drill needs all boards, but these are not ready: {', '.join(down)}")
        print(f"Each board loses its power in turn, while a client writes through {self.cluster.api_address}:{BALANCER_PORT}.\n"
              "The times count from the power cut; that of 6443 ends with the next acknowledged write.\n")
        try:
            self.begin()
            print_row(*COLUMNS)
            for victim in machines:
                self.kill(victim)
            self.writer.stopped.set()
            self.writer.join()
            print(f"\nPassed: {self.check_writes()} acknowledged writes and exactly {self.check_replicas()} replicas are there.")
        finally:
            self.writer.stopped.set()
            with contextlib.suppress(ClusterError):
                wait_for("the namespace is deleted", lambda: self.client.request("DELETE", self.objects), 10 * self.limits.request)
