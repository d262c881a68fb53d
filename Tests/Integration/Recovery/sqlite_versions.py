"""Runs one cluster on three versions of SQLite from conda-forge, and checks that generated requests give equal rows.

The requests carry the JSON on which the versions disagree: NUL, fractions, large numbers, escapes and nested values.

usage: sqlite_versions.py MNEME [SEED [ROUNDS]]
"""

import collections
import json
import random
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import ROOT, Cluster, Node, Sandbox, request, until  # noqa: E402

# Those of Debian 12 and 13, and the newest.
PACKAGES = ["libsqlite=3.40", "libsqlite=3.46", "libsqlite"]
NAMESPACES = ["org/unit/team/open", "org/unit/team/held", "org/unit/other"]
AGENTS = ["ann", "bob"]
TEXTS = ["team", "collective", "_namespace_standard", "", "é", "e\u0301", "😀", 'a"b\\', "1", "0.1", "null", "\u2028"]
NUMBERS = [2 / 3, 0.1 + 0.2, 1e-7, 1e22, 1e300, 5e-324, -0.0, 1.0, 2**53 + 1, 2**63, 2**64 - 1, -2**63, 0, 7]
TIME = "2027-01-01T00:00:00+00:00"


def library(package: str) -> str:
    prefix = ROOT / ".build" / package.replace("=", "-")
    if not (prefix / "lib/libsqlite3.so.0").exists():
        options = ["--quiet", "--yes", "--override-channels", "--channel=conda-forge", f"--prefix={prefix}"]
        subprocess.run(["micromamba", "create", *options, package], check=True)
    return str(prefix / "lib/libsqlite3.so.0")


class MixedCluster(Cluster):
    def _start(self, place: int, data: str = "") -> Node:
        self.sandbox.environment["LD_PRELOAD"] = library(PACKAGES[place])
        try:
            return super()._start(place, data)
        finally:
            del self.sandbox.environment["LD_PRELOAD"]


