"""Follows the changes of a store, and resumes on another node when one fails."""

import json
from collections import deque
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

import httpx

from ._connection import Connection
from ._io import Blocking, blocking, finish
from ._session import Call, Session
from ._values import Result, optional_time

# A node reports progress every 10 s, so one that is silent for this long has failed.
_SILENCE_SECONDS = 25
_PAUSE_SECONDS = 0.05


@dataclass(frozen=True)
class Change(Result):
    """One committed change. A memory's has `id`, `namespace` and `title`, and a record's has `space` and `key`."""

    position: str
    kind: str
    version: int
    at: datetime | None
    agent_id: str | None
    id: str | None
    namespace: str | None
    title: str | None
    space: tuple[str, ...] | None
    key: str | None
    details: dict[str, Any] = field(repr=False)
    """The whole event."""


def _change(position: str, event: dict[str, Any]) -> Change:
    return Change(
        position,
        event["kind"],
        event["version"],
        optional_time(event.get("at")),
        space=tuple(event["space"]) if event.get("space") else None,
        details=event,
        **{name: event.get(name) for name in ("agent_id", "id", "namespace", "title", "key")},
    )


class AsyncWatch:
    """Every change after a position, once and in order. It starts at `async with`, or else at the first iteration."""

    def __init__(self, session: Session, namespace: str | None, after: str | None) -> None:
        self.position = after or None
        """The position after all changes returned so far, from which a later watch can resume."""
        self._session = session
        self._namespace = namespace
        self._stream: Connection | None = None
        self._blocks: deque[bytes] = deque()
        self._partial = b""
        self._is_closed = False

    async def __aenter__(self) -> "AsyncWatch":
        if await self._fill() and self.position is None:
            # The first block has no change, only the position at which the watch starts.
            self._take()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> "AsyncWatch":
        return self

    async def __anext__(self) -> Change:
        while await self._fill():
            if change := self._take():
                return change
        raise StopAsyncIteration

    async def close(self) -> None:
        """Ends the watch. An iteration in another thread ends within 10 s."""
        self._is_closed = True
        await self._disconnect()

    def _take(self) -> Change | None:
        lines = (line.partition(b": ") for line in self._blocks.popleft().split(b"\n"))
        fields = {name: value for name, _, value in lines}
        # An error has no id. The stream ends after it, and the next node either serves the watch or refuses it.
        if b"id" not in fields:
            return None
        self.position = fields[b"id"].decode()
        return _change(self.position, json.loads(fields[b"data"])) if b"data" in fields else None

    async def _fill(self) -> bool:
        """Waits until there is a block to take. Returns False if the watch was closed."""
        while not self._blocks and not self._is_closed:
            if self._stream is None:
                query = {"namespace": self._namespace, "after": self.position}
                call = Call("GET", "/api/v2/watch", query=query, is_urgent=True, stream_silence=_SILENCE_SECONDS)
                self._stream, self._partial = (await self._session.send(call)).stream, b""
            elif data := await self._receive(self._stream):
                *blocks, self._partial = (self._partial + data).split(b"\n\n")
                self._blocks += blocks
            else:
                await self._disconnect()
                cluster = self._session.cluster
                cluster.preferred = (cluster.preferred + 1) % len(cluster.endpoints)
                await self._session.io.sleep(_PAUSE_SECONDS)
        if self._is_closed:
            await self._disconnect()
        return not self._is_closed

    async def _receive(self, stream: Connection) -> bytes:
        """Returns nothing if the stream has ended or failed. After a cancellation, the next iteration resumes."""
        try:
            return await stream.receive()
        except (httpx.RequestError, OSError):
            return b""
        except BaseException:
            await self._disconnect()
            raise

    async def _disconnect(self) -> None:
        stream, self._stream = self._stream, None
        if stream:
            await stream.close()


class Watch(Blocking[AsyncWatch]):
    """Every change after a position, once and in order."""

    close = blocking(AsyncWatch.close)

    @property
    def position(self) -> str | None:
        """The position after all changes returned so far, from which a later watch can resume."""
        return self._inner.position

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Change:
        try:
            return finish(self._inner.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None
