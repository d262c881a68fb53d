"""Changes three nodes from the built-in model to one in llama.cpp and back, while `mneme drill freshness` runs.

The leader is killed during each change. The drill must find no fault, and the endpoint's key must be in no file or
output. Afterwards the endpoint is stopped and started again, and the choice is cleared.

usage: change.py MNEME MODEL.gguf [ROUNDS]
"""

import contextlib
import json
import os
import secrets
import socket
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
BUILT_IN = "all-MiniLM-L6-v2"


def fetch(port: int, path: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", data, {"Content-Type": "application/json"})
    with OPENER.open(request, timeout=60) as response:
        return json.load(response)


def until(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 300
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if holds():
                return
        time.sleep(0.1)
    sys.exit(f"not within 300 s: {what}")


class Stage:
    """Three nodes and llama.cpp, as processes on free loopback ports."""

    def __init__(self, mneme: str, model: str, directory: Path) -> None:
        self.mneme, self.model, self.directory = mneme, model, directory
        with contextlib.ExitStack() as stack:
            ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(7)]
        self.ports, self.raft_ports, self.llama_port = ports[:3], ports[3:6], ports[6]
        self.endpoints = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.url, self.key = f"http://127.0.0.1:{self.llama_port}", secrets.token_hex(16)
        (directory / "key").write_text(self.key + "\n")
        self.environment = {
            "PATH": os.environ["PATH"], "HOME": str(directory), "XDG_CACHE_HOME": os.environ["XDG_CACHE_HOME"],
            "MNEME_ENDPOINTS": self.endpoints, "MNEME_EMBEDDING_ENDPOINT": self.url,
            "MNEME_EMBEDDING_KEY_FILE": str(directory / "key")}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str, *command: str) -> None:
        with open(self.directory / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(command, stdout=log, stderr=log, env=self.environment)

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def start_node(self, number: int) -> None:
        peers = [f"--peer={index + 1}=127.0.0.1:{port}" for index, port in enumerate(self.raft_ports)]
        self.start(
            f"node-{number}", self.mneme, "serve", "--exit-with-parent", "--rerank=off", f"--node-id={number}",
            f"--port={self.ports[number - 1]}", f"--data-dir={self.directory}/{number}", *peers)

    def start_llama(self) -> None:
        # With so small a batch, the server rejects the passages of a long memory, which the node must then split.
        # Its prompt cache only slows embeddings down.
        self.start(
            "llama", "llama-server", "--model", self.model, "--embeddings", "--host", "127.0.0.1", "--port",
            str(self.llama_port), "--api-key-file", str(self.directory / "key"), "--threads", "1", "--batch-size",
            "128", "--ubatch-size", "128", "--cache-ram", "0")
        until("llama.cpp serves", lambda: fetch(self.llama_port, "/health"))

    def run(self, *arguments: str, code: int = 0) -> str:
        result = subprocess.run(
            [self.mneme, *arguments], env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        assert result.returncode == code and self.key not in result.stdout, result
        return result.stdout

    def statuses(self) -> list[Any]:
        return [fetch(port, "/cluster/v1/status") for port in self.ports]

    def settle(self, name: str) -> None:
        until(f"all nodes have all vectors of {name}", lambda: all(
            (status["model"]["answering"] or "").startswith(name + "@")
            and status["vectors"]["count"] == status["vectors"]["memories"] for status in self.statuses()))

    def store(self, title: str, content: str) -> None:
        fetch(self.ports[0], "/api/v1/memories", {"title": title, "content": content, "namespace": "notes"})

    def recall(self, words: str, ranking: str = "vector") -> Any:
        query = urllib.parse.urlencode({"context": words, "namespace": "notes", "ranking": ranking})
        return fetch(self.ports[1], f"/api/v1/recall?{query}")


def change(stage: Stage, name: str, *options: str) -> None:
    """Changes the model, and kills the leader before the switch."""
    print(stage.run("model", "use", name, *options, "--wait", "0"), end="")
    status = stage.statuses()[0]
    stage.kill(f"node-{status['leader_id']}")
    stage.start_node(status["leader_id"])
    assert not (status["model"]["current"] or "").startswith(name), "the change was over before the leader was killed"
    until("the switch", lambda: all((each["model"]["answering"] or "").startswith(name) for each in stage.statuses()))
    until("recall by meaning", lambda: stage.recall("sailing vessel")["memories"][0]["title"] == "minutes")


def drill(stage: Stage, rounds: str) -> None:
    def wait_for_writes(count: int) -> None:
        wanted = stage.statuses()[0]["applied_index"] + count
        has_ended = stage.processes["drill"].poll
        until("the drill writes", lambda: stage.statuses()[0]["applied_index"] > wanted or has_ended() is not None)
        assert has_ended() is None, "the drill ended too early; give it more rounds"

    stage.start(
        "drill", stage.mneme, "drill", "freshness", "--against", stage.endpoints, "--rounds", rounds, "--clients", "2",
        "--json")
    wait_for_writes(100)
    stage.store("minutes", "The budget was discussed again. " * 60 + "We sold the boat, with its mast and sails. " * 9)
    for number in range(100):
        stage.store(f"invoice {number}", f"Invoice {number} for office chairs was paid.")
    change(stage, "wide", "--endpoint", stage.url)
    assert fetch(stage.ports[0], "/api/v1/capabilities")["models"]["embedding_dim"] == 768
    wait_for_writes(300)
    change(stage, BUILT_IN)
    wait_for_writes(20)
    stage.processes.pop("drill").wait()
    report = json.loads((stage.directory / "drill.log").read_text().splitlines()[-1])
    print({field: report[field] for field in ["rounds", "recalls", "by_meaning", "misses", "ghosts", "unknown"]})
    assert report["passed"] and report["by_meaning"], "the drill failed"


def interrupt(stage: Stage) -> None:
    stage.run("model", "use", "wide", "--endpoint", stage.url, "--wait", "600")
    stage.settle("wide")
    stage.kill("llama")
    stage.store("pet", "Our puppy chews every shoe.")
    found = stage.recall("puppy", "default")
    assert found["mode"] == "keyword" and found["count"] == 1 and "words only" in found["hint"], found
    assert "embedding endpoint" in stage.run("doctor", code=1)
    stage.start_llama()
    stage.settle("wide")
    until("recall by meaning", lambda: stage.recall("a young dog")["memories"][0]["title"] == "pet")
    print(stage.run("model", "status"), end="")
    stage.run("backup", str(stage.directory / "backup.tar"))


def check(stage: Stage, rounds: str) -> None:
    stage.start_llama()
    for number in (1, 2, 3):
        stage.start_node(number)
    stage.settle(BUILT_IN)
    drill(stage, rounds)
    interrupt(stage)
    print(stage.run("model", "clear"), end="")
    stage.settle(BUILT_IN)
    stage.run("cluster", "verify")
    for name in list(stage.processes):
        stage.kill(name)
    for path in stage.directory.rglob("*"):
        if path.is_file() and path.name not in ("key", "llama.log"):
            assert stage.key.encode() not in path.read_bytes(), f"{path} holds the key"


def main(mneme: str, model: str, rounds: str = "3000") -> None:
    with tempfile.TemporaryDirectory(prefix="mneme-external-model") as directory:
        stage = Stage(mneme, model, Path(directory))
        try:
            check(stage, rounds)
        except BaseException:
            for log in sorted(stage.directory.glob("*.log")):
                print(f"{log.name}:", *log.read_text(errors="replace").splitlines()[-15:], sep="\n  ", file=sys.stderr)
            raise
        finally:
            for name in list(stage.processes):
                stage.kill(name)
    print("PASSED")


if __name__ == "__main__":
    main(*sys.argv[1:])
