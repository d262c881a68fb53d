"""Runs what agents do against three Mneme nodes and against PostgreSQL with pgvector, and prints Markdown.

Each client works in a random namespace, and sends hybrid recalls and stores. Both systems get every vector from the
endpoint in corpus.py: Mneme calls it itself, and the client calls it for PostgreSQL.
"""

import argparse
import asyncio
import base64
import json
import os
import random
import signal
import statistics
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol

import asyncpg  # type: ignore[import-not-found, import-untyped, unused-ignore]
import corpus
import numpy  # type: ignore[import-not-found, unused-ignore]
import uvloop  # type: ignore[import-not-found, unused-ignore]

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "Tests/Integration"))
from processes import free_port  # noqa: E402

BENCH = Path(__file__).resolve().parent.parent
RECALL_SHARE = 0.8
BATCH = 500

# Without HNSW, because a namespace is small enough to scan, and that index would cost every store several ms.
SCHEMA = f"""
CREATE EXTENSION vector;
DROP INDEX memories_text;
ALTER TABLE memories ADD embedding halfvec({corpus.DIMENSIONS}),
    ADD words tsvector GENERATED ALWAYS AS (to_tsvector('english', title || ' ' || content)) STORED;
CREATE INDEX ON memories USING gin (words);
"""
STORE = """
INSERT INTO memories (namespace, title, content, embedding) VALUES ($1, $2, $3, $4)
ON CONFLICT (namespace, title) DO UPDATE
SET content = excluded.content, embedding = excluded.embedding, updated_at = now(), expires_at = excluded.expires_at
RETURNING id
"""
# Reciprocal rank fusion of the best 30 by meaning and the best 30 by words, from one scan of the namespace.
RECALL = """
WITH question AS (SELECT to_tsquery('english', $3)), scored AS MATERIALIZED (
    SELECT ctid AS place, embedding <#> $2 AS distance,
        CASE WHEN words @@ (TABLE question) THEN ts_rank(words, (TABLE question)) END AS score
    FROM memories WHERE namespace = $1 AND (expires_at IS NULL OR expires_at > now())
), ranked AS (
    (SELECT place, rank() OVER (ORDER BY distance) FROM scored ORDER BY distance LIMIT 30)
    UNION ALL
    (SELECT place, rank() OVER (ORDER BY score DESC) FROM scored WHERE score IS NOT NULL ORDER BY score DESC LIMIT 30)
), best AS (
    SELECT place, sum(1 / (60.0::float + rank)) AS score FROM ranked GROUP BY place ORDER BY score DESC LIMIT 10
)
SELECT id, namespace, title, content, tier, priority, tags, metadata, created_at, updated_at, expires_at, score
FROM best JOIN memories ON ctid = place ORDER BY score DESC
"""

# A namespace, a title and a content.
Memory = tuple[str, str, str]


class Connection:
    """One HTTP connection. A general client library would cost more CPU time than the servers that it measures."""

    def __init__(self, streams: tuple[asyncio.StreamReader, asyncio.StreamWriter]) -> None:
        self.reader, self.writer = streams

    async def post(self, path: str, value: object) -> Any:
        body = json.dumps(value).encode()
        head = (
            f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(body)}"
        )
        self.writer.write(head.encode() + b"\r\n\r\n" + body)
        response_head, response = await corpus.read_message(self.reader)
        if not response_head.startswith(b"HTTP/1.1 2"):
            sys.exit(f"mixed: {path} failed: {response[:500]!r}")
        return json.loads(response)


class Client(Protocol):
    async def fill(self, memories: list[Memory]) -> None: ...

    async def store(self, memory: Memory) -> None: ...

    async def recall(self, namespace: str, question: str) -> list[str]:
        """Returns the titles of the best ten memories."""

    async def close(self) -> None: ...


@dataclass
class MnemeClient:
    node: Connection

    @staticmethod
    def body(memory: Memory) -> dict[str, str]:
        return dict(zip(("namespace", "title", "content"), memory))

    async def fill(self, memories: list[Memory]) -> None:
        answer = await self.node.post("/api/v1/memories/bulk", [self.body(memory) for memory in memories])
        if answer["errors"]:
            sys.exit(f"mixed: Mneme refused a memory: {answer['errors'][0]}")

    async def store(self, memory: Memory) -> None:
        await self.node.post("/api/v1/memories", self.body(memory))

    async def recall(self, namespace: str, question: str) -> list[str]:
        request = {"namespace": namespace, "context": question, "touch": False, "rerank": False}
        answer = await self.node.post("/api/v1/recall", request)
        if answer["mode"] != "hybrid":
            sys.exit(f"mixed: a recall did not use the query's vector: {answer.get('hint')}")
        return [memory["title"] for memory in answer["memories"]]

    async def close(self) -> None:
        self.node.writer.close()


