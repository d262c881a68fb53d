"""A storage for CrewAI's memory: `Memory(storage=Storage(url))`. A scope is a space, and an id is a key."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from contextlib import contextmanager, suppress
from datetime import datetime, timezone
from functools import partial
from typing import Any

from ._adapters import id_texts, needs_extra, require, root_space
from ._client import AsyncClient, Target, client_for
from ._errors import Conflict, InvalidRequest
from ._large import RESERVED, LargeRecords
from ._records import Delete, DeletePrefix, Find, Get, Labels, Put, Record, Step
from ._values import Page

with needs_extra("crewai"):
    from crewai.memory.storage.backend import EmbeddingDimensionMismatchError
    from crewai.memory.types import MemoryRecord, ScopeInfo

__all__ = ["Storage"]

_OTHER_DIMENSION = re.compile(r"has (\d+) numbers, but the vectors in .* have (\d+)", re.DOTALL)
# A filter cannot look into a list, so the categories are stored again as the members of this object.
_CATEGORY_SET = "category_set"
_SAVE_ATTEMPTS = 20


@contextmanager
def _dimension_errors() -> Iterator[None]:
    """Raises CrewAI's own error for a vector of another dimension."""
    try:
        yield
    except InvalidRequest as error:
        if numbers := _OTHER_DIMENSION.search(str(error)):
            raise EmbeddingDimensionMismatchError(int(numbers[2]), int(numbers[1])) from error
        raise


def _utc(time: datetime) -> datetime:
    """CrewAI's own times have no zone, and are in UTC."""
    return time if time.tzinfo else time.replace(tzinfo=timezone.utc)


def _labels(scope: str | None) -> list[str]:
    require(str | None, scope=scope)
    return [label for label in (scope or "").split("/") if label]


def _value(memory: MemoryRecord) -> dict[str, Any]:
    return {
        **{name: member for name, member in memory if name != "embedding"},
        "created_at": memory.created_at.isoformat(),
        "last_accessed": memory.last_accessed.isoformat(),
        _CATEGORY_SET: {"#" + category: True for category in memory.categories},
    }


def _memory(record: Record) -> MemoryRecord:
    return MemoryRecord.model_validate({**record.value, "embedding": record.vectors[0] if record.vectors else None})


def _matches(record: Record, metadata: dict[str, Any] | None) -> bool:
    return all(record.value["metadata"].get(name) == wanted for name, wanted in (metadata or {}).items())


def _is_plain(name: str, wanted: Any) -> bool:
    """Whether a filter on this member means what `_matches` does. In a filter, `$` and `.` are syntax."""
    return wanted is not None and not name.startswith("$") and "." not in name


def _filter(categories: list[str] | None, metadata: dict[str, Any] | None) -> dict[str, Any] | None:
    """Returns the server's filter for any of the categories, and for the plain part of the metadata."""
    require(list | tuple | Set | None, categories=categories)
    require(Mapping | None, metadata_filter=metadata)
    parts: list[dict[str, Any]] = [
        {f"metadata.{name}": {"$eq": wanted}} for name, wanted in (metadata or {}).items() if _is_plain(name, wanted)
    ]
    if categories:
        parts.append({"$or": [{_CATEGORY_SET: {"#" + category: True}} for category in categories]})
    return {"$and": parts} if parts else None


