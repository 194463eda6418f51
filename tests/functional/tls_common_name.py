"""Servers that have their name only in the common name: a board accepts them by the owner's CAs, and warns."""

import base64
import json
import ssl
import threading
from http.server import ThreadingHTTPServer

import s3_mock
from harness import run
from managed_lab import Place

PLACE, CLUSTER = Place(1), False
NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]


class Handler(s3_mock.Handler):
    """An S3 bucket, and at other paths a webhook or an API server that agrees to everything."""

    def do_GET(self):
        if self.path.startswith("/bucket"):
            return super().do_GET()
        asked = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        body = json.dumps({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
                           "response": {"uid": asked.get("request", {}).get("uid"), "allowed": True}}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_POST = do_DELETE = do_HEAD = do_GET

    def log_message(self, *_):
        pass


def issue(t, name, common_name, authority=None, *flags):
    """The path of a new certificate. Each key lies beside its certificate."""
    certificate = t.folder / f"{name}.crt"
    signer = ["-CA", authority, "-CAkey", authority.with_suffix(".key")] if authority else []
    run(["openssl", "req", "-x509", *NEW_KEY, "-subj", f"/CN={common_name}", "-keyout", certificate.with_suffix(".key"), "-out", certificate,
         *signer, *flags])
    return certificate


def serve(t, certificate):
    server = t.cleanups.enter_context(ThreadingHTTPServer((f"{t.cluster.subnet}.1", 0), Handler))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, certificate.with_suffix(".key"))
    server.socket, server.store = context.wrap_socket(server.socket, server_side=True), s3_mock.Store()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    t.cleanups.callback(server.shutdown)
    return server.server_port


def warnings(lab, name="CommonNameAccepted"):
    return [each["message"] for each in lab.status()["problems"] if each["id"] == name and each["severity"] == "warning"]


def send_alerts_to(t, certificate, authority):
    lab = t.cluster
    lab.tripod("config", "set", f"alerts.webhook=https://{lab.subnet}.1:{serve(t, certificate)}/hook", f"alerts.webhook-ca-file=@{authority}")


def test_a_certificate_in_the_ca_file_is_a_warning_before_the_first_alert(t):
    lab, host = t.cluster, f"{t.cluster.subnet}.1"
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes")
    own = issue(t, "own", host)
    send_alerts_to(t, own, own)
    lab.until("status warns", lambda: warnings(lab))
    lab.wait_healthy()
    lab.tripod("alerts", "test")
    assert len(warnings(lab)) == 1 and host in warnings(lab)[0]
    better = issue(t, "better", host, None, "-addext", f"subjectAltName=IP:{host}")
    send_alerts_to(t, better, better)
    lab.until("the warning ends", lambda: not warnings(lab))


def test_the_owners_ca_allows_a_common_name_and_the_clusters_ca_does_not(t):
    lab, host = t.cluster, f"{t.cluster.subnet}.1"
    cluster_ca, home_ca = lab.home / "pki/ca.crt", issue(t, "ca", "Home CA")
    send_alerts_to(t, issue(t, "tenant", host, cluster_ca), cluster_ca)
    refused = lab.tripod("alerts", "test", check=False)
    assert refused.code == 1 and "needs a subject alternative name" in refused.out, refused
    nas = issue(t, "nas", host, home_ca)
    send_alerts_to(t, nas, home_ca)
    lab.tripod("alerts", "test")
    lab.until("status warns", lambda: warnings(lab))
    lab.tripod("config", "set", "backup.target=s3://bucket/lab", f"backup.s3-endpoint=https://{host}:{serve(t, nas)}",
               f"backup.s3-ca-file=@{home_ca}", f"backup.s3-credentials-file=@{t.write('key', s3_mock.CREDENTIALS)}",
               f"backup.passphrase-file=@{t.write('passphrase', 'correct horse battery staple')}")
    lab.tripod("backup", "--now")
    lab.until("the backup warns", lambda: any("common name" in each for each in warnings(lab, "BackupWarning")))


def test_a_ca_bundle_of_the_api_allows_a_common_name(t):
    lab = t.cluster

    def create(api_version, kind, name, **fields):
        manifest = {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}
        lab.kubectl("create", "-f", t.write("object.json", json.dumps(manifest)))

    def service_with_bundle(name):
        certificate = issue(t, name, f"{name}.default.svc")
        create("v1", "Service", name, spec={"ports": [{"port": 443}]})
        create("v1", "Endpoints", name, subsets=[{"addresses": [{"ip": f"{lab.subnet}.1"}], "ports": [{"port": serve(t, certificate)}]}])
        return {"service": {"namespace": "default", "name": name}, "caBundle": base64.b64encode(certificate.read_bytes()).decode()}

    create("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "a", webhooks=[{
        "name": "hook.home.test", "clientConfig": service_with_bundle("hook"), "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}]}])
    lab.until("the webhook agrees", lambda: lab.kubectl("create", "secret", "generic", "a", "--dry-run=server")
              and any("hook.default.svc" in each for each in warnings(lab)))
    create("apiregistration.k8s.io/v1", "APIService", "v1.home.test",
           spec={"group": "home.test", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1, **service_with_bundle("api")})
    lab.until("the aggregated server is reached", lambda: any("api.default.svc" in each for each in warnings(lab)))
