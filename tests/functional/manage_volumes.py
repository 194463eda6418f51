"""The commands for replicated volumes, against real boards and a mock of /tripod/v1/volumes, which needs no DRBD. The command runs in a
network namespace with loopback alone. There a proxy has the boards' addresses, answers for the volumes, and passes the rest on."""

import contextlib
import ctypes
import http.client
import http.server
import json
import random
import re
import select
import socket
import socketserver
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor

import drills
import s3_mock
from harness import ROOT, run
from managed_lab import Place
from netlab import ip

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480
MIB, BLOCK, SIZE, CLONE_NEWNET = 1 << 20, 256 << 10, 5 << 30, 0x40000000


def image(seed, blocks):
    """offset -> a block that is not zeros"""
    source = random.Random(seed)
    return {offset: source.randbytes(BLOCK) for offset in (*range(BLOCK, blocks * BLOCK, BLOCK), SIZE - 3 * MIB)}


class Volumes:
    def __init__(self):
        self.listed, self.images, self.open, self.faults = {}, {}, {}, []

    def add(self, name, claim, content):
        self.listed[name], self.images[name] = {"name": name, "claim": claim, "sizeBytes": SIZE, "message": "", "mounted": False}, content
        self.set(name, "Healthy", "board-1", "board-2")

    def set(self, name, state, *boards):
        copies = zip(boards, ("primary", "replica"), (True, state == "Healthy"), strict=False)
        self.listed[name] |= {"state": state, "copies": [{"board": board, "role": role, "current": current} for board, role, current in copies]}

    def answer(self, board, method, path, body):
        """Each of `faults`, (pattern, answer), acts once."""
        for fault in self.faults:
            if re.search(fault[0], f"{board} {method} {path}"):
                self.faults.remove(fault)
                return fault[1]
        match method, *path.split("/")[1:]:
            case ("GET",):
                return 200, {"supported": True, "volumes": list(self.listed.values())}
            case "POST", name, ("snapshot" | "import") as kind:
                if name in self.open or (kind == "snapshot" and self.listed[name]["copies"][0]["board"] != board):
                    return 409, {"message": "busy, or not the primary"}
                assert kind == "snapshot" or json.loads(body) == {"sizeBytes": SIZE}
                self.open[name] = self.images[name] if kind == "snapshot" else {}
                return 200, {"id": "7"} | ({"sizeBytes": SIZE} if kind == "snapshot" else {})
            case "GET", name, "snapshot", "7", offset:
                start = min((at // MIB * MIB for at in self.open[name] if at >= int(offset)), default=SIZE)
                blocks = (self.open[name].get(at, bytes(BLOCK)) for at in range(start, min(start + MIB, SIZE), BLOCK))
                return 200, start.to_bytes(8, "big") + b"".join(blocks)
            case "PUT", name, "import", "7", offset:
                self.open[name][int(offset)] = body
            case "POST", name, "import", "7":
                self.images[name] = self.open.pop(name)
                self.set(name, "Degraded", board)
            case "DELETE", name, _, "7":
                del self.open[name]
            case "POST", name, "promote":
                self.set(name, "Degraded", board)
            case _:
                return 404, {"message": "no such route"}
        return 200, {}


class Handler(http.server.BaseHTTPRequestHandler):
    """Status 0 drops the connection."""

    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while self.headers["Transfer-Encoding"] and (chunk := self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2]):
            body += chunk
        status, reply = self.answer(body)
        self.close_connection = not status
        if status:
            reply = json.dumps(reply).encode() if isinstance(reply, dict) else reply
            self.send_response(status)
            self.send_header("Content-Length", len(reply))
            self.end_headers()
            self.wfile.write(reply)

    do_PUT = do_POST = do_DELETE = do_GET

    def handle(self):
        with contextlib.suppress(OSError, http.client.HTTPException):  # boards restart
            super().handle()

    def log_message(self, *_):
        pass


class Proxy(Handler):
    def answer(self, body):
        mock = self.server.mock
        if self.path == "/v1/lock":  # its answer has no end
            return 404, {"message": "no such route"}
        if self.path.startswith("/tripod/v1/volumes"):
            return mock.answer(self.server.board, self.command, self.path.removeprefix("/tripod/v1/volumes"), body)
        with contextlib.closing(http.client.HTTPSConnection(*self.server.server_address, context=mock.admin, timeout=60)) as board:
            board.request(self.command, self.path, body, {"Content-Type": "application/json"})
            response = board.getresponse()
            reply = json.load(response)
        if self.path == "/v1/status" and reply.get("etcd"):
            reply["etcd"]["volumes"] = list(mock.listed.values())
        return response.status, reply


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.server_address, 10) as board:
            other = {board: self.request, self.request: board}
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(MIB):
                other[ready].sendall(data)


