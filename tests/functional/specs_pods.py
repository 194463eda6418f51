"""Conformance specs of Kubernetes 1.36 that need real containers and came after 1.20. The image has only busybox, so the test runs the
gRPC, TCP and UDP servers itself, in the network namespace of a pod."""

import socket
import socketserver
import threading

import image_files
from harness import DEBIAN_PYTHON, Background
from pod_features import PATIENCE as TIMEOUT, logs
from pod_lab import IMAGE, REGISTRY_PORT, Boards, Registry, apply, busybox_image, fresh_namespace, inside, network_of, pod, status, wait_phase
from pod_network import Pods, on_board, service
from specs_recent import STRATEGIC, contains, replace

PLACE = Boards(3, peers=["python-grpc"])
IDLE = "trap exit TERM; sleep 1000 & wait"
# grpc.health.v1 with gRPC's own library. The answer is {status: SERVING}.
HEALTH_SERVER = r"""
import concurrent.futures, grpc
def check(request, context):
    print("checked", flush=True)
    return b"\x08\x01"
handler = grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": grpc.unary_unary_rpc_method_handler(check)})
server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [handler])
server.add_insecure_port("0.0.0.0:5001")
server.start()
print("listening", flush=True)
server.wait_for_termination()
"""


def test_boards_are_nodes_without_taints(t):
    api = t.api()
    t.eventually("every board takes pods", lambda: [
        bool(node["spec"].get("taints") or node["spec"].get("unschedulable")) for node in api.must("GET", "/api/v1/nodes")["items"]] == [False] * 3)


