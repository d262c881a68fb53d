"""The lifetime of idle threads and sessions.

If each record expired by itself, a thread in use could lose its older messages. Instead, a thread has two more records:
`!lifetime` says that it can expire, and `!active` has the time to live. Once only the first is left, a client deletes
the whole thread with one write.
"""

import time
from contextlib import suppress
from dataclasses import dataclass

from ._adapters import Space
from ._client import AsyncClient
from ._errors import Conflict, Error
from ._large import RESERVED
from ._records import Check, Delete, DeletePrefix, Get, Put, Record, Step
from ._sweeps import sweep_of

FIRST_KEY = "0"
"""The keys of a thread's own data sort from here on."""

_LIFETIME, _ACTIVE = "!lifetime", "!active"
_TTL_SECS_MAX = 100 * 365 * 86_400
_SWEEP_INTERVAL_SECS_MAX = 600
# The threads that one call deletes besides its own work.
_SWEEP_BATCH = 20


@dataclass(frozen=True)
class Lifetime:
    """The lifetime of the threads directly below `root`. With `has_subspaces`, each includes the spaces below it."""

    root: Space
    ttl_secs: float | None
    has_subspaces: bool

    def __post_init__(self) -> None:
        secs = self.ttl_secs
        is_number = isinstance(secs, int | float) and not isinstance(secs, bool)
        if secs is not None and not (is_number and 0 < secs <= _TTL_SECS_MAX):
            raise ValueError(f"ttl_secs must be None, or a number of seconds above 0 and up to 100 years, not {secs!r}")

    def steps(self, thread: Space) -> list[Step]:
        """Returns the last steps of a write to a thread. As with a record, each write sets the whole lifetime."""
        if self.ttl_secs is None:
            return [Delete(thread, _LIFETIME)]
        # This machine's clock only narrows a sweep's search. The clock of the nodes decides.
        hint = {"depth": len(thread), "until": time.time() + self.ttl_secs}
        return [Put(thread, _LIFETIME, hint), Put(thread, _ACTIVE, None, ttl_secs=self.ttl_secs)]

    async def use(self, client: AsyncClient, thread: Space) -> None:
        """Deletes the thread if it has expired, and renews it otherwise. From time to time it also sweeps."""
        if self.ttl_secs is None:
            return
        lifetime, active = await client.records.read([Get(thread, _LIFETIME), Get(thread, _ACTIVE, renew=True)])
        if lifetime and not active:
            await self._expire(client, lifetime[0])
        sweep = sweep_of(client, self.root, self)
        if sweep.start_if_due(min(self.ttl_secs, _SWEEP_INTERVAL_SECS_MAX)):
            # The call does not depend on other threads, and the next sweep finds them again.
            with suppress(Error):
                if await self.sweep(client, _SWEEP_BATCH) == _SWEEP_BATCH:
                    sweep.next_at = 0

    async def sweep(self, client: AsyncClient, limit: int | None = None) -> int:
        """Deletes expired threads, and returns their number."""
        due = {"depth": len(self.root) + 1, "until": {"$lte": time.time()}}
        count, cursor = 0, None
        while True:
            page = await client.records.find(
                prefix=self.root, key_prefix=_LIFETIME, filter=due, limit=10 * _SWEEP_BATCH, cursor=cursor
            )
            actives = await client.records.read(Get(lifetime.space, _ACTIVE) for lifetime in page)
            for lifetime, active in zip(page, actives, strict=True):
                if not active and count != limit:
                    count += await self._expire(client, lifetime)
            if count == limit or not (cursor := page.cursor):
                return count

    async def _expire(self, client: AsyncClient, lifetime: Record) -> bool:
        thread = lifetime.space
        space, prefix = (None, thread) if self.has_subspaces else (thread, None)
        records = await client.records.find(space, prefix=prefix, key_from=FIRST_KEY, key_before=RESERVED, values=False)
        # A full write has no room to remove the lifetime, and clients of earlier releases did not remove it.
        is_idle = all(record.updated_at <= lifetime.updated_at for record in records)
        steps: list[Step] = [
            Delete(thread, _LIFETIME, if_version=lifetime.version),
            Check(thread, _ACTIVE, if_absent=True),
        ]
        try:
            await client.records.write([*steps, DeletePrefix(space, prefix=prefix)] if is_idle else steps)
        except Conflict:
            return False
        return is_idle
