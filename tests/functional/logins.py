"""Each way to say who one is, and each who may judge: somebody who comes in, and somebody who must not."""

import base64
import json
import ssl
import time

from access import as_user, can
from harness import Api, run, tripod_cluster, wait_for
from login_services import Key, Services

BOARDS = 1
SERVICES = []  # one for all tests
TOKENS = 'from-a-file,fred,17,"dev,ops"\n'


def services(t):
    """The services, and a board that asks them."""
    if SERVICES:
        return SERVICES[0]
    folder = t.folder / "logins"
    folder.mkdir()
    made = Services(folder)
    made.keys = [Key(folder, "first", "RS256")]
    for name, text in (("tokens.conf", made.kubeconfig("/tokens")), ("access.conf", made.kubeconfig("/access")), ("tokens.csv", TOKENS)):
        (folder / name).write_text(text)
    run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout",
         t.cluster.pki / "front-proxy-ca.key", "-out", t.cluster.pki / "front-proxy-ca.crt", "-subj", "/CN=front-proxy-ca", "-days", "2"])
    board = t.cluster.board(1)
    board.stop()
    t.cluster.configure(board, {("apiserver", key): str(value) for key, value in {
        "oidc-issuer-url": made.issuer, "oidc-client-id": "tripod", "oidc-ca-file": made.certificate, "oidc-groups-claim": "groups",
        "oidc-groups-prefix": "oidc:", "oidc-signing-algs": "RS256, ES256", "token-auth-file": folder / "tokens.csv",
        "authentication-token-webhook-config-file": folder / "tokens.conf", "authorization-mode": "Node, Webhook, RBAC",
        "authorization-webhook-config-file": folder / "access.conf", "authorization-webhook-cache-unauthorized-ttl": "1s",
        "requestheader-client-ca-file": t.cluster.pki / "front-proxy-ca.crt", "requestheader-allowed-names": "front",
        "requestheader-group-headers": "X-Remote-Group, X-Team"}.items()} | {  # and the board signs certificates of nodes
            ("node", "ca-key-file"): str(t.cluster.pki / "ca.key"), ("node", "etcd-ca-key-file"): str(t.cluster.pki / "etcd-ca.key")})
    board.start()
    t.cluster.wait_ready(30)
    t.cluster.wait_balancer()
    SERVICES.append(made)
    return made


def who(t, token):
    """User info of a token's owner, or None when nobody may come in with it."""
    done = t.kubectl("--kubeconfig", as_user(t, "somebody", token=token), "auth", "whoami", "-o", "json", check=False)
    if done.code != 0:
        assert "Unauthorized" in done.err, done
        return None
    return done.json()["status"]["userInfo"]


def test_people_of_an_issuer(t):
    outside = services(t)
    first = outside.keys[0]
    ann = outside.id_token(first, sub="ann", groups=["dev"], jti="7")
    found = t.eventually("the keys are there", lambda: who(t, ann))
    assert found["username"] == f"{outside.issuer}#ann" and set(found["groups"]) == {"oidc:dev", "system:authenticated"}, found
    assert found["extra"]["authentication.kubernetes.io/credential-id"] == ["JTI=7"], found
    stranger = Key(t.folder, "first", "RS256")  # a key of the same name
    for wrong in (outside.id_token(first, sub="ann", aud="others"), outside.id_token(first, sub="ann", exp=int(time.time()) - 5),
                  outside.id_token(first, sub="ann", iss="https://127.0.0.1:1/realm"), outside.id_token(first),
                  outside.id_token(stranger, sub="ann"), ann[:-4] + "AAAA"):
        assert who(t, wrong) is None, wrong

    ns = t.namespace()
    conf = as_user(t, "ann", token=ann)
    assert not can(t, "list", "pods", "-n", ns, conf=conf)
    t.kubectl("create", "rolebinding", "dev", "--clusterrole=view", "--group=oidc:dev", "-n", ns)
    t.eventually("ann may", lambda: can(t, "list", "pods", "-n", ns, conf=conf))
    t.kubectl("--kubeconfig", conf, "get", "pods", "-n", ns)


def test_an_issuer_changes_its_keys(t):
    outside = services(t)
    before, after = outside.keys[0], Key(t.folder, "second", "ES256")
    bob = outside.id_token(after, sub="bob")
    assert who(t, bob) is None
    outside.keys = [after]
    t.eventually("the new key counts", lambda: who(t, bob), timeout=60)
    assert who(t, outside.id_token(before, sub="carl")) is None
    outside.keys = [after, before]