def test_what_a_container_sees_of_its_spec(t):
    name_space, board = fresh_namespace(t), t.cluster.board(1)
    t.kubectl("create", "configmap", "settings", "-n", name_space, "--from-literal=colour=blue")
    t.kubectl("create", "secret", "generic", "hidden", "-n", name_space, "--from-literal=word=sesame")
    data = image_files.Image([image_files.tar([image_files.entry("word", b"model\n")])], {})
    with on_board(t, 1):
        t.cleanups.enter_context(Registry(data))
    prefixes, ids, show_ids = ("", "p_", "1-", "$_-", "a b.", "~!@#"), {"runAsUser": 1001, "runAsGroup": 2002}, "echo $(id -u):$(id -g)"

    def from_source(source, name):  # without a shell, which drops variables with such names
        return {"container": {"command": ["env"], "envFrom": [{"prefix": prefix, source: {"name": name}} for prefix in prefixes]}}
    # name: (script, fields of the pod, lines that it prints)
    cases = {
        "config-map": ("", from_source("configMapRef", "settings"), [f"{prefix}colour=blue" for prefix in prefixes]),
        "secret": ("", from_source("secretRef", "hidden"), [f"{prefix}word=sesame" for prefix in prefixes]),
        "host-ips": ("echo $IPS", {"container": {"env": [{"name": "IPS", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIPs"}}}]}},
                     [board.address]),
        "pod-ids": (show_ids, {"securityContext": ids}, ["1001:2002"]),
        "container-ids": (show_ids, {"securityContext": {"runAsUser": 7, "runAsGroup": 8}, "container": {"securityContext": ids}}, ["1001:2002"]),
        "sysctl": ("cat /proc/sys/kernel/shm_rmid_forced", {"securityContext": {"sysctls": [{"name": "kernel.shm_rmid_forced", "value": "1"}]}},
                   ["1"]),
        "image-volume": ("cat /v/word", {"container": {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}, "volumes": [
            {"name": "v", "image": {"reference": f"127.0.0.1:{REGISTRY_PORT}/data:1", "pullPolicy": "Always"}}]}, ["model"]),
    }
    apply(t, name_space, *(pod(name, script, restartPolicy="Never", nodeName=board.name, **spec) for name, (script, spec, _) in cases.items()))
    for name, (_, _, lines) in cases.items():
        wait_phase(t, name_space, name, "Succeeded")
        printed = logs(t, name_space, name).splitlines()
        assert set(lines) <= set(printed), (name, printed)


def test_only_a_failing_grpc_probe_restarts_its_container(t):
    name_space = fresh_namespace(t)
    often = {"periodSeconds": 1, "timeoutSeconds": 30}
    apply(t, name_space, pod("p", "", [
        {"name": name, "image": IMAGE, "command": ["sh", "-c", IDLE], "livenessProbe": {"grpc": {"port": port}, "failureThreshold": 1, **often},
         "startupProbe": {"exec": {"command": ["test", "-e", "/dev/shm/go"]}, "failureThreshold": 200, **often}}
        for name, port in (("right", 5001), ("wrong", 5002))]))
    wait_phase(t, name_space, "p", "Running")
    with inside(network_of(t, name_space, "p")):
        server = t.cleanups.enter_context(Background([DEBIAN_PYTHON, "-c", HEALTH_SERVER]))
    server.wait_for_line("its port", lambda line: line == "listening", TIMEOUT)
    t.kubectl("exec", "p", "-c", "right", "-n", name_space, "--", "touch", "/dev/shm/go")

    def restarts():
        return {each["name"]: each["restartCount"] for each in status(t, name_space, "p")["containerStatuses"]}
    t.eventually("one is checked three times, the other restarted", lambda: server.lines.count("checked") >= 3 and restarts()["wrong"], TIMEOUT)
    assert restarts()["right"] == 0


def test_the_generation_of_a_pod_counts_changes_of_its_spec(t):
    api, name_space = t.api(), fresh_namespace(t)
    pods = f"/api/v1/namespaces/{name_space}/pods"
    one, item = f"{pods}/p", pod("p", IDLE, initContainers=[{"name": "init", "image": IMAGE, "command": ["true"]}])
    t.cluster.import_image(busybox_image(), "other:1")
    item["metadata"]["generation"] = 100
    assert api.must("POST", pods, item)["metadata"]["generation"] == 1
    wait_phase(t, name_space, "p", "Running")

    def wait_observed(generation):
        wanted = {"metadata": {"generation": generation}, "status": {"observedGeneration": generation}}
        t.eventually(f"generation {generation} is observed", lambda: contains(api.must("GET", one), wanted), TIMEOUT)
    for change, generation in (
            ({}, 1),
            ({"spec": {"tolerations": [{"key": "example.com/odd", "operator": "Exists"}]}}, 2),  # admission puts the default ones back
            ({"spec": {"activeDeadlineSeconds": 5000}}, 3),
            ({"spec": {"containers": [{"name": "main", "image": "other:1"}]}}, 4),
            ({"spec": {"initContainers": [{"name": "init", "image": "other:1"}]}}, 5),
            ({"metadata": {"annotations": {"a": "b"}}}, 5),
            ({"metadata": {"generation": 1}}, 5)):
        assert api.must("PATCH", one, change, STRATEGIC)["metadata"]["generation"] == generation, change
        wait_observed(generation)
    for generation in range(6, 501):
        api.must("PATCH", one, {"spec": {"activeDeadlineSeconds": 5000 - generation}})
    wait_observed(500)
    assert api.must("DELETE", f"{one}?gracePeriodSeconds=60")["metadata"]["generation"] == 501


def test_a_running_pod_takes_a_status_and_ephemeral_containers(t):
    pods, api = Pods(t, pod("p", IDLE)), t.api()
    one, told = f"/api/v1/namespaces/{pods.name_space}/pods/p", {"status": {"reason": "Story", "message": "told"}}
    assert contains(api.must("PATCH", f"{one}/status", told, STRATEGIC), told)
    first, second = ({"name": name, "image": IMAGE, "command": ["sh", "-c", f"echo {name}; {IDLE}"]} for name in ("first", "second"))

    def wait_running(*names):
        wanted = {"status": {"ephemeralContainerStatuses": [{"name": name, "state": {"running": {}}} for name in names]}}
        live = t.eventually(f"{names} run", lambda: contains(now := api.must("GET", one), wanted) and now, TIMEOUT)
        t.eventually("the new one has printed", lambda: logs(t, pods.name_space, "p", "-c", names[-1]) == f"{names[-1]}\n")
        assert len(live["spec"]["ephemeralContainers"]) == len(names), live
        return live["spec"]["ephemeralContainers"]
    api.must("PATCH", f"{one}/ephemeralcontainers", {"spec": {"ephemeralContainers": [first]}}, STRATEGIC)
    replace(t, api, f"{one}/ephemeralcontainers", {"spec": {"ephemeralContainers": [*wait_running("first"), second]}})
    wait_running("first", "second")


# Network


def serve(pods, name, protocol, port):
    """Answers "NAME:PORT" at that port of the pod."""
    server_type, handler_type = {"TCP": (socketserver.TCPServer, socketserver.StreamRequestHandler),
                                 "UDP": (socketserver.UDPServer, socketserver.DatagramRequestHandler)}[protocol]

    class Handler(handler_type):
        def handle(self):
            self.wfile.write(f"{name}:{port}".encode())
    with inside(pods.network_of(name)):
        server = pods.t.cleanups.enter_context(server_type(("", port), Handler))
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    pods.t.cleanups.callback(server.shutdown)


def ask(protocol, address, port):
    """The answer to a new connection, or None."""
    with socket.socket(type=socket.SOCK_STREAM if protocol == "TCP" else socket.SOCK_DGRAM) as client:
        client.settimeout(1)
        try:
            client.connect((address, port))
            if protocol == "UDP":
                client.send(b"?")
            return client.recv(64).decode()
        except OSError:
            return None


def test_a_service_has_one_port_for_two_protocols(t):
    def ports(protocols):
        return [{"name": each.lower(), "protocol": each, "port": 80, "targetPort": 8080} for each in protocols]
    both = ("TCP", "UDP")
    pods = Pods(t, pod("web", IDLE, nodeName="board-1"), pod("client", IDLE, nodeName="board-2"), service("web", ports=ports(both)))
    address = pods.spec("web")["clusterIP"]
    for protocol in both:
        serve(pods, "web", protocol, 8080)
    for exposed in (both, ["TCP"], ["UDP"]):
        t.api().must("PATCH", f"/api/v1/namespaces/{pods.name_space}/services/web", {"spec": {"ports": ports(exposed)}})
        wanted = ["web:8080" if each in exposed else None for each in both]
        pods.until(f"only {exposed} is answered", "client", lambda wanted=wanted: [ask(each, address, 80) for each in both] == wanted)


def test_a_service_without_a_selector_follows_its_slices(t):
    pods = Pods(t, *(pod(name, IDLE, nodeName=f"board-{n}") for n, name in enumerate(("a", "b", "client"), 1)))
    for name, port in (("a", 8080), ("a", 8081), ("b", 8081)):
        serve(pods, name, "TCP", port)
    for name, targets in (("one-address", {80: "a", 81: "a"}), ("two-addresses", {80: "a", 81: "b"})):
        slices = [{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
                   "metadata": {"name": f"{name}-{port}", "labels": {"kubernetes.io/service-name": name}},
                   "ports": [{"name": f"p{port}", "port": 8000 + port}],
                   "endpoints": [{"addresses": pods.ips(target)[:1], "conditions": {"ready": True}}]} for port, target in targets.items()]
        bare = service(name, ports=[{"name": f"p{port}", "port": port} for port in targets])
        del bare["spec"]["selector"]
        pods.add(bare, *slices)
        address = pods.spec(name)["clusterIP"]
        for port, target in targets.items():
            pods.until(f"{target} answers at {name}:{port}", "client", lambda: ask("TCP", address, port) == f"{target}:{8000 + port}")


def test_pods_share_a_host_port_by_address_and_protocol(t):
    board = t.cluster.board(2)
    bindings = {"a": ("TCP", "127.0.0.1"), "b": ("TCP", board.address), "c": ("UDP", board.address)}
    pods = Pods(t, *(pod(name, IDLE, nodeSelector={"kubernetes.io/hostname": board.name}, container={
        "ports": [{"containerPort": 8080, "hostPort": 8000, "protocol": protocol, "hostIP": address}]})
        for name, (protocol, address) in bindings.items()))
    for name, (protocol, address) in bindings.items():
        serve(pods, name, protocol, 8080)
        with on_board(t, 2):
            t.eventually(f"{name} answers", lambda: ask(protocol, address, 8000) == f"{name}:8080")
