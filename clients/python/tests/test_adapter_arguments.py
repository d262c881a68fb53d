"""A missing, empty or wrongly typed argument of an adapter reads and changes nothing else."""

import asyncio
import importlib
import sys
from dataclasses import replace
from functools import partial

import pytest
from langgraph.checkpoint.base import empty_checkpoint
from langgraph.checkpoint.serde.types import _TranscriptRef
from misuse import SECRET, WRONG, misuse
from pydantic_ai.conversation import Conversation
from pydantic_ai_harness.memory import MemoryOperation
from test_langgraph_checkpointer import configure
from test_pydantic_ai import BOUNDS, request

from mnemedb.anthropic import AsyncMemoryTool, MemoryTool
from mnemedb.langgraph import Checkpointer, Store
from mnemedb.openai_agents import Session
from mnemedb.pydantic_ai import ConversationStore, MemoryStore


def test_the_checkpointer(client, name):
    saver = Checkpointer(client, root=name)
    for thread in ("ann", "None"):
        saver.put(configure(thread), empty_checkpoint(), {"note": SECRET, "run_id": thread}, {})
    valid = dict(
        config=configure("bob", checkpoint_id="1"), checkpoint=empty_checkpoint(), metadata={}, new_versions={},
        writes=[("a", 1)], task_id="t", thread_id="bob", thread_ids=["bob"], run_ids=["r"], source_thread_id="bob",
        target_thread_id="copy", channels=["a"], ref=_TranscriptRef("t", 0), current=None, channel=None,
        extra_allowlist=[], strategy="delete",
    )  # fmt: skip

    def selects_all(method, parameter, value):
        return method in ("list", "alist") and parameter == "config" and value in (None, {})

    configs = [*map(configure, WRONG), {"thread_id": "bob"}, {"configurable": ""}]
    misuse(saver, client, name, valid, selects_all, {"config": configs})


def test_the_store(client, name):
    def selects_all(method, parameter, value):
        return parameter == "namespace_prefix" and value == []

    store = Store(client, root=name)
    for namespace, key in ((("a", "b"), "k"), (("bob",), "another")):
        store.put(namespace, key, {"note": SECRET})
    store.put("text", "k", {"n": 1})
    assert store.get("text", "k").value == {"n": 1}
    valid = dict(namespace=("bob",), namespace_prefix=("eve",), key="k", value={}, ops=[])
    misuse(store, client, name, valid, selects_all, {"namespace_prefix": ["a", (None,), ("",)]})


def test_the_conversation_store(client, name):
    store = ConversationStore(client, root=name)
    asyncio.run(store.save(Conversation(conversation_id=SECRET, messages=[request(SECRET)]), scope="ann"))
    assert asyncio.run(store.load(None)) is None
    record = replace(asyncio.run(store.read_record(SECRET)), conversation_id="other", head_id=None, scope="bob")
    valid = dict(
        conversation_id="bob", conversation=Conversation(conversation_id="bob"), entry_id="e", head_id="e",
        record=record, expected_revision=record.revision, details={"title": "t"}, from_entry="e",
    )  # fmt: skip
    lists = ("list_conversations", "read_records")
    misuse(store, client, name, valid, lambda method, it, value: method in lists and (it == "limit" or value is None))
    assert asyncio.run(store.list_conversations())


def test_the_memory_store(client, name):
    store = MemoryStore(client, root=name)
    version = asyncio.run(store.write(SECRET, "note", expected_version=None)).version
    valid = dict(BOUNDS, path="bob/a", prefix="bob/", content="", query="note", expected_version=version, metadata={})
    valid["operation"] = MemoryOperation("id", "fingerprint")
    misuse(store, client, name, valid, lambda _, parameter, value: (parameter, value) == ("prefix", ""))


def test_the_session_and_the_memory_tools(client, name):
    asyncio.run(Session("ann", client, root=name).add_items([{"content": SECRET}]))
    MemoryTool("ann", client, root=name).call({"command": "create", "path": f"/memories/{SECRET}", "file_text": ""})
    for kind in (Session, MemoryTool, AsyncMemoryTool):
        misuse(kind("bob", client, root=name), client, name, dict(items=[], command=None, input=None))
    for items in ("hi", {"role": "user"}):
        with pytest.raises(TypeError):
            asyncio.run(Session("bob", client, root=name).add_items(items))
    assert client.records.find([name, "bob"]) == []


def test_the_constructors(client):
    session, tool = partial(Session, "s"), partial(MemoryTool, "u")
    calls = [partial(kind, it, client) for kind in (Session, MemoryTool) for it in (None, [], False)]
    calls += (partial(kind, client, ttl_secs=it) for kind in (Checkpointer, session) for it in (0, "", "1", True))
    for kind in (Checkpointer, Store, ConversationStore, MemoryStore, session, tool):
        calls += (partial(kind, client, root=it) for it in ("", {}, 0, [None]))
        calls += (partial(kind, it) for it in (None, "", [], 0))
    for call in calls:
        with pytest.raises((TypeError, ValueError)):
            call()


@pytest.mark.parametrize(
    "adapter, missing",
    [
        ("langgraph", "langgraph.checkpoint.serde.types"),
        ("openai_agents", "agents.items"),
        ("pydantic_ai", "pydantic_ai"),
        ("crewai", "crewai"),
        ("anthropic", "anthropic.tools.memory"),
    ],
)
def test_an_import_error_names_the_extra(monkeypatch, adapter, missing):
    for module in [it for it in sys.modules if it.startswith((f"mnemedb.{adapter}", "mnemedb._conversation"))]:
        monkeypatch.delitem(sys.modules, module)
    monkeypatch.setitem(sys.modules, missing, type(sys)("outdated"))
    with pytest.raises(ImportError, match=rf"mnemedb\[{adapter.replace('_', '-')}\]"):
        importlib.import_module(f"mnemedb.{adapter}")
