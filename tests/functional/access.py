"""Who asks and whether they may, by unmodified kubectl: users by certificates, service accounts by tokens, roles and bindings."""

import base64
import http.client
import json
import ssl

from harness import Api, tripod_cluster

VARIANTS = ["kubectl-1.32", "kubectl-sid"]


def as_user(t, name, groups="guests", **user):
    """A kubeconfig of somebody: with a certificate, or what `user` says."""
    if not user:
        certificate, key = t.issue(name, "".join(f"/O={group}" for group in groups.split(",")) + f"/CN={name}", 5)
        user = {"client-certificate": str(certificate), "client-key": str(key)}
    return t.write(f"{name}.conf", json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "x",
        "clusters": [{"name": "x", "cluster": {"server": f"https://{t.cluster.addresses[0]}:6443",
                                               "certificate-authority": str(t.cluster.pki / "ca.crt")}}],
        "users": [{"name": "x", "user": user}],
        "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}]}))


def can(t, *arguments, conf=None):
    found = t.kubectl(*(["--kubeconfig", conf] if conf else []), "auth", "can-i", *arguments, check=False)
    assert found.out.split()[:1] in (["yes"], ["no"]), found
    return found.out.split()[0] == "yes"


def test_a_binding_lets_and_its_absence_refuses(t):
    ns = t.namespace()
    eve = as_user(t, "eve", "devs,night")
    who = t.kubectl("--kubeconfig", eve, "auth", "whoami", "-o", "json").json()["status"]["userInfo"]
    assert who["username"] == "eve" and set(who["groups"]) == {"devs", "night", "system:authenticated"}, who
    assert not can(t, "list", "pods", "-n", ns, conf=eve)
    refused = t.kubectl("--kubeconfig", eve, "get", "pods", "-n", ns, check=False)
    assert f'User "eve" cannot list resource "pods" in API group "" in the namespace "{ns}"' in refused.err, refused

    t.kubectl("create", "rolebinding", "devs", "--clusterrole=edit", "--group=devs", "-n", ns)
    t.eventually("eve may", lambda: can(t, "list", "pods", "-n", ns, conf=eve))
    t.kubectl("--kubeconfig", eve, "get", "pods", "-n", ns)
    t.kubectl("--kubeconfig", eve, "create", "configmap", "a", "-n", ns)
    assert not can(t, "list", "pods", "-n", "kube-system", conf=eve)
    assert not can(t, "create", "roles", "-n", ns, conf=eve)
    listed = t.kubectl("--kubeconfig", eve, "auth", "can-i", "--list", "-n", ns).out
    assert "configmaps" in listed and "selfsubjectaccessreviews.authorization.k8s.io" in listed and "[/readyz]" in listed, listed

    t.kubectl("delete", "rolebinding", "devs", "-n", ns)
    t.eventually("eve may no more", lambda: not can(t, "list", "pods", "-n", ns, conf=eve))
    assert can(t, "*", "*") and can(t, "get", "/metrics") and not can(t, "get", "/metrics", conf=eve)


def test_resource_names_and_subresources(t):
    ns = t.namespace()
    ann = as_user(t, "ann")
    t.kubectl("create", "role", "one", "--verb=get", "--resource=configmaps", "--resource-name=mine", "-n", ns)
    t.kubectl("create", "role", "scale", "--verb=update,patch", "--resource=deployments.apps/scale", "-n", ns)
    for role in ("one", "scale"):
        t.kubectl("create", "rolebinding", role, f"--role={role}", "--user=ann", "-n", ns)
    t.eventually("ann may", lambda: can(t, "patch", "deployments.apps", "--subresource=scale", "-n", ns, conf=ann))
    assert can(t, "get", "configmaps/mine", "-n", ns, conf=ann) and not can(t, "get", "configmaps/yours", "-n", ns, conf=ann)
    assert not can(t, "patch", "deployments.apps", "-n", ns, conf=ann)


def test_a_token_writes_and_reads_objects_of_full_size(t):
    ns = t.namespace()
    t.kubectl("create", "serviceaccount", "robot", "-n", ns)
    t.kubectl("create", "role", "writer", "--verb=create,get", "--resource=secrets", "-n", ns)
    t.kubectl("create", "rolebinding", "writer", "--role=writer", f"--serviceaccount={ns}:robot", "-n", ns)
    conf = as_user(t, "robot", token=t.kubectl("create", "token", "robot", "-n", ns).out.strip())
    t.eventually("the robot may", lambda: can(t, "create", "secrets", "-n", ns, conf=conf))
    data = {"a": base64.b64encode(bytes(1_000_000)).decode()}
    secret = t.write("large.json", json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "large"}, "data": data}))
    made = t.kubectl("--kubeconfig", conf, "create", "--validate=false", "-f", secret, "-n", ns, "-o", "json").json()
    assert made["data"] == data


