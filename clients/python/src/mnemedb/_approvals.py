"""The writes that a policy holds back until somebody approves them."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._arguments import checked
from ._session import Session
from ._values import Result, parse_time, segment

_PATH = "/api/v1/pending"


@dataclass(frozen=True)
class Request(Result):
    """A write that waits for approval."""

    id: str
    action: str
    """`store`, `update`, `delete` or `promote`."""
    namespace: str
    requested_by: str
    requested_at: datetime
    content: str | None
    """The text that it would write."""
    current_content: str | None
    """The text that it would replace or remove."""


def _request(row: Mapping[str, Any]) -> Request:
    return Request(
        id=row["id"],
        action=row["action_type"],
        namespace=row["namespace"],
        requested_by=row["requested_by"],
        requested_at=parse_time(row["requested_at"]),
        content=row["payload"].get("content") if row["action_type"] in ("store", "update") else None,
        current_content=(row.get("replaces") or {}).get("content"),
    )


class Approvals:
    """The methods of `AsyncClient` that review writes."""

    _session: Session

    async def pending(self) -> list[Request]:
        """Lists the undecided requests, newest first."""
        requests: list[Request] = []
        cursor = ""
        while cursor is not None:
            page = (await self._session.read(_PATH, status="pending", cursor=cursor)).body
            requests += map(_request, page["pending"])
            cursor = page["next"]
        return requests

    @checked
    async def approve(self, id: str, *, idempotency_key: str | None = None) -> bool:
        """Approves a request. Returns whether it was carried out, and False if it needs more votes."""
        reply = await self._session.write("POST", f"{_PATH}/{segment(id)}/approve", None, idempotency_key)
        return bool(reply.body["approved"])

    @checked
    async def reject(self, id: str, *, idempotency_key: str | None = None) -> None:
        """Rejects a request."""
        await self._session.write("POST", f"{_PATH}/{segment(id)}/reject", None, idempotency_key)
