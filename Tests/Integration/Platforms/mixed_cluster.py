"""Runs an emulated node beside two native ones, and checks that they store and answer the same.

    mixed_cluster.py NATIVE MODELS EMULATOR…
"""

import json
import re
import shlex
import sys
import uuid
from pathlib import Path
from typing import Any
from urllib.parse import quote

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Node, Sandbox, request, until  # noqa: E402

EMULATED = 2
SECONDS = 300
# The emulator does not pass on the kernel's report of who owns a socket.
FLAGS = ["--election-timeout-ms=4000", "--allow-keyless", "--allow-plain=nodes"]
# Each text, by a word that must find it.
TEXTS = {
    "Tuesdays": "We deploy on Tuesdays",
    "Größe": "Die Größe der Straße ändert sich",
    "вторникам": "Мы встречаемся по вторникам",
    "θάλασσα": "Η θάλασσα είναι ήρεμη",
    "القهوة": "أحب القهوة في الصباح",
    "किताब": "यह किताब मेज़ पर है",
    "東京": "会議は東京で開かれます",
    "서울": "서울 사무실 👩‍💻",
}


def write_launcher(sandbox: Sandbox, emulator: list[str]) -> None:
    """Makes the sandbox start one node with the emulator."""
    launcher = sandbox.home / "mneme"
    launcher.write_text(
        f'#!/bin/sh\ncase "$*" in *--node-id={EMULATED + 1}*) exec {shlex.join(emulator)} "$@" ;; esac\n'
        f'exec {shlex.quote(sandbox.mneme)} "$@"\n')
    launcher.chmod(0o755)
    sandbox.mneme = str(launcher)


def call(node: Node, method: str, path: str, body: object = None) -> Any:
    """Retries after 503, because an emulated node can exceed its own timeouts."""
    headers = {} if body is None else {"Idempotency-Key": str(uuid.uuid4())}

    def attempt() -> str | None:
        status, text = request(node.port, method, path, body, headers)
        assert status < 300 or status == 503, (status, text)
        return None if status == 503 else text

    return json.loads(until(f"{method} {path}", attempt, SECONDS))


def store(node: Node, title: str, content: str) -> str:
    return str(call(node, "POST", "/api/v1/memories", {"title": title, "content": content})["id"])


def metric(node: Node, name: str) -> float:
    return float(re.findall(rf"^{name}\b\S* (\S+)", request(node.port, "GET", "/metrics")[1], re.MULTILINE)[0])


def wait_until_ready(cluster: Cluster) -> None:
    for node in cluster.nodes:
        until("a node is ready", lambda: request(node.port, "GET", "/readyz")[0] == 200, SECONDS)


def check_answers(cluster: Cluster, stored: dict[str, set[str]]) -> None:
    for node in cluster.nodes:
        for word, ids in stored.items():
            found = call(node, "GET", f"/api/v1/search?q={quote(word)}")["results"]
            assert {row["id"]: row["content"] for row in found} == dict.fromkeys(ids, TEXTS[word]), (word, found)

        # The question shares no word with its answer.
        path = "/api/v1/recall?limit=1&context=weekday+for+shipping+releases"
        until(
            "a recall by meaning",
            lambda: [row["content"] for row in call(node, "GET", path)["memories"]] == [TEXTS["Tuesdays"]], SECONDS)


def check_digests(cluster: Cluster) -> None:
    def are_equal() -> bool:
        reports = [call(node, "GET", "/cluster/v1/digests?tables=true") for node in cluster.nodes]
        digests = [(report["recent"][-1:], report["tables"]) for report in reports]
        return all(digests[0]) and digests.count(digests[0]) == len(digests)

    until("equal state and table digests", are_equal, SECONDS)


def send_snapshot(cluster: Cluster, sender: int, receiver: int) -> None:
    """An erasure removes the log before it, so a node that was down meanwhile needs a snapshot."""
    leader = cluster.nodes[sender]
    cluster.run("cluster", "transfer", str(sender + 1), attempts=10)
    cluster.nodes[receiver].kill()
    erased = store(leader, "erased", "text")
    index = metric(leader, "mneme_raft_commit_index")
    call(leader, "POST", f"/api/v2/memories/{erased}/erase", {})
    status = "/cluster/v1/status"
    until("the log is compacted", lambda: int(call(leader, "GET", status)["first_index"]) > index, SECONDS)
    sent = metric(leader, "mneme_raft_snapshots_sent_total")
    cluster.restart(receiver)
    wait_until_ready(cluster)
    until("a snapshot was sent", lambda: metric(leader, "mneme_raft_snapshots_sent_total") > sent, SECONDS)
    assert metric(cluster.nodes[receiver], "mneme_raft_snapshots_installed_total") > 0


def main() -> None:
    native, models, *emulator = sys.argv[1:]
    with Sandbox(mneme=native) as sandbox:
        write_launcher(sandbox, emulator)
        cluster = Cluster(sandbox, [FLAGS] * 3, models=str(Path(models).resolve()))
        wait_until_ready(cluster)
        assert Path(f"/proc/{cluster.nodes[EMULATED].child.pid}/exe").samefile(emulator[0])
        stored: dict[str, set[str]] = {word: set() for word in TEXTS}
        # The leader computes the vectors, so each kind of node computes some.
        for sender, receiver in (0, EMULATED), (EMULATED, 0):
            send_snapshot(cluster, sender, receiver)
            for word, text in TEXTS.items():
                stored[word] |= {store(node, f"{word} {sender} {node.port}", text) for node in cluster.nodes}
            check_answers(cluster, stored)
            check_digests(cluster)
            print(f"After a snapshot from node {sender + 1} to node {receiver + 1}: right answers and equal digests")


if __name__ == "__main__":
    main()