def test_a_service_account_asks_with_its_token(t):
    ns = t.namespace()
    t.kubectl("create", "serviceaccount", "robot", "-n", ns)
    token = t.kubectl("create", "token", "robot", "-n", ns, "--duration=15m").out.strip()
    claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
    assert claims["exp"] - claims["iat"] == 900 and claims["sub"] == f"system:serviceaccount:{ns}:robot", claims
    conf = as_user(t, "robot", token=token)
    refused = t.kubectl("--kubeconfig", conf, "get", "secrets", "-n", ns, check=False)
    assert f'User "system:serviceaccount:{ns}:robot" cannot list resource "secrets"' in refused.err, refused
    t.kubectl("create", "role", "reader", "--verb=get,list", "--resource=secrets", "-n", ns)
    t.kubectl("create", "rolebinding", "reader", "--role=reader", f"--serviceaccount={ns}:robot", "-n", ns)
    t.eventually("the robot may", lambda: can(t, "list", "secrets", "-n", ns, conf=conf))
    # Every board takes it, whichever made it.
    for board in (1, 2, 3):
        server = f"https://{t.cluster.addresses[board - 1]}:6444"
        t.kubectl("--kubeconfig", conf, "--server", server, "get", "secrets", "-n", ns)
        who = t.kubectl("--kubeconfig", conf, "--server", server, "auth", "whoami", "-o", "json").json()["status"]["userInfo"]
        assert who["username"] == f"system:serviceaccount:{ns}:robot" and f"system:serviceaccounts:{ns}" in who["groups"], who
    wrong = as_user(t, "wrong", token=token[:-8] + "AAAAAAAA")
    assert "Unauthorized" in t.kubectl("--kubeconfig", wrong, "get", "secrets", "-n", ns, check=False).err

    t.kubectl("delete", "serviceaccount", "robot", "-n", ns)
    t.eventually("the token is worth nothing", lambda: "Unauthorized" in t.kubectl(
        "--kubeconfig", conf, "get", "secrets", "-n", ns, check=False).err)


def test_a_new_token_asks_many_things_at_once(t):
    """As a controller in a pod begins, whose informers all list in the same moment."""
    ns = t.namespace()
    token = t.kubectl("create", "token", "default", "-n", ns).out.strip()
    tls = ssl.create_default_context(cafile=str(t.cluster.pki / "ca.crt"))
    clients = [http.client.HTTPSConnection(t.cluster.addresses[0], tripod_cluster.API_PORT, timeout=20, context=tls) for _ in range(24)]
    for client in clients:
        client.connect()
    question = f"GET /api/v1/namespaces/{ns}/pods HTTP/1.1\r\nHost: tripod\r\nAuthorization: Bearer {token}\r\n\r\n".encode()
    for client in clients:
        client.sock.sendall(question)
    answers = [http.client.HTTPResponse(client.sock) for client in clients]
    for answer in answers:
        answer.begin()
    assert [answer.status for answer in answers] == [403] * 24, answers  # known, and without rights
    for client in clients:
        client.close()


