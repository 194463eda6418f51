"""The recovery kit as the way back in, and what a new board learns of the others' consoles. The tests build on each other."""

import io
import re
import tarfile

from console_client import PASSWORD, Console, verified_certificate
from managed_lab import Machines, Place
from netlab import ip

PLACE, CLUSTER, LONG = Place(3), False, True


def download_kit(console: Console) -> dict[str, str]:
    with tarfile.open(fileobj=io.BytesIO(console.post("kit"))) as kit:
        return {field: kit.extractfile(f"home/{name}").read().decode() for field, name in (("key", "pki/ca.key"), ("clusterID", "cluster-id"))}


def kit_saved(lab: Machines) -> list[bool]:
    return [board["console"]["kitSaved"] for board in lab.status()["boards"]]


def refusal(console: Console, route: str, **body: str) -> tuple[int, str]:
    status, answer = console.request("POST", f"/api/{route}", body)
    return status, answer.get("field")


def test_the_setup_ignores_an_inner_network(t):
    lab = t.cluster
    for words in ("link add inner type veth peer name container", "address add 10.0.3.1/24 dev inner", "link set container up", "link set inner up"):
        ip("-n", lab.network.names[0], *words.split())
    lab.insert_blank(1, 2, 3)
    console = lab.console = Console(lab, lab.address(1))
    assert lab.until("the page is there", lambda: console.get("info"))["localName"] == ""
    assert [each["address"] for each in console.claim().get("blank")["boards"]] == lab.network.addresses
    console.run("adopt", flags={"with": ",".join(lab.network.addresses), "virtual-ip": f"{lab.subnet}.10", "no-pods": "true",
                                "names": "lab.home.arpa,lab"})
    with tarfile.open(fileobj=io.BytesIO(console.post("kit"))) as kit:
        kit.extractall(lab.folder)


def test_all_names_verify_at_all_addresses(t):
    lab = t.cluster
    authority, addresses = (lab.pki / "local-ca.crt").read_text(), [f"{lab.subnet}.10", *lab.network.addresses]
    shared = verified_certificate(addresses[0], addresses[0], authority)
    assert re.fullmatch(r"tripod-local-[0-9a-f]{8}", dict(shared["issuer"][0])["commonName"])
    for address in addresses:
        assert [verified_certificate(address, name, authority) for name in ("tripod.local", "lab.home.arpa")] == [shared] * 2
        assert verified_certificate(address, address, authority) and verified_certificate(address, "lab", (lab.pki / "ca.crt").read_text())
    lab.until("the name is held", lambda: lab.console.get("info")["localName"] == "tripod.local")
    assert lab.console.request("GET", "/", Host="tripod.local:6446", Origin=None)[0] == 200


def test_a_new_board_knows_of_the_kit_and_of_a_logout(t):
    lab, console = t.cluster, t.cluster.console
    assert kit_saved(lab) == [False] * 3
    console.at(3).post("kit/saved")
    assert kit_saved(lab) == [True] * 3
    ended = console.at(1).log_in()
    lab.cut_power(3)
    assert ended.post("logout") == {"missed": ["board-3"]}
    assert f"console at {lab.subnet}.1: logged out" in lab.tripod("logs", "board-1", "--changes").out
    lab.insert_blank(3)
    lab.tripod("board", "replace", "board-3", "--dir", lab.home, "--with", lab.address(3), "--yes")
    assert lab.until("its console is open", lambda: ended.at(3).request("POST", "/api/kit", {}))[0] == 401
    lab.until("it knows of the kit", lambda: kit_saved(lab) == [True] * 3)
    assert "console's certificate" not in lab.tripod("logs", "board-1", "--changes").out
    # Now nobody is left whom it could ask.
    lab.cut_power(1, 2, 3)
    lab.power_on(3)
    lab.until("other sessions count", lambda: console.at(3).get("job"))
    assert ended.at(3).request("GET", "/api/job")[0] == 401


def test_the_kit_resets_the_password_without_a_quorum(t):
    lab, old = t.cluster, t.cluster.console.at(3)
    kit, console = download_kit(old), Console(lab, lab.address(3))
    foreign = {"key": (lab.pki / "etcd-ca.key").read_text(), "clusterID": "0123456789abcdef"}
    assert refusal(console, "login", password="forgotten") == (403, "password")
    assert refusal(old, "password", current="forgotten", password=PASSWORD) == (403, "current")
    assert refusal(console, "reset", **kit, password="short") == (400, "password")
    for text in ("", (lab.pki / "ca.crt").read_text()):
        assert refusal(console, "reset", key=text, password=PASSWORD) == (400, "key")
    console.refused(403, "belongs to another cluster.", "reset", **foreign, password=PASSWORD)
    answer = console.post("reset", key="\ufeff" + kit["key"].replace("\n", "\r\n"), password="a new password")
    console.token = answer["token"]
    assert answer["missed"] == ["board-1", "board-2"]
    assert [each.request("GET", "/api/job")[0] for each in (old, console)] == [401, 200]
    assert refusal(console, "login", password=PASSWORD) == (403, "password") and console.log_in("a new password")
    assert lab.status()["boards"][2]["console"]["kitSaved"]
    assert "with the recovery kit" in lab.tripod("logs", "board-3", "--changes").out
    assert [refusal(console, "reset", **each, password=PASSWORD)[0] for each in (foreign, foreign, foreign, kit)] == [403, 403, 403, 429]
