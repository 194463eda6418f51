"""What Kubernetes' newer conformance suites ask of workloads and of the scheduler, on hollow nodes: scales, revisions, slices
of endpoints, debuggers, and who gets a place when there are too few."""

import json

NODES = 3
SEATS = "example.com/seats"  # a resource of which each node has ten


def pod(name, seats=None, **spec):
    container = {"name": "c", "image": "app:1"}
    if seats:
        container["resources"] = {"limits": {SEATS: str(seats)}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}}, "spec": {"containers": [container], **spec}}


def workload(name, replicas=1):
    labels = {"app": name}
    return {"metadata": {"name": name, "labels": labels}, "spec": {
        "replicas": replicas, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod("c")["spec"]}}}


def is_ready(api, one):
    conditions = api.must("GET", one)["status"].get("conditions", [])
    return any(each["type"] == "Ready" and each["status"] == "True" for each in conditions)


def test_scales(t):
    api, namespace = t.api(), t.namespace()
    ones = {}
    for plural in ("deployments", "replicasets", "statefulsets", "replicationcontrollers"):
        root = "/api/v1" if plural == "replicationcontrollers" else "/apis/apps/v1"
        item = workload(plural)
        if root == "/api/v1":
            item["spec"]["selector"] = item["spec"]["selector"]["matchLabels"]
        api.must("POST", f"{root}/namespaces/{namespace}/{plural}", item)
        one = ones[plural] = f"{root}/namespaces/{namespace}/{plural}/{plural}"
        scale = api.must("GET", f"{one}/scale")
        assert (scale["kind"], scale["spec"]["replicas"]) == ("Scale", 1), scale
        assert api.must("PUT", f"{one}/scale", scale | {"metadata": {"name": plural}, "spec": {"replicas": 2}})["spec"]["replicas"] == 2
        assert api.must("PATCH", f"{one}/scale", {"spec": {"replicas": 3}})["spec"]["replicas"] == 3
        assert api.must("GET", one)["spec"]["replicas"] == 3
    for plural, one in ones.items():
        t.eventually(f"three pods of {plural}", lambda one=one: api.must("GET", one)["status"].get("readyReplicas") == 3)
        assert api.must("GET", f"{one}/scale")["status"] == {"replicas": 3, "selector": f"app={plural}"}


