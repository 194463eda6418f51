"""Debian's headless Chromium, driven by WebDriver."""

import base64
import contextlib
import json
import shutil
import urllib.request

from harness import Background, Skip

PORT = 9515  # tests that use it have a network namespace of their own


def send(path, body=None, method=None):
    request = urllib.request.Request(f"http://127.0.0.1:{PORT}/{path}", body and json.dumps(body).encode(), method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=180) as answer:
        return json.load(answer)["value"]


class Page:
    def __init__(self, session):
        self.session = session

    def evaluate(self, expression):
        return send(f"{self.session}/execute/sync", {"script": f"return {expression}", "args": []})

    def text(self, element_id):
        return self.evaluate(f"document.getElementById('{element_id}').textContent")

    def screenshot(self, path):
        path.write_bytes(base64.b64decode(send(f"{self.session}/screenshot")))


@contextlib.contextmanager
def open_page(url):
    if not shutil.which("chromedriver"):
        raise Skip("needs Debian's chromium-driver")
    with Background(["chromedriver", f"--port={PORT}"]) as driver:
        driver.wait_for_line("its start", lambda line: "started successfully" in line, 60)
        options = {"args": ["--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--window-size=1280,1230"]}
        session = "session/" + send("session", {"capabilities": {"alwaysMatch": {"goog:chromeOptions": options}}})["sessionId"]
        try:
            send(f"{session}/url", {"url": url})
            yield Page(session)
        finally:
            send(session, method="DELETE")
