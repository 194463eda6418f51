"""Three boards of 1 GiB run pods: Debian's nginx, imported over the network. It answers through a crash of a board's server, a power cut
of each board, an update of all, and a factory reset of one. Limits hold, by cgroup v2."""

import re

import image_command
import pod_steps
from cluster_checks import cut_power
from emulated_boards import SEGMENT, Options
from harness import Failure
from pod_steps import READY_SECONDS, WEB, apply, container, get, kubectl, pod, run_of
from small_machine import UNWRITTEN_BYTES_MAX
from tripod_cluster import API_PORT, render_ini
from update_steps import packed, status, tripod, update

ON_REQUEST = True
TEST_SECONDS_MAX = 1200
OPTIONS = Options(pods=True, firmware=True)
NGINX = """
cat > /tmp/nginx.conf <<END
daemon off; pid /tmp/pid; user nobody nogroup; events {}
http {
  access_log /dev/stdout;
  client_body_temp_path /tmp/a; proxy_temp_path /tmp/b; fastcgi_temp_path /tmp/c; uwsgi_temp_path /tmp/d; scgi_temp_path /tmp/e;
  server { listen 80; return 200 "nginx \\$nginx_version in \\$hostname"; }
}
END
exec nginx -e stderr -c /tmp/nginx.conf"""
NEEDS_RECOVERY = 0x4  # of s_feature_incompat in ext4's superblock: set while it is mounted


def expect_answers(t, boards=None):
    """nginx on these boards answers, asked through the API server. The board's name -> its pod."""
    boards = boards or t.cluster.boards

    def answers():
        pods = pod_steps.ready_pods(t, "web")
        for board in boards:
            assert board.name in pods, f"no pod is ready on {board.name}"
            name = pods[board.name]["metadata"]["name"]
            said = kubectl(t, "get", "--raw", f"/api/v1/namespaces/default/pods/{name}:80/proxy/").out
            assert re.fullmatch(rf"nginx [0-9.]+ in {name}", said), said
        return pods
    return t.eventually(f"nginx answers on {', '.join(b.name for b in boards)}", answers, READY_SECONDS, 2)


def run_to_its_end(t, name, one, **spec):
    """(how the container ended, its log)"""
    apply(t, pod(name, one, restartPolicy="Never", nodeName="board-1", **spec))
    ended = t.eventually(f"{name} has ended", lambda: get(t, "pod", name)["status"].get("containerStatuses", [{}])[0]
                         .get("state", {}).get("terminated"), READY_SECONDS, 2)
    log = kubectl(t, "logs", name).out
    kubectl(t, "delete", "pod", name)
    return ended, log


def test_an_imported_web_server_answers_on_every_board(t):
    pod_steps.wait_nodes(t)
    said = pod_steps.import_image(t, WEB)
    assert said.splitlines() == [f"{board.name}: {WEB}" for board in t.cluster.boards], said
    probe = {"httpGet": {"port": 80}, "periodSeconds": 5, "timeoutSeconds": 10}
    apply(t, pod_steps.one_on_each_board(t, "web", container(WEB, NGINX, readinessProbe=probe)))
    name = expect_answers(t)["board-1"]["metadata"]["name"]
    assert '"GET / HTTP/1.1" 200' in kubectl(t, "logs", name).out
    assert kubectl(t, "exec", name, "--", "uname", "-m").out == "aarch64\n"
    print("         " + "  ".join(f"{name} {seconds:.1f} s" for name, seconds in t.cluster.board(1).phases().items()))


def test_limits_hold_by_cgroup_v2(t):
    limits = {"limits": {"memory": "32Mi", "cpu": "500m"}}
    script = "cp /bin/busybox /volume/cat && cd /sys/fs/cgroup && /volume/cat memory.max cpu.max /proc/self/cgroup /proc/sys/vm/dirty_bytes"
    ended, log = run_to_its_end(
        t, "limits", container(WEB, script, resources=limits, volumeMounts=[{"name": "volume", "mountPath": "/volume"}]),
        volumes=[{"name": "volume", "emptyDir": {}}], securityContext={"seccompProfile": {"type": "RuntimeDefault"}})
    assert ended["exitCode"] == 0 and log.splitlines() == [str(32 << 20), "50000 100000", "0::/", str(UNWRITTEN_BYTES_MAX)], (ended, log)
    ended, _ = run_to_its_end(t, "hungry", container(WEB, "exec dd if=/dev/zero of=/dev/null bs=64M count=1", resources=limits))
    assert (ended["exitCode"], ended["reason"]) == (137, "OOMKilled"), ended


