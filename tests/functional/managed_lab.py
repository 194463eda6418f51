"""Boards that are operated only through the installed `tripod`, on a link of their own with this process as the laptop. `Operator` is
what any such lab offers; `Machines` is the one whose boards run the package's service, each in an empty root."""

import contextlib
import functools
import hashlib
import itertools
import json
import os
import re
import shutil
import subprocess

from harness import Background, Failure, peer, run, tripod_cluster, wait_for
from netlab import Lab, ip, why_not


class Operator:
    """`subnet`: "10.77.0". Board N is at `first` + N - 1, and the shared address is .10."""

    timeout = 120

    def __init__(self, folder, subnet, first):
        self.folder, self.home, self.subnet, self.first = folder, folder / "home", subnet, first
        self.path = os.environ["PATH"]
        self.binary, self.written, self.numbers = tripod_cluster.program("tripod"), {}, itertools.count()

    def address(self, number):
        return f"{self.subnet}.{self.first + number - 1}"

    def environment(self):
        return {"KUBECONFIG": str(self.home / "admin.conf"), "HOME": str(self.folder), "PATH": self.path}

    def tripod(self, *words, env=None, stdin="", check=True):
        return run([self.binary, *words], env=self.environment() | (env or {}), stdin=stdin, timeout=4 * self.timeout, check=check)

    def refused(self, message, *words, **how):
        done = self.tripod(*words, check=False, **how)
        assert done.code in (1, 2) and message in done.err, done
        return done

    def background(self, *words, stdin=""):
        return Background([self.binary, *words], env=self.environment(), stdin=stdin)

    def kubectl(self, *words, **how):
        return run([peer("kubectl-1.32"), "--request-timeout=30s", *words], env=self.environment(), timeout=self.timeout, **how)

    def until(self, what, condition):
        def attempt():
            try:
                return condition()
            except AssertionError as error:
                raise ValueError(str(error)) from None
        return wait_for(what, attempt, self.timeout, 1)

    def status(self):
        return self.tripod("status", "-o", "json", check=False).json()

    def wait_healthy(self):
        self.until("status has no errors", lambda: self.tripod("status"))

    def wait_problem(self, fix):
        self.until(f"status advises {fix}", lambda: any(fix in each["fix"] for each in self.status()["problems"]))

    def wait_discovered(self, count, owner="unclaimed"):
        def found():
            boards = [each for each in self.tripod("discover", "-o", "json").json()["boards"] if owner in (None, each["owner"])]
            return len(boards) == count and not any("%" in each["address"] for each in boards) and boards
        return self.until(f"{count} boards are found", found)

    def write_data(self):
        name = f"data-{next(self.numbers)}"
        body = json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": {"text": name * 500}})
        self.written[name] = self.until("a write", lambda: self.kubectl("apply", "--validate=false", "-o=json", "-f-", stdin=body).json())

    def check_data(self, numbers=(1, 2, 3)):
        """Each board has exactly what was written, and the cluster takes more."""
        self.wait_healthy()
        expected = {name: (each["metadata"]["uid"], each["data"]) for name, each in self.written.items()}
        for number in numbers:
            words = (f"--server=https://{self.address(number)}:6444", "get", "--raw=/api/v1/namespaces/default/secrets")
            items = self.until("a read", functools.partial(self.kubectl, *words)).json()["items"]
            assert {each["metadata"]["name"]: (each["metadata"]["uid"], each["data"]) for each in items} == expected, number
        self.write_data()


