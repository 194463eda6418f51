"""Boards that run pods, for stories. A story says `PLACE = Boards(3)` and gets a network that nothing else on the machine shares: what
boards do to routes and to the packet filter stays in there.

One board lives on loopback. Several have a network namespace each, on one link, and share an address; the story's process is a laptop on
that link. Each board has the image IMAGE, which is Debian's busybox. Wants root; stories are left out where containers cannot be made."""

import contextlib
import functools
import http.server
import json
import os
import shutil
import subprocess
import tarfile
import threading
from pathlib import Path

import image_files
from harness import peer, run, tripod_cluster, wait_for
from netlab import Lab, inside, ip, why_not

REGISTRY_PORT = 5000
IMAGE = f"127.0.0.1:{REGISTRY_PORT}/busybox:1"
SHARED_HOST = 10  # the last number of the address that boards share


def may_contain():
    """Whether this machine, which may be a container itself, lets its root make containers."""
    overlay = ("mount -t tmpfs none /mnt && mkdir /mnt/a /mnt/b /mnt/c /mnt/d && "
               "mount -t overlay -o lowerdir=/mnt/a,upperdir=/mnt/b,workdir=/mnt/c none /mnt/d")
    groups = Path("/sys/fs/cgroup")
    group = (groups if (groups / "cgroup.controllers").exists() else groups / "memory") / f"tripod-{os.getpid()}"
    try:
        group.mkdir()
        group.rmdir()
    except OSError:
        return False
    return subprocess.run(["unshare", "--mount", "sh", "-c", overlay], capture_output=True).returncode == 0


@functools.cache
def busybox_image():
    busybox = Path(peer("busybox"))
    names = set(run([busybox, "--list"]).out.split()) - {"busybox"}
    layer = image_files.tar([
        *(image_files.folder(name) for name in ("bin", "etc", "home", "proc", "sys", "dev", "root")),
        image_files.entry("tmp", kind=tarfile.DIRTYPE, mode=0o1777),
        image_files.entry("bin/busybox", busybox.read_bytes(), mode=0o755),
        *(image_files.link(f"bin/{name}", "busybox") for name in sorted(names)),
        image_files.entry("etc/passwd", b"root:x:0:0:root:/root:/bin/sh\nweb:x:101:102::/home:/bin/sh\n"),
        image_files.entry("etc/group", b"root:x:0:\nweb:x:102:\nmore:x:103:web\n")])
    return image_files.Image([layer], {"Cmd": ["sh"], "Env": ["FROM_IMAGE=yes"]})


class Registry(http.server.ThreadingHTTPServer):
    """Has one image, whatever it is called, and `others` by their repositories."""

    def __init__(self, image, others=None):
        super().__init__(("127.0.0.1", REGISTRY_PORT), Answers)
        self.image, self.others = image, others or {}
        self.blobs = {image_files.digest_of(blob): blob for each in (image, *self.others.values()) for blob in each.blobs()}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Answers(http.server.BaseHTTPRequestHandler):
    # containerd tries TLS first, and goes on without it if the error has a status line.
    protocol_version = default_request_version = "HTTP/1.1"

    def do_GET(self):
        content = self.server.blobs.get(self.path.partition("?")[0].rpartition("/")[2])
        kind = "application/octet-stream"
        if "/manifests/" in self.path:
            repository = self.path.removeprefix("/v2/").partition("/manifests/")[0]
            content, kind = self.server.others.get(repository, self.server.image).manifest, image_files.MANIFEST
        self.send_response(404 if content is None else 200)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", len(content or b""))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(content or b"")

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