class Mock(Volumes):
    def __init__(self, t):
        super().__init__()
        self.t, self.lab = t, t.cluster
        lab = self.lab
        if not lab.home.exists():
            drills.adopt(lab, "--no-pods")
        lab.wait_healthy()
        self.thread = t.cleanups.enter_context(ThreadPoolExecutor(1))
        assert self.inside(ctypes.CDLL(None).unshare, CLONE_NEWNET) == 0
        self.inside(ip, "link", "set", "lo", "up")
        self.inside(ip, "address", "add", f"{lab.subnet}.1/24", "dev", "lo")
        self.admin = ssl.create_default_context(cafile=lab.pki / "ca.crt")
        self.admin.load_cert_chain(lab.pki / "admin.crt", lab.pki / "admin.key")
        self.serve(f"{lab.subnet}.10", 6443, Relay)
        for board in lab.boards:
            name, tls = f"board-{board.number}", ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(board.data / f"pki/{name}/apiserver.crt", board.data / f"pki/{name}/apiserver.key")
            self.serve(lab.address(board.number), 2379, Relay)
            for port in (6444, 6445):
                self.serve(lab.address(board.number), port, Proxy, tls, mock=self, board=name)

    def inside(self, function, *arguments, **how):
        return self.thread.submit(function, *arguments, **how).result()

    def serve(self, address, port, handler, tls=None, **attributes):
        server = self.t.cleanups.enter_context(self.inside(socketserver.ThreadingTCPServer, (address, port), handler))
        vars(server).update(attributes, daemon_threads=True)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.t.cleanups.callback(server.shutdown)
        return server

    def tripod(self, *words, **how):
        return self.inside(self.lab.tripod, *words, **how)

    def refused(self, *words, **how):
        return self.inside(self.lab.refused, *words, **how)

    def backup_job(self, settings):
        return self.inside(run, self.lab.boards[0].backup_job(f"retention = 1\n{settings}"), check=False, timeout=200)


def test_status_and_promote(t):
    mock = Mock(t)
    assert t.cluster.tripod("volume", "list", "-o=json").json() == {"volumes": []}
    mock.add("pvc-1", "shop/db", {})
    assert re.search(r"shop/db +5.4 GB +Healthy +no +board-1 +board-2 +-\n", mock.tripod("volume", "list").out)
    mock.refused("is Healthy", "volume", "promote", "shop/db", "--yes")
    mock.refused("expected NAMESPACE/CLAIM", "volume", "promote", "db")
    mock.set("pvc-1", "Unavailable", "board-1", "board-3")
    status = mock.tripod("status", check=False)
    assert status.code == 1 and "board-3 (stale)" in status.out and "tripod volume promote shop/db" in status.out, status
    mock.refused("nothing was changed", "volume", "promote", "shop/db")
    mock.tripod("volume", "promote", "shop/db", stdin="yes\n")
    assert mock.tripod("status", "-o=json").json()["volumes"][0]["copies"][0]["board"] == "board-3"