def test_a_webhook_knows_tokens(t):
    outside = services(t)
    outside.tokens["open-sesame"] = {"username": "ali", "uid": "40", "groups": ["thieves"], "extra": {"cave": ["deep"]}}
    found = who(t, "open-sesame")
    assert found == {"username": "ali", "uid": "40", "groups": ["thieves", "system:authenticated"], "extra": {"cave": ["deep"]}}, found
    asked = [review for path, review in outside.asked if path == "/tokens" and review["spec"]["token"] == "open-sesame"]
    assert asked[0]["apiVersion"] == "authentication.k8s.io/v1beta1" and asked[0]["spec"]["audiences"], asked
    assert who(t, "open-barley") is None
    assert who(t, "open-sesame") and len(asked) == len(
        [1 for path, review in outside.asked if path == "/tokens" and review["spec"]["token"] == "open-sesame"]), "an answer counts a while"
    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": "open-sesame"}}
    status, answer = t.api().request("POST", "/apis/authentication.k8s.io/v1/tokenreviews", review)
    assert status == 201 and answer["status"]["user"]["username"] == "ali", answer


def test_tokens_of_a_file(t):
    services(t)
    found = who(t, "from-a-file")
    assert found["username"] == "fred" and found["uid"] == "17" and found["groups"] == ["dev", "ops", "system:authenticated"], found
    assert who(t, "from-a-fil") is None


def test_a_proxy_names_its_users(t):
    services(t)
    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
    told = {"X-Remote-User": "paul", "X-Team": "reds", "X-Remote-Extra-Way": "front"}

    def ask(certificate, headers):
        status, answer = t.api(certificate=certificate).request(
            "POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", review, headers=headers)
        return status, answer["status"]["userInfo"] if status == 201 else answer

    front = t.issue("front", "/O=system:masters/CN=front", ca="front-proxy-ca")
    assert ask(front, told) == (201, {"username": "paul", "groups": ["reds", "system:authenticated"], "extra": {"way": ["front"]}})
    known = t.eventually("the proxy's authority is told", lambda: told_to_extensions(t))
    assert known["requestheader-client-ca-file"] == (t.cluster.pki / "front-proxy-ca.crt").read_text(), known
    assert known["requestheader-group-headers"] == '["X-Remote-Group","X-Team"]' and known["client-ca-file"], known
    # Neither is a proxy a user, nor another one of that authority a proxy, nor a user one who names others.
    assert ask(front, {})[0] == 401
    assert ask(t.issue("other", "/O=system:masters/CN=other", ca="front-proxy-ca"), told)[0] == 401
    status, eve = ask(t.issue("eve", "/O=guests/CN=eve"), told)
    assert status == 201 and eve["username"] == "eve", eve
    status, namesake = ask(t.issue("namesake", "/O=guests/CN=front"), told)
    assert status == 201 and namesake["username"] == "front", namesake
    posing = t.issue("posing", "/O=guests/CN=front-proxy:front")
    assert ask(posing, told)[0] == 403, "a certificate of users' authority with a proxy's name is nobody's"


def told_to_extensions(t):
    data = t.kubectl("get", "configmap", "extension-apiserver-authentication", "-n", "kube-system", "-o", "json").json()["data"]
    return data if "requestheader-client-ca-file" in data else None


def test_a_webhook_judges_before_the_roles(t):
    outside = services(t)
    ns = t.namespace()
    for user in ("dave", "carol"):
        outside.tokens[user] = {"username": user}
    dave, carol = (as_user(t, user, token=user) for user in ("dave", "carol"))
    t.kubectl("create", "rolebinding", "carol", "--clusterrole=view", "--user=carol", "-n", ns)
    t.eventually("carol may", lambda: can(t, "list", "pods", "-n", ns, conf=carol))
    assert not can(t, "list", "pods", "-n", ns, conf=dave)
    outside.rights = {"dave": {"allowed": True}, "carol": {"allowed": False, "denied": True, "reason": "not on Sundays"}}
    t.eventually("dave may", lambda: can(t, "list", "pods", "-n", ns, conf=dave))
    t.kubectl("--kubeconfig", dave, "get", "pods", "-n", ns)
    refused = t.eventually("carol may not", lambda: wait_refused(t, carol, ns))
    assert f'"carol" cannot list resource "pods" in API group "" in the namespace "{ns}": not on Sundays' in refused, refused
    asked = next(review for path, review in outside.asked if path == "/access" and review["spec"].get("user") == "carol")
    assert asked["apiVersion"] == "authorization.k8s.io/v1beta1" and "system:authenticated" in asked["spec"]["group"], asked
    # Without an answer the roles alone decide.
    outside.out_of_order = True
    t.eventually("carol may again", lambda: can(t, "list", "pods", "-n", ns, conf=carol))
    outside.out_of_order, outside.rights = False, {}


