"""Measures `remember` and recall on one and three nodes, with and without the models, and prints Markdown.

The texts are LoCoMo's turns, in one namespace, and the notes of the development month in another. With the models,
PostgreSQL with pgvector does the work of `remember` too: its client has Mneme's embedder compute a vector, and one
statement stores the text and returns the nearest three.
"""

import argparse
import asyncio
import hashlib
import itertools
import os
import re
import signal
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import corpus
import mixed
import numpy  # type: ignore[import-not-found, unused-ignore]
import rows
import uvloop  # type: ignore[import-not-found, unused-ignore]

sys.path.insert(0, str(mixed.BENCH / "locomo"))
import locomo  # noqa: E402
from processes import MNEME, Cluster, Node, Sandbox, request  # noqa: E402
from ratios import paired_ratio  # noqa: E402

MODELS = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
NAMESPACE = "chat"
# As many as a node has threads for the texts of requests.
EMBEDDERS = 2
# The agent's tool, and the namespace in which it searches.
TOOLS = {"`recall` tool, conversations": NAMESPACE, "`recall` tool, notes": "notes"}
OPERATIONS = ["store", "remember", "remember, `related=false`", "recall", *TOOLS]
REMEMBER = """
WITH stored AS (
    INSERT INTO memories (namespace, title, content, embedding, expires_at) VALUES ($1, $2, $3, $4, NULL)
    ON CONFLICT (namespace, title) DO UPDATE SET updated_at = now()
)
SELECT id, title, content, tags, metadata, created_at FROM memories WHERE namespace = $1
ORDER BY embedding <#> $4 LIMIT 3
"""

# Sends one request with a text.
Call = Callable[[str], Awaitable[object]]


def title_of(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]


class Mneme:
    def __init__(self, name: str, sandbox: Sandbox, servers: int, has_models: bool) -> None:
        self.name = name
        self.has_models = has_models
        models = MODELS if has_models else ""
        if servers == 1:
            self.nodes = [Node(sandbox, "--log-level=warning", models=models)]
        else:
            cluster = Cluster(sandbox, [["--log-level=warning"]] * servers, models)
            cluster.run("remember", "--namespace=other", "The nodes are ready.", attempts=30)
            self.nodes = cluster.nodes
        # A baseline without the option does the whole work, as it did for callers that need no related memories.
        self.has_option = "related" in self.request_fields()

    def request_fields(self) -> Any:
        route = self.nodes[0].call("GET", "/api/v2/openapi.json")["paths"]["/api/v2/remember"]["post"]
        return route["requestBody"]["content"]["application/json"]["schema"]["properties"]

    def request(self, operation: str, text: str) -> tuple[str, dict[str, object]]:
        if operation == "store":
            return "/api/v1/memories", {"title": title_of(text), "content": text}
        if operation == "recall":
            return "/api/v1/recall", {"context": text, "rerank": False}
        option = {"related": False} if operation != "remember" and self.has_option else {}
        return "/api/v2/remember", {"content": text, **option}

    async def connect(self, number: int, operation: str, stack: AsyncExitStack) -> Call:
        node = mixed.Connection(await asyncio.open_connection("127.0.0.1", self.nodes[number % len(self.nodes)].port))
        stack.callback(node.writer.close)

        async def call_tool(text: str) -> None:
            parameters = {"name": "recall", "arguments": {"query": text, "rerank": False}}
            message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": parameters}
            answer = await node.post(f"/mcp?profile=agent&namespace={TOOLS[operation]}", message)
            if answer["result"].get("isError"):
                sys.exit(f"remember: the tool of {self.name} failed: {answer}")

        async def call(text: str) -> None:
            path, body = self.request(operation, text)
            answer = await node.post(path, body | {"namespace": NAMESPACE})
            if operation == "recall" and (answer["mode"] == "hybrid") != self.has_models:
                sys.exit(f"remember: a recall of {self.name} had the mode {answer['mode']}")

        return call_tool if operation in TOOLS else call

    def embedded_count(self) -> float | None:
        """Returns the number of texts that the nodes have embedded, or None for a release that does not count them."""
        pages = "".join(str(request(node.port, "GET", "/metrics")[1]) for node in self.nodes)
        counts = re.findall(r"mneme_embedding_texts_total\{[^}]*\} (\d+)", pages)
        return sum(map(float, counts)) if counts else None

    async def settle(self) -> None:
        """Waits until every memory has its vector on every node."""
        for node in self.nodes if self.has_models else []:
            while (vectors := node.call("GET", "/cluster/v1/status")["vectors"])["memories"] != vectors["count"]:
                await asyncio.sleep(0.05)

    def cpu_seconds(self) -> float:
        return sum(node.cpu_seconds() for node in self.nodes)


