"""Boards copy images from each other, ahead of a failure and on demand. The registry is this test's own."""

import contextlib
import http.client
import http.server
import json
import shutil
import ssl
import tempfile
import threading
from pathlib import Path

import image_registry
import pod_registries
from harness import run
from image_files import Image, digest_of, entry, tar
from pod_features import events
from pod_lab import Boards, apply, busybox_image, fresh_namespace, pod, wait_phase

PORT, TIMEOUT, DISK_MIB = 5001, 90, 128
ANNOTATION = "tripod.dev/image-peer"


class BoardsWithImageDisks(Boards):
    """Prefetching depends on how full a disk is, so each board keeps its images on a tmpfs."""

    @contextlib.contextmanager
    def cluster(self, folder, preset, overrides):
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(super().cluster(folder, preset, lambda lab: {("registries", "plain-http"): f"{lab.subnet}.1:{PORT}"}))
            for board in cluster.boards:
                disk = stack.enter_context(tempfile.TemporaryDirectory(prefix="tripod-images-"))
                run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m,mode=700", "none", disk])
                stack.callback(run, ["umount", "--lazy", disk])
                board.data.mkdir(parents=True)
                (board.data / "images").symlink_to(disk)
            yield cluster

    def bring_up(self, cluster):
        cluster.wait_nodes()


PLACE = BoardsWithImageDisks(3)


class Handler(pod_registries.Handler):
    def do_GET(self):
        if not self.server.online.is_set():
            self.close_connection = self.server.online.wait()
            return None
        repository = self.path.split("/")[2]
        image = self.server.images[repository]
        if repository == "private" and self.headers["Authorization"] != pod_registries.PASSWORD:
            return self.answer(401, WWW_Authenticate='Basic realm="home"')
        if "/manifests/" in self.path:
            return self.answer(200, image.manifest, Docker_Content_Digest=image.digest)
        self.server.downloads.append(self.path)
        return self.answer(200, next(blob for blob in image.blobs() if self.path.endswith(digest_of(blob))))

    do_HEAD = do_GET


def start_registry(t, *repositories):
    server = t.cleanups.enter_context(http.server.ThreadingHTTPServer((f"{t.cluster.lab.subnet}.1", PORT), Handler))
    server.images, server.downloads, server.online = {name: image_with(name) for name in repositories}, [], threading.Event()
    server.online.set()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    t.cleanups.callback(server.shutdown)
    t.cleanups.callback(server.online.set)
    return server, f"{t.cluster.lab.subnet}.1:{PORT}"


def image_with(version, *layers):
    return Image([*layers, *busybox_image().layers, tar([entry("version", version.encode())])])


def image_command(t, number, *arguments):
    return run([t.cluster.binary, "image", *arguments, "--dir", t.cluster.board(number).data / "images"]).out


def has(t, number, name, image):
    return [name, image.id[7:19]] in [line.split()[:2] for line in image_command(t, number, "list").splitlines()]


def wait_copies(t, name, image, numbers=(1, 2, 3)):
    t.eventually(f"boards {numbers} have {name}", lambda: all(has(t, number, name, image) for number in numbers), TIMEOUT)


def import_to(t, number, name, image):
    folder = Path(tempfile.mkdtemp(dir=t.folder))
    image.write_layout(folder / "layout", name)
    run(["tar", "-cf", folder / "image.tar", "-C", folder / "layout", "."])
    run([t.cluster.binary, "image", "import", folder / "image.tar", "--kubeconfig", t.cluster.admin_conf, "--nodes", f"board-{number}"])


def check_pod(name, number, image, version, policy="IfNotPresent", secret=None):
    """Succeeds if its image has that version."""
    return pod(name, f"grep -x {version} /version", nodeName=f"board-{number}", restartPolicy="Never", automountServiceAccountToken=False,
               imagePullSecrets=[{"name": secret}] if secret else [], container={"image": image, "imagePullPolicy": policy})


def replica_set(name, number, image, **spec):
    one = pod(name, "sleep 3600", nodeName=f"board-{number}", container={"image": image}, **spec)
    return {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": name},
            "spec": {"selector": {"matchLabels": {"app": name}}, "template": {"metadata": one["metadata"], "spec": one["spec"]}}}


def wait_event(t, name_space, name, text):
    t.eventually(f"{name} has the event `{text}`", lambda: text in events(t, name_space, name), TIMEOUT)


