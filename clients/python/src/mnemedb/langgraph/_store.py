"""LangGraph's long-term store. An item is a record, and its namespace is the record's space below a root."""

import asyncio
import dataclasses
import datetime
import enum
import math
import uuid
import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from types import NoneType
from typing import Any, NamedTuple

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
from langgraph.store.base.embed import ensure_embeddings, get_text_at_path

from .._adapters import require, root_space
from .._client import AsyncClient, Target, client_for
from .._large import LargeRecords
from .._records import Delete, Find, Get, Labels, Put, Record, Vector
from .._values import text_list, well_formed

_COMPARISONS = ("eq", "ne", "gt", "gte", "lt", "lte", "in", "nin", "contains")
_TEXT_BYTES_MAX = 1 << 20
_WHOLE_VALUE = "$"
_BEYOND_FLOATS = 10**400


class _Vectors(NamedTuple):
    """The embeddings that a batch needs, by text. Some models embed a query differently from a document."""

    of_texts: dict[str, Vector]
    of_queries: dict[str, Vector]


def _plain(value: Any, keeps_floats: bool = False) -> Any:
    """Converts to JSON's types as LangGraph's database stores do, which store NaN and the infinities as null."""
    if type(value) in (str, int, bool, NoneType):
        return value
    if isinstance(value, Mapping):
        return {_plain(name): _plain(member, keeps_floats) for name, member in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(element) for element in value]
    if isinstance(value, enum.Enum):
        return _plain(value.value, keeps_floats)
    if isinstance(value, float):
        return value if keeps_floats or math.isfinite(value) else None
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return _plain(dataclasses.asdict(value))
    if hasattr(value, "tolist"):  # NumPy's numbers and arrays
        return _plain(value.tolist(), keeps_floats)
    return str(value) if isinstance(value, uuid.UUID) else value


def _check(op: Op) -> None:
    """Refuses arguments of a wrong type, which could select more than was meant."""
    if isinstance(op, GetOp | PutOp):
        require(tuple | list | str, namespace=op.namespace)
    elif isinstance(op, SearchOp):
        require(tuple | list | str, namespace_prefix=op.namespace_prefix)
        require(Mapping | None, filter=op.filter)
    elif isinstance(op, ListNamespacesOp):
        for condition in op.match_conditions or ():
            require(tuple | list | str, **{condition.match_type: condition.path})
    if isinstance(op, PutOp) and isinstance(op.ttl, bool):
        raise TypeError("ttl must be a number of minutes or None, not bool")
    validate_op_namespace(op)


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


def _without_bare_operators(conditions: dict[str, Any]) -> dict[str, Any]:
    """In LangGraph, names such as `or` and `in` are members. A node takes them for operators that lack their `$`."""
    result: dict[str, Any] = {}
    for name, wanted in conditions.items():
        if name.startswith("$") or not isinstance(wanted, dict | list) or wanted == {}:
            result[name] = wanted
        elif isinstance(wanted, list):
            result[name] = {"$eq": wanted}
        else:
            inner = _without_bare_operators(wanted)
            result |= {f"{name}.{key}": inner.pop(key) for key in _COMPARISONS if key in inner}
            result |= {name: inner} if inner else {}
    return result


def _filter(conditions: dict[str, Any] | None) -> dict[str, Any] | None:
    """Returns the server's filter. In LangGraph, a missing member equals None."""
    parts: list[dict[str, Any]] = []
    for name, wanted in _plain(conditions or {}, keeps_floats=True).items():
        if wanted in (None, {"$eq": None}):
            parts.append({"$or": [{name: None}, {name: {"$exists": False}}]})
            continue
        parts.append(_without_bare_operators({name: _finite(wanted)}))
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


def _is_exact(path: Sequence[str]) -> bool:
    """A text selects only its own namespace. Its characters are the labels, so as a prefix "ann" would cover "anna"."""
    return isinstance(path, str)


def _query(op: Op) -> str | None:
    return well_formed(op.query) if isinstance(op, SearchOp) and op.query and op.query.strip() else None