class Machine(tripod_cluster.Process):
    """Its data are on a small file system of their own. Its systemctl notes what it is asked, and stops the service."""

    def __init__(self, lab, number):
        self.lab, self.number = lab, number
        self.root = lab.folder / f"machine-{number}"
        self.data, self.settings = self.root / "var/lib/tripod", self.root / "etc/tripod/tripod.ini"
        super().__init__(f"machine-{number}", lab.folder, [
            *lab.network.launcher(number - 1), "unshare", f"--root={self.root}", "--mount", "--mount-proc", "/bin/tripod", "supervise"], self.root)
        for folder in (self.data, self.root / "bin", self.root / "proc", self.root / "dev"):
            folder.mkdir(parents=True)
        shutil.copy(lab.binary, self.root / "bin/tripod")
        shutil.copy(peer("busybox"), self.root / "bin/sh")
        (self.root / "dev/null").touch()
        (self.root / "bin/systemctl").write_text('#!/bin/sh\necho "$2" > /asked; kill $PPID\n')
        (self.root / "bin/systemctl").chmod(0o755)
        run(["mount", "--bind", self.root, self.root])  # only the root of a mount can be made private
        run(["mount", "-t", "tmpfs", "-o", "size=200m", "none", self.data])

    def install(self, program):
        """With the libraries that it is linked with."""
        shutil.copy(program, self.root / "bin")
        for library in re.findall(r"/\S+", run(["ldd", program]).out):
            (self.root / library[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, self.root / library[1:])

    def backup_job(self, settings):
        """The command line of one scheduled backup with these lines of [backup]."""
        (self.root / "job.ini").write_text(f"{self.settings.read_text()}\n[backup]\n{settings}\n")
        return ["unshare", f"--root={self.root}", "/bin/tripod", "backup-job", "/job.ini"]

    def wipe(self):
        self.kill()
        self.settings.unlink(missing_ok=True)
        run(["find", self.data, "-mindepth", "1", "-delete"])

    def erase(self):
        self.wipe()
        self.fingerprint = self.lab.tripod("install", "--unclaimed", "--root", self.root).out.split()[4]


class Machines(Operator):
    """Also what run.py asks of a cluster."""

    trial, cut_off, network_flags = "15s", "etcd.listen-peer-urls=https://127.0.0.1:2380", ()

    def __init__(self, folder, network):
        super().__init__(folder, network.subnet, 21)
        self.network, self.boards, self.stores, self.pki = network, [], [], self.home / "pki"
        self.on_destroy = []
        self.nodes = tripod_cluster.Process("none", folder, [], folder)

    def prepare(self):
        for number in range(1, len(self.network.names) + 1):
            self.boards.append(Machine(self, number))

    def cut_power(self, *numbers):
        for number in numbers:
            self.boards[number - 1].kill()

    def power_on(self, *numbers):
        for number in numbers:
            self.boards[number - 1].start()

    def insert_blank(self, *numbers):
        for number in numbers:
            self.boards[number - 1].erase()
        self.power_on(*numbers)

    def change_subnet(self, subnet):
        self.subnet = subnet
        for where, device, address in [((), self.network.tag, f"{subnet}.1"),
                                       *((("-n", name), "eth0", self.address(n)) for n, name in enumerate(self.network.names, 1))]:
            ip(*where, "-4", "address", "flush", "dev", device)
            ip(*where, "address", "add", f"{address}/24", "dev", device)

    def fill_disk(self, number):
        folder = self.boards[number - 1].data / "host/srv"
        folder.mkdir(parents=True)
        if b"No space" not in subprocess.run(["dd", "if=/dev/zero", f"of={folder}/fill", "bs=1M", "count=300"], capture_output=True).stderr:
            raise Failure("the disk is not full")

    def stop(self):
        return all([board.stop() for board in self.boards])

    def destroy(self):
        for cleanup in self.on_destroy:
            cleanup()
        for board in self.boards:
            board.kill()
            run(["umount", "--lazy", board.root])


def restore_copy(lab, backup, *more, folder="copy", **how):
    """Onto the machines 4 to 6, with the shared address .11."""
    return lab.tripod("restore", backup, "--dir", lab.folder / folder, "--address", f"{lab.address(4)}/24", "--yes", *more, **how)


def operator_of_copy(lab):
    copy = Operator(lab.folder, lab.subnet, lab.first + 3)
    copy.home, copy.boards, copy.written = lab.folder / "copy", lab.boards[3:], dict(lab.written)
    copy.numbers = itertools.count(1000)
    return copy


def files_of(home, machines):
    """The digests of an owner's folder, and of the settings, keys and change logs of these machines."""
    paths = [*home.rglob("*"), *(path for each in machines for path in (each.settings, *(each.data / "pki").rglob("*"),
                                                                        *each.data.glob("board/*change*")))]
    return {str(path): hashlib.sha256(path.read_bytes()).hexdigest() for path in paths if path.is_file()}


class Place:
    why_not = staticmethod(why_not)

    def __init__(self, machines=3, peers=()):
        self.machines, self.peers = machines, peers

    @contextlib.contextmanager
    def cluster(self, folder, _preset, _overrides):
        for name in ("kubectl-1.32", "busybox", *self.peers):
            peer(name)
        with Lab(self.machines) as network:
            yield Machines(folder, network)