def wait_log(t, number, *words):
    log = t.cluster.board(number).log_file
    t.eventually(f"board {number} logs {words}", lambda: any(all(w in line for w in words) for line in log.read_text().splitlines()), TIMEOUT)


def annotation_of(t, number):
    return t.get(f"/api/v1/nodes/board-{number}")["metadata"].get("annotations", {}).get(ANNOTATION)


@contextlib.contextmanager
def nearly_full(t, number):
    """Too full for prefetching, not full enough for garbage collection."""
    file = t.cluster.board(number).data / "images/filler"
    disk = shutil.disk_usage(file.parent)
    file.write_bytes(bytes(disk.total * 77 // 100 - disk.used))
    try:
        yield
    finally:
        file.unlink()


def test_an_import_to_one_board_reaches_all_and_a_newer_one_replaces_it(t):
    name, name_space = "localhost:1/web:1", fresh_namespace(t)
    for number, version in ((1, "old"), (2, "new")):
        image = image_with(version, image_registry.BASE, image_registry.TOP)
        import_to(t, number, name, image)
        wait_copies(t, name, image)
    apply(t, name_space, check_pod("p", 3, name, "new", "Never"))
    wait_phase(t, name_space, "p", "Succeeded")


def test_only_nodes_can_fetch(t):
    board, path = t.cluster.board(1), "/peer-images/v1/catalog"
    published = json.loads(t.eventually("board 2 shares images", lambda: annotation_of(t, 2), TIMEOUT))
    assert board.get(f"/api/v1/nodes/board-1/proxy{path}", timeout=TIMEOUT)[0] == 401
    for headers in ({}, {"tripod-peer-token": published["token"]}):
        with contextlib.closing(http.client.HTTPSConnection(board.address, 10250, context=ssl._create_unverified_context())) as connection:
            connection.request("GET", path, headers=headers)
            assert connection.getresponse().status == 401


def test_a_full_board_copies_only_on_demand_and_refuses_a_damaged_layer(t):
    name, name_space, image = "localhost:1/late:1", fresh_namespace(t), image_with("late")
    with nearly_full(t, 3):
        import_to(t, 1, name, image)
        wait_copies(t, name, image, (1, 2))
        wait_log(t, 3, "image not prefetched", name, "% full")
        t.eventually("the Node has a warning", lambda: "ImagePrefetchBlocked" in t.kubectl("describe", "node", "board-3").out, TIMEOUT)
        file, = (each for each in t.cluster.board(1).data.glob("images/layers/*/version") if each.read_text() == "late")
        file.write_text("lace")
        apply(t, name_space, check_pod("p", 3, f"localhost:1/late@{image.digest}", "late", "Never"))
        wait_phase(t, name_space, "p", "Succeeded")
        wait_event(t, name_space, "p", "from node board-2")
        wait_log(t, 3, "image not copied", "board-1")
        wait_log(t, 1, "image healed", name)
        assert file.read_text() == "late"
        import_to(t, 2, "localhost:1/late:2", image)  # another name takes no room
        wait_copies(t, "localhost:1/late:2", image)


def test_a_failed_container_has_its_layer_fetched_again_beside_a_running_one(t):
    registry, host = start_registry(t)
    registry.images["private"] = Image([*busybox_image().layers, tar([entry("version", b"whole"), entry("other", b"kept")])])
    name, name_space = f"{host}/private:damaged", fresh_namespace(t)
    t.kubectl("create", "secret", "docker-registry", "s", "-n", name_space, f"--docker-server={host}", "--docker-username=me",
              "--docker-password=s@cret")
    apply(t, name_space, pod("runs", "sleep 3600", nodeName="board-1", imagePullSecrets=[{"name": "s"}], container={"image": name}))
    wait_phase(t, name_space, "runs", "Running")
    next(t.cluster.board(1).data.glob("images/layers/*/other")).with_name("version").write_text("whale")
    apply(t, name_space, check_pod("fails", 1, name, "whole", secret="s"))
    wait_log(t, 1, "image not healed", name)  # the node itself has no password
    apply(t, name_space, check_pod("heals", 1, name, "whole", secret="s"))
    wait_phase(t, name_space, "heals", "Succeeded")
    assert t.kubectl("exec", "-n", name_space, "runs", "--", "cat", "/other").out == "kept"


def test_unused_images_give_way_to_a_prefetch_and_to_a_pull(t):
    registry, host = start_registry(t)
    name_space = fresh_namespace(t)
    for repository, mib in (("first", 12), ("second", 40), ("large", 40)):
        registry.images[repository] = image_with(repository, tar([entry(repository, bytes(mib << 20))]))
    for repository in ("first", "second"):
        image_command(t, 3, "pull", f"{host}/{repository}:1", "--registry", f"{host}=http://{host}")
    with nearly_full(t, 3):
        name, image = "localhost:1/needed:1", image_with("needed")
        import_to(t, 1, name, image)
        wait_copies(t, name, image)
        assert [has(t, 3, f"{host}/{each}:1", registry.images[each]) for each in ("first", "second")] == [False, True]
        apply(t, name_space, check_pod("p", 3, f"{host}/large:1", "large"))
        wait_phase(t, name_space, "p", "Succeeded")
        assert "ErrImagePull" not in events(t, name_space, "p")


def test_an_image_of_an_older_release_is_prefetched_from_its_registry(t):
    registry, host = start_registry(t, "older")
    name, folder = f"{host}/older:1", t.folder / "older"
    run([t.cluster.binary, "image", "pull", name, "--registry", f"{host}=http://{host}", "--dir", folder])
    for file in folder.glob("names/*.json"):
        file.write_text(json.dumps({key: value for key, value in json.loads(file.read_text()).items() if key in ("name", "image")}))
    for part in ("layers", "images", "names"):
        for source in (folder / part).iterdir():
            if not (target := t.cluster.board(1).data / "images" / part / source.name).exists():
                run(["cp", "-a", source, target])
    apply(t, fresh_namespace(t), replica_set("older", 1, name))
    wait_copies(t, name, registry.images["older"])
    t.eventually("every Node lists the image", lambda: all(
        any(name in image["names"] for image in node["status"].get("images", [])) for node in t.get("/api/v1/nodes")["items"]), 100)


def test_pods_start_without_their_board_and_registry_but_not_without_their_secret(t):
    registry, host = start_registry(t, "public", "private")
    name_space, public, private = fresh_namespace(t), f"{host}/public:latest", f"{host}/private:1"
    for secret, password in (("right", "s@cret"), ("wrong", "other")):
        t.kubectl("create", "secret", "docker-registry", secret, "-n", name_space, f"--docker-server={host}", "--docker-username=me",
                  f"--docker-password={password}")
    apply(t, name_space, replica_set("public", 3, public), replica_set("private", 3, private, imagePullSecrets=[{"name": "right"}]))
    wait_copies(t, public, registry.images["public"])
    wait_copies(t, private, registry.images["private"])
    assert len(registry.downloads) == len(set(registry.downloads)), registry.downloads

    registry.images["public"] = image_with("moved")
    apply(t, name_space, check_pod("moved", 3, public, "moved", "Always"), check_pod("online", 2, private, "private", "Always", "right"))
    wait_phase(t, name_space, "online", "Succeeded")
    wait_copies(t, public, registry.images["public"])
    apply(t, name_space, check_pod("none", 2, private, "private"), check_pod("beside", 3, private, "private"))
    for name in ("none", "beside"):
        wait_event(t, name_space, name, "no basic auth credentials")

    registry.online.clear()
    t.cluster.power_off(t.cluster.board(3))
    pods = [check_pod("always", 1, public, "moved", "Always"), check_pod("right", 1, private, "private", secret="right"),
            check_pod("wrong", 1, private, "private", "Never", "wrong"), check_pod("anonymous", 1, private, "private", "Always")]
    t.eventually("the API is back", lambda: apply(t, name_space, *pods) or True, TIMEOUT)
    for name in ("always", "right"):
        wait_phase(t, name_space, name, "Succeeded")
    wait_event(t, name_space, "always", "RegistryUnreachable")
    registry.online.set()
    for name in ("wrong", "anonymous"):
        wait_event(t, name_space, name, "needs the pull secret")


def test_a_board_without_peers_leaves_and_the_others_go_on(t):
    board, token = t.cluster.board(3), json.loads(annotation_of(t, 1))["token"]
    board.kill()
    t.cluster.configure(board, {("registries", "peers"): "false"})
    t.cluster.power_on(board)
    t.eventually("board 1 has a new token", lambda: json.loads(annotation_of(t, 1))["token"] != token, TIMEOUT)
    name, image = "localhost:1/last:1", image_with("last")
    t.eventually("it is imported", lambda: import_to(t, 1, name, image) or True, TIMEOUT)
    wait_copies(t, name, image, (1, 2))
    assert not has(t, 3, name, image)
