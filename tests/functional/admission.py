"""What the API server fills in and refuses, through unmodified kubectl: for each admission plugin a case that passes and one that
must not."""

import concurrent.futures
import http.client
import json
import threading
import time

from access import as_user
from harness import ROOT
from workload import PodHistory

NODES = 1
OVERRIDES = {("apiserver", "enable-admission-plugins"): "AlwaysPullImages, EventRateLimit",
             ("apiserver", "admission-control-config-file"): ROOT / "tests/functional/admission.yaml"}
VARIANTS = ["kubectl-sid"]

PLAIN = {"name": "main", "image": "nginx"}
SAFE = {**PLAIN, "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
SAFE_POD = {"securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}}
GATED = {"schedulingGates": [{"name": "example.com/never"}]}


def pod(name, container=None, **spec):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": {"containers": [container or PLAIN], **GATED, **spec}}


def create(t, namespace, item, check=True):
    path = t.write(f"{item['kind']}-{item['metadata'].get('name', 'x')}.json", json.dumps(item))
    return t.kubectl("create", "-n", namespace, "-f", path, "-o", "json", check=check)


def refused(t, namespace, item, text):
    done = create(t, namespace, item, check=False)
    assert done.code != 0 and text in done.err, done


def test_terminating_namespaces_take_nothing_new(t):
    namespace = t.namespace()
    t.kubectl("create", "configmap", "held", "-n", namespace)
    t.kubectl("patch", "configmap", "held", "-n", namespace, "-p", '{"metadata":{"finalizers":["example.com/held"]}}')
    t.kubectl("delete", "namespace", namespace, "--wait=false")
    done = t.kubectl("create", "configmap", "late", "-n", namespace, check=False)
    assert "because it is being terminated" in done.err, done
    t.kubectl("patch", "configmap", "held", "-n", namespace, "-p", '{"metadata":{"finalizers":null}}')
    t.eventually("the namespace is gone", lambda: t.kubectl("get", "namespace", namespace, check=False).code != 0)
    done = t.kubectl("delete", "namespace", "kube-system", check=False)
    assert "this namespace may not be deleted" in done.err, done


def test_limits(t):
    namespace = t.namespace()
    create(t, namespace, {"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "limits"}, "spec": {"limits": [
        {"type": "Container", "default": {"memory": "64Mi"}, "max": {"memory": "128Mi"}}]}})
    made = t.eventually("the limits are known", lambda: create(t, namespace, pod("filled")).json())
    assert made["spec"]["containers"][0]["resources"]["limits"]["memory"] == "64Mi", made
    refused(t, namespace, pod("large", {**PLAIN, "resources": {"limits": {"memory": "1Gi"}}}),
            "maximum memory usage per Container is 128Mi, but limit is 1Gi")


def test_accounts(t):
    """Right after its namespace, before anybody has made the account."""
    namespace = t.namespace()
    made = create(t, namespace, pod("first")).json()
    assert made["spec"]["serviceAccountName"] == "default", made
    mounts = made["spec"]["containers"][0]["volumeMounts"]
    assert [m["mountPath"] for m in mounts] == ["/var/run/secrets/kubernetes.io/serviceaccount"], made
    refused(t, namespace, pod("second", serviceAccountName="nobody"), f"error looking up service account {namespace}/nobody")


def test_priorities(t):
    namespace = t.namespace()
    names = t.kubectl("get", "priorityclasses", "-o", "name").out.split()
    assert {f"priorityclass.scheduling.k8s.io/system-{kind}-critical" for kind in ("node", "cluster")} <= set(names), names
    made = create(t, namespace, pod("high", priorityClassName="system-cluster-critical")).json()
    assert made["spec"]["priority"] == 2000000000, made
    refused(t, namespace, pod("odd", priorityClassName="none"), "no PriorityClass with name none was found")


