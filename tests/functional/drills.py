"""Rescues as the manual describes them, for any lab of managed_lab.py. Each begins and ends with three healthy boards."""

import contextlib
import http.client
import re
import ssl

from harness import ROOT, Api


def adopt(lab, *more):
    lab.insert_blank(1, 2, 3)
    found = lab.wait_discovered(3)
    lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--encrypt-secrets", *more, stdin="yes\n")
    lab.write_data()
    return found


def interrupt(lab, line, *words):
    """All boards and the command lose their power once it has printed that."""
    with lab.background(*words) as command:
        command.wait_for_line(line, lambda each: line in each, 2 * lab.timeout)
    lab.cut_power(1, 2, 3)
    lab.power_on(1, 2, 3)
    lab.wait_discovered(3, None)


def only_administrators_are_served(t, lab):
    routes = re.findall(r'\{"([A-Z]+) (/v1/\w+)", &Agent', (ROOT / "firmware/management/agent.cpp").read_text())
    assert len(routes) >= 11, routes
    token = lab.until("a token", lambda: lab.kubectl("create", "token", "default").out.strip())

    def status(method, path, pair=None, headers=None):
        context = ssl.create_default_context(cafile=lab.pki / "ca.crt")
        if pair:
            context.load_cert_chain(*pair)
        with contextlib.closing(Api(context, lab.address(1), 6445, timeout=60)) as api:
            try:
                return api.request(method, path, "{}", headers=headers)[0]
            except (ssl.SSLError, ConnectionResetError, BrokenPipeError, http.client.HTTPException):
                return "no session"

    def files(name):
        return lab.pki / f"{name}.crt", lab.pki / f"{name}.key"

    node = t.issue("node", "/O=system:nodes/CN=system:node:board-2")
    lab.until("the new certificate is valid by the board's clock", lambda: status("GET", "/v1/status", node) == 403)
    for route in routes:
        assert status(*route) == status(*route, headers={"Authorization": f"Bearer {token}"}) == "no session", route
        assert status(*route, files("etcd-client")) == "no session", route
        for pair in (node, files("board-2/board"), files("board-2/apiserver-kubelet-client")):
            assert status(*route, pair) == 403, (route, pair)
    assert status("GET", "/v1/status", files("admin")) == 200
    assert status("POST", "/v1/claim", files("admin")) == 409
    lab.refused("no unclaimed board", "adopt", "--dir", lab.folder / "second-owner", "--yes")


def setting_cuts_a_board_off(lab):
    before = lab.tripod("config", "get").out
    lab.refused("rolled back", "config", "set", lab.cut_off, "--timeout", lab.trial)
    lab.check_data()
    assert lab.tripod("config", "get").out == before


def power_cut_during_config(lab):
    interrupt(lab, "with the new settings", "config", "set", "alerts.patience=4m")
    lab.check_data()
    for name, value in lab.tripod("config", "get", "alerts.patience", "-o", "json").json().items():
        confirmed = "confirmed" in lab.tripod("logs", name, "--changes").out.partition("alerts.patience")[2]  # if the cut came late
        assert value == ("4m" if confirmed else "3m"), name


def one_card_dead(lab):
    lab.cut_power(1)
    lab.wait_problem("tripod board replace board-1")
    lab.write_data()
    for words in (("reboot", "board-2"), ("shutdown", "board-2"), ("board", "reset", "board-2"), ("board", "replace", "board-2")):
        lab.refused("which is no quorum", *words)
    lab.insert_blank(1)
    lab.wait_discovered(1)
    lab.tripod("board", "replace", "board-1", "--yes")
    lab.check_data()


def two_cards_dead(lab):
    lab.refused("has a quorum", "recover", "--yes")
    lab.kubectl(f"--server=https://{lab.address(1)}:6444", "get", "--raw=/api/v1/namespaces/default/secrets")  # the survivor has caught up
    lab.insert_blank(2, 3)
    lab.wait_problem("tripod recover")
    lab.wait_discovered(2)
    lab.refused("serves again, but lacks these boards", "recover", stdin="yes\nno\n")
    interrupt(lab, "board-2: waiting until it is ready", "recover", "--yes")
    lab.tripod("recover", "--yes")
    lab.check_data()


def all_cards_dead(lab):
    """The laptop is lost, too, and the boards get other addresses."""
    file, passphrase = lab.folder / "lab.backup", lab.folder / "passphrase"
    passphrase.write_text("correct horse\n")
    lab.tripod("backup", file, "--passphrase-file", passphrase)
    lab.cut_power(1, 2, 3)
    lab.home, lab.first = lab.folder / "new-home", lab.first + 10
    lab.change_subnet(lab.subnet)
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    restore = ("restore", file, "--dir", lab.home, "--address", f"{lab.address(1)}/24", "--virtual-ip", f"{lab.subnet}.8", "--yes")
    lab.refused("is encrypted", *restore)
    interrupt(lab, "with the new settings", *restore, "--passphrase-file", passphrase)
    lab.tripod(*restore, "--passphrase-file", passphrase)
    lab.check_data()
    assert f"{lab.subnet}.8:6443" in lab.kubectl("get", "configmap", "cluster-info", "-n", "kube-public", "-o", "yaml").out


def another_subnet(lab):
    lab.change_subnet("10.78.0")
    lab.wait_problem("tripod move")
    move = ("move", "--address", f"{lab.address(1)}/24", *lab.network_flags, "--yes")
    lab.refused("--virtual-ip: expected a value for the new network", *move)
    lab.tripod(*move, "--virtual-ip", f"{lab.subnet}.10")
    lab.check_data()
    lab.until("the members have their new addresses", lambda: {each["peerURL"] for each in lab.status()["boards"][0]["etcd"]["members"]} == {
        f"https://{lab.address(number)}:2380" for number in (1, 2, 3)})


def full_disk(lab):
    lab.write_data()
    lab.fill_disk(3)
    lab.until("it is an error", lambda: any(each["severity"] == "error" and "disk usage board-3" in each["fix"] for each in lab.status()["problems"]))
    lab.refused("the disk is full", "config", "set", "alerts.patience=5m", "--board", "board-3")
    path = ""
    for expected in ("host", "host/srv", "host/srv/fill"):
        path = lab.tripod("disk", "usage", "board-3", path, "-o", "json").json()["entries"][0]["path"]
        assert path == expected, path
    lab.refused("expected etcd-replaced", "disk", "remove", "board-3", "etcd", "--yes")
    lab.refused("without . and ..", "disk", "remove", "board-3", "host/../etcd", "--yes")
    lab.tripod("disk", "remove", "board-3", path, "--yes")
    lab.check_data()
