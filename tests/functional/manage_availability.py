"""What `tripod status` says while etcd is full or has lost its quorum, and whether its advice works."""

import base64
import json
import math
import os
import re

from managed_lab import Place

import drills

PLACE, CLUSTER, SECONDS_MAX = Place(), False, 480


def create_secret(lab, name, size):
    body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": {"blob": base64.b64encode(os.urandom(size)).decode()}}
    return lab.kubectl("--request-timeout=3s", "create", "--raw=/api/v1/namespaces/default/secrets", "-f-", stdin=json.dumps(body), check=False)


def wait_problem(lab, words):
    return lab.until(f"status says {words}", lambda: next((each for each in lab.status()["problems"] if words in each["message"]), None))


def test_the_amount_that_status_names_is_enough_to_delete(t):
    lab = t.cluster
    drills.adopt(lab, "--no-pods")
    lab.tripod("config", "set", "etcd.quota-backend-bytes=4000000")
    blobs = [f"blob-{number}" for number in range(8) if create_secret(lab, f"blob-{number}", 500_000).code == 0]
    fix = wait_problem(lab, "NOSPACE at")["fix"]
    amount, unit = re.search(r"delete at least ([\d.]+) ([kM])B", fix).groups()
    count = math.ceil(float(amount) * {"k": 1e3, "M": 1e6}[unit] / 500_000)
    assert 0 < count < len(blobs), fix
    lab.kubectl("delete", "secret", *blobs[:count])
    lab.wait_healthy()
    lab.write_data()


def test_the_quota_that_status_names_lets_writes_resume(t):
    lab = t.cluster
    assert any(create_secret(lab, f"more-{number}", 500_000).code != 0 for number in range(10))
    lab.tripod(*wait_problem(lab, "NOSPACE at")["fix"].split("or: tripod ")[1].split())
    problems = [each["message"] for each in lab.status()["problems"] if "NOSPACE" in each["message"]]
    assert all("has room again" in each for each in problems), problems
    lab.wait_healthy()
    lab.write_data()


def test_status_says_no_quorum_right_after_the_followers_have_died(t):
    lab = t.cluster
    leader = int(lab.status()["leader"].removeprefix("board-"))
    lab.cut_power(*{1, 2, 3} - {leader})
    problems = lab.tripod("status", "-o", "json", "--boards", lab.address(leader), check=False).json()["problems"]
    assert any("no quorum" in each["message"] for each in problems), problems
