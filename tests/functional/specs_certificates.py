"""The API of ClusterTrustBundles and PodCertificateRequests. specs_api.py has their ordinary verbs, and pod_certificates.py their use in pods."""

import base64
import json
import textwrap
import time

from pod_signer import BUNDLES, SIGNER, Signer, bundle, key_request, outcome, requests_in, stamp

BOARDS = 1
RBAC = "/apis/rbac.authorization.k8s.io/v1"
DAY = 86400


def grant(t, user, *rules):
    """`rules`: (verb, resource, names) in the group certificates.k8s.io. A later call replaces them."""
    role = {"rules": [{"apiGroups": ["certificates.k8s.io"], "verbs": [verb], "resources": [resource], "resourceNames": names}
                      for verb, resource, names in rules]}
    api = t.api()
    if api.request("POST", f"{RBAC}/clusterroles", role | {"metadata": {"name": user}})[0] == 409:
        api.must("PATCH", f"{RBAC}/clusterroles/{user}", role)
        return
    api.must("POST", f"{RBAC}/clusterrolebindings", {"metadata": {"name": user}, "subjects": [{"kind": "User", "name": user}],
                                                     "roleRef": {"kind": "ClusterRole", "name": user}})


def request(name="one", **spec):
    return {"metadata": {"name": name}, "spec": {
        "signerName": SIGNER, "podName": "web", "podUID": "1", "serviceAccountName": "default", "serviceAccountUID": "2", "nodeName": "a",
        "nodeUID": "3", "stubPKCS10Request": key_request()} | spec}


def pod_with(name, source, **spec):
    return {"metadata": {"name": name}, "spec": {
        "containers": [{"name": "main", "image": "app:1"}], "volumes": [{"name": "keys", "projected": {"sources": [source]}}], **spec}}


def namespace_with_account(t):
    namespace = t.namespace()
    return namespace, t.eventually("it has a service account", lambda: t.get(f"/api/v1/namespaces/{namespace}/serviceaccounts/default"))


def warnings_for(t, item, namespace="default"):
    return t.kubectl("create", "-n", namespace, "--dry-run=server", "-f", "-", stdin=json.dumps(item)).err


def test_a_trust_bundle_is_checked(t):
    api, signer = t.api(), Signer(t.folder)
    good = bundle("one", signer.ca, signer=SIGNER)
    for text, why in (("", "at least one trust anchor"), (str(signer.ca) * 2, "duplicate trust anchor"),
                      (str(signer.builder.issue(signer.ca, [])), "does not have the CA bit set"),
                      (signer.ca.key.file.read_text(), "bad block type"),
                      (str(signer.ca) + textwrap.indent(signer.ca.key.file.read_text(), "  "), "has a private key"),
                      (str(signer.ca).replace("MII", "MIA", 1), "does not parse")):
        refusal = api.refused(422, why, "POST", BUNDLES, good | {"spec": good["spec"] | {"trustBundle": text}})
        assert "BEGIN" not in str(refusal), refusal
    api.refused(422, "must be named with prefix example.com:pods:", "POST", BUNDLES, good | {"metadata": {"name": "one"}})
    api.refused(422, 'must not have ":"', "POST", BUNDLES, bundle("a:b", signer.ca))
    assert warnings_for(t, good) == ""
    assert "do not get 1 of its PEM blocks" in warnings_for(t, bundle("two", signer.ca, textwrap.indent(str(signer.authority()), "  ")))
    grant(t, "publisher", ("create", "clustertrustbundles", []))
    publisher = t.api(certificate=t.issue("publisher", "/CN=publisher"))
    t.eventually("a bundle without a signer needs no more", lambda: publisher.must("POST", BUNDLES, bundle("plain", signer.ca)))
    publisher.refused(403, "not permitted to attest", "POST", BUNDLES, good)
    grant(t, "publisher", ("create", "clustertrustbundles", []), ("attest", "signers", ["example.com/*"]))
    t.eventually("the right to attest is enough", lambda: publisher.must("POST", BUNDLES, good))
    api.refused(422, "spec.signerName", "PATCH", f"{BUNDLES}/example.com:pods:one", {"spec": {"signerName": "example.com/other"}})
    found = api.must("GET", f"{BUNDLES}?fieldSelector=spec.signerName%3D{SIGNER}")["items"]
    assert [each["spec"] for each in found] == [good["spec"]], found


