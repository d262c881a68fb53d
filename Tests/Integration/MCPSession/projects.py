"""Follows a new user with two repositories through install, remember, correct, restart and recall.

usage: projects.py MNEME   It needs the packages `mcp` and `tokenizers`, and downloads the models that are not cached.
"""
import asyncio
import contextlib
import importlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator
from typing import Any

# The type checker runs without these packages.
mcp: Any = importlib.import_module("mcp")
tokenizers: Any = importlib.import_module("tokenizers")

MNEME = os.path.abspath(sys.argv[1])
TOKENIZER = tokenizers.Tokenizer.from_pretrained("openai-community/gpt2").compile()
NOTHING = "Nothing relevant found."
FACTS = [
    "The checkout service retries a failed payment three times before it gives up.",
    "The checkout page must load in under two seconds on a slow phone.",
    "Ada reviews every change to the checkout code before it is merged.",
    "Checkout sessions are kept in Redis and expire after thirty minutes.",
    "We decided against a guest checkout because of the fraud in March.",
    "The checkout tests need a local Postgres 16 on port 5433.",
    "Prices in the checkout are whole cents and never floating-point numbers.",
    "The feature flag for the new checkout is called one_page_flow.",
    "Checkout errors go to the payments channel, not to the pager.",
    "The tax for a checkout in Norway is computed by an outside service.",
]


class User:
    """A user with an empty home directory, who shares only the model cache with this machine."""

    def __init__(self, home: pathlib.Path) -> None:
        self.home = home
        cache = os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache"))
        network = {name: value for name, value in os.environ.items() if name.startswith(("HF_", "SSL_"))}
        self.environment = {"HOME": str(home), "PATH": os.environ["PATH"], "XDG_CACHE_HOME": cache, **network}

    def run(self, *command: str, within: str = "") -> str:
        return subprocess.check_output(
            command, env=self.environment, cwd=self.home / within, stdin=subprocess.DEVNULL, text=True)

    @contextlib.asynccontextmanager
    async def agent(self, directory: str, **variables: str) -> AsyncIterator[Any]:
        """Starts the installed entry, as its client would."""
        entry = json.loads((self.home / ".claude.json").read_text())["mcpServers"]["mneme"]
        server = mcp.StdioServerParameters(
            command=entry["command"], args=entry["args"], cwd=self.home / directory,
            env={**self.environment, **entry.get("env", {}), **variables})
        async with mcp.Client(mcp.stdio_client(server)) as client:
            yield client


async def call(agent: Any, tool: str, **arguments: str) -> str:
    result = await agent.call_tool(tool, arguments)
    assert not result.is_error, result
    return str(result.content[0].text)


def texts(answer: str) -> list[str]:
    """Returns the lines of a result without their ids and dates."""
    return [line.split(" ", 2)[2] for line in answer.splitlines()]


def check_size(name: str, text: str, tokens_max: int) -> None:
    count = len(TOKENIZER.encode(text).ids)
    print(f"{name}: {count} tokens")
    assert count <= tokens_max, text


async def write(user: User) -> None:
    async with user.agent("shop") as shop, user.agent("engine") as engine:
        tools = (await shop.list_tools()).model_dump_json(by_alias=True, exclude_none=True)
        check_size("tools/list", tools, 1_000)
        old = (await call(shop, "remember", text="We deploy on Tuesdays")).split()[2]
        await call(engine, "remember", text="We deploy on Mondays")
        await call(engine, "remember", text="I am allergic to peanuts", namespace="global")
        await call(shop, "correct", id=old, text="Since June, everything ships on Thursdays")


async def read(user: User) -> None:
    question = "which weekday is the release"
    async with user.agent("shop/src") as shop, user.agent("", CLAUDE_PROJECT_DIR=f"{user.home}/engine") as engine:
        answer = await call(shop, "recall", query=question)
        assert texts(answer) == ["Since June, everything ships on Thursdays"], answer
        answer = await call(shop, "recall", query="what food must I avoid")
        assert texts(answer) == ["(global) I am allergic to peanuts"], answer
        assert await call(shop, "recall", query="write a poem about autumn", min_score="0.33") == NOTHING

        answer = await call(engine, "recall", query=question)
        assert texts(answer) == ["We deploy on Mondays"], answer
        undo = (await call(engine, "forget", id=answer.split()[0])).partition("mneme ")[2]
        assert await call(engine, "recall", query=question, min_score="0.33") == NOTHING
        endpoint = f"--endpoints=unix:{user.home}/.local/share/mneme/node.sock"
        user.run(MNEME, *undo.split(), endpoint)
        assert texts(await call(engine, "recall", query=question)) == ["We deploy on Mondays"]

        for fact in FACTS:
            user.run(MNEME, "remember", fact, endpoint, within="shop/src")
        answer = await call(shop, "recall", query="checkout")
        assert len(texts(answer)) == len(FACTS) and all(fact in answer for fact in FACTS), answer
        check_size("ten hits", answer, 400)


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="mneme-projects-") as home:
        user = User(pathlib.Path(home))
        for repository in ["shop", "engine"]:
            user.run("git", "init", "--quiet", repository)
        (user.home / "shop/src").mkdir()
        try:
            user.run(MNEME, "mcp", "install", "--client", "claude", "--fetch-model")
            asyncio.run(write(user))
            user.run(MNEME, "personal", "stop")
            asyncio.run(read(user))
        finally:
            user.run(MNEME, "personal", "stop")
    print("two projects: passed")


main()
