"""Who gets into the web console, and what it costs while nobody does. The tests build on each other."""

import contextlib
import hmac
import json
import re
import ssl
import time
from pathlib import Path

from console_client import PASSWORD, PORT, Console, plain_request
from harness import ROOT, Api, run
from managed_lab import Place

LONG = True
PLACE, CLUSTER = Place(3), False
SOURCE = (ROOT / "firmware/console/handler.cpp").read_text()
ROUTES = re.findall(r'\{"([A-Z]+) (/api/[^"]*)",\s+Access::', SOURCE)
PUBLIC = {("GET", "/api/info"), ("POST", "/api/claim"), ("POST", "/api/login"), ("POST", "/api/reset")}


def check_routes(console):
    assert len(ROUTES) == SOURCE.count("&Handler::") and set(ROUTES) > PUBLIC, "a row of the table of routes was not understood"
    own = f"{console.address}:{PORT}"
    for method, path in [*ROUTES, ("GET", "/"), ("GET", "/page.js")]:
        foreign = [{"Origin": origin} for origin in ("https://evil.test", "null", f"http://{own}", f"https://{console.address}")]
        foreign += [{"Host": f"evil.test:{PORT}", "Origin": f"https://evil.test:{PORT}"}, {"Host": "192.0.2.1", "Origin": None}]
        for headers in foreign + ([] if method == "GET" else [{"Origin": None}]):
            assert console.request(method, path, **headers)[0] == 403, (path, headers)
        if path.startswith("/api/") and (method, path) not in PUBLIC:
            for header in (None, f"Bearer {console.token[:-1]}", f"Bearer {forge('', time.time())}"):
                assert console.request(method, path, Authorization=header)[0] == 401, (path, header)
        assert "default-src 'none'" in console.headers["content-security-policy"]
        plain = plain_request(console.address, PORT, path, method, Origin=f"http://{own}", Authorization=f"Bearer {console.token}")
        assert plain == ((307, f"https://{own}{path}") if method == "GET" else (404, None)), (path, plain)
    status, text = console.request("GET", "/", Host="other.test", Origin=None)
    assert status == 403 and b"by the IP address" in text
    assert plain_request(console.address, PORT, Host="other.test") == (403, None)


def supervisor_kib(board):
    return int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{board.pid()}/status").read_text())[1])


def forge(key, issued):
    name = f"{int(issued)}-{0:016x}"
    return f"{name}.{hmac.new(key.encode(), name.encode(), 'sha256').hexdigest()}"


def test_a_blank_board_takes_one_owner(t):
    lab = t.cluster
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    console = lab.console = Console(lab, lab.address(1))
    check_routes(console)
    with contextlib.closing(Api(console.tls, console.address, 6445)) as api:
        assert api.request("POST", "/v1/claim", {}, headers={"Origin": "https://evil.test"})[0] == 403
    console.refused(400, "at least 10 characters", "claim", password="äöüäöüäöü")
    console.refused(409, "no cluster", "reset", key="", password=PASSWORD)
    console.claim()
    console.refused(409, "has an owner", "claim", password=PASSWORD, time=time.strftime("%FT%TZ", time.gmtime()))
    # Nothing has come of it, so a restart frees the board.
    lab.cut_power(1)
    lab.power_on(1)
    lab.until("the page is back", lambda: console.get("info")["mode"] == "unclaimed")
    assert console.request("GET", "/api/blank")[0] == 401
    assert len(console.claim().get("blank")["boards"]) == 3


def test_a_cluster_of_the_command_has_no_console(t):
    lab = t.cluster
    lab.tripod("adopt", "--dir", lab.home, "--virtual-ip", f"{lab.subnet}.10", "--no-pods", "--yes")
    assert all(lab.console.at(number).is_closed() for number in (1, 2, 3))
    lab.kib_without_console = supervisor_kib(lab.boards[1])


def test_every_route_is_guarded(t):
    lab = t.cluster
    lab.refused("at least 10 characters", "console", "enable", "--password-file", t.write("short", "secret\n"))
    lab.refused("one line", "console", "enable", "--password-file", t.write("two", "the first line\nthe second line\n"))
    enabled = lab.tripod("console", "enable", "-o=json").json()
    assert enabled["url"] == f"https://{lab.subnet}.10:{PORT}" and lab.console.request("GET", "/api/status")[0] == 401
    console = lab.console = Console(lab, f"{lab.subnet}.10", authority=(lab.pki / "local-ca.crt").read_text()).log_in(enabled["password"])
    check_routes(console)
    console.refused(409, "has an owner", "claim", password=PASSWORD, time=time.strftime("%FT%TZ", time.gmtime()))
    console.refused(400, "no operation for a board with a cluster", "job", command="adopt")
    console.refused(400, "no query", "query", command="reboot", arguments=["board-1"])
    assert console.request("POST", "/api/login", "x" * 66_000)[0] == 413
    assert console.request("PUT", "/api/upload", **{"Content-Length": str(190 << 20)})[0] == 413
    assert len(console.get("status")["boards"]) == 3


