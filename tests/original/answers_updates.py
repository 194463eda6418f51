"""Admission of updates and subresources, and all that a kubelet may ask for: the same requests at both servers.

Of a request that succeeds only the status, the warnings and the named fields are compared; `objects` compares whole objects."""

import re
import time

import same
from answers_admission import CLASSES, REQUESTS, SECURITY, claim, demands, make_namespace, pod, request_for

BOARDS = 1
OVERRIDES = same.ALONE

HOME = "/api/v1/namespaces/home"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
STRATEGIC = {"Content-Type": "application/strategic-merge-patch+json"}
NODE = {"Impersonate-User": "system:node:n1", "Impersonate-Group": "system:nodes"}
DRY = "?dryRun=All"
LABEL = {"metadata": {"labels": {"a": "b"}}}
# Go appends the difference between two of its structures.
GO_DIFFERENCE = re.compile(r"(and status\.conditions|Forbidden: pod updates may not change fields|spec is immutable after creation).*", re.DOTALL)


def ask(pair, method, path, body=None, headers=None, fields=()):
    """`body` may be a function of the side's index, for what has a uid of that server in it."""
    lines = []
    for index, side in enumerate(("ours", "real")):
        answer = pair.ask_one(side, method, path, body(index) if callable(body) else body, headers)
        shown = {"status": answer.status, "warnings": answer.headers.get("warning", [])}
        if answer.status >= 400:
            shown["message"] = GO_DIFFERENCE.sub(r"\1", answer.body["message"])
        lines.append([same.steady(line) for line in same.lines_of(shown)] +
                     [line for line in same.lines_of(answer.body) if any(re.search(field, line) for field in fields)])
    pair.compare(f"update: {method} {path} {str(body(0) if callable(body) else body)[:400]} {headers or ''}", *lines)


def make(pair, path, body):
    """The uids at both servers."""
    answers = pair.both("POST", path, body)
    assert [answer.status for answer in answers] == [201, 201], [answer.body for answer in answers]
    return [answer.body["metadata"]["uid"] for answer in answers]


def named(name, body):
    return {**body, "metadata": {**body.get("metadata", {}), "name": name}}


def grant(pair, name, user, *rules):
    make(pair, f"{RBAC}/clusterroles", {"metadata": {"name": name}, "rules": list(rules)})
    make(pair, f"{RBAC}/clusterrolebindings", {"metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": name},
                                               "subjects": [{"kind": "User", "name": user}]})


def let_caches_fill():
    time.sleep(1)  # the original learns by watches, and nothing tells when


def resized(**amounts):
    return {"spec": {"containers": [{"name": "c", **demands(amounts, amounts)}]}}


def debugged(**container):
    return {"spec": {"ephemeralContainers": [{"name": "d", "image": "i:1", **container}]}}


def ask_limits(pair):
    home = "/api/v1/namespaces/limits"
    make_namespace(pair, "limits")
    make(pair, f"{home}/pods", pod(**demands({"cpu": "2", "memory": "1Gi"}, {"cpu": "2", "memory": "1Gi"})))
    make(pair, f"{home}/pods", named("open", pod(**demands({"memory": "1Gi"}))))
    make(pair, f"{home}/persistentvolumeclaims", claim("2Gi"))
    make(pair, f"{home}/limitranges", {"metadata": {"name": "l"}, "spec": {"limits": [
        {"type": "Container", "max": {"cpu": "1"}}, {"type": "Pod", "max": {"memory": "2Gi"}},
        {"type": "PersistentVolumeClaim", "max": {"storage": "1Gi"}}]}})
    let_caches_fill()
    for part in ("", "/status", "/resize", "/ephemeralcontainers"):
        ask(pair, "PATCH", f"{home}/pods/a{part}{DRY}", LABEL)
    for name in ("a", "open"):
        for amounts in ({"cpu": "3"}, {"cpu": "1"}, {"cpu": "1", "memory": "3Gi"}):
            ask(pair, "PATCH", f"{home}/pods/{name}/resize{DRY}", resized(**amounts), STRATEGIC, [r"^spec.*\.resources\."])
    ask(pair, "POST", f"{home}/pods{DRY}", named("twins", pod({"containers": [
        {"name": name, "image": "i", **demands(None, {"cpu": "2", "memory": "1"})} for name in "cd"]})))
    path = f"{home}/persistentvolumeclaims/p"
    ask(pair, "PATCH", path, LABEL)
    ask(pair, "PATCH", f"{path}/status", {"status": {"phase": "Lost"}})
    ask(pair, "DELETE", path)
    ask(pair, "PATCH", path, {"metadata": {"finalizers": None}})