def test_pod_security(t):
    namespace = t.namespace()
    t.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
    t.eventually("the label counts", lambda: "violates PodSecurity" in create(t, namespace, pod("plain"), check=False).err)
    refused(t, namespace, pod("plain"), 'violates PodSecurity "restricted:latest": allowPrivilegeEscalation != false')
    create(t, namespace, pod("safe", SAFE, **SAFE_POD))
    done = t.kubectl("create", "deployment", "web", "--image=nginx", "-n", namespace)
    assert "Warning: would violate PodSecurity" in done.err, done
    t.kubectl("create", "rolebinding", "trusted", "--clusterrole=edit", "--user=trusted", "--user=other", "-n", namespace)
    plain = t.write("plain.json", json.dumps(pod("exempted")))
    for user, may in (("other", False), ("trusted", True)):
        wanted = "created" if may else "violates PodSecurity"
        t.eventually(f"{user} is judged", lambda user=user, wanted=wanted: wanted in str(t.kubectl(
            "create", "-f", plain, "-n", namespace, "--as", user, check=False)))
    done = t.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/warn=much", check=False)
    assert "must be one of privileged, baseline, restricted" in done.err, done


def test_policies_that_change_and_judge(t):
    """MutatingAdmissionPolicy before ValidatingAdmissionPolicy."""
    namespace, group = t.namespace(), "admissionregistration.k8s.io/v1"
    matches = {"resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]}
    here = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}

    def enact(kind, name, **spec):
        actions = {"validationActions": ["Deny"]} if kind == "Validating" else {}
        for item in ({"kind": f"{kind}AdmissionPolicy", "spec": {"matchConstraints": matches, **spec}},
                     {"kind": f"{kind}AdmissionPolicyBinding", "spec": {"policyName": name, "matchResources": here, **actions}}):
            t.kubectl("create", "-f", t.write("policy.json", json.dumps({"apiVersion": group, "metadata": {"name": name}, **item})))
            t.cleanups.callback(t.kubectl, "delete", item["kind"], name, check=False)

    enact("Mutating", "story-labels", reinvocationPolicy="Never", mutations=[
        {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": """Object{metadata: Object.metadata{labels: {"team": "a"}},
            spec: Object.spec{containers: object.spec.containers.map(c, Object.spec.containers{name: c.name, imagePullPolicy: "Never"})}}"""}},
        {"patchType": "JSONPatch", "jsonPatch": {"expression": """[JSONPatch{op: "add", path: "/metadata/annotations",
            value: {"by": request.userInfo.username}}]"""}}])
    made = t.eventually("the policy changes pods", lambda: next((one for one in [create(t, namespace, pod(f"p{time.time_ns()}")).json()]
                                                                 if one["metadata"].get("labels")), None))
    assert made["metadata"]["labels"] == {"team": "a"} and made["metadata"]["annotations"]["by"], made
    enact("Validating", "story-teams", validations=[{"expression": "object.metadata.labels.team == 'b'", "message": "b alone"}])
    t.eventually("the other policy judges what the first made", lambda: "b alone" in create(
        t, namespace, pod(f"p{time.time_ns()}"), check=False).err)


def test_what_every_pod_gets(t):
    """DefaultTolerationSeconds and, where it is asked for, AlwaysPullImages."""
    namespace = t.namespace()
    own = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 5}
    made = create(t, namespace, pod("tolerant", {**PLAIN, "imagePullPolicy": "IfNotPresent"}, tolerations=[own])).json()["spec"]
    seconds = {each["key"]: each["tolerationSeconds"] for each in made["tolerations"]}
    assert seconds == {"node.kubernetes.io/unreachable": 5, "node.kubernetes.io/not-ready": 300}, made
    assert made["containers"][0]["imagePullPolicy"] == "Always", made


def test_who_tells_too_much_of_one_thing_is_slowed(t):
    """EventRateLimit, where it is asked for."""
    namespace, api = t.namespace(), t.api(1)

    def tell(i, about):
        return api.request("POST", f"/api/v1/namespaces/{namespace}/events", {
            "metadata": {"name": f"{about}.{i}"}, "source": {"component": "story"}, "reason": "Told", "message": "again",
            "involvedObject": {"kind": "Pod", "namespace": namespace, "name": about}})
    answers = [tell(i, "noisy") for i in range(200)]
    codes = [status for status, _ in answers]
    assert codes[:50] == [201] * 50 and set(codes) == {201, 429}, codes
    text = next(answer["message"] for status, answer in answers if status == 429)
    assert text.startswith("Too many requests: limit reached on type SourceAndObject for key storyPod"), text
    assert tell(0, "quiet")[0] == 201


def test_what_a_kubelet_may_write(t):
    """NodeRestriction and TaintNodesByCondition; what it may read is the Node authorizer's."""
    namespace = t.namespace()
    certificate, key = t.issue("kubelet", "/O=system:nodes/CN=system:node:made-here")
    kubelet = t.api(certificate=(certificate, key))
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "made-here", "labels": {"kubernetes.io/os": "linux"}}}
    t.cleanups.callback(t.kubectl, "delete", "node", "made-here", check=False)
    marked = json.loads(json.dumps(node).replace("kubernetes.io/os", "node-role.kubernetes.io/control-plane"))
    status, answer = kubelet.request("POST", "/api/v1/nodes", marked)
    assert status == 403 and "is not allowed to set the following labels: node-role.kubernetes.io/control-plane" in answer["message"], answer
    status, answer = kubelet.request("POST", "/api/v1/nodes", node)
    assert status == 201 and answer["spec"]["taints"] == [{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}], answer
    status, answer = kubelet.request("PATCH", "/api/v1/nodes/made-here", {"spec": {"taints": None}}, "application/merge-patch+json")
    assert status == 403 and "is not allowed to modify taints" in answer["message"], answer

    leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "made-here"}}
    assert kubelet.request("POST", leases, lease)[0] == 201
    assert kubelet.request("POST", leases, {**lease, "metadata": {"name": "another"}})[0] == 403

    for name in ("used", "unused"):
        t.kubectl("create", "secret", "generic", name, "-n", namespace)
    item = pod("mine", {**PLAIN, "envFrom": [{"secretRef": {"name": "used"}}]}, nodeName="made-here")
    del item["spec"]["schedulingGates"]
    create(t, namespace, item)
    t.eventually("the pod is known", lambda: kubelet.get(f"/api/v1/namespaces/{namespace}/secrets/used")[0] == 200)
    assert kubelet.get(f"/api/v1/namespaces/{namespace}/secrets/unused")[0] == 403
    t.kubectl("delete", "pod", "mine", "-n", namespace, "--force", "--grace-period=0")