def test_sessions_end(t):
    lab = t.cluster
    lab.tripod("console", "enable", "--password-file", t.write("password", f"\ufeff{PASSWORD}\r\n"))
    assert lab.console.request("GET", "/api/job")[0] == 401
    stored = (lab.boards[0].data / "pki/console.json").read_text()
    assert "battery" not in stored
    for age_hours, status in ((11.9, 200), (12.1, 401), (-2, 401)):
        token = forge(json.loads(stored)["sessionKey"], time.time() - 3600 * age_hours)
        assert Console(lab, lab.address(1), token).request("GET", "/api/job")[0] == status, age_hours
    other, console = lab.console.at(1).log_in(), lab.console.log_in()
    assert other.post("logout") == {"missed": []}
    assert [each.at(number).request("GET", "/api/job")[0] for each in (other, console) for number in (1, 2, 3)] == [401] * 3 + [200] * 3
    ended = lab.boards[0].data / "board/console/ended-sessions"
    ended.unlink()
    ended.mkdir()  # which cannot be read
    assert other.at(1).request("GET", "/api/job")[0] == 401
    ended.rmdir()
    console.refused(403, "wrong password", "password", current="guessed", password="another password")
    console.post("password", current=PASSWORD, password="another password")
    assert console.at(3).request("GET", "/api/job")[0] == 401
    console.log_in("another password")
    assert json.loads((lab.boards[2].data / "pki/console.json").read_text())["updateKey"] == (lab.pki / "update.key").read_text()


def test_session_and_certificate_outlive_a_board(t):
    lab, console = t.cluster, t.cluster.console
    certificate = ssl.get_server_certificate((console.address, PORT))
    holder = int(console.get("status")["holder"][-1])
    lab.cut_power(holder)
    lab.until("another board has the address", lambda: console.get("status")["holder"] not in ("", f"board-{holder}"))
    assert ssl.get_server_certificate((console.address, PORT)) == certificate
    lab.refused("would keep its console", "console", "enable")
    lab.tripod("console", "enable", "--force")
    lab.power_on(holder)
    lab.wait_problem("tripod console enable")
    lab.tripod("console", "enable", "--password-file", t.write("password", PASSWORD))
    assert not [each for each in lab.status()["problems"] if "console" in each["message"]]


def test_an_open_page_keeps_its_connections(t):
    lab, console = t.cluster, t.cluster.console.at(1).log_in()

    def accepted():
        names, values = (line.split() for line in Path(f"/proc/{lab.boards[2].pid()}/net/snmp").read_text().splitlines() if line.startswith("Tcp:"))
        return int(values[names.index("PassiveOpens")])

    def poll():
        assert console.get("status")["boards"][2]["state"] != "unreachable"
        assert console.get("logs/board-3")["text"] and console.get("job?board=board-3")["board"] == "board-3"
    poll()
    before = accepted()
    for _ in range(20):
        poll()
    assert accepted() - before < 2 * 20  # for each status, the board asks its own server without TLS
    lab.cut_power(3)
    assert console.get("status")["boards"][2]["state"] == "unreachable"
    lab.power_on(3)
    lab.wait_healthy()
    poll()


def test_guessing_is_slowed(t):
    lab, console = t.cluster, t.cluster.console.at(1)
    assert any(console.request("POST", "/api/login", {"password": "guessed"})[0] == 429 for _ in range(9))
    lab.until("the wait is over", console.log_in)
    assert f"a wrong password from {lab.subnet}.1" in lab.tripod("logs", "board-1").out


def test_an_unused_console_has_no_process_and_writes_nothing(t):
    lab, console = t.cluster, t.cluster.console.at(2)

    def runs():
        return run(["pgrep", "-P", lab.boards[1].pid(), "-f", "console-server"], check=False).out

    def write_times():
        data = lab.boards[1].data
        return {path: path.stat().st_mtime_ns for path in (data / "pki/console.json", *data.glob("board/console/**/*"))}

    def is_quiet_for_a_round():
        before = write_times()
        time.sleep(65)  # the boards compare what their consoles know once a minute
        return write_times() == before
    assert console.get("info")["mode"] == "cluster" and runs()
    lab.until("the process has ended", lambda: not runs())
    assert is_quiet_for_a_round() or is_quiet_for_a_round()  # one round may still store the logouts of the tests above
    kib = supervisor_kib(lab.boards[1])  # only now, because the supervisor returns freed memory to the kernel every 30 s
    print(f"         the supervisor has {kib} KiB, and had {lab.kib_without_console} without a console")
    assert kib - lab.kib_without_console < 700
    assert console.get("info")["mode"] == "cluster"
    lab.tripod("console", "disable")
    lab.until("the ports are closed", lambda: all(console.at(number).is_closed() for number in (1, 2, 3)))
    assert not any((board.data / "pki/console.json").exists() for board in lab.boards)
