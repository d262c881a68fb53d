"""LangGraph's checkpointer: the interface, with a blocking and an asynchronous form of each method."""

import secrets
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import (
    BaseCheckpointSaver,
    ChannelVersions,
    Checkpoint,
    CheckpointMetadata,
    CheckpointTuple,
    DeltaChannelHistory,
)
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.types import _Transcript, _TranscriptRef

from .._adapters import root_space
from .._client import AsyncClient, Target, client_for
from .._lifetime import Lifetime
from .._records import Labels
from ._recent import Failures
from ._threads import Threads

P = ParamSpec("P")
R = TypeVar("R")

# The checkpoints whose values a listing loads with one request.
_LOAD_BATCH = 16


class Checkpointer(BaseCheckpointSaver[str]):
    """A LangGraph checkpointer. `BaseCheckpointSaver` documents its methods.

    Args:
        url: The addresses of a cluster, a directory, or a client.
        root: The labels above the threads. Checkpointers with different roots are separate.
        ttl_secs: A thread that is neither read nor written for this long is deleted as a whole.
    """

    def __init__(
        self,
        url: Target,
        *,
        serde: SerializerProtocol | None = None,
        root: Labels | None = ("langgraph", "checkpoints"),
        ttl_secs: float | None = None,
    ) -> None:
        super().__init__(serde=serde)
        self._lifetime = Lifetime(root_space(root), ttl_secs, has_subspaces=True)
        self._client = client_for(url)
        self._failures = Failures()

    def _threads_of(self, client: AsyncClient) -> Threads:
        # It is not stored, because LangGraph copies a checkpointer to give it another serializer.
        return Threads(client, self._lifetime, self.serde, self._failures)

    @property
    def _threads(self) -> Threads:
        return self._threads_of(self._client.aio)

    def _run(
        self, method: Callable[Concatenate[Threads, P], Coroutine[Any, Any, R]], /, *args: P.args, **kwargs: P.kwargs
    ) -> R:
        return self._client.run(lambda client: method(self._threads_of(client), *args, **kwargs))

    def get_next_version(self, current: str | None, channel: None) -> str:
        # The random part keeps the forks of a thread from storing different values under one version.
        return f"{int(str(current or 0).partition('.')[0]) + 1:032}.{secrets.token_hex(8)}"

    def get_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        return self._run(Threads.get, config)

    async def aget_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        return await self._threads.get(config)

    def put(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        return self._run(Threads.put, config, checkpoint, metadata, new_versions)

    async def aput(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        return await self._threads.put(config, checkpoint, metadata, new_versions)

    def put_writes(
        self, config: RunnableConfig, writes: Sequence[tuple[str, Any]], task_id: str, task_path: str = ""
    ) -> None:
        self._run(Threads.put_writes, config, writes, task_id, task_path)

    async def aput_writes(
        self, config: RunnableConfig, writes: Sequence[tuple[str, Any]], task_id: str, task_path: str = ""
    ) -> None:
        await self._threads.put_writes(config, writes, task_id, task_path)

    def delete_thread(self, thread_id: str) -> None:
        self._run(Threads.delete, [thread_id])

    async def adelete_thread(self, thread_id: str) -> None:
        await self._threads.delete([thread_id])

    def delete_expired(self) -> int:
        """Deletes all threads whose lifetime has passed, and returns their number."""
        return self._client.run(self._lifetime.sweep)

    async def adelete_expired(self) -> int:
        """The asynchronous `delete_expired`."""
        return await self._lifetime.sweep(self._client.aio)

    def delete_for_runs(self, run_ids: Sequence[str]) -> None:
        self._run(Threads.delete_runs, run_ids)

    async def adelete_for_runs(self, run_ids: Sequence[str]) -> None:
        await self._threads.delete_runs(run_ids)

    def copy_thread(self, source_thread_id: str, target_thread_id: str) -> None:
        self._run(Threads.copy, source_thread_id, target_thread_id)

    async def acopy_thread(self, source_thread_id: str, target_thread_id: str) -> None:
        await self._threads.copy(source_thread_id, target_thread_id)

    def prune(self, thread_ids: Sequence[str], *, strategy: str = "keep_latest") -> None:
        self._run(Threads.prune, thread_ids, strategy)

    async def aprune(self, thread_ids: Sequence[str], *, strategy: str = "keep_latest") -> None:
        await self._threads.prune(thread_ids, strategy)

    def get_transcript(self, *, config: RunnableConfig, ref: _TranscriptRef) -> _Transcript:
        return self._run(Threads.transcript, config, ref)

    async def aget_transcript(self, *, config: RunnableConfig, ref: _TranscriptRef) -> _Transcript:
        return await self._threads.transcript(config, ref)

    def get_delta_channel_history(
        self, *, config: RunnableConfig, channels: Sequence[str]
    ) -> Mapping[str, DeltaChannelHistory]:
        return self._run(Threads.delta_history, config, channels)

    async def aget_delta_channel_history(
        self, *, config: RunnableConfig, channels: Sequence[str]
    ) -> Mapping[str, DeltaChannelHistory]:
        return await self._threads.delta_history(config, channels)

    def list(
        self,
        config: RunnableConfig | None,
        *,
        filter: dict[str, Any] | None = None,
        before: RunnableConfig | None = None,
        limit: int | None = None,
    ) -> Iterator[CheckpointTuple]:
        headers = self._run(Threads.select, config, filter, before, limit)
        for start in range(0, len(headers), _LOAD_BATCH):
            yield from self._run(Threads.load, headers[start : start + _LOAD_BATCH])

    async def alist(
        self,
        config: RunnableConfig | None,
        *,
        filter: dict[str, Any] | None = None,
        before: RunnableConfig | None = None,
        limit: int | None = None,
    ) -> AsyncIterator[CheckpointTuple]:
        headers = await self._threads.select(config, filter, before, limit)
        for start in range(0, len(headers), _LOAD_BATCH):
            for loaded in await self._threads.load(headers[start : start + _LOAD_BATCH]):
                yield loaded
