"""`tripod image` with a real registry, and with one that does all that registries and networks may do. What it makes of layers is
compared with what umoci makes of them."""

import base64
import collections
import contextlib
import hashlib
import http.server
import json
import os
import random
import signal
import subprocess
import tarfile
import threading
import time
import urllib.parse

from harness import Skip, peer, run, wait_for
from image_files import Image, Registry, digest_of, entry, folder, link, tar

CLUSTER = False
REGISTRY_PORT, PROXY_PORT, BLOB_PORT = 5000, 5001, 5002
KILLS = int(os.environ.get("TRIPOD_IMAGE_KILLS", "12"))
CONFIG = {"Entrypoint": ["/bin/web"], "Env": ["A=b"]}


def noise(seed, size):
    return random.Random(seed).randbytes(size)


BASE = tar([
    folder("./"), folder("bin"), folder("etc", mode=0o700, user=7), folder("var/"), folder("var/run"), folder("var/lib/deep"),
    entry("bin/su", b"#!" * 500, mode=0o4755, user=3, attributes=[("user.note", "x")]),
    entry("bin/ping", b"ping", attributes=[("security.capability", "\x01\0\0\2\0\x20\0\0\0\0\0\0\0\0\0\0\0\0\0\0")]),
    entry("bin/sudo", kind=tarfile.LNKTYPE, link="bin/su"), link("sbin", "bin"), link("etc/mtab", "/proc/mounts", user=5),
    entry("etc/passwd", b"root:x:0:0::/:/bin/sh\n"), entry("etc/old", b"old"), entry("var/run/a", b"1"), entry("var/run/b", b"2"),
    entry("var/lib/deep/file", b"deep"), entry("var/pipe", kind=tarfile.FIFOTYPE, mode=0o600),
    entry("n" * 120 + "/" + "m" * 200, b"long", time=1_600_000_000.25), entry("large", noise(1, 3_000_000)),
    entry("empty", mode=0), entry("gone/x", b"1"), entry("sbin/inside", b"through a link"),
])
TOP = tar([
    folder("etc", mode=0o711), entry("etc/.wh.old"), entry("etc/new", b"new", user=1000),
    folder("var/run"), entry("var/run/.wh..wh..opq"), entry("var/run/c", b"3"), entry(".wh.gone"),
    entry("large", b"small now"), link("bin/web", "su"),
], tarfile.GNU_FORMAT)
# What no honest program writes.
EVIL = [[entry("../../leaked", b"x")], [link("out", "/"), entry("out/tmp/leaked", b"x"), entry("../leaked", b"x")],
        [entry("stolen", kind=tarfile.LNKTYPE, link="../../lock")], [entry("/../../tmp/leaked", b"x")]]


class Store:
    """One folder of images, and the program."""

    def __init__(self, t, name):
        self.t, self.place = t, t.folder / name

    def run(self, *arguments, **how):
        return run([self.t.cluster.binary, "image", *arguments, "--dir", self.place], **how)

    def refused(self, text, *arguments):
        done = self.run(*arguments, check=False)
        assert done.code == 1 and text in done.err, done

    def names(self):
        return [line.split()[0] for line in self.run("list").out.splitlines()[1:]]

    def layers(self):
        return sorted(p.name for p in (self.place / "layers").iterdir())

    def layer_names(self, image):
        """The trees of an image's layers, as the store names them; uppermost first."""
        keys = [hashlib.sha256(digest_of(layer).encode()).digest() for layer in reversed(image.layers)]
        return [base64.urlsafe_b64encode(key).decode()[:22] for key in keys]

    @contextlib.contextmanager
    def mounted(self, image):
        root = self.t.folder / "mounted"
        root.mkdir(exist_ok=True)
        lower = ":".join(str(self.place / "layers" / name) for name in self.layer_names(image))
        run(["mount", "-t", "overlay", "overlay", "-o", f"ro,lowerdir={lower}", root])
        try:
            yield root
        finally:
            run(["umount", root])


