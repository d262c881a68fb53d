"""What differs between the blocking and the asynchronous client: connections, pools and waiting.

Everything else is written once, as coroutines over `IO`. With `BlockingIO` they never suspend, so `finish` runs them
without an event loop. With a loop in a background thread, every call would cross threads twice, and programs that fork
would have a thread. Generating the blocking code would put two copies into the repository.
"""

import asyncio
import functools
import os
import ssl
import time
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import AsyncGenerator, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from ._connection import Connection
from ._endpoints import Endpoint
from ._proxied import AsyncProxied, BlockingProxied
from ._sockets import AsyncExchange, BlockingExchange

A = TypeVar("A")
Inner = TypeVar("Inner", covariant=True)
P = ParamSpec("P")
R = TypeVar("R")

# The most idle connections to one node, and the most concurrent calls in one event loop.
_CONNECTIONS_MAX = 64


def finish(coroutine: Coroutine[Any, Any, R]) -> R:
    """Runs a coroutine that does not suspend."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: R = end.value
        return result
    coroutine.close()
    raise RuntimeError("a function given to Client.run() may await only the client that it receives")


class Blocking(Generic[Inner]):
    """The blocking form of an object whose coroutines use `BlockingIO`."""

    def __init__(self, inner: Inner) -> None:
        self._inner = inner


def blocking(method: Callable[Concatenate[A, P], Coroutine[Any, Any, R]]) -> Callable[Concatenate[Blocking[A], P], R]:
    """Returns a method for a `Blocking` class, with the signature and documentation of the asynchronous one."""

    @functools.wraps(method)
    def call(self: Blocking[A], /, *arguments: P.args, **options: P.kwargs) -> R:
        return finish(method(self._inner, *arguments, **options))

    return call


class Pool:
    """Idle connections. It needs no lock, which a fork could leave held, because `pop` and `append` are atomic."""

    def __init__(self, turn: AbstractAsyncContextManager[Any]) -> None:
        self.turn = turn
        """Entered for the length of a call, to bound the number of connections."""
        self._idle: defaultdict[Endpoint, list[Connection]] = defaultdict(list)

    def take(self, endpoint: Endpoint) -> Connection | None:
        try:
            return self._idle[endpoint].pop()
        except IndexError:
            return None

    async def keep(self, endpoint: Endpoint, connection: Connection) -> None:
        if len(self._idle[endpoint]) < _CONNECTIONS_MAX:
            self._idle[endpoint].append(connection)
        else:
            await connection.close()

    async def close(self) -> None:
        for endpoint in list(self._idle):
            while connection := self.take(endpoint):
                await connection.close()


class IO(ABC):
    """A way to connect and to wait."""

    def __reduce__(self) -> tuple[Any, ...]:
        """A copy starts without connections."""
        return type(self), ()

    @abstractmethod
    def connect(self, endpoint: Endpoint, tls: ssl.SSLContext) -> Connection: ...

    @abstractmethod
    async def pool(self) -> Pool:
        """Returns the connections that the caller may use."""

    @abstractmethod
    async def sleep(self, seconds: float) -> None: ...

    @abstractmethod
    async def run_blocking(self, function: Callable[[], None]) -> None: ...


class BlockingIO(IO):
    """Blocks the calling thread. Each process has its own pool, so a forked child never uses its parent's sockets."""

    def __init__(self) -> None:
        self._process, self._pool = os.getpid(), Pool(nullcontext())

    def connect(self, endpoint: Endpoint, tls: ssl.SSLContext) -> Connection:
        return BlockingProxied(endpoint, tls) if endpoint.proxy else BlockingExchange(endpoint, tls)

    async def pool(self) -> Pool:
        if self._process != os.getpid():
            self._pool = Pool(nullcontext())
            self._process = os.getpid()
        return self._pool

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def run_blocking(self, function: Callable[[], None]) -> None:
        function()


class AsyncIO(IO):
    """Uses the running event loop. Each loop has its own pool, because a connection belongs to one loop."""

    def __init__(self) -> None:
        self._pools: dict[asyncio.AbstractEventLoop, tuple[Pool, AsyncGenerator[None, None]]] = {}

    def connect(self, endpoint: Endpoint, tls: ssl.SSLContext) -> Connection:
        return AsyncProxied(endpoint, tls) if endpoint.proxy else AsyncExchange(endpoint, tls)

    async def pool(self) -> Pool:
        loop = asyncio.get_running_loop()
        if loop not in self._pools:
            for other in list(self._pools):
                if other.is_closed():
                    self._pools.pop(other, None)
            pool = Pool(asyncio.Semaphore(_CONNECTIONS_MAX))
            closer = _close_at_shutdown(pool)
            self._pools[loop] = (pool, closer)
            await anext(closer)
        return self._pools[loop][0]

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def run_blocking(self, function: Callable[[], None]) -> None:
        await asyncio.to_thread(function)


async def _close_at_shutdown(pool: Pool) -> AsyncGenerator[None, None]:
    """A loop finishes a suspended generator when it shuts down or the generator is dropped. It has no other hook."""
    process = os.getpid()
    try:
        yield
    finally:
        # A forked child shares the loop's selector with its parent, and must not remove sockets from it.
        if process == os.getpid():
            await pool.close()