def test_claims_grow_where_their_class_lets_them(t):
    """PersistentVolumeClaimResize, and StorageObjectInUseProtection."""
    namespace = t.namespace()
    size = {"accessModes": ["ReadWriteOnce"]}
    for name, grows in ((f"{namespace}-elastic", True), (f"{namespace}-stiff", False)):
        create(t, namespace, {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "example.com/disk",
                              "metadata": {"name": name}, "allowVolumeExpansion": grows})
        create(t, namespace, {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
            **size, "capacity": {"storage": "1Gi"}, "storageClassName": name, "hostPath": {"path": "/nowhere"}}})
        made = create(t, namespace, {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": {
            **size, "resources": {"requests": {"storage": "1Gi"}}, "storageClassName": name}}).json()
        assert made["metadata"]["finalizers"] == ["kubernetes.io/pvc-protection"], made
        for kind in ("storageclass", "persistentvolume"):
            t.cleanups.callback(t.kubectl, "delete", kind, name, "--wait=false", check=False)
        t.kubectl("wait", "pvc", name, "-n", namespace, "--for=jsonpath={.status.phase}=Bound", "--timeout=55s")
        done = t.kubectl("patch", "pvc", name, "-n", namespace, "-p", '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}', check=False)
        assert (done.code == 0) == grows, done
        assert grows or "the storageclass that provisions the pvc must support resize" in done.err, done


