"""A web application on emulated boards that finds its database by name, and a laptop on their network that keeps asking for its page."""

import http.client
import itertools
import threading
import time

import pod_steps
from cluster_checks import cut_power
from emulated_boards import SEGMENT
from pod_steps import DATABASE, READY_SECONDS, WEB, apply, container, get, kubectl

BALANCED, PORT = 200, 8080  # the application is at SEGMENT200
OVERRIDES = {("services", "load-balancer-pool"): f"{SEGMENT}{BALANCED}-{SEGMENT}{BALANCED + 9}",
             # As boards have them; what emulated ones usually get is for a busy host.
             ("etcd", "heartbeat-interval"): None, ("etcd", "election-timeout"): None}
GREETING = "kept-in-the-database"
# Valkey with a copy on every board: the first takes writes, all answer reads.
VALKEY = """[ $HOSTNAME = db-0 ] || follow='--replicaof db-0.db-members 6379'
exec valkey-server --dir /data --appendonly yes --appendfsync always --protected-mode no --repl-diskless-sync-delay 0 $follow"""
APPLICATION = r"""mkdir -p /www/cgi-bin
cat > /www/cgi-bin/greeting <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
exec nc -w 3 db 6379 <<ASK
GET greeting
QUIT
ASK
END
chmod +x /www/cgi-bin/greeting
exec httpd -f -p 8080 -h /www"""
ASK_EVERY, ASK_SECONDS = 0.4, 3
STEADY = 25  # answers in a row: with a third of the requests sent to a dead board, that is no luck


class Laptop(threading.Thread):
    """Asks for the page at a steady rate, each time by a new connection, whether earlier requests are answered or not."""

    def __init__(self, address, port=PORT, host=None):
        super().__init__(daemon=True)
        self.address, self.port, self.host, self.done = address, port, host or address, threading.Event()
        self.requests = []  # (began, ended, answered)

    def answered(self):
        connection = http.client.HTTPConnection(self.address, self.port, timeout=ASK_SECONDS)
        try:
            connection.request("GET", "/cgi-bin/greeting", headers={"Host": self.host})
            return GREETING.encode() in connection.getresponse().read()
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def ask(self):
        began, answered = time.monotonic(), self.answered()
        self.requests.append((began, time.monotonic(), answered))

    def run(self):
        while not self.done.wait(ASK_EVERY):
            threading.Thread(target=self.ask, daemon=True).start()

    def since(self, moment):
        """The requests that began since then and have had their time, in order."""
        return sorted(r for r in list(self.requests) if moment <= r[0] < time.monotonic() - ASK_SECONDS - 1)

    def steady(self, moment):
        last = self.since(moment)[-STEADY:]
        return len(last) == STEADY and all(answered for _, _, answered in last)

    def report(self, moment):
        requests = self.since(moment)
        answers = sorted(ended for _, ended, answered in requests if answered)
        if not answers:
            return f"none of {len(requests)} requests was answered"
        gap = max(later - earlier for earlier, later in itertools.pairwise([moment, *answers]))
        failed = [began - moment for began, _, answered in requests if not answered]
        return f"longest gap {gap:.1f} s; {len(failed)} of {len(requests)} requests failed" + (
            f", the last was sent after {failed[-1]:.1f} s" if failed else "")


def service(name, app, port, **spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"selector": {pod_steps.NAME_LABEL: app}, "ports": [{"port": port}], **spec}}


def listening(port):
    return {"tcpSocket": {"port": port}, "periodSeconds": 3, "timeoutSeconds": 10}


def laptop_of(t):
    return Laptop(f"{t.cluster.prefix}{BALANCED}")


def start_application(t):
    pod_steps.wait_nodes(t)
    for image in (WEB, DATABASE):
        pod_steps.import_image(t, image)
    claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Mi"}}}}
    database = container(DATABASE, VALKEY, readinessProbe=listening(6379), volumeMounts=[{"name": "data", "mountPath": "/data"}])
    apply(t, service("db", "db", 6379), service("db-members", "db", 6379, clusterIP="None", publishNotReadyAddresses=True),
          service("app", "app", PORT, type="LoadBalancer"),
          pod_steps.one_on_each_board(t, "db", database, "StatefulSet", serviceName="db-members", podManagementPolicy="Parallel",
                                      volumeClaimTemplates=[claim]),
          pod_steps.one_on_each_board(t, "app", container(WEB, APPLICATION, readinessProbe=listening(PORT))))
    pod_steps.wait_on_each_board(t, "db")
    name = pod_steps.wait_on_each_board(t, "app")["board-1"]["metadata"]["name"]

    def tell(member, command):
        return kubectl(t, "exec", name, "--", "sh", "-c", f"printf '{command}\\nQUIT\\n' | nc -w 10 {member}.db-members 6379").out
    t.eventually("the database takes a write", lambda: tell("db-0", f"SET greeting {GREETING}").count("+OK") == 2, READY_SECONDS, 2)
    for number in range(len(t.cluster.boards)):
        t.eventually(f"db-{number} has it", lambda n=number: GREETING in tell(f"db-{n}", "GET greeting"), READY_SECONDS, 2)
    assert get(t, "service", "app")["status"]["loadBalancer"]["ingress"][0]["ip"] == f"{SEGMENT}{BALANCED}"
    t.eventually("the laptop gets the page", laptop_of(t).answered, READY_SECONDS, 1)


def lose_each_board(t, laptops, apps=("db", "app")):
    """Cuts the power of one board after the other, and prints what each of `laptops` (by its name) saw."""
    for laptop in laptops.values():
        laptop.start()
        t.cleanups.callback(laptop.done.set)

    def wait_steady(what):
        moment = time.monotonic()

        def all_steady():
            unsteady = [f"{name}: {each.report(moment)}" for name, each in laptops.items() if not each.steady(moment)]
            assert not unsteady, "; ".join(unsteady)
            return True
        t.eventually(f"every request is answered {what}", all_steady, READY_SECONDS, 1)
    wait_steady("by all boards")
    for board in t.cluster.boards:
        before = {app: pod_steps.run_of(pod_steps.ready_pods(t, app)[board.name]) for app in apps}
        held = [lease["metadata"]["name"].removeprefix("load-balancer-") for lease in get(t, "leases", "-n", "kube-system")["items"]
                if lease["metadata"]["name"].startswith("load-balancer-") and lease["spec"].get("holderIdentity") == board.name]
        cut = time.monotonic()
        cut_power(t, [board])
        wait_steady(f"without {board.name}")
        for name, laptop in laptops.items():
            print(f"         {board.name} (held: {', '.join(held) or 'no address'}), {name}: {laptop.report(cut)}", flush=True)
        board.start()
        t.cluster.wait_ready(READY_SECONDS)
        for app, run in before.items():
            t.eventually(f"{app} runs anew on {board.name}", lambda a=app, r=run, b=board:
                         pod_steps.run_of(pod_steps.wait_on_each_board(t, a)[b.name]) != r, READY_SECONDS, 2)
        wait_steady(f"with {board.name} back")
