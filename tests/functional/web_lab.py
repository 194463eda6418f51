"""A web application on boards that run pods (pod_lab.py), and a laptop that keeps asking for its page while boards lose their power."""

import contextlib
import http.client
import itertools
import threading
import time

from pod_lab import apply, pod

POOL_FIRST, POOL_LAST = 40, 42  # last numbers, in the lab's network


def pool_of(lab):
    return {("services", "load-balancer-pool"): f"{lab.subnet}.{POOL_FIRST}-{lab.subnet}.{POOL_LAST}"}


def service(name, app, **spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"selector": {"app": app}, "ports": [{"name": "http", "port": 80, "targetPort": 8080}], **spec}}


def server(name, script, **spec):
    """A pod whose page /cgi-bin/page is what the shell script prints."""
    command = ("mkdir -p /tmp/cgi-bin && printf '#!/bin/sh\\necho Content-Type: text/plain\\necho\\n%s\\n' \"$SCRIPT\" >/tmp/cgi-bin/page && "
               "chmod +x /tmp/cgi-bin/page && exec httpd -f -p 8080 -h /tmp")
    return pod(name, command, container={"env": [{"name": "SCRIPT", "value": script}]}, **{"terminationGracePeriodSeconds": 0, **spec})


def on_every_board(t, name_space, template):
    name = template["metadata"]["name"]
    apply(t, name_space, {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": template["spec"]}}})


def start_shop(t, name_space):
    """`web` says what it has from `db`, which it finds by name."""
    on_every_board(t, name_space, server("db", "echo stock"))
    on_every_board(t, name_space, server("web", "wget -q -T 1 -O - http://db/cgi-bin/page"))
    apply(t, name_space, service("db", "db"))


def address_of(t, name_space, name):
    return t.eventually(f"{name} has an address", lambda: t.kubectl(
        "get", "service", name, "-n", name_space, "-o", "jsonpath={.status.loadBalancer.ingress[0].ip}").out, 60)


def page(address, host=None, timeout=2.0, port=80):
    """Its text; nothing when there is no good answer."""
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=timeout)) as connection:
        try:
            connection.request("GET", "/cgi-bin/page", headers={"Host": host or address})
            answer = connection.getresponse()
            return answer.read().decode().strip() if answer.status == 200 else ""
        except (OSError, http.client.HTTPException):
            return ""


class Visitor:
    """Asks for the shop's page ten times a second, also while earlier requests wait in vain."""

    LANES, PERIOD = 5, 0.5

    def __init__(self, address, host=None):
        self.address, self.host, self.served, self.over = address, host, [], threading.Event()
        self.lanes = [threading.Thread(target=self.run, args=(lane,), daemon=True) for lane in range(self.LANES)]

    def __enter__(self):
        for lane in self.lanes:
            lane.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        for lane in self.lanes:
            lane.join()

    def run(self, lane):
        begins = time.monotonic() + lane * self.PERIOD / self.LANES
        while not self.over.wait(max(0.0, begins - time.monotonic())):
            begins = max(begins + self.PERIOD, time.monotonic())
            began = time.monotonic()
            if page(self.address, self.host, self.PERIOD * 2) == "stock":
                self.served.append((began, time.monotonic()))

    def count_since(self, moment):
        return sum(began > moment for began, _ in self.served)

    def longest_gap(self, since):
        times = [since, *sorted(ended for _, ended in self.served if ended > since)]
        return max(after - before for before, after in itertools.pairwise(times))


def wait_everywhere(t, name_space, *names):
    """The DaemonSets have a ready pod on every board, and every board says so itself."""
    def ready():
        for board in t.cluster.boards:
            for name in names:
                t.kubectl("exec", "-n", name_space, "--request-timeout=10s", t.kubectl(
                    "get", "pods", "-n", name_space, "-l", f"app={name}", "--field-selector", f"spec.nodeName={board.name}",
                    "-o", "jsonpath={.items[0].metadata.name}").out, "--", "true")
        return True
    t.eventually(f"{' and '.join(names)} run on every board", ready, 120, 0.5)


def lose_board(t, board, visitors, until=lambda: True):
    """Cuts its power until all visitors are served again and `until` holds. Returns the longest gap of each."""
    cut = time.monotonic()
    t.cluster.power_off(board)
    off = time.monotonic()
    t.eventually(f"the shop is served without {board.name}", lambda: all(v.count_since(off) >= 40 for v in visitors) and until(), 90)
    gaps = [visitor.longest_gap(cut) for visitor in visitors]
    t.cluster.power_on(board)
    t.cluster.wait_ready(60)
    return gaps
