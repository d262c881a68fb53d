"""The session for OpenAI agents, compared with SQLiteSession, and the two examples that use frameworks."""

import asyncio
import json
import random
import subprocess
import sys
from pathlib import Path

from agents import Agent, OpenAIResponsesCompactionSession, Runner, SQLiteSession, function_tool
from agents.testing import ScriptedModel, assistant_message, function_call

from mnemedb.openai_agents import Session

EXAMPLES = Path(__file__).parent.parent / "examples"
ITEMS = [{"role": "user", "content": "\0\r\x1b\ud800"}, {"z": 2**70, "a": 1.0}, {"output": float("nan")}, {}]


def test_random_calls_give_the_results_of_the_sqlite_session(client, name):
    async def compare():
        chance, settings = random.Random(1), {"limit": 3}
        pairs = [
            (Session(it, client, session_settings=settings, root=name), SQLiteSession(it, session_settings=settings))
            for it in ("", "~", "a", "a ", "a/b")
        ]
        for _ in range(300):
            method, *arguments = chance.choices(
                [
                    ("add_items", chance.choices(ITEMS, k=chance.randint(0, 4))),
                    ("get_items", chance.choice([None, 0, 1, 1_000])),
                    ("pop_item",),
                    ("clear_session",),
                ],
                [8, 8, 4, 1],
            )[0]
            ours, theirs = [json.dumps(await getattr(it, method)(*arguments)) for it in chance.choice(pairs)]
            assert ours == theirs
        for _, sqlite in pairs:
            sqlite.close()

    asyncio.run(compare())


def test_a_limit_of_the_settings_leaves_no_result_without_its_call(client, name):
    @function_tool
    def weather() -> str:
        return "sunny"

    async def second_input(session):
        answers = [function_call("weather", {}, call_id="c1"), assistant_message("Sunny."), assistant_message("Bye.")]
        model = ScriptedModel([[answer] for answer in answers])
        wrapper = OpenAIResponsesCompactionSession("s", session, should_trigger_compaction=lambda _: False)
        for text in ("Weather?", "Thanks"):
            await Runner.run(Agent(name="a", model=model, tools=[weather]), text, session=wrapper)
        return [item.get("type") for item in model.calls[-1].input]

    async def run():
        for limit, expected in ((2, []), (3, ["function_call", "function_call_output"])):
            session = Session(str(limit), client, session_settings={"limit": limit}, root=name)
            assert await second_input(session) == [*expected, "message", None]
            assert (await session.get_items(4))[0]["type"] == "function_call_output"

    asyncio.run(run())


def test_concurrent_and_cancelled_calls_append_whole_batches(client, name):
    async def run():
        session = Session("s", client, root=name)
        calls = [asyncio.ensure_future(session.add_items([{"call": call}] * 3)) for call in range(10)]
        await asyncio.sleep(0)
        calls[0].cancel()
        await asyncio.wait(calls)
        found = [item["call"] for item in await session.get_items()]
        assert found == [call for call in found[::3] for _ in range(3)] and sorted(found[::3]) == list(range(10))

    asyncio.run(run())


def test_the_examples_continue_in_a_second_process(directory):
    def output(example, *arguments):
        return subprocess.check_output(
            [sys.executable, EXAMPLES / example, *arguments], cwd=directory.parent, text=True
        )

    directory.parent.mkdir()
    assert output("langgraph_chat.py") == "Noted. (2 messages)\n"
    assert output("langgraph_chat.py", "Any pizza?") == "You said: I like pizza (4 messages)\n"
    assert [output("openai_session.py") for _ in range(2)] == ["Hello, Ann. (2 items)\n", "Hello, Ann. (4 items)\n"]


def test_close_ends_the_connections_of_the_running_loop(node, name):
    async def run():
        session = Session("s", node.url, root=name)
        await session.get_items()
        pool = await session._client.aio._session.io.pool()
        assert any(pool._idle.values())
        session.close()
        await asyncio.sleep(0)
        assert not any(pool._idle.values())
        return session

    asyncio.run(run()).close()