def test_ingress_classes(t):
    namespace = t.namespace()
    ingress = {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "web"}, "spec": {
        "defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}}}
    create(t, namespace, {"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": namespace, "annotations": {
        "ingressclass.kubernetes.io/is-default-class": "true"}}, "spec": {"controller": "example.com/web"}})
    t.cleanups.callback(t.kubectl, "delete", "ingressclass", namespace, check=False)

    def has_class():
        t.kubectl("delete", "ingress", "web", "-n", namespace, "--ignore-not-found")
        return create(t, namespace, ingress).json()["spec"].get("ingressClassName") == namespace
    t.eventually("an ingress gets the default class", has_class)
    named = json.loads(json.dumps(ingress).replace('"web"}, "spec": {', '"own"}, "spec": {"ingressClassName": "other", '))
    assert create(t, namespace, named).json()["spec"]["ingressClassName"] == "other"


def test_storage_and_its_classes(t):
    namespace = t.namespace()
    name = namespace
    create(t, namespace, {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "example.com/disk", "metadata": {
        "name": name, "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}})
    t.cleanups.callback(t.kubectl, "delete", "storageclass", name, check=False)
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
             "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}

    def has_class():
        t.kubectl("delete", "pvc", "data", "-n", namespace, "--ignore-not-found")
        return create(t, namespace, claim).json()["spec"].get("storageClassName") == name
    t.eventually("a claim gets the default class", has_class)
    done = t.kubectl("patch", "pvc", "data", "-n", namespace, "-p", '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}',
                     check=False)
    assert done.code != 0, done  # only bound claims grow


def test_runtime_classes(t):
    namespace = t.namespace()
    refused(t, namespace, pod("odd", runtimeClassName="none"), 'pod rejected: RuntimeClass "none" not found')
    create(t, namespace, {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": namespace}, "handler": "vm",
                          "overhead": {"podFixed": {"cpu": "250m"}}})
    t.cleanups.callback(t.kubectl, "delete", "runtimeclass", namespace, check=False)
    assert create(t, namespace, pod("vm", runtimeClassName=namespace)).json()["spec"]["overhead"] == {"cpu": "250m"}


def thirty_places(t, namespace):
    """A quota that every server knows."""
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "places"}, "spec": {"hard": {"count/secrets": "30"}}}
    create(t, namespace, quota)
    t.eventually("the quota is counted", lambda: used_places(t, namespace) == "0")
    t.eventually("every server knows the quota", lambda: all(
        t.kubectl("get", "quota", "places", "-n", namespace, "-o", "jsonpath={.status.used}", board=b).out for b in (1, 2, 3)))
    time.sleep(0.5)  # their caches follow etcd in milliseconds


def used_places(t, namespace):
    status = t.get(f"/api/v1/namespaces/{namespace}/resourcequotas/places").get("status", {})
    return status.get("used", {}).get("count/secrets")


def test_quota_is_exact_for_many_writers_on_three_servers(t):
    """50 writers, 30 places: 30 objects, whoever asks where; and none that fitted is refused."""
    namespace = t.namespace()
    thirty_places(t, namespace)
    apis = [t.api(board=1 + i % 3, timeout=30) for i in range(50)]

    def write(i):
        body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"s{i}"}}
        return apis[i].request("POST", f"/api/v1/namespaces/{namespace}/secrets", body)
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        answers = list(pool.map(write, range(50)))
    codes = [code for code, _ in answers]
    assert codes.count(201) == 30 and codes.count(403) == 20, [a for a in answers if a[0] not in (201, 403)][:3]
    texts = {answer["message"].partition(": ")[2] for code, answer in answers if code == 403}
    assert texts == {"exceeded quota: places, requested: count/secrets=1, used: count/secrets=30, limited: count/secrets=30"}, texts
    used = t.kubectl("get", "quota", "places", "-n", namespace, "-o", "json").json()["status"]["used"]
    assert used == {"count/secrets": "30"}, used
    t.kubectl("delete", "secrets", "--all", "-n", namespace)
    t.eventually("what is deleted counts no more", lambda: used_places(t, namespace) == "0")


