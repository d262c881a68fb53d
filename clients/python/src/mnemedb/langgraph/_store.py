"""LangGraph's long-term store. An item is a record, and its namespace is the record's space below a root."""

import dataclasses
import datetime
import enum
import math
import uuid
import warnings
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from langgraph.store.base import (
    BaseStore,
    GetOp,
    IndexConfig,
    Item,
    ListNamespacesOp,
    Op,
    PutOp,
    Result,
    SearchItem,
    SearchOp,
    TTLConfig,
    validate_op_namespace,
)
from langgraph.store.base.embed import get_text_at_path

from .._adapters import write_all
from .._client import AsyncClient, Target, client_for
from .._records import Delete, Find, Get, Labels, Put, Record
from .._values import text_list

_TEXT_BYTES_MAX = 1 << 20
_WHOLE_VALUE = "$"
_BEYOND_FLOATS = 10**400


def _plain(value: Any) -> Any:
    """Converts to JSON's types those Python types that LangGraph's database stores also accept."""
    if isinstance(value, Mapping):
        return {_plain(name): _plain(member) for name, member in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(element) for element in value]
    if isinstance(value, enum.Enum):
        return _plain(value.value)
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return _plain(dataclasses.asdict(value))
    return str(value) if isinstance(value, uuid.UUID) else value


def _lines(value: Any) -> Iterator[str]:
    """Yields a value as `name: text` lines. In JSON, the `n` of an escaped line break would join the next word."""
    if isinstance(value, dict):
        for name, member in value.items():
            yield f"{name}: " + "\n".join(_lines(member))
    elif isinstance(value, list):
        for element in value:
            yield from _lines(element)
    elif value is not None:
        yield str(value)


def _text(value: dict[str, Any], paths: list[str]) -> str | None:
    """Returns the text by which a query finds a value."""
    parts = (_lines(value) if path == _WHOLE_VALUE else get_text_at_path(value, path) for path in paths)
    text = "\n".join(line for part in parts for line in part).strip().encode(errors="replace")
    if len(text) > _TEXT_BYTES_MAX:
        warnings.warn("the item is stored whole, but a query searches only its first MiB of text", stacklevel=2)
    return text[:_TEXT_BYTES_MAX].decode(errors="ignore") or None


def _finite(wanted: Any) -> Any:
    """Rewrites comparisons with NaN and the infinities, which no stored value can be and JSON cannot express."""
    if not isinstance(wanted, dict):
        return _finite({"$eq": wanted}) if isinstance(wanted, float) else wanted
    rewritten: dict[str, Any] = {}
    for name, operand in wanted.items():
        if not (name.startswith("$") and isinstance(operand, float)) or math.isfinite(operand):
            rewritten[name] = operand if name.startswith("$") else _finite(operand)
        elif math.isinf(operand):
            rewritten[name] = _BEYOND_FLOATS if operand > 0 else -_BEYOND_FLOATS
        else:
            rewritten["$nin" if name == "$ne" else "$in"] = []
    return rewritten


def _filter(conditions: dict[str, Any] | None) -> dict[str, Any] | None:
    """Returns the server's filter. In LangGraph, a missing member equals None."""
    parts: list[dict[str, Any]] = []
    for name, wanted in _plain(conditions or {}).items():
        if wanted in (None, {"$eq": None}):
            parts.append({"$or": [{name: None}, {name: {"$exists": False}}]})
            continue
        parts.append({name: _finite(wanted)})
        if isinstance(wanted, dict) and ("$ne", None) in wanted.items():
            parts.append({name: {"$exists": True}})
    return {"$and": parts} if parts else None


def _pattern(paths: list[tuple[str, ...]]) -> list[str | None] | None:
    """Merges paths that begin at the same label, with None for `*`. Returns None if they contradict each other."""
    columns = [
        {path[position] for path in paths if position < len(path)} - {"*"}
        for position in range(max(map(len, paths), default=0))
    ]
    return None if any(len(labels) > 1 for labels in columns) else [min(labels, default=None) for labels in columns]


