"""The LangGraph store, compared with InMemoryStore wherever LangGraph's own stores agree."""

import asyncio
import datetime
import math
import random
import uuid

import pytest
from langgraph.store.base import GetOp, InvalidNamespaceError, ListNamespacesOp, MatchCondition, PutOp, SearchOp
from langgraph.store.memory import InMemoryStore
from nodes import wait_until

from mnemedb.langgraph import Store

LABELS = ["a", "a ", "a/b", "store", "\u00e9", "e\u0301"]
KEYS = ["", "k", "k ", "a\0b", "/notes/\U0001f600.md"]


@pytest.fixture
def store(client, name):
    return Store(client, root=(name, "store"))


def random_op(chance):
    def path(least, labels=LABELS):
        return tuple(chance.choices(labels, k=chance.randint(least, 2)))

    value = {"n": chance.choice([1, 2.5, 10]), "o": {"x": chance.choice("xy"), "l": [1]}, "agent_id": 2**70}
    value |= chance.choice([{}, {"m": None}, {"m": "x"}])
    filters = [None, {}, {"n": {"$gt": 2, "$lte": 10}}, {"n": 1.0}, {"o": {"x": "x"}}, {"m": None}, {"m": {"$ne": "x"}}]
    filters += [{"o": {"in": "x"}}, {"or": [1]}, {"m": {"$eq": None}}, {"m": {"$ne": None}}]
    filters += [{"n": {"$lt": math.inf, "$gt": -math.inf}}, {"n": math.nan}, {"n": {"$ne": math.nan}}]
    conditions = [MatchCondition(kind, path(0, [*LABELS, "*"])) for kind in chance.choices(["prefix", "suffix"], k=2)]
    return chance.choice(
        [
            PutOp(path(1), chance.choice(KEYS), value),
            PutOp(path(1), chance.choice(KEYS), chance.choice([value, None])),
            GetOp(path(1), chance.choice(KEYS)),
            SearchOp(path(0), chance.choice(filters), limit=10**6),
            ListNamespacesOp(
                tuple(conditions[: chance.randint(0, 2)]), chance.choice([None, 1, 2]), 5, chance.randint(0, 2)
            ),
        ]
    )


def comparable(op, result):
    if isinstance(op, GetOp):
        return result and (result.namespace, result.key, result.value)
    return {(item.namespace, item.key): item.value for item in result} if isinstance(op, SearchOp) else result


@pytest.mark.parametrize("seed", range(2))
def test_random_batches_give_the_results_of_the_store_in_memory(store, seed):
    chance, model = random.Random(seed), InMemoryStore()
    for _ in range(100):
        ops = [random_op(chance) for _ in range(chance.randint(0, 4))]
        results = store.batch(iter(ops)) if chance.random() < 0.9 else asyncio.run(store.abatch(ops))
        # InMemoryStore also lists the namespaces that were emptied or only read, which the database stores do not.
        model, items = InMemoryStore(), model.search((), limit=10**6)
        model.batch(PutOp(item.namespace, item.key, item.value) for item in items)
        listed = {at: model.batch([op])[0] for at, op in enumerate(ops) if isinstance(op, ListNamespacesOp)}
        for at, (op, result, expected) in enumerate(zip(ops, results, model.batch(ops), strict=True)):
            assert comparable(op, result) == comparable(op, listed.get(at, expected)), op


def test_pages_list_the_last_changed_first_and_a_second_put_keeps_the_creation_time(store):
    store.batch(PutOp(("files",), str(number), {}) for number in range(25))
    first = store.get(("files",), "3")
    store.put(("files",), "3", {"new": True})
    pages = [store.search(("files",), limit=10, offset=offset) for offset in (0, 10, 20)]
    assert [int(item.key) for page in pages for item in page] == [3, *range(24, 3, -1), 2, 1, 0]
    assert pages[0][0].created_at == first.created_at < pages[0][0].updated_at
    assert store.search(("files",), limit=0) == []


def test_a_query_searches_the_indexed_paths_within_the_filter(store):
    store.put(("u",), "whole", {"user": "ann", "note": "first line\npizza"})
    store.put(("u",), "other user", {"user": "bob", "note": "pizza"})
    store.put(("u",), "path", {"user": "ann", "a": [{"b": "pizza"}], "c": "pasta"}, index=["a[*].b"])
    store.put(("u",), "hidden", {"user": "ann", "note": "pizza"}, index=False)
    hits = store.search(("u",), query="pizza", filter={"user": "ann"})
    assert {hit.key for hit in hits} == {"whole", "path"} and all(hit.score > 0 for hit in hits)
    assert not any(hit.score for hit in store.search(("u",), query="pasta"))


