"""The plain transport, against a server that sends prepared bytes."""

import random
import socket
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager

import httpx
import pytest

from mnemedb._plain import PlainTransport

EMPTY = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"


def post(transport: PlainTransport, url: str, seconds: float = 60, **headers: str) -> bytes:
    timeout = {"connect": 60, "write": 60, "read": seconds}
    request = httpx.Request("POST", url, headers=headers, extensions={"timeout": timeout})
    return transport.handle_request(request).read()


@contextmanager
def server(*connections: list[bytes]) -> Iterator[tuple[PlainTransport, str, threading.Semaphore]]:
    """Accepts a connection for each list of responses, and releases the semaphore when it has closed one."""
    closed = threading.Semaphore(0)

    def serve() -> None:
        for responses in connections:
            with listener.accept()[0] as connection, connection.makefile("rb") as requests:
                for response in responses:
                    while requests.readline().strip():
                        pass
                    connection.sendall(response)
            closed.release()

    with socket.create_server(("127.0.0.1", 0)) as listener, closing(PlainTransport(None)) as transport:
        threading.Thread(target=serve, daemon=True).start()
        yield transport, f"http://127.0.0.1:{listener.getsockname()[1]}", closed


def framed(chance: random.Random) -> tuple[bytes, bytes]:
    """Returns a body and a response that carries it."""
    parts = [chance.randbytes(chance.choice([1, 30, 70_000])) for _ in range(chance.randrange(4))]
    body, head = b"".join(parts), chance.choice([b"", b"HTTP/1.1 103 Hints\r\nA: b\r\n\r\n"]) + b"HTTP/1.1 200\r\n"
    if chance.randrange(2):
        return body, head + b"content-LENGTH:%d\r\n\r\n%s" % (len(body), body)
    chunks = b"".join(b"%X%s\r\n%s\r\n" % (len(part), chance.choice([b"", b";a=b"]), part) for part in parts)
    return body, head + b"Transfer-Encoding: Chunked\r\n\r\n%s0\r\n%s\r\n" % (chunks, chance.choice([b"", b"A: b\r\n"]))


def test_responses_share_one_connection() -> None:
    bodies, responses = zip(*(framed(random.Random(seed)) for seed in range(50)), strict=True)
    with server([*responses, b"HTTP/1.1 204\r\n\r\n", b"HTTP/1.0 200 OK\r\n\r\nthe rest"]) as (transport, url, _):
        assert [post(transport, url) for _ in range(52)] == [*bodies, b"", b"the rest"]


def test_cut_and_invalid_responses_are_errors() -> None:
    chance = random.Random(1)
    responses = [whole[: chance.choice([chance.randrange(len(whole)), -1])] for _, whole in map(framed, [chance] * 50)]
    responses += [b"SSH-2.0\r\n", EMPTY.replace(b": 0", b": -1"), EMPTY.replace(b":", b"")]
    responses += [b"HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n"]
    with server(*([response] for response in responses)) as (transport, url, _):
        for _ in responses:
            with pytest.raises(httpx.RemoteProtocolError):
                post(transport, url)


def test_a_connection_that_is_closed_or_about_to_be_is_replaced() -> None:
    last = EMPTY.replace(b"OK", b"OK\r\nConnection: close")
    with server([EMPTY], [last, b""], [EMPTY]) as (transport, url, closed):
        post(transport, url)
        assert closed.acquire(timeout=60)
        assert [post(transport, url), post(transport, url)] == [b"", b""]


def test_silence_and_line_breaks() -> None:
    with server([b"", b""]) as (transport, url, _):
        with pytest.raises(ValueError, match="line break"):
            post(transport, url, name="a\r\nb: c")
        with pytest.raises(httpx.TimeoutException):
            post(transport, url, seconds=0.01)
