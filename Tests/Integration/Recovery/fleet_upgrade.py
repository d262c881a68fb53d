#!/usr/bin/env python3
"""Upgrades a fleet node by node under writes and moves.

    fleet_upgrade.py EARLIER-EXECUTABLE EXECUTABLE
"""
import contextlib
import http.client
import itertools
import json
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Sandbox, request, until  # noqa: E402

SMALL_LOG = "--segment-bytes=9437184"
NAMESPACES = ["us", "org/eu", "moving"]


def restart(cluster: Cluster, place: int) -> None:
    cluster.nodes[place].child.terminate()
    cluster.nodes[place].child.wait(60)
    cluster.restart(place)
    until("the node is ready", lambda: request(cluster.ports[place], "GET", "/readyz")[0] == 200)


def write(ports: list[int], namespace: str, done: threading.Event) -> set[str]:
    """Stores through one node and reads through the next. Returns the ids."""
    turns = itertools.cycle(ports)

    def attempt(method: str, path: str, body: object, headers: dict[str, str]) -> str | None:
        with contextlib.suppress(http.client.HTTPException):
            status, text = request(next(turns), method, path, body, headers)
            assert status in (200, 201, 503), (method, path, status, text)
            return None if status == 503 else str(json.loads(text)["id"] if body else text)
        return None

    ids: set[str] = set()
    while not done.wait(0.1):
        title = f"{namespace}-{len(ids)}"
        body = {"namespace": namespace, "title": title, "content": "text"}
        ids.add(stored := until(title, lambda: attempt("POST", "/api/v1/memories", body, {"Idempotency-Key": title})))
        assert title in until(stored, lambda: attempt("GET", f"/api/v1/memories/{stored}", None, {}))
        ports.append(ports.pop(0))
        turns = itertools.cycle(ports)
    return ids


def upgrade(sandbox: Sandbox, executable: str, is_root_first: bool) -> None:
    root, other = (Cluster(sandbox, [[SMALL_LOG, "--election-timeout-ms=1500"]] * 3) for _ in range(2))
    root.run("fleet", "add", "s2", other.endpoints, attempts=20)
    root.run("fleet", "move", "org/eu", "--to=s2")
    sandbox.mneme = executable
    targets = itertools.cycle(["s2", "s1"])
    done = threading.Event()
    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, root.ports + other.ports, namespace, done) for namespace in NAMESPACES]
        try:
            for cluster in [root, other] if is_root_first else [other, root]:
                for place in range(3):
                    restart(cluster, place)
                    root.run("fleet", "status", "--check", attempts=20)
                    root.run("fleet", "move", "moving", f"--to={next(targets)}")
                root.run("fleet", "move", "moving", f"--to={next(targets)}")
                for namespace in NAMESPACES[:2]:
                    cluster.run("erase", cluster.nodes[0].store("secret", namespace=namespace))
        finally:
            done.set()
    written = sorted(itertools.chain.from_iterable(writer.result() for writer in writers))
    assert sorted(memory["id"] for memory in json.loads(other.run("export"))["memories"]) == written
    levels = {node.call("GET", "/cluster/v1/members")["feature_level"] for node in root.nodes + other.nodes}
    assert len(levels) == 1, levels
    print(f"root {'first' if is_root_first else 'last'}: all {len(written)} writes are there, at level {levels.pop()}")


if __name__ == "__main__":
    for order in [True, False]:
        with Sandbox(mneme=sys.argv[1]) as home:
            upgrade(home, os.path.abspath(sys.argv[2]), order)
