"""One client in many threads, event loops and processes."""

import asyncio
import gc
import multiprocessing
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from mnemedb import AsyncClient, Client


async def echo(client: AsyncClient, name: str, number: int) -> None:
    """Fails if it gets the response to another request."""
    await client.records.put(name, f"{number}", number)
    record = await client.records.get(name, f"{number}")
    assert record and record.value == number


def test_threads(client: Client, name: str) -> None:
    def work(number: int) -> None:
        client.run(echo, name, number) if number % 4 else asyncio.run(echo(client.aio, name, number))

    with ThreadPoolExecutor(8) as threads:
        list(threads.map(work, range(64)))


@pytest.mark.filterwarnings("error")
def test_event_loops_in_turn_leave_no_sockets(client: Client, name: str) -> None:
    async def work() -> None:
        await asyncio.gather(*(echo(client.aio, name, number) for number in range(70)))
        assert len(client.records.find(name)) == 70

    asyncio.run(work())
    gc.collect()
    descriptors = len(os.listdir("/proc/self/fd"))
    asyncio.run(work())
    assert len(os.listdir("/proc/self/fd")) <= descriptors


def test_a_cancelled_call_leaves_no_response_behind(client: Client, name: str) -> None:
    async def work() -> None:
        for steps in range(30):
            task = asyncio.create_task(echo(client.aio, name, -1))
            for _ in range(steps):
                await asyncio.sleep(0)
            task.cancel()
            await asyncio.wait([task])
            await echo(client.aio, name, steps)

    asyncio.run(work())


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_fork(client: Client, name: str) -> None:
    def work(first: int) -> None:
        for number in range(first, first + 15):
            client.run(echo, name, number)
        asyncio.run(echo(client.aio, name, first))

    work(0)
    children = [multiprocessing.get_context("fork").Process(target=work, args=(n,)) for n in (100, 200, 300)]
    for child in children:
        child.start()
    work(400)
    for child in children:
        child.join()
    assert [child.exitcode for child in children] == [0, 0, 0]


def test_run_refuses_other_awaitables(client: Client) -> None:
    with pytest.raises(RuntimeError, match="may await only"):
        client.run(lambda _: asyncio.sleep(0))
