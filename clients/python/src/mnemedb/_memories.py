"""Memories: short texts that are recalled by words and by meaning, and their history."""

import builtins
import json
import logging
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from dataclasses import fields as fields_of
from datetime import date, datetime, tzinfo
from typing import Any, Literal

from ._arguments import OMITTED, checked
from ._erasure import NamespaceErasure, erase_subtree
from ._errors import Error, InvalidRequest, NotFound, OutcomeUnknown, refusal, reporting
from ._messages import read_messages
from ._session import Reply, Session, several_writes
from ._users import utc_offset_minutes
from ._values import (
    Erasure,
    Page,
    Result,
    encode,
    given,
    optional_time,
    parse_erasure,
    parse_time,
    segment,
    text_list,
    time_text,
    well_formed,
    whole,
)

Tier = Literal["short", "mid", "long"]
Tags = str | Iterable[str]
Time = date | str
Filter = Mapping[str, Any] | str

_RECALL_LIMIT_MAX = 50
_LIST_LIMIT_MAX = 1000
_BATCH_ITEMS_MAX = 100
_BATCH_BYTES_MAX = 500_000
_AUTHOR_IS_RESERVED = (
    "metadata['agent_id'] is reserved for the author of a memory; "
    "pass agent_id= to open(), connect() or with_options() when you create it, or use another name"
)

# The authors of the memories that this process has read, which may be deleted by now or belong to another store.
_authors_read: set[str] = set()


@dataclass(frozen=True)
class Memory(Result):
    """A stored memory."""

    id: str
    title: str
    content: str
    namespace: str
    tier: Tier
    tags: list[str]
    priority: int
    confidence: float
    source: str
    metadata: dict[str, Any]
    created_at: datetime
    updated_at: datetime
    expires_at: datetime | None = None
    version: int | None = None
    """The value for `if_version`."""
    score: float | None = None
    """Set by `recall`."""
    superseded_by: str | None = None
    """Set by `get`, `list` and `recall` if the memory has been corrected: the id of the current one."""
    relevance: float | None = None
    """Set by `recall` with `min_score`: how closely the memory is related to the query, from 0 to 1."""
    followed_by: str | None = None
    """Set by `recall`: the id of a later fact that may have replaced this one."""
    snippet: str | None = None
    """Set by `recall` with `snippet`: the passage that best matches the query, or all of a short text."""
    content_truncated: bool = False
    """Whether `content` is only the snippet, to fit `budget_tokens`."""

    def __repr__(self) -> str:
        score = "" if self.score is None else f", score={self.score:.2f}"
        mark = "" if self.superseded_by is None else f", superseded_by={self.superseded_by!r}"
        text = f"content={self.content!r}" if self.snippet is None else f"snippet={self.snippet!r}"
        return f"Memory(id={self.id!r}, namespace={self.namespace!r}, {text}{score}{mark})"


class _Related(list[Memory]):
    """Memories that `dataclasses.asdict` turns into a plain list of JSON values, by calling this type with dicts."""

    def __new__(cls, items: Iterable[Any] | None = None) -> Any:
        if items is None:
            return super().__new__(cls)
        return [item if isinstance(item, Memory) else json.loads(encode(item)) for item in items]


@dataclass(frozen=True)
class Remembered(Result):
    """The memory that has a text. `created` is False if it had the text already."""

    id: str
    namespace: str
    created: bool
    related: list[Memory] = field(default_factory=list, compare=False)
    """Similar current memories. If the text replaces one, `correct` that with the same text."""
    warning: str | None = field(default=None, compare=False)
    """Set if the text looks like a credential."""


