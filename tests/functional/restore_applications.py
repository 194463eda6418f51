"""A restore gives back an application that runs, and harms no other. The tests build on each other."""

import os

import database_operator
import image_files
import pod_lab
from pod_machines import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 240
# At any moment, the second count is the first one, or one behind.
COUNTER = "n=0; while :; do n=$((n + 1)); for d in /first /second; do echo $n >$d/new; mv $d/new $d/count; done; usleep 20000; done"


def new_namespace(t, name):
    lab = t.cluster
    if not lab.home.exists():
        lab.start()
    lab.kubectl("create", "namespace", name)
    return lab


def restore(lab, *words, check=True):
    """Returns the outcome, and whether each workload is ready."""
    done = lab.tripod("restore", *words, "--yes", "-o=json", check=check)
    return done, {f"{each['kind']}/{each['name']}": each["ready"] for each in done.json()["workloads"]}


def test_an_operator_gets_its_database_back(t):
    lab = new_namespace(t, "photos")
    lab.apply("photos", database_operator.DEFINITION)
    with database_operator.running(lab):
        lab.until("Databases are served",
                  lambda: lab.apply("photos", {"apiVersion": "lab.test/v1", "kind": "Database", "metadata": {"name": "db"}}) or True)
        lab.until("it runs", lambda: lab.kubectl("wait", "-n=photos", "pod/db-1", "--for=condition=Ready"))
        lab.shell("db-1", "echo rows >/data/table", "photos")
        lab.back_up()
        lab.kubectl("delete", "namespace/photos")
        for namespace in ("photos", "copy"):
            _, ready = restore(lab, "--namespace=photos", f"--as={namespace}", "--timeout=40s")
            assert ready == {"Database.lab.test/db": True} and lab.shell("db-1", "cat /data/table", namespace) == "rows"
            claim, database = lab.kubectl("get", "-n", namespace, "pvc/db-1", "database/db", "-o=json").json()["items"]
            assert [each["uid"] for each in claim["metadata"]["ownerReferences"]] == [database["metadata"]["uid"]]


def test_a_database_without_its_operator_is_no_success(t):
    done, ready = restore(t.cluster, "--namespace=photos", "--as=alone", "--timeout=8s", check=False)
    assert done.code == 1 and ready == {"Database.lab.test/db": False}, done
    t.cluster.kubectl("delete", "namespace", "photos", "copy", "alone")


def test_the_claims_of_a_pod_are_of_one_moment_and_keep_their_policy(t):
    lab = new_namespace(t, "shop")
    lab.start_application("counter", ["first", "second"], f"[ ! -e /first/count ] || exec sleep 1d; {COUNTER}", "shop")
    lab.kubectl("patch", f"pv/{lab.folder_of('first', 'shop').name}", '-p={"spec": {"persistentVolumeReclaimPolicy": "Retain"}}')
    lab.until("it counts", (lab.folder_of("second", "shop") / "count").exists)
    lab.back_up()
    lab.kubectl("scale", "-n=shop", "deploy/counter", "--replicas=0")
    assert restore(lab, "--namespace=shop", "--as=counted")[1] == {"Deployment.apps/counter": True}
    first, second = map(int, lab.shell("deploy/counter", "cat /first/count /second/count", "counted").split())
    assert first - second in (0, 1), (first, second)
    assert [lab.kubectl("get", f"pv/{lab.folder_of(claim, 'counted').name}", "-o=json").json()["spec"]["persistentVolumeReclaimPolicy"]
            for claim in ("first", "second")] == ["Retain", "Delete"]


def test_a_copy_writes_nothing_where_the_original_does(t):
    lab = new_namespace(t, "wiki")
    lab.apply("wiki", {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": {"ports": [{"port": 5432}]}})
    lab.start_application("pages", [], "echo $HOSTNAME >>/pages/writers; exec sleep 1d", "wiki",
                          volumes={"pages": {"hostPath": {"path": "/srv/pages", "type": "DirectoryOrCreate"}}})
    for name, host in (("far", "db.wiki.svc"), ("near", "db")):
        lab.start_application(name, namespace="wiki", container={"env": [{"name": "URL", "value": f"postgres://{host}:5432/wiki"}]})
    lab.back_up()
    done, ready = restore(lab, "--namespace=wiki", "--as=trial")
    assert ready == {"Deployment.apps/near": True} and "/srv/pages" in done.err and "db.wiki" in done.err, done
    assert len(lab.kubectl("get", "-n=trial", "pods", "-o=name").out.split()) == 1
    assert len(lab.shell("deploy/pages", "cat /pages/writers", "wiki").split()) == 1


def test_files_outside_claims_are_named_before_they_are_erased(t):
    lab, base = new_namespace(t, "home"), pod_lab.busybox_image()
    image = "127.0.0.1:5000/with-volume:1"
    lab.import_image(image_files.Image(base.layers, {"Volumes": {"/library": {}}}), image)
    lab.start_application("hub", [], "mkdir -p /library; echo 1 >/config/hub.pid; echo 1 >/cache/file; exec sleep 1d", "home",
                          volumes={"config": {"emptyDir": {}}, "cache": {"emptyDir": {}}}, container={"image": image})

    def files():
        hub, = (each for each in lab.tripod("apps", "-o=json").json()["apps"] if each["name"] == "hub")
        return {each["path"]: each["bytes"] for each in hub.get("files", [])}

    def plan():
        done = lab.tripod("reboot", "board-1", "--dry-run", "-o=json")
        return [each["bytes"] for each in done.json()["plan"]["losses"] if each["subject"].startswith("home/hub-")], "apps accept" in done.err
    assert files() == {} and plan() == ([], False)
    lab.shell("deploy/hub", "head -c 3000 /dev/zero >/config/automations; head -c 500 /dev/zero >/library/book", "home")
    assert files() == {"/config": 3000, "/library": 500}
    assert plan() == ([500], True), "the only board is not drained, so the pod keeps its emptyDir"
    lab.tripod("apps", "accept", "home/hub", "loses-data")
    assert plan() == ([500], False)


def test_sparse_files_stay_sparse(t):
    lab = t.cluster
    folder = lab.folder_of("second", "shop")
    for number in range(20):
        with open(folder / f"disk-{number}", "wb") as file:
            for offset in (0, 5 << 20):
                os.pwrite(file.fileno(), os.urandom(4096), offset)
    lab.back_up()
    before = {path.name: path.read_bytes() for path in folder.glob("disk-*")}
    lab.tripod("volume", "restore", "shop/second", "--yes")
    assert {path.name: path.read_bytes() for path in folder.glob("disk-*")} == before
    assert max(path.stat().st_blocks for path in folder.glob("disk-*")) * 512 < 1 << 20


def test_replaced_data_outlive_their_claim(t):
    lab = new_namespace(t, "notes")
    lab.start_application("editor", ["pages"], namespace="notes")
    lab.back_up()
    lab.shell("deploy/editor", "echo thesis >/pages/newer", "notes")
    assert lab.tripod("volume", "restore", "notes/pages", "--stop-pods", "--yes", "-o=json").json()["podsReady"]
    lab.kubectl("delete", "namespace/notes")
    lab.refused("Make that claim again", "volume", "undo", "notes/pages", "--yes")
    restore(lab, "--namespace=notes")
    lab.tripod("volume", "undo", "notes/pages", "--stop-pods", "--yes")
    assert lab.shell("deploy/editor", "cat /pages/newer", "notes") == "thesis"