class Requests:
    """Each method in `KINDS` sends one kind of write."""

    KINDS = [
        "store", "bulk", "remember", "update", "correct", "promote", "delete", "archive", "restore", "purge", "revert",
        "erase", "consolidate", "forget", "collect", "link", "unlink", "invalidate", "entity", "agent", "notify",
        "standard", "approve", "reject", "withdraw", "subscribe", "push", "import_rows", "recall", "records",
        "erase_record", "register", "lease"]

    def __init__(self, cluster: Cluster, chance: random.Random) -> None:
        self.cluster = cluster
        self.chance = chance
        self.ids = ["none"]
        self.archived = ["none"]
        self.pending = ["none"]
        self.links = [{"source_id": "none", "target_id": "none", "relation": "related_to"}]

    def send(self, method: str, path: str, body: object = None, agent: str = "") -> Any:
        """Returns the response, or None if the request was refused."""
        headers = {"X-Agent-Id": agent or self.chance.choice(AGENTS)}
        status, text = request(self.chance.choice(self.cluster.ports), method, path, body, headers)
        assert status < 500, (method, path, body, status, text)
        if status >= 300:
            return None
        response = json.loads(text)
        if isinstance(response, dict) and response.get("pending_id"):
            self.pending.append(response["pending_id"])
        elif isinstance(response, dict) and path.endswith(("memories", "remember", "correct")) and "id" in response:
            self.ids.append(response["id"])
        return response

    def recent(self, items: list[Any]) -> Any:
        return self.chance.choice(items[-6:])

    def text(self) -> str:
        return self.chance.choice(TEXTS) + self.chance.choice(["", "", "\0x", "\n"])

    def value(self, depth: int = 0) -> object:
        values = [self.text(), self.text(), self.chance.choice(NUMBERS), self.chance.choice([None, True, False])]
        nested = [[self.value(depth + 1)], {self.text(): self.value(depth + 1)}] if depth < 2 else []
        return self.chance.choice([*values, *nested])

    def metadata(self) -> dict[str, object]:
        return {"scope": self.value(), self.chance.choice(["topic", "scope\0", "Scope", "id"]): self.value()}

    def tags(self) -> list[str]:
        return [self.text() or "tag" for _ in range(self.chance.randrange(2))]

    def words(self) -> str:
        count = self.chance.choice([1, 3, 3, 300])
        return " ".join(self.chance.choice(["red", "green", "blue", "é", "数据库", "C++"]) for _ in range(count))

    def memory(self) -> dict[str, object]:
        return {
            "title": f"title {self.chance.randrange(40)}", "content": self.words(), "tags": self.tags(),
            "namespace": self.chance.choice(NAMESPACES), "metadata": self.metadata(),
            "confidence": self.chance.choice([2 / 3, -0.0, 5e-324, 1])}

    def row(self) -> dict[str, object]:
        self.ids.append(f"row-{self.chance.getrandbits(32)}")
        return self.memory() | {
            "id": self.ids[-1], "tier": "long", "priority": 5, "source": "api", "access_count": 0, "created_at": TIME,
            "updated_at": TIME}

    def request_row(self) -> dict[str, object]:
        self.pending.append(f"request-{self.chance.getrandbits(32)}")
        action = self.chance.choice(["store", "store", "delete"])
        # A peer's request may have any value where a node's own has a text.
        payload = self.memory() | {self.chance.choice(["id", "title", "content", "supersedes", "other"]): self.value()}
        return {
            "id": self.pending[-1], "action_type": action, "namespace": payload["namespace"], "payload": payload,
            "memory_id": self.recent(self.ids) if action == "delete" else None, "requested_by": "peer",
            "requested_at": TIME, "status": "pending"}

    def store(self) -> Any:
        return self.send("POST", "/api/v1/memories", self.memory())

    def bulk(self) -> Any:
        return self.send("POST", "/api/v1/memories/bulk", [self.memory() for _ in range(3)])

    def remember(self) -> Any:
        memory = self.memory()
        return self.send("POST", "/api/v2/remember", {key: memory[key] for key in ["content", "namespace", "metadata"]})

    def update(self) -> Any:
        return self.send("PUT", f"/api/v1/memories/{self.recent(self.ids)}", self.memory())

    def correct(self) -> Any:
        body = {"content": self.words(), "metadata": self.metadata()}
        return self.send("POST", f"/api/v2/memories/{self.recent(self.ids)}/correct", body)

    def promote(self) -> Any:
        return self.send("POST", f"/api/v1/memories/{self.recent(self.ids)}/promote")

    def delete(self) -> Any:
        return self.send("DELETE", f"/api/v1/memories/{self.recent(self.ids)}")

    def archive(self) -> Any:
        self.archived.append(self.recent(self.ids))
        return self.send("POST", "/api/v1/archive", {"ids": self.archived[-1:]})

    def restore(self) -> Any:
        return self.send("POST", f"/api/v1/archive/{self.recent(self.archived)}/restore")

    def purge(self) -> Any:
        return self.send("DELETE", f"/api/v1/archive?namespace={self.chance.choice(NAMESPACES)}")

    def revert(self) -> Any:
        path = f"/api/v2/memories/{self.recent(self.ids)}"
        versions = (self.send("GET", f"{path}/history") or {}).get("versions")
        return self.send("POST", f"{path}/revert", {"version": versions[-1]["version"]}) if versions else None

    def erase(self) -> Any:
        erased = self.recent(self.chance.choice([self.ids, self.archived, self.pending]))
        return self.send("POST", f"/api/v2/memories/{erased}/erase", {"wait_ms": 0, "more": True})

    def consolidate(self) -> Any:
        body = {"ids": self.ids[-2:], "title": "summary", "summary": self.words(), "namespace": NAMESPACES[0]}
        return self.send("POST", "/api/v1/consolidate", body)

    def forget(self) -> Any:
        name = self.chance.choice(["pattern", "tags"])
        condition = self.words() if name == "pattern" else [self.text() or "tag"]
        return self.send("POST", "/api/v1/forget", {"namespace": NAMESPACES[2], name: condition})

    def collect(self) -> Any:
        return self.send("POST", "/api/v1/gc")

    def link(self) -> Any:
        relation = self.chance.choice(["related_to", "supersedes"])
        ends = {"source_id": self.recent(self.ids), "target_id": self.recent(self.ids)}
        self.links.append({"relation": relation, **ends})
        return self.send("POST", "/api/v1/links", self.links[-1])

    def unlink(self) -> Any:
        return self.send("DELETE", "/api/v1/links", self.recent(self.links))

    def invalidate(self) -> Any:
        return self.send("POST", "/api/v1/kg/invalidate", self.links[-1])

    def entity(self) -> Any:
        body = {"canonical_name": "thing", "namespace": NAMESPACES[0], "aliases": self.tags()}
        return self.send("POST", "/api/v1/entities", body | {"metadata": self.metadata()})

    def agent(self) -> Any:
        body = {"agent_id": self.chance.choice(AGENTS), "agent_type": "human", "capabilities": self.tags()}
        return self.send("POST", "/api/v1/agents", body)

    def notify(self) -> Any:
        body = {"target_agent_id": self.chance.choice(AGENTS), "title": "note", "payload": json.dumps(self.metadata())}
        return self.send("POST", "/api/v1/notify", body)

    def standard(self) -> Any:
        self.send("DELETE", f"/api/v1/namespaces?namespace={NAMESPACES[2]}", agent="ann")
        body = {"namespace": NAMESPACES[2], "governance": {"write": "any"}}
        return self.send("POST", "/api/v1/namespaces", body, agent="ann")

    def approve(self) -> Any:
        return self.send("POST", f"/api/v1/pending/{self.recent(self.pending)}/approve")

    def reject(self) -> Any:
        return self.send("POST", f"/api/v1/pending/{self.recent(self.pending)}/reject")

    def withdraw(self) -> Any:
        return self.send("DELETE", f"/api/v2/pending/{self.recent(self.pending)}")

    def subscribe(self) -> Any:
        return self.send("POST", "/api/v1/subscriptions", {"namespace": self.chance.choice(NAMESPACES)})

    def push(self) -> Any:
        body = {"sender_agent_id": "peer", "memories": [self.row()], "pendings": [self.request_row()]}
        return self.send("POST", "/api/v1/sync/push", body)

    def import_rows(self) -> Any:
        archived = self.row() | {"archived_at": TIME, "archive_reason": "test"}
        self.archived.append(self.ids[-1])
        body = {"memories": [self.row()], "archived": [archived], "pending": [self.request_row()]}
        return self.send("POST", "/cluster/v1/import", body)

    def recall(self) -> Any:
        return self.send("POST", "/api/v1/recall", {"context": "red green"})

    def records(self) -> Any:
        step = {"op": "put", "space": ["values"], "key": str(self.chance.randrange(5)), "value": self.value()}
        return self.send("POST", "/api/v2/write", {"steps": [step | {"text": self.words()}]})

    def erase_record(self) -> Any:
        body = {"space": ["values"], "key": str(self.chance.randrange(5)), "wait_ms": 0, "more": True}
        return self.send("POST", "/api/v2/erase", body)

    def register(self) -> Any:
        return self.send("PUT", "/cluster/v1/registers/value", [self.value()])

    def lease(self) -> Any:
        return self.send("POST", f"/api/v2/leases/lease-{self.chance.getrandbits(32)}", {"ttl_secs": 600})