@dataclass(frozen=True, repr=False, eq=False)
class Corrected(Memory):
    """A stored correction. It equals the same memory from any other call."""

    related: list[Memory] = field(default_factory=list)
    """Close copies of the old text that are still current. If one is outdated too, `correct` it alike."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Memory) and all(
            getattr(self, it.name) == getattr(other, it.name) for it in fields_of(Memory)
        )


class RememberedList(list[Remembered]):
    """The results of `remember_many`, in order."""

    skipped: list[int]
    """The indexes of the items that have no result, such as tool calls."""


@dataclass(frozen=True)
class Stored(Result):
    """The memory that `store` created or updated."""

    id: str
    namespace: str
    title: str
    version: int | None


@dataclass(frozen=True)
class Version(Result):
    """A memory as one write left it."""

    version: int
    at: datetime
    agent_id: str | None
    memory: Memory


@dataclass(frozen=True)
class History(Result):
    """The retained versions of a memory, newest first."""

    id: str
    state: Literal["live", "archived", "deleted", "moved"]
    versions: list[Version]


def _memory(fields: Mapping[str, Any], version: int | None = None) -> Memory:
    # None would make `if_version=memory.version` an unconditional write.
    if version is None and "version" not in fields:
        raise Error("the node did not send the version of a memory; upgrade it")
    if author := _author(fields["metadata"]):
        _authors_read.add(author)
    names = ("id", "title", "content", "namespace", "tier", "tags", "priority", "confidence", "source", "metadata")
    return Memory(
        **{name: fields[name] for name in names},
        created_at=parse_time(fields["created_at"]),
        updated_at=parse_time(fields["updated_at"]),
        expires_at=optional_time(fields.get("expires_at")),
        version=fields["version"] if version is None else version,
        score=fields.get("score"),
        relevance=fields.get("relevance"),
        followed_by=fields.get("followed_by"),
        superseded_by=fields.get("superseded_by"),
        snippet=fields.get("snippet"),
        content_truncated=fields.get("content_truncated", False),
    )


def _versioned(reply: Reply) -> Memory:
    return _memory(reply.body, reply.version)


def _found(reply: Reply, request: Mapping[str, Any]) -> list[Memory]:
    """Returns the memories of a response. Without the confirmation of a filter, they may be another user's."""
    if request.get("filter") and not reply.body.get("filtered"):
        raise Error("the node did not confirm the filter; upgrade it")
    current = reply.body.get("superseded_by", {})
    return [_memory({"superseded_by": current.get(row["id"]), **row}) for row in reply.body["memories"]]


def _selection(**conditions: Any) -> dict[str, Any]:
    """Returns the conditions that were given. None is not among them, since `checked` has refused it."""
    if conditions.get("tags") == []:
        raise InvalidRequest("tags must not be empty; omit them to select every memory", 400)
    return {name: value for name, value in conditions.items() if value is not OMITTED}


def _conditions(if_version: int | None, if_absent: bool = False) -> dict[str, str]:
    headers = {} if if_version is None else {"If-Match": f'"{if_version:d}"'}
    return headers | ({"If-None-Match": "*"} if if_absent else {})


def _fields(**fields: Any) -> dict[str, Any]:
    """Returns the given fields of a request, with its texts well formed."""
    texts = ("title", "content", "context")
    return {name: well_formed(value) if name in texts else value for name, value in given(**fields).items()}


def _has_empty_part(filter: Any) -> bool:
    """Returns whether a filter, or an operand of its logical operators, is empty. It may then match everything."""
    if isinstance(filter, Mapping):
        return not filter or any(_has_empty_part(part) for name, part in filter.items() if str(name).startswith("$"))
    return isinstance(filter, list | tuple) and (not filter or any(map(_has_empty_part, filter)))


def _author(metadata: object) -> str | None:
    """Returns the author that metadata names, unless a node made that name up for an anonymous request."""
    author = metadata.get("agent_id") if isinstance(metadata, Mapping) else None
    return None if author is None or str(author).startswith("anonymous:req-") else str(author)


def _warn_if_dropped(author: str | None, written: Mapping[str, Any]) -> None:
    """Warns if a write named another agent, and its response does not show that agent as the author."""
    if author is not None and author != _author(written.get("metadata", written)):
        logging.getLogger("mnemedb").warning("%r was ignored: %s", author, _AUTHOR_IS_RESERVED)


def _remembered(fields: Mapping[str, Any]) -> Remembered:
    similar = _Related()
    similar.extend(map(_memory, fields["related"]))
    return Remembered(fields["id"], fields["namespace"], fields["created"], similar, fields.get("warning"))


