"""Small programs that were written against a release, and must keep working."""

import asyncio
import json
import pickle
from contextlib import suppress
from contextvars import copy_context
from dataclasses import asdict
from pathlib import Path

import httpx
import pytest
from nodes import Node, mneme

import mnemedb
from mnemedb import Client


def test_a_task_takes_its_own_lease_after_the_block_that_started_it(client: Client, name: str) -> None:
    async def job() -> None:
        async with client.aio.lease(name, wait_secs=60):
            await client.aio.records.append(name, "guarded")
        with pytest.raises(mnemedb.LeaseLost):
            await client.aio.records.append(name, "late")

    async def main() -> None:
        async with client.aio.lease(name):
            task = asyncio.create_task(job())
        await task

    asyncio.run(main())
    assert [record.value for record in client.records.find(name)] == ["guarded"]


def test_a_block_ends_while_its_task_writes(client: Client, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mnemedb._io, "_CONNECTIONS_MAX", 1)
    writing = asyncio.Event()

    async def job() -> None:
        async with client.aio.lease(f"{name}/job"):
            writing.set()
            await client.aio.records.append(name, 1)
            await client.aio.records.append(name, 2)

    async def main() -> None:
        # The first write waits for the only connection until the outer lease is released.
        async with (await client.aio._session.io.pool()).turn, client.aio.lease(name):
            task = asyncio.create_task(job())
            await writing.wait()
        await task

    asyncio.run(main())
    assert [record.value for record in client.records.find(name)] == [1, 2]


def test_a_lost_lease_stops_a_task_until_it_takes_a_new_one(client: Client, node: Node, name: str) -> None:
    def job() -> None:
        with pytest.raises(mnemedb.LeaseLost):
            client.records.append(name, "late")
        with client.lease(name):
            client.records.append(name, "guarded")

    inner = client.lease(f"{name}/job")
    with suppress(mnemedb.LeaseLost), client.lease(name) as outer:
        task = copy_context()
        task.run(inner.__enter__)
        httpx.post(f"{node.url}/api/v2/leases/{name}/release", json={"token": outer.token})
    task.run(job)
    task.run(inner.__exit__, None, None, None)


def test_a_prompt_has_whole_memories(client: Client, name: str) -> None:
    text = "Ann drinks tea. " * 20 + "She is allergic to nuts."
    client.remember(text, namespace=name)
    assert text in f"Known: {client.recall('tea', namespace=name)}"


def test_metadata_that_was_read_is_written_back(client: Client, name: str) -> None:
    original = client.get(client.with_options(agent_id=name).store("Seat", "aisle", namespace=name).id)
    client.delete(original.id)
    bob = client.with_options(agent_id=f"{name}-bob")
    copy = bob.store(original.title, original.content, namespace=f"{name}/b", metadata=original.metadata)
    bob.update(copy.id, metadata=original.metadata)
    bob.correct(copy.id, "window", metadata=original.metadata)
    remembered = bob.remember("fish", namespace=name, metadata=original.metadata)
    assert client.get(remembered.id).metadata["agent_id"] == f"{name}-bob"


def test_metadata_names_the_caller_or_an_author_that_another_process_read(client: Client, name: str) -> None:
    stored = client.with_options(agent_id=name).store("Seat", "aisle", namespace=name)
    client.store("Meal", "fish", namespace=f"{name}/b", metadata={"agent_id": name})
    client.with_options(agent_id=f"{name}-bob").update(stored.id, metadata={"agent_id": f"{name}-bob"})


@pytest.mark.parametrize("method", [Client.get, Client.forget, Client.delete, Client.history])
def test_an_id_is_shortened(client: Client, name: str, method) -> None:
    id = client.remember("text", namespace=name).id
    for length in (1, 5):
        with pytest.raises(mnemedb.InvalidRequest, match="at least 6"):
            method(client, id[:length])
    assert method(client, id[:6])
    assert client.get("xyz") is None


def test_the_result_of_remember_is_logged_as_json(client: Client, name: str) -> None:
    first = client.get(client.remember("The salary is 100", namespace=name).id)
    result = client.remember("The salary is 200", namespace=name)
    assert json.loads(json.dumps(asdict(result))) == result.to_dict()
    assert pickle.loads(pickle.dumps(result)).related[0].created_at == first.created_at


def test_empty_settings_are_passed_on(client: Client, name: str) -> None:
    with client.watch(name, after="") as watch:
        stored = client.with_options(if_lease="").store("Drink", "tea", namespace=name)
        assert next(watch).id == stored.id
    assert client.list(namespace=name, since="", until="")
    assert client.recall("tea", namespace=name, since="", until="")


