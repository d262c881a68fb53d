"""The stores of Pydantic AI, against its own in-memory stores, with concurrent writers, and under an agent."""

import asyncio
import random
import subprocess
import sys
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest
from nodes import Node, Proxy, free_ports
from pydantic_ai import Agent, BinaryContent
from pydantic_ai.conversation import Conversation
from pydantic_ai.conversation_store import ConversationConflict, ConversationRecord, InMemoryConversationStore
from pydantic_ai.exceptions import UserError
from pydantic_ai.messages import ModelRequest, ModelResponse, TextPart, ToolCallPart, UserPromptPart
from pydantic_ai.models.function import FunctionModel
from pydantic_ai_harness import memory
from pydantic_ai_harness.memory import MemoryConflictError, MemoryOperation, MemoryOperationConflictError

import mnemedb
from mnemedb import Client
from mnemedb.pydantic_ai import ConversationStore, MemoryStore

TIME = datetime(2026, 1, 2, tzinfo=timezone.utc)
TEXTS = ["", "plain", "é\0\r\n😀", "lone \ud800"]
BOUNDS = {"limit": 10, "max_files": 10, "max_chars": 1000, "max_file_chars": 10_000}


def request(content: Any) -> ModelRequest:
    return ModelRequest([UserPromptPart(content, timestamp=TIME)])


class Tokens(dict[str, int]):
    """Numbers random ids in the order of their appearance, so that those of two stores can be compared."""

    def __call__(self, token: str | None) -> int | None:
        return None if token is None else self.setdefault(token, len(self))


async def conversation_step(store: Any, chance: random.Random, held: list[Conversation], tokens: Tokens) -> Any:
    name, scope = chance.choice(["a", "a ", "a/b"]), chance.choice([None, None, None, "", "u", 'u" 2'])
    action = chance.choice(["save"] * 4 + ["rewrite", "stale", "branch", "return", "fork", "update", "delete", "list"])
    if action == "list":
        records = await store.list_conversations(scope=scope, limit=chance.choice([None, 0, 2]))
        return [(r.conversation_id, r.scope, r.title, r.metadata, r.forked_from, len(r.branches)) for r in records]
    if action == "update":
        details = chance.choice([{"title": "t"}, {"metadata": {"n": 2**70}}, {"title": "u", "expected_title": None}])
        record = await store.update(name, scope=scope, **details)
        return record.title, record.metadata, tokens(record.revision)
    if action == "delete":
        return await store.delete(name, scope=scope)
    if action == "fork":
        return (await store.fork(name, at=chance.choice([None, 1]), new_conversation_id=chance.choice("ac"))).messages
    loaded = await store.load(name, limit=chance.choice([None, 0, 3, 34])) or Conversation(conversation_id=name)
    if action in ("branch", "return"):
        record = await store.read_record(name)
        place = {"from_entry": record.branches[0]} if action == "return" and record and record.branches else {"at": 1}
        return (await store.branch(name, expected_revision=loaded.revision, **place)).messages
    held.append(replace(loaded, messages=list(loaded.messages)))
    loaded = chance.choice(held) if action == "stale" else loaded
    if action == "rewrite":
        loaded.messages[-1:] = [request("rewritten")]
    loaded.messages += [request(chance.choice(TEXTS)) for _ in range(chance.choice([0, 1, 1, 2, 2, 33]))]
    return loaded.messages[:], [(tokens(e.id), tokens(e.parent_id)) for e in await store.save(loaded, scope=scope)]


async def memory_step(store: Any, chance: random.Random, held: list[str | None], tokens: Tokens) -> Any:
    path = chance.choice(["a", "a/x.md", "a/x.md", "a/y.md", "a-b/x.md", "a/x/z.md", "a/../x", "a//é"])
    action = chance.choice(["write", "write", "write", "delete", "outcome", "list_paths", "list_child_paths"])
    if action.startswith("list"):
        return await getattr(store, action)(chance.choice(["", "a", "a/", "a/x", "/"]), limit=chance.choice([0, 2, 9]))
    operation = MemoryOperation(str(chance.randrange(20)), chance.choice("fffg"))
    file = await store.read(path, max_chars=chance.choice([2, 100]))
    held.append(file.version if file else None)
    options = {"expected_version": chance.choice([held[-1]] * 3 + held[-3:])}
    options["operation"] = chance.choice([operation, None])
    if action == "outcome":
        change = await store.get_operation(operation)
    elif action == "delete":
        change = await store.delete(path, **options)
    else:
        metadata = chance.choice([None, {}, {"by": "ann"}] * 3 + [{"n": 1}, {"a": "\0"}, {"a": "x" * 4096}])
        change = await store.write_with_metadata(path, chance.choice(TEXTS), metadata=metadata, **options)
    return [result and replace(result, version=tokens(result.version)) for result in (file, change)]


