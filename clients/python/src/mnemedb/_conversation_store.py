"""Pydantic AI's conversations as records. The spaces below the root are:

    conversations   a conversation's record, by its id
    recent, scopes  copies of it, by time and by scope and time, so that a list is one read
    messages        an entry's message, by the entry's id
    links           an entry's nearest ancestors, and how many entries and conversations point at it
    unused          the entries at which nothing points, until a deletion removes them

Every write is conditional on the versions that it was computed from, and starts again if one has changed.
"""

import json
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import timezone
from typing import Any, TypedDict

from ._adapters import needs_extra, require, root_space
from ._client import Target, client_for
from ._errors import Conflict
from ._large import LargeRecords
from ._records import Check, Delete, Get, Labels, Put, Record, Step

with needs_extra("pydantic-ai"):
    from pydantic import TypeAdapter
    from pydantic_ai import conversation_store
    from pydantic_ai.conversation_store import (
        ConversationConflict,
        ConversationDetails,
        ConversationEntry,
        ConversationRecord,
    )
    from pydantic_ai.messages import ModelMessagesTypeAdapter

# A history is read, and deleted, with one request for this many entries.
_ANCESTORS_MAX = 32
_RECORD = TypeAdapter(ConversationRecord)


class _Link(TypedDict):
    ancestors: list[str]
    """The parent comes first."""
    uses: int


