"""The load generator of `tools/bench api`: plausible results, what it says it did is there, and an error is a failed run."""

import http.server
import json
import subprocess
import threading

from harness import run, tripod_cluster

BOARDS = 1


def load(t, *arguments):
    """(exit code, result)"""
    pki, board = t.cluster.pki, t.cluster.board(1)
    command = [tripod_cluster.program("api-load", t.cluster.preset), *arguments, "--pods=30", "--clients=4",
               "--endpoints", f"{board.address}:{tripod_cluster.API_PORT}", "--cacert", pki / "ca.crt",
               "--cert", pki / "admin.crt", "--key", pki / "admin.key"]
    done = subprocess.run([str(c) for c in command], capture_output=True, text=True, timeout=60)
    lines = done.stdout.splitlines()
    assert len(lines) == 2 and json.loads(lines[0]) == {"begin": True}, done
    return done.returncode, json.loads(lines[1])


def good(t, what, operations, *arguments):
    code, result = load(t, what, f"--operations={operations}", *arguments)
    assert code == 0 and result["errors"] == 0 and result["operations"] == operations, result
    assert 0 < result["p50_ms"] <= result["p99_ms"] <= result["max_ms"] and result["throughput"] > 0, result
    return result


def names(t, *arguments):
    return t.kubectl("get", "pods", "-n", "api-load", "-o", "name", *arguments).out.split()


def test_each_load_does_what_it_says(t):
    good(t, "create", 30)
    assert len(names(t)) == 30
    assert len(names(t, "-l", "tenth=0")) == 3
    pod = t.kubectl("get", "pod", "pod-7", "-n", "api-load", "-o", "json")
    assert len(pod.out) > 4096
    good(t, "get", 60)
    for _ in range(2):  # the same run again changes as much
        patched = good(t, "patch", 30, "--watchers=2")
        assert patched["events"] >= 30, patched
    assert t.kubectl("get", "pod", "pod-7", "-n", "api-load", "-o", "jsonpath={.status.message}").out
    for what in ("select", "list"):
        good(t, what, 10)
    good(t, "delete", 30)
    assert names(t) == []


def test_a_rate_spreads_the_operations(t):
    assert good(t, "list", 11, "--rate=10")["seconds"] >= 1


def test_an_error_is_a_failed_run(t):
    code, result = load(t, "get", "--operations=10")
    assert code == 1 and result["errors"] >= 1 and "not found" in result["first_error"], result


def test_a_watch_that_ends_is_resumed_after_its_last_event(t):
    """The server ends each watch: the first within an event, the second because its version has expired."""
    queries, resumed = [], threading.Event()
    watches = {"1": '{"object":{"metadata":{"resourceVersion":"2"}}}\n{"object":{"metadata":{"resourceVersion":"3"',
               "2": '{"type":"ERROR","object":{"code":410}}\n'}

    class Server(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            query = self.path.partition("?")[2]
            body = '{"resourceVersion":"%s"}' % (1 if query == "limit=1" else 9)
            queries.extend(filter(None, [query]))
            if "watch" in query and not (body := watches.get(query[-1], "")):
                resumed.set()
            if "pod-0" in self.path:
                resumed.wait(30)
            self.wfile.write(f"HTTP/1.1 {201 if self.command == 'POST' else 200} OK\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n"
                             f"{body}".encode())

        do_POST = do_GET

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Server) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        t.cleanups.callback(server.shutdown)
        done = run([tripod_cluster.program("api-load", t.cluster.preset), "get", "--operations=1", "--clients=1", "--watchers=1",
                    f"--endpoints=127.0.0.1:{server.server_port}"], timeout=60)
    assert queries[:5] == ["limit=1", "watch=1&resourceVersion=1", "watch=1&resourceVersion=2", "resourceVersion=0", "watch=1&resourceVersion=9"]
    assert json.loads(done.out.splitlines()[-1])["events"] == 1