def ask_quotas(pair):
    home = "/api/v1/namespaces/quotas"
    make_namespace(pair, "quotas")
    for name in "ab":
        make(pair, f"{home}/pods", named(name, pod(**demands({"cpu": "1"}, {"cpu": "1"}))))
    make(pair, f"{home}/pods", named("open", pod(**demands({"memory": "1Mi"}))))
    make(pair, f"{home}/services", {"metadata": {"name": "s"}, "spec": {"ports": [{"port": 80}]}})
    make(pair, "/apis/storage.k8s.io/v1/storageclasses", {"metadata": {"name": "grows"}, "provisioner": "x/y", "allowVolumeExpansion": True})
    make(pair, f"{home}/persistentvolumeclaims", claim("1Gi", storageClassName="grows"))
    make(pair, f"{home}/persistentvolumeclaims", named("fixed", claim("1Gi")))
    ask(pair, "PATCH", f"{home}/persistentvolumeclaims/p{DRY}", {"spec": {"resources": {"requests": {"storage": "2Gi"}}}})
    for name in ("p", "fixed"):
        pair.both("PATCH", f"{home}/persistentvolumeclaims/{name}/status", {"status": {"phase": "Bound", "capacity": {"storage": "1Gi"}}})
    fast = {"scopeSelector": {"matchExpressions": [{"scopeName": "VolumeAttributesClass", "operator": "In", "values": ["fast"]}]}}
    for name, hard, used, scopes in (
            ("ending", {"pods": "1"}, {"pods": "0"}, {"scopes": ["Terminating"]}),
            ("fast", {"persistentvolumeclaims": "0"}, {"persistentvolumeclaims": "0"}, fast),
            ("all", {"requests.cpu": "3", "services.nodeports": "0", "requests.storage": "3Gi"},
             {"requests.cpu": "2", "services.nodeports": "0", "requests.storage": "2Gi"}, {})):
        make(pair, f"{home}/resourcequotas", {"metadata": {"name": name}, "spec": {"hard": hard, **scopes}})
        pair.both("PATCH", f"{home}/resourcequotas/{name}/status", {"status": {"hard": hard, "used": used}})
    let_caches_fill()
    for name, seconds in (("a", 100), ("a", 50), ("b", 100), ("open", 100)):
        ask(pair, "PATCH", f"{home}/pods/{name}", {"spec": {"activeDeadlineSeconds": seconds}})
    ask(pair, "PATCH", f"{home}/pods/open", LABEL)
    for name, amounts in (("b", {"cpu": "3"}), ("b", {"cpu": "2"}), ("b", {"cpu": "1"}), ("open", {"memory": "2Mi"})):
        ask(pair, "PATCH", f"{home}/pods/{name}/resize", resized(**amounts), STRATEGIC)
    ask(pair, "PATCH", f"{home}/services/s", {"spec": {"type": "NodePort"}})
    for name, storage in (("p", "3Gi"), ("p", "2Gi"), ("fixed", "2Gi")):
        ask(pair, "PATCH", f"{home}/persistentvolumeclaims/{name}", {"spec": {"resources": {"requests": {"storage": storage}}}})
    ask(pair, "PATCH", f"{home}/persistentvolumeclaims/p", {"spec": {"volumeAttributesClassName": "fast"}})
    ask(pair, "GET", f"{home}/resourcequotas", fields=[r"status\.used"])


