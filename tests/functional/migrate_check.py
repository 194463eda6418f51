"""`tripod export --check`: the report on a repository, the set-up that it proposes, and the report on the cluster that results."""

import shlex

import pod_machines
from harness import ROOT

PLACE, CLUSTER = pod_machines.Place(), False
APPLICATION = (ROOT / "tests/fuzz/corpus/migration_check/k3s.yaml").read_text()


def repository(t):
    folder = t.cluster.folder / "repository"
    for name, text in {"apps/notes.yaml": APPLICATION, "apps/broken.yml": "a: b: c", "chart/Chart.yaml": "dependencies: [{name: gitea}]",
                       "chart/templates/route.yaml": "apiVersion: traefik.io/v1alpha1\nkind: IngressRoute\nspec: {{ .Values.route }}"}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def verdicts(report):
    return {each["subject"]: (each["verdict"], *each["findings"]) for each in report["workloads"]}


def test_a_repository_is_checked_without_a_cluster(t):
    report = t.cluster.tripod("export", "--check", "--manifests", repository(t), "-o=json").json()
    assert verdicts(report) == {"Deployment home/notes": ("needs-change", "old-ranges", "host-path", "control-plane-label", "sysctls"),
                                "HelmRelease flux-system/longhorn": ("replaced", "longhorn"), "chart gitea": ("not-checked",)}, report
    assert [each["subject"].split("/")[-1] for each in report["notChecked"]] == ["broken.yml", "route.yaml"]
    assert [each["detail"] for each in report["notSaved"]] == ["the host path /srv/photos"]
    assert [(each["claim"], each["target"]) for each in report["copied"]] == [("home/notes", "replicated")]


def test_the_proposed_command_sets_up_the_old_ranges(t):
    lab = t.cluster
    text = lab.tripod("export", "--check", "--manifests", repository(t)).out.replace("\\\n", "")
    arguments = text.partition("tripod adopt --dir home")[2].splitlines()[0].replace("FIRST-LAST", f"{lab.subnet}.200-{lab.subnet}.209")
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--yes", *shlex.split(arguments), "kubelet.cluster-domain=k8s.test")
    assert lab.kubectl("get", "service/kubernetes", "-o=jsonpath={.spec.clusterIP}").out == "10.43.0.1"
    lab.until("pods get the old range", lambda: lab.kubectl("get", "nodes", "-o=jsonpath={..podCIDR}").out == "10.42.0.0/24")
    lab.until("Traefik has an address", lambda: f"{lab.subnet}.200" in lab.kubectl("get", "services", "-A").out)


def test_a_cluster_is_checked_without_printing_secrets(t):
    lab = t.cluster
    lab.kubectl("create", "deployment", "web", "--image=web.test/web", "--replicas=0")
    lab.kubectl("create", "secret", "generic", "database", "--from-literal=url=hunter2@10.43.7.7")
    command = ["export", "--check", "--kubeconfig", lab.home / "admin.conf"]
    done = lab.tripod(*command, "-o=json")
    report = done.json()
    assert verdicts(report) == {"DaemonSet ingress/traefik": ("replaced", "traefik"), "Deployment default/web": ("works",)}, report
    changes = {each["id"]: [use["subject"] for use in each["uses"]] for each in report["findings"] if each["verdict"] == "needs-change"}
    assert changes == {"old-ranges": ["Secret default/database"]}, changes
    assert {each["name"]: each["value"] for each in report["setup"]} == {
        "--service-cidr": "10.43.0.0/16", "controller-manager.cluster-cidr": "10.42.0.0/16",
        "--load-balancer-pool": f"{lab.subnet}.200", "ingress.controller": "traefik"}, report["setup"]
    assert lab.tripod(*command, "-n=default", "-o=json").json()["setup"] == report["setup"]
    folder = lab.folder / "one-namespace"
    lab.tripod("export", folder, "-n=default", "--yes")
    assert [path.relative_to(folder).parts[0] for path in folder.rglob("IngressClass*/*")] == ["old-cluster"]
    assert "a part of the bundled Traefik" in lab.tripod("import", folder, "--yes", "-o=json").out
    printed = " ".join((done.out + lab.tripod(*command).out).split())
    assert "cannot be seen through the API" in printed and "hunter2" not in printed and "10.43.7.7" not in printed