def test_quota_is_exact_while_a_server_dies(t):
    """50 writers ask three servers, of which one is killed in between. Who gets no answer asks another one, as clients do."""
    namespace = t.namespace()
    thirty_places(t, namespace)
    begun = threading.Barrier(51)

    def write(i):
        begun.wait()
        time.sleep(0.002 * i)  # so that the server dies among them
        for attempt in range(60):
            api = t.api(board=1 + (i + attempt) % 3, timeout=10)
            try:
                status, answer = api.request("POST", f"/api/v1/namespaces/{namespace}/secrets",
                                             {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"q{i}"}})
            except (OSError, http.client.HTTPException):
                status = None
            if status in (201, 403, 409):  # 409: it was made, and the answer was lost
                return status, answer
            time.sleep(0.5)
        raise AssertionError(f"no answer for {i}: {status}")
    board = t.cluster.board(3)
    t.cleanups.callback(t.cluster.wait_ready, 30, [board])
    t.cleanups.callback(board.start)
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        answers = [pool.submit(write, i) for i in range(50)]
        begun.wait()
        time.sleep(0.04)
        board.kill()
        codes = [answer.result()[0] for answer in answers]
    made = t.kubectl("get", "secrets", "-n", namespace, "-o", "name").out.split()
    assert len(made) == 30, (made, codes)
    # Whose first answer was lost may be refused the second time, with the object there.
    lost = [f"q{i}" for i, code in enumerate(codes) if code != 403 and f"secret/q{i}" not in made]
    assert not lost, (lost, codes)
    t.eventually("the usage shown is right", lambda: used_places(t, namespace) == "30")


class SecretHistory(PodHistory):
    resource = "secrets"


def test_quota_bears_much_coming_and_going(t):
    """50 writers make and delete 100 secrets where 30 have room, while a server dies; nobody gives his place up before one was refused.
    Another server tells of each change in the order of the store: there are never more than 30, and in the end everybody had his turn."""
    namespace = t.namespace()
    thirty_places(t, namespace)
    history = SecretHistory(t.cluster, 1, namespace)
    history.start()
    assert history.began.wait(20)
    board = t.cluster.board(3)
    t.cleanups.callback(t.cluster.wait_ready, 30, [board])
    t.cleanups.callback(board.start)
    halfway, full = threading.Event(), threading.Event()

    def insist(i, method, path, body, done):
        """Until somebody has done it; who is refused, or gets no answer, asks the next server after a moment."""
        for attempt in range(400):
            api = t.api(board=1 + (i + attempt) % 3, timeout=10)
            try:
                status, answer = api.request(method, path, body)
            except (OSError, http.client.HTTPException):
                status, answer = None, None
            finally:
                api.close()
            if status in done:
                return
            if status == 403:
                assert "exceeded quota: places" in answer["message"], answer
                full.set()
            time.sleep(0.3)
        raise AssertionError(f"{method} {path}: {status} {answer}")

    def write(i):
        for turn in range(2):
            path = f"/api/v1/namespaces/{namespace}/secrets"
            insist(i, "POST", path, {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"r{i}-{turn}"}}, (201, 409))
            if i == 25:
                halfway.set()
            assert full.wait(60), "50 found room where 30 have it"
            insist(i, "DELETE", f"{path}/r{i}-{turn}", None, (200, 404))
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        writers = [pool.submit(write, i) for i in range(50)]
        halfway.wait(60)
        board.kill()
        for writer in writers:
            writer.result()
    t.eventually("all are told of", lambda: len(history.created) == 100 and not history.alive)
    history.finish()
    assert history.most == 30, history.most
    t.eventually("nothing is used any more", lambda: used_places(t, namespace) == "0", 60)


