"""Records: values under exact names, written atomically and returned as they were sent."""

import base64
import dataclasses
import functools
import struct
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any, Literal

from ._arguments import OMITTED, WrongType, check, checked
from ._errors import InvalidRequest
from ._io import Blocking, blocking
from ._session import Session
from ._values import Erasure, Page, Result, given, optional_time, parse_erasure, parse_time, text_list

Labels = str | Sequence[str]
"""The labels of a space. A single text is one label, even if it contains a slash."""

Vector = Collection[float]
"""Up to 4,096 numbers, such as a list or a NumPy array. They are stored as 32-bit floats."""

# The most reads in a request, and the most records in a response.
_BATCH_MAX = 10_000


@dataclass(frozen=True)
class Record(Result):
    """A stored record. `value` is `bytes` or a JSON value, and None after a read with `values=False`."""

    space: tuple[str, ...]
    key: str
    value: Any
    version: int
    created_at: datetime
    updated_at: datetime
    expires_at: datetime | None = None
    ttl_secs: float | None = None
    text: str | None = None
    score: float | None = None
    """Set by a read with a `query`, or with a `vector`, when it is the cosine."""
    size: int | None = None
    """The bytes of the value. Set by a read with `values=False`."""
    vectors: list[list[float]] | None = None
    """Set by a read with `with_vectors=True`, if the record has any."""


@dataclass(frozen=True)
class Space(Result):
    """A space that has records. `count` is None unless counts were asked for."""

    labels: tuple[str, ...]
    count: int | None = None


@dataclass(frozen=True)
class StepResult(Result):
    """The outcome of a step: `key` and `version` of a put or append, `deleted` of a deletion, `record` of a pop."""

    key: str | None = None
    version: int | None = None
    deleted: int = 0
    record: Record | None = None
    skipped: bool = False


@dataclass(frozen=True, kw_only=True)
class _Conditional:
    """A failed condition raises `Conflict` for the whole write, or with `or_skip` skips only its step."""

    if_version: int | None = None
    if_absent: bool = False
    or_skip: bool = False


@dataclass(frozen=True)
class Put(_Conditional):
    """Stores `bytes` or a JSON value. Without `ttl_secs` it never expires.

    A query finds it by `text`, and a vector by its `vector` or the nearest of its `vectors`.
    """

    space: Labels
    key: str
    value: Any
    _: KW_ONLY
    text: str | None = None
    vector: Vector | None = None
    vectors: Iterable[Vector] | None = None
    ttl_secs: float | None = None


@dataclass(frozen=True)
class Delete(_Conditional):
    """Removes a record, if it exists."""

    space: Labels
    key: str


@dataclass(frozen=True)
class DeletePrefix:
    """Removes the records of one `space`, or of `prefix` and all spaces below it."""

    space: Labels | None = None
    _: KW_ONLY
    prefix: Labels | None = None
    key_prefix: str = OMITTED
    allow_empty: bool = False
    """Permits `prefix=[]` for all spaces, and `key_prefix=""` for all keys."""


@dataclass(frozen=True)
class Append:
    """Stores a value under a new key that sorts after those of all earlier appends."""

    space: Labels
    value: Any
    _: KW_ONLY
    text: str | None = None
    vector: Vector | None = None
    vectors: Iterable[Vector] | None = None
    ttl_secs: float | None = None


@dataclass(frozen=True)
class Pop:
    """Removes and returns the record with the greatest key, or with `oldest` the least, as a queue does."""

    space: Labels
    _: KW_ONLY
    oldest: bool = False
    if_version: int | None = None
    or_skip: bool = False


@dataclass(frozen=True)
class Check(_Conditional):
    """Only tests its condition."""

    space: Labels
    key: str


@dataclass(frozen=True)
class Get:
    """Reads one record. `renew` restarts its time to live."""

    space: Labels
    key: str
    _: KW_ONLY
    renew: bool = False
    with_vectors: bool = False


@dataclass(frozen=True)
class Find:
    """Reads the records of one `space`, or of `prefix` and all spaces below it. Without `limit` it reads all."""

    space: Labels | None = None
    _: KW_ONLY
    prefix: Labels | None = None
    key_prefix: str | None = None
    key_from: str | None = None
    key_before: str | None = None
    order: Literal["key", "version"] | None = None
    descending: bool = False
    filter: Mapping[str, Any] | None = None
    query: str | None = None
    vector: Vector | None = None
    limit: int | None = None
    offset: int | None = None
    cursor: str | None = None
    renew: bool = False
    values: bool = True
    with_vectors: bool = False


Step = Put | Delete | DeletePrefix | Append | Pop | Check

_OPERATIONS = {
    Put: "put",
    Delete: "delete",
    DeletePrefix: "delete_prefix",
    Append: "append",
    Pop: "pop",
    Check: "check",
}


def _packed(vector: Vector) -> str:
    """Returns a vector in base64, which is a quarter of the size of its numbers and much faster to write and read."""
    try:
        numbers = list(vector)
        return base64.b64encode(struct.pack(f"<{len(numbers)}f", *numbers)).decode()
    except (TypeError, OverflowError, struct.error) as error:
        raise ValueError(f"a vector must be a flat list of numbers that fit a 32-bit float: {error}") from None