@dataclass
class PostgresClient:
    database: Any
    embedder: Connection

    async def embed(self, texts: list[str]) -> list[bytes]:
        """Returns the vectors in the binary format of `halfvec`."""
        request = {"model": "bench", "input": texts, "encoding_format": "base64"}
        data = (await self.embedder.post("/v1/embeddings", request))["data"]
        vectors = (numpy.frombuffer(base64.b64decode(item["embedding"]), "<f4") for item in data)
        return [struct.pack(">hh", corpus.DIMENSIONS, 0) + vector.astype(">f2").tobytes() for vector in vectors]

    async def fill(self, memories: list[Memory]) -> None:
        vectors = await self.embed([f"{title} {content}" for _, title, content in memories])
        rows = [(*memory, vector) for memory, vector in zip(memories, vectors)]
        columns = ["namespace", "title", "content", "embedding"]
        await self.database.copy_records_to_table("memories", records=rows, columns=columns)

    async def store(self, memory: Memory) -> None:
        [vector] = await self.embed([f"{memory[1]} {memory[2]}"])
        await self.database.fetchval(STORE, *memory, vector)

    async def recall(self, namespace: str, question: str) -> list[str]:
        [vector] = await self.embed([question])
        return [
            row["title"] for row in await self.database.fetch(RECALL, namespace, vector, " | ".join(question.split()))
        ]

    async def close(self) -> None:
        self.embedder.writer.close()
        await self.database.close()


class Mneme:
    name = "Mneme"

    def __init__(self, directory: Path, embedder_port: int) -> None:
        endpoints = script("mneme/cluster", "endpoints")
        self.ports = [int(endpoint.rpartition(":")[2]) for endpoint in endpoints.split(",")]
        self.processes = [int(pid) for pid in (directory / "pids").read_text().split()]
        choice = [
            "model",
            "use",
            "bench",
            f"--endpoint=http://127.0.0.1:{embedder_port}/v1",
            f"--endpoints={endpoints}",
        ]
        subprocess.run([os.environ["MNEME"], *choice], stdout=sys.stderr, check=True)

    async def connect(self, number: int) -> Client:
        return MnemeClient(Connection(await asyncio.open_connection("127.0.0.1", self.ports[number % 3])))

    async def settle(self) -> None:
        """Waits until every memory has its vector on every node."""
        for port in self.ports:
            while self.pending_vectors(port):
                await asyncio.sleep(0.02)

    @staticmethod
    def pending_vectors(port: int) -> int:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/cluster/v1/status") as response:
            vectors = json.load(response)["vectors"]
        return int(vectors["memories"] - vectors["count"])


class Postgres:
    name = "PostgreSQL"

    def __init__(self, directory: Path, embedder_port: int) -> None:
        self.url = script("postgres/cluster", "url", str(directory))
        self.embedder_port = embedder_port
        self.processes = [int(path.read_text().split()[0]) for path in directory.glob("*/postmaster.pid")]

    async def execute(self, statements: str) -> None:
        database = await asyncpg.connect(self.url)
        await database.execute(statements)
        await database.close()

    async def connect(self, number: int) -> Client:
        database = await asyncpg.connect(self.url, server_settings={"plan_cache_mode": "force_generic_plan"})
        await database.set_type_codec("halfvec", encoder=bytes, decoder=bytes, format="binary")
        return PostgresClient(database, Connection(await asyncio.open_connection("127.0.0.1", self.embedder_port)))

    async def settle(self) -> None:
        """Returns at once, because a store includes its vector."""


System = Mneme | Postgres


@dataclass
class Round:
    seconds: float = 0
    server_seconds: float = 0
    recalls: list[float] = field(default_factory=list)
    stores: list[float] = field(default_factory=list)
    # The place of the wanted memory in the results of each recall that found it, from 0.
    places: list[int] = field(default_factory=list)

    @property
    def requests(self) -> int:
        return len(self.recalls) + len(self.stores)