def described(root):
    """Everything of a tree that an image says: {path: facts}."""
    out, inodes = {}, collections.defaultdict(list)
    for place, folders, files in os.walk(root):
        for name in [*folders, *files]:
            path = os.path.join(place, name)
            status = os.lstat(path)
            facts = [oct(status.st_mode), status.st_uid, status.st_gid]
            if os.path.islink(path):
                facts.append(os.readlink(path))
            elif os.path.isfile(path):
                with open(path, "rb") as file:
                    facts += [digest_of(file.read()), status.st_mtime]
                inodes[status.st_ino].append(os.path.relpath(path, root))
            if not os.path.islink(path):
                facts.append({key: os.getxattr(path, key) for key in os.listxattr(path) if not key.startswith("trusted.overlay")})
            out[os.path.relpath(path, root)] = facts
    out["hard links"] = sorted(sorted(names) for names in inodes.values() if len(names) > 1)
    return out


def test_layers_are_unpacked_as_umoci_does(t):
    image = Image([BASE, TOP], CONFIG)
    layout, archive = t.folder / "layout", t.folder / "image.tar"
    image.write_layout(layout, "quay.io/team/web:1")
    run(["tar", "-C", layout, "-cf", archive, "."])
    store = Store(t, "imported")
    assert store.run("import", archive).out == "quay.io/team/web:1\n"
    assert store.names() == ["quay.io/team/web:1"]
    assert store.run("import", archive).out == "quay.io/team/web:1\n"
    if os.geteuid() != 0:
        raise Skip("the rest wants root, to mount")
    # umoci names a layout's images by tags alone.
    index = json.loads((layout / "index.json").read_text())
    index["manifests"][0]["annotations"]["org.opencontainers.image.ref.name"] = "web"
    (layout / "index.json").write_text(json.dumps(index))
    run([peer("umoci"), "unpack", "--image", f"{layout}:web", t.folder / "bundle"])
    wanted = described(t.folder / "bundle/rootfs")
    with store.mounted(image) as root:
        found = described(root)
    different = {path: (wanted.get(path), found.get(path)) for path in {*wanted, *found} if wanted.get(path) != found.get(path)}
    assert not different, different
    assert len(wanted) > 20


def test_archives_that_lead_out_are_refused(t):
    store = Store(t, "evil")
    for number, entries in enumerate(EVIL):
        layout, archive = t.folder / f"evil-{number}", t.folder / f"evil-{number}.tar"
        Image([tar(entries)]).write_layout(layout, "evil")
        run(["tar", "-C", layout, "-cf", archive, "."])
        store.refused("leads out of its tree", "import", archive)
    assert store.names() == [] and store.layers() == ["empty"]
    assert not [*t.folder.rglob("leaked"), *t.folder.rglob("stolen")] and not os.path.exists("/tmp/leaked")