@functools.cache
def _defaults(kind: type) -> dict[str, Any]:
    return {field.name: field.default for field in dataclasses.fields(kind)}


def _fields(operation: Step | Get | Find) -> dict[str, Any]:
    """Returns the JSON object of a step or a read, without the fields that have their default."""
    kind: type = type(operation)
    defaults = _defaults(kind)
    chosen = [(name, value) for name, value in vars(operation).items() if value is not defaults.get(name)]
    check(kind, chosen)
    fields: dict[str, Any] = {}
    for name, value in chosen:
        if name == "value" and isinstance(value, bytes | bytearray | memoryview):
            fields["bytes"] = base64.b64encode(value).decode()
        elif name == "vector":
            fields[name] = _packed(value)
        elif name == "vectors":
            fields[name] = [_packed(vector) for vector in value]
        else:
            fields[name] = text_list(value) if name in ("space", "prefix") else value
    return fields


def _step(step: Step) -> dict[str, Any]:
    if type(step) not in _OPERATIONS:
        raise TypeError(f"a step is a Put, Delete, DeletePrefix, Append, Pop or Check, not a {type(step).__name__}")
    fields = _fields(step)
    allow_empty = fields.pop("allow_empty", None)
    if not allow_empty and fields.get("prefix") == []:
        raise InvalidRequest("an empty prefix matches all spaces; to delete from them, pass allow_empty=True", 400)
    if allow_empty and fields.get("key_prefix") == "":
        del fields["key_prefix"]
    return {"op": _OPERATIONS[type(step)], **fields}


def _record(fields: Mapping[str, Any]) -> Record:
    return Record(
        tuple(fields["space"]),
        fields["key"],
        base64.b64decode(fields["bytes"]) if "bytes" in fields else fields.get("value"),
        fields["version"],
        parse_time(fields["created_at"]),
        parse_time(fields["updated_at"]),
        optional_time(fields.get("expires_at")),
        **{name: fields.get(name) for name in ("ttl_secs", "text", "score", "size", "vectors")},
    )


def _result(fields: Mapping[str, Any]) -> StepResult:
    record = _record(fields["record"]) if fields.get("record") else None
    return StepResult(fields.get("key"), fields.get("version"), fields.get("deleted", 0), record, "skipped" in fields)


def _remainder(read: Get | Find, page: Page[Record]) -> dict[str, Any]:
    """Returns the request for the records that `page` still lacks."""
    if not isinstance(read, Get | Find):
        raise WrongType(f"a read is a Get or a Find, not a {type(read).__name__}", 400)
    fields = _fields(read)
    if isinstance(read, Find):
        fields["limit"] = _BATCH_MAX if read.limit is None else min(read.limit - len(page), _BATCH_MAX)
    if page.cursor:
        fields.pop("offset", None)
        fields["cursor"] = page.cursor
    return fields


