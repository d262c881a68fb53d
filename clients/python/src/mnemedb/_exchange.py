"""HTTP/1.1 for connections without a proxy, written once for blocking and asynchronous calls.

The transports of httpx take several times as much processor time for a small request.
aiohttp has no blocking form and urllib3 no asynchronous one, so they would be two ways to fail, for code that must
know whether a write was sent.
"""

import os
import re
import ssl
import time
import weakref
from abc import abstractmethod

import httpx

from ._connection import KEEPALIVE_SECONDS, Connection, Request, Response
from ._endpoints import Endpoint

_SOCKET_PATH_BYTES_MAX = 103
_HEAD_BYTES_MAX = 1 << 17
_LINE_END = re.compile(rb"\r?\n")
_HEAD_END = re.compile(rb"\r?\n\r?\n")
_STATUS_LINE = re.compile(r"HTTP/1\.([01]) ([0-9]{3})( .*)?\r?")
_LENGTH = re.compile("[0-9]{1,18}")
_CHUNK_LENGTH = re.compile(r"([0-9A-Fa-f]{1,15})[ \t]*(;.*)?")


class Exchange(Connection):
    """Encodes requests and parses responses. A subclass moves the bytes."""

    def __init__(self, endpoint: Endpoint, tls: ssl.SSLContext) -> None:
        super().__init__()
        url = httpx.URL(endpoint.base_url)
        self._tls = tls if url.scheme == "https" else None
        self._host = url.raw_host.decode()
        self._port = url.port or (443 if self._tls else 80)
        self._root = url.raw_path.decode().rstrip("/")
        self._authority = url.netloc.decode()
        self._path = endpoint.socket
        if self._path and len(os.fsencode(self._path)) > _SOCKET_PATH_BYTES_MAX:
            # A socket address is too short for this path, so it names the directory by a descriptor.
            directory = os.open(os.path.dirname(self._path), os.O_RDONLY)
            weakref.finalize(self, os.close, directory)
            self._path = f"/proc/self/fd/{directory}/{os.path.basename(self._path)}"
        self._reusable_until = 0.0
        self._is_persistent = False
        self._buffer = b""
        self._encoding: str | None = None
        self._has_more_chunks = False
        self._left: int | None = 0
        """The unread bytes of the body or of its current chunk. None if the body ends with the connection."""

    @abstractmethod
    async def _connect(self, seconds: float) -> None: ...

    @abstractmethod
    def _is_quiet(self) -> bool:
        """Returns whether the connection is open and idle. Anything to read means that the server closed it."""

    @abstractmethod
    async def _write(self, message: bytes) -> None:
        """Does not fail if the server closes the connection, because it may have refused the request early."""

    @abstractmethod
    async def _read(self) -> bytes:
        """Returns nothing at the end of the connection."""

    async def send(self, request: Request) -> Response:
        message = self._encode(request)
        is_reusable = time.monotonic() < self._reusable_until and self._is_quiet()
        self._reusable_until = 0
        self._buffer = b""
        if not is_reusable:
            await self.close()
            try:
                await self._connect(self.timeouts.connect)
            except OSError as error:
                kind = httpx.ConnectTimeout if isinstance(error, TimeoutError) else httpx.ConnectError
                raise kind(str(error)) from error
        await self._write(message)
        while (response := await self._head()).status_code < 200:
            pass
        self._begin_body(response)
        return response

    async def receive(self) -> bytes:
        if self._left == 0 and self._has_more_chunks:
            if await self._until(_LINE_END):
                raise httpx.RemoteProtocolError("a chunk of the response is longer than its length")
            await self._begin_chunk()
        if self._left == 0:
            if self._is_persistent and not self._buffer:
                self._reusable_until = time.monotonic() + KEEPALIVE_SECONDS
            return b""
        data = self._buffer or await self._read()
        if self._left is None:
            self._buffer = b""
            return data
        if not data:
            raise httpx.RemoteProtocolError("the server closed the connection before the end of the response")
        part, self._buffer = data[: self._left], data[self._left :]
        self._left -= len(part)
        return part

    async def receive_all(self) -> bytes:
        body = await super().receive_all()
        if not self._encoding:
            return body
        # Only a reverse proxy compresses a response.
        return httpx.Response(200, headers={"content-encoding": self._encoding}, content=body).content

    def _encode(self, request: Request) -> bytes:
        lines = [f"{request.method} {self._root}{request.target} HTTP/1.1", f"Host: {self._authority}"]
        lines += [f"{name}: {value}" for name, value in request.headers.items()]
        if request.content is not None or request.method in ("POST", "PUT", "PATCH"):
            lines.append(f"Content-Length: {len(request.content or b'')}")
        head = "\r\n".join(lines).encode("ascii")
        if not head.count(b"\n") == head.count(b"\r") == len(lines) - 1:
            raise ValueError("an argument that is sent as a header must not contain a line break")
        credentials = [b"\r\n%s: %s" % header for header in request.credentials.raw]
        return b"".join([head, *credentials, b"\r\n\r\n", request.content or b""])

    async def _until(self, end: re.Pattern[bytes], start: bytes = b"") -> str:
        """Consumes the text up to the next `end`, which must begin with `start`."""
        while not (match := end.search(self._buffer)):
            is_plausible = len(self._buffer) < _HEAD_BYTES_MAX and start.startswith(self._buffer[: len(start)])
            if not is_plausible or not (data := await self._read()):
                raise httpx.RemoteProtocolError("the response is missing, incomplete or not HTTP/1.1")
            self._buffer += data
        text, self._buffer = self._buffer[: match.start()], self._buffer[match.end() :]
        return text.decode("latin-1")

    async def _head(self) -> Response:
        first, *lines = (await self._until(_HEAD_END, b"HTTP/1.")).split("\n")
        status = _parse(_STATUS_LINE, first)
        headers: dict[str, str] = {}
        for line in _unfolded(lines):
            name, colon, value = line.partition(":")
            if not colon:
                raise httpx.RemoteProtocolError("a header of the response is invalid")
            name = name.lower()
            headers[name] = f"{headers[name]}, {value.strip()}" if name in headers else value.strip()
        self._is_persistent = status[1] == "1" and "close" not in headers.get("connection", "").lower()
        return Response(int(status[2]), headers)

    def _begin_body(self, response: Response) -> None:
        headers = response.headers
        self._encoding = headers.get("content-encoding")
        self._has_more_chunks = False
        if response.status_code in (204, 304):
            self._left = 0
        elif headers.get("transfer-encoding", "").rpartition(",")[2].strip().lower() == "chunked":
            # The first chunk may come much later than the head, so `receive` begins it as it does every other.
            self._buffer = b"\n" + self._buffer
            self._left = 0
            self._has_more_chunks = True
        elif "content-length" in headers and "transfer-encoding" not in headers:
            self._left = _content_length(headers["content-length"])
        else:
            self._left = None

    async def _begin_chunk(self) -> None:
        self._left = int(_parse(_CHUNK_LENGTH, await self._until(_LINE_END))[1], 16)
        self._has_more_chunks = self._left > 0
        # Trailers follow the last chunk.
        while not self._has_more_chunks and await self._until(_LINE_END):
            pass


def _unfolded(lines: list[str]) -> list[str]:
    """Joins each indented line to the header before it, and drops it if there is none (RFC 9112, 5.2 and 2.2)."""
    headers: list[str] = []
    for line in lines:
        if not line.startswith((" ", "\t")):
            headers.append(line)
        elif headers:
            headers[-1] = f"{headers[-1].rstrip()} {line.lstrip()}"
    return headers


def _content_length(header: str) -> int:
    """A length may be repeated (RFC 9112, 6.3)."""
    lengths = {int(_parse(_LENGTH, text.strip())[0]) for text in header.split(",")}
    if len(lengths) > 1:
        raise httpx.RemoteProtocolError("the response has different values of Content-Length")
    return lengths.pop()


def _parse(pattern: re.Pattern[str], text: str) -> re.Match[str]:
    if not (match := pattern.fullmatch(text)):
        raise httpx.RemoteProtocolError("the response is not HTTP/1.1")
    return match
