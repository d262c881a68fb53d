"""Every public method, with each argument in turn missing, empty or of a wrong type."""

import dataclasses
import inspect
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext, suppress
from datetime import date, datetime, time
from typing import Any

import pytest

import mnemedb
from mnemedb import Client, Find, Get, Put

ABSENT = object()
BAD = [ABSENT, None, "", " ", b"", [], [None], {}, 0, 3, False, 1.5, object()]
STEPS = [*mnemedb.Step.__args__, Get, Find]
METHODS = [
    (owner, name)
    for owner in (Client, mnemedb.Records)
    for name, _ in inspect.getmembers(owner, inspect.isfunction)
    if not name.startswith("_") and name != "close"
]
# The arguments that are documented to select everything.
EVERYTHING = [(name, "namespace", value) for name in ("list", "recall", "count", "watch") for value in (ABSENT, None)]
EVERYTHING += [("spaces", "prefix", value) for value in (ABSENT, None, [], [None])] + [("erase", "key", ABSENT)]


@pytest.fixture
def db() -> Iterator[Client]:
    """A store with bystanders: a memory, a record in another space, and one beside the record that calls name."""
    with mnemedb.temporary() as client:
        client.store("note", "note of a bystander", namespace="other")
        client.records.write([Put("bystander", "k", "bystander"), Put("shared", "a", "bystander")])
        yield client


def bystanders(db: Client) -> list[Any]:
    memories = [(memory.id, memory.version) for memory in db.list(namespace="other")]
    return [memories, db.records.read([Find("bystander"), Get("shared", "a")])]


def try_arguments(db: Client, function: Callable[..., Any], use: Callable[[Any], Any]) -> None:
    parameters, before = inspect.signature(function).parameters, bystanders(db)
    other_id = before[0][0][0]
    db.forget_all(namespace="mine")
    own = db.store("note", "note", namespace="mine")
    samples = {
        "id": own.id, "version": own.version, "title": "note", "content": "note", "query": "note", "items": ["note"],
        "namespace": "mine", "space": "shared" if "key" in parameters else "mine", "key": "k", "value": 1,
        "steps": [Put("mine", "k", 1)], "reads": [Get("mine", "k")], "name": "job", "function": lambda db: db.leases(),
        "user_id": "me",
    }  # fmt: skip
    samples |= {"spaces": {"prefix": "mine"}, "Check": {"if_absent": True, "or_skip": True}}.get(function.__name__, {})
    good = {name: value for name, value in samples.items() if name in parameters}

    def call(arguments: dict[str, Any]) -> Any:
        given = {name: value for name, value in arguments.items() if value is not ABSENT}
        leading = [given.pop("function")] if "function" in given else []
        return use(function(*leading, **given))

    # No request has this id.
    with suppress(mnemedb.Refused) if function.__name__ in ("approve", "reject") else nullcontext():
        call(good)
    for name in parameters:
        for bad in BAD + ([other_id[:1], other_id[:5], other_id[:1].ljust(8)] if name == "id" else []):
            if (function.__name__, name, bad) not in EVERYTHING:
                with suppress(TypeError, ValueError, mnemedb.Refused):
                    result = call(good | {name: bad})
                    assert "bystander" not in repr(result) and other_id not in repr(result), (name, bad)
                    assert function.__name__ != "count" or result <= 1, (name, bad)
        assert bystanders(db) == before, name


@pytest.mark.parametrize(("owner", "name"), METHODS)
def test_a_bad_argument_reaches_nothing_else(db: Client, owner: type, name: str) -> None:
    def use(result: Any) -> Any:
        if isinstance(result, mnemedb.Watch):
            with result:
                db.records.put(["bystander", "watched"], "k", 1)
                db.records.put("mine", "k", 1)
                return next(result)
        if isinstance(result, Client):
            return result.list(namespace="mine")
        if isinstance(result, AbstractContextManager):
            with result as lease:
                return lease
        return result

    try_arguments(db, getattr(db if owner is Client else db.records, name), use)


@pytest.mark.parametrize("step", STEPS)
def test_a_bad_field_of_a_step_reaches_nothing_else(db: Client, step: type) -> None:
    run = db.records.read if step in (Get, Find) else db.records.write
    try_arguments(db, step, lambda operation: run([operation]))


REFUSED: dict[str, Callable[[Client], object]] = {
    "empty tag": lambda db: db.forget_all(namespace="other", tag=""),
    "no filter": lambda db: db.forget_all(namespace="other", filter=None),
    "empty filter": lambda db: db.forget_all(namespace="other", filter={}),
    "empty and": lambda db: db.forget_all(filter={"$and": []}),
    "empty or": lambda db: db.forget_all(filter={"$or": [{}]}),
    "pattern": lambda db: db.forget_all(namespace="other/**"),
    "no namespace": lambda db: db.forget_all(namespace=None, tag="a"),
    "erase all spaces": lambda db: db.records.erase(prefix=[]),
    "mapping as prefix": lambda db: db.records.write([mnemedb.DeletePrefix(prefix={})]),
    "all spaces": lambda db: db.records.write([mnemedb.DeletePrefix(prefix=[])]),
    "empty iterator": lambda db: db.records.write([mnemedb.DeletePrefix(prefix=iter(()), key_prefix="k")]),
    "all spaces and keys": lambda db: db.records.write([mnemedb.DeletePrefix(prefix=[], key_prefix="")]),
    "step as read": lambda db: db.records.read([mnemedb.Pop("bystander")]),
    "text as items": lambda db: db.remember_many("text"),
    "all keys": lambda db: db.records.write([mnemedb.DeletePrefix("bystander", key_prefix="", allow_empty=False)]),
}


@pytest.mark.parametrize("case", REFUSED)
def test_an_empty_condition_is_refused(db: Client, case: str) -> None:
    with pytest.raises(mnemedb.InvalidRequest):
        REFUSED[case](db)


def test_an_empty_prefix_deletes_on_request(db: Client) -> None:
    db.records.write([Put("mine", "unwanted", 1), Put("yours", "unwanted", 1)])
    assert db.records.write([mnemedb.DeletePrefix(prefix=[], key_prefix="unwanted", allow_empty=True)])[0].deleted == 2


def test_dates_and_the_values_of_numpy_and_pandas_are_converted(client: Client, name: str) -> None:
    @dataclasses.dataclass
    class Integer:
        dtype: str = "int64"

        def tolist(self) -> int:
            return 7

    class Timestamp(datetime):
        def astimezone(self, tz):
            raise NotImplementedError

    metadata, today = {"at": datetime(2026, 1, 2, 3), "n": Integer(), "t": time(9)}, date.today()
    client.store("T", "text", namespace=name, metadata=metadata, ttl_secs=600.0)
    [memory] = client.list(namespace=name, since=today, until=date.today(), filter=metadata)
    assert (memory.metadata["at"], memory.metadata["n"]) == ("2026-01-02T03:00:00", 7)
    assert client.recall("text", namespace=name, since=Timestamp(2020, 1, 1))
