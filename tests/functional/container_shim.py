"""The parent process of containers, with a mock of crun that decides in which order processes end."""

import os
import signal
import socket
import sys
from pathlib import Path

from harness import Background, tripod_cluster

CLUSTER = False
EXIT_CODE = 7
# `start` stops the shim, and leaves it a container that has ended. A parent reaps its children in the order in which it got them.
CRUN = f"""#!{sys.executable}
import os, signal, sys, time
pid_file, runtime = os.environ["PID_FILE"], os.getpid()
if sys.argv[2] == "start":
    os.kill(os.getppid(), signal.SIGSTOP)
    if not (container := os.fork()):
        while os.getppid() == runtime:
            time.sleep(0.01)
        os._exit({EXIT_CODE})
with open(pid_file, "w") as file:
    file.write(str(container if sys.argv[2] == "start" else runtime))
"""


def state_of(pid):
    return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]


def test_a_container_that_is_reaped_right_after_its_runtime_keeps_its_exit_code(t):
    containers = t.folder / "containers"
    container = containers / "quick"
    container.mkdir(parents=True)
    t.write("crun", CRUN).chmod(0o755)
    shim = t.cleanups.enter_context(Background([tripod_cluster.program("tripod"), "keep-containers", containers],
                                               env={"PATH": f"{t.folder}:{os.environ['PATH']}", "PID_FILE": str(container / "pid")}))
    t.cleanups.callback(shim.child.send_signal, signal.SIGCONT)
    with socket.socket(socket.AF_UNIX) as control:
        t.eventually("the shim listens", lambda: control.connect_ex(str(containers / "keeper")) == 0)
        control.sendall(f"run\t{container}\t{t.folder}/0.log\t-\n".encode())
        t.eventually("both have ended", lambda: state_of(shim.child.pid) == "T" and state_of((container / "pid").read_text() or "none") == "Z")
        shim.child.send_signal(signal.SIGCONT)
        assert t.eventually("the end is recorded", (container / "end").read_text).split()[0] == str(EXIT_CODE)
