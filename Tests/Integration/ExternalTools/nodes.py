"""Real nodes on free loopback ports, for the checks that look at Mneme as other people's tools do."""
import contextlib
import json
import os
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def fetch(url, method="GET", body=None, headers=None):
    """Returns status, headers and body, whatever the status is. A body that is not bytes is sent as JSON."""
    headers = dict(headers or {})
    if body is not None and not isinstance(body, bytes):
        body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
    try:
        answer = OPENER.open(urllib.request.Request(url, body, headers, method=method), timeout=60)
    except urllib.error.HTTPError as error:
        answer = error
    with answer:
        is_endless = method == "GET" and answer.headers.get_content_type() == "text/event-stream"
        return answer.status, answer.headers, answer.read1() if is_endless else answer.read()


def until(what, look, seconds=60):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if found := look():
                return found
        time.sleep(0.05)
    raise AssertionError(f"not within {seconds} s: {what}")


class Nodes:
    def __init__(self, mneme, count):
        self.mneme, self.count, self.processes, self.urls = os.path.abspath(mneme), count, [], []

    def __enter__(self):
        self.scratch = tempfile.TemporaryDirectory(prefix="mneme-outside")
        self.path = self.scratch.name
        ports = free_ports(2 * self.count)
        peers = [f"--peer={place + 1}=127.0.0.1:{port}" for place, port in enumerate(ports[self.count:])]
        for place, port in enumerate(ports[:self.count]):
            self.start(port, "--node-id", str(place + 1), *peers)
        for url in self.urls:
            until("a write that needs the newest level", lambda: self.is_ready(url))
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()
        self.scratch.cleanup()

    @staticmethod
    def is_ready(url):
        return fetch(url + "/cluster/v1/access", "PUT", {"required": False})[0] != 503

    def start(self, port, *arguments):
        number = len(self.urls) + 1
        self.urls.append(f"http://127.0.0.1:{port}")
        self.run(
            f"{number}.log", self.mneme, "serve", "--exit-with-parent", "--no-embeddings", "--port", str(port),
            "--data-dir", f"{self.path}/{number}", *arguments)

    def run(self, log, *command):
        environment = {name: value for name, value in os.environ.items() if not name.startswith("MNEME_")}
        with open(f"{self.path}/{log}", "wb") as output:
            self.processes.append(subprocess.Popen(command, stdout=output, stderr=output, env=environment))

    def log(self, name):
        with open(f"{self.path}/{name}.log") as text:
            return text.read()

    def leader(self):
        """Its place in `urls`."""
        return until("a leader", lambda: json.loads(fetch(self.urls[0] + "/cluster/v1/status")[2])["leader_id"]) - 1
