"""kubectl gets all output of a pod through the balancer, however slowly it is read. With TRIPOD_READ_SECONDS=100, the reading also
outlasts the minute for which kubectl waits for a pong."""

import concurrent.futures
import os
import re
import socket
import subprocess
import time
from typing import BinaryIO

from harness import Harness
from pod_lab import Boards, apply, fresh_namespace, pod, wait_phase

PLACE = Boards(1)
SECONDS = int(os.environ.get("TRIPOD_READ_SECONDS", "22"))
SIZE = 300_000 * SECONDS
PRINT = f"yes {'x' * 999} | head -c {SIZE}"


def read_slowly(stream: BinaryIO) -> int:
    count = 0
    while piece := stream.read(32768):
        count += len(piece)
        time.sleep(SECONDS * len(piece) / SIZE)  # The pod is done long before, and the rest waits in the sockets' buffers.
    return count


def test_the_end_of_the_output_arrives(t: Harness) -> None:
    name_space = fresh_namespace(t)
    pods = [pod("server", f"exec nc -ll -p 8080 -e sh -c '{PRINT}'"), pod("logger", f"{PRINT} | head -c 6000000")]
    pods += [pod(f"attach-{websockets}", f"read line; {PRINT}", container={"stdin": True}) for websockets in ("true", "false")]
    for each in pods:
        each["spec"] |= {"restartPolicy": "Never", "terminationGracePeriodSeconds": 0}
    apply(t, name_space, *pods)
    for name in (each["metadata"]["name"] for each in pods):
        wait_phase(t, name_space, name, "Succeeded" if name == "logger" else "Running")

    def start(websockets: str, *words: str) -> subprocess.Popen:
        choice = dict.fromkeys(("KUBECTL_REMOTE_COMMAND_WEBSOCKETS", "KUBECTL_PORT_FORWARD_WEBSOCKETS"), websockets)
        child = t.cleanups.enter_context(subprocess.Popen([t.client(t.kubectl_name), "-n", name_space, *words], stdin=subprocess.PIPE,
                                                          stdout=subprocess.PIPE, env=t.kubectl_environment() | choice))
        t.cleanups.callback(child.kill)
        os.write(child.stdin.fileno(), b"go\n")
        return child

    children, streams = {"logs": start("true", "logs", "logger")}, {}
    for protocol, websockets in (("WebSocket", "true"), ("SPDY", "false")):
        children[f"exec by {protocol}"] = start(websockets, "exec", "server", "--", "sh", "-c", PRINT)
        children[f"attach by {protocol}"] = start(websockets, "attach", "-qi", f"attach-{websockets}")
        port = re.search(rb":(\d+) ->", start(websockets, "port-forward", "server", ":8080").stdout.readline())[1]
        streams[f"port-forward by {protocol}"] = t.cleanups.enter_context(socket.create_connection(("127.0.0.1", int(port)), 30)).makefile("rb")
    streams |= {name: child.stdout for name, child in children.items()}
    with concurrent.futures.ThreadPoolExecutor(len(streams)) as threads:
        counts = dict(zip(streams, threads.map(read_slowly, streams.values())))
    codes = {name: child.wait(10) for name, child in children.items()}
    assert counts == dict.fromkeys(streams, SIZE) | {"logs": min(SIZE, 6_000_000)} and not any(codes.values()), (counts, codes)