def test_the_only_copy_is_not_taken_away(t):
    mock, board = Mock(t), t.cluster.boards[2]
    mock.add("pvc-1", "shop/db", {})
    mock.set("pvc-1", "Degraded", "board-3", "board-2")
    message = "board-3 has the only current copy of shop/db"
    for words in (["shutdown"], ["board", "reset"], ["board", "replace"]):
        mock.refused(message, *words, "board-3", "--yes", "--timeout=5s")
    mock.refused(message, "board", "remove", "board-3")
    mock.refused("nothing was changed", "board", "reset", "board-3", "--force")
    (board.data / "replicated").mkdir()
    for path in ("replicated", "log/../replicated"):
        mock.refused(path, "disk", "remove", "board-3", path, "--yes")
    (board.data / "replicated").rmdir()
    with mock.inside(t.cluster.background, "reboot", "board-3") as reboot:
        reboot.wait_for_line("it waits", lambda line: "waiting for a second current copy" in line, 60)
        assert board.pid()
        mock.set("pvc-1", "Healthy", "board-3", "board-2")
        board.wait_gone(120)
        board.start()
        reboot.wait_for_line("its end", lambda line: line == "rebooted board-3", 120)


def test_a_volume_goes_into_a_new_claim(t):
    mock, file, content = Mock(t), t.folder / "one.backup", image(1, 9)
    mock.add("pvc-1", "shop/db", content)
    mock.faults = [("snapshot$", (409, {})), ("/7/0", (503, {})), (f"/7/{MIB}", (0, b""))]
    assert mock.tripod("backup", file, "-o=json").json()["volumes"] == ["shop/db"] and not mock.open and not mock.faults
    assert mock.tripod("backup", t.folder / "none.backup", "--no-volumes", "-o=json").json()["volumes"] == []
    recipe = re.search(r"```sh\n(tar -xf .*?)```", (ROOT / "docs/backup.md").read_text(), re.DOTALL)[1]
    run(["sh", "-ec", f"cd {t.folder}\n" + recipe.replace("lab.backup", file.name).replace("NAME", "pvc-1").replace("SIZE", str(SIZE))])
    with open(t.folder / "volume.img", "rb") as unpacked:
        assert all(unpacked.seek(offset) and unpacked.read(BLOCK) == data for offset, data in content.items())
    (t.folder / "volume.img").unlink()

    mock.listed.clear()
    restore = ("volume", "restore", "shop/db", file)
    for change, message in (({"mounted": True}, "is mounted"), ({"sizeBytes": MIB}, "storage request"), ({}, "nothing was changed")):
        mock.add("pvc-2", "shop/db", {})
        mock.listed["pvc-2"] |= change
        mock.refused(message, *restore)
    mock.faults = [(f"PUT .*/{MIB}", (500, {"message": "I/O error"}))]
    mock.refused("board-1: I/O error", *restore, "--yes")
    assert not mock.images["pvc-2"] and not mock.open
    mock.faults = [("board-1 POST", (507, {})), (f"board-2 PUT .*/{MIB}", (507, {})), ("board-3 PUT", (0, b""))]
    assert mock.tripod(*restore, "--yes", "-o=json").json()["board"] == "board-3"
    assert mock.images["pvc-2"] == content and not mock.open

    whole, mock.faults = file.read_bytes(), [(f"/7/{MIB}", (200, MIB.to_bytes(8, "big")))]
    done = mock.tripod("backup", file, "--yes", check=False)
    assert done.code == 1 and "one.backup.incomplete" in done.out and "invalid data" in done.out and file.read_bytes() == whole, done
    assert "the last backup lacks shop/db" in mock.tripod("status", check=False).out
    mock.tripod("backup", file, "--yes")