def ask_accounts(pair):
    make(pair, f"{HOME}/serviceaccounts", {"metadata": {"name": "robot", "annotations": {"kubernetes.io/enforce-mountable-secrets": "1"}},
                                           "secrets": [{"name": "listed"}], "imagePullSecrets": [{"name": "z"}]})
    let_caches_fill()
    robot = {"serviceAccountName": "robot"}
    make(pair, f"{HOME}/pods", named("robot", pod(robot)))
    for secret in ("listed", "other"):
        for use in ({"envFrom": [{"secretRef": {"name": secret}}]},
                    {"env": [{"name": "A", "valueFrom": {"secretKeyRef": {"name": secret, "key": "k"}}}]}):
            ask(pair, "POST", f"{HOME}/pods{DRY}", pod(robot, **use))
            ask(pair, "POST", f"{HOME}/pods{DRY}", pod({**robot, "initContainers": [{"name": "i", "image": "i", **use}]}))
            answers = pair.both("PATCH", f"{HOME}/pods/robot/ephemeralcontainers{DRY}", debugged(**use))
            # The original refuses with 500 here, and tripod with 403.
            pair.compare(f"ephemeral container with {use}", *([answer.body.get("message", "").split("forbidden: ")[-1]] for answer in answers))
    ask(pair, "POST", f"{HOME}/pods{DRY}", pod({**robot, "imagePullSecrets": [{"name": "z"}, {"name": "a"}]}))
    pair.both("DELETE", f"{HOME}/serviceaccounts/robot")
    let_caches_fill()
    ask(pair, "PATCH", f"{HOME}/pods/robot/ephemeralcontainers{DRY}", debugged())
    ask(pair, "PATCH", f"{HOME}/pods/robot{DRY}", LABEL)


def ask_pod_security(pair):
    space = "/api/v1/namespaces/secure"
    deployments = "/apis/apps/v1/namespaces/secure/deployments"
    make_namespace(pair, "secure")
    make(pair, f"{space}/pods", pod({"hostPID": True}, **demands({"cpu": "1"}, {"cpu": "1"})))
    make(pair, f"{space}/pods", named("plain", pod()))
    make(pair, deployments, {"metadata": {"name": "d"}, "spec": {"selector": {"matchLabels": {"a": "b"}},
                                                                 "template": {**pod({"hostPID": True}), **LABEL}}})
    ask(pair, "PATCH", f"{space}/status{DRY}", {"metadata": {"labels": {f"{SECURITY}enforce": "nope"}}})
    ask(pair, "PATCH", space, {"metadata": {"labels": {f"{SECURITY}enforce": "baseline"}}})
    let_caches_fill()
    for part, change in (("", LABEL), ("", {"spec": {"containers": [{"name": "c", "image": "j"}]}}),
                         ("", {"spec": {"activeDeadlineSeconds": 5}}), ("/status", {"status": {"phase": "Running"}}),
                         ("/resize", resized(cpu="2")), ("/ephemeralcontainers", debugged())):
        ask(pair, "PATCH", f"{space}/pods/a{part}{DRY}", change, STRATEGIC)
    ask(pair, "PATCH", f"{space}/pods/plain/ephemeralcontainers{DRY}", debugged(securityContext={"privileged": True}))
    for part, change in (("", LABEL), ("/scale", {"spec": {"replicas": 2}}), ("/status", {"status": {"replicas": 1}})):
        ask(pair, "PATCH", f"{deployments}/d{part}{DRY}", change)
    ask(pair, "POST", f"{space}/pods/a/binding", {"metadata": {"name": "a"}, "target": {"name": "n1"}})
    # NamespaceLifecycle: what is there may change and go.
    ask(pair, "DELETE", space)
    let_caches_fill()
    ask(pair, "PATCH", f"{space}/pods/plain", LABEL)
    ask(pair, "POST", f"{space}/configmaps", {"metadata": {"name": "m"}})
    ask(pair, "PATCH", f"{space}/configmaps/m?fieldManager=m", {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}},
        {"Content-Type": "application/apply-patch+yaml"})
    ask(pair, "POST", f"{space}/serviceaccounts/default/token", {"spec": {}})
    ask(pair, "POST", f"{space}/pods/plain/binding{DRY}", {"metadata": {"name": "plain"}, "target": {"name": "n1"}})
    ask(pair, "POST", f"{space}/pods/plain/eviction{DRY}", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "plain"}})
    ask(pair, "DELETE", f"{space}/pods/plain")


