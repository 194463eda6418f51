"""The projections clusterTrustBundle and podCertificate in real pods, with a signer of the test's own."""

import re
from pathlib import Path

import image_files
from certificate_builder import openssl
from harness import run
from live_files import files_containing
from pod_features import restart_server
from pod_lab import Boards, apply, busybox_image, fresh_namespace, pod, status, wait_phase
from pod_signer import BUNDLES, SIGNER, Signer, bundle, outcome, requests_in

PLACE = Boards(1)
TLS_IMAGE = "example.com/openssl:1"
KEY_TYPES = {"ED25519": "ED25519", "ECDSAP256": "P-256", "ECDSAP384": "P-384", "ECDSAP521": "P-521", "RSA3072": "3072 bit", "RSA4096": "4096 bit"}


def import_tls_image(t):
    files = ["/usr/bin/openssl", *re.findall(r"/\S+", run(["ldd", "/usr/bin/openssl"]).out)]
    layer = image_files.tar([image_files.entry(name[1:], Path(name).read_bytes(), mode=0o755) for name in files])
    t.cluster.import_image(image_files.Image([*busybox_image().layers, layer], {"Env": ["OPENSSL_CONF=/dev/null"]}), TLS_IMAGE)


def mounting(name, command="sleep 3600", container=None, **volumes):
    """`volumes`: the sources of each; it is mounted under its name."""
    return pod(name, command, container={"volumeMounts": [{"name": each, "mountPath": f"/{each}"} for each in volumes]} | (container or {}),
               volumes=[{"name": each, "projected": {"sources": sources}} for each, sources in volumes.items()])


def anchors(path, **how):
    return {"clusterTrustBundle": {"path": path} | how}


def certificate(**how):
    return {"podCertificate": {"signerName": SIGNER, "keyType": "ECDSAP256", "credentialBundlePath": "own.pem"} | how}


def publish(t, *bundles):
    api = t.api()
    for each in bundles:
        api.must("POST", BUNDLES, each)
        t.cleanups.callback(t.request, "DELETE", f"{BUNDLES}/{each['metadata']['name']}")


def read(t, namespace, name, path):
    return t.kubectl("exec", "-n", namespace, name, "--", "cat", path).out


