"""The doors to the nodes, by real kubectl: logs, exec, attach, cp, port-forward and proxy, to hollow nodes that run local programs
in place of containers."""

import gzip
import hashlib
import json
import os
import pty
import re
import select
import socket
import ssl
import subprocess
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import DEBIAN_PYTHON, Background, Failure, run
from tripod_cluster import API_PORT

NODES = 1
NODE_FLAGS = ["--run-programs"]
VARIANTS = ["kubectl-1.32", "kubectl-sid"]

# Counts slowly after a first burst, and says on its second stream who it is.
COUNTER = "echo started >&2; for i in 1 2 3 4 5; do echo early $i; done; i=0; while sleep 0.3; do i=$((i+1)); echo late $i; done"


def pod(t, namespace, name, command, **container):
    """A pod of one container that runs `command`, once it is Ready."""
    spec = {"containers": [{"name": "main", "image": "none", "command": command, **container}], "terminationGracePeriodSeconds": 0}
    text = json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
    t.kubectl("apply", "-n", namespace, "-f", "-", stdin=text)
    t.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "-n", namespace, "--timeout=30s")


def sleeper(t):
    namespace = t.namespace()
    pod(t, namespace, "web", ["sleep", "600"])
    return namespace


def test_logs(t):
    namespace = t.namespace()
    pod(t, namespace, "counter", ["sh", "-c", COUNTER])
    t.eventually("the first lines", lambda: "early 5" in t.kubectl("logs", "counter", "-n", namespace).out)
    whole = t.kubectl("logs", "counter", "-n", namespace, "--timestamps").out.splitlines()
    assert all(re.match(r"\d{4}-\d\d-\d\dT[\d:.]+Z ", line) for line in whole), whole
    assert {"started", "early 1"} <= {line.split(" ", 1)[1] for line in whole}, whole
    assert t.kubectl("logs", "counter", "-n", namespace, "--tail=0").out == ""
    assert t.kubectl("logs", "counter", "-n", namespace, "--limit-bytes=4").out in ("star", "earl")
    with t.kubectl_background("logs", "-f", "--tail=1", "counter", "-n", namespace) as follow:
        follow.wait_for_line("the third line from now", lambda n: n.startswith("late") and len(follow.lines) >= 3)
        numbers = [int(line.split()[1]) for line in follow.lines if line.startswith("late")]
        assert numbers == list(range(numbers[0], numbers[0] + len(numbers))), follow.lines
    said = t.kubectl("logs", "counter", "-n", namespace, "-c", "other", check=False)
    assert said.code != 0 and "container other is not valid for pod counter" in said.err, said
    said = t.kubectl("logs", "counter", "-n", namespace, "--previous", check=False)
    assert said.code != 0 and 'previous terminated container "main" in pod "counter" not found' in said.err, said


def test_logs_of_several_containers_and_of_what_ended(t):
    namespace = t.namespace()
    containers = [{"name": n, "image": "none", "command": ["sh", "-c", f"echo I am {n}; exit 1"]} for n in ("one", "two")]
    t.kubectl("apply", "-n", namespace, "-f", "-", stdin=json.dumps({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "pair"}, "spec": {"containers": containers}}))
    t.kubectl("wait", "--for=condition=Ready", "pod/pair", "-n", namespace, "--timeout=30s")
    t.eventually("the program before", lambda: t.kubectl("logs", "pair", "-c", "two", "--previous", "-n", namespace).out == "I am two\n")

    def all_are_there():  # a container that begins anew has said nothing yet
        everything = t.kubectl("logs", "pair", "--all-containers", "-n", namespace).out
        return "I am one" in everything and "I am two" in everything
    t.eventually("both have spoken", all_are_there)
    api = t.api()
    status, answer = api.get(f"/api/v1/namespaces/{namespace}/pods/pair/log")
    assert (status, answer["message"]) == (
        400, "a container name must be specified for pod pair, choose one of: [one two]"), answer


def test_exec(t):
    namespace = sleeper(t)
    done = t.kubectl("exec", "web", "-n", namespace, "--", "sh", "-c", "echo out; echo err >&2; exit 7", check=False)
    assert (done.code, done.out) == (7, "out\n") and done.err.startswith("err\n"), done
    assert "command terminated with exit code 7" in done.err, done
    text = "".join(f"line {n}\n" for n in range(20000))
    done = t.kubectl("exec", "-i", "web", "-n", namespace, "--", "cat", stdin=text)
    assert done.out == text, f"{len(done.out)} of {len(text)} bytes came back"
    assert t.kubectl("exec", "web", "-n", namespace, "--", "true").out == ""


