"""The LangGraph checkpointer: the official suite, a comparison with InMemorySaver, and real graphs."""

import asyncio
import random
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Annotated, TypedDict

import pytest
from langgraph.channels import DeltaChannel
from langgraph.channels.transcript import TranscriptChannel
from langgraph.checkpoint.base import TranscriptConflictError, empty_checkpoint
from langgraph.checkpoint.conformance import checkpointer_test, validate
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.checkpoint.serde.types import ERROR, _TranscriptEntry, _TranscriptRef, _TranscriptWrite
from langgraph.graph import START, StateGraph, add_messages

from mnemedb.langgraph import Checkpointer, Store


@pytest.fixture
def saver(client, name):
    return Checkpointer(client, root=name)


def configure(thread, **names):
    return {"configurable": {"thread_id": thread, **names}}


def test_every_case_of_the_conformance_suite_passes(client):
    @checkpointer_test(name="Mneme")
    async def create():
        yield Checkpointer(client, root=uuid.uuid4().hex)

    results = asyncio.run(validate(create)).results.values()
    assert [failure for result in results for failure in result.failures] == []
    assert sum(result.tests_passed for result in results) == 81


def test_random_operations_give_the_results_of_the_saver_in_memory(saver):
    chance, model, known = random.Random(1), InMemorySaver(), []
    for step in range(120):
        fresh = configure(chance.choice(["", "~", "a/b"]), checkpoint_ns=chance.choice(["", "~", "sub:1|x"]))
        config, action = chance.choice([fresh, *known[-3:]]), chance.random()
        parent = model.get_tuple(config) if config in known else None
        if action < 0.5:
            checkpoint, channel = empty_checkpoint(), chance.choice(["a", "a/b", "c"])
            for field in ("channel_values", "channel_versions") if parent else ():
                checkpoint[field] = dict(parent.checkpoint[field])
            changed = {channel: saver.get_next_version(checkpoint["channel_versions"].get(channel), None)}
            checkpoint["channel_versions"] |= changed
            checkpoint["channel_values"].pop(channel, None)
            checkpoint["channel_values"] |= chance.choice([{}, {channel: None}, {channel: {b"\0", step}}])
            arguments = (config, checkpoint, {"step": step % 3, "tags": {"n": step % 2}}, changed)
            known.append(saver.put(*arguments))
            assert known[-1] == model.put(*arguments)
        elif action < 0.9 and parent:
            writes = [(chance.choice(["a", "c", ERROR]), step) for _ in range(chance.choice([1, 12]))]
            task = chance.choice("12")
            for each in (saver, model):
                each.put_writes(config, writes, task, {"1": "z", "2": "y"}[task])
        elif action > 0.97:
            for each in (saver, model):
                each.delete_thread(fresh["configurable"]["thread_id"])
        assert saver.get_tuple(config) == model.get_tuple(config)
        if step % 4 == 0:
            asked = {"config": config, "channels": ["a", "c"]}
            assert saver.get_delta_channel_history(**asked) == model.get_delta_channel_history(**asked)
            scope = chance.choice([None, fresh, config, configure(fresh["configurable"]["thread_id"])])
            options = {
                "filter": chance.choice([None, {"tags": {"n": 1}}]),
                "before": chance.choice([None, *known[-2:]]),
            }
            expected = sorted(model.list(scope, **options), key=lambda found: found.checkpoint["id"], reverse=True)
            assert list(saver.list(scope, limit=4, **options)) == expected[:4]


def chat(channel, saver, store=None):
    """Returns a graph whose scripted model repeats the last message."""

    def model(state):
        last = state["messages"][-1]
        text = last if isinstance(last, str) else last.text
        if store:
            store.put(("said",), text, {"text": text})
        return {"messages": [f"re: {text}"]}

    state = TypedDict("State", {"messages": Annotated[list, channel]})  # noqa: UP013
    return StateGraph(state).add_node(model).add_edge(START, "model").compile(checkpointer=saver, store=store)


def texts(graph, config):
    return [getattr(message, "text", message) for message in graph.get_state(config).values["messages"]]


def turns(*said):
    return [line for text in said for line in (text, f"re: {text}")]


def concatenate(state, updates):
    return state + [message for update in updates for message in update]


