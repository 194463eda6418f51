"""Calls the web console as its page does."""

import contextlib
import datetime
import http.client
import json
import ssl

PORT, PASSWORD = 6446, "correct hörse battery"


class Console:
    def __init__(self, lab, address, token="", authority=None):
        self.lab, self.address, self.token = lab, address, token
        self.tls = ssl.create_default_context(cadata=authority) if authority else ssl._create_unverified_context()

    def at(self, number):
        return Console(self.lab, self.lab.address(number), self.token)

    def request(self, method, path, body=None, **headers):
        """(status, JSON or bytes). A header that is None is left out."""
        headers = {"Origin": f"https://{self.address}:{PORT}", "Authorization": f"Bearer {self.token}"} | headers
        with contextlib.closing(http.client.HTTPSConnection(self.address, PORT, timeout=self.lab.timeout, context=self.tls)) as connection:
            connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                               {name: value for name, value in headers.items() if value is not None})
            answer = connection.getresponse()
            self.headers = answer.headers
            return answer.status, json.load(answer) if answer.headers["content-type"] == "application/json" else answer.read()

    def must(self, method, path, body=None):
        status, answer = self.request(method, f"/api/{path}", body)
        assert status == 200, (path, status, answer)
        return answer

    def get(self, path):
        return self.must("GET", path)

    def post(self, path, **body):
        return self.must("POST", path, body)

    def refused(self, status, message, path, **body):
        code, answer = self.request("POST", f"/api/{path}", body)
        assert code == status and message in answer["message"], (code, answer)

    def is_closed(self):
        with contextlib.suppress(ConnectionRefusedError):
            self.request("GET", "/")
            return False
        return True

    def claim(self, password=PASSWORD):
        self.token = self.post("claim", password=password, time=datetime.datetime.now(datetime.UTC).isoformat())["token"]
        return self

    def log_in(self, password=PASSWORD):
        self.token = self.post("login", password=password)["token"]
        return self

    def begin(self, command, *arguments, flags=None, files=None):
        uploaded = {name: self.must("PUT", "upload", content)["id"] for name, content in (files or {}).items()}
        return self.post("job", command=command, arguments=arguments, flags=flags or {}, files=uploaded)

    def wait(self, answered="", query=""):
        """Until the job asks something new, or has ended."""
        def changed():
            job = self.get(f"job{query}")
            return (job["question"] not in ("", answered) or not job["running"]) and job
        return self.lab.until("the job asks or ends", changed)

    def finish(self, outcome="succeeded", yes=True, query=""):
        job = self.wait(query=query)
        while job["running"]:
            self.post(f"job/answer{query}", question=job["question"], yes=yes)
            job = self.wait(job["question"], query)
        assert job["outcome"] == outcome, job
        return job

    def run(self, *words, **how):
        self.begin(*words, **how)
        return self.finish()
