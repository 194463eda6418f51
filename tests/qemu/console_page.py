"""An owner at the web console in Chromium, who uses only the keyboard. TRIPOD_SCREENSHOTS names a folder that keeps the pictures."""

import contextlib
import os
import urllib.error
from pathlib import Path

from browser import ENTER
from harness import wait_for


class Owner:
    def __init__(self, page, folder, timeout):
        self.page, self.folder, self.timeout = page, folder, timeout

    def until(self, what, condition, timeout=None):
        try:
            return wait_for(what, condition, timeout or self.timeout, 1)
        except Exception:
            print(self.text()[:3000])
            raise

    def text(self, selector="body"):
        return self.page.evaluate(f"document.querySelector('{selector}')?.innerText ?? ''")

    def read(self, text, selector="body"):
        self.until(f"the page says {text}", lambda: text in self.text(selector))

    def type(self, xpath, keys):
        def typed():
            found = self.page.find("//dialog" * bool(self.text("dialog")) + xpath)
            return found and not self.page.type(found[0], keys)
        self.until(f"the page has {xpath}", typed)

    def press(self, text):
        self.type(f'//*[self::button or self::a or self::summary][normalize-space()="{text}"]', ENTER)

    def fill(self, label, text):
        self.type(f'//label[text()="{label}"]/*[self::input or self::textarea or self::select]', text)

    def accept_warning(self):
        self.type('//*[@id="details-button"]', ENTER)
        self.type('//*[@id="proceed-link"]', ENTER)

    def choose_password(self, password):
        self.fill("New password", password)
        self.fill("The same again", password + ENTER)

    def log_in(self, url, password):
        def warns():
            with contextlib.suppress(urllib.error.HTTPError):
                self.page.open(url)
            return "ERR_CERT_AUTHORITY_INVALID" in self.text()
        self.until(f"{url} answers", warns)
        self.accept_warning()
        self.fill("The administrator's password", password + ENTER)

    def wait_job(self, title, state="succeeded", timeout=None):
        """Returns all that the page says of it."""
        def has_stopped():
            summary = self.text(".job strong")
            return summary.startswith(title) and not summary.endswith("running") and summary
        assert self.until(f"{title} asks or ends", has_stopped, timeout).endswith(state), self.text(".job")
        assert not (errors := self.page.script_errors()), errors
        return self.text(".job")

    def agree(self, title):
        question = self.wait_job(title, "needs your answer")
        self.press("Yes, go on")
        self.until("the answer is taken", lambda: "needs your answer" not in self.text(".job strong"))
        return question

    def download(self, button, pattern):
        for old in self.folder.glob(pattern):
            old.unlink()
        self.press(button)
        return self.until(f"{pattern} is saved", lambda: next((file for file in self.folder.glob(pattern) if file.stat().st_size), None))

    def look(self, name):
        for kind, size in (("phone", (390, 1500)), ("desktop", (1280, 900))):
            self.page.resize(*size)
            assert self.page.evaluate("scrollTo(0, 0), document.documentElement.scrollWidth") <= size[0], (name, kind)
            self.page.screenshot(Path(os.environ.get("TRIPOD_SCREENSHOTS", self.folder)) / f"{name}-{kind}.png")
