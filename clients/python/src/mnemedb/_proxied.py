"""Connections through a proxy of the environment, for which httpx has the protocols.

Each has its own transport, because the time that httpx's pool takes for a request grows with the square of its size.
The client of httpx is not used, because its redirects could carry a write to another server.
"""

import asyncio
import functools
import math
import ssl
import time
import weakref
from abc import abstractmethod
from collections.abc import Coroutine
from typing import Any, TypeVar

import httpx

from ._connection import KEEPALIVE_SECONDS, Connection, Request, Response, Timeouts
from ._endpoints import Endpoint

R = TypeVar("R")

_WRITE_BYTES_MAX = 1 << 16


class _Proxied(Connection):
    def __init__(self, endpoint: Endpoint, tls: ssl.SSLContext) -> None:
        super().__init__()
        self._base_url = endpoint.base_url
        self._limits: dict[str, float] = {}
        self._prepare(verify=tls, proxy=endpoint.proxy, limits=httpx.Limits(keepalive_expiry=KEEPALIVE_SECONDS))

    @abstractmethod
    def _prepare(self, **settings: Any) -> None: ...

    def _convert(self, request: Request) -> httpx.Request:
        self._limits = {"connect": self.timeouts.connect, "write": self.timeouts.silence, "read": self.timeouts.silence}
        converted = httpx.Request(
            request.method,
            self._base_url + request.target,
            headers=request.headers,
            content=request.content,
            extensions={"timeout": self._limits},
        )
        converted.headers.update(request.credentials)
        return converted

    def _update_read_limit(self) -> None:
        """httpx looks the limit up again when it starts to read the body, and a stream may have changed it."""
        self._limits["read"] = self.timeouts.silence


def _limit_transfers(timeouts: Timeouts, event: str, details: dict[str, Any]) -> None:
    """Applies the deadline to each stream that httpx opens. Its `trace` extension is the only access to them."""
    if not event.endswith(("connect_tcp.complete", "start_tls.complete")):
        return
    stream = details["return_value"]
    read, write = stream.read, stream.write

    def write_parts(buffer: bytes, timeout: float = math.inf) -> None:
        for start in range(0, len(buffer), _WRITE_BYTES_MAX):
            write(buffer[start : start + _WRITE_BYTES_MAX], timeouts.limit(timeout))

    stream.read = lambda max_bytes, timeout=math.inf: read(max_bytes, timeouts.limit(timeout))
    stream.write = write_parts


class BlockingProxied(_Proxied):
    """Never suspends."""

    def _prepare(self, **settings: Any) -> None:
        self._transport = httpx.HTTPTransport(**settings)
        weakref.finalize(self, self._transport.close).atexit = False

    async def send(self, request: Request) -> Response:
        converted = self._convert(request)
        converted.extensions["trace"] = functools.partial(_limit_transfers, self.timeouts)
        response = self._transport.handle_request(converted)
        self._body = response.iter_bytes()
        return Response(response.status_code, response.headers)

    async def receive(self) -> bytes:
        self._update_read_limit()
        return next(self._body, b"")

    async def close(self) -> None:
        self._transport.close()


class AsyncProxied(_Proxied):
    """Belongs to the event loop in which it connects."""

    def _prepare(self, **settings: Any) -> None:
        self._transport = httpx.AsyncHTTPTransport(**settings)

    async def send(self, request: Request) -> Response:
        response = await self._in_time(self._transport.handle_async_request(self._convert(request)))
        self._body = response.aiter_bytes()
        return Response(response.status_code, response.headers)

    async def receive(self) -> bytes:
        self._update_read_limit()
        return await anext(self._body, b"")

    async def close(self) -> None:
        await self._transport.aclose()

    async def receive_all(self) -> bytes:
        return await self._in_time(super().receive_all())

    async def _in_time(self, transfer: Coroutine[Any, Any, R]) -> R:
        try:
            # The margin lets httpx report a timeout of connecting, after which nothing can have been written.
            return await asyncio.wait_for(transfer, self.timeouts.deadline - time.monotonic() + 0.1)
        except asyncio.TimeoutError:
            raise httpx.TimeoutException("timed out") from None
