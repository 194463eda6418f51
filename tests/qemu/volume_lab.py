"""Three emulated boards for tests of replicated volumes, in a network namespace without a route out. Images come from a registry on its
loopback."""

import contextlib
import json
import mmap
import os
import re
import signal
import threading
from pathlib import Path

import debian_archive
import image_files
import pod_lab
import pod_parts
import pod_steps
from cluster_checks import cut_power
from emulated_boards import FORWARDED, SEGMENT, Options
from harness import Api, Skip, peer, run, tripod_cluster
from managed_cards import plug_in_laptop
from netlab import ip, why_not

TIMEOUT = 400
POSTGRES_PORT = 5432
DISK_BYTES = 3 << 30
METADATA_BYTES = 128 << 20
PODS, CLAIMS = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/default/persistentvolumeclaims"
SETS = "/apis/apps/v1/namespaces/default/statefulsets"


def options(syncs=None, **storage):
    """TRIPOD_KERNEL_OF=raspberry-pi-5 chooses that image's kernel version, and TRIPOD_BOARD_BINARY another build for the boards."""
    binary = os.environ.get("TRIPOD_BOARD_BINARY")
    return Options(boards=("qemu-q35",) * 3, pods=True, memory_mib=768, firmware=True, ports=(*FORWARDED, POSTGRES_PORT), syncs=syncs,
                   kernel_of=os.environ.get("TRIPOD_KERNEL_OF"), binaries={"release": binary and Path(binary)}, overrides={
        ("registries", "mirrors"): f"lab.test=http://{SEGMENT}2:{pod_lab.REGISTRY_PORT}", ("etcd", "heartbeat-interval"): "250",
        ("etcd", "election-timeout"): "2500", **{("storage", key.replace("_", "-")): value for key, value in storage.items()}})


def debian_image(packages, programs, folders=(), more=()):
    """Busybox, these programs with their libraries, and all files of `folders`."""
    root = debian_archive.BOARDS / f"tree-{'-'.join(packages)}"
    if not root.exists():
        with debian_archive.apt_of("amd64", "trixie") as apt:
            apt.unpack_with_dependencies([*packages, "busybox-static"], apt.folder / "root")
            root.parent.mkdir(parents=True, exist_ok=True)
            (apt.folder / "root").rename(root)
    tree = [debian_archive.Package(root.name, "", "amd64", root)]
    files = [pod_parts.File(str(path.relative_to(root)), path.read_bytes(), 0o644, "")
             for folder in folders for path in sorted((root / folder).rglob("*")) if path.is_file()]
    layers = [pod_steps.busybox_layer(tree, "amd64"), pod_steps.layer([*pod_parts.with_libraries(tree, programs), *files], more)]
    return image_files.Image(layers, {"Env": ["PATH=/usr/sbin:/usr/bin"]}, "amd64")


def lab_of(t, kind=None, **images):
    """`kind`: a subclass of Lab. `images`: functions that make them."""
    if not hasattr(t.cluster, "lab"):
        if reason := why_not():
            raise Skip(reason)
        t.cluster.lab = (kind or Lab)(t.cluster, {name: make() for name, make in images.items()})
        t.cluster.lab.wait_boards()
    return t.cluster.lab