def _first_batch(bodies: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns the items of the next request, which are at least one."""
    size = 0
    for count, body in enumerate(bodies):
        size += len(encode(body))
        if count and size > _BATCH_BYTES_MAX:
            return bodies[:count]
    return bodies


def _without_author(metadata: Mapping[str, Any] | None) -> dict[str, Any] | None:
    return {name: value for name, value in (metadata or {}).items() if name != "agent_id"} or None


class Memories:
    """The methods of `AsyncClient` that concern memories."""

    _session: Session

    async def _other_author(self, metadata: Mapping[str, Any] | None) -> str | None:
        """Returns an `agent_id` that is not the caller's. One of no author is refused, as data that would be lost."""
        author = _author(metadata)
        if author is None:
            return None
        if author == (self._session.agent_id or (await self._session.read("/api/v2/whoami")).body.get("agent_id")):
            return None
        if author not in _authors_read and not await self.list(filter={"agent_id": author}, limit=1, partial=True):
            raise InvalidRequest(_AUTHOR_IS_RESERVED, 400)
        return author

    @checked
    async def remember(
        self,
        content: str,
        *,
        namespace: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        tags: Tags | None = None,
        ttl_secs: int | None = None,
        related: bool = True,
        created_at: Time | None = None,
        pin: bool = False,
        idempotency_key: str | None = None,
    ) -> Remembered:
        """Stores a text, and replaces no other. The same text, metadata and tags again give the same memory.

        The latest call sets the lifetime: `ttl_secs` from now, or else no expiry. `remember_many` takes a list.
        `related=False` skips the search for similar memories, so that the call does not wait for the model.
        `created_at` dates a fact of the past. Only the same date gives the same memory.
        With `pin`, every `context` of the namespace has the text.
        """
        author = await self._other_author(metadata)
        body = _fields(
            content=content, namespace=namespace, metadata=_without_author(metadata), tags=text_list(tags) or None,
            ttl_secs=whole(ttl_secs), related=None if related else False, created_at=time_text(created_at),
            pin=pin or None,
        )  # fmt: skip
        fields = (await self._session.write("POST", "/api/v2/remember", body, idempotency_key)).body
        _warn_if_dropped(author, fields)
        return _remembered(fields)

    @checked
    async def remember_many(
        self,
        items: Iterable[object],
        *,
        namespace: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        tags: Tags | None = None,
        ttl_secs: int | None = None,
        related: bool = True,
        idempotency_key: str | None = None,
    ) -> RememberedList:
        """Remembers texts or chat messages in order, each as one memory. A message's role and name become metadata.

        A message's `created_at` or `timestamp` becomes the date of its memory, unless `ttl_secs` is given.
        System messages, tool calls and reasoning are left out, and `skipped` lists the items that have nothing else.
        After an error the earlier items stay stored, and its `completed` has their results. Repeating the call doubles
        none, and stores no text again that has been corrected. `ApprovalPending` is raised after all items were sent.
        """
        shared = given(
            namespace=namespace, tags=text_list(tags) or None, ttl_secs=whole(ttl_secs),
            related=None if related else False, unless_corrected=True,
        )  # fmt: skip
        results = RememberedList()
        messages = read_messages(items)
        results.skipped = [number for number, message in enumerate(messages) if message is None]
        bodies = []
        for text, speaker, time in filter(None, messages):
            details = _without_author({**speaker, **(metadata or {})})
            said_at = time if ttl_secs is None else None
            bodies.append(_fields(content=text, metadata=details, created_at=said_at, **shared))
        _warn_if_dropped(await self._other_author(metadata), {})
        pending: list[dict[str, Any]] = []
        with reporting(results, f"of {len(bodies)} texts"), several_writes(idempotency_key) as keys:
            key = next(keys)
            while (offset := len(results) + len(pending)) < len(bodies):
                request = {"items": _first_batch(bodies[offset : offset + _BATCH_ITEMS_MAX]), "offset": offset}
                reply = await self._session.write("POST", "/api/v2/remember/many", request, key)
                for fields in reply.body["results"]:
                    if "pending_id" in fields:
                        pending.append(fields)
                        continue
                    results.append(_remembered(fields))
                    if "warning" in fields:
                        logging.getLogger("mnemedb").warning("%s", fields["warning"])
        if pending:
            error = refusal(202, {**pending[0], "pending_ids": [fields["pending_id"] for fields in pending]})
            error.completed = results
            raise error
        return results

    @checked
    async def store(
        self,
        title: str,
        content: str,
        *,
        namespace: str | None = None,
        tags: Tags | None = None,
        metadata: Mapping[str, Any] | None = None,
        tier: Tier | None = None,
        priority: int | None = None,
        confidence: float | None = None,
        ttl_secs: int | None = None,
        if_version: int | None = None,
        if_absent: bool = False,
        idempotency_key: str | None = None,
    ) -> Stored:
        """Stores a memory. If one has this title in the namespace, it gets the given fields and keeps the others.

        By default a new memory never expires.
        """
        author = await self._other_author(metadata)
        body = _fields(
            title=title, content=content, namespace=namespace, tags=text_list(tags), metadata=metadata, tier=tier,
            priority=priority, confidence=confidence, ttl_secs=whole(ttl_secs),
        )  # fmt: skip
        conditions = _conditions(if_version, if_absent)
        reply = await self._session.write("POST", "/api/v1/memories", body, idempotency_key, **conditions)
        _warn_if_dropped(author, reply.body)
        return Stored(reply.body["id"], reply.body["namespace"], reply.body["title"], reply.version)

    @checked
    async def recall(
        self,
        query: str,
        *,
        namespace: str = OMITTED,
        subtree: bool = False,
        filter: Filter = OMITTED,
        tags: Tags = OMITTED,
        since: Time | None = None,
        until: Time | None = None,
        limit: int = 10,
        budget_tokens: int | None = None,
        touch: bool = True,
        min_score: float | None = None,
        later_facts: bool | None = None,
        snippet: bool = False,
        superseded: bool = False,
        timezone: tzinfo | None = None,
        partial: bool | None = None,
    ) -> Page[Memory]:
        """Returns the current memories that best match a query, best first. `filter` tests their metadata.

        A query for a corrected text finds its correction. `superseded` returns the corrected one too.
        `min_score` omits memories with a lower `relevance`. 0.33 suits the default model.
        A later fact that probably replaces the best match goes first. `later_facts=True` also adds later facts that
        resemble any match, and False keeps the order of the scores.
        `snippet` adds each memory's best passage, which also replaces a text that does not fit `budget_tokens`.
        `timezone` is the user's, for words such as *yesterday*. By default it is this machine's.

        In a fleet, shards that do not answer are left out and named in `missing_shards`: any with `partial=True`, none
        with False, and by default those that hold only the ancestors of `namespace`.
        """
        if limit > _RECALL_LIMIT_MAX:
            raise ValueError(f"recall returns at most {_RECALL_LIMIT_MAX} memories; lower limit, or use list()")
        body = _fields(
            **_selection(namespace=namespace, filter=filter, tags=tags if tags is OMITTED else text_list(tags)),
            context=query, subtree=subtree or None, superseded=superseded,
            since=time_text(since), until=time_text(until, is_end=True), limit=limit, budget_tokens=budget_tokens,
            utc_offset_minutes=utc_offset_minutes(timezone), min_score=min_score,
            later_facts=later_facts, snippet=snippet or None, partial=partial, touch=touch, versions=True,
        )  # fmt: skip
        reply = await self._session.read("/api/v1/recall", body)
        page = Page(_found(reply, body), reply.position, hint=reply.body.get("hint"))
        page.missing_shards = reply.body.get("missing_shards", [])
        if page.missing_shards and not partial:
            shards = ", ".join(page.missing_shards)
            logging.getLogger("mnemedb").warning("a recall lacks the shards that did not answer: %s", shards)
        return page

    @checked
    async def correct(
        self,
        id: str,
        content: str,
        *,
        title: str | None = None,
        tags: Tags | None = None,
        metadata: Mapping[str, Any] | None = None,
        idempotency_key: str | None = None,
    ) -> Corrected:
        """Stores and returns a memory that supersedes another, and the copies of its text from other occasions."""
        body = _fields(content=content, title=title, tags=text_list(tags), metadata=metadata)
        author = await self._other_author(metadata)
        path = f"/api/v2/memories/{segment(id)}/correct"
        reply = await self._session.write("POST", path, body, idempotency_key)
        _warn_if_dropped(author, reply.body)
        similar = _Related()
        similar.extend(map(_memory, reply.body.get("related", ())))
        return Corrected(**vars(_versioned(reply)), related=similar)

    @checked
    async def get(self, id: str) -> Memory | None:
        """Returns a memory by its id or a unique prefix of at least 6 characters, or None if there is none."""
        try:
            reply = await self._session.read(f"/api/v1/memories/{segment(id)}", successors=True)
        except NotFound:
            return None
        current = (reply.body.get("successors") or [None])[-1]
        return _memory({**reply.body, "superseded_by": current}, reply.version)

    @checked
    async def list(
        self,
        *,
        namespace: str = OMITTED,
        subtree: bool = False,
        filter: Filter = OMITTED,
        tag: str = OMITTED,
        tier: Tier | None = None,
        agent_id: str = OMITTED,
        since: Time | None = None,
        until: Time | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        partial: bool = False,
    ) -> Page[Memory]:
        """Lists memories by priority, then newest first. Without `limit` it lists all.

        In a fleet, `partial` leaves out the shards that do not answer, and names them in `missing_shards`.
        """
        selection = _selection(namespace=namespace, filter=filter, tags=tag, agent_id=agent_id)
        page: Page[Memory] = Page(cursor=cursor)
        while limit is None or len(page) != limit:
            reply = await self._session.read(
                "/api/v1/memories", **selection, subtree=subtree or None, tier=tier,
                since=time_text(since), until=time_text(until, is_end=True), versions=True, successors=True,
                limit=_LIST_LIMIT_MAX if limit is None else min(limit - len(page), _LIST_LIMIT_MAX),
                partial=partial or None, cursor=page.cursor or "",
            )  # fmt: skip
            page += _found(reply, selection)
            page.position, page.hint = page.position or reply.position, reply.body.get("hint")
            page.missing_shards = sorted({*page.missing_shards, *reply.body.get("missing_shards", ())})
            page.cursor = reply.body["next"]
            if not page.cursor:
                break
        if page.missing_shards:
            # A watch from the position of a complete page would not report what another page lacks.
            page.position = None
        return page

    @checked
    async def count(
        self,
        *,
        namespace: str = OMITTED,
        subtree: bool = False,
        filter: Filter = OMITTED,
        tag: str = OMITTED,
    ) -> int:
        """Returns how many memories `list` would return. Beyond 10,000 it may have to read them."""
        query = _selection(namespace=namespace, filter=filter, tags=tag) | given(subtree=subtree or None)
        body = (await self._session.read("/api/v1/memories", total=True, limit=1, **query)).body
        if body.get("total_is_exact"):
            return int(body["total"])
        count, cursor = 0, None
        while True:
            page = await self.list(
                namespace=namespace, subtree=subtree, filter=filter, tag=tag, limit=_LIST_LIMIT_MAX, cursor=cursor
            )
            count, cursor = count + len(page), page.cursor
            if not cursor:
                return count

    @checked
    async def update(
        self,
        id: str,
        *,
        title: str | None = None,
        content: str | None = None,
        namespace: str | None = None,
        tags: Tags | None = None,
        metadata: Mapping[str, Any] | None = None,
        tier: Tier | None = None,
        priority: int | None = None,
        confidence: float | None = None,
        expires_at: Time | None = None,
        if_version: int | None = None,
        idempotency_key: str | None = None,
    ) -> Memory:
        """Changes the given fields of a memory, and returns it."""
        body = _fields(
            title=title, content=content, namespace=namespace, tags=text_list(tags), metadata=metadata, tier=tier,
            priority=priority, confidence=confidence, expires_at=time_text(expires_at),
        )  # fmt: skip
        author = await self._other_author(metadata)
        path = f"/api/v1/memories/{segment(id)}"
        reply = await self._session.write("PUT", path, body, idempotency_key, **_conditions(if_version))
        _warn_if_dropped(author, reply.body)
        return _versioned(reply)

    @checked
    async def forget(self, id: str, *, idempotency_key: str | None = None) -> bool:
        """Archives a memory with the texts that it replaced, and returns whether it existed. `revert` undoes that."""
        try:
            await self._session.write("POST", f"/api/v2/memories/{segment(id)}/forget", {}, idempotency_key)
        except NotFound:
            return False
        return True

    async def _archive(self, ids: builtins.list[str]) -> builtins.list[str]:
        reply = await self._session.write("POST", "/api/v1/archive", {"ids": ids, "reason": "forget"}, None)
        return builtins.list(reply.body["archived"])

    @checked
    async def forget_all(
        self,
        *,
        namespace: str = OMITTED,
        subtree: bool = False,
        filter: Mapping[str, Any] = OMITTED,
        tag: str = OMITTED,
    ) -> builtins.list[str]:
        """Archives the memories that `list` returns for the same conditions, and returns their ids.

        It needs at least one condition, and none may be None or empty. It is not atomic, so repeat it after an error,
        whose `completed` has the ids so far.
        """
        conditions = _selection(namespace=namespace, filter=filter, tag=tag)
        if not conditions or _has_empty_part(filter) or (tag is not OMITTED and not tag.strip()):
            raise InvalidRequest("forget_all() needs a namespace, a filter or a tag, and none may be empty", 400)
        if "**" in conditions.get("namespace", "").split("/"):
            raise InvalidRequest("forget_all() takes no pattern; name the namespace, and pass subtree=True", 400)
        forgotten: builtins.list[str] = []
        cursor = None
        with reporting(forgotten, "forgotten memories"):
            while True:
                page = await self.list(subtree=subtree, limit=_LIST_LIMIT_MAX, cursor=cursor, **conditions)
                # In a fleet, one write cannot span shards.
                by_namespace = defaultdict(builtins.list)
                for memory in page:
                    by_namespace[memory.namespace].append(memory.id)
                for ids in by_namespace.values():
                    try:
                        forgotten += await self._archive(ids)
                    except OutcomeUnknown as error:
                        raise OutcomeUnknown("more memories may have been forgotten; repeat the call") from error
                if not (cursor := page.cursor):
                    return forgotten

    @checked
    async def erase(self, id: str, *, idempotency_key: str | None = None) -> Erasure:
        """Removes a live, archived or deleted memory and its history from the files of all nodes, for good."""
        path = f"/api/v2/memories/{segment(id)}/erase"
        return parse_erasure((await self._session.write("POST", path, {}, idempotency_key)).body)

    @checked
    async def erase_namespace(self, namespace: str, *, wait_secs: float = 2) -> NamespaceErasure:
        """Removes the memories, approval requests and records of a namespace and all below it from all files, for good.

        It then waits up to `wait_secs` for the nodes. The result and a warning name what was left. It is not atomic, so
        repeat it after an error.
        """
        return await erase_subtree(self._session, namespace.strip(), wait_secs)

    @checked
    async def delete(self, id: str, *, if_version: int | None = None, idempotency_key: str | None = None) -> bool:
        """Deletes a memory without archiving it. Returns whether it existed."""
        try:
            path = f"/api/v1/memories/{segment(id)}"
            await self._session.write("DELETE", path, None, idempotency_key, **_conditions(if_version))
        except NotFound:
            return False
        return True

    @checked
    async def history(self, id: str) -> History:
        """Returns the versions of a live, archived or deleted memory."""
        path, before, versions = f"/api/v2/memories/{segment(id)}/history", None, []
        while True:
            page = (await self._session.read(path, before=before)).body
            for row in page["versions"]:
                memory = _memory(row, row["version"])
                versions.append(Version(row["version"], parse_time(row["at"]), row["agent_id"], memory))
            if (before := page["next"]) is None:
                return History(page["id"], page["state"], versions)

    @checked
    async def revert(
        self, id: str, version: int, *, if_version: int | None = None, idempotency_key: str | None = None
    ) -> Memory:
        """Gives a memory the state of an earlier version, even if it was forgotten or deleted, and returns it."""
        path, body = f"/api/v2/memories/{segment(id)}/revert", {"version": version}
        return _versioned(await self._session.write("POST", path, body, idempotency_key, **_conditions(if_version)))