def test_an_item_expires_only_with_the_ttl_of_its_last_put(store):
    store.batch([PutOp(("u",), "kept", {}, ttl=0.005), PutOp(("u",), "kept", {}), PutOp(("u",), "k", {}, ttl=0.005)])
    wait_until(lambda: store.get(("u",), "k", refresh_ttl=False) is None)
    assert store.get(("u",), "kept")


def test_values_are_whole_and_mistakes_write_nothing(store):
    identifier, large = uuid.uuid4(), {"file": "\u00e9" * (1 << 20)}
    store.put(("u",), "k", {"id": identifier, "on": datetime.date(2026, 1, 2)})
    assert store.search(("u",), filter={"id": identifier})[0].value == {"id": str(identifier), "on": "2026-01-02"}
    with pytest.warns(UserWarning, match="first MiB"):
        store.put(("u",), "large", large)
    assert store.get(("u",), "large").value == large
    with pytest.raises(InvalidNamespaceError):
        store.batch([PutOp(("u",), "k", None), PutOp(("a.b",), "k", {})])
    with pytest.raises(ValueError, match=r"\$near"):
        store.batch([PutOp(("u",), "k", None), SearchOp((), {"n": {"$near": 1}})])
    assert store.get(("u",), "k")


def letters(texts):
    return [[text.count(letter) for letter in "abc"] for text in texts]


async def letters_later(texts):
    return letters(texts)


@pytest.mark.parametrize("fields", [None, ["title", "parts[*].text"]])
def test_own_embeddings_give_the_scores_of_the_store_in_memory(client, name, fields):
    def text():
        return "".join(letter * chance.randint(1, 99) for letter in "abc")

    chance, index = random.Random(1), {"embed": letters, "dims": 3, "fields": fields}
    store, model = Store(client, index=index, root=name), InMemoryStore(index=index)
    later = Store(client, index={**index, "embed": letters_later}, root=name)
    values = [{"n": n, "title": text(), "parts": [{"text": text()} for _ in range(n % 3)]} for n in range(20)]
    puts = [
        PutOp(("u", str(n % 2)), str(n), value, ["title"] if n % 5 == 0 else None) for n, value in enumerate(values)
    ]
    model.batch(puts)
    store.batch(puts[:10])
    asyncio.run(later.abatch(puts[10:]))
    store.put(("u",), "hidden", {"n": 9, "title": "abc"}, index=False)
    store.put(("u",), "zeros", {"n": 9, "title": "xyz"}, index=["title"])
    for op in [SearchOp(("u",), {"n": {"$gt": 4}}, 99, 2, "aab"), SearchOp(("u", "1"), None, 3, 0, "c")]:
        [expected] = model.batch([op])
        for [hits] in (store.batch([op]), asyncio.run(later.abatch([op]))):
            assert [hit.key for hit in hits] == [hit.key for hit in expected]
            assert [hit.score for hit in hits] == pytest.approx([hit.score for hit in expected])


def test_an_embedder_of_another_dimension_writes_nothing(client, name):
    with pytest.raises(ValueError, match=r"is 4, but .* 3 numbers"):
        Store(client, index={"embed": letters, "dims": 4}, root=name).put(("u",), "k", {"a": 1})
    assert Store(client, root=name).get(("u",), "k") is None


def test_nan_and_the_infinities_are_stored_as_null(client, name):
    store = Store(client, root=name)
    store.put(("a",), "k", {"mean": float("nan"), "range": [float("-inf"), 1.5, {"end": float("inf")}]})
    assert store.get(("a",), "k").value == {"mean": None, "range": [None, 1.5, {"end": None}]}


def test_a_text_selects_exactly_its_own_namespace(store):
    for user in ("ann", "anna", "joann"):
        store.put(user, user, {"text": "tea"})
    assert [item.key for item in store.search("ann")] == ["ann"]
    assert [item.key for item in store.search("ann", query="tea")] == ["ann"]
    assert store.search("") == []
    assert store.list_namespaces(prefix="ann") == [tuple("ann")]
    assert store.list_namespaces(suffix="ann") == [tuple("ann")]
    assert store.list_namespaces(prefix="ann", max_depth=1) == [("a",)]
    assert store.list_namespaces(prefix="ann", offset=1) == []
    assert store.list_namespaces(prefix="an") == []


def test_a_text_as_index_is_one_path(store):
    store.put(("notes",), "k", {"text": "tea", "other": "coffee"}, index="text")
    assert store.search(("notes",), query="tea")[0].score > 0
    assert store.search(("notes",), query="coffee")[0].score == 0


def test_a_root_of_none_has_no_labels(client, name):
    Store(client, root=None).put((name,), "k", {"n": 1})
    assert client.records.get(name, "k").value == {"n": 1}


def test_a_query_has_half_of_a_character(store):
    store.put(("u",), "k", {"text": "tea \ud83c"})
    assert [item.key for item in store.search(("u",), query="tea \ud83c")] == ["k"]
