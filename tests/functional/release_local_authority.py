"""A cluster of release 0.3.0 gets a local CA, and its console keeps the cluster's CA until the owner switches."""

import shutil

from console_client import Console
from local_ca import FAST_CHECKS, authority, have_it, is_trusted, key_in_kit, problems
from managed_lab import Machines
from released_programs import PlaceWithReleases, program_0_3_0

PLACE, CLUSTER, ON_REQUEST = PlaceWithReleases(), False, True


def update(lab: Machines, *numbers: int) -> None:
    for number in numbers:
        machine = lab.boards[number - 1]
        machine.stop()
        (machine.root / "bin/tripod").unlink()
        shutil.copy(lab.binary, machine.root / "bin/tripod")
        machine.start()
    lab.wait_healthy()


def test_local_names_bring_one_ca_and_outdate_the_kit(t):
    lab = t.cluster
    new, lab.binary, lab.timeout = lab.binary, program_0_3_0(), 40
    for machine in lab.boards:
        shutil.copy(lab.binary, machine.root / "bin/tripod")
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    lab.tripod("adopt", "--dir", lab.home, "--no-pods", "--yes")
    lab.console = Console(lab, lab.address(1)).log_in(lab.tripod("console", "enable", "-o=json").json()["password"])
    lab.binary = new
    lab.refused("no board can take", "certs", "local-ca", "--repair")
    update(lab, 1, 2)
    lab.console.post("kit/saved")
    lab.tripod("config", "set", "ingress.local-names=true", "--dry-run", "--board=board-1")
    lab.refused("has a local CA", "certs", "local-ca")
    assert "LocalCaMissing" not in problems(lab)
    lab.tripod("config", "set", "ingress.local-names=true", FAST_CHECKS, "--board=board-1")
    first = authority(lab)
    lab.refused("needs an update", "certs", "local-ca", "--console=local", "--yes")
    update(lab, 3)
    lab.until("the last board gets it after its update", lambda: have_it(lab, 3))
    lab.tripod("config", "set", "ingress.local-names=true", FAST_CHECKS)
    assert have_it(lab, 1, 2, 3) and authority(lab) == first and key_in_kit(lab.console) == (lab.pki / "local-ca.key").read_text()
    assert not any(board["console"]["kitSaved"] for board in lab.status()["boards"])


def test_the_console_switches_only_when_asked(t):
    lab = t.cluster
    cas = {"local": authority(lab), "cluster": (lab.pki / "ca.crt").read_text()}

    def check_signer(kind: str) -> None:
        lab.console.log_in(lab.tripod("console", "enable", "-o=json").json()["password"])
        assert lab.console.get("info")["authority"] == cas[kind]
        for name in (lab.address(3), "tripod.local"):
            assert [each for each, pem in cas.items() if is_trusted(lab.address(3), name, pem)] == [kind]
    check_signer("cluster")
    for kind in cas:
        assert lab.console.run("certs local-ca", flags={"console": kind})["result"]["authority"] == cas[kind]
        check_signer(kind)