def test_a_filter_is_json_text(client: Client, name: str) -> None:
    for user in ("ann", "bob"):
        client.store(user, "tea", namespace=name, metadata={"user": user})
    only = '{"user": "ann"}'
    assert [memory.title for memory in client.list(namespace=name, filter=only)] == ["ann"]
    assert [memory.title for memory in client.recall("tea", namespace=name, filter=only)] == ["ann"]
    assert client.count(namespace=name, filter=only) == 1


def test_a_directory_opens_with_the_key_of_the_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "store"
    try:
        with monkeypatch.context() as patch:
            patch.setenv("MNEME_API_KEY_FILE", str(tmp_path / "missing"))
            db = mnemedb.open(path, agent_id="bob")
        original = db.get(db.store("Seat", "aisle").id)
        key = mneme("keys", "create", "--agent", "ada", "--may", "admin", "--endpoints", db.endpoints[0])
        mnemedb.stop(path)
        monkeypatch.setenv("MNEME_API_KEY", key)
        db = mnemedb.open(path)
        assert db.get(db.store("Copy", "aisle", metadata=original.metadata).id).metadata["agent_id"] == "ada"
    finally:
        mnemedb.stop(path)


def test_a_seed_displaces_its_correction_and_warns(client: Client, name: str, caplog: pytest.LogCaptureFixture) -> None:
    correction = client.correct(client.store("Port", "22", namespace=name).id, "2200")
    client.store("Port", "22", namespace=name)
    assert client.recall("port", namespace=name)[0].content == "22"
    assert correction.id[:8] in caplog.text


def test_an_edit_displaces_a_correction_and_warns(client: Client, name: str, caplog: pytest.LogCaptureFixture) -> None:
    seed = client.store("Port", "It si 22", namespace=name)
    correction = client.correct(seed.id, "It is 2200")
    client.update(seed.id, content="It is 22")
    assert client.recall("port", namespace=name)[0].content == "It is 22"
    assert correction.id[:8] in caplog.text


def test_a_seed_with_if_absent_keeps_its_correction(client: Client, name: str) -> None:
    client.correct(client.store("Port", "22", namespace=name, if_absent=True).id, "2200")
    with suppress(mnemedb.Conflict):
        client.store("Port", "22", namespace=name, if_absent=True)
    assert client.recall("port", namespace=name)[0].content == "2200"


def test_a_dropped_author_is_logged(client: Client, name: str, caplog: pytest.LogCaptureFixture) -> None:
    app, metadata = client.with_options(agent_id="app"), {"agent_id": name}
    original = client.with_options(agent_id=name).store("Seat", "aisle", namespace=name, metadata=metadata)
    app.update(original.id, metadata=metadata)
    assert caplog.messages == []
    app.remember("tea", namespace=name, metadata=metadata)
    own = app.store("Meal", "fish", namespace=name, metadata=metadata)
    app.update(own.id, metadata=metadata)
    app.correct(own.id, "rice", metadata=metadata)
    assert caplog.text.count(f"{name!r} was ignored") == 4
    assert client.count(filter=metadata) == 1


def test_the_result_of_remember_has_the_plain_types_that_yaml_needs(client: Client, name: str) -> None:
    first = asdict(client.remember("The salary is 100", namespace=name))
    second = asdict(client.remember("The salary is 200", namespace=name))
    assert type(first["related"]) is list
    assert type(second["related"]) is list
    assert type(second["related"][0]["created_at"]) is str


def test_a_prompt_marks_a_corrected_memory(client: Client, name: str) -> None:
    correction = client.correct(client.remember("The cache is Redis", namespace=name).id, "The cache is Valkey")
    current, old = client.recall("cache", namespace=name, superseded=True)
    assert "superseded_by" not in str(current)
    assert f"superseded_by={correction.id!r}" in str(old)


def test_a_prompt_lacks_the_title_of_an_earlier_text(client: Client, name: str) -> None:
    client.update(client.remember("The cache is Redis", namespace=name).id, content="The cache is Valkey")
    [memory] = client.recall("cache", namespace=name)
    assert "Redis" not in str(memory)


def test_the_role_of_a_message_is_none(client: Client, name: str) -> None:
    [result] = client.remember_many([{"role": None, "content": "Hi"}], namespace=name)
    memory = client.get(result.id)
    assert memory.content == "Hi"
    assert "role" not in memory.metadata