class Store(BaseStore):
    """A LangGraph store. It searches by words and meaning without an embedding service, or by your embeddings.

    Args:
        url: The addresses of a cluster, a directory, or a client.
        index: `{"fields": [...]}` names the paths that a query searches. The default is the whole value.
            With `"embed"`, each text at those paths gets a vector of `"dims"` numbers, and the best one is the score.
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
        root: Labels | None = ("langgraph", "store"),
    ) -> None:
        self.index_config: dict[str, Any] = dict(index or {})
        embed = self.index_config.get("embed")
        self.embeddings = None if embed is None else ensure_embeddings(embed)
        self.ttl_config = ttl
        self._client = client_for(url)
        self._root = root_space(root)
        # LangGraph's SQLite store calls the paths `text_fields`.
        paths = self.index_config.get("fields") or self.index_config.get("text_fields")
        self._paths = text_list(paths) or [_WHOLE_VALUE]

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        """Runs the reads, and then all writes together."""
        ops = list(ops)
        texts, queries = self._to_embed(ops)
        vectors = _Vectors({}, {})
        if self.embeddings is not None:
            vectors = _Vectors(
                self._by_text(texts, self.embeddings.embed_documents(texts) if texts else []),
                self._by_text(queries, [self.embeddings.embed_query(query) for query in queries]),
            )
        return self._client.run(self._batch, ops, vectors)

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        """Runs the reads, and then all writes together."""
        ops = list(ops)
        texts, queries = self._to_embed(ops)
        vectors = _Vectors({}, {})
        if self.embeddings is not None:
            vectors = _Vectors(
                self._by_text(texts, await self.embeddings.aembed_documents(texts) if texts else []),
                self._by_text(queries, await asyncio.gather(*map(self.embeddings.aembed_query, queries))),
            )
        return await self._batch(self._client.aio, ops, vectors)

    def _indexed_paths(self, op: PutOp) -> list[str]:
        return self._paths if op.index is None else text_list(op.index or None) or []

    def _embedded_texts(self, op: Op) -> list[str]:
        """Returns the texts that LangGraph's own stores embed for a put, except empty ones, which services refuse."""
        if self.embeddings is None or not isinstance(op, PutOp) or op.value is None:
            return []
        value = _plain(op.value)
        texts = (text for path in self._indexed_paths(op) for text in get_text_at_path(value, path))
        return list(dict.fromkeys(filter(None, texts)))

    def _to_embed(self, ops: list[Op]) -> tuple[list[str], list[str]]:
        """Returns the distinct texts and queries of a batch."""
        texts = dict.fromkeys(text for op in ops for text in self._embedded_texts(op))
        return list(texts), list(dict.fromkeys(filter(None, map(_query, ops))))

    def _by_text(self, texts: list[str], vectors: Sequence[Vector]) -> dict[str, Vector]:
        if len(vectors) != len(texts):
            raise ValueError(
                f"index['embed'] must return one vector for each text, not {len(vectors)} for {len(texts)}"
            )
        dims = self.index_config.get("dims")
        if dims and (others := {len(vector) for vector in vectors} - {dims}):
            raise ValueError(f"index['dims'] is {dims}, but index['embed'] returned a vector of {min(others)} numbers")
        return dict(zip(texts, vectors, strict=True))

    async def _batch(self, client: AsyncClient, ops: list[Op], vectors: _Vectors) -> list[Result]:
        records = LargeRecords(client, self._root, is_filtered=True)
        results: list[Result] = [None] * len(ops)
        reads: dict[int, Get | Find] = {}
        steps: list[Put | Delete] = []
        for position, op in enumerate(ops):
            _check(op)
            if isinstance(op, GetOp):
                reads[position] = Get((*self._root, *op.namespace), op.key, renew=bool(op.refresh_ttl))
            elif isinstance(op, SearchOp) and op.limit == 0:
                results[position] = []
            elif isinstance(op, SearchOp):
                reads[position] = self._find(op, vectors)
            elif isinstance(op, ListNamespacesOp):
                results[position] = await self._namespaces(client, op)
            elif isinstance(op, PutOp):
                steps.append(self._step(op, vectors))
            else:
                raise ValueError(f"{type(op).__name__} is not an operation of a LangGraph store")
        pages = await records.read(reads.values()) if reads else []
        for (position, read), page in zip(reads.items(), pages, strict=True):
            if isinstance(read, Find):
                results[position] = [SearchItem(**self._item(record), score=record.score) for record in page]
            elif page:
                results[position] = Item(**self._item(page[0]))
        if steps:
            await records.write_all(steps)
        return results

    def _item(self, record: Record) -> dict[str, Any]:
        return {
            "namespace": record.space[len(self._root) :],
            "key": record.key,
            "value": record.value,
            "created_at": record.created_at,
            "updated_at": record.updated_at,
        }

    def _step(self, op: PutOp, vectors: _Vectors) -> Put | Delete:
        space = (*self._root, *op.namespace)
        if op.value is None or (op.ttl is not None and op.ttl <= 0):
            return Delete(space, op.key)
        value, ttl_secs = _plain(op.value), None if op.ttl is None else op.ttl * 60
        if self.embeddings is None:
            return Put(space, op.key, value, text=_text(value, self._indexed_paths(op)), ttl_secs=ttl_secs)
        # LangGraph's own stores accept a vector of zeros, which resembles nothing.
        own = [vectors.of_texts[text] for text in self._embedded_texts(op) if any(vectors.of_texts[text])]
        return Put(space, op.key, value, vectors=own or None, ttl_secs=ttl_secs)

    def _find(self, op: SearchOp, vectors: _Vectors) -> Find:
        query = _query(op)
        labels = (*self._root, *op.namespace_prefix)
        is_exact = _is_exact(op.namespace_prefix)
        return Find(
            labels if is_exact else None,
            prefix=None if is_exact else labels,
            filter=_filter(op.filter),
            query=query if self.embeddings is None else None,
            vector=vectors.of_queries.get(query or ""),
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
        matching = partial(client.records.spaces, prefix=[*self._root, *prefix, *padding], suffix=suffix[::-1])
        if exact := {tuple(path) for _, path in conditions if _is_exact(path)}:
            found = (space.labels[len(self._root) :] for space in await matching())
            return [labels[: op.max_depth] for labels in found if exact == {labels}][op.offset :][: op.limit]
        spaces = await matching(
            depth=None if op.max_depth is None else len(self._root) + op.max_depth,
            limit=op.limit,
            offset=op.offset,
        )
        return [space.labels[len(self._root) :] for space in spaces]
