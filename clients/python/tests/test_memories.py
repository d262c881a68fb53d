"""Memories and their history."""

import inspect
import pickle
import random
from datetime import datetime, timedelta, timezone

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