def test_certificate_for_everything_is_refused(t):
    import base64
    from harness import run
    made = run(["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "/dev/null",
                "-subj", "/O=system:masters/CN=me"])
    request = {"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": t.namespace()},
               "spec": {"request": base64.b64encode(made.out.encode()).decode(), "usages": ["client auth"],
                        "signerName": "kubernetes.io/kube-apiserver-client"}}
    refused(t, "default", request, "use of kubernetes.io/kube-apiserver-client signer with system:masters group is not allowed")


def test_who_approves_and_signs_certificates(t):
    """CertificateApproval and CertificateSigning ask for a right on the signer, beside the one to write the request."""
    import base64

    from harness import run
    name = t.namespace()
    made = run(["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "/dev/null",
                "-subj", "/CN=me"])
    create(t, "default", {"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": name},
                          "spec": {"request": base64.b64encode(made.out.encode()).decode(), "usages": ["client auth"],
                                   "signerName": "example.com/own"}})
    t.cleanups.callback(t.kubectl, "delete", "csr", name, check=False)
    clerk = as_user(t, "clerk")
    t.kubectl("create", "clusterrole", name, "--verb=get,update,patch",
              "--resource=certificatesigningrequests,certificatesigningrequests/approval,certificatesigningrequests/status")
    t.kubectl("create", "clusterrolebinding", name, f"--clusterrole={name}", "--user=clerk")
    signed = ["patch", "csr", name, "--subresource=status", "--type=merge", "-p",
              json.dumps({"status": {"certificate": base64.b64encode((t.cluster.pki / "ca.crt").read_bytes()).decode()}})]
    t.eventually("the clerk may write", lambda: t.kubectl("--kubeconfig", clerk, "get", "csr", name))
    for verb, command in (("approve", ["certificate", "approve", name]), ("sign", signed)):
        refusal = f'user not permitted to {verb} requests with signerName "example.com/own"'
        t.eventually(f"the clerk may not {verb}", lambda command=command, refusal=refusal: refusal in t.kubectl(
            "--kubeconfig", clerk, *command, check=False).err)
        create(t, "default", {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": f"{name}-{verb}"},
                              "rules": [{"verbs": [verb], "apiGroups": ["certificates.k8s.io"], "resources": ["signers"],
                                         "resourceNames": ["example.com/*"]}]})
        t.kubectl("create", "clusterrolebinding", f"{name}-{verb}", f"--clusterrole={name}-{verb}", "--user=clerk")
        t.eventually(f"the clerk may {verb}", lambda command=command: t.kubectl("--kubeconfig", clerk, *command))
    for kind in ("clusterrole", "clusterrolebinding"):
        t.kubectl("delete", kind, name, f"{name}-approve", f"{name}-sign")


def test_eviction_keeps_to_the_budget(t):
    namespace = t.namespace()
    t.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=2", "-n", namespace)
    t.kubectl("rollout", "status", "deployment/web", "-n", namespace, "--timeout=60s", timeout=70)
    t.kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--min-available=2", "-n", namespace)
    name = t.kubectl("get", "pods", "-n", namespace, "-o", "jsonpath={.items[0].metadata.name}").out
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": namespace}}
    api, path = t.api(), f"/api/v1/namespaces/{namespace}/pods/{name}/eviction"

    def is_refused():
        code, answer = api.request("POST", path, eviction)
        assert code == 429 and "disruption budget" in answer["message"], answer
        return "needs 2 healthy pods" in answer["details"]["causes"][0]["message"]
    t.eventually("the budget refuses", is_refused)
    t.kubectl("patch", "pdb", "web", "-n", namespace, "-p", '{"spec":{"minAvailable":1}}')

    def is_evicted():
        code, answer = api.request("POST", path, eviction)
        assert code == 201, answer
        return True
    t.eventually("the budget bears it", is_evicted)
