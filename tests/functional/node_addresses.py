"""The addresses in a Node's status."""

from pod_features import PATIENCE as TIMEOUT, restart_server
from pod_lab import Boards

PLACE = Boards(1)
OVERRIDES = {("kubelet", "node-ip"): "127.0.0.11, ::1"}


def test_a_node_keeps_an_address_of_each_family_and_one_that_somebody_added(t):
    path = f"/api/v1/nodes/{t.cluster.board(1).name}"
    own, external = t.get(path)["status"]["addresses"], {"type": "ExternalIP", "address": "192.0.2.7"}
    assert [each["address"] for each in own if each["type"] == "InternalIP"] == ["127.0.0.11", "::1"], own
    # Release 0.4.0 wrote the second address twice.
    t.api().must("PATCH", f"{path}/status", {"status": {"addresses": [own[1], *own[1:], external]}})
    restart_server(t)
    t.eventually("the node has reported", lambda: t.get(path)["status"]["addresses"] == [*own, external], TIMEOUT)