class Postgres:
    name = "PostgreSQL"

    def __init__(self, servers: mixed.Postgres, embedders: list[asyncio.subprocess.Process]) -> None:
        self.servers = servers
        self.processes = servers.processes + [embedder.pid for embedder in embedders]
        self.idle: asyncio.Queue[asyncio.subprocess.Process] = asyncio.Queue()
        for embedder in embedders:
            self.idle.put_nowait(embedder)

    async def embed(self, text: str) -> bytes:
        """Returns the vector in the binary format of `halfvec`."""
        embedder = await self.idle.get()
        assert embedder.stdin and embedder.stdout
        embedder.stdin.write(text.encode() + b"\n")
        vector = numpy.frombuffer(await embedder.stdout.readexactly(4 * corpus.DIMENSIONS), "<f4")
        self.idle.put_nowait(embedder)
        return struct.pack(">hh", corpus.DIMENSIONS, 0) + bytes(vector.astype(">f2").tobytes())

    async def connect(self, number: int, operation: str, stack: AsyncExitStack) -> Call:
        """Every write is a `remember`, so that the table grows as Mneme's stores do."""
        database = await self.servers.open()
        stack.push_async_callback(database.close)
        await database.set_type_codec("halfvec", encoder=bytes, decoder=bytes, format="binary")

        async def call(text: str) -> None:
            await database.fetch(REMEMBER, NAMESPACE, title_of(text), text, await self.embed(text))

        return call

    async def settle(self) -> None:
        """Returns at once, because a write includes its vector."""

    def cpu_seconds(self) -> float:
        return mixed.processor_seconds(self.processes)

    def embedded_count(self) -> float | None:
        return None


System = Mneme | Postgres


@dataclass
class Round:
    rate: float
    milliseconds: float
    cpu_milliseconds: float
    embeddings: float | None


async def measure(system: System, operation: str, texts: list[str], clients: int, first_client: int = 0) -> Round:
    """The rate and the CPU time include the vectors that are computed after the responses.

    `first_client` chooses the first node, so that a single client also writes through followers.
    """
    times: list[float] = []
    waiting = iter(texts)

    async def work(call: Call) -> None:
        for text in waiting:
            sent = time.perf_counter()
            await call(text)
            times.append(time.perf_counter() - sent)

    async with AsyncExitStack() as stack:
        calls = [await system.connect(first_client + number, operation, stack) for number in range(clients)]
        embedded = system.embedded_count()
        used = system.cpu_seconds()
        began = time.perf_counter()
        await asyncio.gather(*map(work, calls))
        await system.settle()
        rate = len(texts) / (time.perf_counter() - began)
        # A node commits its open transaction within this time.
        await asyncio.sleep(0.2)
        cpu_milliseconds = 1000 * (system.cpu_seconds() - used) / len(texts)
        embeddings = None if embedded is None else ((system.embedded_count() or 0) - embedded) / len(texts)
        return Round(rate, 1000 * statistics.median(times), cpu_milliseconds, embeddings)


def print_rows(setup: str, results: dict[str, list[Round]]) -> None:
    own = results["Mneme"]
    for name, rounds in results.items():
        cells = [setup, name, f"{statistics.median(result.rate for result in rounds):.0f}"]
        for figure in "milliseconds", "cpu_milliseconds":
            theirs = [getattr(result, figure) for result in rounds]
            ratio = "" if rounds is own else paired_ratio([getattr(result, figure) for result in own], theirs)
            cells += [f"{statistics.median(theirs):.1f}", ratio]
        counts = [result.embeddings for result in rounds if result.embeddings is not None]
        cells.append(f"{statistics.fmean(counts):.2f}" if counts else "")
        print(f"| {' | '.join(cells)} |", flush=True)


def distinct(texts: list[str]) -> Iterator[str]:
    """Yields the texts, and then numbered copies. A repeated text would be found in a node's cache of vectors."""
    lines = list(dict.fromkeys(" ".join(text.split()) for text in texts))
    return itertools.chain(lines, (f"{line} ({number})" for number in itertools.count(2) for line in lines))