def start_registry(t):
    address = t.cluster.addresses[0]
    config = t.write("registry.yml", json.dumps({
        "version": 0.1, "log": {"level": "error"}, "storage": {"filesystem": {"rootdirectory": str(t.folder / "registry")}},
        "http": {"addr": f"{address}:{REGISTRY_PORT}"}}))
    server = subprocess.Popen([peer("registry"), "serve", config], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    t.cleanups.callback(server.wait)
    t.cleanups.callback(server.kill)
    wait_for("the registry answers", lambda: Registry(address, REGISTRY_PORT).ask("GET", "/v2/"), 20)
    return Registry(address, REGISTRY_PORT), f"{address}:{REGISTRY_PORT}"


def test_images_come_from_a_real_registry(t):
    registry, host = start_registry(t)
    image = Image([BASE, TOP], CONFIG)
    other = Image([tar([entry("other", b"machine")])], architecture="s390x")
    registry.push("team/web", image, "1")
    registry.push_index("team/web", [other, image], "all")
    registry.push_index("team/web", [other], "foreign")
    store = Store(t, "pulled")
    assert store.run("pull", f"{host}/team/web:1").out == f"{host}/team/web@{image.digest}\n"
    assert store.run("pull", f"{host}/team/web@{image.digest}").out == f"{host}/team/web@{image.digest}\n"
    layers = store.layers()
    assert layers == sorted([*store.layer_names(image), "empty"])
    written = {p: p.stat().st_ino for p in store.place.rglob("*.json")}
    store.run("pull", f"{host}/team/web:1")
    assert written == {p: p.stat().st_ino for p in store.place.rglob("*.json")}, "nothing new, and yet written"
    store.run("pull", f"{host}/team/web:all")
    assert store.names() == [f"{host}/team/web:1", f"{host}/team/web:all"] and store.layers() == layers
    store.refused("no match for platform in manifest: it is for s390x", "pull", f"{host}/team/web:foreign")
    store.refused("not found", "pull", f"{host}/team/web:2")
    store.refused("not found", "pull", f"{host}/nobody:1")
    # As a mirror of another registry.
    store.run("pull", "team/web:1", "--registry", f"docker.io=http://{host}")
    assert "docker.io/team/web:1" in store.names()
    # A tag moves.
    newer = Image([BASE, tar([entry("newer", b"x")])], CONFIG)
    registry.push("team/web", newer, "1")
    store.run("pull", f"{host}/team/web:1")
    store.run("remove", image.id[7:19])
    assert store.names() == [f"{host}/team/web:1"] and store.layers() == sorted([*store.layer_names(newer), "empty"])
    store.run("remove", f"{host}/team/web:1")
    assert store.names() == [] and store.layers() == ["empty"]


class Awkward(http.server.BaseHTTPRequestHandler):
    """Stands before the registry. Wants a token, for which it wants a password; sends blobs from another port, where nobody may show
    a token; breaks off in the middle; does not always know ranges; is out of order now and then."""
    protocol_version = "HTTP/1.1"
    registry, secret = None, "Basic " + base64.b64encode(b"me:secret").decode()
    piece, wrong_byte = 700_000, False
    sent, tokens = collections.Counter(), 0
    lock = threading.Lock()

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        cls, here = type(self), self.server.server_address
        path, _, query = self.path.partition("?")
        shown = self.headers.get("Authorization", "")
        if path == "/token":
            asked = urllib.parse.parse_qs(query)
            if shown != self.secret or asked != {"service": ["me & you"], "scope": ["repository:team/web:pull"]}:
                return self.answer(401, b'{"errors":[{"message":"wrong password"}]}')
            cls.tokens += 1
            return self.answer(200, json.dumps({"token": f"t{cls.tokens}"}).encode())
        if here[1] == BLOB_PORT:
            return self.send_blob(path, shown)
        if shown != f"Bearer t{cls.tokens}" or not cls.tokens:
            realm = f"http://{here[0]}:{here[1]}/token"
            return self.answer(401, WWW_Authenticate=f'Bearer realm="{realm}",service="me & you"')
        if "/blobs/" in path:
            return self.answer(307, Location=f"http://{here[0]}:{BLOB_PORT}{path}?signature=1")
        got = self.registry.ask("GET", path, Accept=self.headers["Accept"])
        return self.answer(200, got.body)

    def send_blob(self, path, shown):
        if shown:
            return self.answer(400, b"two ways to say who asks")
        blob = self.registry.blobs[path.rpartition("/")[2]]
        with self.lock:
            self.sent[path] += 1
            turn = self.sent[path]
        if turn == 2:
            return self.answer(503, b"out of order")
        start = int(self.headers.get("Range", "bytes=0-")[6:-1])
        if turn == 3:
            start = 0  # knows no ranges
        rest = blob[start:]
        if self.wrong_byte:
            rest = bytes([rest[0] ^ 1]) + rest[1:]
        self.send_response(206 if start else 200)
        self.send_header("Content-Length", len(rest))
        self.end_headers()
        self.wfile.write(rest[:self.piece * turn])
        if len(rest) > self.piece * turn:
            self.close_connection = True
        return None

    def log_message(self, *_):
        pass


class Behind:
    """What Awkward has to give."""

    def __init__(self, image):
        self.manifest, self.blobs = image.manifest, {digest_of(blob): blob for blob in image.blobs()}

    def ask(self, *_, **__):
        self.body = self.manifest
        return self


def start_awkward(t, image, **changes):
    handler = type("Handler", (Awkward,), {"registry": Behind(image), "sent": collections.Counter(), "tokens": 0, **changes})
    address = t.cluster.addresses[0]
    for port in (PROXY_PORT, BLOB_PORT):
        server = http.server.ThreadingHTTPServer((address, port), handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        t.cleanups.callback(server.server_close)
        t.cleanups.callback(server.shutdown)
    return handler, f"{address}:{PROXY_PORT}"


def test_interrupted_downloads_go_on(t):
    image = Image([BASE, TOP], CONFIG)
    handler, host = start_awkward(t, image)
    store = Store(t, "awkward")
    store.refused("wrong password", "pull", f"{host}/team/web:1")
    secret = t.write("config.json", json.dumps({"auths": {host: {"auth": handler.secret.split()[1]}}}))
    done = store.run("pull", f"{host}/team/web:1", "--pull-secret", secret)
    assert done.out == f"{host}/team/web@{image.digest}\n"
    assert handler.sent[f"/v2/team/web/blobs/{digest_of(image.packed[0])}"] > 3
    assert store.layers() == sorted([*store.layer_names(image), "empty"])


def test_wrong_bytes_are_refused(t):
    image = Image([TOP], CONFIG)
    handler, host = start_awkward(t, image, wrong_byte=True)
    secret = t.write("config.json", json.dumps({"auths": {host: {"auth": handler.secret.split()[1]}}}))
    store = Store(t, "wrong")
    store.refused("the registry sent sha256:", "pull", f"{host}/team/web:1", "--pull-secret", secret)
    assert store.names() == [] and store.layers() == ["empty"]


def test_an_image_that_is_removed_as_it_comes_is_pulled_again(t):
    registry, host = start_registry(t)
    registry.push("team/web", Image([TOP], CONFIG), "gone")
    store = Store(t, "removed")
    for _ in range(300):  # until the removal has come in time: while two names are written and flushed
        with subprocess.Popen([t.cluster.binary, "image", "pull", f"{host}/team/web:gone", "--dir", store.place],
                              stdout=subprocess.DEVNULL) as pull:
            while pull.poll() is None and not any(store.place.glob("images/*.json")):
                pass
            for record in store.place.glob("images/*.json"):
                record.unlink()
                break
        assert pull.returncode == 0, pull.returncode
        if store.names():
            return
    raise AssertionError("no pull has brought it again")


def test_a_pull_may_be_killed_at_any_moment(t):
    """Beside others that pull, list and remove images with the same layers."""
    registry, host = start_registry(t)
    images = [Image([BASE, tar([entry(f"own-{n}", noise(n, 400_000))]), TOP], CONFIG) for n in range(3)]
    for number, image in enumerate(images):
        registry.push("team/web", image, str(number))
    store, chance = Store(t, "killed"), random.Random(5)
    store.run("list")
    for _ in range(KILLS):
        pulls = [subprocess.Popen([t.cluster.binary, "image", "pull", f"{host}/team/web:{n}", "--dir", store.place],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) for n in range(3)]
        time.sleep(chance.random() * 0.3)  # any moment will do
        pulls[0].send_signal(signal.SIGKILL)
        store.run("remove", f"{host}/team/web:1", check=False)
        said = [pull.communicate(timeout=60)[1] for pull in pulls]
        assert [pull.returncode for pull in pulls[1:]] == [0, 0], (pulls, said)
        assert f"{host}/team/web:2" in store.names()
        with store.mounted(images[2]) as root:
            assert (root / "own-2").read_bytes() == noise(2, 400_000) and (root / "etc/new").exists()
        # By their ids: one that was killed between its record and its names is whole, and has none.
        for line in store.run("list").out.splitlines()[1:]:
            store.run("remove", line.split()[1])
    store.run("pull", f"{host}/team/web:0")
    assert not [name for name in store.layers() if ".part" in name], store.layers()
    store.run("remove", f"{host}/team/web:0")
    assert store.names() == []