class Storage:
    """CrewAI's `StorageBackend`. The vectors come from CrewAI's embedder, and a score is their cosine, at least 0.

    Args:
        url: The addresses of a cluster, a directory, or a client.
        root: The labels above the scopes. Storages with different roots are separate.
    """

    def __init__(self, url: Target, *, root: Labels | None = "crewai") -> None:
        self._client = client_for(url)
        self._root = root_space(root)

    def __deepcopy__(self, memo: object) -> "Storage":
        """CrewAI copies a crew with its memory. The copies share the store and its connections."""
        return self

    def save(self, records: list[MemoryRecord]) -> None:
        """Stores the records. Each replaces the one with its id, even in another scope."""
        self._client.run(self._save, records)

    async def asave(self, records: list[MemoryRecord]) -> None:
        """The asynchronous `save`."""
        await self._save(self._client.aio, records)

    def update(self, record: MemoryRecord) -> None:
        """Replaces the record with the same id, or adds it."""
        self.save([record])

    def search(
        self,
        query_embedding: list[float],
        scope_prefix: str | None = None,
        categories: list[str] | None = None,
        metadata_filter: dict[str, Any] | None = None,
        limit: int = 10,
        min_score: float = 0.0,
    ) -> list[tuple[MemoryRecord, float]]:
        """Returns the nearest records that pass the filters, with their scores."""
        return self._client.run(
            self._search, query_embedding, scope_prefix, categories, metadata_filter, limit, min_score
        )

    async def asearch(
        self,
        query_embedding: list[float],
        scope_prefix: str | None = None,
        categories: list[str] | None = None,
        metadata_filter: dict[str, Any] | None = None,
        limit: int = 10,
        min_score: float = 0.0,
    ) -> list[tuple[MemoryRecord, float]]:
        """The asynchronous `search`."""
        return await self._search(
            self._client.aio, query_embedding, scope_prefix, categories, metadata_filter, limit, min_score
        )

    def delete(
        self,
        scope_prefix: str | None = None,
        categories: list[str] | None = None,
        record_ids: list[str] | None = None,
        older_than: datetime | None = None,
        metadata_filter: dict[str, Any] | None = None,
    ) -> int:
        """Removes the records that meet all the given conditions, and returns their number."""
        return self._client.run(self._delete, scope_prefix, categories, record_ids, older_than, metadata_filter)

    async def adelete(
        self,
        scope_prefix: str | None = None,
        categories: list[str] | None = None,
        record_ids: list[str] | None = None,
        older_than: datetime | None = None,
        metadata_filter: dict[str, Any] | None = None,
    ) -> int:
        """The asynchronous `delete`."""
        return await self._delete(self._client.aio, scope_prefix, categories, record_ids, older_than, metadata_filter)

    def get_record(self, record_id: str) -> MemoryRecord | None:
        """Returns the record with this id, or None."""
        [page] = self._read([self._by_id(record_id, with_vectors=True)])
        return _memory(page[0]) if page else None

    def touch_records(self, record_ids: list[str]) -> None:
        """Sets `last_accessed`, except in records that change meanwhile."""
        now = {"last_accessed": datetime.now(timezone.utc).replace(tzinfo=None).isoformat()}
        pages = self._read(self._by_id(key, with_vectors=True) for key in id_texts(record_ids))
        steps = [
            Put(old.space, old.key, old.value | now, vectors=old.vectors, if_version=old.version, or_skip=True)
            for page in pages
            for old in page
        ]
        self._client.run(lambda client: self._records(client).write_all(steps))

    def list_records(self, scope_prefix: str | None = None, limit: int = 200, offset: int = 0) -> list[MemoryRecord]:
        """Returns a page of the records in a scope and below it, the last created first."""
        if limit <= 0 or offset < 0:
            return []
        found = self._all(scope_prefix)
        found.sort(key=lambda record: _utc(_memory(record).created_at), reverse=True)
        reads = (Get(record.space, record.key, with_vectors=True) for record in found[offset : offset + limit])
        return [_memory(record) for page in self._read(reads) for record in page]

    def get_scope_info(self, scope: str) -> ScopeInfo:
        """Describes a scope with all below it."""
        memories = [_memory(record) for record in self._all(scope)]
        times = [memory.created_at for memory in memories]
        return ScopeInfo(
            path="/" + "/".join(_labels(scope)),
            record_count=len(memories),
            categories=sorted({category for memory in memories for category in memory.categories}),
            oldest_record=min(times, key=_utc, default=None),
            newest_record=max(times, key=_utc, default=None),
            child_scopes=self.list_scopes(scope),
        )

    def list_scopes(self, parent: str = "/") -> list[str]:
        """Returns the scopes directly below `parent` that have records, in themselves or below."""
        prefix = self._space(parent)
        spaces = self._client.records.spaces(prefix=[*prefix, None], depth=len(prefix) + 1)
        return ["/" + "/".join(space.labels[len(self._root) :]) for space in spaces]

    def list_categories(self, scope_prefix: str | None = None) -> dict[str, int]:
        """Returns the number of records of each category."""
        found = self._all(scope_prefix)
        return dict(Counter(category for record in found for category in record.value["categories"]))

    def count(self, scope_prefix: str | None = None) -> int:
        """Returns the number of records in a scope and below it."""
        prefix = self._space(scope_prefix)
        reserved = partial(self._client.records.find, prefix=prefix, key_from=RESERVED, values=False)
        while True:
            # The counts include the records of split values, which must not change meanwhile.
            before = reserved()
            spaces = self._client.records.spaces(prefix=prefix, depth=max(1, len(prefix)), counts=True)
            if reserved() == before:
                return sum(space.count or 0 for space in spaces) - len(before)

    def reset(self, scope_prefix: str | None = None) -> None:
        """Removes the records in a scope and below it."""
        self._client.records.write([DeletePrefix(prefix=self._space(scope_prefix), allow_empty=True)])

    def _records(self, client: AsyncClient) -> LargeRecords:
        return LargeRecords(client, self._root, is_filtered=True)

    def _read(self, reads: Iterable[Get | Find]) -> list[Page[Record]]:
        return self._client.run(lambda client: self._records(client).read(reads))

    def _all(self, scope: str | None) -> Page[Record]:
        return self._read([Find(prefix=self._space(scope))])[0]

    def _space(self, scope: str | None) -> tuple[str, ...]:
        return (*self._root, *_labels(scope))

    def _by_id(self, key: str, scope: str | None = None, **options: Any) -> Find:
        require(str, record_id=key)
        return Find(prefix=self._space(scope), key_from=key, key_before=key + "\0", **options)

    async def _save(self, client: AsyncClient, memories: list[MemoryRecord]) -> None:
        latest = list({memory.id: memory for memory in memories}.values())
        with _dimension_errors():
            for _ in range(_SAVE_ATTEMPTS - 1):
                with suppress(Conflict):
                    return await self._replace(client, latest)
            await self._replace(client, latest)

    async def _replace(self, client: AsyncClient, memories: Sequence[MemoryRecord]) -> None:
        """Raises `Conflict` if a record changes meanwhile, because it could then end up in two scopes."""
        pages = await self._records(client).read(self._by_id(memory.id, values=False) for memory in memories)
        steps: list[Step] = []
        for memory, page in zip(memories, pages, strict=True):
            space = self._space(memory.scope)
            version = next((old.version for old in page if old.space == space), None)
            # CrewAI's default storage gives zeros for a record without an embedding.
            vector = memory.embedding if memory.embedding is not None and any(memory.embedding) else None
            steps.append(
                Put(space, memory.id, _value(memory), vector=vector, if_version=version, if_absent=not version)
            )
            steps += (Delete(old.space, old.key, if_version=old.version) for old in page if old.space != space)
        await self._records(client).write_all(steps)

    async def _search(
        self,
        client: AsyncClient,
        vector: list[float],
        scope: str | None,
        categories: list[str] | None,
        metadata: dict[str, Any] | None,
        limit: int,
        min_score: float,
    ) -> list[tuple[MemoryRecord, float]]:
        require(Iterable, query_embedding=vector)
        found: list[Record] = []
        cursor = None
        while len(found) < limit:
            with _dimension_errors():
                page = await self._records(client).find(
                    prefix=self._space(scope),
                    vector=vector,
                    filter=_filter(categories, metadata),
                    limit=limit if cursor is None else 1_000,
                    cursor=cursor,
                    with_vectors=True,
                )
            found += (record for record in page if _matches(record, metadata))
            if not (cursor := page.cursor):
                break
        scored = [(_memory(record), max(0.0, record.score or 0.0)) for record in found[:limit]]
        return [(memory, score) for memory, score in scored if score >= min_score]

    async def _delete(
        self,
        client: AsyncClient,
        scope: str | None,
        categories: list[str] | None,
        ids: list[str] | None,
        older_than: datetime | None,
        metadata: dict[str, Any] | None,
    ) -> int:
        require(datetime | None, older_than=older_than)
        wanted = _filter(categories, metadata)
        conditions = [it for it in (categories, ids, older_than, metadata) if it is not None]
        if conditions and not any(conditions) and not _labels(scope):
            return 0
        reads = [Find(prefix=self._space(scope), filter=wanted)]
        if ids is not None:
            reads = [self._by_id(key, scope, filter=wanted) for key in dict.fromkeys(id_texts(ids))]
        steps = [
            Delete(record.space, record.key)
            for page in await self._records(client).read(reads)
            for record in page
            if _matches(record, metadata) and (not older_than or _utc(_memory(record).created_at) < _utc(older_than))
        ]
        return sum(result.deleted for result in await self._records(client).write_all(steps))
