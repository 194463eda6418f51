"""What an operator does to a node that runs pods, without a registry: sends it images through the API server, and resets it."""

import subprocess
from pathlib import Path

from harness import run
from pod_lab import Boards, apply, busybox_image, pod

PLACE = Boards(1)
NAME = "nowhere.test/busybox:1"


def send(t, file, *flags):
    return run([t.cluster.binary, "image", "import", file, "--kubeconfig", t.cluster.admin_conf, *flags], check=False)


def test_what_cannot_be_imported_is_refused_with_a_reason(t):
    noise = t.write("noise.tar", "this is no archive\n" * 100_000)
    for arguments, expected in (([noise], "was not imported on\nboard-1: "), ([noise, "--nodes", "far"], 'nodes "far" not found'),
                                ([t.folder / "none.tar"], "none.tar"), ([noise, "--dir", t.folder], "--dir: a folder is for this machine")):
        done = send(t, *arguments)
        assert done.code != 0 and expected in done.err, done
    assert not list((t.cluster.board(1).data / "kubelet").glob("*.tar"))
    stranger = t.api(certificate=t.issue("stranger", "/CN=stranger"))
    assert stranger.request("POST", "/api/v1/nodes/board-1/proxy/images", {})[0] == 403


def test_an_imported_image_runs_until_the_node_is_reset(t):
    board = t.cluster.board(1)
    busybox_image().write_layout(t.folder / "layout", NAME)
    run(["tar", "-cf", t.folder / "image.tar", "-C", t.folder / "layout", "."])
    done = send(t, t.folder / "image.tar")
    assert (done.code, done.out) == (0, f"board-1: {NAME}\n"), done
    kept = t.folder / "kept"
    kept.mkdir()
    one = pod("stays", f"echo mine > /kept/file; while sleep 1; do :; done # {t.folder}", volumes=[
        {"name": "kept", "hostPath": {"path": str(kept.parent)}}], container={
        "image": NAME, "imagePullPolicy": "Never", "volumeMounts": [{"name": "kept", "mountPath": "/kept", "subPath": "kept"}]})
    t.eventually("it has a service account", lambda: t.kubectl("get", "serviceaccount", "default"), 40)
    apply(t, "default", one)
    t.eventually("it runs", (kept / "file").exists, 60)
    board.stop()
    run([t.cluster.binary, "reset", "--config", board.config, "--yes"])
    assert subprocess.run(["pgrep", "-f", f"done # {t.folder}"], capture_output=True).returncode == 1
    assert f" {board.data}/" not in Path("/proc/mounts").read_text()
    assert not list((board.data / "images").iterdir()) and not list((board.data / "kubelet").iterdir())
    assert (kept / "file").exists(), "what was mounted into a pod has been emptied"
