"""Sends a request to a cluster: headers, failover, retries, and the meaning of each response.

Unlike the Swift client, it does not ask a second node while the first is silent, because a blocking call would need a
thread for that.
"""

import hashlib
import itertools
import json
import logging
import math
import os
import re
import ssl
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

import httpx

from ._connection import Connection, Request, Response
from ._credentials import Credentials
from ._endpoints import Endpoint, TLSFiles, tls_context
from ._errors import Error, InvalidRequest, LeaseLost, OutcomeUnknown, PermissionDenied, Refused, Unavailable, refusal
from ._io import IO, AsyncIO, BlockingIO
from ._local import LocalNode
from ._values import encode

if TYPE_CHECKING:
    from ._leases import Lease

# Every response of the API has this `Vary`, except the two that the node's HTTP layer sends by itself.
_VARY = "origin, access-control-request-method, access-control-request-headers"
_EARLY_REFUSALS = (b"the request is not valid HTTP/1.1, or its head", b'{"error":"too many large requests and answers')
_NEEDS_TLS = b"a plain HTTP request came to a port for TLS"
# The statuses for a body, a URL and headers that are too large.
_TOO_LARGE = (413, 414, 431)
_NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.ProxyError)
# An attempt with less time than this would only make the outcome of a write unknown.
_ATTEMPT_SECONDS_MIN = 0.05
_PAUSE_SECONDS_MAX = 0.4
_TARGET_BYTES_MAX = 1 << 16

held_leases: ContextVar[tuple[tuple["Cluster", "Lease"], ...]] = ContextVar("mnemedb.held_leases", default=())
"""The leases of the enclosing `lease` blocks, innermost first."""


class Cluster:
    """The state that a client shares with its twin and its copies."""

    def __init__(
        self, endpoints: list[Endpoint], tls: TLSFiles | None, credentials: Credentials, local: LocalNode | None = None
    ) -> None:
        self.endpoints = endpoints
        self._tls_files = tls
        # Loading the trusted certificates takes long, and httpx does it for any proxy unless it gets a context.
        self.tls = tls_context(*tls) if tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.credentials = credentials
        self.local = local
        self.blocking_io, self.async_io = BlockingIO(), AsyncIO()
        self.preferred = 0
        """The index of the endpoint at which the next call starts."""
        self.has_responded = False

    def shares_nodes(self, other: "Cluster") -> bool:
        return not set(self.endpoints).isdisjoint(other.endpoints)

    def __reduce__(self) -> tuple[Any, ...]:
        """A copy has the same settings, and its own connections."""
        ios = {"blocking_io": self.blocking_io, "async_io": self.async_io}
        return Cluster, (self.endpoints, self._tls_files, self.credentials, self.local), ios


@dataclass
class Call:
    """A request. One with a `key` is a write."""

    method: str
    path: str
    body: Any = None
    query: Mapping[str, Any] = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)
    key: str | None = None
    wait: float = 0
    """How long the node may take on purpose, in addition to the timeout."""
    is_urgent: bool = False
    """Whether the call must neither wait behind the other calls of its event loop nor hold them up."""
    stream_silence: float | None = None
    """Set if the response is a stream: how long it may be silent once it has begun."""
    is_in_doubt: bool = False
    """Whether a failed attempt may have reached the log."""


@dataclass
class Reply:
    """A successful response. For a stream, the caller reads from `stream` and closes it."""

    headers: Mapping[str, str]
    body: Any = None
    stream: Connection | None = None

    @property
    def position(self) -> str | None:
        return self.headers["x-mneme-position"] if "x-mneme-position" in self.headers else None

    @property
    def version(self) -> int | None:
        # A proxy that compresses responses changes "7" to W/"7" or "7-gzip".
        digits = re.search("[0-9]+", self.headers.get("etag", ""))
        return int(digits[0]) if digits else None


@dataclass
class _Failure:
    """An attempt after which another may succeed."""

    reason: str
    may_have_written: bool = False
    is_lasting: bool = False
    """Whether it looks like a wrong address or setting, as opposed to a busy or recovering node."""


def new_key(chosen: str | None = None) -> str:
    """Returns the idempotency key of a call."""
    if chosen is not None and not re.fullmatch("[!-~]{1,128}", chosen):
        raise ValueError("idempotency_key must be 1 to 128 visible ASCII characters")
    # Tests often replace `uuid4` or seed `random`.
    return chosen or os.urandom(16).hex()


def _outcome_unknown(key: str, cause: BaseException | None) -> OutcomeUnknown:
    advice = f"repeat the call with idempotency_key={key!r} to apply it at most once"
    return OutcomeUnknown(f"the write may have taken effect; {advice}. Cause: {cause}", key)


@contextmanager
def several_writes(chosen: str | None) -> Iterator[Iterator[str]]:
    """Derives the keys of a call's writes from one key, under which the whole call can be repeated."""
    key = new_key(chosen)
    try:
        yield (hashlib.sha256(f"{key} {number}".encode()).hexdigest() for number in itertools.count())
    except OutcomeUnknown as error:
        raise _outcome_unknown(key, error.__context__) from None


