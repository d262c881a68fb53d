"""Erases a subtree of namespaces, with the same requests as `mneme erase --namespace`."""

import logging
import time
import unicodedata
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from ._errors import Error, NotFound, OutcomeUnknown, PermissionDenied, reporting
from ._session import Call, Session
from ._values import Result, given, segment

SHARD = "x-mneme-shard"
_POLL_SECONDS = 0.05


@dataclass(frozen=True)
class NamespaceErasure(Result):
    """What `erase_namespace` erased, and what it left."""

    ids: list[str]
    """The erased memories and approval requests, including those that were erased before."""
    records: int
    """How many live records were erased."""
    complete: bool
    """Whether every node has removed the texts from its files. If not, they continue by themselves."""
    moved: list[str]
    """Not erased: the memories that are now in another namespace."""
    derived: list[str]
    """Not erased: the corrections, copies and summaries in other namespaces."""
    similar_namespaces: list[str]
    """Not erased: other spellings of the namespace."""
    similar_spaces: list[tuple[str, ...]]
    """Not erased: the prefixes of records that may be about the same person."""
    warning: str | None
    """Set if something was left, or if there was nothing to erase."""


class _Eraser:
    """The state of one call. Outside a fleet, the only shard is None."""

    def __init__(self, session: Session, namespace: str, is_user: bool) -> None:
        # A stale list of ids would lack the newest memories.
        self._session = replace(session, consistency=None)
        self._namespace = namespace
        self._is_user = is_user
        self._erased_spaces: set[tuple[str, ...]] = set()
        self._denied_spaces: set[tuple[str, ...]] = set()
        self._lists: list[Mapping[str, Any]] = []
        self._reports: list[tuple[str | None, dict[str, Any]]] = []
        self.ids: list[str] = []

    async def _get(self, shard: str | None, path: str, **query: Any) -> Any:
        return (await self._session.send(Call("GET", path, query=query, headers=given(**{SHARD: shard})))).body

    async def _start(self, shard: str | None, path: str, **body: Any) -> None:
        reply = await self._session.write("POST", path, {**body, "wait_ms": 0}, None, **given(**{SHARD: shard}))
        self._reports.append((reply.headers[SHARD] if SHARD in reply.headers else shard, reply.body))

    async def erase(self) -> None:
        """Also visits the shards that no longer own any of the subtree, because their audit logs name its memories."""
        before = (await self._get(None, "/api/v2/shards", all=True))["shards"]
        for shard in [row["name"] for row in before] or [None]:
            await self._erase_on(shard)
        if before != (await self._get(None, "/api/v2/shards", all=True))["shards"]:
            raise Error("a subtree moved to another shard during the erasure; repeat the call")

    async def _erase_on(self, shard: str | None) -> None:
        """Each erasure but the last announces another, so that the shard's nodes rewrite their files once."""
        listed = await self._get(shard, "/api/v2/erasable", namespace=self._namespace)
        self._lists.append(listed)
        stated = listed["user_spaces"] if self._is_user else []
        # The namespace as it was given comes last, because a key may lack the right to the others.
        prefixes = stated + (await self._record_prefixes(shard, listed.get("label_shards", [])))[::-1]
        for number, id in enumerate(listed["ids"], 1):
            has_more = number < len(listed["ids"]) or bool(prefixes)
            # An earlier text in the archive has its own id, but is erased with its memory.
            with suppress(NotFound):
                await self._start(None, f"/api/v2/memories/{segment(id)}/erase", more=has_more)
            self.ids.append(id)
        for number, prefix in enumerate(prefixes, 1):
            try:
                await self._start(shard, "/api/v2/erase", prefix=prefix, labels=True, more=number < len(prefixes))
                self._erased_spaces.add(tuple(prefix))
            except PermissionDenied as error:
                if error.status != 403 or ("/".join(prefix) == self._namespace and len(prefix) > 1):
                    raise
                if prefix in stated:
                    self._denied_spaces.add(tuple(prefix))

    async def _record_prefixes(self, shard: str | None, label_shards: list[str]) -> list[list[str]]:
        """Returns the spellings of the namespace as a space of records, of which a shard owns or has owned a part."""
        prefixes: list[list[str]] = []
        composed = unicodedata.normalize("NFC", self._namespace)
        for name in dict.fromkeys([self._namespace, composed, unicodedata.normalize("NFD", composed)]):
            labels = [label for label in name.split("/") if label]
            if not label_shards or shard in label_shards:
                prefixes.append(labels)
            # A program may have given the whole path as one label, whose namespace has backslashes.
            if len(labels) > 1:
                reply = await self._session.read("/api/v2/owners", {"namespaces": ["\\".join(labels)]})
                if reply.body["owners"] in (None, [shard]):
                    prefixes.append([name])
        return prefixes

    async def wait(self, seconds: float) -> bool:
        """Returns whether all erasures have completed in time."""
        deadline = time.monotonic() + seconds
        for shard, report in reversed(self._reports):
            while not report["complete"]:
                report.update(await self._get(shard, f"/api/v2/erasures/{report['erasure']}"))
                if not report["complete"]:
                    if time.monotonic() >= deadline:
                        return False
                    await self._session.io.sleep(_POLL_SECONDS)
        return True

    def result(self, is_complete: bool) -> NamespaceErasure:
        """Returns the result, and logs what was left."""

        def union(key: str) -> set[str]:
            return {text for listed in self._lists for text in listed[key]}

        similar = {tuple(space) for each in self._lists for space in each["similar_spaces"]} | self._denied_spaces
        result = NamespaceErasure(
            ids=sorted(set(self.ids)),
            records=sum(report.get("records", 0) for _, report in self._reports),
            complete=is_complete,
            moved=sorted(union("moved")),
            derived=sorted(union("derived") - union("ids")),
            similar_namespaces=sorted(union("similar_namespaces")),
            similar_spaces=sorted(similar - self._erased_spaces),
            warning=None,
        )
        warnings = list(dict.fromkeys(self._warnings(result)))
        for warning in warnings:
            logging.getLogger("mnemedb").warning("%s", warning)
        # The session has logged these.
        warnings += [listed["warning"] for listed in self._lists if listed.get("warning")]
        return replace(result, warning="\n".join(warnings) or None)

    def _warnings(self, result: NamespaceErasure) -> Iterator[str]:
        similar = "under a similar name. If that is the same person, call"
        for id in result.moved:
            yield f"not erased: {id}, which was moved out of {self._namespace}"
        for id in result.derived:
            yield f"not erased: {id}, which was derived from an erased memory"
        for name in result.similar_namespaces:
            yield f"not erased: a namespace {similar} erase_namespace({name!r})"
        for space in sorted(self._denied_spaces):
            yield f"not erased: the user's records in {list(space)!r}, where this key lacks admin"
        for space in (space for space in result.similar_spaces if space not in self._denied_spaces):
            yield f"not erased: records {similar} records.erase(prefix={list(space)!r}, labels=True)"
        if not (result.ids or result.records or result.moved):
            yield f"nothing to erase: {self._namespace} had no memory and no live record; check its spelling"
        for node in (node for _, report in self._reports for node in report["nodes"]):
            for path in node.get("set_aside", ()):
                yield f"not erased: {path} on node {node['id']}, which `mneme recover` set aside; delete it yourself"


async def erase_subtree(session: Session, namespace: str, wait_secs: float, is_user: bool = False) -> NamespaceErasure:
    eraser = _Eraser(session, namespace, is_user)
    with reporting(eraser.ids, "erased memories and requests"):
        try:
            await eraser.erase()
        except OutcomeUnknown as error:
            raise OutcomeUnknown("the erasure may be incomplete; repeat the call") from error
        return eraser.result(await eraser.wait(wait_secs))