def ask_classes(pair):
    make(pair, CLASSES, {"metadata": {"name": "one"}, "value": 5, "globalDefault": True})
    make(pair, CLASSES, {"metadata": {"name": "two"}, "value": 6})
    make(pair, "/apis/node.k8s.io/v1/runtimeclasses", {"metadata": {"name": "vm"}, "handler": "h", "overhead": {"podFixed": {"cpu": "1"}},
                                                       "scheduling": {"tolerations": [{"key": "a", "operator": "Exists"}]}})
    let_caches_fill()
    tolerations = [{"key": "a", "value": "1"}, *({"key": "b", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds}
                                                 for seconds in (5, 6, 6))]
    ask(pair, "POST", f"{HOME}/pods", named("vm", pod({"runtimeClassName": "vm", "tolerations": tolerations})), fields=[r"^spec.tolerations"])
    for name in ("one", "two"):
        ask(pair, "PATCH", f"{CLASSES}/{name}{DRY}", {"globalDefault": True, "description": "d"})
    pair.both("DELETE", f"{CLASSES}/one")
    pair.both("DELETE", "/apis/node.k8s.io/v1/runtimeclasses/vm")
    make(pair, f"{HOME}/pods", named("plain", pod()))
    for name, change in (("vm", LABEL), ("vm", {"spec": {"priority": None, "preemptionPolicy": None}}), ("vm", {"spec": {"priority": 9}}),
                         ("plain", {"spec": {"tolerations": None}})):
        ask(pair, "PATCH", f"{HOME}/pods/{name}{DRY}", change, fields=[r"^spec.(priority|preemption|tolerations)"])
    make(pair, f"{HOME}/persistentvolumeclaims", named("early", claim("1Gi")))
    make(pair, "/apis/storage.k8s.io/v1/storageclasses", {
        "metadata": {"name": "std", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}, "provisioner": "x/y"})
    let_caches_fill()
    ask(pair, "PATCH", f"{HOME}/persistentvolumeclaims/early", {"metadata": {"finalizers": None}},
        fields=["^spec.storageClassName", "^metadata.final"])


def ask_certificates(pair):
    make(pair, REQUESTS, {"metadata": {"name": "c"}, "spec": {"request": request_for("/CN=x"), "signerName": "a.io/b", "usages": ["client auth"]}})
    requests = {"apiGroups": ["certificates.k8s.io"], "resources": [f"certificatesigningrequests{part}" for part in ("", "/approval", "/status")],
                "verbs": ["patch"]}
    grant(pair, "writer", "writer", requests)
    for verb in ("approve", "sign"):
        grant(pair, verb, verb, requests, {**requests, "resources": ["signers"], "resourceNames": ["a.io/*"], "verbs": [verb]})
    let_caches_fill()
    for user in ("writer", "approve", "sign"):
        for part, condition in (("/approval", "Approved"), ("/approval", None), ("/status", "Failed"), ("/status", "Approved"),
                                ("/status", None), ("", "Approved")):
            change = {"status": {"conditions": [{"type": condition, "status": "True"}]}} if condition else LABEL
            ask(pair, "PATCH", f"{REQUESTS}/c{part}{DRY}", change, {"Impersonate-User": user}, [r"^status.conditions.*type"])
    approved, denied = ({"type": name, "status": "True"} for name in ("Approved", "Denied"))
    pair.both("PATCH", f"{REQUESTS}/c/approval", {"status": {"conditions": [approved]}})
    for part, conditions in (("approval", None), ("status", None), ("approval", [approved, denied]), ("status", [{**approved, "reason": "Other"}]),
                             ("approval", [{**approved, "status": "False"}])):
        ask(pair, "PATCH", f"{REQUESTS}/c/{part}{DRY}", {"status": {"conditions": conditions}}, fields=[r"^status.conditions.*(type|reason)"])


def test_updates(t):
    pair = same.Pair(t)
    make_namespace(pair, "home")
    for questions in (ask_limits, ask_quotas, ask_accounts, ask_pod_security, ask_classes, ask_certificates):
        questions(pair)
    pair.report()


SLICES, ATTACHMENTS = "/apis/resource.k8s.io/v1/resourceslices", "/apis/storage.k8s.io/v1/volumeattachments"
MIRRORED = [{}, {"resourceClaims": [{"name": "a", "resourceClaimName": "r"}]}, {"serviceAccountName": "default"},
            {"imagePullSecrets": [{"name": "s"}]}, *({"volumes": [{"name": "v", **source}]} for source in (
                {"csi": {"driver": "d"}}, {"configMap": {"name": "m"}}, {"persistentVolumeClaim": {"claimName": "p"}}, {"emptyDir": {}},
                {"glusterfs": {"endpoints": "e", "path": "p"}}, {"ephemeral": {"volumeClaimTemplate": {"spec": claim("1")["spec"]}}},
                {"projected": {"sources": [{"serviceAccountToken": {"path": "t"}}]}}, {"projected": {"sources": [{"downwardAPI": {}}]}}))]
