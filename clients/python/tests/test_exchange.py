"""The HTTP exchange, blocking and asynchronous and with and without TLS, against a server that sends prepared bytes."""

import asyncio
import gzip
import os
import random
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from io import BufferedReader
from pathlib import Path

import httpx
import pytest
from nodes import Proxy, mneme

import mnemedb
from mnemedb._connection import Connection, Request
from mnemedb._endpoints import Endpoint
from mnemedb._io import AsyncIO, BlockingIO

EMPTY = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
Script = list[bytes] | Callable[[socket.socket, BufferedReader], None]
"""The responses of one connection, or a function that serves it."""


@pytest.fixture(scope="module")
def certs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("exchange") / "certs"
    mneme("certs", "create", "--directory", directory, "--nodes", "127.0.0.1")
    return directory


class Bench:
    """One kind of connection, and the loop that runs its coroutines."""

    def __init__(self, kind: str, certs: Path, loop: asyncio.AbstractEventLoop) -> None:
        self.io = AsyncIO() if "async" in kind else BlockingIO()
        self.is_secure = "tls" in kind
        self.certs = certs
        self.run = loop.run_until_complete
        self.closed = threading.Semaphore(0)
        """Released whenever the server has closed a connection."""

    @contextmanager
    def server(self, *scripts: Script) -> Iterator[Connection]:
        """Accepts a connection for each script."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certs / "node-1/tls.crt", self.certs / "node-1/tls.key")

        def serve() -> None:
            for script in scripts:
                with suppress(OSError):
                    accepted = listener.accept()[0]
                    accepted.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    secured = context.wrap_socket(accepted, server_side=True) if self.is_secure else accepted
                    with secured, secured.makefile("rb") as requests:
                        respond(secured, requests, script) if isinstance(script, list) else script(secured, requests)
                self.closed.release()

        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=serve, daemon=True).start()
            endpoint = Endpoint(f"{'https' if self.is_secure else 'http'}://127.0.0.1:{listener.getsockname()[1]}")
            connection = self.io.connect(endpoint, ssl.create_default_context(cafile=self.certs / "ca.crt"))
            connection.timeouts.connect = connection.timeouts.silence = 60
            yield connection
            self.run(connection.close())

    def post(self, connection: Connection, content: bytes | None = None, **headers: str) -> bytes:
        self.run(connection.send(Request("POST", "/", headers, httpx.Headers(), content)))
        return self.run(connection.receive_all())


@pytest.fixture(params=["blocking", "blocking tls", "async", "async tls"])
def bench(request: pytest.FixtureRequest, certs: Path) -> Iterator[Bench]:
    loop = asyncio.new_event_loop()
    yield Bench(request.param, certs, loop)
    loop.run_until_complete(asyncio.sleep(0))
    loop.close()


def read_head(requests: BufferedReader) -> None:
    while requests.readline().strip():
        pass


def respond(connection: socket.socket, requests: BufferedReader, responses: list[bytes]) -> None:
    """Sends each response in two parts, which split it at a random place near one of its ends."""
    chance = random.Random(2)
    for response in responses:
        read_head(requests)
        split = chance.randrange(-20, 90)
        connection.sendall(response[:split])
        time.sleep(0.001)
        connection.sendall(response[split:])


def framed(chance: random.Random) -> tuple[bytes, bytes]:
    """Returns a body and a response that carries it."""
    parts = [chance.randbytes(chance.choice([1, 30, 70_000])) for _ in range(chance.randrange(4))]
    body, head = b"".join(parts), chance.choice([b"", b"HTTP/1.1 103 Hints\r\nA: b\r\n\r\n"]) + b"HTTP/1.1 200\r\n"
    if chance.randrange(2):
        return body, head + b"content-LENGTH:%d\r\n\r\n%s" % (len(body), body)
    chunks = b"".join(b"%X%s\r\n%s\r\n" % (len(part), chance.choice([b"", b";a=b"]), part) for part in parts)
    return body, head + b"Transfer-Encoding: Chunked\r\n\r\n%s0\r\n%s\r\n" % (chunks, chance.choice([b"", b"A: b\r\n"]))


def test_responses_share_one_connection(bench: Bench) -> None:
    bodies, responses = zip(*(framed(random.Random(seed)) for seed in range(50)), strict=True)
    packed = gzip.compress(b"packed")
    others = [
        b"HTTP/1.1 204\r\n\r\n",
        b"HTTP/1.1 200\nContent-Encoding: gzip\nContent-Length: %d\n\n%s" % (len(packed), packed),
        b"HTTP/1.0 200 OK\r\n\r\nthe rest",
    ]
    with bench.server([*responses, *others]) as connection:
        assert [bench.post(connection) for _ in range(53)] == [*bodies, b"", b"packed", b"the rest"]


@pytest.mark.parametrize(
    "rest",
    [
        b"Content-Length: 2\r\nContent-Length: 2\r\n\r\nab",
        b"Content-Length: 2 ,02\r\n\r\nab",
        b"Content-Length:\r\n 2\r\n\r\nab",
        b"Link: <a>,\r\n\tContent-Length: 1\r\n \r\nContent-Length: 2\r\n\r\nab",
        b" ignored\r\nContent-Length: 2\r\n\r\nab",
        b"Content-Length: 1\r\nTransfer-Encoding:\r\n chunked\r\n\r\n2\r\nab\r\n0\r\nA: b\r\n c\r\n\r\n",
        b"Content-Length: 1\r\nTransfer-Encoding: identity\r\n\r\nab",
    ],
)
def test_the_length_of_a_body_follows_rfc_9112(bench: Bench, rest: bytes) -> None:
    with bench.server([b"HTTP/1.1 200 OK\r\n" + rest]) as connection:
        assert bench.post(connection) == b"ab"


def test_a_folded_header_is_one_line(bench: Bench) -> None:
    with bench.server([b"HTTP/1.1 204\r\nVary: a, \r\n\t b,\r\n c\r\nvary:\r\n d\r\n\r\n"]) as connection:
        response = bench.run(connection.send(Request("GET", "/", {}, httpx.Headers(), None)))
        assert response.headers == {"vary": "a, b, c, d"}


def test_cut_and_invalid_responses_are_errors(bench: Bench) -> None:
    chance = random.Random(1)
    responses = [whole[: chance.choice([chance.randrange(len(whole)), -1])] for _, whole in map(framed, [chance] * 30)]
    responses += [b"SSH-2.0\r\n", EMPTY.replace(b": 0", b": -1"), EMPTY.replace(b":", b"")]
    responses += [b"HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n"]
    responses += [b"HTTP/1.1 200\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab"]
    with bench.server(*([response] for response in responses)) as connection:
        for _ in responses:
            with pytest.raises(httpx.RemoteProtocolError):
                bench.post(connection)


def test_a_connection_that_cannot_be_reused_is_replaced(bench: Bench) -> None:
    """The event loop does not run while the server closes the first one."""
    last = EMPTY.replace(b"OK", b"OK\r\nConnection: close")

    def send_too_much(connection: socket.socket, requests: BufferedReader) -> None:
        read_head(requests)
        connection.sendall(EMPTY + b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nstale")
        requests.read()

    with bench.server([EMPTY], [last, b""], send_too_much, [EMPTY]) as connection:
        bench.post(connection)
        assert bench.closed.acquire(timeout=60)
        assert [bench.post(connection) for _ in range(3)] == [b"", b"", b""]


def test_silence_and_line_breaks(bench: Bench) -> None:
    with bench.server([b"", b""]) as connection:
        with pytest.raises(ValueError, match="line break"):
            bench.post(connection, name="a\r\nb: c")
        connection.timeouts.silence = 0.01
        with pytest.raises(httpx.TimeoutException) as caught:
            bench.post(connection)
        assert not isinstance(caught.value, httpx.ConnectTimeout), "the request was sent"


def test_the_deadline_ends_a_response_that_is_never_silent(bench: Bench) -> None:
    def trickle(connection: socket.socket, _: BufferedReader) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
        for _ in range(3000):
            connection.sendall(b"1")
            time.sleep(0.01)

    with bench.server(trickle) as connection, pytest.raises(httpx.TimeoutException):
        connection.timeouts.deadline = time.monotonic() + 0.3
        bench.post(connection)


def test_a_refusal_is_read_although_the_request_was_not_taken(bench: Bench) -> None:
    def refuse(connection: socket.socket, requests: BufferedReader) -> None:
        read_head(requests)
        connection.sendall(b"HTTP/1.1 413\r\nContent-Length: 5\r\nConnection: close\r\n\r\nlarge")
        # Closing with unread data resets the connection, which must not overtake the response.
        time.sleep(0.5)

    with bench.server(refuse) as connection:
        assert bench.post(connection, bytes(32 << 20)) == b"large"


def test_an_unread_stream_applies_backpressure(bench: Bench) -> None:
    size = 64 << 20

    def flood(connection: socket.socket, requests: BufferedReader) -> None:
        read_head(requests)
        connection.sendall(b"HTTP/1.1 200\r\nContent-Length: %d\r\n\r\n%s" % (size, bytes(size)))

    with bench.server(flood) as connection:
        bench.run(connection.send(Request("GET", "/", {}, httpx.Headers(), None)))
        bench.run(asyncio.sleep(0.5))
        assert not bench.closed.acquire(blocking=False)
        assert len(bench.run(connection.receive_all())) == size


def test_an_asynchronous_write_that_was_sent_is_retried_under_its_key(
    client: mnemedb.Client, proxy: Proxy, name: str
) -> None:
    proxy.faults = ["drop", "drop"]
    asyncio.run(mnemedb.connect(proxy.url).aio.records.append(name, "once"))
    assert [record.value for record in client.records.find(name)] == ["once"]
    assert len(proxy.requests) == 3
    proxy.faults = ["drop"] * 1000
    with pytest.raises(mnemedb.OutcomeUnknown):
        asyncio.run(mnemedb.connect(proxy.url, timeout=0.3).aio.records.append(name, "unknown"))


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_forked_child_leaves_the_connections_of_its_parents_loop_alone(client: mnemedb.Client, name: str) -> None:
    async def in_parent() -> None:
        await client.aio.records.put(name, "parent", 1)
        if (child := os.fork()) == 0:
            thread = threading.Thread(target=lambda: asyncio.run(client.aio.records.put(name, "child", 2)))
            thread.start()
            thread.join()
            os._exit(0)
        await asyncio.to_thread(os.waitpid, child, 0)
        assert [record.key for record in await client.aio.records.find(name)] == ["child", "parent"]

    asyncio.run(in_parent())


@pytest.mark.parametrize("turns", range(8))
def test_a_connection_may_end_in_any_turn_of_the_loop(bench: Bench, turns: int) -> None:
    """Python 3.10 detaches the socket of a TLS transport one turn before it reports the end of the connection."""
    may_close = threading.Event()

    def respond_and_close(connection: socket.socket, requests: BufferedReader) -> None:
        respond(connection, requests, [EMPTY])
        may_close.wait()

    async def exchange(connection: Connection) -> bytes:
        await connection.send(Request("POST", "/", {}, httpx.Headers(), None))
        return await connection.receive_all()

    async def twice(connection: Connection) -> bytes:
        await exchange(connection)
        may_close.set()
        bench.closed.acquire()
        for _ in range(turns):
            await asyncio.sleep(0)
        return await exchange(connection)

    with bench.server(respond_and_close, [EMPTY]) as connection:
        assert bench.run(twice(connection)) == b""