class Lab:
    def __init__(self, cluster, images):
        self.cluster, self.boards = cluster, {board.name: board for board in cluster.boards}
        self.away = set()  # boards that are not asked
        self.kubectl, busybox = peer("kubectl-1.32"), pod_lab.busybox_image()
        self.holders = cluster.boards  # those that run pods with replicated volumes
        self.prepare_cards()
        for board in cluster.boards:
            os.truncate(board.disk_file, DISK_BYTES)
        cluster.cleanups.enter_context(pod_lab.inside())
        ip("link", "set", "lo", "up")
        cluster.cleanups.enter_context(pod_lab.Registry(busybox, images))
        cluster.start()
        plug_in_laptop(cluster)
        ip("address", "add", f"{SEGMENT}1/24", "dev", "lan")
        self.apis = {board: Api(cluster.tls(), board.address, tripod_cluster.API_PORT, 20) for board in self.form_cluster()}

    def prepare_cards(self):
        self.cluster.prepare()

    def form_cluster(self):
        """Returns the boards whose API servers are asked."""
        return self.cluster.boards

    def until(self, what, condition, timeout=TIMEOUT):
        return tripod_cluster.wait_for(what, condition, timeout, 1)

    def request(self, method, path, body=None):
        """Of the first board that answers. None: there is no such object."""
        def attempt():
            for board, api in self.apis.items():
                if board in self.away or not board.pid() or "ready" not in board.phases():
                    continue
                with contextlib.suppress(OSError):
                    answer = api.request(method, path, body, "application/merge-patch+json" if method == "PATCH" else "application/json")
                    if answer[0] < 500:
                        return answer
        status, answer = self.until(f"{method} {path}", attempt)
        assert status // 100 == 2 or status == 404, answer
        return None if status == 404 else answer

    def wait_boards(self):
        def is_back(node):
            return (pod_steps.is_ready(node) and not node["spec"].get("taints") and "tripod.dev/replicated-volumes" in node["metadata"]["labels"]
                    and node["metadata"].get("annotations", {}).get("tripod.dev/fencing") == "active")
        self.until("all boards have booted", lambda: all("ready" in board.phases() for board in self.holders))
        self.until("all nodes take pods", lambda: sum(map(is_back, self.request("GET", "/api/v1/nodes")["items"])) == len(self.holders))
        self.until("pods have a service account", lambda: self.request("GET", "/api/v1/namespaces/default/serviceaccounts/default"))
        self.away.clear()

    def tripod(self, *arguments, timeout=900, **how):
        return run([tripod_cluster.program("tripod"), *arguments, "--kubeconfig", self.cluster.cards / "admin.conf"], timeout=timeout, **how)

    def block(self, *pairs):
        """The switch drops the frames from the first board of each pair to the second, and no others."""
        (self.cluster.folder / "blocked.json").write_text(json.dumps([[source.number, target.number] for source, target in pairs]))
        self.cluster.switch.send(signal.SIGUSR1)

    def power_on(self, *boards):
        for board in boards:
            with contextlib.suppress(FileNotFoundError), board.console.with_suffix(".earlier").open("a") as earlier:
                earlier.write(board.console_text())
                board.console.unlink()
            board.start()

    def power_cycle(self, t, staying_off=()):
        cut_power(t, [board for board in self.cluster.boards if board.pid()])
        for board in self.cluster.boards:
            self.set_bad_sectors(board)
        self.away = set(staying_off)
        self.power_on(*(board for board in self.cluster.boards if board not in self.away))

    # Disks

    def find_sector(self, board, text):
        """Where the card has a sector that begins with that text. There must be one only."""
        with open(board.disk_file, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as card:
            found, start = [], board.data_partition()[0]
            with contextlib.suppress(OSError):  # no more data
                while True:
                    start = os.lseek(file.fileno(), start, os.SEEK_DATA)
                    end = os.lseek(file.fileno(), start, os.SEEK_HOLE)
                    found += [start + each.start() for each in re.finditer(text.encode(), card[start:end]) if each.start() % 512 == 0]
                    start = end
        assert len(found) == 1, found
        return found[0]

    def set_bad_sectors(self, board, *offsets):
        Path(f"{board.disk_file}.bad").write_text(json.dumps(offsets))
        board.disk.send(signal.SIGUSR2)

    # Volumes

    def claim(self, name, size, storage_class="replicated", **spec):
        self.request("POST", CLAIMS, {"metadata": {"name": name}, "spec": {
            "storageClassName": storage_class, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **spec}})

    def volumes(self):
        return {volume["claim"].partition("/")[2]: volume for volume in self.request("GET", "/tripod/v1/volumes")["volumes"]}

    def wait_state(self, claim, state="Healthy"):
        """Returns its primary and its replica."""
        def holders():
            volume = self.volumes()[claim]
            if volume["state"] != state:
                raise ValueError(volume)
            return [self.boards[copy["board"]] for copy in volume["copies"]]
        return self.until(f"{claim} is {state}", holders)

    def place(self, claim, primary, replica):
        """Makes a volume of 16 MiB without a pod. `replica` must be the board that the product chooses."""
        self.request("POST", CLAIMS, {"metadata": {"name": claim, "annotations": {"volume.kubernetes.io/selected-node": primary.name}}, "spec": {
            "storageClassName": "replicated", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Mi"}}}})
        self.until("the claim is bound", lambda: self.request("GET", f"{CLAIMS}/{claim}")["status"]["phase"] == "Bound")
        assert self.wait_state(claim) == [primary, replica]

    def wait_problem(self, text):
        return self.until(f"status says: {text}", lambda: next((
            each for each in self.tripod("status", "-o", "json", check=False).json()["problems"] if text in each["message"]), None))

    def wait_event(self, name, text):
        path = f"/api/v1/namespaces/default/events?fieldSelector=involvedObject.name={name}"
        self.until(f"an event of {name} says: {text}", lambda: any(text in event["message"] for event in self.request("GET", path)["items"]))

    def check_copies(self, claim):
        """Switches the boards off. The two copies are equal, and e2fsck finds nothing in them or in the cards."""
        holders, name, contents = self.wait_state(claim), self.volumes()[claim]["name"], set()
        self.until("it is unmounted", lambda: not self.volumes()[claim]["mounted"])
        assert self.cluster.stop_boards()
        for board in holders:
            assert "still mounted" not in board.console_text()
            board.disk.stop()
            card, copy = f"{board.disk_file}?offset={board.data_partition()[0]}", self.cluster.folder / "copy.img"
            file, = re.findall(r"\d+\.img", run(["debugfs", "-R", f"ls /replicated/{name}", card]).out)
            run(["debugfs", "-R", f"dump /replicated/{name}/{file} {copy}", card])
            for file_system in (card, f"{copy}?offset={METADATA_BYTES}"):
                run(["e2fsck", "-fn", file_system])
            contents.add(image_files.digest_of(copy.read_bytes()[METADATA_BYTES:]))
        assert len(contents) == 1, "the copies differ"

    # Pods

    def pod_spec(self, script, claims, image="busybox", board=None, container=None, **spec):
        """Each claim is at /NAME."""
        mounts = [{"name": claim, "mountPath": f"/{claim}"} for claim in claims]
        return {"containers": [pod_steps.container(f"lab.test/{image}:1", script, **{"volumeMounts": mounts, **(container or {})})],
                "volumes": [{"name": claim, "persistentVolumeClaim": {"claimName": claim}} for claim in claims],
                "nodeSelector": {"kubernetes.io/hostname": board.name} if board else {}, "terminationGracePeriodSeconds": 1, **spec}

    def start_set(self, name, spec):
        self.request("POST", SETS, {"metadata": {"name": name}, "spec": {
            "selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": spec}}})
        return self.wait_running(f"{name}-0")

    def scale(self, name, replicas):
        self.request("PATCH", f"{SETS}/{name}", {"spec": {"replicas": replicas}})
        return self.wait_running(f"{name}-0") if replicas else self.wait_gone(f"{name}-0")

    def start_pod(self, name, spec):
        self.request("POST", PODS, {"metadata": {"name": name}, "spec": {"restartPolicy": "Never", **spec}})

    def wait_running(self, name, not_on=None):
        """Returns its board."""
        def board():
            one = self.request("GET", f"{PODS}/{name}")
            found = one and one["status"]["phase"] == "Running" and self.boards[one["spec"]["nodeName"]]
            return found is not not_on and found
        return self.until(f"{name} runs", board)

    def wait_gone(self, name):
        self.until(f"{name} is gone", lambda: not self.request("GET", f"{PODS}/{name}"))

    def delete_pod(self, name):
        self.request("DELETE", f"{PODS}/{name}")
        self.wait_gone(name)

    def shell(self, pod, script, **how):
        board = self.wait_running(pod)
        return run([self.kubectl, "--kubeconfig", board.kubeconfig, "--cache-dir", self.cluster.folder / "cache",
                    "exec", pod, "--", "sh", "-ec", script], timeout=TIMEOUT, **how).out.strip()

    def in_background(self, function, *arguments):
        """For a shell whose answer may never come."""
        def call():
            with contextlib.suppress(Exception):
                function(*arguments)
        threading.Thread(target=call, daemon=True).start()

    def host_shell(self, board, script, image="busybox", **how):
        """As root on the board, whose files are below /proc/1/root."""
        name = f"{image}-{board.name}"
        if not self.request("GET", f"{PODS}/{name}"):
            privileged = {"securityContext": {"privileged": True}, "volumeMounts": [{"name": "dev", "mountPath": "/dev"}]}
            self.start_pod(name, self.pod_spec("exec sleep 1d", [], image, board, privileged, hostPID=True, hostNetwork=True, restartPolicy="Always",
                                               volumes=[{"name": "dev", "hostPath": {"path": "/dev"}}]))
        return self.shell(name, script, **how)
