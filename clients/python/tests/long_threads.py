"""Threads at full size, and those of a released client. They write gigabytes, so only `make check-all` runs this."""

import asyncio
import base64
import json
import os
import random
import runpy
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from langchain_core.messages import HumanMessage
from langgraph.channels import DeltaChannel
from langgraph.channels.transcript import TranscriptChannel
from langgraph.checkpoint.base import empty_checkpoint
from langgraph.graph import add_messages
from nodes import ROOT, Node, free_ports, wait_until
from test_langgraph_checkpointer import chat, concatenate, configure, texts, turns

import mnemedb
from mnemedb.langgraph import Checkpointer
from mnemedb.openai_agents import Session

# Release 0.2.0.
FIRST_CLIENT = "9b9748a9"
LAST_RELEASE = runpy.run_path(f"{ROOT}/scripts/steps.py")["PREVIOUS_RELEASE"]
CHANNELS = {
    "plain": add_messages,
    "delta": DeltaChannel(concatenate, snapshot_frequency=5),
    "transcript": TranscriptChannel(list),
}


@pytest.fixture
def tmp_path(tmp_path):
    """Deletes the nodes' files, which pytest would keep."""
    yield tmp_path
    shutil.rmtree(tmp_path)


def test_a_chat_with_thirty_photos_continues_across_a_killed_leader(cluster):
    from mnemedb._large import RESERVED  # The client of 0.2.0, which also runs this file, lacks the module.

    client, chance = mnemedb.connect(cluster.urls), random.Random(1)
    graph = chat(add_messages, Checkpointer(client, root="chats"))
    photos = [base64.b64encode(chance.randbytes(2_000_000)).decode() for _ in range(30)]

    def uploads():
        return client.records.find(prefix="chats", key_prefix=RESERVED + "upload/")

    def kill_during_an_upload(leader):
        wait_until(uploads)
        leader.kill()

    with ThreadPoolExecutor(1) as pool:
        for number, photo in enumerate(photos):
            if number == 12:
                fault = pool.submit(kill_during_an_upload, cluster.leader())
            content = [{"type": "text", "text": str(number)}, {"type": "image", "base64": photo}]
            graph.invoke({"messages": [HumanMessage(content)]}, configure("t"))
    fault.result()
    messages = graph.get_state(configure("t")).values["messages"]
    assert [message.text for message in messages] == turns(*map(str, range(30)))
    assert all(message.content[1]["base64"] == photo for message, photo in zip(messages[::2], photos, strict=True))
    assert uploads() == []


def test_a_value_just_below_the_limit_is_stored(tmp_path):
    node, data = Node(tmp_path, *free_ports(1)), os.urandom((512 << 20) - 100)
    try:
        saver = Checkpointer(node.url)
        checkpoint = empty_checkpoint() | {"channel_values": {"file": data}, "channel_versions": {"file": 1}}
        config = saver.put(configure("t"), checkpoint, {}, {"file": 1})
        assert hash(saver.get_tuple(config).checkpoint["channel_values"]["file"]) == hash(data)
    finally:
        node.kill()


def talk(url, root, said, **options):
    """Adds turns to a thread of each kind and to a session, and returns the texts of each."""
    found = []
    for thread, channel in CHANNELS.items():
        graph = chat(channel, Checkpointer(url, root=(root, "threads"), **options))
        for text in said:
            graph.invoke({"messages": [text]}, configure(thread))
        found.append(texts(graph, configure(thread)))
    session = Session("s", url, root=(root, "sessions"), **options)
    asyncio.run(session.add_items([{"content": text} for text in turns(*said)]))
    return [*found, [item["content"] for item in asyncio.run(session.get_items())]]


def talk_as_release(commit, directory, url, root, said):
    archive = subprocess.check_output(["git", "archive", f"{commit}:clients/python/src"], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    environment = os.environ | {"PYTHONPATH": directory}
    return json.loads(subprocess.check_output([sys.executable, __file__, url, root, said], env=environment))


@pytest.mark.parametrize("commit", [FIRST_CLIENT, LAST_RELEASE])
def test_the_threads_that_a_released_client_has_stored_continue(node, name, tmp_path, commit):
    talk_as_release(commit, tmp_path, node.url, name, "abc")
    said = ["d", "x" * 9_000_000, "e"]
    assert [it == turns(*"abc", *said) for it in talk(node.url, name, said, ttl_secs=600)] == [True] * 4


def test_the_client_of_the_last_release_continues_a_new_thread(node, name, tmp_path):
    talk(node.url, name, "z")
    assert talk_as_release(LAST_RELEASE, tmp_path, node.url, name, "a") == [turns(*"za")] * 4


if __name__ == "__main__":
    assert mnemedb.__file__.startswith(os.environ["PYTHONPATH"])
    print(json.dumps(talk(*sys.argv[1:])))
