"""The two clients, and the functions that create them."""

import os
import re
from collections.abc import Callable, Coroutine, Iterable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import replace
from typing import Any, Concatenate, Literal, ParamSpec, TypeVar

from ._approvals import Approvals
from ._arguments import OMITTED, check, checked
from ._credentials import Credentials
from ._endpoints import FilePath, parse_endpoints
from ._io import Blocking, blocking, finish
from ._leases import Lease, LeaseStatus, hold, hold_async
from ._local import LocalNode, TemporaryNode
from ._memories import Memories
from ._records import AsyncRecords, Records
from ._session import Cluster, Session
from ._users import Users
from ._values import given
from ._watch import AsyncWatch, Watch

P = ParamSpec("P")
R = TypeVar("R")
Consistency = Literal["linearizable", "lease", "stale"]

_TIMEOUT_SECONDS = 30.0
_ADDRESS = re.compile(r"unix:/|\w+://|[^/,]+,[^/]*$|(localhost|\d+(\.\d+){3}|[^/,]+:\d+)(,|/?$)")


class AsyncClient(Memories, Users, Approvals):
    """A client for asyncio. It may be shared between tasks, event loops and threads, and used after a fork."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self.records = AsyncRecords(session)

    def __repr__(self) -> str:
        return f"AsyncClient({self.endpoints})"

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def endpoints(self) -> list[str]:
        """The addresses of the nodes."""
        return [endpoint.name for endpoint in self._session.cluster.endpoints]

    @property
    def sync(self) -> "Client":
        """The blocking client with the same settings."""
        return Client(AsyncClient(replace(self._session, io=self._session.cluster.blocking_io)))

    @checked
    def with_options(
        self,
        *,
        timeout: float | None = None,
        agent_id: str | None = None,
        consistency: Consistency | None = None,
        if_lease: Lease | str | None = None,
    ) -> "AsyncClient":
        """Returns a client that shares these connections, with the given options changed."""
        condition = if_lease.condition if isinstance(if_lease, Lease) else if_lease
        options = given(timeout=timeout, agent_id=agent_id, consistency=consistency, if_lease=condition)
        return AsyncClient(replace(self._session, **options))

    @checked
    def watch(self, namespace: str = OMITTED, *, after: str | None = None) -> AsyncWatch:
        """Follows the changes in a namespace, in `NAME/**`, or everywhere, from a position or from now."""
        return AsyncWatch(self._session, None if namespace is OMITTED else namespace, after)

    @checked
    def lease(self, name: str, *, ttl_secs: int = 15, wait_secs: int = 0) -> AbstractAsyncContextManager[Lease]:
        """Holds and renews a lease for an `async with` block, and guards the writes in it.

        Entering raises `LeaseTaken` after `wait_secs`. If the lease ends early, writes and leaving raise `LeaseLost`.
        """
        return hold_async(self._session, name, ttl_secs, wait_secs)

    async def leases(self) -> list[LeaseStatus]:
        """Lists the leases that are held or awaited."""
        rows = (await self._session.read("/api/v2/leases")).body["leases"]
        return [LeaseStatus(row["name"], row["holder"], row["token"], row["waiting"]) for row in rows]

    async def close(self) -> None:
        """Closes the idle connections, which keep a local node running. A later call opens new ones.

        A temporary store is removed.
        """
        for io in {self._session.io, self._session.cluster.blocking_io}:
            await (await io.pool()).close()
        if isinstance(node := self._session.cluster.local, TemporaryNode) and node.remove:
            await self._session.io.run_blocking(node.remove)


class Client(Blocking[AsyncClient]):
    """A blocking client. It may be shared between threads, called inside an event loop, and used after a fork."""

    def __init__(self, inner: AsyncClient) -> None:
        super().__init__(inner)
        self.records = Records(inner.records)

    def __repr__(self) -> str:
        return f"Client({self.endpoints})"

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def endpoints(self) -> list[str]:
        """The addresses of the nodes."""
        return self._inner.endpoints

    @property
    def aio(self) -> AsyncClient:
        """The asynchronous client with the same settings."""
        session = self._inner._session
        return AsyncClient(replace(session, io=session.cluster.async_io))

    def with_options(
        self,
        *,
        timeout: float | None = None,
        agent_id: str | None = None,
        consistency: Consistency | None = None,
        if_lease: Lease | str | None = None,
    ) -> "Client":
        """Returns a client that shares these connections, with the given options changed."""
        return Client(
            self._inner.with_options(timeout=timeout, agent_id=agent_id, consistency=consistency, if_lease=if_lease)
        )

    def watch(self, namespace: str = OMITTED, *, after: str | None = None) -> Watch:
        """Follows the changes in a namespace, in `NAME/**`, or everywhere, from a position or from this call."""
        return Watch(finish(self._inner.watch(namespace, after=after).__aenter__()))

    @checked
    def lease(self, name: str, *, ttl_secs: int = 15, wait_secs: int = 0) -> AbstractContextManager[Lease]:
        """Holds and renews a lease for a `with` block, and guards the writes that this thread makes in it.

        Entering raises `LeaseTaken` after `wait_secs`. If the lease ends early, writes and leaving raise `LeaseLost`.
        """
        return hold(self._inner._session, name, ttl_secs, wait_secs)

    def run(
        self,
        function: Callable[Concatenate[AsyncClient, P], Coroutine[Any, Any, R]],
        /,
        *arguments: P.args,
        **options: P.kwargs,
    ) -> R:
        """Calls an asynchronous function without an event loop, so that code is written once for both clients.

        The function receives an `AsyncClient` that blocks, and may await nothing else.
        """
        return finish(function(self._inner, *arguments, **options))

    remember = blocking(AsyncClient.remember)
    remember_many = blocking(AsyncClient.remember_many)
    store = blocking(AsyncClient.store)
    recall = blocking(AsyncClient.recall)
    correct = blocking(AsyncClient.correct)
    get = blocking(AsyncClient.get)
    update = blocking(AsyncClient.update)
    forget = blocking(AsyncClient.forget)
    forget_all = blocking(AsyncClient.forget_all)
    count = blocking(AsyncClient.count)
    erase = blocking(AsyncClient.erase)
    erase_namespace = blocking(AsyncClient.erase_namespace)
    context = blocking(AsyncClient.context)
    erase_user = blocking(AsyncClient.erase_user)
    export_user = blocking(AsyncClient.export_user)
    pending = blocking(AsyncClient.pending)
    approve = blocking(AsyncClient.approve)
    reject = blocking(AsyncClient.reject)
    delete = blocking(AsyncClient.delete)
    history = blocking(AsyncClient.history)
    revert = blocking(AsyncClient.revert)
    leases = blocking(AsyncClient.leases)
    close = blocking(AsyncClient.close)
    list = blocking(AsyncClient.list)


Target = FilePath | list[str] | tuple[str, ...] | Client | AsyncClient
"""What `client_for` accepts."""


def _client(cluster: Cluster, timeout: float, agent_id: str | None) -> Client:
    if_lease = os.environ.get("MNEME_LEASE") or None
    return Client(AsyncClient(Session(cluster, cluster.blocking_io, timeout, agent_id, if_lease=if_lease)))


def connect(
    url: str | Iterable[str] | None = None,
    *,
    key: str | None = None,
    ca: FilePath | None = None,
    cert: FilePath | tuple[FilePath, FilePath] | None = None,
    certs: FilePath | None = None,
    agent_id: str | None = None,
    timeout: float = _TIMEOUT_SECONDS,
) -> Client:
    """Returns a client for one or more nodes of a cluster. It connects at the first call.

    Args:
        url: Addresses such as `host:9077` or `https://host`, as a list or with commas. Default: `MNEME_ENDPOINTS`.
        key: An API key. Default: `MNEME_API_KEY`, or the file `MNEME_API_KEY_FILE`, which is read again after a 401.
        ca: A file with the CA certificates to trust.
        cert: A client certificate, as one file or as the files of the certificate and its key.
        certs: A directory made by `mneme certs create`, instead of `ca` and `cert`. Default: `MNEME_CERTS`.
        agent_id: The name under which writes are recorded. A key determines it.
        timeout: The seconds that one request may take, including its retries.
    """
    check(connect, [("url", url), ("key", key), ("ca", ca), ("certs", certs)])
    certs = certs or os.environ.get("MNEME_CERTS")
    urls = os.environ.get("MNEME_ENDPOINTS", "") if url is None else url
    endpoints = parse_endpoints(urls, prefers_tls=bool(ca or cert or certs))
    uses_tls = any(endpoint.name.startswith("https:") for endpoint in endpoints)
    names = [endpoint.name for endpoint in endpoints]
    credentials = Credentials.of_environment(names) if key is None else Credentials(key)
    return _client(Cluster(endpoints, (ca, cert, certs) if uses_tls else None, credentials), timeout, agent_id)


def connect_async(
    url: str | Iterable[str] | None = None,
    *,
    key: str | None = None,
    ca: FilePath | None = None,
    cert: FilePath | tuple[FilePath, FilePath] | None = None,
    certs: FilePath | None = None,
    agent_id: str | None = None,
    timeout: float = _TIMEOUT_SECONDS,
) -> AsyncClient:
    """Like `connect`, for asyncio. The result is not awaited."""
    return connect(url, key=key, ca=ca, cert=cert, certs=certs, agent_id=agent_id, timeout=timeout).aio


def open(
    path: FilePath,
    *,
    agent_id: str | None = None,
    timeout: float = _TIMEOUT_SECONDS,
    executable: FilePath | None = None,
) -> Client:
    """Returns a client for the store in a directory, and starts its node unless that is running.

    Any number of processes may open one directory. The node stops when it is idle, and starts again when needed.
    A store that has keys needs one in `MNEME_API_KEY` or `MNEME_API_KEY_FILE`.

    Args:
        executable: The `mneme` to run. Default: `MNEME_EXECUTABLE`, the one in this package, or the one on the PATH.
    """
    client = open_async(path, agent_id=agent_id, timeout=timeout, executable=executable).sync
    finish(client._inner._session.start())
    return client


def open_async(
    path: FilePath,
    *,
    agent_id: str | None = None,
    timeout: float = _TIMEOUT_SECONDS,
    executable: FilePath | None = None,
) -> AsyncClient:
    """Like `open`, for asyncio. The result is not awaited, and the first call starts the node."""
    node = LocalNode(path, executable)
    try:
        credentials = Credentials.of_environment([node.endpoint.name])
    except ValueError:
        # The key may be meant for another store, and most directories need none.
        credentials = Credentials()
    return _client(Cluster([node.endpoint], None, credentials, node), timeout, agent_id).aio


def temporary(
    *, agent_id: str | None = None, timeout: float = _TIMEOUT_SECONDS, executable: FilePath | None = None
) -> Client:
    """Returns a client for a new, empty store, as for a test. Its node and files end with `close` or the process."""
    node = TemporaryNode(executable)
    cluster = Cluster([node.endpoint], None, Credentials(), node)
    session = Session(cluster, cluster.blocking_io, timeout, agent_id)
    finish(session.start())
    return Client(AsyncClient(session))


def client_for(target: Target) -> Client:
    """Returns a client for a client, for addresses, or for a directory.

    A text is an address if it has a scheme or a port, is `localhost` or an IPv4 address, or has commas and no slash.
    """
    if isinstance(target, Client | AsyncClient):
        return target if isinstance(target, Client) else target.sync
    if isinstance(target, list | tuple) or (isinstance(target, str) and _ADDRESS.match(target.strip())):
        return connect(target)
    return open(target)
