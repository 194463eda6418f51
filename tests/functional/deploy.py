"""`tripod deploy`, a pod's details in the console, and the objects of the ingress that the boards apply. Traefik itself runs in console_apps."""

import json

import pod_lab
import pod_machines
from console_client import Console
from harness import ROOT

PLACE, CLUSTER = pod_machines.Place(), False
EXAMPLE = (ROOT / "config/examples/notes.yaml").read_text().replace("replicated", "local-path")


def manifest(t, *objects):
    return t.write("manifest.yaml", "\n---\n".join(each if isinstance(each, str) else json.dumps(each) for each in objects))


def config_map(name, **more):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, **more}


def deploy(t, *objects, flags=()):
    done = t.cluster.tripod("deploy", manifest(t, *objects), "--yes", "-o=json", *flags)
    return {each["kind"]: each["action"] for each in done.json()["objects"]}


def names(lab, *words):
    return lab.kubectl("get", *words, "--ignore-not-found", "-o=name").out.split()


def test_one_mistake_stops_the_whole_manifest(t):
    lab = t.cluster
    lab.wait_discovered(1)
    lab.tripod("adopt", "--dir", lab.home, "--yes")
    for message, wrong in (("dta", config_map("b", dta={"a": "b"})),
                           ("ConfigMap shop/B", config_map("B")),
                           ("has ConfigMap shop/a twice", config_map("a")),
                           ("no kind Ingress in extensions/v1beta1", config_map("b", apiVersion="extensions/v1beta1", kind="Ingress")),
                           ("into the namespace other", config_map("b", metadata={"name": "b", "namespace": "other"})),
                           ("line 3", "a: b: c")):
        lab.refused(message, "deploy", manifest(t, config_map("a"), wrong), "--namespace=shop", "--yes")
    lab.refused("nothing was changed", "deploy", manifest(t, config_map("a")), "--namespace=shop")
    assert deploy(t, config_map("a"), flags=["--namespace=shop", "--dry-run"]) == {"Namespace": "create", "ConfigMap": "create"}
    assert not names(lab, "namespace", "shop") and not names(lab, "-n=kube-public", "configmap", "a")


def test_fields_of_another_tool_need_consent(t):
    lab = t.cluster
    lab.kubectl("create", "configmap", "a", "--from-literal=colour=red")
    blue = config_map("a", data={"colour": "blue"})
    lab.refused("--force-conflicts", "deploy", manifest(t, blue), "--yes")
    assert deploy(t, blue, flags=["--force-conflicts"]) == {"ConfigMap": "change"}
    assert deploy(t, lab.kubectl("get", "configmap", "a", "-o=yaml", "--show-managed-fields").out) == {"ConfigMap": "keep"}
    assert lab.kubectl("get", "configmap", "a", "-o=jsonpath={.data.colour}").out == "blue"


def test_the_example_keeps_its_notes_when_it_is_removed(t):
    lab = t.cluster

    def page(*flags):
        return lab.until("it serves", lambda: lab.kubectl("exec", "notes-0", "--", "wget", "-qO-", *flags)).out
    lab.import_image(pod_lab.busybox_image(), "docker.io/library/busybox:1.37")
    assert set(deploy(t, EXAMPLE).values()) == {"create"}
    assert "New note" in page("http://127.0.0.1/")
    lab.kubectl("exec", "notes-0", "--", "sh", "-c", "echo note=milk+%3Cb%3E | REQUEST_METHOD=POST CONTENT_LENGTH=17 /data/cgi-bin/index.cgi")
    assert set(deploy(t, EXAMPLE).values()) == {"keep"}
    claim = config_map("data-notes-0", kind="PersistentVolumeClaim")
    assert deploy(t, EXAMPLE, claim, flags=["--remove"])["PersistentVolumeClaim"] == "keep"
    lab.until("it is gone", lambda: not names(lab, "statefulsets,pods,ingresses"))
    other_class = manifest(t, EXAMPLE.replace("local-path", "longhorn"))
    assert "keeps its class local-path" in lab.tripod("deploy", other_class, "--dry-run").err
    assert "no storage class longhorn" in lab.tripod("deploy", other_class, "--dry-run", "-n", "shop").err
    deploy(t, EXAMPLE.replace("  volumeClaimTemplates:", "  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}\n  volumeClaimTemplates:"))
    assert "<li>milk &lt;b></li>" in page("http://127.0.0.1/")
    assert "not in the namespace shop" in lab.tripod("deploy", manifest(t, EXAMPLE), "--remove", "-n", "shop").out
    lab.refused("whose data would be deleted", "deploy", manifest(t, EXAMPLE), "--remove", "--yes")