@dataclass(frozen=True)
class Session:
    """A cluster, with the options of one client."""

    cluster: Cluster
    io: IO
    timeout: float
    agent_id: str | None = None
    consistency: str | None = None
    if_lease: str | None = None

    def __post_init__(self) -> None:
        if not 0 < self.timeout <= 1e6:
            raise ValueError("timeout must be a number of seconds above 0 and at most 1,000,000")
        for name, value in (("agent_id", self.agent_id), ("consistency", self.consistency)):
            if value is not None and not re.fullmatch("[!-~]+", value):
                raise ValueError(f"{name} must consist of visible ASCII characters, without blanks")

    async def start(self) -> None:
        """Starts a local node before its first use, which also replaces one of an older release."""
        if self.cluster.local and not self.cluster.local.starts:
            await self.io.run_blocking(partial(self.cluster.local.start, 0))

    async def read(self, path: str, body: Any = None, **query: Any) -> Reply:
        return await self.send(Call("GET" if body is None else "POST", path, body, query))

    async def write(self, method: str, path: str, body: Any, key: str | None, **headers: str) -> Reply:
        """Sends a write under one idempotency key, guarded by its leases."""
        call = Call(method, path, body, headers=headers, key=new_key(key))
        while True:
            if leases := self._leases():
                call.headers["If-Lease"] = leases
            try:
                return await self.send(call)
            except LeaseLost:
                # An outer block may have succeeded while the write was on its way.
                if leases == self._leases():
                    raise

    def _leases(self) -> str:
        """Returns `If-Lease`: the innermost block's lease, those of outer ones until they succeed, and `if_lease`."""
        held = [lease for cluster, lease in held_leases.get() if cluster.shares_nodes(self.cluster)]
        leases = [lease.condition for lease in held if lease is held[0] or not lease._has_succeeded]
        leases += self.if_lease.split(", ") if self.if_lease else []
        return ", ".join(dict.fromkeys(quote(lease, safe="/%") for lease in leases))

    async def send(self, call: Call) -> Reply:
        """Tries the nodes in rounds until one carries out or refuses the call, or time is up."""
        await self.start()
        try:
            async with nullcontext() if call.is_urgent else (await self.io.pool()).turn:
                deadline = time.monotonic() + self.timeout + call.wait
                return await self._rounds(call, deadline)
        except Error as error:
            # These errors arise before a node looks up the key, so they say nothing about an earlier attempt.
            if call.key and call.is_in_doubt and (not isinstance(error, Refused) or error.status in (401, 429)):
                raise _outcome_unknown(call.key, error) from None
            raise

    async def _rounds(self, call: Call, deadline: float) -> Reply:
        failures: dict[Endpoint, _Failure] = {}
        cluster, count = self.cluster, len(self.cluster.endpoints)
        content = None if call.body is None else encode(call.body)
        # A silent node gets only a share of the time. The share doubles, so that a slow request can still finish.
        patience = self.timeout if count == 1 else self.timeout / (2 * count)
        pause, first = 0.025, cluster.preferred
        margin = min(_ATTEMPT_SECONDS_MIN, self.timeout / 2)
        while time.monotonic() + margin < deadline:
            starts_seen = cluster.local.starts if cluster.local else 0
            for index in ((first + offset) % count for offset in range(count)):
                if (left := deadline - time.monotonic()) < margin:
                    break
                endpoint = cluster.endpoints[index]
                outcome = await self._attempt(call, content, endpoint, min(patience + call.wait, left), deadline)
                if isinstance(outcome, Reply):
                    cluster.preferred = index
                    return outcome
                cluster.preferred = (index + 1) % count
                failures[endpoint] = outcome
                call.is_in_doubt |= outcome.may_have_written
            if all(failure.is_lasting for failure in failures.values()):
                if cluster.local:
                    await self.io.run_blocking(partial(cluster.local.start, starts_seen))
                elif not cluster.has_responded and not (call.key and call.is_in_doubt):
                    break
            await self.io.sleep(max(0, min(pause, deadline - time.monotonic())))
            patience, pause = min(2 * patience, self.timeout), min(2 * pause, _PAUSE_SECONDS_MAX)
        reasons = "; ".join(f"{endpoint.name}: {failure.reason}" for endpoint, failure in failures.items())
        raise Unavailable(f"no node served the request ({reasons or 'the timeout passed before the first attempt'})")

    async def _attempt(
        self, call: Call, content: bytes | None, endpoint: Endpoint, seconds: float, deadline: float
    ) -> Reply | _Failure:
        request = self._request(call, content)
        pool = await self.io.pool()
        try:
            connection = pool.take(endpoint) or self.io.connect(endpoint, self.cluster.tls)
        except OSError as error:
            return _Failure(f"cannot connect: {error}", is_lasting=True)
        timeouts = connection.timeouts
        timeouts.connect = min(seconds, self.timeout)
        timeouts.silence = seconds
        timeouts.deadline = deadline
        try:
            response = await connection.send(request)
            if call.stream_silence and response.status_code == 200 and _is_from_node(response, b""):
                self.cluster.has_responded = True
                timeouts.silence = call.stream_silence
                timeouts.deadline = math.inf
                return Reply(response.headers, stream=connection)
            body = await connection.receive_all()
        except BaseException as error:
            await connection.close()
            if isinstance(error, httpx.RequestError | OSError):
                return _broken(error, seconds)
            raise
        await pool.keep(endpoint, connection)
        if response.status_code == 401 and self.cluster.credentials.withheld:
            raise PermissionDenied(self.cluster.credentials.withheld, 401)
        if response.status_code == 401 and self.cluster.credentials.reload(request.credentials):
            return _Failure("the key was refused, and its file has changed")
        return await self._interpret(call, response, body, deadline)

    def _request(self, call: Call, content: bytes | None) -> Request:
        headers = {"X-Mneme-Rules": "v2", **call.headers}
        if content is not None:
            headers["Content-Type"] = "application/json"
        if self.agent_id:
            headers["X-Agent-Id"] = self.agent_id
        if call.key:
            headers["Idempotency-Key"] = call.key
        elif self.consistency:
            headers["X-Consistency"] = self.consistency
        target = call.path
        if query := [(name, _query_text(value)) for name, value in call.query.items() if value is not None]:
            target += "?" + urlencode(query)
        if len(target) > _TARGET_BYTES_MAX:
            raise ValueError("the arguments do not fit into a URL; shorten them")
        return Request(call.method, target, headers, self.cluster.credentials.headers, content)

    async def _interpret(self, call: Call, response: Response, body: bytes, deadline: float) -> Reply | _Failure:
        status = response.status_code
        if not _is_from_node(response, body):
            if body.startswith(_NEEDS_TLS):
                return _Failure("the node requires TLS; use https:// and pass ca= or certs=", is_lasting=True)
            if status in _TOO_LARGE:
                reason = f"the request is too large for a proxy (status {status}); raise its limit, or send less"
                # The refusal says nothing about an earlier attempt, so `send` must report that as unknown.
                raise Unavailable(reason) if call.key and call.is_in_doubt else InvalidRequest(reason, status)
            # A proxy that timed out may have forwarded the request. One that redirected or rejected it has not.
            return _Failure(
                f"status {status} from a proxy or another server that is not Mneme",
                may_have_written=status in (408, 499) or status >= 500,
                is_lasting=status < 499 and status not in (408, 429),
            )
        self.cluster.has_responded = True
        try:
            document = json.loads(body)
        except ValueError:
            if status < 300:
                return _Failure("the response is not JSON", may_have_written=True)
            text = body.decode(errors="replace").strip()
            document = {"error": text or f"status {status} for {call.path}; check the URL"}
            if status == 404:
                raise Refused(document["error"], status) from None
        if status in (200, 201) or (status == 202 and "erasure" in document):
            if warning := document.get("warning"):
                logging.getLogger("mnemedb").warning("%s", warning)
            return Reply(response.headers, document)
        if status == 409 and "etag" in response.headers:
            document["current_version"] = Reply(response.headers).version
        error = refusal(status, document)
        if status == 503 and not document.get("committed"):
            return _Failure(str(error), may_have_written=document.get("outcome") == "unknown")
        delay = response.headers.get("retry-after", "")
        if status == 429 and delay.isdecimal() and time.monotonic() + int(delay) + 1 < deadline:
            await self.io.sleep(int(delay))
            return _Failure(str(error))
        raise error


