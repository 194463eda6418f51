#!/usr/bin/env python3
"""Records a release's board with pods as applications/COMMIT.tar.xz: its claims' folders, its images, its ingress, its repository of restic
and the folders of its exports. An import, an export and the restore of a namespace are interrupted. Needs root."""

import json
import os
import shutil
import threading

import recorder
import claim_folders
import pod_lab
import pod_machines
import released_applications
import transfer_image
from exec_proxy import FAULT_AFTER_BYTES, ExecProxy, stall
from local_hosts import ingress
from released_applications import PLACE, annotations_of, folder_of, get, tiny_image
from released_interface import management_api
from released_machines import copy_machine
from traefik_kinds import definition


def create(lab, namespace, *objects):
    lab.kubectl("create", "-n", namespace, "--validate=false", "-f-", stdin="".join(map(json.dumps, objects)))


def storage_class(name, annotations):
    return {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name, "annotations": annotations},
            "provisioner": "rancher.io/local-path", "volumeBindingMode": "WaitForFirstConsumer"}


def add_application(lab, namespace, *claims, storage_class_name="local-path"):
    """Each claim has the file `note`."""
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": storage_class_name, "resources": {"requests": {"storage": "1Gi"}}}
    pod = pod_lab.pod("app", "trap exit TERM; sleep 1d & wait",
                      volumes=[{"name": each, "persistentVolumeClaim": {"claimName": each}} for each in claims],
                      container={"volumeMounts": [{"name": each, "mountPath": f"/{each}"} for each in claims]})
    lab.kubectl("create", "namespace", namespace)
    create(lab, namespace, *({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": each}, "spec": spec} for each in claims),
           {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "app"},
            "spec": {"selector": {"matchLabels": {"app": "app"}}, "template": {key: pod[key] for key in ("metadata", "spec")}}})
    lab.kubectl("-n", namespace, "rollout", "status", "deployment/app")
    for claim in claims:
        (folder_of(lab, namespace, claim) / "note").write_text(f"{namespace}/{claim}")


def delete_namespace(lab, name):
    lab.kubectl("delete", "namespace", name)
    lab.until("its volumes are gone", lambda: not any(lab.node.data.glob(f"volumes/{name}/*/pvc-*")))


def damage_an_image(lab):
    for name in ("whole", "damaged"):
        lab.import_image(tiny_image(name), f"lab.test/{name}:1")
    file, = lab.node.data.glob("images/**/file-of-damaged")
    file.write_bytes(bytes(file.stat().st_size))
    lab.until("the scrub finds it", lambda: any(lab.node.data.glob("images/damaged/*")))
    lab.tripod("config", "set", "node.scrub-interval-")


def add_ingress(lab):
    create(lab, "notes", ingress("notes", "notes.local", tls=("notes.local",)), definition("Middleware"))
    lab.until("the name has a certificate", lambda: released_applications.local_certificates(lab))
    lab.until("the other kinds have placeholders", lambda: len(get(lab, "default", "crds")["items"]) == 10)
    lab.kubectl("-n", "ingress", "annotate", "daemonset/traefik", "tripod.dev/traefik-kinds=true")


def add_annotations(t):
    """Those of an owner, and that of a change of class which the board has ended."""
    lab = t.cluster
    lab.tripod("apps", "accept", "notes/app", "stops")
    create(lab, "default", storage_class("theirs", {"tripod.dev/external-provisioner": "true"}))
    lab.kubectl("-n", "notes", "annotate", "pvc/pages", "tripod.dev/backup-pause=7s", "tripod.dev/may-be-empty=true", "tripod.dev/moving-to=pvc-new")
    lab.until("the change has failed", lambda: "tripod.dev/move-failure" in annotations_of(lab, "notes", "pvc/pages"))


def set_folder_aside(t):
    folder = t.cluster.node.data / "volumes/default/old/pvc-old"
    claim_folders.fill(folder, 100)
    return management_api(t).must("POST", "/v1/claim-folders/aside", {"path": f"/{folder.relative_to(t.cluster.node.root)}"})["path"]


def leave_draft(lab, folder):
    """A file that was at rest changes at each start of restic, so one changes during the upload."""
    files = [folder / f"page-{number}" for number in range(100)]
    for file in files:
        file.write_text(file.name)

    def change(method, path):
        if method == "POST" and "/locks/" in path:
            files.pop().write_text("changed")
    lab.store.on_request = change
    lab.tripod("backup", "--now", check=False)
    lab.store.on_request = lambda *_: None


def leave_inconsistent_snapshot(lab, folder):
    """The backup cannot pause this process. On a busy machine, it may find a quiet moment all the same."""
    with lab.background("backup", "--now") as command, (folder / "busy").open("wb", buffering=0) as file:
        while command.child.poll() is None:
            os.pwrite(file.fileno(), os.urandom(8), 0)
    return lab.tripod("backup", "list", "-o=json").json()["backups"][0]["inconsistent"]


def back_up(lab):
    lab.store.files = pod_machines.quick_repository()  # without the earlier backups, which are large
    lab.store.modes = {"append-only"}  # so that the draft stays
    folder = claim_folders.add_claim(lab, "files", lab.node)
    leave_draft(lab, folder)
    lab.until("a snapshot is inconsistent", lambda: leave_inconsistent_snapshot(lab, folder))
    tags = {tag.partition("=")[0] for each in lab.restic("snapshots", "--json").json() for tag in each["tags"]}
    assert tags >= {"sequence", "namespace", "volume", "inconsistent", "draft"}, tags
    return lab.tripod("backup", "list", "-o=json").json()["backups"]


def interrupt_restore(lab):
    """The server of backups stops answering once the claim exists."""
    lab.tripod("restore", "--namespace=wiki", "--as=copy", "--yes")
    delete_namespace(lab, "wiki")
    reached, killed = threading.Event(), threading.Event()

    def block(*_):
        if lab.kubectl("get", "-n", "wiki", "pvc", "-o=name").out:
            reached.set()
            killed.wait(lab.timeout)
            raise ConnectionResetError
    lab.store.on_request = block
    with lab.background("restore", "--namespace=wiki", "--yes") as command:
        assert reached.wait(lab.timeout), command.lines
    lab.cut_power(1)
    lab.store.on_request = lambda *_: None
    killed.set()
    lab.power_on(1)
    lab.until("the API answers", lambda: get(lab, "wiki", "pvc/pages"))


def interrupt_transfer(lab, *words):
    """Kills the command when its connection has carried a part of a large file."""
    with ExecProxy(lab, stall) as proxy, lab.background(*words, "--yes") as command:
        lab.until("a part is copied", lambda: not proxy.faults or command.child.poll() is not None)
        assert command.child.poll() is None, command.lines


def interrupt_import_and_export(lab, kept):
    create(lab, "default", storage_class("ssd", {}))
    add_application(lab, "shop", "first", "second", storage_class_name="ssd")
    for folder in (folder_of(lab, "shop", "second"), folder_of(lab, "notes", "pages")):
        (folder / "large").write_bytes(b"large file" * (FAULT_AFTER_BYTES // 8))
    files = {claim: released_applications.files_of(folder_of(lab, "shop", claim)) for claim in ("first", "second")}
    lab.tripod("export", kept / "shop", "--namespace=shop", "--yes")
    delete_namespace(lab, "shop")
    interrupt_transfer(lab, "import", kept / "shop", "--class=ssd=local-path")
    interrupt_transfer(lab, "export", kept / "notes", "--namespace=notes")
    return files


def record(options, folder):
    kept = folder / "kept"
    kept.mkdir()
    with recorder.on_machines(PLACE, options.binary, folder) as t:
        lab = t.cluster
        lab.start("node.scrub-interval=1s", "ingress.controller=traefik", "ingress.local-names=true",
                  f"services.load-balancer-pool={lab.subnet}.200-{lab.subnet}.209")
        damage_an_image(lab)
        lab.import_image(lab.images["transfer"], transfer_image.NAME)
        for namespace in ("notes", "wiki"):
            add_application(lab, namespace, "pages")
        expected = {"subnet": lab.subnet, "aside": set_folder_aside(t), "backups": back_up(lab)}
        add_ingress(lab)
        add_annotations(t)
        interrupt_restore(lab)
        expected["shop"] = interrupt_import_and_export(lab, kept)
        expected |= released_applications.observe(t)
        expected["keys"] = released_applications.keys_in_use(lab)
        lab.cut_power(1)
        for name in (pod_lab.IMAGE, transfer_image.NAME):  # they are large, and the test imports them again
            lab.tripod("image", "remove", name, "--dir", lab.node.data / "images")
        lab.store.write_to(kept / "restic")
        shutil.copytree(lab.home, kept / "home")
        copy_machine(lab.node, kept / lab.node.name, "images", "volumes")
    recorder.save_folder(f"applications/{options.commit}", kept, expected)


if __name__ == "__main__":
    recorder.main(record, __doc__)
