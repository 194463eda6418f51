"""The console stays within reach: its name in .local, port 80, and its shared certificate. The tests build on each other."""

import contextlib
import errno
import socket
import struct
import time

from console_client import PASSWORD, PORT, Console, plain_request, verified_certificate
from harness import peer, run
from managed_lab import Machines, Operator, Place
from netlab import inside, ip

PLACE, CLUSTER, LONG = Place(4, ("nft",)), False, True
NSEC = 47


def addresses_in(answer: bytes, at: int) -> list[str]:
    """`at`: where the records begin. Their names are pointers to the question's."""
    found, kind = [], None
    while at < len(answer):
        _name, kind, _class, _ttl, size = struct.unpack_from("!HHHIH", answer, at)
        at += 12 + size
        if kind != NSEC:
            found.append(socket.inet_ntop({1: socket.AF_INET, 28: socket.AF_INET6}[kind], answer[at - size:at]))
    assert kind == NSEC, "without it, a Mac waits for the other family"
    return found


def resolve(lab: Machines, host: str = "tripod", family: int = socket.AF_INET) -> list[list[str]]:
    """The addresses in each answer to a one-shot query of multicast DNS."""
    query = struct.pack("!6HB", 7, 0, 1, 0, 0, 0, len(host)) + host.encode() + b"\5local\0\0\xff\0\1"
    answers = []
    with socket.socket(family, socket.SOCK_DGRAM) as asker, contextlib.suppress(TimeoutError):
        asker.settimeout(0.5)
        asker.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, lab.network.tag.encode())
        asker.sendto(query, ("224.0.0.251" if family == socket.AF_INET else "ff02::fb", 5353))
        while True:
            answers.append(addresses_in(asker.recv(1500), len(query)))
    return answers


def wait_name(lab: Machines, *addresses: str, host: str = "tripod") -> None:
    """Until exactly one board answers, with one of these addresses."""
    lab.until(f"{host}.local leads to {addresses}", lambda: [each[0] in addresses for each in resolve(lab, host)] == [True])


def consoles(lab: Operator, key: str) -> list:
    return [board["console"][key] for board in lab.status()["boards"]]


def holder(lab: Machines) -> int:
    return int(lab.until("a board has the virtual IP", lambda: lab.status()["holder"])[-1])


def test_the_name_leads_to_the_virtual_ip(t):
    lab = t.cluster
    lab.shared, lab.timeout = f"{lab.subnet}.10", 45
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", lab.shared, "--no-pods", "--yes")
    assert resolve(lab) == []
    lab.tripod("console", "enable", "--password-file", t.write("password", PASSWORD))
    wait_name(lab, lab.shared)
    assert consoles(lab, "localName") == ["tripod.local"] * 3
    assert not any((board.data / "board/console").exists() for board in lab.boards)


def test_port_80_leads_to_the_console_while_nobody_else_wants_it(t):
    lab = t.cluster
    namespace = lab.network.names[holder(lab) - 1]

    def nft(rules):
        run(["ip", "netns", "exec", namespace, peer("nft"), "-f-"], stdin=rules)

    def redirects():
        return plain_request(lab.shared, 80, Host="tripod.local") == (307, f"https://tripod.local:{PORT}/")

    def listen(port):
        with inside(f"/run/netns/{namespace}"):
            return socket.create_server(("", port))

    def reaches(server):
        server.settimeout(0.5)
        with socket.create_connection((lab.shared, 80), 2), server.accept()[0]:
            return True
    # As a hostPort does it. It also loads conntrack.
    host_port = f"table ip pod {{ chain ports {{ type nat hook prerouting priority dstnat; tcp dport 80 dnat to {lab.shared}:8080; }}; }}\n"
    nft(host_port)
    with listen(8080) as pod:
        assert reaches(pod)
        nft("delete table ip pod\n")
        lab.until("port 80 redirects", redirects)
        nft(host_port)
        assert reaches(pod)
        nft("delete table ip pod\n")
    with listen(80) as program:
        lab.until("the program gets its connections", lambda: reaches(program))
    lab.until("port 80 redirects again", redirects)
    # A client that the router has forwarded.
    ip("address", "add", "10.198.0.1/32", "dev", "lo")
    ip("-n", namespace, "route", "add", "10.198.0.1", "via", f"{lab.subnet}.1")
    with socket.socket() as visitor:
        visitor.bind(("10.198.0.1", 0))
        assert visitor.connect_ex((lab.shared, 80)) == errno.ECONNREFUSED


def test_an_answer_that_a_cache_repeats_is_no_conflict(t):
    lab = t.cluster
    answer = struct.pack("!6H", 0, 0x8400, 0, 1, 0, 0) + b"\6tripod\5local\0" + struct.pack("!HHIH", 1, 1, 120, 4) + socket.inet_aton(lab.shared)
    standby = holder(lab) % 3 + 1
    with socket.socket(type=socket.SOCK_DGRAM) as cache:
        cache.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, lab.network.tag.encode())
        cache.bind(("", 5353))
        # The restarted board hears only the cache.
        ports = [f"{name}o" for name in lab.network.names]
        for port in ports:
            ip("link", "set", port, "type", "bridge_slave", "isolated", "on")
        lab.cut_power(standby)
        lab.power_on(standby)
        for _ in range(50):
            cache.sendto(answer, ("224.0.0.251", 5353))
            time.sleep(0.1)
    for port in ports:
        ip("link", "set", port, "type", "bridge_slave", "isolated", "off")
    lab.wait_healthy()
    assert consoles(lab, "nameNumber") == [1] * 3


