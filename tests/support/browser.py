"""A headless browser, driven as W3C's WebDriver protocol says: by JSON over HTTP.

It is Chromium, or Firefox with RQLITE_BROWSER=firefox.
"""

import base64
import json
import os
import shutil
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

from node import HOST, eventually, free_ports

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"  # the name that the protocol gives a reference
KEYS = {"Control": "\ue009", "Shift": "\ue008", "Enter": "\ue007", "Escape": "\ue00c", "Tab": "\ue004",
        "ArrowRight": "\ue014", "ArrowDown": "\ue015", "Delete": "\ue017", "Backspace": "\ue003",
        "End": "\ue010"}

# The visible button or the like that a user would click to have `text`. What it counts may follow.
CLICKABLE = """
const all = [...document.querySelectorAll("button, a, summary, label, option")]
  .filter((each) => (each.closest("select") ?? each).checkVisibility() && !each.disabled);
const words = (each) => (each.innerText || each.textContent).replace(/\\s+/g, " ").trim();
return all.find((each) => words(each) === arguments[0])
  ?? all.find((each) => words(each).startsWith(arguments[0] + " ")) ?? null;
"""


class StaleElement(AssertionError):
    """The page has replaced the element since it was found, so the browser did nothing."""


class Browser:
    """What the protocol has for all browsers. `home` is an empty directory, in which downloads arrive, too.

    A subclass names its `PROGRAMS` and adds what the protocol lacks: errors(), resize(), prefer() and
    send_headers().
    """

    def __init__(self, home):
        self.downloads = Path(home) / "downloads"
        [port] = free_ports(1)
        self._url = f"http://{HOST}:{port}"
        with open(Path(home) / "driver.log", "wb") as log:
            self._driver = subprocess.Popen([*self._driver_command(home), f"--port={port}"],
                                            stdout=log, stderr=log)
        try:
            eventually(self._is_up)
            session = self._call("POST", "/session", capabilities={"alwaysMatch": self._capabilities(home)})
        except Exception:
            self._driver.kill()
            raise
        self._url += f"/session/{session['sessionId']}"

    def stop(self):
        try:
            self._call("DELETE", "")  # which ends the browser
        finally:
            self._driver.terminate()
            self._driver.wait(30)

    def _is_up(self):
        try:
            return self._call("GET", "/status")["ready"]
        except OSError:
            return False

    def _call(self, method, path, **body):
        data = json.dumps(body).encode() if method == "POST" else None
        request = urllib.request.Request(self._url + path, data, {"Content-Type": "application/json"},
                                         method=method)
        try:
            with urllib.request.urlopen(request, timeout=60) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            failure = json.load(error)["value"]
            kind = StaleElement if failure["error"] == "stale element reference" else AssertionError
            raise kind(failure["message"]) from None

    # As a user.

    def open(self, url):
        self._call("POST", "/url", url=url)

    def new_tab(self):
        """Opens and shows one, and returns its handle."""
        handle = self._call("POST", "/window/new", type="tab")["handle"]
        self.show_tab(handle)
        return handle

    def show_tab(self, handle):
        self._call("POST", "/window", handle=handle)

    def reload(self):
        self._call("POST", "/refresh")

    def click(self, text):
        """Clicks what has this text as soon as it is there."""
        def has_clicked():
            found = self.run(CLICKABLE, text)
            if found is None:
                return False
            try:
                self._call("POST", f"/element/{found[ELEMENT]}/click")
            except StaleElement:
                return False
            return True

        eventually(has_clicked, every=0.02)

    def double_click(self, selector):
        move = {"type": "pointerMove", "origin": self.find(selector), "x": 0, "y": 0}
        clicks = [{"type": kind, "button": 0} for kind in ("pointerDown", "pointerUp")] * 2
        self._call("POST", "/actions", actions=[{"type": "pointer", "id": "mouse",
                                                 "actions": [move, *clicks]}])

    def type(self, selector, text):
        """Appends the text to a field, or chooses a file for one."""
        self._call("POST", f"/element/{self.find(selector)[ELEMENT]}/value", text=text)

    def press(self, *keys):
        """Presses the keys together, in the element that has the focus."""
        codes = [KEYS.get(key, key) for key in keys]
        actions = [{"type": "keyDown", "value": code} for code in codes]
        actions += [{"type": "keyUp", "value": code} for code in reversed(codes)]
        self._call("POST", "/actions", actions=[{"type": "key", "id": "keys", "actions": actions}])

    def write(self, text):
        """Types into the element that has the focus, in place of what is selected there."""
        actions = [{"type": kind, "value": key} for key in text for kind in ("keyDown", "keyUp")]
        self._call("POST", "/actions", actions=[{"type": "key", "id": "keys", "actions": actions}])

    def text(self, selector="body"):
        """What can be read in the first such element."""
        # A script also returns null if the browser asks for a login meanwhile.
        return self.run("return document.querySelector(arguments[0])?.innerText", selector) or ""

    def texts(self, selector):
        return self.run("return [...document.querySelectorAll(arguments[0])].map((e) => e.innerText)",
                        selector)

    def wait_for(self, text, selector="body"):
        eventually(lambda: text in self.text(selector), every=0.02)

    # As a tester.

    def find(self, selector):
        return self._call("POST", "/element", using="css selector", value=selector)

    def run(self, script, *arguments):
        """What the body of a function in JavaScript returns."""
        return self._call("POST", "/execute/sync", script=script, args=arguments)

    def downloaded(self, name):
        """The content of a file that the page has saved. It is then deleted, so that the name is free."""
        path = self.downloads / name
        # The browser creates an empty file first.
        eventually(lambda: path.exists() and path.stat().st_size > 0)
        content = path.read_bytes()
        path.unlink()
        return content

    def screenshot(self, path):
        Path(path).write_bytes(base64.b64decode(self._call("GET", "/screenshot")))


