"""Real nodes for the tests, and a proxy that breaks their responses."""

import http.client
import http.server
import json
import os
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import httpx

ROOT = Path(__file__).parents[3]
MNEME = os.path.abspath(os.environ.get("MNEME_EXECUTABLE", ROOT / ".build/debug/mneme"))


def mneme(*arguments: object) -> str:
    """Runs a command, and returns its output."""
    return subprocess.run([MNEME, *map(str, arguments)], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.02)


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


class Node:
    """A process of `mneme serve`. After `kill`, `start` restarts it with the same data and port."""

    def __init__(self, directory: Path, port: int, *flags: object) -> None:
        self.directory, self.port, self.flags = directory, port, flags
        self.url = f"http://127.0.0.1:{port}"
        self.start()

    def start(self) -> None:
        """Returns once the node listens. It may not have a leader yet, which clients wait for by themselves."""
        self.directory.mkdir(exist_ok=True)
        flags = ["--data-dir", self.directory / "data", "--port", self.port, "--exit-with-parent", *self.flags]
        with (self.directory / "node.log").open("a") as log:
            self.process = subprocess.Popen([MNEME, "serve", *map(str, flags)], stdout=log, stderr=log)
        wait_until(self._listens)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def _listens(self) -> bool:
        assert self.process.poll() is None, (self.directory / "node.log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0


class Cluster:
    """Three nodes."""

    def __init__(self, directory: Path) -> None:
        ports = free_ports(6)
        peers = [f"--peer={index + 1}=127.0.0.1:{ports[index + 3]}" for index in range(3)]
        self.nodes = [Node(directory / f"node-{n + 1}", ports[n], f"--node-id={n + 1}", *peers) for n in range(3)]
        self.urls = [node.url for node in self.nodes]

    def leader(self) -> Node:
        """Waits until a running node leads, and returns it."""
        leaders: list[Node] = []

        def find() -> list[Node]:
            leaders.extend(node for node in self.nodes if node.process.poll() is None and _leads(node))
            return leaders

        wait_until(find)
        return leaders[0]


def _leads(node: Node) -> bool:
    status = httpx.get(node.url + "/cluster/v1/status", trust_env=False, verify=False, timeout=60).json()
    return bool(status.get("role") == "leader")


class Proxy(http.server.ThreadingHTTPServer):
    """Forwards every request to one node, whichever host it names, and records it.

    Each request first takes an entry from `faults`, if there is one: "drop" forwards it and closes the connection
    without a response, and a number is a status to respond with instead of forwarding it. "warn" adds a `warning`.
    `etag` is the format in which it passes on the text between the quotes of an ETag.
    """

    def __init__(self, node: Node) -> None:
        super().__init__(("127.0.0.1", 0), _Forwarder)
        self.node, self.url = node, f"http://127.0.0.1:{self.server_port}"
        self.faults: list[str | int] = []
        self.etag = '"{}"'
        self.requests: list[tuple[str, Any]] = []
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()


class _Forwarder(http.server.BaseHTTPRequestHandler):
    server: Proxy

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((self.path, self.headers))
        fault = self.server.faults.pop(0) if self.server.faults else None
        if isinstance(fault, int):
            return self.send_error(fault)
        upstream = http.client.HTTPConnection("127.0.0.1", self.server.node.port)
        target = urlsplit(self.path)._replace(scheme="", netloc="").geturl()
        upstream.request(self.command, target, body, dict(self.headers))
        response = upstream.getresponse()
        content = response.read()
        upstream.close()
        if fault == "warn":
            content = json.dumps(json.loads(content) | {"warning": "take care"}).encode()
            del response.headers["Content-Length"]
        if fault != "drop":
            self.send_response(response.status)
            for name, value in response.getheaders():
                if name.lower() == "etag":
                    self.send_header(name, self.server.etag.format(value.strip('"')))
                elif name.lower() not in ("connection", "transfer-encoding"):
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_PUT = do_DELETE = do_POST

    def log_message(self, *_: Any) -> None:
        pass