class AsyncRecords:
    """The records of a store, as `client.records`."""

    def __init__(self, session: Session) -> None:
        self._session = session

    @checked
    async def write(self, steps: Iterable[Step], *, idempotency_key: str | None = None) -> list[StepResult]:
        """Runs the steps in order, all or none, and returns a result for each."""
        body = [_step(step) for step in steps]
        if not body:
            return []
        reply = await self._session.write("POST", "/api/v2/write", {"steps": body}, idempotency_key)
        return [_result(fields) for fields in reply.body["results"]]

    @checked
    async def read(self, reads: Iterable[Get | Find]) -> list[Page[Record]]:
        """Returns the records of each read.

        The reads see one state if they fit into one response, which holds 10,000 records and 32 MiB. The rest is
        fetched by further requests, which may see later writes.
        """
        work = [(read, Page[Record]()) for read in reads]
        pages = [page for _, page in work]
        while work:
            batch, work = work[:_BATCH_MAX], work[_BATCH_MAX:]
            reply = await self._session.read("/api/v2/read", {"reads": [_remainder(*item) for item in batch]})
            for (read, page), result in zip(batch, reply.body["results"], strict=True):
                page += map(_record, result["records"])
                page.position, page.cursor = page.position or reply.position, result["cursor"]
                if page.cursor and (isinstance(read, Get) or read.limit is None or len(page) < read.limit):
                    work.append((read, page))
        return pages

    @checked
    async def spaces(
        self,
        *,
        prefix: str | Sequence[str | None] | None = None,
        suffix: str | Sequence[str | None] | None = None,
        depth: int | None = None,
        limit: int | None = None,
        offset: int | None = None,
        counts: bool = False,
    ) -> list[Space]:
        """Lists the spaces that have records, in order and cut to `depth`. None in a pattern matches any label."""
        patterns = {name: [labels] if isinstance(labels, str) else list(labels)
                    for name, labels in given(prefix=prefix, suffix=suffix).items()}  # fmt: skip
        spaces: list[Space] = []
        start = given(offset=offset)
        while limit is None or len(spaces) != limit:
            count = _BATCH_MAX if limit is None else min(limit - len(spaces), _BATCH_MAX)
            body = given(depth=depth, limit=count, counts=counts, **patterns, **start)
            page = (await self._session.read("/api/v2/spaces", body)).body
            spaces += (Space(tuple(row["space"]), row.get("count")) for row in page["spaces"])
            if not page["cursor"]:
                break
            start = {"cursor": page["cursor"]}
        return spaces

    async def get(self, space: Labels, key: str, *, renew: bool = False, with_vectors: bool = False) -> Record | None:
        """Returns a record, or None if there is none."""
        [page] = await self.read([Get(space, key, renew=renew, with_vectors=with_vectors)])
        return page[0] if page else None

    async def find(
        self,
        space: Labels | None = None,
        *,
        prefix: Labels | None = None,
        key_prefix: str | None = None,
        key_from: str | None = None,
        key_before: str | None = None,
        order: Literal["key", "version"] | None = None,
        descending: bool = False,
        filter: Mapping[str, Any] | None = None,
        query: str | None = None,
        vector: Vector | None = None,
        limit: int | None = None,
        offset: int | None = None,
        cursor: str | None = None,
        renew: bool = False,
        values: bool = True,
        with_vectors: bool = False,
    ) -> Page[Record]:
        """Returns the records of one `Find`."""
        read = Find(
            space, prefix=prefix, key_prefix=key_prefix, key_from=key_from, key_before=key_before, order=order,
            descending=descending, filter=filter, query=query, limit=limit, offset=offset, cursor=cursor, renew=renew,
            values=values, vector=vector, with_vectors=with_vectors,
        )  # fmt: skip
        return (await self.read([read]))[0]

    async def put(
        self,
        space: Labels,
        key: str,
        value: Any,
        *,
        text: str | None = None,
        vector: Vector | None = None,
        vectors: Iterable[Vector] | None = None,
        ttl_secs: float | None = None,
        if_version: int | None = None,
        if_absent: bool = False,
        idempotency_key: str | None = None,
    ) -> int:
        """Runs one `Put`, and returns the new version."""
        step = Put(
            space,
            key,
            value,
            text=text,
            vector=vector,
            vectors=vectors,
            ttl_secs=ttl_secs,
            if_version=if_version,
            if_absent=if_absent,
        )
        [result] = await self.write([step], idempotency_key=idempotency_key)
        assert result.version is not None
        return result.version

    async def delete(
        self, space: Labels, key: str, *, if_version: int | None = None, idempotency_key: str | None = None
    ) -> bool:
        """Runs one `Delete`, and returns whether the record existed."""
        [result] = await self.write([Delete(space, key, if_version=if_version)], idempotency_key=idempotency_key)
        return result.deleted > 0

    async def append(
        self,
        space: Labels,
        value: Any,
        *,
        text: str | None = None,
        vector: Vector | None = None,
        vectors: Iterable[Vector] | None = None,
        ttl_secs: float | None = None,
        idempotency_key: str | None = None,
    ) -> str:
        """Runs one `Append`, and returns the new key."""
        step = Append(space, value, text=text, vector=vector, vectors=vectors, ttl_secs=ttl_secs)
        [result] = await self.write([step], idempotency_key=idempotency_key)
        assert result.key is not None
        return result.key

    async def pop(
        self, space: Labels, *, oldest: bool = False, if_version: int | None = None, idempotency_key: str | None = None
    ) -> Record | None:
        """Runs one `Pop`, and returns the record, or None if the space is empty."""
        [result] = await self.write([Pop(space, oldest=oldest, if_version=if_version)], idempotency_key=idempotency_key)
        return result.record

    @checked
    async def erase(
        self,
        space: Labels = OMITTED,
        key: str = OMITTED,
        *,
        prefix: Labels = OMITTED,
        labels: bool = False,
        idempotency_key: str | None = None,
    ) -> Erasure:
        """Removes a record, a space, or `prefix` and all spaces below it from the files of all nodes, for good.

        With `labels`, the last label of `prefix` and those below it are removed from the audit log too.
        """
        places = {
            name: text_list(value) for name, value in (("space", space), ("prefix", prefix)) if value is not OMITTED
        }
        if len(places) != 1 or not all(places.values()):
            raise InvalidRequest("erase() needs either a space or a prefix, with at least one label", 400)
        body = given(key=None if key is OMITTED else key, labels=labels or None, **places)
        return parse_erasure((await self._session.write("POST", "/api/v2/erase", body, idempotency_key)).body)


class Records(Blocking[AsyncRecords]):
    """The records of a store, as `client.records`."""

    write = blocking(AsyncRecords.write)
    read = blocking(AsyncRecords.read)
    spaces = blocking(AsyncRecords.spaces)
    get = blocking(AsyncRecords.get)
    find = blocking(AsyncRecords.find)
    put = blocking(AsyncRecords.put)
    delete = blocking(AsyncRecords.delete)
    append = blocking(AsyncRecords.append)
    pop = blocking(AsyncRecords.pop)
    erase = blocking(AsyncRecords.erase)