def test_a_second_cluster_takes_the_next_name(t):
    lab = t.cluster
    second = Operator(lab.folder, lab.subnet, lab.first + 3)
    second.home = lab.folder / "second"
    lab.insert_blank(4)
    lab.wait_discovered(1)
    second.tripod("adopt", "--dir", second.home, "--with", lab.address(4), "--no-pods", "--yes")
    second.tripod("console", "enable")
    wait_name(lab, lab.address(4), host="tripod-2")
    assert Console(lab, lab.address(4)).get("info")["localName"] == "tripod-2.local"
    issuers = {verified_certificate(address, name, (home / "pki/local-ca.crt").read_text())["issuer"]
               for address, name, home in ((lab.shared, "tripod.local", lab.home), (lab.address(4), "tripod-2.local", second.home))}
    assert len(issuers) == 2
    # After a power cut, the one that starts first does not take the other's name.
    lab.cut_power(1, 2, 3, 4)
    lab.power_on(4)
    wait_name(lab, lab.address(4), host="tripod-2")
    lab.power_on(1, 2, 3)
    lab.wait_healthy()
    wait_name(lab, lab.shared)
    lab.cut_power(4)


def test_the_name_outlives_a_board_and_the_quorum(t):
    lab, alive = t.cluster, {1, 2, 3}
    for _ in range(2):
        lost = holder(lab)
        alive.remove(lost)
        lab.cut_power(lost)
        wait_name(lab, lab.shared if len(alive) == 2 else lab.address(*alive))
    lab.power_on(*{1, 2, 3} - alive)
    lab.wait_healthy()
    wait_name(lab, lab.shared)


def test_a_rotation_renews_the_certificate_and_outdates_the_kit(t):
    lab = t.cluster
    console = Console(lab, lab.address(1)).log_in()
    kit = {"key": (lab.pki / "ca.key").read_text(), "clusterID": (lab.home / "cluster-id").read_text()}
    console.post("kit/saved")
    lab.tripod("certs", "rotate", "--yes")
    assert consoles(lab, "kitSaved") == [True] * 3
    lab.tripod("certs", "rotate", "--finish", "--yes")
    authority = (lab.pki / "local-ca.crt").read_text()
    lab.until("all boards show one certificate",
              lambda: len({verified_certificate(lab.address(number), "tripod.local", authority)["serialNumber"] for number in (1, 2, 3)}) == 1)
    assert consoles(lab, "kitSaved") == [False] * 3 and console.get("job")
    console.refused(403, "Use a newer one", "reset", **kit, password=PASSWORD)
    assert console.post("reset", key=(lab.pki / "ca.key").read_text(), password=PASSWORD)["missed"] == []


def test_a_restore_keeps_the_name_and_its_new_key_outdates_the_kit(t):
    lab = t.cluster
    Console(lab, lab.address(1)).log_in().post("kit/saved")
    lab.tripod("backup", lab.folder / "backup")
    for file in lab.pki.glob("update.*"):
        file.unlink()
    lab.tripod("restore", lab.folder / "backup", "--dir", lab.home, "--yes")
    wait_name(lab, lab.shared)
    assert consoles(lab, "kitSaved") == [False] * 3 and consoles(lab, "localName") == ["tripod.local"] * 3


def test_name_and_certificate_follow_a_new_virtual_ip(t):
    lab = t.cluster
    lab.shared, lab.timeout = f"{lab.subnet}.9", 75  # a round of the monitor may take a minute
    lab.tripod("address", "set", f"{lab.shared}/24")
    wait_name(lab, lab.shared)
    authority = (lab.pki / "local-ca.crt").read_text()
    lab.until("the shared certificate has it",
              lambda: ("IP Address", lab.shared) in verified_certificate(lab.shared, "tripod.local", authority)["subjectAltName"])


def test_the_name_answers_behind_a_new_router(t):
    lab = t.cluster
    # Cards keep their addresses, and only the owner's machine gets a new one.
    ip("-4", "address", "flush", "dev", lab.network.tag)
    ip("address", "add", "10.199.0.1/24", "dev", lab.network.tag)
    link_local = lab.until("an answer over IPv6", lambda: resolve(lab, family=socket.AF_INET6))[0][1]
    assert verified_certificate(f"{link_local}%{lab.network.tag}", "tripod.local", (lab.pki / "local-ca.crt").read_text())
    # Debian machines get new ones, and lose each other.
    lab.change_subnet("10.199.0")
    wait_name(lab, *map(lab.address, (1, 2, 3)))
    assert [Console(lab, lab.address(number)).get("info")["localName"] for number in (1, 2, 3)] == ["tripod.local"] * 3