def test_clients_that_speak_spdy(t):
    """As kubectl before 1.31: nothing is translated then."""
    namespace = sleeper(t)
    spdy = {"KUBECTL_REMOTE_COMMAND_WEBSOCKETS": "false"}
    text = "".join(f"line {n}\n" for n in range(20000))
    assert t.kubectl("exec", "-i", "web", "-n", namespace, "--", "cat", stdin=text, env=spdy).out == text
    done = t.kubectl("exec", "web", "-n", namespace, "--", "sh", "-c", "exit 4", env=spdy, check=False)
    assert done.code == 4, done


def test_exec_with_a_terminal_that_resizes(t):
    namespace = sleeper(t)
    main, child = pty.openpty()
    os.set_blocking(main, False)
    # The first size may come when the shell runs already, and a signal ends `read`.
    arguments = [t.client(t.kubectl_name), "exec", "-it", "web", "-n", namespace, "--", "sh", "-c",
                 "while [ \"$(stty size)\" = '0 0' ]; do sleep 0.1; done; "
                 "trap 'stty size' WINCH; stty size; while read -r line; do echo got $line; done; exit 3"]
    resize(child, 30, 100)
    shell = subprocess.Popen([str(a) for a in arguments], stdin=child, stdout=child, stderr=child, start_new_session=True,
                             env={**os.environ, **t.kubectl_environment()})
    seen = Screen(main)
    try:
        seen.wait_for("30 100")
        os.write(main, b"hello\n")
        seen.wait_for("got hello")
        resize(child, 40, 120)
        shell.send_signal(28)  # SIGWINCH, which a terminal emulator's kernel sends
        time.sleep(0.3)
        os.write(main, b"again\n")  # a shell runs its trap between commands
        seen.wait_for("40 120")
        os.write(main, b"\x04")
        assert shell.wait(10) == 3, seen.text
    finally:
        shell.kill()
        shell.wait()
        os.close(main)
        os.close(child)


def resize(terminal, rows, columns):
    import fcntl
    import struct
    import termios
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))


class Screen:
    def __init__(self, terminal):
        self.terminal, self.text = terminal, ""

    def wait_for(self, wanted, timeout=15):
        deadline = time.monotonic() + timeout
        while wanted not in self.text:
            if time.monotonic() > deadline:
                raise Failure(f"no {wanted!r} on the terminal within {timeout} s: {self.text!r}")
            if select.select([self.terminal], [], [], 0.2)[0]:
                self.text += os.read(self.terminal, 65536).decode(errors="replace")


def test_cp(t):
    namespace = sleeper(t)
    folder = t.folder / f"cp-{t.kubectl_name}"
    (folder / "inside").mkdir(parents=True)
    data = os.urandom(1 << 20) * 20
    (folder / "there").write_bytes(data)
    t.kubectl("cp", folder / "there", f"{namespace}/web:{folder}/inside/file", timeout=120)
    t.kubectl("cp", f"{namespace}/web:{folder}/inside/file", folder / "back", timeout=120)
    for name in ("inside/file", "back"):
        assert hashlib.sha256((folder / name).read_bytes()).digest() == hashlib.sha256(data).digest(), name
    for name in ("there", "inside/file", "back"):
        (folder / name).unlink()


def test_attach(t):
    namespace = t.namespace()
    pod(t, namespace, "echo", ["sh", "-c", "while read -r line; do echo \"you said $line\"; done"], stdin=True)
    arguments = [t.client(t.kubectl_name), "attach", "-i", "echo", "-n", namespace]
    with Background(arguments, env=t.kubectl_environment(), stdin="hello\n") as said:
        said.wait_for_line("the answer", lambda n: n == "you said hello")
    assert "you said hello" in t.kubectl("logs", "echo", "-n", namespace).out


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def web_server(t, namespace, data):
    """The port of a pod that serves `data` as /file."""
    folder = t.folder / f"www-{namespace}"
    folder.mkdir()
    (folder / "file").write_bytes(data)
    port = free_port()
    pod(t, namespace, "www", [DEBIAN_PYTHON, "-m", "http.server", "--bind", "127.0.0.1", "--directory", str(folder), str(port)])
    # kubectl ends when its first connection is refused.
    t.eventually("the server listens", lambda: socket.create_connection(("127.0.0.1", port), timeout=1).close() is None)
    return port