def script(name: str, *arguments: str) -> str:
    return subprocess.run([BENCH / name, *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def processor_seconds(processes: list[int]) -> float:
    """Returns the CPU time of these processes and of their children, whether running or ended."""
    ticks = 0
    for path in Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = path.read_text().rpartition(")")[2].split()
        except OSError:
            continue  # The process has just ended.
        if int(path.parent.name) in processes or int(fields[1]) in processes:
            ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def requests(memories: list[Memory], seed: str) -> Iterator[tuple[Memory, str | None]]:
    """Yields a memory with a question about it, or a memory to store.

    Stores replace only every tenth memory and questions concern the others, so both systems always hold the same
    answers and the same number of rows.
    """
    chance = random.Random(seed)
    while True:
        first = chance.randrange(len(memories) // 10) * 10
        if chance.random() < RECALL_SHARE:
            memory = memories[first + chance.randrange(1, 10)]
            yield memory, corpus.question(chance, memory[2])
        else:
            yield (*memories[first][:2], corpus.content(chance)), None


async def measure(system: System, memories: list[Memory], count: int, seconds: float, seed: int) -> Round:
    clients = [await system.connect(number) for number in range(count)]

    async def work(number: int, result: Round, end: float) -> None:
        for memory, question in requests(memories, f"{seed} {number} {result is warm_up}"):
            began = time.perf_counter()
            if began > end:
                return
            if question is None:
                await clients[number].store(memory)
                result.stores.append(time.perf_counter() - began)
            else:
                titles = await clients[number].recall(memory[0], question)
                result.recalls.append(time.perf_counter() - began)
                result.places += [titles.index(memory[1])] if memory[1] in titles else []

    warm_up, measured = Round(), Round()
    for result, duration in (warm_up, 1.0), (measured, seconds):
        used, began = processor_seconds(system.processes), time.perf_counter()
        await asyncio.gather(*(work(number, result, began + duration) for number in range(count)))
        await system.settle()
        result.seconds = time.perf_counter() - began
        result.server_seconds = processor_seconds(system.processes) - used
    for client in clients:
        await client.close()
    return measured


def report(results: dict[tuple[int, str], list[Round]]) -> None:
    def rates(count: int, name: str) -> list[float]:
        return [result.requests / result.seconds for result in results[count, name]]

    def latency(times: list[float]) -> str:
        shares = statistics.quantiles(times, n=100)
        return f"{shares[49] * 1000:.1f} / {shares[98] * 1000:.1f}"

    print("| clients | system | requests/s (range) | ratio | recall ms | store ms | server CPU ms | first / in ten % |")
    print("|---:|---|---:|---:|---:|---:|---:|---:|")
    for (count, name), rounds in results.items():
        own = rates(count, name)
        ratio = statistics.median(own) / statistics.median(rates(count, Postgres.name))
        recalls = [value for result in rounds for value in result.recalls]
        stores = [value for result in rounds for value in result.stores]
        places = [value for result in rounds for value in result.places]
        processor = sum(result.server_seconds for result in rounds) / (len(recalls) + len(stores))
        print(
            f"| {count} | {name} | {statistics.median(own):.0f} ({min(own):.0f} to {max(own):.0f}) | {ratio:.2f} "
            f"| {latency(recalls)} | {latency(stores)} | {processor * 1000:.2f} "
            f"| {100 * places.count(0) / len(recalls):.1f} / {100 * len(places) / len(recalls):.1f} |"
        )


async def compare(postgres: Postgres, mneme: Mneme, options: argparse.Namespace) -> None:
    chance = random.Random(0)
    memories = [
        (f"agents/a{chance.randrange(options.namespaces)}", f"note{number}", corpus.content(chance))
        for number in range(options.memories)
    ]
    systems: list[System] = [postgres, mneme]
    await postgres.execute(SCHEMA)
    for system in systems:
        print(f"mixed: storing {len(memories)} memories in {system.name}", file=sys.stderr)
        client = await system.connect(0)
        for first in range(0, len(memories), BATCH):
            last = first + BATCH
            await client.fill(memories[first:last])
        await client.close()
        await system.settle()
    await postgres.execute("VACUUM ANALYZE")
    await postgres.execute("CHECKPOINT")
    # Work that is left from filling, such as building an index, must not slow the other system down.
    used = -1.0
    while (now := processor_seconds(postgres.processes + mneme.processes)) > used + 0.15:
        used = now
        await asyncio.sleep(1)

    results: dict[tuple[int, str], list[Round]] = {(n, system.name): [] for n in options.clients for system in systems}
    for number in range(options.rounds):
        for count in options.clients:
            print(f"mixed: round {number + 1} of {options.rounds}, {count} clients", file=sys.stderr)
            for system in systems[:: -1 if number % 2 else 1]:
                results[count, system.name].append(await measure(system, memories, count, options.seconds, number))
    print(
        f"**{options.memories} memories in {options.namespaces} namespaces, {RECALL_SHARE:.0%} hybrid recalls.** "
        f"{options.rounds} round(s) of {options.seconds:g} s; latencies are p50 / p99; CPU time is for one request.\n"
    )
    report(results)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="where the data goes; a new directory in it is removed afterwards")
    parser.add_argument("--memories", type=int, default=100_000)
    parser.add_argument("--namespaces", type=int, default=1000)
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 16, 64])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=10)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.environ.pop("MNEME_EMBEDDINGS", None)
    with ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=options.directory)))
        # An empty cache, so that the nodes load no built-in model.
        os.environ["XDG_CACHE_HOME"] = str(work.resolve() / "cache")
        port = free_port()
        command = [sys.executable, "-B", corpus.__file__, str(port)]
        embedder = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
        stack.callback(embedder.terminate)
        if embedder.stdout is None or not embedder.stdout.readline():
            sys.exit("mixed: the embedding endpoint did not start")
        for name in "postgres", "mneme":
            stack.callback(script, f"{name}/cluster", "stop", str(work / name))
            script(f"{name}/cluster", "start", str(work / name))
        uvloop.run(compare(Postgres(work / "postgres", port), Mneme(work / "mneme", port), options))


if __name__ == "__main__":
    main()
