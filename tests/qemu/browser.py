"""Debian's headless Chromium, driven by WebDriver."""

import base64
import contextlib
import json
import os
import shutil
import urllib.request

from harness import Background, Skip

PORT = 9515  # tests that use it have a network namespace of their own
ENTER = "\ue007"


def send(path, body=None, method=None):
    request = urllib.request.Request(f"http://127.0.0.1:{PORT}/{path}", None if body is None else json.dumps(body).encode(), method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=180) as answer:
        return json.load(answer)["value"]


class Page:
    def __init__(self, session):
        self.session = session

    def evaluate(self, expression):
        return send(f"{self.session}/execute/sync", {"script": f"return {expression}", "args": []})

    def text(self, element_id):
        return self.evaluate(f"document.getElementById('{element_id}').textContent")

    def open(self, url):
        send(f"{self.session}/url", {"url": url})

    def find(self, xpath):
        """Those that are shown."""
        found = send(f"{self.session}/elements", {"using": "xpath", "value": xpath})
        return [path for each in found if send((path := f"{self.session}/element/{next(iter(each.values()))}") + "/displayed")]

    def type(self, element, text):
        send(f"{element}/value", {"text": text})

    def resize(self, width, height):
        send(f"{self.session}/goog/cdp/execute", {"cmd": "Emulation.setDeviceMetricsOverride", "params": {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}})

    def script_errors(self):
        """Since the last call, with violations of the content security policy."""
        return [each["message"] for each in send(f"{self.session}/se/log", {"type": "browser"})
                if each["level"] == "SEVERE" and each["source"] != "network"]

    def screenshot(self, path):
        path.write_bytes(base64.b64decode(send(f"{self.session}/screenshot")))


@contextlib.contextmanager
def open_page(url, downloads=None, hosts=None):
    if not shutil.which("chromedriver"):
        raise Skip("needs Debian's chromium-driver")
    with Background(["chromedriver", f"--port={PORT}"]) as driver:
        driver.wait_for_line("its start", lambda line: "started successfully" in line, 60)
        options = {"args": ["--headless", *(["--no-sandbox"] if os.geteuid() == 0 else []), "--disable-gpu", "--no-proxy-server",
                            "--disable-background-networking", "--disable-component-update", "--window-size=1280,1230",
                            *(f"--host-resolver-rules=MAP {name} {address}" for name, address in (hosts or {}).items())],
                   "prefs": {"download.default_directory": str(downloads)} if downloads else {}}
        session = "session/" + send("session", {"capabilities": {"alwaysMatch": {"goog:chromeOptions": options}}})["sessionId"]
        try:
            send(f"{session}/url", {"url": url})
            yield Page(session)
        finally:
            send(session, method="DELETE")