def test_a_token_ends_with_what_it_is_bound_to(t):
    """A pod, a Secret; and the Secret that is a token itself."""
    ns = t.namespace()
    t.kubectl("create", "serviceaccount", "robot", "-n", ns)
    t.kubectl("create", "secret", "generic", "bound", "-n", ns)
    t.kubectl("run", "bound", "--image=nginx", "-n", ns, "--overrides",
              '{"spec":{"serviceAccountName":"robot","schedulingGates":[{"name":"example.com/never"}]}}')
    legacy = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
              "metadata": {"name": "own", "annotations": {"kubernetes.io/service-account.name": "robot"}}}
    t.kubectl("create", "-n", ns, "-f", t.write("legacy.json", json.dumps(legacy)))
    filled = t.eventually("the Secret is filled", lambda: t.kubectl("get", "secret", "own", "-n", ns, "-o", "json").json()["data"]["token"])
    tokens = {("secret", "own"): base64.b64decode(filled).decode()}
    for kind in ("Secret", "Pod"):
        made = t.kubectl("create", "token", "robot", "-n", ns, f"--bound-object-kind={kind}", "--bound-object-name=bound").out.strip()
        tokens[kind.lower(), "bound"] = made
    for (kind, name), token in tokens.items():
        conf = as_user(t, "robot", token=token)
        who = t.kubectl("--kubeconfig", conf, "auth", "whoami", "-o", "json").json()["status"]["userInfo"]
        assert who["username"] == f"system:serviceaccount:{ns}:robot", who
        t.kubectl("delete", kind, name, "-n", ns, "--force", "--grace-period=0")
        t.eventually(f"the token ended with its {kind}", lambda conf=conf: "Unauthorized" in t.kubectl(
            "--kubeconfig", conf, "auth", "whoami", check=False).err)


def test_a_token_for_somebody_else_proves_nothing_here(t):
    ns = t.namespace()
    t.kubectl("create", "serviceaccount", "robot", "-n", ns)
    token = t.kubectl("create", "token", "robot", "-n", ns, "--audience=vault").out.strip()
    conf = as_user(t, "robot", token=token)
    assert "Unauthorized" in t.kubectl("--kubeconfig", conf, "auth", "whoami", check=False).err

    def reviewed(**spec):
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token, **spec}}
        return t.api().request("POST", "/apis/authentication.k8s.io/v1/tokenreviews", review)[1]["status"]
    assert not reviewed().get("authenticated"), reviewed()
    told = reviewed(audiences=["vault", "others"])
    assert told["user"]["username"] == f"system:serviceaccount:{ns}:robot" and told["audiences"] == ["vault"], told


def test_nobody_learns_whether_the_board_is_well_and_no_more(t):
    ns = t.namespace()
    t.kubectl("create", "secret", "generic", "here", "-n", ns)
    nobody = Api(ssl.create_default_context(cafile=str(t.cluster.pki / "ca.crt")), t.cluster.addresses[0], tripod_cluster.BALANCER_PORT)
    t.cleanups.callback(nobody.close)
    assert [nobody.get(path)[0] for path in ("/livez", "/readyz", "/version")] == [200] * 3
    for path in ("/api", "/apis", "/openapi/v3", "/metrics", "/nowhere", "/livez/etcd", "/apis/example.com/v1/things"):
        status, answer = nobody.get(path)
        assert status == 403 and 'User "system:anonymous" cannot ' in answer["message"], (path, answer)
    here, gone = (nobody.get(f"/api/v1/namespaces/{ns}/secrets/{name}") for name in ("here", "gone"))
    assert here[0] == 403 and json.dumps(here).replace("here", "") == json.dumps(gone).replace("gone", ""), (here, gone)


def test_whoever_acts_as_another_needs_a_right_for_each_part_of_him(t):
    name = t.namespace()  # of cluster roles, too
    poser = t.api(certificate=t.issue("poser", "/O=guests/CN=poser"))
    authentication = "authentication.k8s.io"
    parts = [("", "users", "bob"), ("", "groups", "devs"), (authentication, "uids", "7"), (authentication, "userextras/team", "reds")]
    headers = {"Impersonate-User": "bob", "Impersonate-Group": "devs", "Impersonate-Uid": "7", "Impersonate-Extra-Team": "reds"}
    rules = [{"verbs": ["impersonate"], "apiGroups": [group], "resources": [resource], "resourceNames": [value]}
             for group, resource, value in parts]

    def allow(chosen):
        role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": name}, "rules": chosen}
        t.kubectl("apply", "-f", t.write("role.json", json.dumps(role)))

    def ask():
        review = {"apiVersion": f"{authentication}/v1", "kind": "SelfSubjectReview"}
        return poser.request("POST", f"/apis/{authentication}/v1/selfsubjectreviews", review, headers=headers)
    allow(rules)
    t.cleanups.callback(t.kubectl, "delete", "clusterrole,clusterrolebinding", name, check=False)
    t.kubectl("create", "clusterrolebinding", name, f"--clusterrole={name}", "--user=poser")
    status, answer = t.eventually("he may", lambda: next((a for a in [ask()] if a[0] == 201), None))
    assert answer["status"]["userInfo"] == {"username": "bob", "uid": "7", "groups": ["devs", "system:authenticated"],
                                            "extra": {"team": ["reds"]}}, answer
    for left_out, (_, resource, _) in enumerate(parts):
        allow(rules[:left_out] + rules[left_out + 1:])
        t.eventually(f"he lacks {resource}", lambda resource=resource: f'cannot impersonate resource "{resource}"' in ask()[1].get(
            "message", ""))
    headers["Impersonate-Group"] = "system:masters"
    allow(rules)
    t.eventually("no group but that one", lambda: 'cannot impersonate resource "groups"' in ask()[1].get("message", ""))


