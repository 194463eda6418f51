"""What stories of emulated boards that run pods do alike: images of Debian's own programs, and waiting for pods."""

import json
import subprocess
from pathlib import PurePosixPath

import debian_archive
import image_files
import pod_parts
import project
from update_steps import KUBECTL, tripod

PACKAGES = ["busybox-static", "nginx", "valkey-tools", "libatomic1", "libc6", "libcap2", "libcrypt1", "libgcc-s1", "libjemalloc2",
            "liblzf1", "libpcre2-8-0", "libssl3t64", "libstdc++6", "libsystemd0", "libzstd1", "zlib1g"]
WEB, DATABASE = "story.test/web:1", "story.test/database:1"  # busybox and nginx; busybox and Valkey
PROGRAMS = {WEB: ["usr/sbin/nginx"], DATABASE: ["usr/bin/valkey-check-rdb"]}
READY_SECONDS = 300
NAME_LABEL = "app.kubernetes.io/name"


def layer(files, more=()):
    above = sorted({str(folder) for file in files for folder in PurePosixPath(file.path).parents} - {"."})
    return image_files.tar([*map(image_files.folder, above),
                            *(image_files.entry(file.path, file.data, mode=file.mode) for file in files), *more])


def busybox_layer(packages, arch):
    program, _ = pod_parts.find(packages, "usr/bin/busybox", "the image")
    names = set(subprocess.run([project.EMULATORS[arch], program, "--list"], check=True, capture_output=True, text=True).stdout.split())
    links = [image_files.link(f"usr/bin/{name}", "busybox") for name in sorted(names - {"busybox"})]
    return layer(pod_parts.with_libraries(packages, ["usr/bin/busybox"]), [
        *links, image_files.link("bin", "usr/bin"), image_files.folder("tmp", mode=0o1777), image_files.folder("etc"),
        image_files.entry("etc/passwd", b"root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"),
        image_files.entry("etc/group", b"root:x:0:\nnogroup:x:65534:\n")])


def debian_image(t, name):
    arch = t.cluster.board(1).row.text("board", "arch")
    packages = debian_archive.fetch_all(arch, "trixie", "main", PACKAGES)
    # Valkey is one program with several names.
    more = [image_files.link("usr/bin/valkey-server", "valkey-check-rdb")] if name == DATABASE else []
    layers = [busybox_layer(packages, arch), layer(pod_parts.with_libraries(packages, PROGRAMS[name]), more)]
    return image_files.Image(layers, {"Cmd": ["sh"], "Env": ["PATH=/usr/sbin:/usr/bin"]}, arch)


def import_image(t, name, *flags, image=None):
    """WEB, DATABASE or the image that is given, as a file that `docker save` would write. Returns what the command printed."""
    short = name.rpartition("/")[2].partition(":")[0]
    file, layout = t.folder / f"{short}.tar", t.folder / f"{short}.layout"
    if not file.exists():
        (image or debian_image(t, name)).write_layout(layout, name)
        subprocess.run(["tar", "-cf", file, "-C", layout, "."], check=True)
    return tripod("image", "import", file, "--kubeconfig", t.cluster.admin_conf, *flags, timeout=1200).out


def kubectl(t, *arguments, **how):
    return t.kubectl(*KUBECTL, *arguments, **{"timeout": 120, **how})


def get(t, *what):
    return kubectl(t, "get", *what, "-o", "json").json()


def apply(t, *objects):
    kubectl(t, "apply", "--validate=false", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)}))


def is_ready(thing):
    """Of a node or a pod."""
    return any(c["type"] == "Ready" and c["status"] == "True" for c in thing["status"].get("conditions", []))


def wait_nodes(t):
    def ready():
        nodes = get(t, "nodes")["items"]
        return sum(is_ready(node) and "podCIDR" in node["spec"] for node in nodes) == len(t.cluster.boards)
    t.eventually("every board is a node that is ready", ready, READY_SECONDS, 2)
    t.eventually("pods have a service account", lambda: get(t, "serviceaccount", "default"), READY_SECONDS, 2)


def container(image, script, **more):
    """It asks for memory: for five minutes after a shortage a node takes no pod that asks for none."""
    return {"name": "main", "image": image, "command": ["sh", "-c", script], "resources": {"requests": {"memory": "8Mi"}}, **more}


def pod(name, one, **spec):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": [one], **spec}}


def one_on_each_board(t, name, one, kind="Deployment", **spec):
    labels = {NAME_LABEL: name}
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
        {"labelSelector": {"matchLabels": labels}, "topologyKey": "kubernetes.io/hostname"}]}}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {
        "replicas": len(t.cluster.boards), "selector": {"matchLabels": labels}, **spec,
        "template": {"metadata": {"labels": labels}, "spec": {"affinity": apart, "containers": [one]}}}}


def run_of(one):
    """What tells one run of a pod's container from the next."""
    return one["status"]["containerStatuses"][0]["containerID"]


def ready_pods(t, app):
    """The board's name -> its pod."""
    return {p["spec"]["nodeName"]: p for p in get(t, "pods", "-A", "-l", f"{NAME_LABEL}={app}")["items"]
            if is_ready(p) and "deletionTimestamp" not in p["metadata"]}


def wait_on_each_board(t, app):
    def everywhere():
        found = ready_pods(t, app)
        return found if len(found) == len(t.cluster.boards) else None
    return t.eventually(f"{app} is ready on every board", everywhere, READY_SECONDS, 2)
