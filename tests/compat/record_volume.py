#!/usr/bin/env python3
"""Records a replicated volume of a release's x86-64 binary on three emulated boards, as volumes/COMMIT.json: its record in etcd, the one
beside its copy, the copy's files, and what the API said of it. class-changes/COMMIT.json gets the steps of `tripod volume replicate`.
Needs root."""

import base64
import contextlib
import dataclasses

import recorder
import volume_lab
from harness import Api, Background, peer, tripod_cluster


def describe_volume(t):
    lab = volume_lab.lab_of(t)
    lab.claim("data", "32Mi")
    lab.start_set("app", lab.pod_spec("exec sleep 1d", ["data"]))
    primary, _ = lab.wait_state("data")
    volume = lab.volumes()["data"]
    folder = f"/proc/1/root/var/lib/tripod/replicated/{volume['name']}"
    files = lab.host_shell(primary, f"cd {folder}; stat -c '%n %s' *").splitlines()
    return {"listed": volume,
            "inEtcd": t.etcdctl("get", f"/tripod/volumes/{volume['name']}", "--print-value-only", "--command-timeout=60s").out.strip(),
            "besideCopy": lab.host_shell(primary, f"cat {folder}/record.json"),
            "fileBytes": {name: int(size) for name, size in map(str.split, files)}}


def describe_class_change(t, binary):
    """The claim, its PersistentVolumes and the new volume's record, as etcd has them at three moments. They are read from its history."""
    lab = volume_lab.lab_of(t)
    lab.claim("files", "32Mi", "local-path")
    board = lab.start_set("files", lab.pod_spec("exec sleep 1d", ["files"]))
    before = lab.request("GET", f"{volume_lab.CLAIMS}/files")
    with contextlib.closing(Api(t.cluster.tls(), board.address, tripod_cluster.API_PORT, volume_lab.TIMEOUT)) as api:
        events = api.watch(f"{volume_lab.CLAIMS}?watch=1&fieldSelector=metadata.name=files&resourceVersion={before['metadata']['resourceVersion']}")
        with Background([binary, "volume", "replicate", "default/files", "--yes", "--kubeconfig", t.cluster.cards / "admin.conf"]) as command:
            after = next(event["object"] for event in events if event["object"]["spec"]["storageClassName"] == "replicated")
            assert command.child.wait(volume_lab.TIMEOUT) == 0, command.lines
    old, new, commit = before["spec"]["volumeName"], after["spec"]["volumeName"], int(after["metadata"]["resourceVersion"])
    keys = ["/registry/persistentvolumeclaims/default/files", *(f"/registry/persistentvolumes/{name}" for name in (old, new))]

    def stored(key, revision):
        return t.etcdctl("get", key, f"--rev={revision}", "-w=json", "--command-timeout=60s").json()["kvs"][0]["value"]
    return {"board": board.name, "old": old, "new": new, "record": base64.b64decode(stored(f"/tripod/volumes/{new}", commit)).decode(),
            "moments": {moment: {key: stored(key, revision) for key in keys}
                        for moment, revision in (("copied", commit - 1), ("committed", commit), ("finished", 0))}}


def record(options, folder):
    peer("etcdctl")  # the lab has no route to fetch it
    with recorder.on_cards(dataclasses.replace(volume_lab.options(), binaries={"release": options.binary}), folder) as t:
        recorder.save_json(f"volumes/{options.commit}", describe_volume(t))
        recorder.save_json(f"class-changes/{options.commit}", describe_class_change(t, options.binary))


if __name__ == "__main__":
    recorder.main(record, __doc__)
