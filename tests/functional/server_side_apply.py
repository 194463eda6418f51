"""Server-side apply through unmodified kubectl: two managers, conflicts, force, the way there from client-side apply."""

VARIANTS = ["kubectl-1.32", "kubectl-sid"]

CONFIG_MAP = """apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
data:
  color: {color}
"""
BOTH = CONFIG_MAP + """---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: {replicas}
  selector:
    matchLabels: {{app: web}}
  template:
    metadata:
      labels: {{app: web}}
    spec:
      containers:
      - name: web
        image: nginx
"""


def managers(t, namespace, what):
    made = t.kubectl("get", what, "-o", "json", "--show-managed-fields", "-n", namespace).json()
    return {(entry["manager"], entry["operation"], entry.get("subresource", "")): entry["fieldsV1"]
            for entry in made["metadata"].get("managedFields", [])}


def apply(t, namespace, file, *more, check=True):
    return t.kubectl("apply", "--server-side", "-f", file, "-n", namespace, *more, check=check)


def test_two_managers_conflict_and_force(t):
    namespace = t.namespace()
    first = t.write("first.yaml", BOTH.format(color="red", replicas=0))
    done = apply(t, namespace, first)
    assert done.out.splitlines() == ["configmap/settings serverside-applied", "deployment.apps/web serverside-applied"], done
    version = t.kubectl("get", "configmap", "settings", "-o", "jsonpath={.metadata.resourceVersion}", "-n", namespace).out
    apply(t, namespace, first)
    same = t.kubectl("get", "configmap", "settings", "-o", "jsonpath={.metadata.resourceVersion}", "-n", namespace).out
    assert same == version, "applying the same again is no change"

    other = t.write("other.yaml", BOTH.format(color="blue", replicas=0))
    apply(t, namespace, first, "--field-manager=robot")
    refused = apply(t, namespace, other, "--field-manager=robot", check=False)
    assert refused.code != 0 and 'conflict with "kubectl": .data.color' in refused.err, refused
    apply(t, namespace, other, "--field-manager=robot", "--force-conflicts")
    data = t.kubectl("get", "configmap", "settings", "-o", "json", "-n", namespace).json()
    assert data["data"] == {"color": "blue"} and "managedFields" not in data["metadata"], data
    owners = managers(t, namespace, "configmap/settings")
    assert owners == {("robot", "Apply", ""): {"f:data": {"f:color": {}}}}, owners
    keys = managers(t, namespace, "deployment/web")["robot", "Apply", ""]["f:spec"]["f:template"]["f:spec"]["f:containers"]
    assert list(keys) == ['k:{"name":"web"}'], keys


def test_what_is_no_longer_named_goes(t):
    namespace = t.namespace()
    apply(t, namespace, t.write("two.yaml", CONFIG_MAP.format(color="red") + "  size: large\n"))
    t.kubectl("patch", "configmap", "settings", "--type=merge", "-p", '{"data":{"by-hand":"yes"}}', "-n", namespace)
    apply(t, namespace, t.write("one.yaml", CONFIG_MAP.format(color="red")))
    data = t.kubectl("get", "configmap", "settings", "-o", "json", "-n", namespace).json()["data"]
    assert data == {"color": "red", "by-hand": "yes"}, data


def test_diff_shows_what_an_apply_would_do(t):
    namespace = t.namespace()
    apply(t, namespace, t.write("red.yaml", CONFIG_MAP.format(color="red")))
    blue = t.write("blue.yaml", CONFIG_MAP.format(color="blue"))
    done = t.kubectl("diff", "--server-side", "-f", blue, "-n", namespace, check=False)
    assert done.code == 1 and "-  color: red" in done.out and "+  color: blue" in done.out, done
    data = t.kubectl("get", "configmap", "settings", "-o", "jsonpath={.data.color}", "-n", namespace).out
    assert data == "red", data


def test_after_client_side_apply_and_an_edit(t):
    namespace = t.namespace()
    t.kubectl("apply", "-f", t.write("red.yaml", CONFIG_MAP.format(color="red")), "-n", namespace)
    assert ("kubectl-client-side-apply", "Update", "") in managers(t, namespace, "configmap/settings")
    apply(t, namespace, t.write("blue.yaml", CONFIG_MAP.format(color="blue")))
    owners = managers(t, namespace, "configmap/settings")
    assert owners["kubectl", "Apply", ""]["f:data"] == {"f:color": {}}, owners

    editor = t.write("editor.sh", "#!/bin/sh\nsed -i 's/color: blue/color: green/' \"$1\"\n")
    editor.chmod(0o755)
    t.kubectl("edit", "configmap", "settings", "-n", namespace, env={"KUBE_EDITOR": str(editor), "EDITOR": str(editor)})
    refused = apply(t, namespace, t.write("blue.yaml", CONFIG_MAP.format(color="blue")), check=False)
    assert refused.code != 0 and 'conflict with "kubectl-edit" using v1: .data.color' in refused.err, refused
    back = t.kubectl("apply", "-f", t.write("red.yaml", CONFIG_MAP.format(color="red")), "-n", namespace)
    assert "configured" in back.out, back


def test_scale_takes_the_replicas(t):
    namespace = t.namespace()
    file = t.write("web.yaml", BOTH.format(color="red", replicas=0))
    apply(t, namespace, file)
    t.kubectl("scale", "deployment/web", "--replicas=1", "-n", namespace)
    program = t.kubectl_name  # which names no manager here, so that its User-Agent does
    assert (program, "Update", "scale") in managers(t, namespace, "deployment/web")
    refused = apply(t, namespace, file, check=False)
    assert refused.code != 0 and f'"{program}" with subresource "scale" using apps/v1: .spec.replicas' in refused.err, refused
    without = BOTH.replace("  replicas: {replicas}\n", "").format(color="red")
    apply(t, namespace, t.write("without.yaml", without))
    kept = t.kubectl("get", "deployment", "web", "-o", "jsonpath={.spec.replicas}", "-n", namespace).out
    assert kept == "1", kept