class PodCluster(tripod_cluster.Cluster):
    """`lab`: the link that its boards are on; None for one board on loopback."""

    lab = None

    def namespace_of(self, board):
        return f"/run/netns/{self.lab.names[board.number - 1]}"

    def import_image(self, image, name):
        """An image_files.Image, on every board."""
        layout, archive = self.folder / "layout", self.folder / "image.tar"
        image.write_layout(layout, name)
        run(["tar", "-C", layout, "-cf", archive, "."])
        for board in self.boards:
            self.run_tool("image", "import", archive, "--dir", board.data / "images")
        shutil.rmtree(layout)
        archive.unlink()

    def power_off(self, board):
        """Nothing of it answers any more: not its server, not its kernel, not its pods."""
        ip("link", "set", f"{self.lab.names[board.number - 1]}o", "nomaster")
        board.kill()
        tripod_cluster.end_pods(board)

    def power_on(self, board):
        ip("link", "set", f"{self.lab.names[board.number - 1]}o", "master", self.lab.tag)
        board.start()

    def wait_nodes(self, timeout=60):
        """Every board is a node that is Ready and has addresses for pods."""
        def usable(node):
            return node["spec"].get("podCIDR") and any(
                c["type"] == "Ready" and c["status"] == "True" for c in node["status"].get("conditions", []))
        wait_for("all boards are nodes", lambda: sum(
            map(bool, map(usable, json.loads(self.boards[0].get("/api/v1/nodes")[1])["items"]))) == len(self.boards), timeout)


class Boards:
    """The PLACE of a story. `peers`: what it needs of tools/peers besides kubectl; nothing can be fetched once it has begun."""

    def __init__(self, count, peers=()):
        self.count, self.peers = count, ("kubectl-1.32", "busybox", "crun", "nft", *peers)

    def why_not(self):
        return why_not() or ("" if may_contain() else "this machine allows no overlays or no control groups")

    @contextlib.contextmanager
    def cluster(self, folder, preset, overrides):
        for name in self.peers:
            peer(name)
        with contextlib.ExitStack() as stack:
            if self.count == 1:
                stack.enter_context(inside())
                ip("link", "set", "lo", "up")
                stack.enter_context(Registry(busybox_image()))
                yield PodCluster(folder, ["127.0.0.11"], preset, overrides, pods=True)
                return
            lab = stack.enter_context(Lab(self.count))
            own = {("metrics", "listen"): f"127.0.0.1:{tripod_cluster.METRICS_PORT}"}
            settings = overrides(lab) if callable(overrides) else overrides or {}
            cluster = PodCluster(folder, lab.addresses, preset, own | settings, virtual_ip=f"{lab.subnet}.{SHARED_HOST}/24", pods=True)
            cluster.lab = lab
            for node, board in enumerate(cluster.boards):
                # Not `ip netns exec`, which hides the control groups.
                board.launcher = ["nsenter", f"--net={cluster.namespace_of(board)}"]
                ip("-n", lab.names[node], "route", "add", "default", "via", f"{lab.subnet}.1")
            yield cluster

    def bring_up(self, cluster):
        """Once the boards answer."""
        if cluster.lab:
            cluster.import_image(busybox_image(), IMAGE)
        cluster.wait_nodes()


def fresh_namespace(t):
    name = t.namespace()
    # A new leader of the controllers takes its time after a board was killed.
    t.eventually("it has a service account", lambda: t.get(f"/api/v1/namespaces/{name}/serviceaccounts/default"), 40)
    return name


def pod(name, command, containers=None, **spec):
    container = {"name": "main", "image": IMAGE, "command": ["sh", "-c", command]}
    container |= spec.pop("container", {})
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}},
            "spec": {"terminationGracePeriodSeconds": 3, "containers": containers or [container], **spec}}


def apply(t, name_space, *objects):
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)})
    t.kubectl("apply", "-n", name_space, "-f", "-", stdin=text)


def status(t, name_space, name):
    return t.get(f"/api/v1/namespaces/{name_space}/pods/{name}")["status"]


def wait_phase(t, name_space, name, phase):
    def there():
        now = status(t, name_space, name)
        return now if now.get("phase") == phase else None
    return t.eventually(f"{name} is {phase}", there, 40)


def network_of(t, name_space, name):
    """The file of a pod's network namespace, for inside()."""
    uid = t.get(f"/api/v1/namespaces/{name_space}/pods/{name}")["metadata"]["uid"]
    found, = Path("/run/tripod").glob(f"*/pods/{uid}/net")
    return found
