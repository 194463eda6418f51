"""Pods from a seed: security contexts x volumes x image configurations x lifecycles. A seed always gives the same objects."""

import base64
import functools
import random
from pathlib import Path

import image_files
import pod_lab
from harness import peer

NODE = "node"
HOST_FOLDER = Path("/var/lib/volumes")
UNSAFE_SYSCTL = "net.ipv4.conf.all.src_valid_mark"
BIND_SERVICE = "\x01\0\0\2\0\4" + "\0" * 14  # cap_net_bind_service=+ep
PROBE = 'PROBE_PID=$$$$ sh /probe.sh "$@"'
IMAGE_CONFIGS = {
    "plain": {},
    "named-user": {"User": "web", "WorkingDir": "/home", "Env": ["FROM_IMAGE=yes", "PATH=/bin"]},
    "numeric-user": {"User": "1234", "WorkingDir": "/made/here"},
    "user-and-group": {"User": "101:102", "Env": ["HOME=/tmp", "OWN=image"]},
    "volume": {"Volumes": {"/data": {}}, "User": "101"},
    "root-volume": {"Volumes": {"/data/": {}, "/missing": {}}, "Entrypoint": ["/bin/env"]},
}


@functools.cache
def images():
    """By repository. containerd runs `busybox` as the sandbox of each pod."""
    top = image_files.tar([
        image_files.entry("probe.sh", Path(__file__).with_name("probe.sh").read_bytes()), image_files.folder("cap"),
        image_files.entry("cap/busybox", Path(peer("busybox")).read_bytes(), mode=0o755, attributes=[("security.capability", BIND_SERVICE)]),
        image_files.folder("data", user=101, mode=0o775), image_files.entry("data/seed", b"from the image\n", user=101)])
    configs = IMAGE_CONFIGS | {"busybox": {"Cmd": ["/bin/sleep", "1000000"]}}
    return {name: image_files.Image([*pod_lab.busybox_image().layers, top], config) for name, config in configs.items()}


def shared_objects():
    data = {"a": "first\n", "a.new": "second\n", "b": "third\n"}
    return [("configmaps", {"metadata": {"name": "settings"}, "data": data}),
            ("configmaps", {"metadata": {"name": "variables"}, "data": {"ONE": "1", "OWN": "map"}}),
            ("secrets", {"metadata": {"name": "settings"}, "data": {k: base64.b64encode(v.encode()).decode() for k, v in data.items()}})]