def test_a_pod_without_limits_that_eats_all_memory_dies_alone(t):
    board, before = t.cluster.board(1), expect_answers(t)
    starts = board.console_text().count("server started")
    ended, _ = run_to_its_end(t, "glutton", container(WEB, "exec dd if=/dev/zero of=/dev/null bs=1500M count=1"))
    assert ended["exitCode"] == 137, ended
    assert board.console_text().count("server started") == starts, board.log_tail()
    assert run_of(expect_answers(t)[board.name]) == run_of(before[board.name])


def test_containers_outlive_the_server(t):
    board, before = t.cluster.board(1), expect_answers(t)
    script = "kill -9 $(grep -l 'heartbeat[-]fd' /proc/[0-9]*/cmdline | cut -d/ -f3) && sleep 1 && exit 5"
    ended, _ = run_to_its_end(t, "killer", container(WEB, script, securityContext={"privileged": True}), hostPID=True)
    assert ended["exitCode"] == 5 and "signal 9" in board.console_text(), (ended, board.log_tail())
    assert run_of(expect_answers(t)[board.name]) == run_of(before[board.name])


def test_the_power_button_ends_containers_and_unmounts_the_card(t):
    board = t.cluster.board(1)
    script = "cat /kept/last; trap 'echo asked to end > /kept/last; exit' TERM; echo waits; sleep 1d & wait"
    apply(t, pod("polite", container(WEB, script, volumeMounts=[{"name": "kept", "mountPath": "/kept"}]), nodeName=board.name,
                 volumes=[{"name": "kept", "hostPath": {"path": "/var/lib/tripod/kept", "type": "DirectoryOrCreate"}}]))
    t.eventually("it runs", lambda: "waits" in kubectl(t, "logs", "polite").out, READY_SECONDS, 2)
    if not board.stop(120) or re.search("still mounted|do not end", board.console_text()):
        raise Failure(f"no orderly shutdown:\n{board.log_tail()}")
    with open(board.disk_file, "rb") as card:
        card.seek(board.data_partition()[0] + 1024 + 0x60)
        assert not card.read(1)[0] & NEEDS_RECOVERY, "the data partition was not unmounted"
    board.start()
    t.eventually("its next run finds what it wrote", lambda: "asked to end" in kubectl(t, "logs", "polite").out, READY_SECONDS, 2)
    kubectl(t, "delete", "pod", "polite")
    expect_answers(t)


def test_it_survives_a_power_cut_of_each_board(t):
    for board in t.cluster.boards:
        before = expect_answers(t)
        others = [other for other in t.cluster.boards if other is not board]
        cut_power(t, [board])
        expect_answers(t, others)
        board.start()
        t.eventually(f"nginx runs anew on {board.name}", lambda b=board: run_of(expect_answers(t)[b.name]) != run_of(before[b.name]),
                     READY_SECONDS, 2)
        after = expect_answers(t)
        assert [run_of(after[b.name]) for b in others] == [run_of(before[b.name]) for b in others], "other boards' containers restarted"


def test_it_survives_an_update_of_all_boards(t):
    t.cluster.wait_ready(READY_SECONDS)
    update(packed(t, "pods.update", epoch=image_command.epoch_of_build() + 60, pods=True), t.cluster.boards)
    for line in status(t).values():
        assert "in slot b, ready" in line, line
    expect_answers(t)


def test_it_survives_a_factory_reset_of_one_board(t):
    board, first = t.cluster.board(3), t.cluster.board(1)
    board.stop(120)
    expect_answers(t, t.cluster.boards[:2])
    t.eventually("board-3 is removed", lambda: tripod("board", "remove", board.name, "--kubeconfig", first.kubeconfig), 120, 2)
    text = tripod("token", "create", "--pods", "--board", f"{board.name}={board.ip}/24", "--gateway", f"{SEGMENT}2",
                  "--kubeconfig", first.kubeconfig).out
    text = re.sub(r"(?m)^join = .*", f"join = https://{first.ip}:{API_PORT}", text)
    board.put_on_card("tripod.ini", render_ini(text, t.cluster.overrides_of(board, "[balancer]" in text)))
    board.put_on_card("factory-reset", "")
    board.start()
    expect_answers(t)  # its image comes from the other boards
    assert pod_steps.import_image(t, WEB, "--nodes", board.name) == f"{board.name}: {WEB}\n"
    expect_answers(t)


def test_a_card_without_the_parts_for_pods_says_so(t):
    board = t.cluster.boards[-1]
    cut_power(t, [board])
    board.disk.stop()
    image_command.write(image_command.collect(board.row.name), board.image, t.cluster.cards / board.name / "tripod.ini", compress=False)
    board.insert_card()
    board.console.unlink()
    board.start()
    t.eventually("it says what to do", lambda: "with `tools/image --pods`" in board.console_text(), READY_SECONDS, 1)
    assert "server started" not in board.console_text()
