"""A pod mounts an NFS share over each kind of volume, and its server stops answering. Another pod does the same with FUSE. The node and its
other pods go on, also across a restart of the server."""

import json

import pod_steps
import single_board
import stalled_mounts
from boards_workloads import IMAGE, PRIVILEGED, start, tools_image, wait_log
from harness import Failure, run, tripod_cluster
from pod_steps import apply, get, kubectl

ON_REQUEST = True
CLUSTER = False
TEST_SECONDS_MAX = 1500
OPTIONS = single_board.options("qemu-q35", {}, pods=True, memory_mib=1024)
SERVE = ("mkdir -p /var/lib/nfs; touch /var/lib/nfs/etab /etc/exports; mount -t nfsd nfsd /proc/fs/nfsd; cd /proc/fs/nfsd; echo -3 > versions; "
         "echo 10 > nfsv4gracetime; exportfs -o rw,fsid=0,insecure,no_root_squash '*:/export'; rpc.mountd -N 3; echo tcp 2049 > portlist; "
         "echo 2 > threads; trap 'echo 0 > threads; exit' TERM; echo up; sleep 1d & wait")
MOUNTERS = ("by-fuse", "by-nfs")


def tripod(t, *words):
    return run([tripod_cluster.program("tripod"), *words, "--kubeconfig", t.cluster.board(1).kubeconfig], timeout=600, check=False)


def stalled_pods(t):
    problems = [json.dumps(each) for each in tripod(t, "status", "-o", "json").json()["problems"] if each["id"] == "MountNotAnswering"]
    return [name for name in (*MOUNTERS, "reader") if any(f"default/{name}" in each for each in problems)]


def wait_for_mounts(t, name):
    def log():
        return kubectl(t, "logs", name, "-c", "main", check=False).out
    try:
        t.eventually(f"{name} has its mounts", lambda: "stalled" in log(), 90, 3)
    except Failure as error:
        raise Failure(f"{error}\n{log()}\n{kubectl(t, 'get', 'events', f'--field-selector=involvedObject.name={name}').out}") from None


def check_other_pods(t, name):
    node = get(t, "nodes")["items"][0]
    for page in ("stats/summary", "stats/pod-files", "metrics"):
        kubectl(t, "get", "--raw", f"/api/v1/nodes/{node['metadata']['name']}/proxy/{page}")
    start(t, name, "echo up; exec sleep 1d", {"/v": {"emptyDir": {"sizeLimit": "1Mi"}}})
    for each in (name, "bystander"):
        wait_log(t, each, "up")
        assert kubectl(t, "exec", each, "--", "echo", "here").out == "here\n"
    kubectl(t, "delete", "pod", name)
    assert pod_steps.is_ready(node)


def test_other_pods_start_stop_log_and_exec(t):
    board, = t.cluster.run_init()
    card = t.cluster.cards / board.name
    t.cluster.insert_new_card(board, (card / "tripod.ini").read_text(), card / "pki")
    t.cluster.start()
    single_board.wait_ready(t)
    pod_steps.wait_nodes(t)
    pod_steps.import_image(t, IMAGE, image=tools_image())
    start(t, "nfs", SERVE, {"/export": {"emptyDir": {}}}, {"terminationGracePeriodSeconds": 30}, securityContext=PRIVILEGED)
    start(t, "bystander", "echo up; exec sleep 1d")
    wait_log(t, "nfs", "(?m)^up")
    server = get(t, "pod", "nfs")["status"]["podIP"]
    share = {"nfs": {"server": server, "path": "/"}}
    start(t, "reader", "echo up; while sleep 1; do date > /v/file; done", {"/v": share})
    by_nfs = f"stall() {{ mount -t nfs4 -o vers=4.2,addr={server} {server}:/ $1; }}"
    for name, stall in zip(MOUNTERS, (stalled_mounts.FUSE, by_nfs)):
        volumes = stalled_mounts.sources(name, f"/mnt/{name}") | ({"nfs": share} if name == "by-fuse" else {})
        apply(t, *stalled_mounts.objects(name), stalled_mounts.mounter(name, IMAGE, volumes, stall))
    for name in MOUNTERS:
        wait_for_mounts(t, name)
    wait_log(t, "reader", "up")
    kubectl(t, "exec", "nfs", "--", "ip", "link", "set", "eth0", "down")
    for name in MOUNTERS:
        kubectl(t, "patch", "configmap", name, "-p", '{"data": {"key": "2"}}')
        kubectl(t, "label", "pod", name, "a=b")
    check_other_pods(t, "before")
    changed = tripod(t, "config", "set", "network.dns-queries-per-second=1999")  # restarts the server
    assert changed.code == 0, changed
    t.eventually("the node answers", lambda: kubectl(t, "logs", "bystander", check=False).code == 0, 300, 3)
    check_other_pods(t, "after")
    t.eventually("the problems name the pods", lambda: stalled_pods(t) == [*MOUNTERS, "reader"], 300, 5)
    kubectl(t, "delete", "pod", *MOUNTERS, "reader", "--wait=false")
    check_other_pods(t, "meanwhile")
    t.eventually("the stalled pods are gone", lambda: len(get(t, "pods")["items"]) == 2, 600, 5)
    t.eventually("the problems have ended", lambda: not stalled_pods(t), 300, 5)
