"""What a session needs from a connection. All connections raise the exceptions of httpx, or `OSError`."""

import math
import time
from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import NamedTuple

import httpx

KEEPALIVE_SECONDS = 60


class Request(NamedTuple):
    method: str
    target: str
    """The encoded path and query, below the endpoint's own path."""
    headers: Mapping[str, str]
    credentials: httpx.Headers
    """Further headers, whose values a repr hides."""
    content: bytes | None


class Response(NamedTuple):
    status_code: int
    headers: Mapping[str, str]
    """Names are in lower case."""


class Timeouts:
    """The limits of the current request. A socket's own timeout starts again with every byte."""

    connect = math.inf
    silence = math.inf
    deadline = math.inf
    """The end of the time for the whole request, on the monotonic clock."""

    def limit(self, seconds: float) -> float:
        """Returns the timeout for one transfer."""
        if (left := self.deadline - time.monotonic()) <= 0:
            raise httpx.TimeoutException("timed out")
        return min(seconds, left)


class Connection(ABC):
    """One connection, for one request at a time. It connects again if the last one cannot be reused."""

    def __init__(self) -> None:
        self.timeouts = Timeouts()

    @abstractmethod
    async def send(self, request: Request) -> Response:
        """Sends a request, and returns the head of the response."""

    @abstractmethod
    async def receive(self) -> bytes:
        """Returns the next part of the body, which is empty at its end."""

    @abstractmethod
    async def close(self) -> None: ...

    async def receive_all(self) -> bytes:
        parts = []
        while part := await self.receive():
            parts.append(part)
        return b"".join(parts)
