"""Three boards with planted faults (faulty_board/) crash or hang on one object. The API keeps serving, an event names the object,
the component goes on with other objects, and the object can be deleted."""

import collections
import re
import signal

from harness import ROOT, run, tripod_cluster

CLUSTER = False  # the tests start it, with another program
SHORT_LEASE = {"leader-elect-lease-duration": "4s", "leader-elect-renew-deadline": "3s", "leader-elect-retry-period": "1s"}
# The scheduler keeps the default lease, which is longer than a hang lasts.
OVERRIDES = {("controller-manager", key): value for key, value in SHORT_LEASE.items()}
TIMEOUT = 90
PODS = "/api/v1/namespaces/default/pods"
REPLICA_SETS = "/apis/apps/v1/namespaces/default/replicasets"
POD_SPEC = {"containers": [{"name": "main", "image": "none"}]}


class Supervisor:
    """Starts the boards, and starts them again when they end, as process 1 does."""

    def __init__(self, t):
        self.t, self.crashes = t, collections.Counter()
        for board in t.cluster.boards:
            board.command[0] = str(tripod_cluster.program("faulty_board", t.cluster.preset))
        t.cluster.start()
        t.cleanups.callback(self.end_crash_series)
        self.until("all boards serve", lambda: all(board.ready() for board in t.cluster.boards))
        self.until("the controllers run", lambda: self.call("GET", "/api/v1/namespaces/default/serviceaccounts/default"))

    def end_crash_series(self):
        """A clean stop does that; otherwise a later test would find the roles delayed."""
        for number in self.crashes:
            self.t.cluster.board(number).stop()

    def ended(self):
        return [board for board in self.t.cluster.boards if not board.pid()]

    def until(self, what, condition):
        def supervised():
            for board in self.ended():
                self.crashes[board.number] += 1
                board.start()
            return condition()
        return self.t.eventually(what, supervised, TIMEOUT)

    def request(self, method, path, body=None):
        """To a board that answers."""
        board = next((board for board in self.t.cluster.boards if board.ready()), None)
        assert board, "no board is ready"
        api = self.t.api(board.number, timeout=3)
        try:
            return api.request(method, path, body)
        finally:
            api.close()

    def call(self, method, path, body=None):
        status, answer = self.request(method, path, body)
        assert status // 100 == 2, f"{method} {path}: {status} {answer}"
        return answer

    def create(self, path, item):
        """The board may crash before it answers."""
        self.until(f"{item['metadata']['name']} is created", lambda: self.request("POST", path, item)[0] in (201, 409))

    def delete(self, path, name, **options):
        self.until(f"{name} is deleted", lambda: self.request("DELETE", f"{path}/{name}", options)[0] in (200, 202, 404))
        self.until(f"{name} is gone", lambda: self.request("GET", f"{path}/{name}")[0] == 404)

    def event(self, name, reason="Quarantined"):
        path = f"/api/v1/events?fieldSelector=involvedObject.name={name},reason={reason}"
        return self.until(f"an event names {name}", lambda: self.call("GET", path)["items"])[0]

    def metric(self, name):
        """The sum over all boards."""
        return sum(float(re.search(rf"(?m)^{name} (\S+)", board.metrics()).group(1)) for board in self.t.cluster.boards)

    def expect_released(self, event):
        """The board that sent the event has ended the quarantine."""
        board = next(board for board in self.t.cluster.boards if board.name == event["source"]["host"])
        ended = rf'quarantine ended .*[ /]{event["involvedObject"]["name"]}"'
        self.until("the quarantine ends", lambda: re.search(ended, board.log_file.read_text()))


def replica_set(name):
    labels = {"app": name}
    return {"metadata": {"name": name},
            "spec": {"replicas": 1, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": POD_SPEC}}}


def expect_controller_works(boards, name):
    boards.create(REPLICA_SETS, replica_set(name))
    boards.until(f"{name} has a pod", lambda: boards.call("GET", f"{PODS}?labelSelector=app={name}")["items"])


def test_endless_loop_in_the_scheduler(t):
    boards = Supervisor(t)
    boards.create(PODS, {"metadata": {"name": "scheduler-hang"}, "spec": POD_SPEC})
    event = boards.event("scheduler-hang")
    assert "hung while the scheduler processed Pod default/scheduler-hang" in event["message"], event
    boards.delete(PODS, "scheduler-hang")
    boards.expect_released(event)


def test_crash_in_a_controller(t):
    boards = Supervisor(t)
    boards.create(REPLICA_SETS, replica_set("controller-check"))
    event = boards.event("controller-check")
    assert "crashed while the replicaset controller processed ReplicaSet default/controller-check" in event["message"], event
    assert event["type"] == "Warning", event
    stored = boards.until("the object is served", lambda: boards.call("GET", f"{REPLICA_SETS}/controller-check"))
    assert event["involvedObject"]["uid"] == stored["metadata"]["uid"], event
    expect_controller_works(boards, "beside-a-crash")
    boards.until("all boards serve", lambda: all(board.ready() for board in t.cluster.boards))
    assert boards.metric("tripod_quarantined_objects") >= 1
    boards.delete(REPLICA_SETS, "controller-check", propagationPolicy="Foreground")
    boards.expect_released(event)
    # A board that won the election before it could hear of the quarantine has crashed too, once.
    assert max(board.log_file.read_text().count("CHECK failed") for board in t.cluster.boards) == 1


def test_a_segfault_resolves_to_function_names(t):
    boards = Supervisor(t)
    boards.create(REPLICA_SETS, replica_set("controller-segfault"))
    boards.event("controller-segfault")
    logs = "".join(board.log_file.read_text() for board in t.cluster.boards)
    frames = run([ROOT / "tools/symbolize"], stdin=re.search(r"backtrace: signal 11 .*", logs)[0]).out
    assert re.search(r"#0 .*(faults::|check_owner)", frames) and "tripod::controllers::" in frames and "tripod::cli::" in frames, frames
    wrong = run([ROOT / "tools/symbolize", "--symbols", f"{t.cluster.binary}.debug"], stdin=logs, check=False)
    assert wrong.code == 1 and "no symbol file with build id" in wrong.err, wrong
    boards.delete(REPLICA_SETS, "controller-segfault")


def test_only_crashes_delay_the_roles(t):
    boards, board = Supervisor(t), t.cluster.board(3)

    def end_three_times(number):
        for _ in range(3):
            board.send(number)
            board.wait_gone(30)
            boards.until("the board serves", board.ready)

    end_three_times(signal.SIGKILL)
    assert "roles delayed" not in board.log_file.read_text()
    end_three_times(signal.SIGSEGV)
    assert "times in a row. It serves etcd and the API" in boards.event(board.name, "RolesDelayed")["message"]
    expect_controller_works(boards, "beside-a-crash-loop")
