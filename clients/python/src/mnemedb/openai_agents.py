"""A session for the OpenAI Agents SDK: `Runner.run(agent, text, session=Session("chat-1", url))`."""

import asyncio
import json
from contextlib import suppress
from typing import Any, cast

from agents.items import TResponseInputItem
from agents.memory.session import SessionABC, await_session_mutation
from agents.memory.session_settings import SessionSettings, coerce_session_settings, resolve_session_limit

from ._adapters import label
from ._client import AsyncClient, Client, Target, client_for
from ._records import Append, DeletePrefix, Labels, Record
from ._values import text_list

__all__ = ["Session"]


def _value(item: TResponseInputItem) -> object:
    """Returns the item, or its text as bytes if it has a NaN or an infinity, which JSON cannot express."""
    try:
        json.dumps(item, allow_nan=False)
    except ValueError:
        return json.dumps(item).encode()
    return item


def _item(record: Record) -> TResponseInputItem:
    return cast(TResponseInputItem, json.loads(record.value) if isinstance(record.value, bytes) else record.value)


class Session(SessionABC):
    """The items of one conversation, as the records of the space `(*root, session_id)`.

    Args:
        url: The addresses of a cluster, a directory, or a client. Pass a client if you create many sessions, so that
            they share connections.
    """

    def __init__(
        self,
        session_id: str,
        url: Target,
        *,
        session_settings: SessionSettings | dict[str, Any] | None = None,
        root: Labels = "openai_agents",
    ) -> None:
        self.session_id = session_id
        self.session_settings = coerce_session_settings(session_settings or {})
        self._client = client_for(url)
        self._owns_client = not isinstance(url, Client | AsyncClient)
        self._records = self._client.aio.records
        self._root = text_list(root) or []

    @property
    def _space(self) -> list[str]:
        return [*self._root, label(self.session_id)]

    async def get_items(self, limit: int | None = None) -> list[TResponseInputItem]:
        """Returns the last `limit` items, oldest first."""
        limit = resolve_session_limit(limit, self.session_settings)
        if limit is not None and limit <= 0:
            return []
        return [
            _item(record) for record in reversed(await self._records.find(self._space, descending=True, limit=limit))
        ]

    async def add_items(self, items: list[TResponseInputItem]) -> None:
        """Appends all items or none. Those of concurrent calls do not mix."""
        await await_session_mutation(self._records.write([Append(self._space, _value(item)) for item in items]))

    async def pop_item(self) -> TResponseInputItem | None:
        """Removes and returns the last item."""
        record = await await_session_mutation(self._records.pop(self._space))
        return _item(record) if record else None

    async def clear_session(self) -> None:
        """Removes all items."""
        await await_session_mutation(self._records.write([DeletePrefix(self._space)]))

    def close(self) -> None:
        """Closes the idle connections, unless the caller supplied the client."""
        if self._owns_client:
            # The connections belong to the event loop. Without a running one, they close when it shuts down.
            with suppress(RuntimeError):
                self._closing = asyncio.get_running_loop().create_task(self._client.aio.close())
