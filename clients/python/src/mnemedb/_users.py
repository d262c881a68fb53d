"""What an application needs for each of its users: a namespace, the text for a prompt, an export and an erasure."""

import logging
import re
import unicodedata
from collections.abc import Mapping
from datetime import datetime, tzinfo
from typing import Any
from uuid import UUID

from ._arguments import OMITTED, checked
from ._erasure import SHARD, NamespaceErasure, erase_subtree
from ._errors import InvalidRequest
from ._records import AsyncRecords
from ._session import Call, Session
from ._values import given, well_formed

UserID = str | int | UUID

_ESCAPED = re.compile(r"[%/\\\s\x00-\x1f\x7f-\x9f]|^\.\.?$|^\*\*?$")
_ESCAPED_UNLESS_COMPOSED = re.compile(r"[^!-~]|[%/\\]")


@checked
def user_namespace(user_id: UserID) -> str:
    """Returns `users/ID`. Special characters are escaped, so that no two ids share a namespace or are nested."""
    name = str(user_id)
    if not name.strip():
        raise InvalidRequest("user_id must not be empty", 400)
    escaped = _ESCAPED if unicodedata.is_normalized("NFC", name) else _ESCAPED_UNLESS_COMPOSED
    return "users/" + escaped.sub(lambda found: "".join(f"%{byte:02X}" for byte in found[0].encode()), name)


def utc_offset_minutes(timezone: tzinfo | None) -> int | None:
    """Returns the present offset of a time zone, or of this machine's. UTC needs none."""
    offset = datetime.now().astimezone(timezone).utcoffset()
    return int(offset.total_seconds() / 60) if offset else None


def _logging_warning(body: Mapping[str, Any]) -> Mapping[str, Any]:
    if body.get("warning"):
        logging.getLogger("mnemedb").warning("%s", body["warning"])
    return body


class Users:
    """The methods of `AsyncClient` that concern a user of an application."""

    _session: Session
    records: AsyncRecords

    @checked
    async def context(
        self,
        query: str = "",
        *,
        namespace: str,
        filter: Mapping[str, Any] = OMITTED,
        budget_tokens: int | None = None,
        timezone: tzinfo | None = None,
    ) -> str:
        """Returns the text to add to a prompt: the namespace's pinned facts, and the current ones that match `query`.

        It is empty if there are none. `timezone` is the user's, for dates and for words such as *yesterday*.
        """
        body = given(
            query=well_formed(query), namespace=namespace, filter=None if filter is OMITTED else filter,
            budget_tokens=budget_tokens, utc_offset_minutes=utc_offset_minutes(timezone),
        )  # fmt: skip
        return str(_logging_warning((await self._session.read("/api/v2/context", body)).body)["text"])

    @checked
    async def erase_user(self, user_id: UserID, *, wait_secs: float = 2) -> NamespaceErasure:
        """Erases `user_namespace(user_id)` as `erase_namespace` does, and what the adapters have stored for that id."""
        return await erase_subtree(self._session, user_namespace(user_id), wait_secs, is_user=True)

    @checked
    async def export_user(self, user_id: UserID) -> dict[str, Any]:
        """Returns what `erase_user` would erase, without history, as JSON values.

        `mneme import` restores her namespace from it, but not `adapter_records`, which are the adapters' records
        elsewhere. `not_exported` names similar places.
        """
        namespace = user_namespace(user_id)
        export = dict((await self._session.read("/api/v2/export", namespace=namespace)).body)
        own: set[tuple[str, ...]] = set()
        similar: set[str] = set()
        shards = (await self._session.read("/api/v2/shards")).body["shards"]
        for shard in [row["name"] for row in shards] or [None]:
            headers = given(**{SHARD: shard})
            call = Call("GET", "/api/v2/export/similar", query={"namespace": namespace}, headers=headers)
            places = _logging_warning((await self._session.send(call)).body)
            own.update(map(tuple, places["user_spaces"]))
            similar.update(places["namespaces"], places["spaces"], (scope["root"] for scope in places["scopes"]))
        export["adapter_records"] = [
            record.to_dict() for space in sorted(own) for record in await self.records.find(prefix=space)
        ]
        exported = {"/".join(label.replace("/", "\\") for label in space) for space in own}
        export["not_exported"] = sorted(similar - exported)
        return export
