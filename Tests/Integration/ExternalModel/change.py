"""Changes three nodes from the built-in model to one in llama.cpp and back, while `mneme drill freshness` runs.

The leader is killed during each change. The drill must find no fault, and the endpoint's key must be in no file or
output. Afterwards the endpoint is stopped and started again, and the choice is cleared.

usage: change.py MNEME MODEL.gguf [ROUNDS]
"""

import json
import os
import secrets
import signal
import sys
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Process, Sandbox, free_port, request, until  # noqa: E402

BUILT_IN = "all-MiniLM-L6-v2"


def fetch(port: int, path: str, body: object = None) -> Any:
    status, text = request(port, "GET" if body is None else "POST", path, body)
    if status >= 300:
        raise OSError(f"{path} was answered {status}: {text}")
    return json.loads(text)


def wait_for(what: str, holds: Callable[[], object]) -> None:
    until(what, holds, seconds=300)


class Stage:
    """Three nodes and llama.cpp, as processes on free loopback ports."""

    def __init__(self, sandbox: Sandbox, model: str) -> None:
        self.sandbox, self.model, self.directory, self.llama_port = sandbox, model, sandbox.home, free_port()
        self.url, self.key = f"http://127.0.0.1:{self.llama_port}", secrets.token_hex(16)
        (self.directory / "key").write_text(self.key + "\n")
        cache = os.environ["XDG_CACHE_HOME"]
        sandbox.environment.update(
            XDG_CACHE_HOME=cache, MNEME_EMBEDDING_ENDPOINT=self.url, MNEME_EMBEDDING_KEY_FILE=f"{self.directory}/key")
        self.start_llama()
        self.cluster = Cluster(sandbox, [["--rerank=off"]] * 3, models=cache)
        self.ports = self.cluster.ports
        sandbox.environment["MNEME_ENDPOINTS"] = self.cluster.endpoints

    def start_llama(self) -> None:
        # With so small a batch, the server rejects the passages of a long memory, which the node must then split.
        # Its prompt cache only slows embeddings down.
        self.llama = Process(
            self.sandbox, "llama-server", "--model", self.model, "--embeddings", "--host", "127.0.0.1", "--port",
            str(self.llama_port), "--api-key-file", str(self.directory / "key"), "--threads", "1", "--batch-size",
            "128", "--ubatch-size", "128", "--cache-ram", "0")
        wait_for("llama.cpp serves", lambda: fetch(self.llama_port, "/health"))

    def run(self, *arguments: str, code: int = 0) -> str:
        result = self.sandbox.attempt(*arguments)
        output = result.stdout + result.stderr
        assert result.returncode == code and self.key not in output, result
        return output

    def statuses(self) -> list[Any]:
        return [fetch(port, "/cluster/v1/status") for port in self.ports]

    def settle(self, name: str) -> None:
        wait_for(f"all nodes have all vectors of {name}", lambda: all(
            (status["model"]["answering"] or "").startswith(name + "@")
            and status["vectors"]["count"] == status["vectors"]["memories"] for status in self.statuses()))

    def store(self, title: str, content: str) -> None:
        fetch(self.ports[0], "/api/v1/memories", {"title": title, "content": content, "namespace": "notes"})

    def recall(self, words: str, ranking: str = "vector") -> Any:
        query = urllib.parse.urlencode({"context": words, "namespace": "notes", "ranking": ranking})
        return fetch(self.ports[1], f"/api/v1/recall?{query}")


def change(stage: Stage, writer: Process, name: str, *options: str) -> None:
    """Changes the model, and kills the leader before the switch."""
    def has_switched() -> bool:
        # At full speed, the drill can write faster than one thread embeds, and the switch would wait for its end.
        writer.child.send_signal(signal.SIGSTOP)
        time.sleep(0.8)
        writer.child.send_signal(signal.SIGCONT)
        return all((each["model"]["answering"] or "").startswith(name) for each in stage.statuses())

    print(stage.run("model", "use", name, *options, "--wait", "0"), end="")
    status = stage.statuses()[0]
    stage.cluster.restart(status["leader_id"] - 1)
    assert not (status["model"]["current"] or "").startswith(name), "the change was over before the leader was killed"
    wait_for("the switch", has_switched)
    wait_for("recall by meaning", lambda: stage.recall("sailing vessel")["memories"][0]["title"] == "minutes")


def drill(stage: Stage, rounds: str) -> None:
    def wait_for_writes(count: int) -> None:
        wanted = stage.statuses()[0]["applied_index"] + count
        has_ended = process.child.poll
        wait_for("the drill writes", lambda: stage.statuses()[0]["applied_index"] > wanted or has_ended() is not None)
        assert has_ended() is None, "the drill ended too early; give it more rounds"

    process = Process(
        stage.sandbox, stage.sandbox.mneme, "drill", "freshness", "--against", stage.cluster.endpoints, "--rounds",
        rounds, "--clients", "2", "--json")
    wait_for_writes(100)
    stage.store("minutes", "The budget was discussed again. " * 60 + "We sold the boat, with its mast and sails. " * 9)
    for number in range(100):
        stage.store(f"invoice {number}", f"Invoice {number} for office chairs was paid.")
    change(stage, process, "wide", "--endpoint", stage.url)
    assert fetch(stage.ports[0], "/api/v1/capabilities")["models"]["embedding_dim"] == 768
    wait_for_writes(300)
    change(stage, process, BUILT_IN)
    wait_for_writes(20)
    process.child.wait()
    report = json.loads(process.log().splitlines()[-1])
    print({field: report[field] for field in ["rounds", "recalls", "by_meaning", "misses", "ghosts", "unknown"]})
    assert report["passed"] and report["by_meaning"], "the drill failed"


def interrupt(stage: Stage) -> None:
    stage.run("model", "use", "wide", "--endpoint", stage.url, "--wait", "600")
    stage.settle("wide")
    stage.llama.kill()
    stage.store("pet", "Our puppy chews every shoe.")
    found = stage.recall("puppy", "default")
    assert found["mode"] == "keyword" and found["count"] == 1 and "words only" in found["hint"], found
    assert "embedding endpoint" in stage.run("doctor", code=1)
    stage.start_llama()
    stage.settle("wide")
    wait_for("recall by meaning", lambda: stage.recall("a young dog")["memories"][0]["title"] == "pet")
    print(stage.run("model", "status"), end="")
    stage.run("backup", str(stage.directory / "backup.tar"))


def check(stage: Stage, rounds: str) -> None:
    stage.settle(BUILT_IN)
    drill(stage, rounds)
    interrupt(stage)
    print(stage.run("model", "clear"), end="")
    stage.settle(BUILT_IN)
    stage.run("cluster", "verify")
    stage.sandbox.kill_all()
    for path in stage.directory.rglob("*"):
        if path.is_file() and path.name != "key" and not path.match("llama-server-*.log"):
            assert stage.key.encode() not in path.read_bytes(), f"{path} holds the key"


def main(mneme: str, model: str, rounds: str = "3000") -> None:
    with Sandbox(mneme=mneme) as sandbox:
        check(Stage(sandbox, model), rounds)
    print("PASSED")


if __name__ == "__main__":
    main(*sys.argv[1:])
