"""The arm64 binary on Debian's kernel with pages of 16 KiB, the size that Raspberry Pi OS uses on a Pi 5."""

import pod_steps
import single_board
from pod_steps import WEB, container, pod

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1200


def test_a_board_keeps_its_data_and_runs_a_pod(t):
    with single_board.changed_row("qemu-virt", {("kernel", "package"): "{}-16k", ("qemu", "cpu"): "neoverse-n1"}):
        board = single_board.new_board(t, "qemu-virt", pods=True)
    single_board.switch_on(t)
    single_board.wait_ready(t)
    single_board.write_marker(t)
    board.kill()
    single_board.switch_on(t)
    single_board.wait_ready(t)
    assert single_board.has_marker(board)
    pod_steps.wait_nodes(t)
    pod_steps.import_image(t, WEB)
    pod_steps.apply(t, pod("pages", container(WEB, "grep -m1 KernelPageSize /proc/self/smaps"), restartPolicy="Never"))
    single_board.wait_for(t, "the pod has ended", lambda: pod_steps.get(t, "pod", "pages")["status"]["phase"] == "Succeeded")
    assert pod_steps.kubectl(t, "logs", "pages").out.split()[1:] == ["16", "kB"]