def main(mneme: str, seed: str = str(random.getrandbits(30)), rounds: str = "150") -> None:
    print(f"seed {seed}", flush=True)
    chance = random.Random(seed)
    with Sandbox(mneme=mneme) as sandbox:
        cluster = MixedCluster(sandbox, [[] for _ in PACKAGES])
        cluster.run("cluster", "status", "--check", attempts=60)
        for node, package in zip(cluster.nodes, PACKAGES):
            loaded = {line.split()[-1] for line in open(f"/proc/{node.child.pid}/maps") if "libsqlite3" in line}
            assert loaded == {str(Path(library(package)).resolve())}, loaded
        requests = Requests(cluster, chance)
        policy = {"write": "approve", "delete": "approve", "promote": "approve", "approver": "human"}
        assert requests.send("POST", "/api/v1/namespaces", {"namespace": NAMESPACES[1], "governance": policy})
        accepted = collections.Counter[str]()
        for _ in range(int(rounds)):
            for kind in chance.sample(Requests.KINDS + ["store"] * 8, len(Requests.KINDS) + 8):
                accepted[kind] += getattr(requests, kind)() is not None
            assert all(node.child.poll() is None for node in cluster.nodes), "a node has stopped"
        assert all(accepted.values()), f"some kinds of request were always refused: {accepted}"
        for place in range(len(PACKAGES)):
            cluster.restart(place)
        until("the nodes are back", lambda: sandbox.attempt(
            "cluster", "status", "--check", f"--endpoints={cluster.endpoints}").returncode == 0)
        print(cluster.run("cluster", "verify", "--content"))
        print(f"ok: {sum(accepted.values())} writes of {len(accepted)} kinds")


if __name__ == "__main__":
    main(*sys.argv[1:])
