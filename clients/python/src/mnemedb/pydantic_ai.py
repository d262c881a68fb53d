"""The stores of Pydantic AI: `ConversationStore`, and `MemoryStore`, which also needs pydantic-ai-harness."""

from typing import TYPE_CHECKING

from ._conversation_store import ConversationStore as ConversationStore

if TYPE_CHECKING:
    from ._memory_store import MemoryStore as MemoryStore
else:

    def __getattr__(name):
        if name != "MemoryStore":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from ._memory_store import MemoryStore

        return MemoryStore