def test_the_ca_of_the_api_server_is_published(t):
    def published():
        return t.get(f"{BUNDLES}?fieldSelector=spec.signerName%3Dkubernetes.io/kube-apiserver-serving")["items"]
    first, = t.eventually("it is there", published)
    assert first["spec"]["trustBundle"] == (t.cluster.pki / "ca.crt").read_text(), first
    t.request("DELETE", f"{BUNDLES}/{first['metadata']['name']}")
    again, = t.eventually("it is back", published)
    assert again["spec"] == first["spec"] and again["metadata"]["uid"] != first["metadata"]["uid"], again


def test_a_node_asks_only_for_its_own_pods(t):
    api, (namespace, account) = t.api(), namespace_with_account(t)
    uids, pods = {}, {}
    for name in "ab":
        uids[name] = api.must("POST", "/api/v1/nodes", {"metadata": {"name": name}})["metadata"]["uid"]
        t.cleanups.callback(api.request, "DELETE", f"/api/v1/nodes/{name}")
        source = {"podCertificate": {"signerName": SIGNER, "keyType": "ED25519", "credentialBundlePath": "all.pem"}}
        pods[name] = api.must("POST", f"/api/v1/namespaces/{namespace}/pods", pod_with(f"on-{name}", source, nodeName=name))["metadata"]
    a, b = (t.api(certificate=t.issue(name, f"/O=system:nodes/CN=system:node:{name}")) for name in "ab")
    own = {"podName": "on-a", "podUID": pods["a"]["uid"], "serviceAccountName": "default", "serviceAccountUID": account["metadata"]["uid"],
           "nodeName": "a", "nodeUID": uids["a"]}
    path = requests_in(namespace)
    b.refused(403, "spec.nodeName set to itself", "POST", path, request(**own))
    b.refused(403, "bound to it", "POST", path, request(**own | {"nodeName": "b", "nodeUID": uids["b"]}))
    for wrong, why in (({"podUID": pods["b"]["uid"]}, "podUID"), ({"nodeUID": uids["b"]}, "nodeUID"),
                       ({"serviceAccountUID": "1"}, "serviceAccountUID"),
                       ({"serviceAccountName": "other"}, "serviceAccountName"), ({"signerName": "example.com/other"}, "does not mount")):
        a.refused(403, why, "POST", path, request(**own | wrong))
    assert api.must("GET", path)["items"] == []
    a.must("POST", path, request(**own))
    t.eventually("it reads its request", lambda: a.must("GET", f"{path}/one"))
    assert len(a.must("GET", f"{path}?fieldSelector=spec.nodeName%3Da")["items"]) == 1
    assert [b.get(each)[0] for each in (f"{path}/one", path, f"{path}?fieldSelector=spec.nodeName%3Da")] == [403] * 3
    assert a.request("PATCH", f"{path}/one/status", {"status": outcome("Denied")}, "application/merge-patch+json")[0] == 403


def test_a_request_proves_its_key(t):
    api, path = t.api(), requests_in(t.namespace())
    curve = "ec -pkeyopt ec_paramgen_curve:"
    for number, kind in enumerate(("ed25519", f"{curve}P-256", f"{curve}P-384", f"{curve}P-521", "rsa:3072")):
        made = key_request(kind)
        api.must("POST", path, request(f"good-{number}", stubPKCS10Request=made))
        forged = bytearray(base64.b64decode(made))
        forged[-5] ^= 1
        api.refused(422, "invalid signature", "POST", path, request(stubPKCS10Request=base64.b64encode(forged).decode()))
    for made, why in ((key_request("rsa:2048"), "3072 or 4096"), (key_request(f"{curve}P-224"), "P256, P384, or P521"), ("AAAA", "valid PKCS#10")):
        api.refused(422, why, "POST", path, request(stubPKCS10Request=made))
    api.refused(422, "immutable", "PATCH", f"{path}/good-0", {"spec": {"stubPKCS10Request": key_request()}})