def test_a_policy_asks_the_webhook_authorizer(t):
    outside = services(t)
    ns = t.namespace()
    group = "/apis/admissionregistration.k8s.io/v1"
    check = ("authorizer.serviceAccount('a', object.metadata.name).group('').resource('pods')"
             ".fieldSelector('spec.nodeName=n').labelSelector('tier!=db').check('list')")
    policy = {"matchConstraints": {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": ns}}, "resourceRules": [
                  {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}]},
              "variables": [{"name": "decision", "expression": check}],
              "validations": [{"expression": "!variables.decision.errored()", "message": "no answer"},
                              {"expression": "variables.decision.allowed()", "messageExpression": "'no: ' + variables.decision.reason()"}]}
    for plural, spec in (("validatingadmissionpolicies", policy),
                         ("validatingadmissionpolicybindings", {"policyName": ns, "validationActions": ["Deny"]})):
        status, answer = t.api().request("POST", f"{group}/{plural}", {"metadata": {"name": ns}, "spec": spec})
        assert status == 201, answer

    def refusal(name):
        _, made = t.api().request("POST", f"/api/v1/namespaces/{ns}/secrets?dryRun=All", {"metadata": {"name": name}})
        return made.get("message", "")

    outside.rights = {"system:serviceaccount:a:good": {"allowed": True},
                      "system:serviceaccount:a:bad": {"allowed": False, "denied": True, "reason": "not today"}}
    try:
        t.eventually("the policy is in force", lambda: refusal("bad").endswith("no: not today"))
        assert refusal("good") == ""
        asked = next(review["spec"]["resourceAttributes"] for path, review in outside.asked
                     if path == "/access" and review["spec"].get("user") == "system:serviceaccount:a:good")
        assert asked["fieldSelector"] == {"requirements": [{"key": "spec.nodeName", "operator": "In", "values": ["n"]}]}, asked
        assert asked["labelSelector"] == {"requirements": [{"key": "tier", "operator": "NotIn", "values": ["db"]}]}, asked
        outside.out_of_order = True
        assert refusal("other").endswith("no answer")
    finally:
        outside.out_of_order, outside.rights = False, {}
        t.api().request("DELETE", f"{group}/validatingadmissionpolicybindings/{ns}")


def wait_refused(t, conf, ns):
    done = t.kubectl("--kubeconfig", conf, "get", "pods", "-n", ns, check=False)
    return done.err if done.code != 0 else None


def test_a_worker_joins_as_kubeadm_does(t):
    """What `kubeadm join` reads and asks for, in its order, and what its token is not good for."""
    services(t)
    printed = t.cluster.run_tool("token", "create", "--nodes", "--kubeconfig", t.cluster.admin_conf)
    command = printed.splitlines()[-1].split()
    assert command[:2] == ["kubeadm", "join"] and command[2] == f"{t.cluster.addresses[0]}:6443", printed
    token = command[command.index("--token") + 1]
    api = Api(ssl.create_default_context(cafile=str(t.cluster.pki / "ca.crt")), t.cluster.addresses[0], tripod_cluster.BALANCER_PORT)
    t.cleanups.callback(api.close)

    def ask(method, path, body=None, token=token):
        return api.request(method, path, body, headers={"Authorization": f"Bearer {token}"} if token else {})

    signature = f"jws-kubeconfig-{token.partition('.')[0]}"
    wait_for("cluster-info is signed for the token", lambda: signature in ask(
        "GET", "/api/v1/namespaces/kube-public/configmaps/cluster-info", token=None)[1]["data"], 30)
    for name, key, says in (("kubeadm-config", "ClusterConfiguration", "kubernetesVersion: v1."),
                            ("kubelet-config", "kubelet", "clusterDNS:")):
        status, found = ask("GET", f"/api/v1/namespaces/kube-system/configmaps/{name}")
        assert status == 200 and says in found["data"][key], found
    assert ask("GET", "/api/v1/nodes/worker")[0] == 404
    assert ask("GET", "/api/v1/namespaces/kube-system/secrets")[0] == 403
    assert ask("GET", "/api/v1/nodes/worker", token=token[:-1] + ("b" if token[-1] == "a" else "a"))[0] == 401

    key, request = t.folder / "worker.key", t.folder / "worker.csr"
    run(["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key, "-out", request,
         "-subj", "/O=system:nodes/CN=system:node:worker"])
    signing = {"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": "node-csr-worker"},
               "spec": {"signerName": "kubernetes.io/kube-apiserver-client-kubelet", "usages": ["digital signature", "client auth"],
                        "request": base64.b64encode(request.read_bytes()).decode()}}
    requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    status, made = ask("POST", requests, signing)
    assert status == 201, made
    signed = wait_for("the certificate", lambda: ask("GET", f"{requests}/node-csr-worker")[1]
                      .get("status", {}).get("certificate"), 30)
    certificate = t.folder / "worker.crt"
    certificate.write_bytes(base64.b64decode(signed))
    worker = t.api(certificate=(certificate, key))
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker"}}
    status, made = worker.request("POST", "/api/v1/nodes", node)
    assert status == 201, made
    t.cleanups.callback(t.kubectl, "delete", "node", "worker", check=False)
    socket = {"metadata": {"annotations": {"kubeadm.alpha.kubernetes.io/cri-socket": "unix:///run/containerd/containerd.sock"}}}
    status, made = worker.request("PATCH", "/api/v1/nodes/worker", socket, "application/strategic-merge-patch+json")
    assert status == 200, made
    assert worker.request("POST", "/api/v1/nodes", json.loads(json.dumps(node).replace("worker", "other")))[0] == 403