def month_notes() -> tuple[list[str], list[str]]:
    """Returns what the agents of the development month remember, and what they are asked."""
    text = "".join((mixed.BENCH / "month" / name).read_text() for name in ("development.txt", "development-notes.txt"))
    return re.findall(r"(?m)^\d+ \w+[^:\n]*: (.*)", text), re.findall(r"(?m)^ +(?:ask|prompt)[^:]*: (.*)", text)


async def start_postgres(work: Path, servers: int, embedder: str, stack: AsyncExitStack) -> Postgres:
    stack.callback(mixed.script, "postgres/cluster", "stop", str(work / "postgres"))
    mixed.script("postgres/cluster", "start" if servers > 1 else "start-single", str(work / "postgres"))
    database = mixed.Postgres(work / "postgres", rows.ROWS["namespace"], embedder_port=0)
    await database.execute(database.row.schema)
    embedders = []
    for _ in range(EMBEDDERS):
        process = await asyncio.create_subprocess_exec(
            embedder, "embed-lines", f"{MODELS}/mneme/model", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        stack.push_async_callback(process.wait)
        stack.callback(process.terminate)
        embedders.append(process)
    return Postgres(database, embedders)


async def compare(memories: int, servers: int, has_models: bool, options: argparse.Namespace) -> None:
    conversations, asked = locomo.read()
    turns = distinct([turn.content for turns in conversations.values() for turn in turns])
    questions = distinct([question.text for question in asked])
    notes, note_questions = month_notes()
    sources = {"recall": questions, **dict(zip(TOOLS, (questions, distinct(note_questions))))}
    async with AsyncExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=options.directory)))
        systems: list[System] = []
        if has_models and options.embedder:
            systems.append(await start_postgres(work, servers, options.embedder, stack))
        for name, executable in ("Baseline", options.baseline), ("Mneme", MNEME):
            if executable:
                systems.append(Mneme(name, stack.enter_context(Sandbox(work, executable)), servers, has_models))
        first = list(itertools.islice(turns, memories))
        for system in systems:
            await measure(system, "remember, `related=false`", first, clients=4)
            if isinstance(system, Mneme):
                for note in notes:
                    system.nodes[0].call("POST", "/api/v2/remember", {"content": note, "namespace": "notes"})
        results: dict[tuple[str, int], dict[str, list[Round]]] = {}
        for number, clients, operation in itertools.product(range(options.rounds), options.clients, OPERATIONS):
            texts = list(itertools.islice(sources.get(operation, turns), options.requests))
            for system in systems[:: -1 if number % 2 else 1]:
                if isinstance(system, Postgres) and operation in sources:
                    continue
                result = await measure(system, operation, texts, clients, first_client=number)
                if isinstance(system, Mneme) or operation == "remember":
                    results.setdefault((operation, clients), {}).setdefault(system.name, []).append(result)
        for operation, clients in itertools.product(OPERATIONS, options.clients):
            models = "with" if has_models else "without"
            print_rows(f"{memories} | {models} | {servers} | {operation} | {clients}", results[operation, clients])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("directory", help="where a directory for the data is made and removed")
    parser.add_argument("--memories", type=int, nargs="+", default=[1000, 10_000], help="remembered before the rounds")
    parser.add_argument("--requests", type=int, default=100, help="of one kind in one round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--servers", type=int, nargs="+", choices=[1, 3], default=[1, 3])
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 16])
    parser.add_argument("--baseline", help="another executable of mneme, which takes turns with the others")
    parser.add_argument("--embedder", help="the executable ann-bench; without it, PostgreSQL is left out")
    options = parser.parse_args()
    if min(*options.memories, options.requests, options.rounds, *options.clients) <= 0:
        parser.error("the numbers must be above 0")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    subprocess.run([MNEME, "model", "fetch"], stdout=sys.stderr, check=True)
    print("## Remember and recall\n")
    print(f"{options.rounds} round(s) of {options.requests} requests of each kind.")
    print("Recalls are not reranked. A ratio is Mneme's figure divided by that of the row.\n")
    print("| memories | models | servers | request | clients | system | requests/s | p50 ms | ratio | CPU ms | ratio "
          "| embeddings |")
    print("|---:|---|---:|---|---:|---|" + "---:|" * 6)
    for memories, has_models, servers in itertools.product(options.memories, (False, True), options.servers):
        uvloop.run(compare(memories, servers, has_models, options))


if __name__ == "__main__":
    main()
