"""The default values of a Service's fields, each set explicitly and compared with another value. firmware/kube/schema/support cites them."""

from pod_lab import Boards, inside
from pod_network import Pods, answering, outcome, server, service, who

PLACE = Boards(2)


def test_each_default_differs_from_its_alternative(t):
    def ports(protocol: str) -> list[dict]:
        return [{"port": 80, "targetPort": 8080, "protocol": protocol}]
    specs = {"cluster": {"type": "NodePort", "internalTrafficPolicy": "Cluster", "externalTrafficPolicy": "Cluster", "sessionAffinity": "None"},
             "local": {"type": "NodePort", "internalTrafficPolicy": "Local", "externalTrafficPolicy": "Local"},
             "near": {"trafficDistribution": "PreferSameNode"}, "sticky": {"sessionAffinity": "ClientIP"},
             "udp": {"ports": ports("UDP")}, "tcp": {"type": "ClusterIP", "ports": ports("TCP")}}
    pods = Pods(t, server("a", 1), server("b", 2), *(service(name, **spec) for name, spec in specs.items()))
    stored = {name: pods.spec(name) for name in specs}
    address = {name: spec["clusterIP"] for name, spec in stored.items()}
    node_port = {name: spec["ports"][0].get("nodePort") for name, spec in stored.items()}
    for name, expected in (("cluster", {"a", "b"}), ("tcp", {"a", "b"}), ("local", {"a"}), ("near", {"a"})):
        pods.until(f"{name} leads to {expected}", "a", lambda: answering(address[name], 80) == expected)
    with inside(pods.network_of("a")):
        assert len(answering(address["sticky"], 80)) == 1
        assert outcome(address["udp"], 80) == "refused"
    assert node_port["tcp"] is None
    board, laptop = t.cluster.board(1).address, f"{t.cluster.lab.subnet}.1"
    assert {who(board, node_port["local"]) for _ in range(40)} == {("a", laptop)}
    names, clients = zip(*(who(board, node_port["cluster"]) for _ in range(40)))
    assert set(names) == {"a", "b"} and laptop not in clients, (names, clients)
