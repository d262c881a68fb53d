"""Memories and their history."""

import inspect
import json
import pickle
import random
import uuid
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import httpx
import pytest
from nodes import Node, mneme

import mnemedb
from mnemedb import Client, _memories
from mnemedb._values import parse_time


def test_remember_recall_and_correct(client: Client, name: str) -> None:
    first = client.remember("We deploy on Tuesdays", namespace=name)
    assert first.created
    assert client.remember("We deploy on Tuesdays", namespace=name) == mnemedb.Remembered(first.id, name, False)
    [hit] = client.recall("when do we deploy", namespace=name, since=datetime.now() - timedelta(hours=1))
    assert (hit.id, hit.expires_at) == (first.id, None) and hit.score
    corrected = client.correct(first.id, "Releases go out on Fridays")
    assert client.recall("when do we deploy", namespace=name)[0].id == corrected.id
    assert client.recall("when do we deploy", namespace=name, min_score=0.33)[0].relevance == 0.9
    assert client.recall("deploy rockets around Jupiter", namespace=name, min_score=0.5) == []
    with pytest.raises(ValueError, match="at most 50"):
        client.recall("deploy", limit=51)


def test_remember_can_skip_the_related_memories(client: Client, name: str) -> None:
    first = client.remember("The salary is 100", namespace=name)
    assert client.remember("The salary is 200", namespace=name, related=False).related == []
    assert [each.related for each in client.remember_many(["The salary is 300"], namespace=name, related=False)] == [[]]
    assert first.id in [memory.id for memory in client.remember("The salary is 400", namespace=name).related]


def test_conditions(client: Client, name: str) -> None:
    stored = client.store("Port", "22", namespace=name, tags="ssh", if_absent=True)
    memory = client.get(stored.id)
    assert memory and (memory.tags, memory.expires_at, memory.version) == (["ssh"], None, stored.version)
    updated = client.update(stored.id, content="2222", if_version=stored.version)
    for stale in (
        lambda: client.update(stored.id, content="1", if_version=stored.version),
        lambda: client.store("Port", "1", namespace=name, if_version=stored.version),
        lambda: client.store("Port", "1", namespace=name, if_absent=True),
        lambda: client.delete(stored.id, if_version=stored.version),
    ):
        with pytest.raises(mnemedb.Conflict) as conflict:
            stale()
        assert pickle.loads(pickle.dumps(conflict.value)).current_version == updated.version
    assert [client.delete(stored.id), client.delete(stored.id), client.get(stored.id)] == [True, False, None]


def test_filter_and_pages(client: Client, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_memories, "_LIST_LIMIT_MAX", 2)
    for number in range(5):
        client.store(f"{number}", "likes tea", namespace=f"{name}/below", metadata={"n": number, "user": "é&+"})
    assert len(client.list(namespace=name, subtree=True)) == 5
    first = client.list(namespace=name, subtree=True, limit=3)
    rest = client.list(namespace=name, subtree=True, cursor=first.cursor)
    assert (len(first), len({memory.id for memory in first + rest}), rest.cursor) == (3, 5, None)
    only = {"n": {"$gte": 3}, "user": "é&+"}
    assert {memory.title for memory in client.list(namespace=name, subtree=True, filter=only)} == {"3", "4"}
    assert {memory.title for memory in client.recall("tea", namespace=name, subtree=True, filter=only)} == {"3", "4"}


def test_history_forget_and_revert(client: Client, name: str) -> None:
    id = client.with_options(agent_id="ada").store("Port", "22", namespace=name).id
    client.update(id, content="2222")
    assert [client.forget(id[:8]), client.forget(id)] == [True, False]
    history = client.history(id)
    assert (history.state, [version.memory.content for version in history.versions]) == ("archived", ["2222", "22"])
    assert history.versions[1].agent_id == "ada"
    assert client.revert(id, history.versions[1].version).content == "22"


def test_refusals_have_types(client: Client, node: Node, name: str) -> None:
    with pytest.raises(mnemedb.InvalidRequest, match="namespace"):
        client.remember("text", namespace="a b")
    with pytest.raises(mnemedb.NotFound):
        client.history("00000000-0000-4000-8000-000000000000")
    assert client.get("..") is None
    standard = {"id": client.store("Rules", "Ask first", namespace=name).id, "governance": {"write": "approve"}}
    httpx.post(f"{node.url}/api/v1/namespaces/{name}/standard", json=standard).raise_for_status()
    with pytest.raises(mnemedb.ApprovalPending) as pending:
        client.remember("text", namespace=name)
    assert pending.value.pending_id in str(pending.value)