# group, resource, namespace, a name that is the node's and one that is not. Without events.k8s.io, which 1.34 keeps from nodes.
OBJECTS = [("", "secrets", "home", "debug", "x"), ("", "configmaps", "home", "kube-root-ca.crt", "x"), ("", "pods", "home", "a", "far"),
           ("", "persistentvolumeclaims", "home", "p", "x"), ("", "persistentvolumes", "", "disk", "x"), ("", "nodes", "", "n1", "n2"),
           ("", "serviceaccounts", "home", "default", "x"), ("", "services", "home", "x", "y"), ("", "endpoints", "home", "x", "y"),
           ("", "events", "home", "x", "y"), ("", "namespaces", "", "home", "x"),
           ("resource.k8s.io", "resourceclaims", "home", "generated", "x"), ("resource.k8s.io", "resourceslices", "", "n1", "n2"),
           ("storage.k8s.io", "volumeattachments", "", "n1", "n2"), ("storage.k8s.io", "csinodes", "", "n1", "n2"),
           ("storage.k8s.io", "csidrivers", "", "d", "x"), ("coordination.k8s.io", "leases", "kube-node-lease", "n1", "n2"),
           ("node.k8s.io", "runtimeclasses", "", "x", "y"), ("certificates.k8s.io", "certificatesigningrequests", "", "x", "y")]


def device_slice(node):
    return {"metadata": {"name": node}, "spec": {"nodeName": node, "driver": "d.io", "pool": {"name": "p", "generation": 1, "resourceSliceCount": 1}}}


def prepare_node(pair):
    """The uids of the node, its pod and another node's pod."""
    make_namespace(pair, "home")
    for node in ("n2", "n1"):
        uids = make(pair, "/api/v1/nodes", {"metadata": {"name": node}})
        make(pair, SLICES, device_slice(node))
        make(pair, ATTACHMENTS, {"metadata": {"name": node}, "spec": {"nodeName": node, "attacher": "d", "source": {"persistentVolumeName": "disk"}}})
    make(pair, "/apis/storage.k8s.io/v1/csidrivers", {"metadata": {"name": "d"}, "spec": {"tokenRequests": [{"audience": "driver"}]}})
    make(pair, "/api/v1/persistentvolumes", {"metadata": {"name": "disk"}, "spec": {
        "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "claimRef": {"namespace": "home", "name": "p"},
        "csi": {"driver": "d", "volumeHandle": "h"}}})
    make(pair, f"{HOME}/persistentvolumeclaims", claim("1Gi", volumeName="disk"))
    own = make(pair, f"{HOME}/pods", pod({"nodeName": "n1", "resourceClaims": [{"name": "a", "resourceClaimTemplateName": "t"}], "volumes": [
        {"name": "p", "persistentVolumeClaim": {"claimName": "p"}},
        {"name": "t", "projected": {"sources": [{"serviceAccountToken": {"path": "t", "audience": "own"}}]}}]}))
    pair.both("PATCH", f"{HOME}/pods/a/status", {"status": {"resourceClaimStatuses": [{"name": "a", "resourceClaimName": "generated"}]}})
    pair.both("PATCH", f"{HOME}/pods/a/ephemeralcontainers", debugged(envFrom=[{"secretRef": {"name": "debug"}}]))
    far = make(pair, f"{HOME}/pods", named("far", pod({"nodeName": "n2"})))
    let_caches_fill()
    return uids, own, far


def ask_node_authorizer(pair):
    for group, resource, namespace, *names in OBJECTS:
        for verb in ("get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"):
            for subresource in ("", "status", *{"pods": ["eviction", "exec"], "serviceaccounts": ["token"]}.get(resource, [])):
                for name in (*names, ""):
                    if resource == "nodes" and verb in ("update", "patch") and name != "n1":
                        continue  # tripod refuses here what the original leaves to NodeRestriction
                    if resource == "leases" and subresource:
                        continue  # there is none
                    ask(pair, "POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": {
                        "user": "system:node:n1", "groups": ["system:nodes"], "resourceAttributes": {
                            "group": group, "resource": resource, "subresource": subresource, "namespace": namespace, "name": name, "verb": verb}}},
                        fields=["^status.allowed"])