async def outcomes(step: Any, store: Any, seed: int, count: int) -> list[Any]:
    chance, held, tokens, results = random.Random(seed), [], Tokens(), []
    for _ in range(count):
        try:
            results.append(await step(store, chance, held, tokens))
        except (UserError, ValueError, TypeError, MemoryConflictError, MemoryOperationConflictError) as error:
            results.append(type(error))
    return results


def test_random_conversations(client: Client, name: str, seed: int = 1) -> None:
    async def work() -> None:
        ours, theirs = ConversationStore(client, root=name), InMemoryConversationStore()
        assert await outcomes(conversation_step, ours, seed, 50) == await outcomes(conversation_step, theirs, seed, 50)
        for record in await theirs.list_conversations():
            assert (await ours.load(record.conversation_id)).messages == (
                await theirs.load(record.conversation_id)
            ).messages
            await ours.delete(record.conversation_id)
            await theirs.delete(record.conversation_id)
            assert len(client.records.find([name, "messages"], values=False)) == len(theirs._entries)
        assert client.records.find(prefix=name) == []

    asyncio.run(work())


def test_random_files(client: Client, name: str, seed: int = 1) -> None:
    stores = (MemoryStore(client, root=name), memory.InMemoryMemoryStore())
    ours, theirs = (asyncio.run(outcomes(memory_step, store, seed, 120)) for store in stores)
    assert ours == theirs


def test_concurrent_saves_forks_and_deletions(client: Client, name: str) -> None:
    store = ConversationStore(client, root=name)

    async def add(text: str) -> None:
        while True:
            conversation = await store.load("c")
            conversation.messages.append(request(text))
            with suppress(ConversationConflict):
                await store.save(conversation)
                return

    async def fork(number: int) -> None:
        with suppress(UserError):
            await store.fork("c", new_conversation_id=f"fork {number}")

    async def work() -> None:
        await store.save(Conversation(conversation_id="c"))
        await asyncio.gather(*map(add, "wxyz"), store.update("c", title="t"), store.update("c", metadata={"m": 1}))
        record, messages = await store.read_record("c"), (await store.load("c")).messages
        assert (record.title, record.metadata) == ("t", {"m": 1})
        assert sorted(message.parts[0].content for message in messages) == list("wxyz")
        await fork(0)
        await asyncio.gather(*map(fork, (1, 2, 3)), store.delete("c"))
        forks = [record.conversation_id for record in await store.list_conversations()]
        assert forks and [(await store.load(fork)).messages for fork in forks] == [messages] * len(forks)
        await asyncio.gather(*map(store.delete, forks))
        with pytest.raises(ConversationConflict):
            late = ConversationRecord(conversation_id="late", head_id=record.head_id)
            await store.write_record(late, expected_revision=None)
        assert client.records.find(prefix=name) == []

    asyncio.run(work())


def test_concurrent_and_repeated_operations_take_effect_once(proxy: Proxy, client: Client, name: str) -> None:
    store = MemoryStore(client, root=name)

    async def add(letter: str) -> memory.MemoryMutation:
        while True:
            file = await store.read("f", max_chars=100)
            with suppress(MemoryConflictError):
                operation = MemoryOperation(letter, "add")
                return await store.write("f", file.content + letter, expected_version=file.version, operation=operation)

    async def work() -> None:
        proxy.faults += [None, "drop"]
        assert not (await MemoryStore(proxy.url, root=name).write("f", "", expected_version=None)).existed
        changes = await asyncio.gather(*map(add, "xyzxyz"))
        assert sorted((await store.read("f", max_chars=100)).content) == list("xyz")
        assert [change.version for change in changes[:3]] == [change.version for change in changes[3:]]
        assert sum(change.replayed for change in changes) == 3

    asyncio.run(work())