def test_times_of_any_precision() -> None:
    generator = random.Random(1)
    for _ in range(500):
        zone = timezone(timedelta(minutes=generator.choice([0, generator.randint(-720, 720)])))
        time = datetime.fromtimestamp(generator.randrange(2**32), zone)
        digits = "".join(generator.choices("0123456789", k=generator.randint(0, 9)))
        text = time.isoformat()[:19] + (digits and "." + digits) + time.isoformat()[19:].replace("+00:00", "Z")
        assert parse_time(text) == time.replace(microsecond=int((digits + "000000")[:6])), text


@pytest.mark.parametrize("twins", [(Client, mnemedb.AsyncClient), (mnemedb.Records, mnemedb.AsyncRecords)])
def test_both_clients_have_the_same_methods(twins: tuple[type, type]) -> None:
    blocking, asynchronous = (
        {name: inspect.signature(method).parameters for name, method in inspect.getmembers(kind, inspect.isfunction)
         if not name.startswith("_") and name != "run"}
        for kind in twins
    )  # fmt: skip
    assert blocking == asynchronous


def test_version_is_that_of_the_executable() -> None:
    assert mneme("--version") == f"mneme {mnemedb.__version__}"


def test_forgetting_by_prefix_can_be_repeated(client: Client, name: str) -> None:
    prefix = client.remember("gone", namespace=name).id[:13]
    assert [client.forget(prefix, idempotency_key=name) for _ in range(2)] == [True, True]
    assert not client.forget(prefix) and not client.forget("abcdef12")


def test_results_carry_their_version(client: Client, name: str) -> None:
    id = client.remember("The salary is 100", namespace=name).id
    found = [*client.recall("salary", namespace=name), *client.list(namespace=name)]
    found += client.remember("The salary is 200", namespace=name).related
    assert [memory.version for memory in found] == [client.get(id).version] * 3
    client.update(id, content="theirs")
    with pytest.raises(mnemedb.Conflict):
        client.update(id, content="mine", if_version=found[0].version)
    assert len(client.recall("salary", namespace=name, later_facts=True)) >= 1


def test_a_snippet_is_the_passage_that_answers(client: Client, name: str) -> None:
    text = "Something else. " * 400 + "Staging uses port 8443."
    client.remember(text, namespace=name)
    (whole,) = client.recall("staging port", namespace=name, snippet=True)
    assert whole.content == text
    assert "8443" in str(whole)
    assert len(str(whole)) < 1200
    (cut,) = client.recall("staging port", namespace=name, snippet=True, budget_tokens=500)
    assert cut.content_truncated
    assert cut.content == whole.snippet


def test_a_version_that_was_not_sent_is_no_permission_to_overwrite(client: Client, node: Node, name: str) -> None:
    client.remember("text", namespace=name)
    [row] = httpx.get(f"{node.url}/api/v1/memories?namespace={name}").json()["memories"]
    with pytest.raises(mnemedb.Error, match="did not send the version"):
        _memories._memory(row)


def test_a_short_id_works_if_it_is_whole(client: Client, node: Node, name: str) -> None:
    row = client.get(client.remember("text", namespace=name).id).to_dict()
    id = row["id"][:3]
    httpx.post(f"{node.url}/api/v1/import", json={"memories": [row | {"id": id, "title": "imported"}]})
    assert [client.get(id).title, client.delete(id), client.delete(id)] == ["imported", True, False]
    assert client.get(row["id"])


def test_an_agent_id_in_metadata_is_kept_or_refused(client: Client, name: str) -> None:
    named = {"agent_id": "travel-bot"}
    id = client.with_options(agent_id="ada").store("Seat", "aisle", namespace=name, metadata={"agent_id": "ada"}).id
    for call in (
        lambda: client.store("Meal", "fish", namespace=name, metadata=named),
        lambda: client.remember("fish", namespace=name, metadata=named),
        lambda: client.update(id, metadata=named),
        lambda: client.correct(id, "window", metadata=named),
    ):
        with pytest.raises(mnemedb.InvalidRequest, match="agent_id="):
            call()
    client.store("Seat", "window", namespace=name, metadata=client.get(id).metadata)
    assert client.update(id, metadata=client.get(id).metadata).metadata["agent_id"] == "ada"


