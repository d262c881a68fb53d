"""The erasure of a namespace."""

import asyncio
import json
import unicodedata
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from nodes import Node, free_ports, mneme

import mnemedb
from mnemedb import Client

SECRET = "zanzibarquokka"


@pytest.fixture
def db(tmp_path: Path) -> Iterator[Client]:
    node = Node(tmp_path / "node", *free_ports(1))
    with mnemedb.connect(node.url) as client:
        yield client
    node.kill()


def files_with(text: str, directory: Path) -> list[Path]:
    return [path for path in directory.rglob("*") if path.is_file() and text.encode() in path.read_bytes()]


def fill(db: Client, namespace: str) -> None:
    """Stores five memories in all states, and a record under each spelling of the namespace."""
    first = db.remember(f"{SECRET} drinks tea", namespace=namespace)
    db.correct(first.id, f"{SECRET} drinks coffee")
    db.forget(db.remember(f"{SECRET} has a cat", namespace=f"{namespace}/pets").id)
    db.delete(db.remember(f"{SECRET} has a dog", namespace=f"{namespace}/pets").id)
    db.remember(f"{SECRET} moved", namespace=namespace, created_at="2020-01-02")
    db.records.put([*namespace.split("/"), "chat"], "a", SECRET)
    db.records.put(namespace, "b", SECRET)
    db.records.put(unicodedata.normalize("NFD", namespace).split("/"), "c", SECRET)


@pytest.mark.parametrize("person", ["ann@example.com", "auth0|42", "zoë"])
def test_no_file_has_the_text_and_neighbours_stay(db: Client, tmp_path: Path, person: str) -> None:
    namespace = f"users/{person}"
    fill(db, namespace)
    for other in ("users", f"{namespace}2", "users/bob"):
        db.remember("a neighbour", namespace=other)
        db.records.put(other.split("/"), "k", "a neighbour")
    assert files_with(SECRET, tmp_path)

    erasure = asyncio.run(db.aio.erase_namespace(namespace, wait_secs=60))

    assert (len(erasure.ids), erasure.records, erasure.complete, erasure.warning) == (5, 3, True, None)
    assert files_with(SECRET, tmp_path) == []
    assert [memory.content for memory in db.list()] == ["a neighbour"] * 3
    assert [record.value for record in db.records.find(prefix=[])] == ["a neighbour"] * 3


def test_what_was_left_is_named(db: Client, caplog: pytest.LogCaptureFixture) -> None:
    namespace = "users/ann@example.com"
    moved = db.remember("moved", namespace=namespace).id
    db.update(moved, namespace="team")
    source = db.remember("source", namespace=namespace).id
    mneme("promote", source, "--to-namespace", "users", "--endpoints", db.endpoints[0])
    db.update(db.list(namespace="users")[0].id, content="changed")
    db.remember("escaped", namespace="users/ann%40example.com")
    db.records.put(["langgraph", "store", "users", "ann@example.com"], "k", 1)

    erasure = db.erase_namespace(namespace)

    assert (erasure.ids, erasure.moved) == ([source], [moved])
    assert erasure.derived == [db.list(namespace="users")[0].id]
    assert erasure.similar_namespaces == ["users/ann%40example.com"]
    assert erasure.to_dict()["similar_spaces"] == [["langgraph", "store", "users", "ann@example.com"]]
    assert erasure.warning == "\n".join(caplog.messages)
    assert caplog.text.count("not erased") == 4
    assert "erase_namespace('users/ann%40example.com')" in caplog.text


def test_nothing_to_erase_is_a_warning_and_a_pattern_an_error(db: Client, caplog: pytest.LogCaptureFixture) -> None:
    db.remember("tea", namespace="users/ann")
    assert db.erase_namespace("ann").ids == []
    assert "nothing to erase" in caplog.text
    with pytest.raises(mnemedb.InvalidRequest, match="pattern"):
        db.erase_namespace("users/**")
    assert db.count() == 1


def test_all_shards_of_a_fleet_are_erased(tmp_path: Path) -> None:
    with ExitStack() as stack:
        root, other = (Node(tmp_path / str(port), port) for port in free_ports(2))
        stack.callback(root.kill)
        stack.callback(other.kill)
        mneme("fleet", "add", "s2", other.url, "--endpoints", root.url)
        mneme("fleet", "place", "users/zoë/pets", "--shard", "s2", "--endpoints", root.url)
        db = stack.enter_context(mnemedb.connect(other.url))
        fill(db, "users/zoë")
        db.records.put(["users", "zoë", "pets"], "k", SECRET)
        db.remember("a neighbour", namespace="users/bob")
        assert files_with(SECRET, other.directory)

        erasure = db.erase_namespace("users/zoë", wait_secs=60)

        assert (len(erasure.ids), erasure.records, erasure.complete) == (5, 4, True)
        assert files_with(SECRET, tmp_path) == []
        assert db.count() == 1


def test_leftovers_are_those_of_the_command_line(db: Client) -> None:
    for case in json.loads((Path(__file__).parents[3] / "Tests/Integration/CommandLine/erasures.json").read_text()):
        for namespace in case["namespaces"]:
            db.remember("text", namespace=namespace)
        for space in case["spaces"]:
            db.records.put(space, "k", 1)
        erasure = db.erase_namespace(case["erase"])
        assert erasure.records == len(case["erased_spaces"])
        assert erasure.similar_namespaces == case["similar_namespaces"]
        assert erasure.similar_spaces == sorted(map(tuple, case["similar_spaces"]))
