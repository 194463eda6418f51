"""A node of `tools/bench homelab`: namespaces, a disk and a control group of its own, and what its system processes have used."""

import contextlib
import os
import re
import shutil
from pathlib import Path

import small_machine
from bench_pods_command import KERNEL_SETTINGS
from harness import run
from small_machine import GROUPS, ONE_TREE
from tripod_cluster import ClusterError, Process, wait_for

# Process 1. A kubelet would change KERNEL_SETTINGS for the whole host, so files stand in for them.
INIT = """hostname $1; mount -t tmpfs none /run; mount --bind $2/var/lib /var/lib; mount --bind $2/var/log /var/log; shift 2
for setting; do file=$(mktemp -p /run); echo ${setting#*=} > $file; mount --bind $file /proc/sys/${setting%=*}; done
echo booted; sleep infinity & wait"""


class Machine(contextlib.ExitStack):
    def __init__(self, name: str, address: str, network_namespace: str, folder: Path) -> None:
        super().__init__()
        self.name, self.address, self.network_namespace, self.folder = name, address, network_namespace, folder
        self.disk, self.group = folder / name / "disk", f"tripod-{os.getpid()}-{folder.name}-{name}"
        self.changes = {("kubelet", "cgroup-root"): f"/{self.group}"}  # for small_machine
        self.services: list[Process] = []
        self.init_pid = ""

    def boot(self) -> None:
        if not small_machine.SmallBoards(1, disk_bytes=4 << 30).mount_disk(self.disk, self):
            raise ClusterError("this machine has no loop devices")
        for path in ("bin", "etc", "var/lib", "var/log"):
            (self.disk / path).mkdir(parents=True)
        self.callback(small_machine.remove_groups, self)
        for controller in [GROUPS] if ONE_TREE else GROUPS.iterdir():
            (controller / self.group / "system").mkdir(parents=True, exist_ok=True)
            for name in ("cpuset.cpus", "cpuset.mems") if controller.name == "cpuset" else ():
                (controller / self.group / name).write_text((controller / name).read_text())
        init = Process(f"{self.name}-init", self.folder, [
            "nsenter", f"--net={self.network_namespace}", "unshare", "--pid", "--uts", "--ipc", "--mount-proc", "--kill-child",
            "sh", "-ec", INIT, "init", self.name, self.disk, *(f"{key}={value}" for key, value in KERNEL_SETTINGS.items())], self.disk)
        init.start()
        self.callback(init.kill)
        wait_for(f"{self.name} boots", lambda: "booted" in init.log_tail(), 60)
        self.init_pid = run(["pgrep", "-P", init.pid()]).out.strip()

    def install(self, program: Path) -> None:
        """A copy, so that nodes share no pages."""
        shutil.copy(program, self.disk / "bin")

    def write(self, name: str, text: str) -> Path:
        path = self.disk / "etc" / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return path

    def add_service(self, program: str, *arguments: object) -> None:
        service = Process(f"{self.name}-{program}", self.folder, [program, *arguments], self.init_pid)
        join = "".join(f"echo 0 > {self.group_of(name)}/system/cgroup.procs; " for name in ("cpu", "cpuacct", "memory", "pids"))
        service.launcher = ["nsenter", "-t", self.init_pid, "-m", "-p", "-u", "-i", "-n",
                            "sh", "-ec", f'{join}PATH={self.disk}/bin:$PATH exec "$@"', "service"]
        self.services.append(service)

    def start_services(self) -> int:
        """Those that do not run. Returns their number."""
        stopped = [service for service in self.services if not service.pid()]
        for service in stopped:
            service.start()
        return len(stopped)

    def group_of(self, controller: str) -> Path:
        return (GROUPS if ONE_TREE else GROUPS / controller) / self.group

    def system_processes(self) -> list[str]:
        """Containers have PID namespaces of their own."""
        return str(run(["pgrep", "--ns", self.init_pid, "--nslist", "pid"]).out).split()

    def pss_bytes(self) -> dict[str, int]:
        """By program."""
        found: dict[str, int] = {}
        for pid in self.system_processes():
            with contextlib.suppress(OSError, IndexError):  # it has ended
                name = Path(f"/proc/{pid}/exe").readlink().name
                found[name] = found.get(name, 0) + 1024 * int(re.findall(r"\nPss: +(\d+)", Path(f"/proc/{pid}/smaps_rollup").read_text())[0])
        return found

    def cpu_seconds(self) -> float:
        """Between two calls, it covers all system processes, also those that have ended."""
        group = self.group_of("cpuacct") / "system"
        for pid in self.system_processes():  # tripod's container shim leaves the group when it starts
            with contextlib.suppress(ProcessLookupError):
                (group / "cgroup.procs").write_text(pid)
        return int((group / "cpu.stat").read_text().split()[1]) / 1e6 if ONE_TREE else int((group / "cpuacct.usage").read_text()) / 1e9

    def written_bytes(self) -> int:
        return int(small_machine.written_bytes(self.disk))