def test_keys_change_and_tokens_go_on(t):
    ns = t.namespace()
    t.kubectl("create", "serviceaccount", "robot", "-n", ns)
    before = t.kubectl("create", "token", "robot", "-n", ns).out.strip()
    printed = t.cluster.run_tool("token", "new-key", "--kubeconfig", t.cluster.admin_conf)
    key = printed.split()[1]

    def key_of(token):
        return json.loads(base64.urlsafe_b64decode(token.split(".")[0] + "=="))["kid"]

    # The board that made the key signs with it at once; the others follow when they meet such a token.
    made = [t.kubectl("create", "token", "robot", "-n", ns, board=board).out.strip() for board in (1, 2, 3)]
    after = next(token for token in made if key_of(token) == key)
    assert key_of(before) != key
    for token in (before, after):
        for board in (1, 2, 3):
            server = f"https://{t.cluster.addresses[board - 1]}:6444"
            t.kubectl("--kubeconfig", as_user(t, "robot", token=token), "--server", server, "auth", "whoami")


def test_an_expired_certificate_is_nobodys(t):
    certificate, key = t.issue("late", "/O=system:masters/CN=late", -1)
    late = as_user(t, "late", **{"client-certificate": str(certificate), "client-key": str(key)})
    refused = t.kubectl("--kubeconfig", late, "get", "pods", check=False)
    assert refused.code != 0 and "Unauthorized" in refused.err, refused


def test_a_certificate_of_another_authority_is_nobodys(t):
    """That of etcd's peers, which the boards trust elsewhere."""
    certificate, key = t.issue("peer", "/O=system:masters/CN=kubernetes-admin", ca="etcd-ca")
    peer = as_user(t, "peer", **{"client-certificate": str(certificate), "client-key": str(key)})
    refused = t.kubectl("--kubeconfig", peer, "get", "nodes", "-o", "name", check=False)
    assert refused.code != 0 and not refused.out, refused


ROLES = """
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: made, namespace: NS}
rules:
- {apiGroups: [""], resources: [pods], verbs: [get, VERB]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: made, namespace: NS}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: made}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: SUBJECT}
"""


def test_reconcile(t):
    ns = t.namespace()
    for verb, subject in (("list", "bob"), ("watch", "eve")):
        text = ROLES.replace("NS", ns).replace("VERB", verb).replace("SUBJECT", subject)
        done = t.kubectl("auth", "reconcile", "-f", t.write("roles.yaml", text)).out
        assert "role.rbac.authorization.k8s.io/made reconciled" in done, done
    rules = t.kubectl("get", "role", "made", "-n", ns, "-o", "json").json()["rules"]
    assert {verb for rule in rules for verb in rule["verbs"]} == {"get", "list", "watch"}, rules
    for user in ("bob", "eve"):
        t.eventually(f"{user} may", lambda user=user: can(t, "get", "pods", "-n", ns, "--as", user))


def test_nobody_gives_what_he_has_not(t):
    ns = t.namespace()
    boss = as_user(t, "boss")
    t.kubectl("create", "rolebinding", "boss", "--clusterrole=admin", "--user=boss", "-n", ns)
    t.eventually("boss may", lambda: can(t, "create", "rolebindings", "-n", ns, conf=boss))
    t.kubectl("--kubeconfig", boss, "create", "rolebinding", "bob", "--clusterrole=view", "--user=bob", "-n", ns)
    refused = t.kubectl("--kubeconfig", boss, "create", "rolebinding", "root", "--clusterrole=cluster-admin", "--user=bob",
                        "-n", ns, check=False)
    assert "is attempting to grant RBAC permissions not currently held" in refused.err, refused
    posing = t.kubectl("--kubeconfig", boss, "get", "pods", "-n", ns, "--as", "kubernetes-admin", check=False)
    assert 'cannot impersonate resource "users"' in posing.err, posing