class ConversationStore(conversation_store.ConversationStore):
    """Keeps conversations in Mneme. A save is atomic, and a deletion removes the messages that no fork shares.

    Args:
        url: The addresses of nodes, a directory, or a client.
        root: The space below which the records are kept.
    """

    def __init__(self, url: Target, *, root: Labels | None = ("pydantic_ai", "conversations")) -> None:
        self._records = LargeRecords(client_for(url).aio, root_space(root))
        self._conversations, self._recent, self._scopes, self._messages, self._links, self._unused = (
            [*root_space(root), label] for label in ("conversations", "recent", "scopes", "messages", "links", "unused")
        )

    async def read_record(self, conversation_id: str) -> ConversationRecord | None:
        if not isinstance(conversation_id, str):
            return None
        row = await self._records.get(self._conversations, conversation_id)
        return _record(row) if row else None

    async def read_records(self, *, scope: str | None = None, limit: int | None = None) -> list[ConversationRecord]:
        require(str | None, scope=scope)
        if limit == 0:
            return []
        space, prefix = (self._recent, None) if scope is None else (self._scopes, json.dumps(scope))
        rows = await self._records.find(space, key_prefix=prefix, descending=True, limit=limit)
        return [_record(row) for row in rows]

    async def read_entry(self, entry_id: str) -> ConversationEntry:
        require(str, entry_id=entry_id)
        [entry] = await self.read_history(entry_id, limit=1)
        return entry

    async def read_history(self, head_id: str | None, *, limit: int | None = None) -> list[ConversationEntry]:
        entries: list[ConversationEntry] = []
        ids = [] if head_id is None else [head_id]
        while ids := ids if limit is None else ids[: max(0, limit - len(entries))]:
            reads = [Get(self._links, ids[-1]), *(Get(self._messages, entry_id) for entry_id in ids)]
            link, *pages = await self._records.read(reads)
            if not link or not all(pages):
                raise KeyError(f"the history that ends in entry {head_id!r} is missing or incomplete")
            entries += (_entry(row) for [row] in pages)
            ids = link[0].value["ancestors"]
        return entries[::-1]

    async def write_record(
        self,
        record: ConversationRecord,
        *,
        new_entries: Sequence[ConversationEntry] = (),
        expected_revision: str | None,
    ) -> None:
        require(str | None, scope=record.scope)
        messages = [Put(self._messages, entry.id, _entry_value(entry)) for entry in new_entries]
        while True:
            stored, version = await self._expect(record.conversation_id, expected_revision)
            if stored:
                record = replace(record, title=stored.title, metadata=stored.metadata)
            links = await self._relink(record.conversation_id, stored, record, new_entries)
            if await self._commit([*self._replace(stored, record, version), *links, *messages]):
                return

    async def write_details(
        self,
        conversation_id: str,
        details: ConversationDetails,
        *,
        expected_revision: str,
        expected: ConversationDetails | None = None,
    ) -> ConversationRecord:
        if unknown := {*details, *(expected or ())} - {"title", "metadata"}:
            raise NotImplementedError(f"only the title and metadata can be updated, not {', '.join(sorted(unknown))}")
        while True:
            stored, version = await self._expect(conversation_id, expected_revision)
            if not stored or _record_value(replace(stored, **(expected or {}))) != _record_value(stored):
                raise ConversationConflict(conversation_id)
            record = replace(stored, **details)
            if await self._commit(self._replace(stored, record, version)):
                return _RECORD.validate_python(_record_value(record))

    async def delete_record(self, conversation_id: str, *, expected_revision: str) -> None:
        while True:
            stored, version = await self._expect(conversation_id, expected_revision)
            links = await self._relink(conversation_id, stored, None, ())
            if await self._commit([*self._replace(stored, None, version), *links]):
                break
        # This also finishes any deletion that was interrupted.
        while unused := await self._records.find(self._unused, limit=1):
            await self._commit(await self._release(unused[0]))

    async def _expect(self, conversation_id: str, revision: str | None) -> tuple[ConversationRecord | None, int | None]:
        """Returns the stored record and its version, provided that it has this revision."""
        row = await self._records.get(self._conversations, conversation_id)
        if (row.value["revision"] if row else None) != revision:
            raise ConversationConflict(conversation_id)
        return (_record(row), row.version) if row else (None, None)

    async def _commit(self, steps: list[Step]) -> bool:
        try:
            await self._records.write(steps)
        except Conflict:
            return False
        return True

    def _names(self, record: ConversationRecord) -> list[tuple[Labels, str]]:
        """Returns where a record and its copies are. A scope is quoted, so that none is a prefix of another."""
        time = record.updated_at.astimezone(timezone.utc).isoformat(timespec="microseconds")
        key = f"{time} {record.conversation_id}"
        scoped = [] if record.scope is None else [(self._scopes, f"{json.dumps(record.scope)} {key}")]
        return [(self._conversations, record.conversation_id), (self._recent, key), *scoped]

    def _replace(
        self, old: ConversationRecord | None, new: ConversationRecord | None, version: int | None
    ) -> list[Step]:
        before, after = (self._names(record) if record else [] for record in (old, new))
        value = _record_value(new) if new else None
        return [
            *(Check(*name, if_version=version, if_absent=version is None) for name in (before or after)[:1]),
            *(Delete(*name) for name in before if name not in after),
            *(Put(*name, value) for name in after),
        ]

    async def _read_links(self, ids: Iterable[str]) -> dict[str, Record]:
        pages = await self._records.read(Get(self._links, entry_id) for entry_id in ids)
        return {row.key: row for page in pages for row in page}

    def _write_link(self, entry_id: str, link: _Link, old: Record | None) -> list[Step]:
        steps: list[Step] = [
            Put(self._links, entry_id, link, if_version=old.version if old else None, if_absent=not old)
        ]
        if not link["uses"]:
            steps.append(Put(self._unused, entry_id, None))
        elif old and not old.value["uses"]:
            steps.append(Delete(self._unused, entry_id))
        return steps

    async def _relink(
        self,
        conversation_id: str,
        old: ConversationRecord | None,
        new: ConversationRecord | None,
        entries: Sequence[ConversationEntry],
    ) -> list[Step]:
        """Returns the steps that link new entries, and move a conversation's uses from its old tips to its new ones."""
        changes = Counter(_tips(new))
        changes.subtract(_tips(old))
        ids = {entry_id for entry_id, change in changes.items() if change}
        ids.update(entry_id for entry in entries for entry_id in (entry.id, entry.parent_id) if entry_id is not None)
        rows = await self._read_links(ids)
        links: dict[str, _Link] = {entry_id: row.value.copy() for entry_id, row in rows.items()}
        for entry in entries:
            if entry.id in links:
                continue
            ancestors = []
            if entry.parent_id is not None:
                if entry.parent_id not in links:
                    raise ConversationConflict(conversation_id)
                ancestors = [entry.parent_id, *links[entry.parent_id]["ancestors"]][:_ANCESTORS_MAX]
                changes[entry.parent_id] += 1
            links[entry.id] = {"ancestors": ancestors, "uses": 0}
        for entry_id, change in changes.items():
            if entry_id in links:
                links[entry_id]["uses"] += change
            elif change > 0:
                raise ConversationConflict(conversation_id)
        return [step for key, link in links.items() for step in self._write_link(key, link, rows.get(key))]

    async def _release(self, unused: Record) -> list[Step]:
        """Returns the steps that delete an unused entry, and the nearest ancestors that only it leads to."""
        steps: list[Step] = [Delete(self._unused, unused.key, if_version=unused.version)]
        if not (tip := await self._records.get(self._links, unused.key)):
            return steps
        ancestors = tip.value["ancestors"]
        doomed = [tip]
        for row in (await self._read_links(ancestors)).values():
            if row.value["uses"] > 1 or (len(ancestors) == _ANCESTORS_MAX and row.key == ancestors[-1]):
                link: _Link = {"ancestors": row.value["ancestors"], "uses": row.value["uses"] - 1}
                steps += self._write_link(row.key, link, row)
                break
            doomed.append(row)
        for row in doomed:
            steps += (Delete(self._links, row.key, if_version=row.version), Delete(self._messages, row.key))
        return steps


def _tips(record: ConversationRecord | None) -> list[str]:
    return [tip for tip in (record.head_id, *record.branches) if tip is not None] if record else []


def _record(row: Record) -> ConversationRecord:
    return _RECORD.validate_python(row.value)


def _record_value(record: ConversationRecord) -> Any:
    value = _RECORD.dump_python(record, mode="json", warnings=False)
    # A record that cannot be read back would break every list that includes it.
    _RECORD.validate_python(value)
    return value


def _entry(row: Record) -> ConversationEntry:
    [message] = ModelMessagesTypeAdapter.validate_python([row.value["message"]])
    return ConversationEntry(id=row.key, parent_id=row.value["parent_id"], kind=row.value["kind"], message=message)


def _entry_value(entry: ConversationEntry) -> dict[str, Any]:
    [message] = ModelMessagesTypeAdapter.dump_python([entry.message], mode="json")
    return {"parent_id": entry.parent_id, "kind": entry.kind, "message": message}
