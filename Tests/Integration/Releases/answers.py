"""Reads every kind of row through the public routes, and compares it with what a release answered."""

import hashlib
import json
from typing import Any

from processes import request

# Reads change these.
VOLATILE_FIELDS = {"access_count", "last_accessed_at"}
LISTS = {
    "agents": "/api/v1/agents",
    "pending": "/api/v1/pending?status=",
    "standard": "/api/v1/namespaces?namespace=prod",
    "inbox": "/api/v1/inbox?agent_id=agent-1",
    "taxonomy": "/api/v1/taxonomy",
    "alias": "/api/v1/entities/by_alias?alias=AAL&namespace=team-a",
}


def call(port: int, method: str, path: str, body: object = None, headers: dict[str, str] | None = None) -> Any:
    status, text = request(port, method, path, body, headers)
    assert status < 300, (method, path, status, text)
    return json.loads(text)


def key_of(agent: str) -> str:
    return f"sample-key-of-{agent}-for-release-data-only"


def all_pages(port: int, path: str, member: str, headers: dict[str, str] | None = None) -> list[Any]:
    rows: list[Any] = []
    while page := call(port, "GET", f"{path}?limit=200&offset={len(rows)}", headers=headers)[member]:
        rows += page
    return sorted(rows, key=lambda row: str(row["id"]))


def history_and_records(port: int, memories: list[Any]) -> dict[str, Any]:
    def records(**read: object) -> Any:
        return call(port, "POST", "/api/v2/read", {"reads": [read]})["results"][0]["records"]

    edited = next(row["id"] for row in memories if row["title"] == "release row 113")
    versions = call(port, "GET", f"/api/v2/memories/{edited}/history")["versions"]
    recalled = call(port, "GET", "/api/v1/recall?context=keeper&namespace=team-a&touch=false")["memories"]
    return {
        "history": [[version["content"], version["agent_id"]] for version in versions],
        "records": [
            record | {"value": hashlib.sha256(json.dumps(record.get("value")).encode()).hexdigest()}
            for record in records(prefix=[], limit=1000, with_vectors=True)],
        "nearest record": [record["key"] for record in records(prefix=["users"], vector=[1, 4, 0.5], limit=1)],
        "correction": recalled[0]["content"],
    }


def access(port: int) -> dict[str, Any]:
    keys = call(port, "GET", "/cluster/v1/keys", headers={"X-API-Key": key_of("root")})["keys"]
    visible = call(port, "GET", "/api/v1/memories?limit=200", headers={"X-API-Key": key_of("reader")})["memories"]
    return {
        "keys": sorted([key["id"], key["agent_id"], key["grants"]] for key in keys),
        "providers": [key["provider"] for key in keys if key.get("provider")],
        "reader sees": sorted({row["namespace"] for row in visible}),
    }


def differences(saved: Any, found: Any, place: str = "") -> list[str]:
    """Returns the places at which `found` differs. It may have fields that a later release has added."""
    if isinstance(saved, dict) and isinstance(found, dict):
        return [
            difference for name in saved if name not in VOLATILE_FIELDS
            for difference in differences(saved[name], found.get(name, "(absent)"), f"{place}/{name}")]
    if isinstance(saved, list) and isinstance(found, list):
        if len(saved) != len(found):
            return [f"{place} had {len(saved)} elements, and has {len(found)}"]
        return [
            difference for index in range(len(saved))
            for difference in differences(saved[index], found[index], f"{place}/{index}")]
    return [] if saved == found else [f"{place} was {saved!r:.200}, and is {found!r:.200}"]


def expect_equal(saved: Any, found: Any) -> None:
    different = differences(saved, found)
    assert not different, "\n".join([f"{len(different)} differences:", *different[:10]])


def expect_exported(saved: dict[str, Any], found: dict[str, Any]) -> None:
    """Compares the lists of two exports in any order. An import or a move gives records new versions."""
    for name, rows in saved.items():
        if not isinstance(rows, list):
            continue
        fields = sorted({field for row in rows for field in row} - {"version"})
        before, after = (
            sorted(({field: row.get(field) for field in fields} for row in side), key=json.dumps)
            for side in (rows, found.get(name, [])))
        expect_equal({name: before}, {name: after})


def read_answers(port: int, saved: dict[str, Any], is_fleet: bool) -> dict[str, Any]:
    """Reads the kinds of rows that `saved` has, which are those that its release knew."""
    root_shard = {"X-Mneme-Shard": "s1"} if is_fleet else {}
    memories = all_pages(port, "/api/v1/memories", "memories")
    hits = call(port, "GET", "/api/v1/search?q=host-3.example&limit=20")["results"]
    found = {name: call(port, "GET", path) for name, path in LISTS.items()} | {
        "memories": memories,
        "links": {memory: call(port, "GET", f"/api/v1/links/{memory}") for memory in saved["links"]},
        "archive": all_pages(port, "/api/v1/archive", "archived", root_shard),
        "subscriptions": call(port, "GET", "/api/v1/subscriptions", headers=root_shard),
        "registers": {name: call(port, "GET", f"/cluster/v1/registers/{name}") for name in saved["registers"]},
        "search": sorted(hit["id"] for hit in hits),
    }
    if "records" in saved:
        found |= history_and_records(port, memories)
    if "keys" in saved:
        found |= access(port)
    return found


def expect_answers(port: int, saved: dict[str, Any], is_fleet: bool = False) -> None:
    # Ranking may change between releases.
    expect_equal(saved | {"search": sorted(saved["search"])}, read_answers(port, saved, is_fleet))
