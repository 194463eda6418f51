"""Commands that run one after another, and only on CPU time that no other process wants."""

import contextlib
import os
import signal
import subprocess
import tempfile
import threading
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

# The kernel shares the CPU between sessions first (sched(7), "The autogroup feature"), and every board of a test has its own session.
AT_IDLE_PRIORITY = ["sh", "-c", '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"', "sh"]


class Finished(NamedTuple):
    code: int
    output: str
    cpu_seconds: float


class IdleJobs:
    def __init__(self) -> None:
        self.pool, self.lock = ThreadPoolExecutor(1), threading.Lock()
        self.running: subprocess.Popen[bytes] | None = None
        self.is_closed = False

    def submit(self, command: Sequence[str | Path]) -> Future[Finished]:
        return self.pool.submit(self.run, command)

    def run(self, command: Sequence[str | Path]) -> Finished:
        with tempfile.TemporaryFile() as output:
            with self.lock:
                if self.is_closed:
                    return Finished(-signal.SIGTERM, "", 0)
                self.running = job = subprocess.Popen([*AT_IDLE_PRIORITY, *command], stdin=subprocess.DEVNULL, stdout=output,
                                                      stderr=subprocess.STDOUT, start_new_session=True)
            _, status, usage = os.wait4(job.pid, 0)
            with self.lock:
                self.running, job.returncode = None, os.waitstatus_to_exitcode(status)
            output.seek(0)
            return Finished(job.returncode, output.read().decode(errors="replace"), usage.ru_utime + usage.ru_stime)

    def close(self) -> None:
        """Ends the job that runs, which Ctrl-C does not reach, and starts no other."""
        with self.lock, contextlib.suppress(ProcessLookupError):
            self.is_closed = True
            if self.running:
                os.killpg(self.running.pid, signal.SIGTERM)
        self.pool.shutdown()