def test_a_store_changes_only_the_given_fields(client: Client, name: str) -> None:
    client.store("T", "a", namespace=name, metadata={"user_id": "ann"}, tags="x", priority=9)
    stored = {client.store("T", "b", namespace=name, priority=2, idempotency_key=name) for _ in range(2)}
    [memory] = [client.get(each.id) for each in stored]
    assert (memory.content, memory.metadata["user_id"], memory.tags, memory.priority) == ("b", "ann", ["x"], 2)


def test_keys_do_not_depend_on_uuid4(client: Client, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(uuid, "uuid4", lambda: uuid.UUID(int=1))
    assert client.records.append(name, 1) != client.records.append(name, 1)


def test_many_texts_and_messages(client: Client, name: str) -> None:
    chat = ["Hi", {"role": "user", "content": [{"type": "text", "text": "Hi"}]}, {"role": "assistant", "content": None}]
    with pytest.raises(mnemedb.InvalidRequest, match="only text"):
        client.remember_many([*chat, {"role": "user", "content": [{"type": "image"}]}], namespace=name)
    assert client.count(namespace=name) == 0
    results = client.remember_many(chat, namespace=name, tags=iter(["a"]), ttl_secs=600, idempotency_key=name)
    assert results == client.remember_many(chat, namespace=name, tags="a", ttl_secs=600, idempotency_key=name)
    memories = [client.get(result.id) for result in results]
    assert [(m.metadata.get("role"), m.tags) for m in memories if m.expires_at] == [(None, ["a"]), ("user", ["a"])]


@pytest.mark.parametrize("text", ["\x1b[31mfailed", "50%\r100%", "é" * 32_769], ids=["colour", "return", "long"])
def test_a_text_that_cannot_be_stored_is_refused_in_its_turn(client: Client, name: str, text: str) -> None:
    with pytest.raises(mnemedb.InvalidRequest, match="after 1 of 2"):
        client.remember_many(["two", {"role": "user", "content": text}], namespace=name)
    assert client.count(namespace=name) == 1
    assert client.remember_many(["a\r\nb", {"role": "tool", "content": text}, "two"], namespace=name).skipped == [1]
    assert client.count(namespace=name) == 2


def test_rarer_forms_of_messages(client: Client, name: str) -> None:
    items = [
        "page\f",
        {"type": "human", "data": {"content": "saved"}},
        {"role": "user", "content": "", "parts": [{"text": "part"}, {"functionCall": {"name": "f"}}]},
        {"role": "tool", "content": {"degrees": 15}},
    ]
    assert client.remember_many(items, namespace=name).skipped == [3]
    assert {memory.content for memory in client.list(namespace=name)} == {"page", "saved", "part"}
    with pytest.raises(mnemedb.InvalidRequest, match="phone_call"):
        client.remember_many([{"type": "phone_call", "content": "Ada rang"}], namespace=name)


def test_a_lifetime_is_rounded_up(client: Client, name: str) -> None:
    memory = client.get(client.store("Code", "1234", namespace=name, ttl_secs=90.2).id)
    assert round((memory.expires_at - memory.created_at).total_seconds()) == 91


def test_half_of_a_character_is_replaced(client: Client, name: str) -> None:
    client.remember("tea \ud83c", namespace=name)
    assert [memory.content for memory in client.recall("tea \ud83c", namespace=name)] == ["tea \ufffd"]


def test_count_forget_and_erase_by_user(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_memories, "_LIST_LIMIT_MAX", 2)
    with mnemedb.temporary() as db:
        for user in ("ann", "bob"):
            db.remember_many(["tea", "milk", "rice"], namespace="users", metadata={"user_id": user})
        db.remember("shared")
        ids = db.forget_all(filter={"user_id": "ann"})
        assert (len(ids), db.count(), db.count(filter={"user_id": "bob"})) == (3, 4, 3)
        assert (len(db.forget_all(namespace="users")), db.count()) == (3, 1)
        assert db.erase(ids[0]).number
        with pytest.raises(mnemedb.NotFound):
            db.history(ids[0])
        db.records.put(["users", "ann"], "k", 1)
        assert db.records.erase(prefix="users").records == 1


def test_results_are_short_and_convert_to_json(client: Client, name: str) -> None:
    memory = client.get(client.remember("We deploy on Tuesdays", namespace=name).id)
    assert len(repr(memory)) < 140
    history = json.loads(json.dumps(client.history(memory.id).to_dict()))
    assert history["versions"][0]["memory"]["created_at"] == memory.created_at.isoformat()
    client.records.put(name, "k", b"\xff")
    assert client.records.get(name, "k").to_dict()["bytes"] == "/w=="


@pytest.mark.parametrize("text", [" Ann moved to Lisbon ", "\n Zoë moved.\nTwice. ", "é" * 100])
def test_a_dated_fact_is_stored_once_and_replaces_nothing(client: Client, name: str, text: str) -> None:
    day = datetime(2020, 3, 9, tzinfo=timezone.utc)
    undated = client.get(client.remember(text, namespace=name).id)
    first = client.remember(text, namespace=name, created_at=day)
    assert first.created
    memory = client.get(first.id)
    assert (memory.content, memory.created_at, memory.expires_at) == (undated.content, day, None)
    for same in (day, "2020-03-09", "2020-03-09T01:00:00+01:00"):
        assert client.remember(text, namespace=name, created_at=same) == mnemedb.Remembered(first.id, name, False)
    client.update(first.id, content="edited")
    assert client.remember(text, namespace=name, created_at=day).id == first.id
    assert client.remember(text, namespace=name, created_at="2021-03-09").created
    assert client.remember(text + " again", namespace=name, created_at=day).created
    assert client.remember(text, namespace=name, created_at=day, metadata={"a": 1, "b": 2}, tags=["x", "y"]).created
    assert not client.remember(text, namespace=name, created_at=day, metadata={"b": 2, "a": 1}, tags=["y", "x"]).created
    assert client.get(first.id).content == "edited"
    assert client.get(undated.id) == undated
    assert len(client.list(namespace=name, until="2020-12-31")) == 3


def test_a_dated_fact_has_its_author_and_is_known_to_an_import(client: Client, name: str, tmp_path: Path) -> None:
    fact = {"content": "Ann moved", "created_at": "2020-03-09", "namespace": name, "metadata": {"b": 1, "a": "é"}}
    stored = client.with_options(agent_id="bot").remember(**fact)
    assert client.get(stored.id).metadata["agent_id"] == "bot"
    (tmp_path / "facts.jsonl").write_text(json.dumps(fact))
    mneme("import", tmp_path / "facts.jsonl", "--endpoints", client.endpoints[0])
    assert client.count(namespace=name) == 1


@pytest.mark.parametrize(
    "wrong", [{"created_at": ""}, {"created_at": "01/02/2020"}, {"ttl_secs": 5}, {"content": " "}, {"namespace": "a b"}]
)
def test_a_wrong_dated_fact_is_refused(client: Client, name: str, wrong: dict[str, Any]) -> None:
    with pytest.raises(mnemedb.InvalidRequest):
        client.remember(**{"content": "tea", "namespace": name, "created_at": "2020-03-09"} | wrong)


@pytest.mark.parametrize("method", ["list", "count", "recall"])
def test_what_would_select_too_much_is_refused(client: Client, name: str, method: str) -> None:
    query = ["tea"] if method == "recall" else []
    with pytest.raises(mnemedb.InvalidRequest, match=r"\$and"):
        getattr(client, method)(*query, namespace=name, filter={"AND": [{"role": "user"}]})
    for argument in ("namespace", "filter", "tags" if query else "tag"):
        with pytest.raises(mnemedb.InvalidRequest, match="not None"):
            getattr(client, method)(*query, **{argument: None})


def test_a_chat_that_is_sent_again_undoes_no_correction(client: Client, name: str) -> None:
    chat = [{"role": "system", "content": "Be kind"}, {"role": "user", "content": "The cache is Redis"}]
    [wrong] = results = client.remember_many(chat, namespace=name)
    assert results.skipped == [0]
    close = client.remember("The cache is Redis", namespace=name, tags="ops")
    correction = client.correct(wrong.id, "The cache is Valkey")
    assert [memory.id for memory in correction.related] == [close.id]
    assert correction == client.get(correction.id)
    assert not client.remember_many(chat, namespace=name)[0].created
    marks = {memory.id: memory.superseded_by for memory in client.list(namespace=name)}
    assert marks == {wrong.id: correction.id, close.id: None, correction.id: None}
