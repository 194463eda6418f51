"""The life of a release, as a home user has it with helm 3 and helm 4: a chart with a dependency, custom kinds, hooks and tests."""

import base64
import shutil

from harness import ROOT, Failure, run

NODES = 2
VARIANTS = ["helm-3", "helm-4"]
CHARTS = ROOT / "tests/functional/charts"
UNDONE = {"helm-3": "--atomic", "helm-4": "--rollback-on-failure"}
ON_THE_SERVER = {"helm-3": "--validate", "helm-4": "--dry-run=server"}
ALL = "deployments,statefulsets,services,jobs,ingresses,hpa,pdb,networkpolicies,roles,rolebindings,serviceaccounts,configmaps,secrets"


class Helm:
    """One version of it, with a folder of its own for what it remembers."""

    def __init__(self, t, version, namespace):
        self.t, self.program, self.namespace = t, t.client(version), namespace
        self.environment = {"HOME": str(t.folder / version), "KUBECONFIG": str(t.cluster.admin_conf)}

    def __call__(self, *arguments, **how):
        return run([self.program, *arguments, "-n", self.namespace], env=self.environment, **how)

    def history(self, release):
        return [(r["revision"], r["status"]) for r in self("history", release, "-o", "json").json()]


def images(t, namespace):
    """What the pods of the web application run."""
    pods = t.kubectl("get", "pods", "-n", namespace, "-l", "app.kubernetes.io/component=web", "-o", "json").json()["items"]
    return {p["spec"]["containers"][0]["image"] for p in pods if "deletionTimestamp" not in p["metadata"]}


def password(t, namespace):
    return t.kubectl("get", "secret", "shop-db", "-n", namespace, "-o", "jsonpath={.data.password}").out


def installed(t, helm, chart, undone):
    """Ready when helm returns, with all that belongs to it."""
    said = helm("install", "shop", chart, "--wait", undone, "--timeout=60s", timeout=90).out
    assert "STATUS: deployed" in said and "shop is at http://shop.example.com/" in said, said
    assert images(t, helm.namespace) == {"web:1"}
    ready = t.kubectl("get", "statefulset", "shop-db", "-n", helm.namespace, "-o", "jsonpath={.status.readyReplicas}").out
    assert ready == "2", ready
    assert t.kubectl("get", "coupon", "shop-welcome", "-n", helm.namespace, "-o", "jsonpath={.spec.percent}").out == "10"
    server = t.kubectl("version", "-o", "json").json()["serverVersion"]["gitVersion"]
    assert t.kubectl("get", "configmap", "shop", "-n", helm.namespace, "-o", "jsonpath={.data.kubernetes}").out == server
    kept = t.kubectl("get", "secrets", "-n", helm.namespace, "-l", "owner=helm", "-o", "json").json()["items"]
    assert [s["type"] for s in kept] == ["helm.sh/release.v1"], kept
    assert base64.b64decode(kept[0]["data"]["release"])


def upgraded(t, helm, chart, undone):
    """An upgrade that never gets ready goes back by itself; the password made at the start stays."""
    before = password(t, helm.namespace)
    helm("upgrade", "shop", chart, "--set", "image.tag=2", "--wait", undone, "--timeout=60s", timeout=90)
    assert images(t, helm.namespace) == {"web:2"}
    failed = helm("upgrade", "shop", chart, "--set", "image.tag=3,ready=false", "--wait", undone, "--timeout=5s", check=False)
    assert failed.code and "has been rolled back" in failed.err, failed
    t.eventually("the version of before runs alone", lambda: images(t, helm.namespace) == {"web:2"})
    assert helm.history("shop") == [(1, "superseded"), (2, "superseded"), (3, "failed"), (4, "deployed")], helm.history("shop")
    assert len(before) > 20 and password(t, helm.namespace) == before


def somebody_else_scaled(t, helm, version):
    """helm 4 applies on the server, where what somebody else changed is a conflict; helm 3 overwrites it."""
    t.kubectl("scale", "deployment", "shop-sessions", "--replicas=1", "-n", helm.namespace)
    if version == "helm-4":
        refused = helm("rollback", "shop", "1", check=False)
        assert refused.code and 'with subresource "scale" using apps/v1: .spec.replicas' in refused.err, refused
    helm("rollback", "shop", "1", "--wait", *(["--force-conflicts"] if version == "helm-4" else []))
    assert t.kubectl("get", "deployment", "shop-sessions", "-n", helm.namespace, "-o", "jsonpath={.spec.replicas}").out == "2"
    t.eventually("the first version runs again", lambda: images(t, helm.namespace) == {"web:1"})


def test_life_of_a_release(t):
    version = t.kubectl_name
    t.kubectl_name = "kubectl-sid"
    helm = Helm(t, version, t.namespace())
    sources = t.folder / f"charts-{version}"
    shutil.copytree(CHARTS, sources)
    helm("dependency", "update", sources / "shop")
    helm("lint", "--strict", sources / "shop")
    helm("package", sources / "shop", "-d", t.folder)
    chart = t.folder / "shop-0.3.0.tgz"

    installed(t, helm, chart, UNDONE[version])
    assert "kind: HorizontalPodAutoscaler" in helm("template", "shop", chart, ON_THE_SERVER[version]).out
    upgraded(t, helm, chart, UNDONE[version])
    assert "Succeeded" in helm("test", "shop").out
    somebody_else_scaled(t, helm, version)

    helm("uninstall", "shop", "--wait")
    left = t.kubectl("get", ALL, "-n", helm.namespace, "-o", "name").out.split()
    if sorted(left) != ["configmap/kube-root-ca.crt", "serviceaccount/default"]:
        raise Failure(f"left behind: {left}")
    claims = t.kubectl("get", "pvc", "-n", helm.namespace, "-o", "name").out.split()
    assert len(claims) == 2, claims  # those of a StatefulSet stay, as the data in them
