"""A session for the OpenAI Agents SDK: `Runner.run(agent, text, session=Session("chat-1", url))`."""

import asyncio
import json
from contextlib import suppress
from typing import Any, cast

from ._adapters import Space, id_text, label, needs_extra, require, root_space
from ._client import AsyncClient, Client, Target, client_for
from ._errors import Conflict
from ._large import RESERVED, STEPS_MAX, LargeRecords, is_head
from ._lifetime import FIRST_KEY, Lifetime
from ._records import Append, DeletePrefix, Labels, Pop, Record

with needs_extra("openai-agents"):
    from agents.items import TResponseInputItem
    from agents.memory.session import SessionABC, await_session_mutation
    from agents.memory.session_settings import SessionSettings, coerce_session_settings, resolve_session_limit

__all__ = ["Session"]


def _value(item: TResponseInputItem) -> object:
    """Returns the item, or its text as bytes if it has a NaN or an infinity, which JSON cannot express."""
    require(dict, item=item)
    try:
        json.dumps(item, allow_nan=False)
    except ValueError:
        return json.dumps(item).encode()
    return item


def _item(record: Record) -> TResponseInputItem:
    return cast(TResponseInputItem, json.loads(record.value) if isinstance(record.value, bytes) else record.value)


def _without_orphans(items: list[TResponseInputItem]) -> list[TResponseInputItem]:
    """Omits the results of tool calls that are not among the items, because a model refuses those."""
    calls: set[str] = set()
    kept: list[TResponseInputItem] = []
    for item in items:
        call_id = item.get("call_id")
        if isinstance(call_id, str):
            if not str(item.get("type")).endswith("_output"):
                calls.add(call_id)
            elif call_id not in calls:
                continue
        kept.append(item)
    return kept


class Session(SessionABC):
    """The items of one conversation, as the records of the space `(*root, session_id)`.

    Args:
        url: The addresses of a cluster, a directory, or a client. Pass a client if you create many sessions, so that
            they share connections.
        ttl_secs: A session that is neither read nor written for this long is deleted as a whole.
    """

    def __init__(
        self,
        session_id: str,
        url: Target,
        *,
        session_settings: SessionSettings | dict[str, Any] | None = None,
        root: Labels | None = "openai_agents",
        ttl_secs: float | None = None,
    ) -> None:
        id_text(session_id)
        self._root = root_space(root)
        self._lifetime = Lifetime(self._root, ttl_secs, has_subspaces=False)
        self.session_id = session_id
        self.session_settings = coerce_session_settings(session_settings or {})
        self._client = client_for(url)
        self._owns_client = not isinstance(url, Client | AsyncClient)
        # The other keys sort before those of the items, because a pop takes the greatest.
        self._records = LargeRecords(self._client.aio, self._root, reserved="!" + RESERVED)

    @property
    def _space(self) -> Space:
        return (*self._root, label(self.session_id))

    async def get_items(self, limit: int | None = None) -> list[TResponseInputItem]:
        """Returns the last `limit` items, oldest first.

        The limit of the settings also omits the tool results whose calls it has cut off.
        """
        is_default = limit is None
        limit = resolve_session_limit(limit, self.session_settings)
        if limit is not None and limit <= 0:
            return []
        await self._lifetime.use(self._client.aio, self._space)
        records = await self._records.find(self._space, key_from=FIRST_KEY, descending=True, limit=limit)
        items = [_item(record) for record in reversed(records)]
        # Behind a wrapper, the SDK does not know this limit, and would pass such results to the model.
        return _without_orphans(items) if is_default and len(items) == limit else items

    async def add_items(self, items: list[TResponseInputItem]) -> None:
        """Appends all items or none. Those of concurrent calls do not mix."""
        if steps := [Append(self._space, _value(item)) for item in items]:
            await await_session_mutation(self._append(steps))

    async def _append(self, steps: list[Append]) -> None:
        await self._lifetime.use(self._client.aio, self._space)
        # A full write has no room to remove a lifetime. Items that are newer than the lifetime also end it.
        is_full = len(steps) == STEPS_MAX and self._lifetime.ttl_secs is None
        await self._records.write(steps if is_full else [*steps, *self._lifetime.steps(self._space)], replaces=False)

    async def pop_item(self) -> TResponseInputItem | None:
        """Removes and returns the last item."""
        return await await_session_mutation(self._pop())

    async def _pop(self) -> TResponseInputItem | None:
        client, space = self._client.aio, self._space
        await self._lifetime.use(client, space)
        while page := await client.records.find(space, key_from=FIRST_KEY, descending=True, limit=1):
            [last] = page
            if record := await self._records.get(space, last.key) if is_head(last.value) else last:
                try:
                    await client.records.write([Pop(space, if_version=last.version), *self._records.release(last)])
                    return _item(record)
                except Conflict as error:
                    if error.step is None:
                        raise
        return None

    async def delete_expired(self) -> int:
        """Deletes all sessions below `root` whose lifetime has passed, and returns their number."""
        return await self._lifetime.sweep(self._client.aio)

    async def clear_session(self) -> None:
        """Removes all items."""
        await await_session_mutation(self._records.write([DeletePrefix(self._space)]))

    def close(self) -> None:
        """Closes the idle connections, unless the caller supplied the client."""
        if self._owns_client:
            # The connections belong to the event loop. Without a running one, they close when it shuts down.
            with suppress(RuntimeError):
                self._closing = asyncio.get_running_loop().create_task(self._client.aio.close())