PYTHON_CLIENT = """
import base64, sys
from kubernetes import client, config, stream
from kubernetes.stream import ws_client
config.load_kube_config(sys.argv[1])
api, name_space, port = client.CoreV1Api(), sys.argv[2], int(sys.argv[3])
shell = stream.stream(api.connect_get_namespaced_pod_exec, "www", name_space, command=["sh", "-c", "read x; echo got $x; exit 3"],
                      stdin=True, stdout=True, _preload_content=False)
shell.write_stdin("this\\n")
shell.run_forever(30)
print(shell.read_stdout().strip(), shell.returncode)
connection = stream.portforward(api.connect_get_namespaced_pod_portforward, "www", name_space, ports=str(port)).socket(port)
connection.sendall(b"GET /file HTTP/1.0\\r\\n\\r\\n")
print(connection.makefile().read().split()[-1])
settings = api.api_client.configuration
url = f"{settings.host.replace('https', 'wss')}/api/v1/namespaces/{name_space}/pods/www/exec?command=head&command=-n1&stdin=1&stdout=1"
old = ws_client.create_websocket(settings, url, {"sec-websocket-protocol": "base64.channel.k8s.io"})
old.send("0" + base64.b64encode(b"as text\\n").decode())
print([(message[0], base64.b64decode(message[1:])) for message in iter(old.recv, "") if message[1:]])
"""


def test_libraries_that_speak_older_websocket_protocols(t):
    """This node speaks SPDY alone, as tripod's own do."""
    namespace = t.namespace()
    port = web_server(t, namespace, b"forwarded")
    t.client("python-kubernetes")
    said = run([DEBIAN_PYTHON, "-c", PYTHON_CLIENT, t.cluster.admin_conf, namespace, port]).out
    assert said.splitlines() == ["got this 3", "forwarded", "[('1', b'as text\\n')]"], said


def test_pods_that_boards_have_no_way_to(t):
    """Nothing answers at the addresses of hollow pods: their kubelet carries the connection."""
    namespace = t.namespace()
    data = os.urandom(3 << 20).hex()
    port = web_server(t, namespace, data.encode())
    t.kubectl("expose", "pod", "www", "-n", namespace, "--port=80", f"--target-port={port}", "--selector=name=www")
    t.kubectl("label", "pod", "www", "-n", namespace, "name=www")
    path = f"/api/v1/namespaces/{namespace}"
    assert t.kubectl("get", "--raw", f"{path}/pods/www:{port}/proxy/file").out == data
    t.eventually("the service has its pod", lambda: t.kubectl("get", "--raw", f"{path}/services/www:80/proxy/file").out == data)
    with ThreadPoolExecutor(8) as clients:
        assert all(clients.map(lambda _: t.kubectl("get", "--raw", f"{path}/services/www:80/proxy/file").out == data, range(16)))
    refused = t.kubectl("get", "--raw", f"{path}/pods/www:{free_port()}/proxy/", check=False)
    assert refused.code and "error trying to reach service" in refused.err, refused


def test_port_forward_under_load(t):
    namespace = t.namespace()
    data = os.urandom(1 << 20)
    port = web_server(t, namespace, data)
    forward = t.kubectl_background("port-forward", "pod/www", f":{port}", "-n", namespace)
    line = forward.wait_for_line("an address", lambda n: n.startswith("Forwarding from 127.0.0.1:"))
    local = int(re.search(r"127\.0\.0\.1:(\d+)", line).group(1))

    def fetch(_):
        with urllib.request.urlopen(f"http://127.0.0.1:{local}/file", timeout=60) as answer:
            return answer.read() == data
    t.eventually("the server answers", lambda: fetch(0))
    with ThreadPoolExecutor(8) as clients:
        assert all(clients.map(fetch, range(40)))
    forward.stop()


def test_proxy_and_refusals(t):
    namespace = sleeper(t)
    node = t.kubectl("get", "nodes", "-o", "jsonpath={.items[0].metadata.name}").out
    assert t.kubectl("get", "--raw", f"/api/v1/nodes/{node}/proxy/healthz").out == "ok"
    api = t.api()
    for path, status, text in (
            (f"/api/v1/nodes/{node}:9/proxy/", 400, "address not allowed"),
            (f"/api/v1/namespaces/{namespace}/pods/web/exec?command=ls&stdout=1", 400, "Upgrade request required"),
            (f"/api/v1/namespaces/{namespace}/pods/gone/log", 404, 'pods "gone" not found'),
            (f"/api/v1/namespaces/{namespace}/pods/web/log?tailLines=-1", 422, "must be greater than or equal to 0"),
            (f"/api/v1/namespaces/{namespace}/services/none/proxy/", 404, 'endpoints "none" not found')):
        answer = api.get(path)
        assert answer[0] == status and text in answer[1]["message"], answer
    # Nobody but the cluster's administrators: 403, and no word from the kubelet.
    nobody = t.issue("nobody", "/CN=nobody")
    for path in (f"/api/v1/namespaces/{namespace}/pods/web/log", f"/api/v1/nodes/{node}/proxy/healthz",
                 f"/api/v1/namespaces/{namespace}/pods/web/exec?command=ls"):
        status, answer = t.api(certificate=nobody).get(path)
        assert status == 403 and "cannot get resource" in answer["message"], answer
    said = t.kubectl("exec", "web", "-n", namespace, "-c", "other", "--", "true", check=False)
    assert said.code != 0 and "container other is not valid for pod web" in said.err, said


