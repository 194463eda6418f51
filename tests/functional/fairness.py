"""Priority and fairness: one user asks for more than there is, and nobody else notices."""

import http.client
import json
import re
import time

import attackers
from harness import Api, tripod_cluster
from outside import Heartbeats
from siege import Client

ALONE = True
NODES = 3
VARIANTS = ["kubectl-sid"]
API = tripod_cluster.API_PORT
SECONDS = 10
ROOT = "/apis/flowcontrol.apiserver.k8s.io/v1"


def seat_of(t, path, certificate):
    """The names of the schema and the level that decided, by the answer's head."""
    connection = http.client.HTTPSConnection(t.cluster.board(1).address, API, timeout=10, context=t.cluster.tls(certificate))
    connection.request("GET", path)
    answer = connection.getresponse()
    answer.read()
    uids = answer.getheader("X-Kubernetes-PF-FlowSchema-UID"), answer.getheader("X-Kubernetes-PF-PriorityLevel-UID")
    connection.close()
    names = []
    for uid, plural in zip(uids, ("flowschemas", "prioritylevelconfigurations")):
        items = t.kubectl("get", plural, "-o", "json").json()["items"]
        names += [item["metadata"]["name"] for item in items if item["metadata"]["uid"] == uid]
    return names


def test_a_schema_of_ones_own(t):
    """A user gets a level of its own as soon as there is one."""
    robot = t.issue("robot", "/CN=robot")
    t.eventually("the defaults are there", lambda: seat_of(t, "/version", robot) == ["global-default", "global-default"])
    level = {"apiVersion": "flowcontrol.apiserver.k8s.io/v1", "kind": "PriorityLevelConfiguration", "metadata": {"name": "robots"},
             "spec": {"type": "Limited", "limited": {"nominalConcurrencyShares": 1, "limitResponse": {"type": "Reject"}}}}
    schema = {"apiVersion": "flowcontrol.apiserver.k8s.io/v1", "kind": "FlowSchema", "metadata": {"name": "robots"},
              "spec": {"priorityLevelConfiguration": {"name": "robots"}, "matchingPrecedence": 700,
                       "rules": [{"subjects": [{"kind": "User", "user": {"name": "robot"}}],
                                  "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}]}]}}
    t.cleanups.callback(t.kubectl, "delete", "flowschema,prioritylevelconfiguration", "robots", check=False)
    t.kubectl("create", "-f", t.write("schema.json", json.dumps(schema)))
    t.eventually("the schema lacks its level", lambda: t.kubectl("get", "flowschema", "robots").out.split()[-1] == "True")
    assert seat_of(t, "/version", robot) == ["global-default", "global-default"]
    t.kubectl("create", "-f", t.write("level.json", json.dumps(level)))
    t.eventually("the schema counts", lambda: seat_of(t, "/version", robot) == ["robots", "robots"])
    t.eventually("and says so", lambda: t.kubectl("get", "flowschema", "robots").out.split()[-1] == "False")


def ready_since(t):
    """By node: whether it is Ready, and since when."""
    nodes = t.kubectl("get", "nodes", "-o", "json").json()["items"]
    return {n["metadata"]["name"]: (c["status"], c["lastTransitionTime"]) for n in nodes if n["metadata"]["name"].startswith("hollow")
            for c in n["status"]["conditions"] if c["type"] == "Ready"}


def refusals(t):
    """How often the boards have said 429."""
    texts = [str(t.api(board.number).get("/metrics")[1]) for board in t.cluster.boards]
    return sum(int(n) for text in texts for n in re.findall(r'apiserver_request_total\{code="429"[^}]*} (\d+)', text))


def stand(t, clients, flood, *arguments):
    """Others are answered as before, and no node is lost. How fast depends on the machine, so that is printed."""
    nodes, refused, begun = ready_since(t), refusals(t), time.monotonic()
    assert [status for status, _ in nodes.values()] == ["True"] * NODES, nodes
    time.sleep(SECONDS)
    usual = [client.between(begun, time.monotonic())[0] for client in clients]
    with attackers.Attack(flood, *arguments) as attack:
        print(f"    {attack.wait()}")
        standing = time.monotonic()
        time.sleep(SECONDS)
        ended = time.monotonic()
    for client, before in zip(clients, usual):
        now, troubles = client.between(standing, ended)
        print(f"    {client.name}: p99 {1000 * before:.0f} -> {1000 * now:.0f} ms")
        assert not troubles, (client.name, troubles[:3])
    print(f"    the boards refused {refusals(t) - refused} requests")
    assert ready_since(t) == nodes, (nodes, ready_since(t))


def test_a_flood_of_one_user_is_his_own_trouble(t):
    board, namespace = t.cluster.board(2), t.namespace()
    admin = t.api(2)
    for i in range(200):
        status, answer = admin.request("POST", f"/api/v1/namespaces/{namespace}/configmaps",
                                       {"metadata": {"name": f"c{i}"}, "data": {"text": "x" * 2000}})
        assert status == 201, answer
    for user in ("greedy", "quiet"):
        t.kubectl("create", "rolebinding", user, "--clusterrole=edit", f"--user={user}", "-n", namespace)
    quiet = Api(t.cluster.tls(t.issue("quiet", "/CN=quiet")), board.address, API)
    heartbeats = Heartbeats(t, board.address)
    path = f"/api/v1/namespaces/{namespace}/configmaps"
    t.eventually("quiet may", lambda: quiet.get(f"{path}/c199")[0] == 200)

    def edit():
        status, answer = quiet.request("PATCH", f"{path}/c199", {"data": {"at": str(time.monotonic())}}, "application/merge-patch+json")
        return None if status == 200 else answer

    def beat():
        status = heartbeats.beat()
        return None if status == 200 else status
    clients = [Client("another user", edit), Client("a kubelet", beat)]
    for client in clients:
        client.start()
    greedy = t.issue("greedy", "/CN=greedy")
    stand(t, clients, attackers.flood_of_lists, board.address, API, greedy, path, 40)
    text = str(admin.get("/metrics")[1])
    waited = re.search(r'wait_duration_seconds_count{execute="true",flow_schema="global-default"[^}]*} (\d+)', text)
    assert waited and int(waited[1]) > 20, "the flood had its turns in global-default"
    stand(t, clients, attackers.flood_of_writes, t.cluster.boards[0].address, tripod_cluster.BALANCER_PORT, greedy, path, 40)