def test_scheduled_backups(t):
    mock, root, content = Mock(t), t.cluster.boards[0].root, image(2, 50)
    mock.add("pvc-1", "shop/cache", image(3, 6))
    mock.add("pvc-2", "shop/db", content)
    s3 = mock.serve("127.0.0.1", 9000, s3_mock.Handler, store=s3_mock.Store("range-as-200")).store
    s3.faults = {("PUT", "partNumber", "uploadId"): 403}
    (root / "key").write_text("aws_access_key_id = key\naws_secret_access_key = secret\n")
    settings = "target = s3://bucket/lab\ns3-endpoint = http://127.0.0.1:9000\ns3-credentials-file = /key"
    done = mock.backup_job(settings)
    assert done.code == 1 and "403 Planted" in done.err and not s3.uploads and not s3.objects and not mock.open, done
    s3.faults = {("PUT", "partNumber", "uploadId"): 503, ("POST", "uploadId"): 200}
    assert (done := mock.backup_job(settings)).code == 0 and not s3.faults, done
    [complete] = s3.objects
    s3.uploads[complete] = {}  # as a job that was killed leaves it
    mock.faults = [(f"pvc-1/snapshot/7/{MIB}", (500, {"message": "I/O error"}))]
    assert (done := mock.backup_job(settings)).code == 1 and "lacks shop/cache (board-1: I/O error)" in done.err, done
    kept, incomplete, note = sorted(s3.objects)
    assert kept == complete and note == incomplete + ".missing" and not s3.uploads
    mock.images["pvc-2"] = {}
    target = ("s3://bucket/lab", "--s3-endpoint=http://127.0.0.1:9000", "--s3-credentials-file", root / "key", "--yes")
    mock.refused("its newest backup is incomplete", "volume", "restore", "shop/db", *target)
    target += ("--backup", incomplete.removeprefix("lab/"))
    mock.refused("could not be read when the backup was made", "volume", "restore", "shop/cache", *target)
    mock.tripod("volume", "restore", "shop/cache", *target, "--backup", complete.removeprefix("lab/"))
    assert "is incomplete" in mock.tripod("volume", "restore", "shop/db", *target).err
    assert mock.images["pvc-2"] == content
    (root / "backups").mkdir()
    for volumes in ("true", "false"):
        assert (done := mock.backup_job(f"target = /backups\nvolumes = {volumes}")).code == 0, done
        assert [each.stat().st_size > 10 * MIB for each in (root / "backups").iterdir()] == [volumes == "true"]


def test_a_restore_imports_the_lost_volumes(t):
    mock, lab, file = Mock(t), t.cluster, t.folder / "lab.backup"
    for number, claim in enumerate(("blog/db", "shop/db", "shop/files", "wiki/db")):
        mock.add(f"pvc-{number}", claim, image(number, 6))
    passphrase = ("--passphrase-file", t.write("words", "a b"))
    mock.tripod("backup", file, *passphrase)
    restore, whole = ("restore", file, "--dir", lab.home, *passphrase, "--yes"), file.read_bytes()
    file.write_bytes(whole[:-MIB])
    mock.refused("truncated; --no-volumes restores the rest", *restore)
    mock.tripod(*restore, "--no-volumes", "--keys-only")
    assert not list(lab.boards[0].data.glob("etcd-replaced-*/raft.db"))
    file.write_bytes(whole)

    copy = lab.boards[0].data / "replicated/pvc-0"
    copy.parent.mkdir()
    copy.write_text("newer")
    expected, mock.images = mock.images | {"pvc-0": "newer"}, {"pvc-0": "newer"}
    for name in ("pvc-1", "pvc-2", "pvc-3"):
        mock.set(name, "Lost")
    recovering = {"supported": True, "volumes": [each | {"state": "Recovering"} for each in mock.listed.values()]}
    mock.faults = [("GET $", (200, recovering))] * 3 + [("import$", (503, {}))]
    outcomes = [each["outcome"] for each in mock.tripod(*restore, "-o=json").json()["volumes"]]
    assert outcomes == ["kept", "restored", "restored", "restored"] and mock.images == expected and copy.exists(), outcomes
    assert [each["copies"][0]["board"] for each in mock.listed.values()] == ["board-1", "board-2", "board-2", "board-3"]
    lab.check_data()
