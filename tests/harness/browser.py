# SPDX-License-Identifier: Apache-2.0
"""One headless Chromium for many looks at pages, driven by its DevTools protocol over two pipes."""

import base64
import json
import os
import select
import shutil
import subprocess
import tempfile

from tally import PATIENCE, until

PROGRAM = shutil.which("chromium") or shutil.which("google-chrome")
DESK, PHONE = 1360, 390
UNUSED_FEATURES = ["BackForwardCache", "RenderDocument", "ProactivelySwapBrowsingInstance"]
UNUSED_FEATURES += ["SpareRendererForSitePerProcess", "WebUIOmniboxPopup", "WebUIOmniboxAimPopup"]


class Browser:
    """`complaints` has the errors of scripts and what a page's policy forbade; `urls` all that
    pages have asked for."""

    def __init__(self):
        self.complaints, self.urls = [], []
        self.received, self.number, self.session = b"", 0, None
        self.profile = tempfile.mkdtemp(prefix="dyno-browser-")
        words = [PROGRAM, "--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars"]
        words += ["--disable-background-networking", "--disable-component-update"]
        # Or each page that is opened starts new processes, which costs more than all else.
        words += ["--disable-site-isolation-trials", "--disable-extensions"]
        words += ["--disable-features=" + ",".join(UNUSED_FEATURES)]
        words += ["--no-first-run", "--user-data-dir=" + self.profile, "--remote-debugging-pipe"]
        # It reads descriptor 3, and writes 4.
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" about:blank 3<&0 4>&1 </dev/null >/dev/null', "sh"] + words,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        attached = self.call("Target.attachToTarget", targetId=target, flatten=True)
        self.session = attached["sessionId"]
        for domain in ("Runtime", "Log", "Network"):
            self.call(domain + ".enable")

    def close(self):
        self.process.stdin.close()
        try:
            self.process.wait(PATIENCE)
        finally:
            self.process.kill()
            self.process.stdout.close()
            shutil.rmtree(self.profile, ignore_errors=True)

    def receive(self):
        while b"\0" not in self.received:
            assert select.select([self.process.stdout], [], [], PATIENCE)[0], "Chromium is silent"
            part = os.read(self.process.stdout.fileno(), 1 << 20)
            assert part, "Chromium has ended"
            self.received += part
        text, self.received = self.received.split(b"\0", 1)
        return json.loads(text)

    def call(self, method, **params):
        self.number += 1
        message = {"id": self.number, "method": method, "params": params}
        if self.session:
            message["sessionId"] = self.session
        self.process.stdin.write(json.dumps(message).encode() + b"\0")
        self.process.stdin.flush()
        while (message := self.receive()).get("id") != self.number:
            self.note(message.get("method"), message.get("params"))
        assert "error" not in message, message
        return message["result"]

    def note(self, event, params):
        if event == "Network.requestWillBeSent":
            self.urls.append(params["request"]["url"])
        elif event == "Runtime.exceptionThrown":
            self.complaints.append(params["exceptionDetails"])
        elif event == "Log.entryAdded" and params["entry"]["source"] != "network":
            if params["entry"]["level"] in ("warning", "error"):
                self.complaints.append(params["entry"])

    def run(self, script):
        """The value of an expression."""
        answer = self.call("Runtime.evaluate", expression=script, returnByValue=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def set_screen(self, width=DESK, scheme="light", scale=1):
        self.call(
            "Emulation.setDeviceMetricsOverride",
            width=width,
            height=800,
            deviceScaleFactor=scale,
            mobile=False,
        )
        features = [{"name": "prefers-color-scheme", "value": scheme}]
        self.call("Emulation.setEmulatedMedia", features=features)

    def open(self, url):
        """Loads the page anew, even if only the fragment differs."""
        self.call("Page.navigate", url="about:blank")
        self.call("Page.navigate", url=url)

    def texts(self, selector):
        """What each such element shows, on one line."""
        script = "[...document.querySelectorAll(%s)].map(each => each.innerText ?? '')"
        return [" ".join(text.split()) for text in self.run(script % json.dumps(selector))]

    def await_text(self, text, selector="body"):
        def is_shown():
            return any(text in each for each in self.texts(selector))

        try:
            until(is_shown, "it shows " + text, every=0.15)
        except Exception as error:
            raise AssertionError((text, self.texts(selector), self.complaints)) from error

    def click(self, selector):
        self.run("document.querySelector(%s).click()" % json.dumps(selector))

    def tap(self, selector, across=0.5):
        """With a finger, at that share of the element's width."""
        element = "document.querySelector(%s)" % json.dumps(selector)
        self.run(element + ".scrollIntoView({block: 'center'})")
        box = self.run(element + ".getBoundingClientRect().toJSON()")
        point = {"x": box["x"] + across * box["width"], "y": box["y"] + box["height"] / 2}
        self.call("Input.dispatchTouchEvent", type="touchStart", touchPoints=[point])
        self.call("Input.dispatchTouchEvent", type="touchEnd", touchPoints=[])

    def screenshot(self, path, height=None):
        width, whole = self.run("[innerWidth, document.documentElement.scrollHeight]")
        clip = {"x": 0, "y": 0, "width": width, "height": height or whole, "scale": 1}
        picture = self.call("Page.captureScreenshot", clip=clip, captureBeyondViewport=True)
        with open(path, "wb") as file:
            file.write(base64.b64decode(picture["data"]))
