"""Jobs and CronJobs to the letter of Kubernetes' newer conformance suites. Their pods are on a node that nobody runs: the
test is its kubelet, so that containers end when and how it says, and long ago, so that nobody waits before the next attempt."""

import time

GONE = {"gracePeriodSeconds": 0}
POD = {"restartPolicy": "Never", "containers": [{"name": "c", "image": "app:1"}]}
INDEX = "batch.kubernetes.io/job-completion-index"
FAILURES = "batch.kubernetes.io/job-index-failure-count"


def is_leaving(item):
    return "deletionTimestamp" in item["metadata"]


def index_of(pod):
    return int(pod["metadata"]["annotations"][INDEX])


def moment(ago):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - ago))


class Place:
    """A namespace, and the node of its pods."""

    def __init__(self, t):
        self.t, self.api, self.namespace = t, t.api(), t.namespace()
        self.jobs, self.pods = f"/apis/batch/v1/namespaces/{self.namespace}/jobs", f"/api/v1/namespaces/{self.namespace}/pods"
        self.api.must("POST", "/api/v1/nodes", {"metadata": {"name": self.namespace}})
        t.cleanups.callback(self.api.request, "DELETE", f"/api/v1/nodes/{self.namespace}")
        self.template = {"spec": {**POD, "nodeName": self.namespace}}

    def job(self, name="work", **spec):
        if "backoffLimitPerIndex" in spec or "successPolicy" in spec:
            spec["completionMode"] = "Indexed"
        return Work(self, self.api.must("POST", self.jobs, {"metadata": {"name": name}, "spec": {"template": self.template} | spec}))


class Work:
    def __init__(self, place, job):
        self.t, self.api, self.place = place.t, place.api, place
        self.name, self.one = job["metadata"]["name"], f"{place.jobs}/{job['metadata']['name']}"

    def pods(self):
        """Those that have not ended."""
        found = self.api.must("GET", f"{self.place.pods}?labelSelector=job-name%3D{self.name}")["items"]
        return [pod for pod in found if pod["status"]["phase"] in ("Pending", "Running")]

    def some_pods(self, count):
        return self.t.eventually(f"{count} pods run", lambda: len(found := self.pods()) == count and found)

    def status(self):
        return self.api.must("GET", self.one)["status"]

    def reaches(self, **wanted):
        """Zeros are not written down."""
        def counts():
            status = self.status()
            return {key: status.get(key, 0) for key in wanted}
        self.t.eventually(f"the job has {wanted}", lambda: counts() == wanted)

    def end(self, pod, code):
        """The container has ended an hour ago. A pod that was deleted goes, as its kubelet lets it."""
        one = f"{self.place.pods}/{pod['metadata']['name']}"
        ended = {"exitCode": code, "reason": "Error" if code else "Completed", "startedAt": moment(3600), "finishedAt": moment(3600)}
        self.api.must("PATCH", f"{one}/status", {"status": {"phase": "Failed" if code else "Succeeded", "containerStatuses": [
            {"name": "c", "image": "app:1", "imageID": "", "ready": False, "restartCount": 0, "state": {"terminated": ended}}]}})
        if is_leaving(pod):
            self.api.request("DELETE", one, GONE)

    def run_out(self, code_of, ending):
        """Ends each pod with its code (None: it goes on), those that the controller sends away with 143, until the job has that
        condition."""
        def is_over():
            for pod in self.pods():
                code = 143 if is_leaving(pod) else code_of(pod)
                if code is not None:
                    self.end(pod, code)
            return next((c for c in self.status().get("conditions", []) if c["type"] == ending and c["status"] == "True"), None)
        return self.t.eventually(f"the job is {ending}", is_over)


def test_each_index_has_its_pod(t):
    work = Place(t).job(completions=3, parallelism=3, completionMode="Indexed")
    for pod in work.some_pods(3):
        index = str(index_of(pod))
        assert pod["metadata"]["labels"][INDEX] == index and pod["spec"]["hostname"] == f"work-{index}", pod
        variable = next(each for each in pod["spec"]["containers"][0]["env"] if each["name"] == "JOB_COMPLETION_INDEX")
        assert variable["valueFrom"]["fieldRef"]["fieldPath"] == f"metadata.labels['{INDEX}']", variable
    assert work.run_out(lambda _: 0, "Complete")["reason"] == "CompletionsReached"
    assert work.status()["completedIndexes"] == "0-2", work.status()


def on_codes(action, *codes):
    return {"action": action, "onExitCodes": {"operator": "In", "values": list(codes)}}


