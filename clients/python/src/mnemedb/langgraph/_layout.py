"""How checkpoints are stored as records.

Each namespace of a thread is the space `(*root, thread, namespace)`, with these keys:

    c/CHECKPOINT                a checkpoint without its channels' values
    v/CHANNEL/VERSION           a value, which all checkpoints with that version of the channel share
    w/CHECKPOINT/TASK/INDEX     a pending write
    w/CHECKPOINT.<DEL>TASK      a flag that the pending writes of this task are incomplete
    t/TRANSCRIPT                the point at which a transcript forks from another
    t/TRANSCRIPT/NUMBER         an entry of a transcript
"""

import base64
import json
from functools import cached_property
from typing import Any, cast
from urllib.parse import quote

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import Checkpoint, CheckpointMetadata
from langgraph.checkpoint.serde.base import SerializerProtocol

from .._adapters import Space, name_of
from .._records import Find, Record

CHECKPOINTS = "c/"


def key(kind: str, *names: object) -> str:
    """Returns a key. The names are escaped, so a slash in one cannot make it a prefix of another."""
    return "/".join([kind, *(quote(str(name), safe=":", errors="surrogatepass") for name in names)])


def pack(serde: SerializerProtocol, value: Any, *fields: object) -> bytes:
    """Returns a line of JSON with the serializer's type name and the fields, followed by the serialized value."""
    kind, data = serde.dumps_typed(value)
    return json.dumps([kind, *fields]).encode() + b"\n" + data


def unpack(serde: SerializerProtocol, packed: bytes) -> tuple[Any, list[Any]]:
    """Returns the value and the fields that `pack` was given."""
    line, _, data = packed.partition(b"\n")
    kind, *fields = json.loads(line)
    return serde.loads_typed((kind, data)), fields


def config_of(space: Space, checkpoint_id: str) -> RunnableConfig:
    """Returns the configuration that names a checkpoint."""
    thread, namespace = map(name_of, space[-2:])
    return {"configurable": {"thread_id": thread, "checkpoint_ns": namespace, "checkpoint_id": checkpoint_id}}


class Header:
    """The record of a checkpoint. Only what the server must see is stored outside the serializer, which may encrypt."""

    def __init__(self, record: Record, serde: SerializerProtocol) -> None:
        self.space = record.space
        self.key = record.key
        self.version = record.version
        self.id = record.key.removeprefix(CHECKPOINTS)
        self.parent: str | None = record.value["parent"]
        self.run_id: str | None = record.value["run_id"]
        self.transcripts: dict[str, list[Any]] = record.value["transcripts"]
        self._fields = record.value
        self._serde = serde

    @staticmethod
    def value(
        serde: SerializerProtocol,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        parent: str | None,
        transcripts: dict[str, list[Any]],
    ) -> dict[str, Any]:
        """Returns the value of the record. `transcripts` has the id and the length of each channel's transcript."""
        bare = {name: member for name, member in checkpoint.items() if name != "channel_values"}
        # A node looks for the user only at the start of the value, to name her threads when she is erased.
        user = {} if metadata.get("user_id") is None else {"user_id": str(metadata.get("user_id"))}
        return user | {
            "parent": parent,
            "run_id": str(metadata["run_id"]) if metadata.get("run_id") else None,
            "transcripts": transcripts,
            "checkpoint": base64.b64encode(pack(serde, bare)).decode(),
            "metadata": base64.b64encode(pack(serde, metadata)).decode(),
        }

    @cached_property
    def checkpoint(self) -> Checkpoint:
        return cast(Checkpoint, unpack(self._serde, base64.b64decode(self._fields["checkpoint"]))[0])

    @cached_property
    def metadata(self) -> CheckpointMetadata:
        return cast(CheckpointMetadata, unpack(self._serde, base64.b64decode(self._fields["metadata"]))[0])

    @cached_property
    def value_keys(self) -> dict[str, str]:
        """The key of each channel's value. There is no such record if the channel is empty."""
        return {name: key("v", name, version) for name, version in self.checkpoint["channel_versions"].items()}


def incomplete_key(checkpoint_id: str, task_id: str) -> str:
    """Returns the key of a task's flag. It sorts just before the pending writes, where earlier clients do not read."""
    return f"{key('w', checkpoint_id)}.\x7f{task_id}"


def find_writes(space: Space, checkpoint_id: str, *, values: bool = True) -> Find:
    """Returns the read of a checkpoint's pending writes and their flags."""
    return Find(
        space, key_from=incomplete_key(checkpoint_id, ""), key_before=key("w", checkpoint_id) + "0", values=values
    )