def _is_from_node(response: Response, body: bytes) -> bool:
    headers = response.headers
    return "x-mneme-applied-index" in headers or _VARY in headers.get("vary", "") or body.startswith(_EARLY_REFUSALS)


def _broken(error: Exception, seconds: float) -> _Failure:
    # With TLS 1.3, a node rejects a client certificate only after the client has finished its handshake.
    cause: BaseException | None = error
    while cause and not isinstance(cause, ssl.SSLError):
        cause = cause.__cause__ or cause.__context__
    if re.search("CERTIFICATE|UNKNOWN_CA|WRONG_VERSION", reason := getattr(cause, "reason", None) or ""):
        reason = getattr(cause, "verify_message", None) or reason.lower().replace("_", " ")
        return _Failure(f"TLS failed ({reason}); check the scheme, ca=, cert= and certs=", is_lasting=True)
    was_sent = not isinstance(error, _NOT_SENT)
    if isinstance(error, httpx.TimeoutException):
        return _Failure(f"no response within {seconds:.1f} s", may_have_written=was_sent)
    text = f"{'the connection broke' if was_sent else 'cannot connect'}: {str(error) or type(error).__name__}"
    return _Failure(text, may_have_written=was_sent, is_lasting=not was_sent)


def _query_text(value: Any) -> str | bytes:
    return value if isinstance(value, str) else encode(value)
