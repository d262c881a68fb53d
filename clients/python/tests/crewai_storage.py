"""The CrewAI storage. CrewAI conflicts with the other frameworks, so only the step `test-crewai` runs this."""

import asyncio
import copy
import json
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

import pytest
from crewai import Agent, BaseLLM, Crew, Memory, Task
from crewai.memory.storage.backend import EmbeddingDimensionMismatchError, StorageBackend
from crewai.memory.types import MemoryRecord
from misuse import SECRET, misuse

from mnemedb.crewai import Storage

WORDS = ["pizza", "deploy", "budget"]


@pytest.fixture
def storage(client, name):
    return Storage(client, root=(name, "crewai"))


def note(key, scope="/", embedding=(1, 0), **fields):
    return MemoryRecord(id=key, content=key, scope=scope, embedding=embedding and list(embedding), **fields)


def found(storage, *arguments, **options):
    return [record.id for record, _ in storage.search([1, 0], *arguments, **options)]


def embed(texts):
    return [[text.lower().count(word) + 0.01 for word in WORDS] for text in texts]


class ScriptedModel(BaseLLM):
    """Answers CrewAI's questions about memories, and otherwise says whether its prompt had the memory."""

    def call(self, messages, *arguments, response_model=None, **options):
        if "You are Waiter" in str(messages):
            return "Final Answer: " + ("Margherita" if "Margherita" in str(messages) else "No idea")
        return json.dumps({"memories": ["The budget is 12"], "suggested_scope": "/", "recall_queries": ["pizza"]})

    def supports_function_calling(self):
        return False


def test_a_record_comes_back_whole_and_has_one_scope(storage):
    assert isinstance(storage, StorageBackend)
    record = note("a", "/x/y", (0.5, -2), categories=["c"], metadata={"n": [2**70]}, source="ann", private=True)
    storage.save([record, note("ab", embedding=None)])
    assert storage.get_record("a") == record and storage.get_record("") is None
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda scope: storage.update(note("a", scope)), ["/p", "/q", "/r", "/x/y"]))
    assert storage.count() == 2 and found(storage) == ["a"]


def test_a_search_filters_before_its_limit(storage):
    odd = {"$a": 1, "b.c": 2, "d": {"$gt": 3}}
    far = note("far", "/a/b", (-1, 1), categories=["$x.y"], metadata=odd)
    asyncio.run(storage.asave([far, note("next door", "/ab", (3, 4), metadata={"b": {"c": 2}})]))
    storage.save([note(str(number), "/a", metadata={"e": 1}) for number in range(40)])
    assert found(storage, categories=["none", "$x.y"], limit=1) == ["far"]
    for name, wanted in odd.items():
        assert found(storage, metadata_filter={name: wanted}, limit=1) == ["far"]
    assert found(storage, "/a/", metadata_filter={"e": None}) == ["far"]
    hits = asyncio.run(storage.asearch([1, 0], limit=50, min_score=0.5))
    assert [score for _, score in hits] == [1] * 40 + [0.6] and hits[-1][0].embedding == [3, 4]


def test_scopes_are_listed_and_deleted_by_whole_labels(storage):
    years = {"/": 2023, "/a": 2021, "/a/b/c": 2024, "/ab": 2022}
    storage.save(
        [note(scope, scope, categories=["c"], created_at=datetime(year, 1, 1)) for scope, year in years.items()]
    )
    assert [record.id for record in storage.list_records(limit=2, offset=1)] == ["/", "/ab"]
    assert storage.list_scopes() == ["/a", "/ab"] and storage.list_categories("/a") == {"c": 2}
    info = storage.get_scope_info("/a")
    assert (info.record_count, info.child_scopes, info.oldest_record.year) == (2, ["/a/b"], 2021)
    assert storage.delete(record_ids=[]) == storage.delete("/a", record_ids=["/ab"]) == 0
    assert asyncio.run(storage.adelete("/a", older_than=datetime(2024, 1, 1, tzinfo=timezone.utc))) == 1
    storage.reset("/a")
    assert sorted(found(storage)) == ["/", "/ab"]


def test_another_dimension_raises_the_error_of_crewai_until_a_reset(storage):
    storage.save([note("a")])
    for call in (lambda: storage.save([note("b", embedding=(1, 2, 3))]), lambda: storage.search([1, 2, 3])):
        with pytest.raises(EmbeddingDimensionMismatchError) as caught:
            call()
        assert (caught.value.stored_dim, caught.value.new_dim) == (2, 3)
    storage.reset()
    storage.save([note("b", embedding=(1, 2, 3))])


def test_a_crew_recalls_and_remembers(storage):
    model = ScriptedModel(model="scripted")
    memory = Memory(storage=storage, embedder=embed, llm=model)
    pizza = memory.remember("Ann's pizza is Margherita", scope="/food", categories=["food"], importance=0.5)
    memory.remember("We deploy on Fridays", scope="/ops", categories=["ops"], importance=0.5)
    assert copy.deepcopy(storage).count() == 2
    assert memory.recall("Which pizza?", depth="shallow", limit=1)[0].record.id == pizza.id
    touched = storage.get_record(pizza.id)
    assert touched.last_accessed > pizza.last_accessed and touched.embedding == pytest.approx(pizza.embedding)
    agent = Agent(role="Waiter", goal="Serve", backstory="None", llm=model)
    task = Task(description="What to order? A pizza.", expected_output="A name", agent=agent)
    assert Crew(agents=[agent], tasks=[task], memory=memory).kickoff().raw == "Margherita"
    memory.drain_writes()
    assert "The budget is 12" in [record.content for record in memory.list_records()]


def test_a_large_record_is_counted_filtered_touched_and_moved(storage, client, name):
    large = note("a", "/x", categories=["c"], metadata={"kind": "pdf", "data": "x" * (9 << 20)})
    storage.save([large])
    storage.touch_records(["a"])
    assert storage.count() == 1 and found(storage, "/", ["c"], {"kind": "pdf"}) == ["a"]
    assert [record.metadata == large.metadata for record in storage.list_records()] == [True]
    storage.update(note("a", "/y"))
    assert len(client.records.find(prefix=name)) == 1


def test_a_wrong_argument_reads_and_changes_nothing_else(storage, client, name):
    def selects_all(method, parameter, value):
        return parameter in ("scope", "scope_prefix") and value in (None, "")

    storage.save([note(SECRET, "/ann", categories=[SECRET]), note("b", "/ann")])
    assert storage.delete(categories=[]) == storage.delete(metadata_filter={}) == storage.delete(record_ids="bob") == 0
    valid = dict(scope="/bob", scope_prefix="/bob", records=[], record=None, record_id="x", query_embedding=[1, 0])
    misuse(storage, client, name, valid | {"record_ids": None}, selects_all)


def test_an_empty_scope_is_the_top_and_an_empty_filter_leaves_a_scope_whole(storage):
    for remove in (lambda: storage.reset(""), lambda: storage.delete(""), lambda: storage.delete("/x", categories=[])):
        storage.save([note("a", "/x")])
        remove()
        assert storage.count() == 0