class Chromium(Browser):
    PROGRAMS = ("chromium", "chromedriver")

    # With them, it asks no server that is not the test's.
    FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
             "--disable-background-networking", "--disable-component-update", "--disable-sync",
             "--window-size=1280,900")

    def __init__(self, home, keeps_passwords=False):
        self._keeps_passwords = keeps_passwords
        super().__init__(home)
        self._devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(self.downloads))

    def _driver_command(self, home):
        return ["chromedriver"]

    def _capabilities(self, home):
        flags = [*self.FLAGS, f"--user-data-dir={home}/profile"]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")  # Chromium's sandbox refuses to run as root
        # For a refused request it would open a window that asks for a login, which nobody can close here.
        options = {"binary": shutil.which("chromium"), "args": flags,
                   "localState": {"auth.basic_over_http_enabled": self._keeps_passwords}}
        # The tests' certificates are from an authority of their own.
        return {"browserName": "chrome", "goog:chromeOptions": options, "acceptInsecureCerts": True,
                "goog:loggingPrefs": {"browser": "ALL"}}

    def _devtools(self, command, **parameters):
        return self._call("POST", "/goog/cdp/execute", cmd=command, params=parameters)

    def errors(self):
        """What the browser found wrong since the last call, such as a script that it refused."""
        return [entry["message"] for entry in self._call("POST", "/se/log", type="browser")
                if entry["level"] == "SEVERE"]

    def resize(self, width, height, scale=1):
        self._devtools("Emulation.setDeviceMetricsOverride", width=width, height=height,
                       deviceScaleFactor=scale, mobile=width < 600)

    def prefer(self, scheme):
        """Light or dark, as the system's setting."""
        self._devtools("Emulation.setEmulatedMedia",
                       features=[{"name": "prefers-color-scheme", "value": scheme}])

    def send_headers(self, headers):
        """Adds them to all requests, until the next call."""
        self._devtools("Network.enable")
        self._devtools("Network.setExtraHTTPHeaders", headers=headers)


class Firefox(Browser):
    PROGRAMS = ("firefox", "geckodriver")

    # With them, it asks no server that is not the test's.
    OFFLINE = {"network.dns.disabled": True, "network.trr.mode": 5,
               "network.captive-portal-service.enabled": False, "network.connectivity-service.enabled": False,
               "app.update.disabledForTesting": True, "extensions.update.enabled": False,
               "media.gmp-manager.updateEnabled": False, "app.normandy.enabled": False,
               "datareporting.healthreport.uploadEnabled": False,
               "datareporting.policy.dataSubmissionEnabled": False, "dom.push.connection.enabled": False}

    def _driver_command(self, home):
        [port] = free_ports(1)
        return ["geckodriver", "--allow-system-access", f"--profile-root={home}", f"--websocket-port={port}"]

    def _capabilities(self, home):
        preferences = {**self.OFFLINE, "browser.download.folderList": 2,
                       "browser.download.dir": str(self.downloads),
                       "browser.download.alwaysOpenPanel": False}
        options = {"args": ["--headless", "--width=1400", "--height=1100"], "prefs": preferences}
        # It cancels the window that asks for a login after a refused request.
        return {"browserName": "firefox", "moz:firefoxOptions": options, "unhandledPromptBehavior": "dismiss"}

    def _run_in_window(self, script, *arguments):
        """Like run(), but in Firefox's own window around the page."""
        self._call("POST", "/moz/context", context="chrome")
        try:
            return self.run(script, *arguments)
        finally:
            self._call("POST", "/moz/context", context="content")

    def errors(self):
        return self._run_in_window("""
            const all = Services.console.getMessageArray();
            Services.console.reset();
            return all.filter((each) => each instanceof Ci.nsIScriptError && each.logLevel === each.error &&
                                        each.sourceName.startsWith("http")).map((each) => each.message);""")

    def resize(self, width, height, scale=1):
        # The window itself cannot be as narrow as a phone.
        self._run_in_window("""
            const [width, height, scale] = arguments;
            Object.assign(gBrowser.selectedBrowser.style, {width: `${width}px`, height: `${height}px`});
            gBrowser.selectedBrowser.browsingContext.overrideDPPX = scale;""", width, height, scale)
        eventually(lambda: self.run("return [innerWidth, innerHeight]") == [width, height])

    def prefer(self, scheme):
        self._run_in_window("gBrowser.selectedBrowser.browsingContext.prefersColorSchemeOverride"
                            " = arguments[0]", scheme)
        eventually(lambda: self.run(f"return matchMedia('(prefers-color-scheme: {scheme})').matches"))

    def send_headers(self, headers):
        self._run_in_window("""
            const topic = "http-on-modify-request";
            if (window.addHeaders) Services.obs.removeObserver(window.addHeaders, topic);
            window.addHeaders = (request) => {
              for (const [name, value] of Object.entries(arguments[0])) {
                request.QueryInterface(Ci.nsIHttpChannel).setRequestHeader(name, value, false);
              }
            };
            Services.obs.addObserver(window.addHeaders, topic);""", headers)


CHOSEN_BROWSER = {"chromium": Chromium, "firefox": Firefox}[os.environ.get("RQLITE_BROWSER", "chromium")]