def test_revisions_of_a_daemon_set(t):
    """Whoever makes, marks and removes some does not confuse their numbers."""
    api, namespace = t.api(), t.namespace()
    root = f"/apis/apps/v1/namespaces/{namespace}"
    daemons = workload("agent")
    del daemons["spec"]["replicas"]
    owner = api.must("POST", f"{root}/daemonsets", daemons)

    def revisions(count, selector="app%3Dagent"):
        return t.eventually(f"{count} revisions", lambda: len(found := api.must(
            "GET", f"{root}/controllerrevisions?labelSelector={selector}")["items"]) == count and found)
    first, = revisions(1)
    t.eventually("a pod on each node", lambda: api.must("GET", f"{root}/daemonsets/agent")["status"].get("numberReady") == NODES)
    name = first["metadata"]["name"]
    assert api.must("PATCH", f"{root}/controllerrevisions/{name}", {"metadata": {"labels": {"mark": "one"}}})["metadata"]["labels"]["mark"] == "one"
    api.must("POST", f"{root}/controllerrevisions", {
        "metadata": {"name": "agent-made", "labels": {"app": "agent", "controller-revision-hash": "made", "mark": "two"}, "ownerReferences": [
            {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "agent", "uid": owner["metadata"]["uid"], "controller": True}]},
        "data": first["data"], "revision": first["revision"] + 1})
    revisions(2)
    api.must("DELETE", f"{root}/controllerrevisions/{name}")
    assert revisions(1)[0]["metadata"]["name"] == "agent-made"
    api.must("PATCH", f"{root}/daemonsets/agent", {"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 1}}}})
    revisions(2)
    api.must("DELETE", f"{root}/controllerrevisions?labelSelector=mark%3Dtwo")
    last, = revisions(1)
    assert last["revision"] == 3, last
    api.must("DELETE", f"{root}/controllerrevisions/{last['metadata']['name']}")
    assert revisions(1)[0]["data"] == last["data"]


def test_services_have_slices(t):
    """Of their pods, of none, and of endpoints that somebody else keeps."""
    api, namespace = t.api(), t.namespace()
    inside = f"/api/v1/namespaces/{namespace}"
    web = pod("web")
    web["spec"]["containers"][0]["ports"] = [{"name": "http", "containerPort": 3000}, {"name": "other", "containerPort": 3001}]
    for name in ("one", "two"):
        api.must("POST", f"{inside}/pods", web | {"metadata": {"name": name, "labels": {"app": "web"}}})
    ports = [{"name": "a", "port": 80, "targetPort": "http"}, {"name": "b", "port": 81, "targetPort": 3001}]
    for name in ("web", "nobody"):
        api.must("POST", f"{inside}/services", {"metadata": {"name": name}, "spec": {"selector": {"app": name}, "ports": ports}})

    def slices(name):
        return api.must("GET", f"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices?"
                               f"labelSelector=kubernetes.io/service-name%3D{name}")["items"]

    def addresses(name):
        return sorted(address for one in slices(name) for each in one["endpoints"] or [] for address in each["addresses"])
    t.eventually("both pods are there", lambda: len(addresses("web")) == 2)
    one, = slices("web")
    assert {(port["name"], port["port"]) for port in one["ports"]} == {("a", 3000), ("b", 3001)}, one
    assert {each["targetRef"]["name"] for each in one["endpoints"]} == {"one", "two"}, one

    def endpoints():
        return [sorted(each["ip"] for each in part["addresses"]) for part in api.must("GET", f"{inside}/endpoints/web").get("subsets", [])]
    t.eventually("endpoints say the same", lambda: endpoints() == [addresses("web")])
    t.eventually("a service without pods has an empty slice", lambda: len(slices("nobody")) == 1 and not addresses("nobody"))
    api.must("DELETE", f"{inside}/services/web")
    t.eventually("both go with the service", lambda: not slices("web") and api.get(f"{inside}/endpoints/web")[0] == 404)

    api.must("POST", f"{inside}/services", {"metadata": {"name": "own"}, "spec": {"ports": [{"name": "a", "port": 80}]}})
    own = {"metadata": {"name": "own"}, "subsets": [{"addresses": [{"ip": "10.1.2.3"}], "ports": [{"name": "a", "port": 80}]}]}
    api.must("POST", f"{inside}/endpoints", own)
    t.eventually("they are mirrored", lambda: addresses("own") == ["10.1.2.3"])
    api.must("PUT", f"{inside}/endpoints/own", json.loads(json.dumps(own).replace("10.1.2.3", "10.2.3.4")))
    t.eventually("and follow", lambda: addresses("own") == ["10.2.3.4"])
    api.must("DELETE", f"{inside}/endpoints/own")
    t.eventually("and go", lambda: not slices("own"))


def test_debuggers_in_a_pod(t):
    api, pods = t.api(), f"/api/v1/namespaces/{t.namespace()}/pods"
    api.must("POST", pods, pod("web"))
    t.eventually("the pod is ready", lambda: is_ready(api, f"{pods}/web"))
    for names in (["first"], ["first", "second"]):
        change = {"spec": {"ephemeralContainers": [{"name": names[-1], "image": "busybox"}]}}
        made = api.must("PATCH", f"{pods}/web/ephemeralcontainers", change, "application/strategic-merge-patch+json")
        assert sorted(each["name"] for each in made["spec"]["ephemeralContainers"]) == names, made

        def running():
            statuses = api.must("GET", f"{pods}/web")["status"].get("ephemeralContainerStatuses", [])
            return sorted(each["name"] for each in statuses if "running" in each["state"])
        t.eventually("they run", lambda running=running, names=names: running() == names)


# Places


def seats(t):
    """The nodes, each with ten seats."""
    api = t.api()
    names = [node["metadata"]["name"] for node in api.must("GET", "/api/v1/nodes")["items"]]
    for name in names:
        api.must("PATCH", f"/api/v1/nodes/{name}/status", {"status": {"capacity": {SEATS: "10"}, "allocatable": {SEATS: "10"}}})
    return names


def classes(t, namespace):
    """Names of three priorities, the lowest first."""
    for value, name in enumerate(("low", "medium", "high"), 1):
        made = t.api().must("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": f"{namespace}-{name}"}, "value": value})
        t.cleanups.callback(t.kubectl, "delete", "priorityclass", made["metadata"]["name"], check=False)
        yield made["metadata"]["name"]


def on(*nodes):
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": list(nodes)}]}
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}


