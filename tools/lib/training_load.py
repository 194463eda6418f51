"""What an instrumented tripod runs for its profile. The compiler makes all other code small instead of fast, so each frequent kind of
work belongs here. Amounts are counted and not timed, so that an emulated architecture gets the same mix. It needs no root."""

import contextlib
import http.client
import json
import random
import subprocess
from pathlib import Path
from typing import Any

import project
import tripod_cluster
from bench_members import run_generator
from tripod_cluster import API_PORT, BALANCER_PORT, CLIENT_PORT, ClusterError, program, wait_for

project.use_fixtures()

import homelab_workload as workload  # noqa: E402

CLIENTS = ("api-load", "etcd-load", "hollow-node")
TIMEOUT = 300
JSON, PROTOBUF, APPLY = "application/json", "application/vnd.kubernetes.protobuf", "application/apply-patch+yaml"
TABLE, METADATA = (f"{JSON};as={kind};v=v1;g=meta.k8s.io" for kind in ("Table", "PartialObjectMetadataList"))
PODS, ROUNDS = 300, 5
API_LOADS = {"create": PODS, "get": 2000, "patch": 2 * PODS, "select": 100, "list": 20, "delete": PODS}
ETCD_LOADS = {"put": 2000, "get": 2000, "mix": 200, "watch": 100, "lease": 1000}
# An emulated board must not lose an election to its own slowness.
OVERRIDES = {("etcd", "heartbeat-interval"): "500", ("etcd", "election-timeout"): "5000"}


class InstrumentedCluster(tripod_cluster.Cluster):
    def __init__(self, preset: str, emulator: list[str], folder: Path) -> None:
        prefix = tripod_cluster.free_subnet()
        super().__init__(folder / "cluster", [f"{prefix}{number}" for number in (11, 12, 13)], preset, OVERRIDES)
        self.preset = "release"  # of the hollow nodes
        self.tool_launcher = ["env", f"LLVM_PROFILE_FILE={folder}/tool.profraw", *emulator]
        self.profiles = [folder / f"{board.name}.profraw" for board in self.boards]
        for board, profile in zip(self.boards, self.profiles):
            board.launcher = ["env", f"LLVM_PROFILE_FILE={profile}", *emulator]

    def run_tool(self, *arguments: object) -> str:
        command = [*self.tool_launcher, str(self.binary), *map(str, arguments)]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


class Client(http.client.HTTPSConnection):
    def __init__(self, cluster: tripod_cluster.Cluster) -> None:
        super().__init__(cluster.api_address, BALANCER_PORT, timeout=TIMEOUT, context=cluster.tls())

    def call(self, method: str, path: str, body: object = None, content_type: str = JSON, accept: str = JSON) -> bytes:
        """An update may conflict with a controller's."""
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        self.request(method, path, data, {"Content-Type": content_type, "Accept": accept})
        response = self.getresponse()
        content = response.read()
        if response.status >= 300 and (method, response.status) != ("PUT", 409):
            raise ClusterError(f"{method} {path}: {response.status} {content[:500]!r}")
        return content

    def items(self, path: str) -> Any:
        return json.loads(self.call("GET", path))["items"]


def update(client: Client, path: str, body: workload.Object, is_custom: bool) -> None:
    """In the ways of Helm, kubectl and operators."""
    stored = json.loads(client.call("GET", path))
    for number in range(ROUNDS):
        metadata = {**body["metadata"], "annotations": {"applied": str(number)}}
        applied = {**body, "apiVersion": stored["apiVersion"], "kind": stored["kind"], "metadata": metadata}
        client.call("PATCH", f"{path}?fieldManager=training&force=true", applied, APPLY)
        client.call("PATCH", path, {"metadata": {"labels": {"patched": f"before-{number}"}}},
                    f"application/{'' if is_custom else 'strategic-'}merge-patch+json")
        encoding = JSON if is_custom or number % 2 else PROTOBUF
        changed = client.call("GET", path, accept=encoding).replace(b"before-", b"behind-")  # protobuf needs the same length
        client.call("PUT", path, changed, encoding, encoding)


