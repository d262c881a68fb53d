"""The two ways in which an `Exchange` moves its bytes: a blocking socket, and a transport of asyncio."""

import asyncio
import select
import socket
import ssl
from collections import deque
from contextlib import suppress
from typing import Any, cast

import httpx

from ._exchange import Exchange

_PART_BYTES_MAX = 1 << 16
# An asyncio connection stops reading while this many parts wait, as for a watch that is not being read.
_WAITING_PARTS_MAX = 8


def _is_readable(descriptor: int) -> bool:
    if not hasattr(select, "poll"):
        return bool(select.select([descriptor], [], [], 0)[0])
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(0))


class BlockingExchange(Exchange):
    """Never suspends."""

    _socket: socket.socket | None = None
    _is_reading = False

    def __del__(self) -> None:
        if self._socket:
            self._socket.close()

    async def close(self) -> None:
        connection, self._socket = self._socket, None
        # Another thread may be reading a watch. It closes the socket itself, whose descriptor could be reused at once.
        if connection and not self._is_reading:
            connection.close()

    async def _connect(self, seconds: float) -> None:
        if self._path:
            self._socket = socket.socket(socket.AF_UNIX)
            self._socket.settimeout(seconds)
            self._socket.connect(self._path)
            return
        self._socket = socket.create_connection((self._host, self._port), seconds)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self._tls:
            self._socket = self._tls.wrap_socket(self._socket, server_hostname=self._host)

    def _is_quiet(self) -> bool:
        return self._socket is not None and not _is_readable(self._socket.fileno())

    async def _write(self, message: bytes) -> None:
        assert self._socket
        unsent = memoryview(message)
        try:
            while unsent:
                self._socket.settimeout(self.timeouts.limit(self.timeouts.silence))
                unsent = unsent[self._socket.send(unsent[:_PART_BYTES_MAX]) :]
        except TimeoutError as error:
            raise httpx.TimeoutException("timed out") from error
        except (ConnectionError, ssl.SSLEOFError):
            pass

    async def _read(self) -> bytes:
        self._is_reading = True
        connection = self._socket
        try:
            if connection is None:
                return b""
            connection.settimeout(self.timeouts.limit(self.timeouts.silence))
            return connection.recv(_PART_BYTES_MAX)
        except TimeoutError as error:
            raise httpx.TimeoutException("timed out") from error
        finally:
            self._is_reading = False
            if connection and connection is not self._socket:
                connection.close()


class _Receiver(asyncio.Protocol):
    """Keeps what has arrived, also after an error, because that may be the server's reason for closing."""

    transport: asyncio.Transport

    def __init__(self) -> None:
        self.parts: deque[bytes] = deque()
        self.has_ended = False
        self.error: Exception | None = None
        self._waiter: asyncio.Future[None] | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self.parts.append(data)
        if len(self.parts) == _WAITING_PARTS_MAX:
            self.transport.pause_reading()
        self._wake()

    def connection_lost(self, error: Exception | None) -> None:
        self.has_ended = True
        self.error = error
        self._wake()

    @property
    def socket(self) -> Any:
        """None once the transport has ended. With TLS, Python 3.10 calls `connection_lost` one turn later."""
        return None if self.has_ended else self.transport.get_extra_info("socket")

    @property
    def unsent_bytes(self) -> int:
        return self.transport.get_write_buffer_size() if self.socket else 0

    def take(self) -> bytes:
        if len(self.parts) == _WAITING_PARTS_MAX and self.socket:
            self.transport.resume_reading()
        return self.parts.popleft()

    async def wait(self, seconds: float) -> None:
        """Waits for data or the end of the connection. It costs less than `asyncio.wait_for`, which makes a task."""
        loop = asyncio.get_running_loop()
        self._waiter = loop.create_future()
        timer = loop.call_later(seconds, self._wake)
        try:
            await self._waiter
        finally:
            timer.cancel()

    def _wake(self) -> None:
        if self._waiter and not self._waiter.done():
            self._waiter.set_result(None)


class AsyncExchange(Exchange):
    """Belongs to the event loop in which it connects."""

    _receiver: _Receiver | None = None

    async def close(self) -> None:
        receiver, self._receiver = self._receiver, None
        if receiver and not receiver.has_ended:
            # The loop may be closed already.
            with suppress(RuntimeError):
                receiver.transport.abort()

    async def _connect(self, seconds: float) -> None:
        loop = asyncio.get_running_loop()
        # Other loops, such as uvloop, cannot try two addresses at once.
        options: dict[str, Any] = {"happy_eyeballs_delay": 0.25} if isinstance(loop, asyncio.BaseEventLoop) else {}
        opening = (
            loop.create_unix_connection(_Receiver, self._path)
            if self._path
            else loop.create_connection(_Receiver, self._host, self._port, ssl=self._tls, **options)
        )
        try:
            _, self._receiver = await asyncio.wait_for(opening, seconds)
        except asyncio.TimeoutError:
            raise TimeoutError("timed out") from None

    def _is_quiet(self) -> bool:
        receiver = self._receiver
        if not receiver or receiver.parts or not receiver.socket or receiver.transport.is_closing():
            return False
        # The loop may not have run since the server closed the connection.
        return not receiver.unsent_bytes and not _is_readable(receiver.socket.fileno())

    async def _write(self, message: bytes) -> None:
        assert self._receiver
        if self._receiver.socket:
            self._receiver.transport.write(message)

    async def _read(self) -> bytes:
        if not (receiver := self._receiver):
            return b""
        while not receiver.parts and not receiver.has_ended:
            unsent = receiver.unsent_bytes
            await receiver.wait(self.timeouts.limit(self.timeouts.silence))
            # A server that still takes the request is not silent.
            if not receiver.parts and not receiver.has_ended and receiver.unsent_bytes == unsent:
                raise httpx.TimeoutException("timed out")
        if receiver.parts:
            return receiver.take()
        if receiver.error:
            raise receiver.error
        return b""
