"""`BlockingExchange` as a transport of httpx. The client does not use it, but the tests of release 0.5.0 do."""

import ssl

import httpx

from ._connection import Request
from ._endpoints import Endpoint
from ._io import finish
from ._sockets import BlockingExchange


class PlainTransport(httpx.BaseTransport):
    """Sends one request at a time, to the server of the first."""

    def __init__(self, socket_path: str | None) -> None:
        self._name = socket_path and f"unix:{socket_path}"
        self._exchange: BlockingExchange | None = None

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        endpoint = Endpoint(self._name or f"http://{request.url.netloc.decode()}")
        exchange = self._exchange = self._exchange or BlockingExchange(
            endpoint, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        )
        exchange.timeouts.connect = request.extensions["timeout"]["connect"]
        exchange.timeouts.silence = request.extensions["timeout"]["read"]
        headers = {name: value for name, value in request.headers.items() if name not in ("host", "content-length")}
        target = request.url.raw_path.decode()
        head = finish(exchange.send(Request(request.method, target, headers, httpx.Headers(), request.content)))
        return httpx.Response(head.status_code, content=finish(exchange.receive_all()))

    def close(self) -> None:
        if self._exchange:
            finish(self._exchange.close())