class Pages(BaseHTTPRequestHandler):
    """Answers in place of a kubelet: a long page, the same packed, and a redirection to it."""
    protocol_version = "HTTP/1.1"
    page = "<!-- <a href='/no'> -->" + "".join(f'<li><a href="/item/{n}" title="/">{n}</a> <img src="{n}.png">\n' for n in range(20000))

    def do_GET(self):
        body = b"" if self.path == "/old" else self.page.encode()
        self.send_response(301 if self.path == "/old" else 200)
        if self.path == "/old":
            self.send_header("Location", "/packed")
        if self.path == "/packed":
            body = gzip.compress(body)
            self.send_header("Content-Encoding", "gzip")
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def test_links_of_proxied_pages_lead_through_the_api_server(t):
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(*t.issue(f"pages-{t.kubectl_name}", "/CN=system:node:pages"))
    server = ThreadingHTTPServer(("127.0.0.1", 0), Pages)
    server.daemon_threads = True
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    t.kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "pages"}}))
    try:
        t.kubectl("patch", "node", "pages", "--subresource=status", "-p", json.dumps({"status": {
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": server.server_port}}}}))
        proxy = "/api/v1/nodes/pages/proxy"
        wanted = Pages.page.replace('href="/', f'href="{proxy}/')
        for path in ("/plain", "/packed", "/old"):
            seen = t.kubectl("get", "--raw", proxy + path).out
            assert seen == wanted, f"{path}: {len(seen)} bytes, not {len(wanted)}: {seen[:300]}"
    finally:
        t.kubectl("delete", "node", "pages")
        server.shutdown()
        server.server_close()


def test_pings_whose_answers_nobody_reads(t):
    """They cost no memory, and the command goes on."""
    namespace, board = sleeper(t), t.cluster.board(1)
    ask = (f"GET /api/v1/namespaces/{namespace}/pods/web/exec?command=sleep&command=60&stdout=1 HTTP/1.1\r\nHost: x\r\n"
           "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dHJpcG9kIGlzIHNtYWxsIQ==\r\n"
           "Sec-WebSocket-Protocol: v5.channel.k8s.io\r\n\r\n")
    before = board.resident_bytes()
    with socket.create_connection((board.address, API_PORT), 60) as plain, t.cluster.tls().wrap_socket(
            plain, server_hostname=board.address) as client:
        client.sendall(ask.encode())
        assert client.recv(64).startswith(b"HTTP/1.1 101 "), "no WebSocket"
        pings = (b"\x89\xfd" + bytes(4 + 125)) * 8000  # 1 MB
        for _ in range(64):
            client.sendall(pings)
        grown = (board.resident_bytes() - before) >> 20
    assert grown < 24, f"{grown} MiB for answers that nobody reads"


def test_streams_live_while_another_board_dies(t):
    """A log that is followed, a command that talks, and a copy of 100 MB."""
    namespace = t.namespace()
    pod(t, namespace, "counter", ["sh", "-c", COUNTER])
    folder = t.folder / f"large-{t.kubectl_name}"
    (folder / "inside").mkdir(parents=True)
    data = os.urandom(1 << 20) * 100
    (folder / "there").write_bytes(data)
    dies = t.cluster.board(3)
    talk = ["exec", "counter", "-n", namespace, "--", "sh", "-c", "i=0; while sleep 0.1; do i=$((i+1)); echo tick $i; done"]
    with (t.kubectl_background("logs", "-f", "counter", "-n", namespace, board=1) as follow,
          t.kubectl_background(*talk, board=1) as command, ThreadPoolExecutor(1) as pool):
        follow.wait_for_line("a line", lambda n: n.startswith("late"))
        command.wait_for_line("a tick", lambda n: n.startswith("tick"))
        copy = pool.submit(t.kubectl, "cp", folder / "there", f"{namespace}/counter:{folder}/inside/file", board=1, timeout=200)
        t.eventually("the copy is under way", lambda: copy.done() or any(p.stat().st_size for p in (folder / "inside").iterdir()))
        dies.kill()
        before = len(follow.lines), len(command.lines)
        copy.result()
        t.eventually("more lines come", lambda: len(follow.lines) > before[0] + 2 and len(command.lines) > before[1] + 2)
        assert follow.child.poll() is None and command.child.poll() is None, (follow.lines[-5:], command.lines[-5:])
        ticks = [int(line.split()[1]) for line in list(command.lines) if line.startswith("tick")]
        assert ticks == list(range(1, len(ticks) + 1)), ticks
        dies.start()
        t.eventually("the board is back", dies.ready, 30)
    assert hashlib.sha256((folder / "inside/file").read_bytes()).digest() == hashlib.sha256(data).digest()
    for name in ("there", "inside/file"):
        (folder / name).unlink()
