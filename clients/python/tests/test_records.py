"""Records."""

import pytest

import mnemedb
from mnemedb import Append, Check, Client, Delete, DeletePrefix, Find, Get, Pop, Put, Space, _records


def test_values_and_names_come_back_as_sent(client: Client, name: str) -> None:
    values = [None, False, 0, 1.0, 2**70, "", "\ud800 \\\udc00 é\0", {"b": [], "a": {}}, b"", bytes(range(256))]
    keys = ["", "\0", " ", "..", "a", "a ", "a/b", "e\u0301", "\xe9", "😀"]
    client.records.write(Put([name, "x/y"], key, value) for key, value in zip(keys, values, strict=True))
    found = client.records.find(prefix=name)
    assert [(record.key, repr(record.value)) for record in found] == list(zip(keys, map(repr, values), strict=True))
    assert {record.space for record in found} == {(name, "x/y")}
    assert client.records.get(name, "a") is None
    with pytest.raises(ValueError, match="JSON"):
        client.records.put(name, "a", float("nan"))


def test_a_write_is_all_or_nothing(client: Client, name: str) -> None:
    records = client.records
    version = records.put(name, "a", 1, if_absent=True, ttl_secs=600.5)
    with pytest.raises(mnemedb.Conflict) as conflict:
        records.write([Put(name, "b", 2), Check(name, "a", if_version=version + 1)])
    assert (conflict.value.step, conflict.value.current_version, records.get(name, "b")) == (1, version, None)
    record = records.get(name, "a", renew=True)
    assert record and record.ttl_secs == 600.5 and record.expires_at and record.expires_at > record.created_at
    log = [name, "log"]
    steps: list[mnemedb.Step] = [Put(name, "a", 3, if_absent=True, or_skip=True), Delete(name, "a", if_version=version)]
    skipped, deleted, _, last, popped, cleared = records.write(
        [*steps, Append(log, "first"), Append(log, "last"), Pop(log), DeletePrefix(prefix=name)]
    )
    assert (skipped.skipped, deleted.skipped, deleted.deleted, cleared.deleted) == (True, False, 1, 1)
    assert popped.record and (popped.record.key, popped.record.value) == (last.key, "last")
    assert (records.pop(log), records.delete(name, "a"), records.write([]), records.read([])) == (None, False, [], [])


def test_reads_follow_cursors(client: Client, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_records, "_BATCH_MAX", 2)
    client.records.write(Put([name, f"{n}"], "k", {"n": n}, text="tea" if n % 2 else "coffee") for n in range(7))
    pages = client.records.read(
        [
            Find(prefix=name),
            Find(prefix=name, offset=1, limit=5, descending=True),
            Get([name, "3"], "k"),
            Find(prefix=name, filter={"n": {"$gt": 3}}, order="version"),
            Find(prefix=name, limit=0),
        ]
    )
    numbers = [[record.value["n"] for record in page] for page in pages]
    assert numbers == [[0, 1, 2, 3, 4, 5, 6], [5, 4, 3, 2, 1], [3], [4, 5, 6], []]
    [last] = client.records.find(prefix=name, descending=True, cursor=pages[1].cursor, values=False)
    assert (last.space, last.value, last.size) == ((name, "0"), None, len('{"n":0}'))
    assert sorted(hit.value["n"] for hit in client.records.find(prefix=name, query="tea") if hit.score) == [1, 3, 5]
    spaces = client.records.spaces(prefix=[name, None], offset=1, limit=5)
    assert [space.labels[1] for space in spaces] == list("12345")
    assert client.records.spaces(prefix=name, depth=1, counts=True) == [Space((name,), 7)]


def test_vectors_are_found_by_cosine_and_returned_on_request(client, name):
    client.records.put(name, "one", 1, vector=(3, 4))
    key = client.records.append(name, 2, vectors=[[0.1, 0], [0, 1]])
    hits = client.records.find(name, vector=[2, 0])
    assert [(hit.key, hit.score, hit.vectors) for hit in hits] == [(key, 1, None), ("one", 0.6, None)]
    assert client.records.get(name, key, with_vectors=True).vectors == [[0.1, 0], [0, 1]]
    for vector, message in [([1, float("nan")], "nan at index 1"), ([1e39, 1], "32-bit"), ([[1, 2]], "flat list")]:
        with pytest.raises(ValueError, match=message):
            client.records.put(name, "bad", 1, vector=vector)


def test_a_queue_gives_its_oldest_item(client: Client, name: str) -> None:
    client.records.write(Append(name, number) for number in range(3))
    assert [client.records.pop(name, oldest=True, idempotency_key=name).value for _ in range(2)] == [0, 0]
    assert [client.records.pop(name, oldest=True).value for _ in range(2)] == [1, 2]
    assert client.records.pop(name, oldest=True) is None


def test_an_empty_key_prefix_deletes_only_if_it_is_allowed(client: Client, name: str) -> None:
    client.records.put(name, "k", 1)
    for prefix in ("", None):
        with pytest.raises(mnemedb.InvalidRequest, match="key_prefix"):
            client.records.write([DeletePrefix(name, key_prefix=prefix)])
    assert client.records.write([DeletePrefix(name, key_prefix="", allow_empty=True)])[0].deleted == 1