def install_applications(client: Client) -> None:
    fields = [(f"field{number}", "A description of the field. " * (1 + number % 10)) for number in range(200)]
    root = workload.schema(random.Random(1), fields, 100_000) | {"x-kubernetes-preserve-unknown-fields": True}
    client.call("POST", workload.CRDS, {"metadata": {"name": "things.training.example"}, "spec": {
        "group": "training.example", "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": root}}]}})
    things = "/apis/training.example/v1/things"
    wait_for("the custom kind is served", lambda: client.call("GET", things), TIMEOUT)
    custom = [(things, {"apiVersion": "training.example/v1", "kind": "Thing", "metadata": {"name": f"thing-{number}"}, **instance_of(root, 3)})
              for number in range(10)]
    leases = [("/apis/coordination.k8s.io/v1/namespaces/default/leases",
               {"metadata": {"name": name}, "spec": {"holderIdentity": name, "leaseDurationSeconds": 15}}) for name in workload.PROJECTS]
    for path, body in [*workload.applications(), *custom, *leases]:
        client.call("POST", path, body)
        update(client, f"{path}/{body['metadata']['name']}", body, path == things)
    wait_for("the pods run", lambda: len(client.items("/api/v1/pods?fieldSelector=status.phase=Running")) == workload.PODS, TIMEOUT, 1)


def instance_of(schema: workload.Object, depth: int) -> workload.Object:
    """An object with the schema's plain strings, down to that depth."""
    return {name: instance_of(each, depth - 1) if "properties" in each else "text" for name, each in schema["properties"].items()
            if ("properties" in each and depth > 0) or (each.keys() == {"type", "description"} and each["type"] == "string")}


def read(client: Client) -> None:
    for _ in range(ROUNDS):
        for path in ("/api/v1/pods", "/api/v1/nodes", "/api/v1/events", "/apis/apps/v1/deployments"):
            for accept in (JSON, PROTOBUF, TABLE, METADATA):
                client.call("GET", f"{path}?limit=500", accept=accept)
        client.call("GET", "/metrics")
    client.call("GET", "/api/v1/pods?watch=1&timeoutSeconds=2", accept=PROTOBUF)


def generate_load(cluster: tripod_cluster.Cluster) -> None:
    def target(port: int, authority: str, user: str) -> list[str]:
        return [f"--endpoints={','.join(f'{address}:{port}' for address in cluster.addresses)}", f"--cacert={cluster.pki / authority}.crt",
                f"--cert={cluster.pki / user}.crt", f"--key={cluster.pki / user}.key", "--clients=10"]
    for shape in ("chart", "plain"):
        for load, count in API_LOADS.items():
            run_generator(load, [program("api-load"), load, f"--operations={count}", f"--pods={PODS}", f"--shape={shape}", "--watchers=5",
                                 *target(API_PORT, "ca", "admin")], lambda: None)
    for load, count in ETCD_LOADS.items():
        run_generator(load, [program("etcd-load"), load, f"--operations={count}", "--connections=3", "--keys=500",
                             *target(CLIENT_PORT, "etcd-ca", "etcd-client")], lambda: None)


def run(preset: str, emulator: list[str], folder: Path) -> list[Path]:
    """Returns the boards' raw profiles, which are in `folder`."""
    cluster = InstrumentedCluster(preset, emulator, folder)
    try:
        cluster.prepare()
        cluster.start()
        cluster.wait_ready(TIMEOUT)
        cluster.wait_balancer(TIMEOUT)
        cluster.start_nodes(3)
        with contextlib.closing(Client(cluster)) as client:
            install_applications(client)
            read(client)
            for name in workload.PROJECTS:
                client.call("DELETE", f"/api/v1/namespaces/{name}")
            wait_for("the pods are deleted", lambda: not client.items("/api/v1/pods"), TIMEOUT, 1)
        generate_load(cluster)
        for board, profile in zip(cluster.boards, cluster.profiles):
            if not board.stop(TIMEOUT) or not profile.exists() or profile.stat().st_size == 0:
                raise ClusterError(f"{board.name} wrote no profile; its log ends with\n{board.log_tail()}")
    except (RuntimeError, http.client.HTTPException) as error:
        raise ClusterError(f"the training load failed: {error}") from error
    finally:
        cluster.destroy()
    return cluster.profiles