class Store(BaseStore):
    """A LangGraph store that searches by words and meaning, without an embedding service.

    Args:
        url: The addresses of a cluster, a directory, or a client.
        index: `{"fields": [...]}` names the paths that a query searches. The default is the whole value.
        ttl: The default lifetime in minutes, and whether a read renews it.
        root: The labels above the namespaces. Stores with different roots are separate.
    """

    supports_ttl = True

    def __init__(
        self,
        url: Target,
        *,
        index: IndexConfig | None = None,
        ttl: TTLConfig | None = None,
        root: Labels = ("langgraph", "store"),
    ) -> None:
        if index and index.get("embed"):
            warnings.warn("index['embed'] is not used, because Mneme embeds texts with its own model", stacklevel=2)
        self.ttl_config = ttl
        self._client = client_for(url)
        self._root = tuple(text_list(root) or ())
        self._paths = (index.get("fields") if index else None) or [_WHOLE_VALUE]

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        """Runs the reads, and then all writes together."""
        return self._client.run(self._batch, list(ops))

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        """Runs the reads, and then all writes together."""
        return await self._batch(self._client.aio, list(ops))

    async def _batch(self, client: AsyncClient, ops: list[Op]) -> list[Result]:
        results: list[Result] = [None] * len(ops)
        reads: dict[int, Get | Find] = {}
        steps: list[Put | Delete] = []
        for position, op in enumerate(ops):
            validate_op_namespace(op)
            if isinstance(op, GetOp):
                reads[position] = Get((*self._root, *op.namespace), op.key, renew=bool(op.refresh_ttl))
            elif isinstance(op, SearchOp) and op.limit == 0:
                results[position] = []
            elif isinstance(op, SearchOp):
                reads[position] = self._find(op)
            elif isinstance(op, ListNamespacesOp):
                results[position] = await self._namespaces(client, op)
            elif isinstance(op, PutOp):
                steps.append(self._step(op))
            else:
                raise ValueError(f"{type(op).__name__} is not an operation of a LangGraph store")
        for (position, read), page in zip(reads.items(), await client.records.read(reads.values()), strict=True):
            if isinstance(read, Find):
                results[position] = [SearchItem(**self._item(record), score=record.score) for record in page]
            elif page:
                results[position] = Item(**self._item(page[0]))
        await write_all(client, steps)
        return results

    def _item(self, record: Record) -> dict[str, Any]:
        return {
            "namespace": record.space[len(self._root) :],
            "key": record.key,
            "value": record.value,
            "created_at": record.created_at,
            "updated_at": record.updated_at,
        }

    def _step(self, op: PutOp) -> Put | Delete:
        space = (*self._root, *op.namespace)
        if op.value is None or (op.ttl is not None and op.ttl <= 0):
            return Delete(space, op.key)
        value = _plain(op.value)
        paths = self._paths if op.index is None else op.index or []
        return Put(space, op.key, value, text=_text(value, paths), ttl_secs=None if op.ttl is None else op.ttl * 60)

    def _find(self, op: SearchOp) -> Find:
        query = op.query if op.query and op.query.strip() else None
        return Find(
            prefix=(*self._root, *op.namespace_prefix),
            filter=_filter(op.filter),
            query=query,
            order=None if query else "version",
            descending=not query,
            limit=op.limit,
            offset=op.offset,
            renew=bool(op.refresh_ttl),
        )

    async def _namespaces(self, client: AsyncClient, op: ListNamespacesOp) -> list[tuple[str, ...]]:
        conditions = op.match_conditions or ()
        if unknown := {condition.match_type for condition in conditions} - {"prefix", "suffix"}:
            raise ValueError(f"a match type is 'prefix' or 'suffix', not {min(unknown)!r}")
        prefix = _pattern([tuple(path) for kind, path in conditions if kind == "prefix"])
        suffix = _pattern([tuple(reversed(path)) for kind, path in conditions if kind == "suffix"])
        if prefix is None or suffix is None:
            return []
        # The padding keeps the suffix from matching the labels of the root.
        padding = [None] * (len(suffix) - len(prefix))
        spaces = await client.records.spaces(
            prefix=[*self._root, *prefix, *padding],
            suffix=suffix[::-1],
            depth=None if op.max_depth is None else len(self._root) + op.max_depth,
            limit=op.limit,
            offset=op.offset,
        )
        return [space.labels[len(self._root) :] for space in spaces]