def test_the_least_important_makes_room(t):
    """And learns why."""
    api, namespace, nodes = t.api(), t.namespace(), seats(t)
    low, medium, high = classes(t, namespace)
    pods = f"/api/v1/namespaces/{namespace}/pods"
    for node, priority in zip(nodes, (medium, low, medium)):
        item = pod(node, 9, priorityClassName=priority, affinity=on(node))
        item["metadata"]["finalizers"] = ["example.com/seen"]  # so that its end can be read
        api.must("POST", pods, item)
        t.cleanups.callback(api.request, "PATCH", f"{pods}/{node}", {"metadata": {"finalizers": None}}, "application/merge-patch+json")
    t.eventually("all seats are taken", lambda: all(is_ready(api, f"{pods}/{node}") for node in nodes))
    api.must("POST", pods, pod("late", 9, priorityClassName=high))
    t.eventually("the important pod runs", lambda: is_ready(api, f"{pods}/late"))
    left = {node: api.must("GET", f"{pods}/{node}") for node in nodes}
    assert [node for node in nodes if "deletionTimestamp" in left[node]["metadata"]] == [nodes[1]], left
    assert api.must("GET", f"{pods}/late")["spec"]["nodeName"] == nodes[1]
    told = next(each for each in left[nodes[1]]["status"]["conditions"] if each["type"] == "DisruptionTarget")
    assert (told["status"], told["reason"]) == ("True", "PreemptionByScheduler"), told
    assert told["message"] == "default-scheduler: preempting to accommodate a higher priority pod", told


def test_as_many_make_room_as_the_spread_wants(t):
    """Of three pods beside one, two have to go before a fifth keeps the difference at one."""
    api, namespace, nodes = t.api(), t.namespace(), seats(t)[:2]
    low, medium, high = classes(t, namespace)
    pods = f"/api/v1/namespaces/{namespace}/pods"

    def create(name, count, priority, **spec):
        item = pod(name, count, priorityClassName=priority, affinity=on(*nodes), **spec)
        item["metadata"]["labels"]["spread"] = "yes"
        api.must("POST", pods, item)
        t.eventually(f"{name} runs", lambda: is_ready(api, f"{pods}/{name}"))
    create("high", 9, high)
    for n in range(3):
        create(f"low-{n}", 3, low)
    create("medium", 3, medium, topologySpreadConstraints=[{
        "maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"spread": "yes"}}}])

    def left():
        return [item["metadata"]["name"].partition("-")[0] for item in api.must("GET", pods)["items"]]
    t.eventually("three are left", lambda: left() == ["high", "low", "medium"])


def test_a_pod_waits_for_its_gates(t):
    api, pods = t.api(), f"/api/v1/namespaces/{t.namespace()}/pods"
    gates = [{"name": "example.com/one"}, {"name": "example.com/two"}]
    api.must("POST", pods, pod("web", schedulingGates=gates))
    api.must("POST", pods, pod("free"))
    for left in (gates, gates[1:]):
        api.must("PATCH", f"{pods}/web", {"spec": {"schedulingGates": left}})
        t.eventually("others pass", lambda: is_ready(api, f"{pods}/free"))
        held = api.must("GET", f"{pods}/web")
        assert "nodeName" not in held["spec"] and held["status"]["conditions"][0]["reason"] == "SchedulingGated", held
    api.must("PATCH", f"{pods}/web", {"spec": {"schedulingGates": None}})
    t.eventually("the pod runs", lambda: is_ready(api, f"{pods}/web"))


def test_runtime_classes_choose_nodes(t):
    """What they cost beside the containers counts, too."""
    api, namespace, nodes = t.api(), t.namespace(), seats(t)
    pods, known = f"/api/v1/namespaces/{namespace}/pods", "/apis/node.k8s.io/v1/runtimeclasses"
    api.must("POST", known, {"metadata": {"name": namespace}, "handler": "vm", "overhead": {"podFixed": {"cpu": "3"}},
                             "scheduling": {"nodeSelector": {"kubernetes.io/hostname": nodes[2]}}})
    t.cleanups.callback(api.request, "DELETE", f"{known}/{namespace}")
    api.must("POST", known, {"metadata": {"name": f"{namespace}-free"}, "handler": "vm"})
    t.cleanups.callback(api.request, "DELETE", f"{known}/{namespace}-free")
    for name, runtime, overhead in (("first", namespace, {"cpu": "3"}), ("free", f"{namespace}-free", None)):
        made = t.eventually("the class is known", lambda name=name, runtime=runtime: api.must(
            "POST", pods, pod(name, runtimeClassName=runtime)))
        assert made["spec"].get("overhead") == overhead, made
        t.eventually("the pod runs", lambda name=name: is_ready(api, f"{pods}/{name}"))
    assert api.must("GET", f"{pods}/first")["spec"]["nodeName"] == nodes[2]
    api.must("POST", pods, pod("second", runtimeClassName=namespace))

    def why():
        return " ".join(each.get("message", "") for each in api.must("GET", f"{pods}/second")["status"].get("conditions", []))
    t.eventually("there is no room for a second one", lambda: "1 Insufficient cpu" in why())
    api.must("DELETE", f"{known}/{namespace}")
    refusal = f'pod rejected: RuntimeClass "{namespace}" not found'
    t.eventually("the class is forgotten", lambda: api.refused(403, refusal, "POST", f"{pods}?dryRun=All", pod("late", runtimeClassName=namespace)))