class Case:
    """`pod`; `objects`: (resource, object) that it needs; `folders`: to be made on the node first; `lifecycle`: its name."""

    def __init__(self, seed):
        self.random, self.name, self.objects, self.folders = random.Random(seed), f"pod-{seed}", [], []
        self.main = {"name": "main", "image": f"127.0.0.1:{pod_lab.REGISTRY_PORT}/{self.random.choice(list(IMAGE_CONFIGS))}:1",
                     "volumeMounts": []}
        self.spec = {"nodeName": NODE, "restartPolicy": "Never", "terminationGracePeriodSeconds": 1, "containers": [self.main], "volumes": []}
        self.pod = {"metadata": {"name": self.name, "labels": {"app": "probe"}}, "spec": self.spec}
        self.add_security_contexts()
        self.add_environment()
        for number in range(self.random.randint(0, 4)):
            self.add_volume(f"v{number}")
        self.add_lifecycle()

    def some(self, chance, **fields):
        """Each field with that chance, and with one of its values."""
        return {name: self.random.choice(values) for name, values in fields.items() if self.random.random() < chance}

    def add_security_contexts(self):
        self.spec["securityContext"] = self.some(
            0.35, runAsUser=[0, 101, 1000], runAsGroup=[0, 102, 3000], fsGroup=[0, 33, 2000], supplementalGroups=[[20], [5, 44]],
            supplementalGroupsPolicy=["Merge", "Strict"], fsGroupChangePolicy=["Always", "OnRootMismatch"],
            seccompProfile=[{"type": "RuntimeDefault"}, {"type": "Unconfined"}]) | self.some(0.05, runAsNonRoot=[True])
        own = self.some(0.3, runAsUser=[0, 101, 65534], readOnlyRootFilesystem=[True], allowPrivilegeEscalation=[False, False, True],
                        capabilities=[{"drop": ["ALL"]}, {"drop": ["ALL"], "add": ["NET_BIND_SERVICE"]}, {"drop": ["all"]},
                                      {"add": ["NET_ADMIN", "SYS_TIME"]}, {"drop": ["NET_RAW", "chown"]}])
        if own.get("allowPrivilegeEscalation", True):
            own |= self.some(0.1, privileged=[True])
        if self.spec["securityContext"].keys() & {"runAsUser", "runAsGroup"} == {"runAsGroup"}:  # containerd makes no sandbox for that
            own["runAsGroup"] = self.spec["securityContext"].pop("runAsGroup")
        self.main["securityContext"] = own
        namespaces = self.some(0.07, hostNetwork=[True], hostIPC=[True], shareProcessNamespace=[True])
        self.spec |= namespaces
        if not namespaces:
            self.spec["securityContext"] |= self.some(0.2, sysctls=[[{"name": name, "value": value}] for name, value in (
                ("net.ipv4.ip_unprivileged_port_start", "500"), ("net/ipv4/tcp_syncookies", "0"), ("kernel.shm_rmid_forced", "1"),
                (UNSAFE_SYSCTL, "1"), ("kernel.msgmax", "1000"))])

    def add_environment(self):
        self.spec |= self.some(
            0.15, hostname=["other"], subdomain=["group"], setHostnameAsFQDN=[True], automountServiceAccountToken=[False],
            dnsPolicy=["Default", "ClusterFirstWithHostNet"], hostAliases=[[{"ip": "192.0.2.9", "hostnames": ["nas", "nas.home"]}]],
            dnsConfig=[{"searches": ["home"], "options": [{"name": "ndots", "value": "2"}]}])
        small = {"cpu": "10m", "memory": "32Mi"}
        self.main |= self.some(
            0.3, workingDir=["/tmp", "/new/folder"], envFrom=[[{"configMapRef": {"name": "variables"}, "prefix": p}] for p in ("", "MAP_")],
            resources=[{"requests": small}, {"requests": small, "limits": {"cpu": "1", "memory": "128Mi"}}],
            env=[[{"name": "OWN", "value": "pod"}, {"name": "BOTH", "value": "$(OWN) $(FROM_IMAGE) $(HOSTNAME) $$(OWN) $(KUBERNETES_PORT)"}],
                 [{"name": "NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
                  {"name": "MEMORY", "valueFrom": {"resourceFieldRef": {"resource": "requests.memory", "divisor": "1Mi"}}}]])

    def host_folder(self, volume):
        self.folders.append(HOST_FOLDER / f"{self.name}-{volume}")
        return str(self.folders[-1])

    def claim(self, volume, source):
        name, common = f"{self.name}-{volume}", {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
        here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}]}
        self.objects += [
            ("persistentvolumes", {"metadata": {"name": name}, "spec": {
                **common, **source, "capacity": {"storage": "1Mi"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}}}}),
            ("persistentvolumeclaims", {"metadata": {"name": name}, "spec": {
                **common, "volumeName": name, "resources": {"requests": {"storage": "1Mi"}}}})]
        return {"persistentVolumeClaim": {"claimName": name} | self.some(0.15, readOnly=[True])}

    def add_volume(self, name):
        mode = self.some(0.4, defaultMode=[0o400, 0o440, 0o755])
        items = self.some(0.4, items=[[{"key": "a", "path": "a", "mode": 0o600}, {"key": "b", "path": "deep/b"}]])
        new_folder = {"hostPath": {"path": f"{HOST_FOLDER}/{self.name}-{name}/new", "type": "DirectoryOrCreate"}}
        source, part = self.random.choice([
            lambda: ({"emptyDir": {}}, "sub/path"),
            lambda: ({"emptyDir": {"medium": "Memory"}}, "sub"),
            lambda: ({"configMap": {"name": "settings", **mode, **items}}, "a"),
            lambda: ({"secret": {"secretName": "settings", **mode, **items}}, "a"),
            lambda: ({"secret": {"secretName": "missing", "optional": True}}, None),
            lambda: ({"downwardAPI": {"items": [{"path": "a", "fieldRef": {"fieldPath": "metadata.labels"}}], **mode}}, "a"),
            lambda: ({"projected": {"sources": [{"secret": {"name": "settings", **items}}, {"serviceAccountToken": {"path": "t"}}], **mode}}, "t"),
            lambda: ({"hostPath": {"path": self.host_folder(name)}}, "sub"),
            lambda: (new_folder, "sub"),
            lambda: (self.claim(name, new_folder), "sub"),
            lambda: (self.claim(name, {"hostPath": {"path": self.host_folder(name)}}), "deep"),
            lambda: (self.claim(name, {"local": {"path": self.host_folder(name)}}), "deep"),
        ])()
        self.spec["volumes"].append({"name": name, **source})
        mount = {"name": name, "mountPath": f"/v/{name}"} | self.some(0.2, readOnly=[True])
        self.main["volumeMounts"].append(mount | (self.some(0.3, subPath=[part]) if part else {}))
        if self.random.random() < 0.05:
            self.spec["volumes"].append({"name": f"unused-{name}", "secret": {"secretName": "missing"}})

    def add_lifecycle(self):
        def other(command, **more):
            return [{"name": "other", "image": self.main["image"], "command": ["sh", "-c", command], **more}]
        serve = "touch /dev/shm/up; trap 'exit 0' TERM; sleep 1000 & wait"
        is_up = {"exec": {"command": ["sh", "-c", "until [ -e /dev/shm/up ]; do sleep 0.1; done"]}, "timeoutSeconds": 120}
        fails_when_up = {"exec": {"command": ["sh", "-c", is_up["exec"]["command"][2] + "; sleep 1; printf sick; false"]}}
        lifecycles = {
            "succeeds": ("true", {}, {}),
            "fails": ("printf reason > /dev/termination-log; exit 3", {}, {}),
            "init": ("true", {}, {"initContainers": other("echo prepared")}),
            "failed-init": ("true", {}, {"initContainers": other("echo why; exit 2", terminationMessagePolicy="FallbackToLogsOnError")}),
            "sidecar": ("true", {}, {"initContainers": other("exec sleep 1000", restartPolicy="Always")}),
            "restarts": ("[ -e /dev/shm/up ] || ! touch /dev/shm/up", {}, {"restartPolicy": "OnFailure"}),
            "serves": (serve, {"readinessProbe": is_up}, {"restartPolicy": "Always"}),
            "post-start": (serve, {"lifecycle": {"postStart": {"exec": is_up["exec"]}}}, {"restartPolicy": "Always"}),
            "unhealthy": (serve, {"livenessProbe": is_up | fails_when_up | {"failureThreshold": 1, "periodSeconds": 1}},
                          {"terminationGracePeriodSeconds": 30}),
            "no-program": ("true", {"command": ["/missing-program"]}, {}),
            "no-key": ("true", {"env": [{"name": "A", "valueFrom": {"secretKeyRef": {"name": "settings", "key": "none"}}}]}, {}),
            "no-image": ("true", {"image": f"127.0.0.1:{pod_lab.REGISTRY_PORT}/absent:1", "imagePullPolicy": "Never"}, {}),
        }
        # With hostIPC, /dev/shm is the node's: there it cannot tell whether this pod is up.
        self.lifecycle = "succeeds" if "hostIPC" in self.spec else self.random.choice([*lifecycles, *["succeeds"] * 12])
        ending, container, spec = lifecycles[self.lifecycle]
        self.main |= {self.random.choice(["command", "args"]): ["sh", "-c", f"{PROBE}; {ending}", "-", "$(OWN)", "$(PATH)"]} | container
        self.spec |= spec
