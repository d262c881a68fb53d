#!/usr/bin/env python3
"""Restarts three nodes one by one behind HAProxy, while clients write through it and retry with idempotency keys.

No write may fail, and each must be applied once. The HAProxy configuration is the one in docs/operations/proxies.md.

usage: rolling.py MNEME
"""

import collections
import contextlib
import http.client
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

MANUAL = Path(__file__).resolve().parents[3] / "docs/operations/proxies.md"
WRITERS = 4
ATTEMPTS_MAX = 20


def documented(language: str) -> str:
    """Returns the first code block of this language in the manual's section on load balancers."""
    section = MANUAL.read_text().split("## A load balancer")[1]
    return section.split(f"```{language}\n")[1].split("```")[0]


def request(port: int, path: str, body: object = None, key: str = "") -> tuple[int, Any]:
    """Returns the status, or 0 if there was no response, and the JSON of a successful response."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        try:
            if body is None:
                connection.request("GET", path)
            else:
                headers = {"Content-Type": "application/json", "Idempotency-Key": key}
                connection.request("POST", path, json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read()
        except (OSError, http.client.HTTPException):
            return 0, None
    return response.status, json.loads(text) if response.status < 300 else None


def until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline, f"not within 60 s: {what}"
        time.sleep(0.1)


class Cluster:
    """Three nodes and their load balancer, which end when `stack` is closed."""

    def __init__(self, mneme: str, stack: contextlib.ExitStack) -> None:
        self.mneme, self.stack = mneme, stack
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="mneme-rolling")))
        self.environment = {"HOME": str(self.folder), "PATH": os.environ["PATH"] + ":/usr/sbin"}
        with contextlib.ExitStack() as sockets:
            ports = [sockets.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(10)]
        self.api, self.probes, self.raft, self.port = ports[:3], ports[3:6], ports[6:9], ports[9]
        self.nodes = [self.start(place) for place in range(3)]
        until("a healthy cluster", self.is_healthy)
        self.start_balancer()

    def run(self, *command: str) -> subprocess.Popen[bytes]:
        with (self.folder / "log").open("ab") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, env=self.environment)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def start(self, place: int) -> subprocess.Popen[bytes]:
        delay = re.findall(r"--shutdown-delay (\d+)", documented("sh"))[0]
        peers = [f"--peer={other + 1}=127.0.0.1:{port}" for other, port in enumerate(self.raft)]
        flags = f"--node-id {place + 1} --port {self.api[place]} --probe-port {self.probes[place]}"
        flags += f" --shutdown-delay {delay} --no-embeddings --exit-with-parent"
        return self.run(self.mneme, "serve", f"--data-dir={self.folder}/{place}", *flags.split(), *peers)

    def start_balancer(self) -> None:
        text = documented("haproxy").replace("bind :9077", f"bind 127.0.0.1:{self.port}")
        for place in range(3):
            text = text.replace(
                f"10.0.0.{place + 1}:9077 check port 9079",
                f"127.0.0.1:{self.api[place]} check port {self.probes[place]}",
            )
        assert text.count("127.0.0.1:") == 4 and ":9077" not in text, f"an address was not replaced:\n{text}"
        (self.folder / "haproxy.cfg").write_text(text)
        self.run("haproxy", "-db", "-f", str(self.folder / "haproxy.cfg"))
        until("the load balancer", lambda: request(self.port, "/readyz")[0] == 200)

    def is_healthy(self) -> bool:
        endpoints = ",".join(f"127.0.0.1:{port}" for port in self.api)
        command = [self.mneme, "cluster", "status", "--check", "--endpoints", endpoints]
        return subprocess.run(command, capture_output=True, env=self.environment, check=False).returncode == 0

    def restart(self, place: int) -> None:
        self.nodes[place].terminate()
        assert self.nodes[place].wait(60) == 0
        assert not self.is_healthy(), "cluster status --check passes while a node is down"
        self.nodes[place] = self.start(place)
        until("a healthy cluster", self.is_healthy)


def write(port: int, writer: int, done: threading.Event) -> dict[str, int]:
    """Stores memories until `done` is set, and returns the number of attempts for each id."""
    attempts: dict[str, int] = {}
    while not done.wait(0.02):
        name = f"{writer}-{len(attempts)}"
        memory = {"title": name, "content": "text", "namespace": "rolling"}
        for attempt in range(1, ATTEMPTS_MAX + 1):
            status, stored = request(port, "/api/v1/memories", memory, key=name)
            if status == 201:
                attempts[stored["id"]] = attempt
                break
            assert status in (0, 502, 503, 504) and attempt < ATTEMPTS_MAX, f"write {name} failed with {status}"
            time.sleep(0.25)
    return attempts


def versions(port: int, memory_id: str) -> int:
    """A store that was applied twice leaves a second version of its memory."""
    return len(request(port, f"/api/v2/memories/{memory_id}/history")[1]["versions"])


def main() -> None:
    with contextlib.ExitStack() as stack:
        cluster, done = Cluster(os.path.abspath(sys.argv[1]), stack), threading.Event()
        pool = stack.enter_context(ThreadPoolExecutor(WRITERS))
        stack.callback(done.set)
        writers = [pool.submit(write, cluster.port, writer, done) for writer in range(WRITERS)]
        for place in range(3):
            cluster.restart(place)
        done.set()
        attempts = {memory_id: count for writer in writers for memory_id, count in writer.result().items()}
        assert attempts and set(pool.map(lambda memory_id: versions(cluster.port, memory_id), attempts)) == {1}
        assert [request(port, "/api/v1/stats")[1]["total"] for port in cluster.api] == [len(attempts)] * 3
        # The same store under another key must show as a second version, or the check above could not fail.
        memory = {"title": "0-0", "content": "text", "namespace": "rolling"}
        again = request(cluster.port, "/api/v1/memories", memory, key="again")
        assert versions(cluster.port, again[1]["id"]) == 2
        by_attempts = dict(sorted(collections.Counter(attempts.values()).items()))
        print(f"{len(attempts)} writes during three restarts, each applied once; writes by attempts: {by_attempts}")


if __name__ == "__main__":
    main()
