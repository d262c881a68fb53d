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
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import ROOT, Cluster, Process, Sandbox, free_port, request, until  # noqa: E402

MANUAL = ROOT / "docs/operations/proxies.md"
WRITERS = 4
ATTEMPTS_MAX = 20


def documented(language: str) -> str:
    """Returns the first code block of this language in the manual's section on load balancers."""
    section = MANUAL.read_text().split("## A load balancer")[1]
    return section.split(f"```{language}\n")[1].split("```")[0]


def send(port: int, path: str, body: object = None, key: str = "") -> tuple[int, Any]:
    """Returns the status, or 0 if there was no response, and the JSON of a successful response."""
    method, headers = ("GET", {}) if body is None else ("POST", {"Idempotency-Key": key})
    try:
        status, text = request(port, method, path, body, headers, seconds=30)
    except (OSError, http.client.HTTPException):
        return 0, None
    return status, json.loads(text) if status < 300 else None


class BalancedCluster(Cluster):
    """Three nodes and their load balancer."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.probes, self.port = [free_port() for _ in range(3)], free_port()
        delay = re.findall(r"--shutdown-delay (\d+)", documented("sh"))[0]
        super().__init__(sandbox, [[f"--probe-port={port}", f"--shutdown-delay={delay}"] for port in self.probes])
        until("a healthy cluster", self.is_healthy)
        self.start_balancer()

    def start_balancer(self) -> None:
        text = documented("haproxy").replace("bind :9077", f"bind 127.0.0.1:{self.port}")
        for place in range(3):
            text = text.replace(
                f"10.0.0.{place + 1}:9077 check port 9079",
                f"127.0.0.1:{self.ports[place]} check port {self.probes[place]}",
            )
        assert text.count("127.0.0.1:") == 4 and ":9077" not in text, f"an address was not replaced:\n{text}"
        configuration = self.sandbox.home / "haproxy.cfg"
        configuration.write_text(text)
        Process(self.sandbox, "haproxy", "-db", "-f", str(configuration), PATH=os.environ["PATH"] + ":/usr/sbin")
        until("the load balancer", lambda: send(self.port, "/readyz")[0] == 200)

    def is_healthy(self) -> bool:
        return self.sandbox.attempt("cluster", "status", "--check", "--endpoints", self.endpoints).returncode == 0

    def restart(self, place: int) -> None:
        self.nodes[place].child.terminate()
        assert self.nodes[place].child.wait(60) == 0
        assert not self.is_healthy(), "cluster status --check passes while a node is down"
        super().restart(place)
        until("a healthy cluster", self.is_healthy)


def write(port: int, writer: int, done: threading.Event) -> dict[str, int]:
    """Stores memories until `done` is set, and returns the number of attempts for each id."""
    attempts: dict[str, int] = {}
    while not done.wait(0.02):
        name = f"{writer}-{len(attempts)}"
        memory = {"title": name, "content": "text", "namespace": "rolling"}
        for attempt in range(1, ATTEMPTS_MAX + 1):
            status, stored = send(port, "/api/v1/memories", memory, key=name)
            if status == 201:
                attempts[stored["id"]] = attempt
                break
            assert status in (0, 502, 503, 504) and attempt < ATTEMPTS_MAX, f"write {name} failed with {status}"
            time.sleep(0.25)
    return attempts


def versions(port: int, memory_id: str) -> int:
    """A store that was applied twice leaves a second version of its memory."""
    return len(send(port, f"/api/v2/memories/{memory_id}/history")[1]["versions"])


def main() -> None:
    with Sandbox(mneme=sys.argv[1]) as sandbox, contextlib.ExitStack() as stack:
        cluster, done = BalancedCluster(sandbox), threading.Event()
        pool = stack.enter_context(ThreadPoolExecutor(WRITERS))
        stack.callback(done.set)
        writers = [pool.submit(write, cluster.port, writer, done) for writer in range(WRITERS)]
        for place in range(3):
            cluster.restart(place)
        done.set()
        attempts = {memory_id: count for writer in writers for memory_id, count in writer.result().items()}
        assert attempts and set(pool.map(lambda memory_id: versions(cluster.port, memory_id), attempts)) == {1}
        assert [send(port, "/api/v1/stats")[1]["total"] for port in cluster.ports] == [len(attempts)] * 3
        # The same store under another key must show as a second version, or the check above could not fail.
        memory = {"title": "0-0", "content": "text", "namespace": "rolling"}
        again = send(cluster.port, "/api/v1/memories", memory, key="again")
        assert versions(cluster.port, again[1]["id"]) == 2
        by_attempts = dict(sorted(collections.Counter(attempts.values()).items()))
        print(f"{len(attempts)} writes during three restarts, each applied once; writes by attempts: {by_attempts}")


if __name__ == "__main__":
    main()