def ask_node_writes(pair, node, own, far):
    def mirror(spec, **owner):
        return lambda side: {"spec": pod({"nodeName": "n1", **spec})["spec"], "metadata": {
            "name": "m", "annotations": {"kubernetes.io/config.mirror": "x"},
            "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": "n1", "uid": node[side], "controller": True, **owner}]}}

    def token(name, uids, *audiences):
        return lambda side: {"spec": {"audiences": audiences, "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": name, "uid": uids[side]}}}

    for body in (*map(mirror, MIRRORED), mirror({}, uid="x"), mirror({}, controller=False), mirror({}, blockOwnerDeletion=True),
                 mirror({}, name="n2")):
        ask(pair, "POST", f"{HOME}/pods{DRY}", body, NODE)
    for body in (*(token("a", own, *audiences) for audiences in ([], ["own"], ["driver"], ["vault"], ["own", "driver"])),
                 token("a", far), token("far", far), token("none", far), token("a", ["", ""])):
        ask(pair, "POST", f"{HOME}/serviceaccounts/default/token", body, NODE)
    for signer in ("kubernetes.io/kubelet-serving", "kubernetes.io/kube-apiserver-client-kubelet", "a.io/b"):
        for name in ("n1", "n2"):
            ask(pair, "POST", REQUESTS + DRY, {"metadata": {"name": "c"}, "spec": {
                "request": request_for(f"/CN=system:node:{name}/O=system:nodes"), "signerName": signer, "usages": ["client auth"]}}, NODE)
    for path, change in (
            *((f"{HOME}/persistentvolumeclaims/p{part}", change) for part in ("", "/status") for change in (
                LABEL, {"status": {"phase": "Bound"}}, {"status": {"capacity": {"storage": "2Gi"}}}, {"spec": {"volumeName": "x"}})),
            *((f"{HOME}/pods/{name}", change) for name in ("a", "a/status", "a/resize", "a/ephemeralcontainers", "far/status") for change in (
                LABEL, {"status": {"phase": "Running"}}, {"status": {"resourceClaimStatuses": None}})),
            *((f"/api/v1/nodes/n1{part}", change) for part in ("", "/status") for change in (
                LABEL, {"spec": {"taints": None}}, {"spec": {"unschedulable": True}}, {"metadata": {"labels": {"k8s.io/a": "b"}}},
                {"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": "x", "uid": "x"}]}},
                {"spec": {"configSource": {"configMap": {"name": "m", "namespace": "home", "kubeletConfigKey": "k"}}}})),
            (f"{SLICES}/n1", LABEL), (f"{SLICES}/n2", LABEL)):
        ask(pair, "PATCH", path + DRY, change, NODE)
    for name in ("n1", "n2"):
        ask(pair, "POST", SLICES + DRY, named("new", device_slice(name)), NODE)
        ask(pair, "GET", f"{SLICES}?fieldSelector=spec.nodeName%3D{name}", None, NODE)
        ask(pair, "GET", f"{ATTACHMENTS}/{name}", None, NODE)
        ask(pair, "DELETE", f"{SLICES}/{name}{DRY}", None, NODE)
    for name in ("a", "far", "none"):
        ask(pair, "POST", f"{HOME}/pods/{name}/eviction{DRY}", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}, NODE)
    ask(pair, "POST", f"{HOME}/pods/a/binding{DRY}", {"metadata": {"name": "a"}, "target": {"name": "n1"}}, NODE)
    for path in (f"{HOME}/pods/a", f"{HOME}/pods/far", f"{HOME}/persistentvolumeclaims/p", "/api/v1/nodes/n2"):
        ask(pair, "DELETE", path + DRY, None, NODE)


def test_nodes(t):
    pair = same.Pair(t)
    uids = prepare_node(pair)
    ask_node_authorizer(pair)
    ask_node_writes(pair, *uids)
    # Past the authorizer, NodeRestriction is alone.
    grant(pair, "all", "system:node:n1", {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]})
    let_caches_fill()
    ask_node_writes(pair, *uids)
    pair.report()