def test_an_answer_must_fit_its_request(t):
    api, path, signer = t.api(), requests_in(t.namespace()), Signer(t.folder)
    assert api.must("POST", path, request("usual"))["spec"]["maxExpirationSeconds"] == DAY
    spec = api.must("POST", path, request(maxExpirationSeconds=7200))["spec"]
    good, status = signer.issued(spec), f"{path}/one/status"
    for wrong, why in ((signer.issued(spec | {"stubPKCS10Request": key_request()}), "not issued to the requested public key"),
                       (signer.issued(spec, lifetime=7201), "must be <= spec.maxExpirationSeconds"),
                       (signer.issued(spec, lifetime=3599), ">= 1 hour"),
                       (signer.issued(spec, age=400), "within 5 minutes"),
                       (signer.issued(spec, refresh_after=599), "10 minutes after status.notBefore"),
                       (signer.issued(spec, refresh_after=6601), "10 minutes before status.notAfter"),
                       (good | {"notBefore": stamp(time.time() - 100)}, "NotBefore time encoded"),
                       (good | {"notAfter": stamp(2e9)}, "status.notAfter"),
                       (good | {"beginRefreshAt": None}, "status.beginRefreshAt"),
                       (good | {"certificateChain": "none"}, "at least one certificate"),
                       (good | outcome("Denied"), "must be empty when denying"),
                       (good | {"conditions": good["conditions"] + outcome("Failed")["conditions"]}, "at most one condition")):
        api.refused(422, why, "PATCH", status, {"status": wrong})
    grant(t, "signer", ("patch", "podcertificaterequests/status", []), ("sign", "signers", ["example.com/other"]))
    own = t.api(certificate=t.issue("signer", "/CN=signer"))
    t.eventually("another signer is refused", lambda: own.refused(422, 'not permitted to "sign"', "PATCH", status, {"status": good}))
    grant(t, "signer", ("patch", "podcertificaterequests/status", []), ("sign", "signers", [SIGNER]))
    assert t.eventually("its own signer answers", lambda: own.must("PATCH", status, {"status": good}))["status"] == good
    api.refused(422, "immutable after", "PATCH", status, {"status": outcome("Denied")})
    rows = t.kubectl("get", "podcertificaterequests", "-A", "--no-headers", "--field-selector=metadata.name=one,spec.nodeName=a").out
    assert "Issued" in rows.split(), rows


def test_a_pod_asks_for_between_an_hour_and_91_days(t):
    api, (namespace, _) = t.api(), namespace_with_account(t)
    pods = f"/api/v1/namespaces/{namespace}/pods?dryRun=All"

    def asking(seconds, signer=SIGNER):
        return pod_with("web", {"podCertificate": {"signerName": signer, "keyType": "ED25519", "keyPath": "key", "maxExpirationSeconds": seconds}})
    for seconds in (3600, 91 * DAY):
        api.must("POST", pods, asking(seconds))
    api.refused(422, "maxExpirationSeconds must be >= 3600", "POST", pods, asking(3599))
    api.refused(422, "maxExpirationSeconds must be <= 7862400", "POST", pods, asking(91 * DAY + 1))
    api.refused(422, "maxExpirationSeconds must be <= 86400", "POST", pods, asking(DAY + 1, "kubernetes.io/pods"))


def test_a_certificate_in_a_sub_path_gets_a_warning(t):
    namespace, _ = namespace_with_account(t)
    pod = pod_with("web", {"podCertificate": {"signerName": SIGNER, "keyType": "ED25519", "keyPath": "key"}}) | {"apiVersion": "v1", "kind": "Pod"}
    for mount, is_warned in (({}, False), ({"subPath": "key"}, True), ({"subPathExpr": "key"}, True)):
        pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "keys", "mountPath": "/keys"} | mount]
        assert ("never gets a renewed certificate" in warnings_for(t, pod, namespace)) == is_warned, mount
