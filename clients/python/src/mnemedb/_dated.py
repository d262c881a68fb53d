"""Stores a fact with its own date. Only an import takes a date, and it finds a known fact by its title."""

import hashlib
import json
import os
import re
from collections.abc import Mapping
from datetime import date, datetime, timezone
from typing import Any
from uuid import UUID

from ._errors import InvalidRequest
from ._session import Session
from ._values import encode, given, parse_time, time_text

_TITLE_BYTES_MAX = 80


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode("utf-8", "backslashreplace")).hexdigest()[:12]


def _utc(time: date | str) -> str:
    """Returns one spelling for each instant. A text without an offset is UTC, as it is for a node."""
    try:
        parsed: datetime = parse_time(time_text(time) or "")
    except ValueError:
        raise InvalidRequest("created_at must be a date, a datetime or a text in ISO 8601", 400) from None
    return parsed.replace(tzinfo=parsed.tzinfo or timezone.utc).astimezone(timezone.utc).isoformat()


def _trimmed(text: str) -> str:
    """Removes blank ends as a node does in `remember`. A text of several lines keeps its indentation."""
    return re.sub(r"\A\s*\n", "", text).rstrip() if "\n" in text.strip() else text.strip()


def _title(content: str, details: list[Any]) -> str:
    """Returns a title in the form that a node derives: the text or its start and hash, then a hash of the details."""
    line = re.sub(r"[\s\x00-\x1f\x7f-\x9f]+", " ", content).strip()
    start = line.encode()[:_TITLE_BYTES_MAX].decode(errors="ignore").strip()
    text = content if start == content else f"{start}{'' if start == line else '…'} #{_hash(content)}"
    parts = [
        json.dumps(json.loads(encode(part)), ensure_ascii=False, sort_keys=True, separators=(",", ":"))
        for part in details
    ]
    return f"{text} #{_hash(''.join(parts))}"


async def import_fact(session: Session, fact: Mapping[str, Any], created_at: date | str) -> tuple[str, str, bool]:
    """Takes the body of a `remember`, and returns the memory's id, its namespace, and whether it is new."""
    if "ttl_secs" in fact:
        raise InvalidRequest("created_at excludes ttl_secs; set expires_at with update()", 400)
    time = _utc(created_at)
    content = _trimmed(fact["content"])
    metadata = fact.get("metadata", {})
    tags = sorted(fact.get("tags", []))
    author = session.agent_id or (await session.read("/api/v2/whoami")).body.get("agent_id")
    # The id outlasts an erasure, so it must not reveal the text.
    id = str(UUID(bytes=os.urandom(16), version=4))
    row = {
        "id": id,
        "namespace": fact.get("namespace", "global").strip(),
        "title": _title(content, [metadata, tags, time] if metadata or tags else [time]),
        "content": content,
        "tags": fact.get("tags", []),
        "metadata": {**metadata, **given(agent_id=author), "derived_title": _hash(content)},
        "tier": "long",
        "source": "api",
        "created_at": time,
        "updated_at": time,
    }
    report = (await session.write("POST", "/api/v1/import", {"memories": [row], "on_conflict": "skip"}, None)).body
    if report["errors"]:
        raise InvalidRequest(report["errors"][0].removeprefix(f"{id}: "), 400, report)
    return report["merged"].get(id, id), row["namespace"], report["created"] > 0