def test_search_keeps_to_its_scope_and_bounds(client: Client, name: str) -> None:
    store = MemoryStore(client, root=name)
    files = {"u/a.md": "filler " * 500 + "Loves pizzas", "u/b.md": "tea", "u/pizza.md": "", "u/v/c.md": "pizza"}

    async def search(**bounds: int) -> tuple[dict[str, str], int, bool]:
        result = await store.search("u/", "pizza", **BOUNDS | bounds)
        return {match.path: match.snippet for match in result.matches}, result.scanned, result.truncated

    async def work() -> None:
        for path, content in (files | {"uu/d.md": "pizza"}).items():
            await store.write(path, content, expected_version=None)
        snippets, scanned, truncated = await search()
        assert (sorted(snippets), scanned, truncated) == (["u/a.md", "u/pizza.md"], 3, False)
        assert "Loves pizzas" in snippets["u/a.md"]
        assert sum(len(path[2:] + snippet) for path, snippet in snippets.items()) <= BOUNDS["max_chars"]
        for bounds, count, scanned in (({"limit": 1}, 1, 3), ({"max_files": 2}, 1, 2), ({"max_chars": 3}, 0, 3)):
            snippets, *rest = await search(**bounds)
            assert (len(snippets), *rest) == (count, scanned, True)

    asyncio.run(work())


def test_an_agent_continues_a_conversation_and_finds_its_note(client: Client, name: str) -> None:
    script = [
        ToolCallPart("write_memory", {"file": "food.md", "content": "Ada loves pizza"}),
        TextPart("noted"),
        ToolCallPart("search_memory", {"query": "pizza"}),
        TextPart("found"),
    ]
    model = FunctionModel(lambda *_: ModelResponse([script.pop(0)]))

    async def turn(prompt: Any) -> Any:
        conversations = ConversationStore(client.aio, root=name)
        agent = Agent(model, capabilities=[memory.Memory(store=MemoryStore(client, root=name))])
        conversation = await conversations.load("c") or Conversation(conversation_id="c")
        result = await agent.run(prompt, conversation=conversation)
        await conversations.save(result, scope="ada")
        return await conversations.load("c")

    picture = BinaryContent(bytes(range(256)) * 300, media_type="image/png")
    asyncio.run(turn(["Remember this", picture]))
    conversation = asyncio.run(turn("What do I like?"))
    assert (len(conversation.messages), conversation.usage.tool_calls) == (8, 2)
    assert conversation.messages[0].parts[0].content[1].data == picture.data
    assert "Ada loves pizza" in conversation.messages[6].parts[0].content["matches"][0]["snippet"]


def test_the_guides_two_ways_erase_a_persons_conversations(tmp_path: Path) -> None:
    def stored_texts() -> list[bytes]:
        files = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
        return [text for text in (b"zanzibar", b"quokka") if text in files]

    node = Node(tmp_path / "node", *free_ports(1))
    try:
        with mnemedb.connect(node.url) as client:
            shared = ConversationStore(client)
            own = ConversationStore(client, root=("pydantic_ai", "conversations", "ann"))
            for store, text in (shared, "zanzibar"), (own, "quokka"):
                asyncio.run(store.save(Conversation(conversation_id="c", messages=[request(text)]), scope="ann"))
            client.remember("tea", namespace="users/ann")
            assert stored_texts() == [b"zanzibar", b"quokka"]

            asyncio.run(shared.save(Conversation(conversation_id="d", messages=[request("hi")]), scope="annie"))
            warning = client.erase_namespace("users/ann").warning
            assert warning.count("Pydantic AI conversations") == 1
            assert "with the scope 'ann' in pydantic_ai/conversations. " in warning

            asyncio.run(shared.delete("c"))
            erasure = client.erase_namespace("users/ann", wait_secs=60)
            assert "Pydantic AI conversations" not in erasure.warning
            assert stored_texts() == [b"quokka"]
            assert erasure.to_dict()["similar_spaces"] == [["pydantic_ai", "conversations", "ann"]]
    finally:
        node.kill()


@pytest.mark.parametrize("scope", ["Zoë", 'a" 2b', "ann@example.com", "users/ann"])
def test_an_erasure_names_a_scope_in_any_spelling(tmp_path: Path, scope: str) -> None:
    node = Node(tmp_path / "node", *free_ports(1))
    try:
        with mnemedb.connect(node.url) as client:
            store = ConversationStore(client, root=("chats",))
            asyncio.run(store.save(Conversation(conversation_id="c", messages=[request("hi")]), scope=scope))
            name = scope.lower().replace(" ", "%20").removeprefix("users/")
            assert f"with the scope '{scope}' in chats. " in client.erase_namespace(f"users/{name}").warning
    finally:
        node.kill()


def test_conversations_do_not_need_the_harness() -> None:
    program = """import sys
sys.modules["pydantic_ai_harness"] = None
from mnemedb.pydantic_ai import ConversationStore
from mnemedb.pydantic_ai import MemoryStore"""
    errors = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True).stderr
    assert "line 4" in errors and "pip install 'mnemedb[pydantic-ai-harness]'" in errors
