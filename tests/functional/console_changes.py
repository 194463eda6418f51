"""The console's jobs that change the addresses of the board that runs them. The tests build on each other."""

from console_cluster import adopt, begin_and_agree, check_access, plain, refused_field
from harness import wait_for
from managed_lab import Place
from netlab import ip

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(4, ("crun",)), False, True, 600


def test_the_virtual_ip_is_removed_and_set(t) -> None:
    lab = t.cluster
    console = lab.console = adopt(lab)
    for wrong in ("router", "192.0.2.1", lab.address(2), *(f"{lab.subnet}.{last}" for last in (0, 1, 255))):
        assert refused_field(console, "address set", wrong) == "IP" and not console.get("job")["nextURL"]
    assert plain(console.run("address remove"))["nextURL"] == f"https://{lab.address(1)}:6446"
    check_access(lab, lab.address(1))
    assert "no virtual IP" in console.get("status")["survival"]["sentence"]
    assert plain(console.run("address set", f"{lab.subnet}.11"))["nextURL"] == f"https://{lab.subnet}.11:6446"
    check_access(lab, f"{lab.subnet}.11")


def move_flags(subnet: str) -> dict:
    return {"address": f"{subnet}.21/24", "virtual-ip": f"{subnet}.10"}


def test_machines_follow_a_new_router(t) -> None:
    lab = t.cluster
    lab.change_subnet("10.99.1")
    console = lab.console = lab.console.at(1)
    lab.until("each board advises a move", lambda: [each["id"] for each in console.get("status")["problems"]].count("AddressUnreachable") == 4)
    assert refused_field(console, "move", flags=move_flags("10.99.7")) == "address"
    assert plain(console.run("move", flags=move_flags(lab.subnet)))["nextURL"] == "https://10.99.1.10:6446"
    check_access(lab, "10.99.1.10")


def test_a_move_goes_on_after_a_reboot(t) -> None:
    """As on cards: the cluster runs at its old addresses, and has only the new ones after all boards have gone down."""
    lab = t.cluster
    for number, name in enumerate(lab.network.names, 21):
        ip("-n", name, "address", "add", f"10.99.2.{number}/24", "dev", "eth0")
    begin_and_agree(lab.console, "move", flags=move_flags("10.99.2"))
    wait_for("board-1 has its settings", lambda: "10.99.2.21" in lab.boards[0].settings.read_text(), lab.timeout, 0.01)
    lab.cut_power(1, 2, 3, 4)
    lab.change_subnet("10.99.2")
    lab.power_on(1, 2, 3, 4)
    lab.console = lab.console.at(1)
    job = plain(lab.console.finish())
    assert job["starts"] == 2 and sum("All boards restart" in line for line in job["lines"]) == 1, job
    check_access(lab, "10.99.2.10")
