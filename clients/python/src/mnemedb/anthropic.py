"""A backend for Anthropic's memory tool: `client.beta.messages.tool_runner(tools=[MemoryTool("ann", url)], ...)`."""

from ._adapters import label, needs_extra, root_space
from ._client import AsyncClient, Target, client_for
from ._records import DeletePrefix, Labels

with needs_extra("anthropic"):
    from anthropic.tools.memory import BetaAbstractMemoryTool, BetaAsyncAbstractMemoryTool
    from anthropic.types.beta import BetaCacheControlEphemeralParam, BetaMemoryTool20250818Command

    from ._memory_commands import run_command

__all__ = ["AsyncMemoryTool", "MemoryTool"]


class _UserFiles:
    """What the blocking and the asynchronous tool share."""

    def __init__(
        self,
        user_id: str,
        url: Target,
        *,
        root: Labels | None = ("anthropic", "memory"),
        cache_control: BetaCacheControlEphemeralParam | None = None,
    ) -> None:
        # The next class is the SDK's tool.
        super().__init__(cache_control=cache_control)  # type: ignore[call-arg]
        if user_id == "":
            raise ValueError("user_id must not be empty")
        self._space = (*root_space(root), label(user_id))
        self._client = client_for(url)

    async def _clear(self, client: AsyncClient) -> str:
        await client.records.write([DeletePrefix(self._space)])
        return "All memory cleared"


class MemoryTool(_UserFiles, BetaAbstractMemoryTool):
    """The directory `/memories` of one user, as the records of the space `(*root, user_id)`. Each command is atomic.

    Args:
        url: The addresses of a cluster, a directory, or a client.
    """

    def _run(self, name: str, command: BetaMemoryTool20250818Command) -> str:
        return self._client.run(run_command, self._space, name, command)

    def view(self, command: BetaMemoryTool20250818Command) -> str:
        return self._run("view", command)

    def create(self, command: BetaMemoryTool20250818Command) -> str:
        return self._run("create", command)

    def str_replace(self, command: BetaMemoryTool20250818Command) -> str:
        return self._run("str_replace", command)

    def insert(self, command: BetaMemoryTool20250818Command) -> str:
        return self._run("insert", command)

    def delete(self, command: BetaMemoryTool20250818Command) -> str:
        return self._run("delete", command)

    def rename(self, command: BetaMemoryTool20250818Command) -> str:
        return self._run("rename", command)

    def clear_all_memory(self) -> str:
        """Deletes all files of the user."""
        return self._client.run(self._clear)


class AsyncMemoryTool(_UserFiles, BetaAsyncAbstractMemoryTool):
    """The `MemoryTool` for `AsyncAnthropic`."""

    async def _run(self, name: str, command: BetaMemoryTool20250818Command) -> str:
        return await run_command(self._client.aio, self._space, name, command)

    async def view(self, command: BetaMemoryTool20250818Command) -> str:
        return await self._run("view", command)

    async def create(self, command: BetaMemoryTool20250818Command) -> str:
        return await self._run("create", command)

    async def str_replace(self, command: BetaMemoryTool20250818Command) -> str:
        return await self._run("str_replace", command)

    async def insert(self, command: BetaMemoryTool20250818Command) -> str:
        return await self._run("insert", command)

    async def delete(self, command: BetaMemoryTool20250818Command) -> str:
        return await self._run("delete", command)

    async def rename(self, command: BetaMemoryTool20250818Command) -> str:
        return await self._run("rename", command)

    async def clear_all_memory(self) -> str:
        """Deletes all files of the user."""
        return await self._clear(self._client.aio)
