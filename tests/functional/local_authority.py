"""The local CA of two members, a witness and a worker: the console, loss, theft and restore. The tests build on each other."""

import shutil

from console_client import Console, verified_certificate
from harness import run
from live_files import files_named
from local_ca import FAST_CHECKS, authority, have_it, is_trusted, key_in_kit, problems
from machine_kubelets import allow_kubelets, cgroup_root
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(4), False, True


def test_a_new_console_uses_it_wherever_it_may(t):
    lab = t.cluster
    lab.timeout, lab.shared = 40, f"{lab.subnet}.10"
    allow_kubelets(lab)
    lab.insert_blank(1, 2, 3, 4)
    lab.wait_discovered(4)
    lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", lab.shared, "--names", "lab.example", "--workers=1", "--yes",
               "--witness", lab.address(3), f"kubelet.cgroup-root={cgroup_root()}", FAST_CHECKS)
    lab.console = Console(lab, lab.address(1)).log_in(lab.tripod("console", "enable", "-o=json").json()["password"])
    local, cluster = authority(lab), (lab.pki / "ca.crt").read_text()
    assert have_it(lab, 1, 2, 3) and key_in_kit(lab.console) == (lab.pki / "local-ca.key").read_text()
    text = run(["openssl", "x509", "-noout", "-text", "-fingerprint", "-sha256"], stdin=local).out
    [offered] = lab.console.get("info")["authorities"]
    assert all(part in text for part in ("Name Constraints: critical", "pathlen:0", "Server Authentication", offered["fingerprint"])), text
    assert lab.tripod("certs", "local-ca").out == lab.console.get("info")["authority"] == offered["certificate"] == local
    assert "local-ca" in lab.tripod("certs", "check").out
    for address in (lab.shared, *map(lab.address, (1, 2, 3))):
        assert all(is_trusted(address, name, local) and not is_trusted(address, name, cluster) for name in (address, "tripod.local"))
        for name in ("lab.example", "board-1"):
            assert is_trusted(address, name, cluster) and not is_trusted(address, name, local)
        assert not is_trusted(address, "notes.local", local)
    assert lab.console.get("job?board=board-2")["board"] == "board-2"
    # tripod's own TLS client gets as far as the console's refusal.
    lab.refused("403", "config", "set", f"alerts.webhook=https://{lab.shared}:6446/", f"alerts.webhook-ca-file=@{lab.pki}/local-ca.crt",
                "--test", "--dry-run")


def test_a_lost_or_damaged_copy_comes_back(t):
    lab = t.cluster
    shown = verified_certificate(lab.address(2), lab.address(2), authority(lab))
    lab.cut_power(2)
    (lab.boards[0].data / "pki/local-ca.key").unlink()
    shutil.copy(lab.pki / "admin.key", lab.boards[1].data / "pki/local-ca.key")
    lab.power_on(2)
    lab.until("the witness's copy has spread", lambda: have_it(lab, 1, 2, 3))
    assert lab.until("the console", lambda: verified_certificate(lab.address(2), lab.address(2), authority(lab))) == shown
    for board in lab.boards[:3]:
        (board.data / "pki/local-ca.key").unlink()
    before = authority(lab)
    assert problems(lab)["LocalCaMissing"] == "tripod certs local-ca --repair"
    kubeconfig = shutil.copy(lab.home / "admin.conf", lab.folder)  # without the owner's folder
    lab.refused("local CA is missing", "config", "set", "ingress.local-names=true", "--kubeconfig", kubeconfig)
    lab.tripod("certs", "local-ca", "--repair")
    assert have_it(lab, 1, 2, 3) and authority(lab) == before and "LocalCaMissing" not in problems(lab)


def test_a_replacement_reaches_a_board_that_was_off(t):
    lab = t.cluster
    lab.wait_healthy()
    lab.tripod("backup", lab.folder / "backup")
    lab.console.post("kit/saved")
    lab.stolen = authority(lab)
    lab.cut_power(1)
    lab.refused("does not answer", "certs", "local-ca", "--console=cluster", "--yes")
    lab.refused("only one change", "certs", "local-ca", "--repair", "--replace")
    lab.tripod("certs", "local-ca", "--replace", "--yes")
    obstacle = lab.boards[0].data / "pki/console.json.new"  # a file is written under this name first
    obstacle.mkdir()
    lab.power_on(1)
    lab.until("the failed renewal is a problem", lambda: "ConsoleCertificateNotRenewed" in problems(lab))
    obstacle.rmdir()
    lab.until("it is over", lambda: "ConsoleCertificateNotRenewed" not in problems(lab))
    assert have_it(lab, 1, 2, 3) and not files_named(lab.boards[3].data, "local-ca*")
    assert not any(board.get("console", {}).get("kitSaved") for board in lab.status()["boards"])
    for name in (lab.address(1), "tripod.local"):
        assert is_trusted(lab.address(1), name, authority(lab)) and not is_trusted(lab.address(1), name, lab.stolen)


def test_a_restore_brings_back_the_newest_that_it_knows(t):
    lab = t.cluster
    lab.tripod("restore", lab.folder / "backup", "--dir", lab.folder / "keys", "--keys-only")
    assert (lab.folder / "keys/pki/local-ca.crt").read_text() == lab.stolen
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    lab.tripod("restore", lab.folder / "backup", "--dir", lab.home, "--yes")
    assert have_it(lab, 1, 2, 3) and authority(lab) != lab.stolen
    lab.until("the console uses it", lambda: is_trusted(lab.shared, "tripod.local", authority(lab)))


def test_a_repair_prefers_the_newer_one_of_the_folder(t):
    lab = t.cluster
    lab.cut_power(1, 2, 3)
    for board in lab.boards[:3]:
        for file in lab.folder.glob("keys/pki/local-ca.*"):
            shutil.copy(file, board.data / "pki")
    lab.power_on(1, 2, 3)
    lab.until("all are ready", lambda: all(board["state"] == "ready" for board in lab.status()["boards"][:3]))
    lab.refused("is newer", "certs", "local-ca", "--repair")
    lab.tripod("certs", "local-ca", "--repair", "--yes")
    assert have_it(lab, 1, 2, 3) and authority(lab) != lab.stolen
