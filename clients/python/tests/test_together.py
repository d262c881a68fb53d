"""Watches and leases."""

import asyncio

import httpx
import pytest
from nodes import Node, wait_until

import mnemedb
from mnemedb import Client


def test_a_watch_continues_from_a_read_and_from_its_position(client: Client, name: str) -> None:
    start = client.list(namespace=name).position
    ids = [client.remember(text, namespace=name).id for text in ("one", "two")]
    with client.watch(name, after=start) as watch:
        assert next(watch).id == ids[0]
    assert list(watch) == []
    with client.watch(name, after=watch.position) as watch:
        change = next(watch)
    assert (change.kind, change.id, change.namespace) == ("stored", ids[1], name)
    with pytest.raises(mnemedb.PositionGone):
        client.watch(after="0" * 32)


def test_an_async_watch_survives_a_timeout(client: Client, name: str) -> None:
    async def follow() -> mnemedb.Change:
        async with client.aio.watch(f"{name}/**") as watch:
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(anext(watch), 0.05)
            await client.aio.records.put([name, "a b"], "k", 1)
            return await anext(watch)

    change = asyncio.run(follow())
    assert (change.kind, change.space, change.key) == ("recordPut", (name, "a b"), "k")


def test_a_lease_is_renewed_while_the_loop_is_blocked(client: Client, name: str) -> None:
    async def hold() -> None:
        async with client.aio.lease(f"{name}/é", ttl_secs=3) as lease:
            first = lease._valid_until
            with pytest.raises(mnemedb.LeaseTaken) as taken, client.lease(lease.name):
                pass
            assert (taken.value.holder, lease.token) in [(row.holder, row.token) for row in client.leases()]
            wait_until(lambda: lease._valid_until > first)
            await client.aio.remember("guarded", namespace=name)
        assert not lease.held
        with client.lease(lease.name) as second:
            assert second.token > lease.token

    asyncio.run(hold())


def test_waiters_take_turns(client: Client, name: str) -> None:
    async def add_one() -> None:
        async with client.aio.lease(name, wait_secs=60):
            count = len(await client.aio.records.find(name))
            await client.aio.records.put(name, f"{count}", count)

    async def race() -> None:
        await asyncio.gather(add_one(), add_one(), add_one())

    asyncio.run(race())
    assert len(client.records.find(name)) == 3


def test_a_lost_lease_stops_writes(client: Client, node: Node, name: str) -> None:
    with pytest.raises(mnemedb.LeaseLost), client.lease(name) as lease:
        httpx.post(f"{node.url}/api/v2/leases/{name}/release", json={"token": lease.token}).raise_for_status()
        for writer in (client, mnemedb.connect(node.url)):
            with pytest.raises(mnemedb.LeaseLost):
                writer.remember("late", namespace=name)
        assert client.recall("late", namespace=name) == []
    with pytest.raises(mnemedb.LeaseLost):
        client.with_options(if_lease=lease).remember("late", namespace=name)
    assert client.remember("late", namespace=name).created


def test_a_lost_outer_lease_stops_writes(client: Client, node: Node, name: str) -> None:
    with pytest.raises(mnemedb.LeaseLost), client.lease(name) as outer, client.lease(f"{name}/inner"):
        httpx.post(f"{node.url}/api/v2/leases/{name}/release", json={"token": outer.token})
        client.records.put(name, "k", 1)
    assert client.records.get(name, "k") is None


def test_a_block_adds_its_lease_to_that_of_the_options(client: Client, name: str) -> None:
    with client.lease(f"{name}/é,a") as first, client.lease(name):
        client.with_options(if_lease=first).records.put(name, "k", 1)
    with client.lease(name), pytest.raises(mnemedb.LeaseLost):
        client.with_options(if_lease=first).records.put(name, "k", 2)
