"""One board of any release, run with the tripod.ini that its `tripod init` wrote; and the interface that it shows."""

import contextlib
import json
import re
from pathlib import Path

from harness import Api, run, tripod_cluster

HERE = Path(__file__).resolve().parent
INTERFACE = HERE / "interface.txt"
CARD_ADDRESS = "192.0.2.11"  # in the stored tripod.ini, since `tripod init` refuses loopback; nothing is sent there
ADDRESS = "127.2.0.11"  # replaces it, and is part of the stored data
PASSPHRASE = "gr\u00fcne Wiese\n"  # of the recorded backups
# offset -> block of the volume in the recorded backups; the last one lies beyond 32 bits
VOLUME_BLOCKS = {offset: offset.to_bytes(8, "big") * (32 << 10) for offset in (256 << 10, 7 << 20, 9 << 29)}


@contextlib.contextmanager
def running(binary, folder, ini):
    """A cluster whose data is in folder/board-1, with new certificates. It is killed at the end."""
    cluster = tripod_cluster.Cluster(folder, [ADDRESS])
    board = cluster.board(1)
    cluster.binary = board.command[0] = str(binary)
    board.data.mkdir(parents=True, exist_ok=True)
    if not cluster.pki.exists():
        cluster.make_pki(cluster.pki)
    text = re.sub(rf"{CARD_ADDRESS}(?!/)", ADDRESS, ini).replace("/var/lib/tripod/pki", str(cluster.pki))
    board.config.write_text(tripod_cluster.render_ini(text.replace("/var/lib/tripod", str(board.data)),
                                                      {("metrics", "listen"): f"{ADDRESS}:{tripod_cluster.METRICS_PORT}"}))
    board.start()
    try:
        cluster.wait_ready(60)
        with contextlib.closing(Api(cluster.tls(), ADDRESS, tripod_cluster.API_PORT)) as api:
            yield cluster, api
    finally:
        board.kill()
        tripod_cluster.remove_crash_record(board)


def dump(cluster, revision=0):
    """Every key with its value, versions and lease."""
    answer = json.loads(cluster.etcdctl("get", "", "--prefix", f"--rev={revision}", "-w", "json"))
    return {"revision": revision or answer["header"]["revision"], "kvs": answer["kvs"]}


def commands(binary):
    for entry in re.findall(r"(?m)^  \S.*(?:\n   .*)*", run([binary, "help"]).out):
        command = re.match(r"  ([a-z-]+(?: [a-z][a-z-]*)?)", entry)[1]
        yield f"command {command}"
        yield from (f"flag {command} {flag}" for flag in re.findall(r"--[a-z][a-z.-]*[a-z]", entry))


def api_routes(api):
    groups = [f"/apis/{version['groupVersion']}" for group in api.must("GET", "/apis")["groups"] for version in group["versions"]]
    for prefix in ["/api/v1", *groups]:
        for resource in api.must("GET", prefix)["resources"]:
            yield from (f"route {prefix}/{resource['name']} {verb}" for verb in resource["verbs"])
    yield from (f"path {path}" for path in api.must("GET", "/")["paths"])
