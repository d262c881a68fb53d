"""Passes memories through a store of 2,000, and checks that the node's private memory levels off.

Each round stores 1,000 memories with new words, and removes those of the round before the last.
"""

import argparse
import http.client
import json
import random
import statistics
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Node, Sandbox, request, until  # noqa: E402

ROUND_MEMORIES = 1_000
LIVE_ROUNDS = 2
REPORTS = 20
GROWTH_MEBIBYTES_MAX = 8
WORDS = [f"word{number}" for number in range(500)]


class Model(BaseHTTPRequestHandler):
    """An embedding endpoint that returns a random vector for each text."""

    def do_POST(self) -> None:
        texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["input"]
        vectors = [[byte - 128 for byte in random.Random(text).randbytes(64)] for text in texts]
        data = [{"index": index, "embedding": vector} for index, vector in enumerate(vectors)]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"data": data}).encode())

    def log_message(self, format: str, *arguments: object) -> None:
        pass


class Load:
    def __init__(self, node: Node, options: argparse.Namespace) -> None:
        self.options = options
        self.connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=120)
        self.chance = random.Random(1)

    def call(self, method: str, path: str, body: object = None) -> Any:
        payload = None if body is None else json.dumps(body)
        self.connection.request(method, path, payload, {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        text = response.read()
        assert response.status < 300, (path, response.status, text)
        return json.loads(text)

    def namespace(self, number: int) -> str:
        return f"agents/a{number // 10 if self.options.new_namespaces else number % 20}"

    def stays(self, number: int) -> bool:
        return bool(self.options.keep_every) and number % self.options.keep_every == 0

    def memory(self, number: int, tag: str) -> dict[str, object]:
        memory: dict[str, object] = {
            "title": f"note n{number}",
            "content": " ".join(self.chance.choices(WORDS, k=8)),
            "namespace": self.namespace(number),
        }
        if self.stays(number):
            return memory | {"tier": "long"}
        memory["tags"] = [tag]
        if self.options.removal == "expiry":
            memory["ttl_secs"] = 1
        return memory

    def remove(self, tag: str) -> None:
        if self.options.removal == "forget":
            self.call("POST", "/api/v1/forget", {"tags": [tag]})
        elif self.options.removal == "expiry":
            self.call("POST", "/api/v1/gc")
        else:
            while memories := self.call("GET", f"/api/v1/memories?tags={tag}&limit=200")["memories"]:
                for memory in memories:
                    if self.options.removal == "delete":
                        self.call("DELETE", f"/api/v1/memories/{memory['id']}")
                    else:
                        self.call("POST", f"/api/v2/memories/{memory['id']}/erase", {"more": True, "wait_ms": 0})

    def recall(self, number: int, is_confined: bool) -> None:
        query = {"context": f"n{number} {self.chance.choice(WORDS)}"}
        if is_confined:
            query["namespace"] = self.namespace(number)
        self.call("POST", "/api/v1/recall", query)

    def run_round(self, position: int) -> None:
        if position >= LIVE_ROUNDS:
            self.remove(f"round{position - LIVE_ROUNDS}")
        numbers = range(position * ROUND_MEMORIES, (position + 1) * ROUND_MEMORIES)
        stored = self.call("POST", "/api/v1/memories/bulk", [self.memory(one, f"round{position}") for one in numbers])
        assert stored["created"] == ROUND_MEMORIES, stored
        for step in range(self.options.recalls):
            self.recall(self.chance.choice(numbers), is_confined=step % 2 == 0)


def start_node(sandbox: Sandbox, options: argparse.Namespace) -> Node:
    node = Node(sandbox, port=options.port, models=str(sandbox.home) if options.vectors else "")
    until("the node serves", lambda: request(node.port, "GET", "/api/v1/stats")[0] == 200)
    if options.vectors:
        model = ThreadingHTTPServer(("127.0.0.1", options.port + 1 if options.port else 0), Model)
        threading.Thread(target=model.serve_forever, daemon=True).start()
        endpoint = f"--endpoint=http://127.0.0.1:{model.server_port}"
        sandbox.run("model", "use", "small", endpoint, f"--endpoints={node.endpoint}", attempts=20)
    return node


def main(sandbox: Sandbox, options: argparse.Namespace) -> None:
    node = start_node(sandbox, options)
    load = Load(node, options)
    rounds_per_report = max(1, options.memories // ROUND_MEMORIES // REPORTS)
    started = time.monotonic()
    medians = []
    print("   passed   stored  seconds  node's CPU s  median of RssAnon, MiB")
    for report in range(REPORTS):
        samples = []
        for position in range(report * rounds_per_report, (report + 1) * rounds_per_report):
            load.run_round(position)
            samples.append(node.mebibytes("RssAnon"))
        medians.append(statistics.median_high(samples))
        passed = (report + 1) * rounds_per_report * ROUND_MEMORIES
        stored = load.call("GET", "/api/v1/stats")["total"]
        seconds = time.monotonic() - started
        print(f"{passed:9,} {stored:8,} {seconds:8.0f} {node.cpu_seconds():13.0f} {medians[-1]:23}", flush=True)
    # The caches of SQLite and of the log fill during the first half.
    growth = statistics.median_high(medians[-3:]) - max(medians[:REPORTS // 2])
    assert growth <= GROWTH_MEBIBYTES_MAX, f"private memory grew by {growth} MiB in the second half"
    print(f"ok: private memory changed by {growth} MiB in the second half")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mneme", help="an optimised executable")
    parser.add_argument("--memories", type=int, default=5_000_000, help="how many pass through the store")
    parser.add_argument("--recalls", type=int, default=60, help="recalls in each round")
    parser.add_argument("--removal", choices=["forget", "expiry", "delete", "erase"], default="forget")
    parser.add_argument("--keep-every", type=int, default=0, metavar="N", help="never remove every Nth memory")
    parser.add_argument("--new-namespaces", action="store_true", help="use a new namespace for every ten memories")
    parser.add_argument("--vectors", action="store_true", help="embed the memories with a stand-in for a model")
    parser.add_argument("--port", type=int, default=0, help="the node's port; the model takes the next")
    arguments = parser.parse_args()
    with Sandbox(mneme=arguments.mneme) as own:
        main(own, arguments)