@pytest.mark.parametrize(
    "channel",
    [add_messages, DeltaChannel(concatenate, snapshot_frequency=5), TranscriptChannel(list)],
    ids=["plain", "delta", "transcript"],
)
def test_a_thread_survives_a_fork_a_copy_and_pruning(saver, client, name, channel):
    graph, thread, copy = chat(channel, saver), configure("t"), configure("copy")
    for text in "abc":
        graph.invoke({"messages": [text]}, thread)
    fork = graph.get_state(thread).config
    graph.invoke({"messages": ["d"]}, thread)
    asyncio.run(graph.ainvoke({"messages": ["e"]}, fork))
    saver.copy_thread("t", "copy")
    count = len(client.records.find(prefix=(name, "t"), values=False))
    saver.prune(["t"])
    assert len(client.records.find(prefix=(name, "t"), values=False)) < count - 10
    for config in (thread, copy):
        graph.invoke({"messages": ["f"]}, config)
        assert texts(graph, config) == turns(*"abcef")
    saver.prune(["t", "copy"], strategy="delete")
    assert client.records.find(prefix=name) == []


def test_random_transcript_writes_are_accepted_and_refused_as_in_memory(saver):
    chance, model, outcomes = random.Random(2), InMemorySaver(), set()
    configs = [configure("t", checkpoint_ns="")]

    def attempt(call, *arguments, **options):
        try:
            return call(*arguments, **options)
        except (ValueError, TranscriptConflictError) as error:
            return type(error)

    for _ in range(150):
        config, checkpoint = chance.choice(configs[-3:]), empty_checkpoint()
        parent = model.get_tuple(config) if len(config["configurable"]) == 3 else None
        transcript, head = parent.checkpoint["channel_values"]["m"] if parent else ("first", 0)
        base = max(0, head + chance.choice([0, 0, 0, 0, -1, 1]))
        entries = [_TranscriptEntry(base + at, chance.choice("xy"), at) for at in range(1, chance.randint(1, 3))]
        write = _TranscriptWrite(transcript, base, base + len(entries), entries)
        if chance.random() < 0.3:
            write = write._replace(transcript_id=checkpoint["id"], parent_transcript_id=transcript, fork_seq=base)
        if parent and chance.random() < 0.15:
            checkpoint["id"] = parent.checkpoint["id"]
        checkpoint["channel_values"] = {"m": write}
        checkpoint["channel_versions"] = {"m": saver.get_next_version(None, None)}
        outcome = attempt(saver.put, config, checkpoint, {}, checkpoint["channel_versions"])
        assert outcome == attempt(model.put, config, checkpoint, {}, checkpoint["channel_versions"])
        configs += [outcome] if isinstance(outcome, dict) else []
        outcomes.add(dict if isinstance(outcome, dict) else outcome)
        asked = {"config": config, "ref": _TranscriptRef(write.transcript_id, write.head)}
        assert attempt(saver.get_transcript, **asked) == attempt(model.get_transcript, **asked)
    assert outcomes == {dict, ValueError, TranscriptConflictError}


def test_an_agent_loses_and_repeats_no_message_while_the_leader_is_killed_five_times(cluster):
    store = Store(cluster.urls)
    graph, said = chat(add_messages, Checkpointer(cluster.urls), store), [f"turn {number}" for number in range(200)]

    def kill_and_restart(leader, delay):
        # The delays differ, so that the kills interrupt different requests of a turn.
        time.sleep(delay)
        leader.kill()
        leader.start()

    with ThreadPoolExecutor(1) as pool:
        faults = []
        for number, text in enumerate(said):
            if number % 40 == 20:
                for fault in faults:
                    fault.result()
                faults.append(pool.submit(kill_and_restart, cluster.leader(), 0.005 * len(faults)))
            graph.invoke({"messages": [text]}, configure("t"))
    assert [fault.result() for fault in faults] == [None] * 5
    assert texts(graph, configure("t")) == turns(*said)
    assert [item.key for item in store.search(("said",), limit=500)] == said[::-1]


def test_a_single_id_is_not_a_sequence_of_characters(saver):
    for thread in ("1", "12", "34"):
        saver.put(configure(thread), empty_checkpoint(), {"run_id": thread[::-1]}, {})
    saver.prune("12", strategy="delete")
    saver.delete_for_runs("43")
    assert [found.config["configurable"]["thread_id"] for found in saver.list(None)] == ["1"]