def certificates_in(text):
    return sorted(re.findall(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n", text, re.DOTALL))


def wait_event(t, namespace, name, text):
    t.eventually(f"an event of {name} says `{text}`", lambda: any(
        text in each["message"] for each in t.get(f"/api/v1/namespaces/{namespace}/events?fieldSelector=involvedObject.name%3D{name}")["items"]))


def tls_pod(name, command, **how):
    trust = anchors("ca.pem", signerName=SIGNER, labelSelector={})
    return mounting(name, command, {"image": TLS_IMAGE, "imagePullPolicy": "Never"}, keys=[certificate(**how), trust])


def start_tls_pair(t, namespace, **how):
    """The server reads its files anew for each connection, and demands a certificate from the client."""
    serve = "while :; do openssl s_server -accept 8443 -naccept 1 -www -cert /keys/own.pem -CAfile /keys/ca.pem -Verify 1 -verify_return_error; done"
    apply(t, namespace, tls_pod("server", serve, **how), tls_pod("client", "sleep 3600"))
    wait_phase(t, namespace, "client", "Running")
    return wait_phase(t, namespace, "server", "Running")["podIP"]


def connect(t, namespace, address, host="server", flags="-cert /keys/own.pem"):
    """Prints the certificate of the server, and then the one that the server got."""
    command = (f"echo 'GET / HTTP/1.0' | openssl s_client -connect {address}:8443 -ign_eof -CAfile /keys/ca.pem -verify_return_error "
               f"-verify_hostname {host} {flags}")
    return t.kubectl("exec", "-n", namespace, "client", "--", "sh", "-c", command, check=False)


def test_a_pod_mounts_trust_bundles(t):
    namespace, signer = fresh_namespace(t), Signer(t.folder)
    live, old, plain, *many = (str(signer.authority()) for _ in range(153))
    publish(t, bundle("live", live, signer=SIGNER, state="live"), bundle("old", old, live, signer=SIGNER, state="old"), bundle("plain", plain),
            *(bundle(f"n{number}", each, signer="example.com/many") for number, each in enumerate(many)))
    unmatched = {"signerName": SIGNER, "labelSelector": {"matchLabels": {"state": "later"}}}
    wanted = {"named": ({"name": "example.com:pods:live"}, [live]), "plain": ({"name": "plain"}, [plain]),
              "all": ({"signerName": SIGNER, "labelSelector": {}}, [live, old]),
              "chosen": ({"signerName": SIGNER, "labelSelector": {"matchLabels": {"state": "live"}}}, [live]),
              "many": ({"signerName": "example.com/many", "labelSelector": {}}, many),
              "unmatched": (unmatched | {"optional": True}, []), "no-selector": ({"signerName": SIGNER, "optional": True}, []),
              "missing": ({"name": "later", "optional": True}, [])}
    apply(t, namespace, mounting("reader", first=[anchors(path, **how) for path, (how, _) in wanted.items()], second=[anchors("ca", name="plain")]),
          mounting("by-name", first=[anchors("ca", name="later")]), mounting("by-query", first=[anchors("ca", **unmatched)]))
    wait_phase(t, namespace, "reader", "Running")
    for path, (_, expected) in wanted.items():
        assert certificates_in(read(t, namespace, "reader", f"/first/{path}")) == sorted(expected), path
    assert read(t, namespace, "reader", "/second/ca") == plain
    wait_event(t, namespace, "by-name", 'ClusterTrustBundle "later" not found')
    wait_event(t, namespace, "by-query", "matched zero ClusterTrustBundles")
    assert [status(t, namespace, name)["phase"] for name in ("by-name", "by-query")] == ["Pending"] * 2
    publish(t, bundle("later", old), bundle("later", plain, signer=SIGNER, state="later"))
    for name, expected in (("by-name", old), ("by-query", plain)):
        wait_phase(t, namespace, name, "Running")
        assert read(t, namespace, name, "/first/ca") == expected
    t.eventually("a running pod gets the change", lambda: read(t, namespace, "reader", "/first/missing") == old, 90, 2)


def test_two_pods_know_each_other_by_their_certificates(t):
    namespace, signer = fresh_namespace(t), Signer(t.folder)
    import_tls_image(t)
    publish(t, bundle("ca", signer.ca, signer=SIGNER))
    t.cleanups.enter_context(signer.serving(t.api(), namespace))
    address = start_tls_pair(t, namespace, maxExpirationSeconds=3600, userAnnotations={"example.com/host": "shop.example.com"})
    answers = {each["spec"]["podName"]: each for each in signer.answered}
    assert {name: each["spec"]["maxExpirationSeconds"] for name, each in answers.items()} == {"server": 3600, "client": 86400}
    assert answers["server"]["spec"]["unverifiedUserAnnotations"] == {"example.com/host": "shop.example.com"}
    seen = t.eventually("they connect", lambda: (done := connect(t, namespace, address, "shop.example.com")).code == 0 and done.out)
    assert certificates_in(seen) == sorted(each["status"]["certificateChain"] for each in answers.values()), seen
    t.eventually("a client without one is refused", lambda: "certificate required" in connect(t, namespace, address, flags="").err)
    own = read(t, namespace, "server", "/keys/own.pem")
    assert own.startswith("-----BEGIN PRIVATE KEY-----"), own[:40]
    assert files_containing(t.cluster.board(1).data, TLS_IMAGE), "the search must find what is on the disk"
    assert not (found := files_containing(t.cluster.board(1).data, own.splitlines()[2])), found
    restart_server(t)
    apply(t, namespace, mounting("later", keys=[certificate()]))
    wait_phase(t, namespace, "later", "Running")
    assert t.eventually("it is read", lambda: read(t, namespace, "server", "/keys/own.pem")) == own
    assert sorted(each["spec"]["podName"] for each in t.get(requests_in(namespace))["items"]) == ["client", "later", "server"]
    t.kubectl("delete", "pod", "later", "-n", namespace)
    t.eventually("the request goes with its pod", lambda: len(t.get(requests_in(namespace))["items"]) == 2, 60)


def test_every_type_of_key_fits_its_certificate(t):
    namespace = fresh_namespace(t)
    t.cleanups.enter_context(Signer(t.folder).serving(t.api(), namespace))
    apply(t, namespace, mounting("all", keys=[certificate(keyType=kind, credentialBundlePath=f"{kind}.pem", keyPath=f"{kind}.key",
                                                          certificateChainPath=f"{kind}.crt") for kind in KEY_TYPES]))
    t.eventually("it runs", lambda: status(t, namespace, "all")["phase"] == "Running", 120)
    for kind, description in KEY_TYPES.items():
        key, chain, both = (read(t, namespace, "all", f"/keys/{kind}.{end}").encode() for end in ("key", "crt", "pem"))
        assert both == key + chain, kind
        assert description in openssl("pkey", "-check", "-text", "-noout", stdin=key).decode(), kind
        assert openssl("pkey", "-pubout", stdin=key) == openssl("x509", "-pubkey", "-noout", stdin=chain), kind


def test_a_pod_says_why_it_has_no_certificate(t):
    namespace = fresh_namespace(t)
    t.cleanups.enter_context(Signer(t.folder).serving(t.api(), namespace, lambda _: outcome("Denied", "not on the list")))
    apply(t, namespace, mounting("denied", keys=[certificate()]), mounting("unheard", keys=[certificate(signerName="example.com/nobody")]))
    wait_event(t, namespace, "denied", "not on the list")
    wait_event(t, namespace, "unheard", "the signer example.com/nobody has not answered")
    assert [status(t, namespace, name)["phase"] for name in ("denied", "unheard")] == ["Pending"] * 2
    assert len(t.get(requests_in(namespace))["items"]) == 2


def test_the_paths_of_a_volume_are_cleaned_and_checked(t):
    namespace = fresh_namespace(t)
    ca = {"name": "kube-root-ca.crt"}

    def at(*paths):
        return [{"configMap": ca | {"items": [{"key": "ca.crt", "path": path} for path in paths]}}]
    apply(t, namespace, mounting("dots", keys=at("./ca.pem", "a//./b")), mounting("nested", keys=at("tls", "tls-2", "tls/ca.pem")),
          mounting("reserved", keys=at("./..data")))
    wait_phase(t, namespace, "dots", "Running")
    assert {read(t, namespace, "dots", path) for path in ("/keys/ca.pem", "/keys/a/b")} == {(t.cluster.pki / "ca.crt").read_text()}
    wait_event(t, namespace, "nested", '"tls" is a file, so it cannot be the folder of "tls/ca.pem"')
    wait_event(t, namespace, "reserved", "no valid path for a file")