def test_an_exit_code_fails_the_job_at_once(t):
    work = Place(t).job(completions=4, parallelism=2, podFailurePolicy={"rules": [on_codes("FailJob", 1)]})
    first, _ = work.some_pods(2)
    work.end(first, 1)
    failed = work.run_out(lambda _: 0, "Failed")
    assert failed["reason"] == "PodFailurePolicy" and "failed with exit code 1 matching FailJob rule at index 0" in failed["message"], failed
    assert work.status()["terminating"] == 0, work.status()


def test_failures_that_do_not_count(t):
    """An exit code that the policy names, and an eviction. One more would fail the job."""
    disrupted = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}
    place = Place(t)
    work = place.job(completions=2, parallelism=2, completionMode="Indexed", backoffLimit=0,
                     podFailurePolicy={"rules": [on_codes("Ignore", 42), disrupted]})
    first, second = work.some_pods(2)
    work.end(first, 42)
    name = second["metadata"]["name"]
    place.api.must("POST", f"{place.pods}/{name}/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
    work.end(place.api.must("GET", f"{place.pods}/{name}"), 137)

    def replaced():
        found = work.pods()
        return len(found) == 2 and not {first["metadata"]["uid"], second["metadata"]["uid"]} & {p["metadata"]["uid"] for p in found}
    t.eventually("both are replaced", replaced)
    work.run_out(lambda _: 0, "Complete")
    assert work.status().get("failed", 0) == 0 and work.status()["succeeded"] == 2, work.status()


def test_some_successes_are_enough(t):
    place = Place(t)
    for name, completions, rule, completed in (("all", 2, {"succeededCount": 2}, "0,1"), ("count", 5, {"succeededCount": 1}, "0"),
                                               ("indexes", 5, {"succeededIndexes": "0"}, "0")):
        work = place.job(name, completions=completions, parallelism=2, successPolicy={"rules": [rule]})
        for pod in work.some_pods(2):
            if str(index_of(pod)) in completed:
                work.end(pod, 0)
        assert work.run_out(lambda _: None, "Complete")["reason"] == "SuccessPolicy"
        status = work.status()
        criteria = next(each for each in status["conditions"] if each["type"] == "SuccessCriteriaMet")
        assert criteria["reason"] == "SuccessPolicy" and status["completedIndexes"] == completed, status
        assert (status.get("active", 0), status["ready"], status["terminating"]) == (0, 0, 0), status


def test_an_index_fails_for_itself(t):
    """Odd ones fail: after a second attempt; at once, as the policy says; and the first that fails ends it all."""
    place = Place(t)
    again = {"completedIndexes": "0,2", "failedIndexes": "1,3", "succeeded": 2, "failed": 4}
    policy = {"rules": [on_codes("FailIndex", 1)]}
    for name, spec, reason, wanted in (
            ("again", {"completions": 4, "backoffLimitPerIndex": 1}, "FailedIndexes", again),
            ("at-once", {"completions": 4, "backoffLimitPerIndex": 1, "podFailurePolicy": policy}, "FailedIndexes", again | {"failed": 2}),
            ("first", {"completions": 4, "parallelism": 1, "backoffLimitPerIndex": 0, "maxFailedIndexes": 0}, "MaxFailedIndexesExceeded",
             {"completedIndexes": "0", "failedIndexes": "1", "succeeded": 1, "failed": 1})):
        work = place.job(name, **{"parallelism": 2, **spec})
        attempts = set()

        def code_of(pod, attempts=attempts):
            attempts.add((index_of(pod), pod["metadata"]["annotations"][FAILURES]))
            return index_of(pod) % 2
        assert work.run_out(code_of, "Failed")["reason"] == reason
        status = work.status()
        assert {key: status.get(key) for key in wanted} == wanted, status
        assert name != "again" or attempts == {(0, "0"), (1, "0"), (1, "1"), (2, "0"), (3, "0"), (3, "1")}, attempts


def test_a_job_is_held_and_goes_on(t):
    """Until it begins, its pods may be sent elsewhere."""
    place = Place(t)
    work = place.job(completions=2, parallelism=2, suspend=True)

    def held():
        return [(each["status"], each["reason"]) for each in work.status().get("conditions", []) if each["type"] == "Suspended"]
    t.eventually("the job is held", lambda: held() == [("True", "JobSuspended")])
    assert not work.pods()
    place.api.must("PATCH", work.one, {"spec": {"template": {"spec": {"nodeSelector": {"disk": "fast"}}}}})
    place.api.must("PATCH", work.one, {"spec": {"suspend": False}})
    assert [pod["spec"]["nodeSelector"] for pod in work.some_pods(2)] == [{"disk": "fast"}] * 2
    t.eventually("the job goes on", lambda: held() == [("False", "JobResumed")])
    place.api.refused(422, "field is immutable", "PATCH", work.one, {"spec": {"template": {"spec": {"nodeSelector": {"disk": "slow"}}}}})

    place.api.must("PATCH", work.one, {"spec": {"suspend": True}})
    for pod in t.eventually("both pods leave", lambda: len(left := [p for p in work.pods() if is_leaving(p)]) == 2 and left):
        work.end(pod, 143)
    t.eventually("the job is held again", lambda: held() == [("True", "JobSuspended")] and not work.pods())
    place.api.must("PATCH", work.one, {"spec": {"suspend": False}})
    work.some_pods(2)
    work.run_out(lambda _: 0, "Complete")
    assert work.status().get("failed", 0) == 0 and work.status()["succeeded"] == 2, work.status()


def test_who_still_ends_is_not_replaced(t):
    """By podReplacementPolicy; usually a pod counts as failed as soon as it is deleted."""
    place = Place(t)
    for policy, failed in (("Failed", 0), ("TerminatingOrFailed", 1)):
        work = place.job(policy.lower(), completions=1, parallelism=1, podReplacementPolicy=policy)
        pod, = work.some_pods(1)
        one = f"{place.pods}/{pod['metadata']['name']}"
        place.api.must("PATCH", f"{one}/status", {"status": {"phase": "Running"}})
        place.api.must("DELETE", one, {"gracePeriodSeconds": 30})
        work.reaches(active=0, failed=failed, terminating=1)
        assert len(work.pods()) == 1, work.pods()
        work.end(place.api.must("GET", one), 143)
        work.reaches(active=1, failed=1, terminating=0)
        work.run_out(lambda _: 0, "Complete")


# CronJobs


def at(minutes_ago):
    """A schedule: each day at the minute that was so long ago."""
    return time.strftime("%-M %-H * * *", time.gmtime(time.time() - 60 * minutes_ago))


class Clock:
    """A CronJob that is late from the beginning, as after a time without servers: no test waits for the next minute."""

    def __init__(self, place, name, **spec):
        self.t, self.api, self.place, self.name = place.t, place.api, place, name
        all_of_them = f"/apis/batch/v1/namespaces/{place.namespace}/cronjobs"
        self.one = f"{all_of_them}/{name}"
        self.api.must("POST", all_of_them, {"metadata": {"name": name}, "spec": {
            "schedule": at(3), "timeZone": "Etc/UTC", "suspend": True, "jobTemplate": {"spec": {"template": place.template}}, **spec}})
        self.api.must("PATCH", f"{self.one}/status", {"status": {"lastScheduleTime": moment(600)}})

    def change(self, **spec):
        self.api.must("PATCH", self.one, {"spec": spec})

    def jobs(self):
        return {job["metadata"]["name"]: Work(self.place, job) for job in self.api.must("GET", self.place.jobs)["items"]
                if job["metadata"]["name"].startswith(f"{self.name}-") and not is_leaving(job)}

    def some_jobs(self, count, *, without=()):
        return self.t.eventually(f"{self.name} has {count} jobs", lambda: len(
            found := self.jobs()) == count and not set(without) & set(found) and found)

    def active(self):
        return {job["name"] for job in self.api.must("GET", self.one)["status"].get("active", [])}


def test_jobs_whose_time_comes_while_another_one_runs(t):
    place = Place(t)
    clocks = {policy: Clock(place, policy.lower(), concurrencyPolicy=policy) for policy in ("Allow", "Forbid", "Replace")}
    first = {}
    for policy, clock in clocks.items():
        clock.change(suspend=False)
        first[policy] = clock.some_jobs(1)
        next(iter(first[policy].values())).some_pods(1)
        clock.change(schedule=at(2))
    both = clocks["Allow"].some_jobs(2)
    t.eventually("both are active", lambda: clocks["Allow"].active() == set(both))
    later = clocks["Replace"].some_jobs(1, without=first["Replace"])
    t.eventually("only the later one is active", lambda: clocks["Replace"].active() == set(later))

    def reasons():
        events = place.api.must("GET", f"/api/v1/namespaces/{place.namespace}/events")["items"]
        return {event["reason"] for event in events if event["involvedObject"]["name"] == "forbid"}
    t.eventually("it is said why there is no second job", lambda: "JobAlreadyActive" in reasons())
    assert set(clocks["Forbid"].jobs()) == set(first["Forbid"])
    next(iter(first["Forbid"].values())).run_out(lambda _: 0, "Complete")
    clocks["Forbid"].some_jobs(2)


def test_a_clock_that_is_held_starts_nothing(t):
    place = Place(t)
    held, runs = Clock(place, "held"), Clock(place, "runs")
    runs.change(suspend=False)
    runs.some_jobs(1)
    assert not held.jobs()
    held.change(suspend=False)
    held.some_jobs(1)
