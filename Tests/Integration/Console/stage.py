"""Real nodes in scratch directories, and a real browser to look at them."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import sys
import urllib.error
import urllib.request

from playwright.sync_api import sync_playwright

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import processes
from processes import ROOT, free_port, until

CACHE = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
PATIENCE_SECONDS = 60


class Program:
    """A run of `mneme` with a home of its own. It finds the embedding model where the user's nodes do."""

    def __init__(self, *arguments, home=None):
        self.sandbox = processes.Sandbox()
        self.home = home or str(self.sandbox.home)
        self.sandbox.environment = {"PATH": os.environ["PATH"], "HOME": self.home, "XDG_CACHE_HOME": CACHE}
        if "MNEME_MODEL_DIR" in os.environ:
            self.sandbox.environment["MNEME_MODEL_DIR"] = os.environ["MNEME_MODEL_DIR"]
        started = self.start(*arguments)
        self.process, self.output = started.child, started.path

    def start(self, *arguments):
        return processes.Process(self.sandbox, self.sandbox.mneme, *arguments, cwd=str(self.sandbox.home))

    def printed(self, pattern):
        """Waits for the output to match, and returns the first group."""
        def find():
            has_ended = self.process.poll() is not None
            found = re.search(pattern, self.output.read_text())
            assert found or not has_ended, self.output.read_text()
            return found
        return until(pattern, find)[1]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.sandbox.close()


class Node(Program):
    key = None

    def start(self, *flags):
        return processes.Node(self.sandbox, *flags, port=free_port(), models=CACHE)

    @property
    def url(self):
        return self.printed(r"ready: (http://\S+) ")

    def call(self, method, path, body=None, agent=None):
        """Returns the JSON of the answer, and fails on a refusal. A path without a leading slash is under /api/v1."""
        headers = {"Content-Type": "application/json", "X-Agent-Id": agent, "X-API-Key": self.key}
        request = urllib.request.Request(
            self.url + (path if path.startswith("/") else "/api/v1/" + path), method=method,
            data=body if body is None or isinstance(body, bytes) else json.dumps(body).encode(),
            headers={name: value for name, value in headers.items() if value})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=300) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{method} {path}: {error.code} {error.read().decode()}") from None

    def store(self, title, content="Some text.", agent="ada", **fields):
        return self.call("POST", "memories", {"title": title, "content": content, **fields}, agent).get("id")

    def remember(self, content, agent="ada", **fields):
        return self.call("POST", "/api/v2/remember", {"content": content, **fields}, agent).get("id")

    def correct(self, memory_id, content, agent="ada"):
        return self.call("POST", f"/api/v2/memories/{memory_id}/correct", {"content": content}, agent).get("id")

    def status(self):
        return self.call("GET", "/cluster/v1/status")


@contextlib.contextmanager
def cluster():
    """Three nodes that agree on a leader."""
    peers = [f"--peer={number}=127.0.0.1:{free_port()}" for number in (1, 2, 3)]
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Node(f"--node-id={number}", "--no-embeddings", *peers)) for number in (1, 2, 3)]
        until("a leader", lambda: all(node.status()["leader_id"] for node in nodes))
        yield nodes


@contextlib.contextmanager
def chromium():
    path = shutil.which("chromium")
    assert path, "chromium is not on the PATH; on Debian: apt-get install chromium"
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=path)


def new_page(browser, **options):
    """With CONSOLE_FROM_SOURCE set, the page's files come from the source tree, so that an edit needs no build."""
    context = browser.new_context(**{"viewport": {"width": 1280, "height": 800}, "locale": "en-GB", **options})
    context.set_default_timeout(PATIENCE_SECONDS * 1000)
    if os.environ.get("CONSOLE_FROM_SOURCE"):
        context.route("**/console/**", lambda route: route.fulfill(
            path=ROOT / "Sources/Server/Console/CConsolePage/page" / (route.request.url.split("/console/")[1] or "index.html")))
    return context.new_page()
