"""Leases, which let one agent at a time work on something."""

import os
import threading
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any

from ._errors import Conflict, Error, LeaseLost, LeaseTaken
from ._io import finish
from ._session import Call, Session, held_leases, new_key
from ._values import Result, segment


@dataclass(frozen=True)
class LeaseStatus(Result):
    """A lease's holder and its line. `holder` and `token` are None while it passes to the first in line."""

    name: str
    holder: str | None
    token: int | None
    waiting: list[str]


class Lease:
    """A lease that this process has acquired."""

    def __init__(self, name: str, token: int, ttl_secs: int, sent_at: float) -> None:
        self.name = name
        self.token = token
        """The fencing token, which is greater than every token granted before it."""
        self.ttl_secs = ttl_secs
        self._valid_until = sent_at + ttl_secs
        self._loss: LeaseLost | None = None
        self._ended = threading.Event()
        self._has_returned = False
        self._process = os.getpid()

    def __repr__(self) -> str:
        return f"Lease({self.condition!r})"

    @property
    def condition(self) -> str:
        """`NAME/TOKEN`, for `with_options(if_lease=…)` and `MNEME_LEASE`."""
        return f"{self.name}/{self.token}"

    @property
    def held(self) -> bool:
        """Whether the lease is known to be held. Long work should stop once this is False."""
        return not self._loss and not self._ended.is_set() and time.monotonic() < self._valid_until

    @property
    def _has_succeeded(self) -> bool:
        """Whether its block has ended without an error."""
        return self._has_returned and not self._loss

    def _seconds_to_renewal(self) -> float:
        return self._valid_until - self.ttl_secs * 2 / 3 - time.monotonic()

    async def _renew(self, session: Session) -> None:
        sent_at = time.monotonic()
        await self._request(session, "renew")
        self._valid_until = sent_at + self.ttl_secs

    async def _request(self, session: Session, action: str) -> None:
        try:
            await session.send(_call(self.name, f"/{action}", {"token": self.token}))
        except (Conflict, LeaseLost) as error:
            self._loss = LeaseLost(str(error), error.status, error.details)
            raise self._loss from None

    def _keep_renewing(self, session: Session) -> None:
        """Runs in a thread, so that neither a long computation nor a blocked event loop ends the lease."""
        session = replace(session, io=session.cluster.blocking_io, timeout=self.ttl_secs * 2 / 3)
        pause = 0.0
        while not self._loss and not self._ended.wait(max(pause, self._seconds_to_renewal())):
            # Only a node can say that the lease has ended, because it does not age while no node runs.
            with suppress(Error):
                finish(self._renew(session))
            pause = self.ttl_secs / 10


def _call(name: str, action: str, body: dict[str, Any], wait: float = 0) -> Call:
    return Call("POST", f"/api/v2/leases/{segment(name)}{action}", body, key=new_key(), wait=wait, is_urgent=True)


async def _acquire(session: Session, name: str, ttl_secs: int, wait_secs: int) -> Lease:
    sent_at = time.monotonic()
    try:
        reply = await session.send(_call(name, "", {"ttl_secs": ttl_secs, "wait_secs": wait_secs}, max(wait_secs, 0)))
    except Conflict as error:
        raise LeaseTaken(str(error), error.status, error.details) from None
    lease = Lease(reply.body["name"], reply.body["token"], reply.body["ttl_secs"], sent_at)
    # After a long wait, only a renewal shows how much of the time to live is left.
    if lease._seconds_to_renewal() <= 0:
        await lease._renew(session)
    threading.Thread(target=lease._keep_renewing, args=(session,), name=f"mnemedb lease {name}", daemon=True).start()
    return lease


async def _release(session: Session, lease: Lease) -> LeaseLost | None:
    """Ends a lease. Returns an error unless it was held until now."""
    if lease._process != os.getpid():
        return None
    was_held = lease.held
    lease._ended.set()
    try:
        await lease._request(replace(session, timeout=min(session.timeout, max(lease.ttl_secs, 5))), "release")
    except Error as error:
        # A lease that cannot be released expires.
        if lease._loss or not was_held:
            return lease._loss or LeaseLost(f"the lease {lease.name!r} could not be renewed in time: {error}")
    return None


@contextmanager
def _guarding(session: Session, lease: Lease) -> Iterator[None]:
    """Guards a block with a lease, which replaces the inherited ones whose blocks have ended."""
    entry = (session.cluster, lease)
    inherited = held_leases.get()
    ended = [(nodes, old) for nodes, old in inherited if old._ended.is_set() and nodes.shares_nodes(session.cluster)]
    held_leases.set((entry, *(other for other in inherited if other not in ended)))
    try:
        yield
        lease._has_returned = True
    finally:
        # `reset` would fail if the block ended in another context, as it can in a generator or a fixture.
        held_leases.set(tuple(kept for other in held_leases.get() for kept in (ended if other is entry else [other])))


@asynccontextmanager
async def hold_async(session: Session, name: str, ttl_secs: int, wait_secs: int) -> AsyncIterator[Lease]:
    lease = await _acquire(session, name, ttl_secs, wait_secs)
    try:
        with _guarding(session, lease):
            yield lease
    finally:
        loss = await _release(session, lease)
    if loss:
        raise loss


@contextmanager
def hold(session: Session, name: str, ttl_secs: int, wait_secs: int) -> Iterator[Lease]:
    """The blocking form of `hold_async`. It cannot wrap that, because a running loop would adopt the generator."""
    lease = finish(_acquire(session, name, ttl_secs, wait_secs))
    try:
        with _guarding(session, lease):
            yield lease
    finally:
        loss = finish(_release(session, lease))
    if loss:
        raise loss