def test_the_console_deploys_a_pod_and_shows_its_log_and_events(t):
    lab = t.cluster
    password = lab.tripod("console", "enable", "-o=json").json()["password"]
    console = lab.until("the console answers", lambda: Console(lab, lab.address(1)).log_in(password))
    pod = pod_lab.pod("broken", r"seq 1000; printf 'bad \377\n'; exit 3", container={"image": "busybox:1.37"}, serviceAccountName="own")
    text = manifest(t, config_map("own", kind="ServiceAccount"), pod).read_bytes()
    console.begin("deploy", "manifest", flags={"namespace": "New"}, files={"manifest": text})
    assert console.finish("failed")["failure"]["field"] == "namespace"
    console.run("deploy", "manifest", flags={"namespace": "new"}, files={"manifest": text})
    lab.until("it has restarted", lambda: console.get("pods/new/broken")["restarts"])
    details = console.get("pods/new/broken")
    assert details["containers"][0]["lastState"]["terminated"]["exitCode"] == 3 and "Scheduled" in [each["reason"] for each in details["events"]]
    log = lab.until("its log", lambda: console.get(f"pods/new/broken/{details['containers'][0]['name']}/previous"))["text"].splitlines()
    assert len(log) == 300 and log[-1] == "bad \ufffd", log[-3:]
    for path in ("new", "new/none", "new/broken/exec", "new/..%2Fsecrets", "new/broken/a&follow=true/current"):
        assert console.request("GET", f"/api/pods/{path}")[0] == 404, path


def test_the_boards_apply_repair_and_remove_the_ingress(t):
    lab = t.cluster

    def image():
        return lab.kubectl("get", "-n=ingress", "daemonset/traefik", "-o=jsonpath={.spec.template.spec.containers[0].image}").out
    assert not names(lab, "namespace", "ingress")
    lab.refused("load-balancer-pool", "config", "set", "ingress.controller=traefik")
    lab.kubectl("taint", "nodes", "--all", "test=no-pulls:NoSchedule")
    lab.kubectl("create", "clusterrole", "traefik", "--verb=get", "--resource=pods")
    lab.tripod("config", "set", "ingress.controller=traefik", f"services.load-balancer-pool={lab.subnet}.200-{lab.subnet}.201")
    lab.until("the other installation is reported", lambda: any(
        each["id"] == "IngressNotServing" and "ClusterRole traefik" in each["message"] for each in lab.status()["problems"]))
    assert not names(lab, "namespace", "ingress")
    lab.kubectl("delete", "clusterrole", "traefik")
    lab.tripod("config", "set", "ingress.local-names=true")  # the restart saves waiting for the next round
    shipped = lab.until("it is applied", image)
    lab.kubectl("set", "env", "-n=ingress", "daemonset/traefik", "TZ=UTC")
    lab.kubectl("set", "image", "-n=ingress", "daemonset/traefik", "traefik=old.test/traefik:v2")
    lab.until("the image is current again", lambda: image() == shipped)
    assert "TZ=UTC" in lab.kubectl("set", "env", "-n=ingress", "daemonset/traefik", "--list").out
    lab.tripod("config", "set", "ingress.controller=none")
    lab.until("it is removed", lambda: not names(lab, "-n=ingress", "daemonset,service,serviceaccount,clusterrole,ingressclass", "traefik"))
    assert names(lab, "namespace", "ingress")
