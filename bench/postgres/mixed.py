"""Runs what agents do against Mneme and against PostgreSQL with pgvector, and prints Markdown.

Each client works in a random namespace, and sends hybrid recalls and stores. Both systems get every vector from the
endpoint in corpus.py: Mneme calls it itself, and the client calls it for PostgreSQL.
"""

import argparse
import asyncio
import base64
import copy
import json
import math
import os
import random
import re
import signal
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Any, Protocol

import asyncpg  # type: ignore[import-not-found, import-untyped, unused-ignore]
import corpus
import numpy  # type: ignore[import-not-found, unused-ignore]
import rows
import uvloop  # type: ignore[import-not-found, unused-ignore]

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "Tests/Integration"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import MNEME, Cluster, Node, Sandbox, free_port, request  # noqa: E402
from ratios import paired_ratio  # noqa: E402

BENCH = Path(__file__).resolve().parent.parent
BATCH = 500
TOUCH_SECONDS = 0.1
KEYLESS = "Mneme, without keys"

# A namespace, a title and a content.
Memory = tuple[str, str, str]


class Connection:
    """One HTTP connection. A general client library would cost more CPU time than the servers that it measures."""

    def __init__(self, streams: tuple[asyncio.StreamReader, asyncio.StreamWriter]) -> None:
        self.reader, self.writer = streams

    async def post(self, path: str, value: object, key: str | None = None) -> Any:
        body = json.dumps(value).encode()
        head = (
            f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(body)}"
        )
        if key:
            head += f"\r\nX-API-Key: {key}"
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
    system: "Mneme"

    @staticmethod
    def body(memory: Memory) -> dict[str, str]:
        return dict(zip(("namespace", "title", "content"), memory))

    async def fill(self, memories: list[Memory]) -> None:
        answer = await self.node.post("/api/v1/memories/bulk", [self.body(memory) for memory in memories])
        if answer["errors"]:
            sys.exit(f"mixed: Mneme refused a memory: {answer['errors'][0]}")

    async def store(self, memory: Memory) -> None:
        await self.node.post("/api/v1/memories", self.body(memory), self.system.keys.get(memory[0]))

    async def recall(self, namespace: str, question: str) -> list[str]:
        query = {"namespace": namespace, "context": question, "touch": False, "rerank": False}
        if self.system.row.is_wide:
            del query["namespace"]
        if self.system.row.has_defaults:
            del query["touch"]
        answer = await self.node.post("/api/v1/recall", query, self.system.keys.get(namespace))
        if answer["mode"] != "hybrid":
            sys.exit(f"mixed: a recall did not use the query's vector: {answer.get('hint')}")
        return [memory["title"] for memory in answer["memories"]]

    async def close(self) -> None:
        self.node.writer.close()


@dataclass
class PostgresClient:
    database: Any
    # The connection for recalls, which may be `database`.
    reader: Any
    embedder: Connection
    system: "Postgres"

    async def embed(self, texts: list[str]) -> list[bytes]:
        """Returns the vectors in the binary format of `halfvec`."""
        body = {"model": "bench", "input": texts, "encoding_format": "base64"}
        data = (await self.embedder.post("/v1/embeddings", body))["data"]
        vectors = (numpy.frombuffer(base64.b64decode(item["embedding"]), "<f4") for item in data)
        return [struct.pack(">hh", corpus.DIMENSIONS, 0) + vector.astype(">f2").tobytes() for vector in vectors]

    async def fill(self, memories: list[Memory]) -> None:
        if not self.system.row.has_vectors:
            await self.database.executemany(rows.PLAIN_STORE, memories)
            return
        vectors = await self.embed([f"{title} {content}" for _, title, content in memories])
        records = [(*memory, vector) for memory, vector in zip(memories, vectors)]
        columns = ["namespace", "title", "content", "embedding"]
        await self.database.copy_records_to_table("memories", records=records, columns=columns)

    async def store(self, memory: Memory) -> None:
        if not self.system.row.has_vectors:
            await self.database.fetchval(rows.PLAIN_STORE, *memory)
            return
        [vector] = await self.embed([f"{memory[1]} {memory[2]}"])
        await self.database.fetchval(rows.STORE, *memory, vector)

    async def recall(self, namespace: str, question: str) -> list[str]:
        [vector] = await self.embed([question])
        words = " | ".join(question.split())
        if self.system.row.is_wide:
            found = await self.reader.fetch(rows.WIDE_RECALL, vector, words)
        else:
            found = await self.reader.fetch(rows.RECALL, vector, words, namespace)
        if self.system.row.has_defaults:
            self.system.touch([memory["id"] for memory in found])
        return [memory["title"] for memory in found]

    async def close(self) -> None:
        self.embedder.writer.close()
        await self.database.close()
        await self.reader.close()


class Mneme:
    def __init__(self, name: str, sandbox: Sandbox, row: rows.Row, embedder_port: int) -> None:
        self.name, self.row = name, row
        # An empty cache, so that the nodes load no built-in model.
        models, flag = str(sandbox.home / "cache"), "--log-level=warning"
        if row.servers == 1:
            self.nodes = [Node(sandbox, flag, port=free_port(), models=models)]
        else:
            self.nodes = Cluster(sandbox, [[flag]] * row.servers, models).nodes
        self.processes = [node.child.pid for node in self.nodes]
        self.keys: dict[str, str] = {}
        self.admin_headers: dict[str, str] = {}
        endpoints = "--endpoints=" + ",".join(node.endpoint for node in self.nodes)
        sandbox.run("load", "--op=fill-register", "--keys=3", "--clients=3", endpoints, attempts=30)
        if row.has_vectors:
            sandbox.run("model", "use", "bench", f"--endpoint=http://127.0.0.1:{embedder_port}/v1", endpoints)

    def administer(self, node: Node, path: str, body: object = None) -> Any:
        status, text = request(node.port, "POST" if body else "GET", f"/cluster/v1/{path}", body, self.admin_headers)
        if status >= 300:
            sys.exit(f"mixed: {path} failed: {text[:500]}")
        return json.loads(text)

    async def prepare(self, namespaces: set[str]) -> None:
        def key(agent: str, role: str, pattern: str) -> str:
            body = {"agent_id": agent, "grants": [{"in": pattern, "may": [role]}]}
            return str(self.administer(self.nodes[0], "keys", body)["secret"])

        if self.row.has_defaults and self.name != KEYLESS:
            self.admin_headers = {"X-API-Key": key("admin", "admin", "**")}
            self.keys = {name: key(name.replace("/", ":"), "write", f"{name}/**") for name in sorted(namespaces)}

    async def connect(self, number: int) -> Client:
        port = self.nodes[number % len(self.nodes)].port
        return MnemeClient(Connection(await asyncio.open_connection("127.0.0.1", port)), self)

    async def settle(self) -> None:
        """Waits until every memory has its vector on every node."""
        for node in self.nodes if self.row.has_vectors else []:
            while (vectors := self.administer(node, "status")["vectors"])["memories"] != vectors["count"]:
                await asyncio.sleep(0.02)

    def unlinked(self) -> int:
        return max(int(self.administer(node, "status")["vectors"]["unlinked"]) for node in self.nodes)

    def summary(self) -> str:
        peak = max(node.mebibytes("VmHWM") for node in self.nodes)
        unlinked = self.unlinked() if self.row.has_vectors else 0
        text = f"{self.name}: a node had at most {peak} MiB resident, and ended with {unlinked} unlinked vectors."
        metrics = "".join(request(node.port, "GET", "/metrics", None, self.admin_headers)[1] for node in self.nodes)
        dropped = re.findall(r"^mneme_touches_dropped_total\S* (\S+)", metrics, re.MULTILINE)
        return f"{text} The nodes dropped {sum(map(float, dropped)):.0f} touches." if dropped else text


class Postgres:
    name = "PostgreSQL"
    reading_servers = 1

    def __init__(self, directory: Path, row: rows.Row, embedder_port: int) -> None:
        self.url = script("postgres/cluster", "url", str(directory))
        self.row, self.embedder_port = row, embedder_port
        self.processes = [int(path.read_text().split()[0]) for path in directory.glob("*/postmaster.pid")]
        self.settings = {"plan_cache_mode": "force_generic_plan"}
        self.touches: Counter[object] = Counter()
        self.toucher: asyncio.Task[None] | None = None

    def on_standbys(self) -> "Postgres":
        """Returns the same servers, of which all take recalls. A store waits until one standby has applied it."""
        other = copy.copy(self)
        other.name = "PostgreSQL, reading on standbys"
        other.reading_servers = self.row.servers
        other.settings = self.settings | {"synchronous_commit": "remote_apply"}
        other.touches = Counter()
        return other

    async def open(self, server: int = 0) -> Any:
        url = re.sub(r"\d+(?=/postgres$)", lambda port: str(int(port[0]) + server), self.url)
        database = await asyncpg.connect(url, server_settings=self.settings)
        database.add_log_listener(self.show_notice)
        return database

    @staticmethod
    def show_notice(_: object, notice: Any) -> None:
        # The plans of the driver's own type lookups are of no interest.
        if "pg_catalog" not in notice.message:
            print(notice.message, file=sys.stderr)

    async def execute(self, statements: str) -> None:
        database = await self.open()
        await database.execute(statements)
        await database.close()

    async def prepare(self, namespaces: set[str]) -> None:
        for statements in filter(None, (self.row.indexes, "VACUUM ANALYZE", "CHECKPOINT")):
            await self.execute(statements)

    async def connect(self, number: int) -> Client:
        database = await self.open()
        server = number % self.reading_servers
        reader = await self.open(server) if server else database
        for connection in (database, reader) if self.row.has_vectors else ():
            await connection.set_type_codec("halfvec", encoder=bytes, decoder=bytes, format="binary")
        embedder = Connection(await asyncio.open_connection("127.0.0.1", self.embedder_port))
        return PostgresClient(database, reader, embedder, self)

    def touch(self, ids: list[object]) -> None:
        """Touches are gathered and written in the background, so that they delay no recall, as in Mneme."""
        self.touches.update(ids)
        self.toucher = self.toucher or asyncio.create_task(self.write_touches())

    async def write_touches(self) -> None:
        database = await self.open()
        await database.execute("SET synchronous_commit = off")
        while self.toucher or self.touches:
            if self.toucher:
                await asyncio.sleep(TOUCH_SECONDS)
            touches, self.touches = self.touches, Counter()
            await database.execute(rows.TOUCH, list(touches), list(touches.values()))
        await database.close()

    async def finish_touches(self) -> None:
        toucher, self.toucher = self.toucher, None
        if toucher:
            await toucher

    async def settle(self) -> None:
        """Returns at once, because a store includes its vector."""

    async def explain(self, memory: Memory, question: str) -> None:
        """Prints the plans of a recall and its touches, as the prepared statements run them."""
        usual = self.settings
        self.settings = usual | {
            "session_preload_libraries": "auto_explain",
            "auto_explain.log_min_duration": "0",
            "auto_explain.log_analyze": "on",
            "auto_explain.log_level": "notice",
            "auto_explain.log_parameter_max_length": "0",
        }
        await time_recall(self, 0, memory, question)
        self.settings = usual


System = Mneme | Postgres


@dataclass
class Round:
    seconds: float = 0
    # The CPU time of each server.
    server_seconds: list[float] = field(default_factory=list)
    recalls: list[float] = field(default_factory=list)
    stores: list[float] = field(default_factory=list)
    # The place of the wanted memory in the results of each recall that found it, from 0.
    places: list[int] = field(default_factory=list)
    warm_up: "Round | None" = None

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


async def wait_until_quiet(system: System) -> None:
    """Work that is left over, such as building an index or writing files out, must not slow another system down."""
    os.sync()
    used = -1.0
    while (now := processor_seconds(system.processes)) > used + 0.15:
        used = now
        await asyncio.sleep(1)


def worded(row: rows.Row, chance: random.Random, text: str) -> str:
    return corpus.inflected(chance, text) if row.has_defaults else text


def requests(row: rows.Row, memories: list[Memory], seed: str) -> Iterator[tuple[Memory, str | None]]:
    """Yields a memory with a question about it, or a memory to store.

    Stores replace only every tenth memory and questions concern the others, so both systems always hold the same
    answers and the same number of rows.
    """
    chance = random.Random(seed)
    while True:
        first = chance.randrange(len(memories) // 10) * 10
        if chance.random() < row.recall_share:
            memory = memories[first + chance.randrange(1, 10)]
            yield memory, worded(row, chance, corpus.question(chance, memory[2]))
        else:
            yield (*memories[first][:2], worded(row, chance, corpus.content(chance))), None


async def disconnect(system: System, clients: list[Client]) -> None:
    for client in clients:
        await client.close()
    if isinstance(system, Postgres):
        await system.finish_touches()


async def time_recall(system: System, server: int, memory: Memory, question: str) -> float:
    client = await system.connect(server)
    began = time.perf_counter()
    await client.recall(memory[0], question)
    seconds = time.perf_counter() - began
    await disconnect(system, [client])
    return seconds


async def recall_everywhere(system: System, memories: list[Memory]) -> float:
    """Recalls once in each namespace through each server, and returns the median time."""
    times: list[float] = []
    for server in range(system.row.servers):
        chance = random.Random(server)
        client = await system.connect(server)
        for namespace, content in {memory[0]: memory[2] for memory in memories}.items():
            question = worded(system.row, chance, corpus.question(chance, content))
            began = time.perf_counter()
            await client.recall(namespace, question)
            times.append(time.perf_counter() - began)
        await disconnect(system, [client])
    return statistics.median(times)


async def measure(
    system: System, memories: list[Memory], count: int, seconds: float, seed: int, like: Round | None = None
) -> Round:
    """Sends requests for some seconds, or else the same ones as in the round `like`.

    A recall's later cost depends on the access counts, so every system must have served the same requests.
    """
    clients = [await system.connect(number) for number in range(count)]

    async def work(number: int, waiting: Iterator[tuple[Memory, str | None]], result: Round, end: float) -> None:
        while (began := time.perf_counter()) < end and (taken := next(waiting, None)):
            memory, question = taken
            if question is None:
                await clients[number].store(memory)
                result.stores.append(time.perf_counter() - began)
            else:
                titles = await clients[number].recall(memory[0], question)
                result.recalls.append(time.perf_counter() - began)
                result.places += [titles.index(memory[1])] if memory[1] in titles else []

    warm_up = Round()
    measured = Round(warm_up=warm_up)
    for result, duration, earlier in (warm_up, 1.0, like and like.warm_up), (measured, seconds, like):
        sequence = requests(system.row, memories, f"{seed} {count} {result is warm_up}")
        waiting = islice(sequence, earlier.requests if earlier else None)
        used = {server: processor_seconds([server]) for server in system.processes}
        began = time.perf_counter()
        end = math.inf if earlier else began + duration
        await asyncio.gather(*(work(number, waiting, result, end) for number in range(count)))
        await system.settle()
        result.seconds = time.perf_counter() - began
        result.server_seconds = [processor_seconds([server]) - used[server] for server in used]
    await disconnect(system, clients)
    if system.row.recall_share and not measured.recalls:
        sys.exit(f"mixed: {system.name} got no recall in {seconds:g} s; raise --seconds")
    return measured


def report(results: dict[tuple[int, str], list[Round]], reference: str) -> None:
    def rates(count: int, name: str) -> list[float]:
        return [result.requests / result.seconds for result in results[count, name]]

    def cpu(count: int, name: str) -> list[float]:
        return [sum(result.server_seconds) / result.requests for result in results[count, name]]

    def busiest_cpu(count: int, name: str) -> list[float]:
        return [max(result.server_seconds) / result.requests for result in results[count, name]]

    def p99(count: int, name: str) -> list[float]:
        return [float(numpy.percentile(result.recalls, 99)) for result in results[count, name]]

    def latency(times: list[float]) -> str:
        if len(times) < 2:
            return "-"
        shares = statistics.quantiles(times, n=100)
        return f"{shares[49] * 1000:.1f} / {shares[98] * 1000:.1f}"

    print(
        "| clients | system | requests/s (range) | ratio | recall ms | store ms | server CPU ms | first / in ten % "
        "| busiest server's CPU ms, warm | first round: requests/s, recall ms |"
    )
    print("|---:|---|" + "---:|" * 8)
    for (count, name), rounds in results.items():
        own = rates(count, name)
        ratio = "-" if name == reference else paired_ratio(own, rates(count, reference))
        recalls = [value for result in rounds for value in result.recalls]
        stores = [value for result in rounds for value in result.stores]
        places = [value for result in rounds for value in result.places]
        processor = sum(sum(result.server_seconds) for result in rounds) / (len(recalls) + len(stores))
        found = " / ".join(f"{100 * n / len(recalls):.1f}" for n in (places.count(0), len(places))) if recalls else "-"
        warm = rounds[1:] or rounds
        busiest = sum(max(result.server_seconds) for result in warm) / sum(result.requests for result in warm)
        print(
            f"| {count} | {name} | {statistics.median(own):.0f} ({min(own):.0f} to {max(own):.0f}) | {ratio} "
            f"| {latency(recalls)} | {latency(stores)} | {processor * 1000:.2f} | {found} "
            f"| {busiest * 1000:.2f} | {own[0]:.0f}, {latency(rounds[0].recalls)} |"
        )
    for count, name in results:
        if name == "Baseline" and name != reference:
            ratio = paired_ratio(rates(count, "Mneme"), rates(count, name))
            print(f"\nMneme's ratio to the baseline with {count} clients is {ratio}.")
        if name == "Baseline":
            print(f"\nMneme takes {paired_ratio(cpu(count, 'Mneme'), cpu(count, name))} of the baseline's CPU time.")
        if name == "Baseline" and results[count, name][0].recalls:
            print(f"Its recalls' p99 is {paired_ratio(p99(count, 'Mneme'), p99(count, name))} of the baseline's.")
        if name == "Mneme" and reference == Postgres.name:
            ratio = paired_ratio(busiest_cpu(count, name), busiest_cpu(count, reference))
            print(f"\nWith {count} clients, Mneme's busiest server takes {ratio} of the CPU time of PostgreSQL's.")
        if name == KEYLESS:
            ratio = paired_ratio(cpu(count, name), cpu(count, "Mneme"))
            print(f"\nWithout keys, a request of {count} clients takes {ratio} of the CPU time.")


async def compare(name: str, systems: list[System], options: argparse.Namespace) -> None:
    row = rows.ROWS[name]
    chance = random.Random(0)
    memories = [
        (f"agents/a{chance.randrange(options.namespaces)}", f"note{n}", worded(row, chance, corpus.content(chance)))
        for n in range(options.memories)
    ]
    sample = memories[0], worded(row, chance, corpus.question(chance, memories[0][2]))
    notes = []
    for system in systems:
        if isinstance(system, Postgres) and row.schema:
            await system.execute(row.schema)
        print(f"mixed: storing {len(memories)} memories in {system.name}", file=sys.stderr)
        client = await system.connect(0)
        for first in range(0, len(memories), BATCH):
            last = first + BATCH
            await client.fill(memories[first:last])
        await client.close()
        await system.settle()
        await system.prepare({memory[0] for memory in memories})
        # A node begins its idle work after a pause.
        await asyncio.sleep(5)
        await wait_until_quiet(system)
        # A node may put off work until the first recall that needs it. The rounds measure the state after that.
        if row.is_wide:
            slowest = max([await time_recall(system, server, *sample) for server in range(row.servers)])
            notes.append(f"{system.name}: the first recall took {slowest * 1000:.1f} ms.")
            if isinstance(system, Mneme) and system.unlinked():
                began = time.perf_counter()
                while system.unlinked():
                    await asyncio.sleep(0.5)
                notes.append(f"{system.name}: the graphs were complete {time.perf_counter() - began:.0f} s later.")
            await measure(system, memories, row.servers, 1, seed=-1)
        elif row.recall_share:
            median = await recall_everywhere(system, memories)
            notes.append(f"{system.name}: the first recall in a namespace took {median * 1000:.1f} ms.")
        await wait_until_quiet(system)

    if isinstance(systems[0], Postgres) and row.servers > 1 and row.recall_share:
        systems.insert(1, systems[0].on_standbys())
    results: dict[tuple[int, str], list[Round]] = {(n, system.name): [] for n in options.clients for system in systems}
    for number in range(options.rounds):
        for count in options.clients:
            print(f"mixed: round {number + 1} of {options.rounds}, {count} clients", file=sys.stderr)
            first_round = None
            for system in systems[:: -1 if number % 2 else 1]:
                result = await measure(system, memories, count, options.seconds, number, like=first_round)
                first_round = first_round or result
                results[count, system.name].append(result)
                if row.has_defaults or options.baseline:
                    await wait_until_quiet(system)
    for system in systems:
        if isinstance(system, Mneme):
            notes.append(system.summary())
        elif options.explain and row.recall_share:
            await system.explain(*sample)
    print(
        f"**`{name}`: {row.description}.** "
        f"{options.memories} memories in {options.namespaces} namespaces, {row.recall_share:.0%} hybrid recalls. "
        f"{options.rounds} round(s) of {options.seconds:g} s; latencies are p50 / p99; CPU time is for one request.\n"
    )
    report(results, systems[0].name)
    print("", *(f"- {note}" for note in notes), "", sep="\n", flush=True)


def run_row(name: str, embedder_port: int, options: argparse.Namespace) -> None:
    row = rows.ROWS[name]
    with ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=options.directory)))
        systems: list[System] = []
        if not options.no_postgres:
            stack.callback(script, "postgres/cluster", "stop", str(work / "postgres"))
            script("postgres/cluster", "start" if row.servers > 1 else "start-single", str(work / "postgres"))
            systems.append(Postgres(work / "postgres", row, embedder_port))
        builds = {"Baseline": options.baseline, "Mneme": MNEME, KEYLESS: MNEME if row.has_defaults else None}
        for build, executable in builds.items():
            if executable:
                systems.append(Mneme(build, stack.enter_context(Sandbox(work, executable)), row, embedder_port))
        uvloop.run(compare(name, systems, options))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="where the data goes; a new directory in it is removed afterwards")
    parser.add_argument("--rows", nargs="+", choices=rows.ROWS, default=list(rows.ROWS))
    parser.add_argument("--memories", type=int, default=100_000)
    parser.add_argument("--namespaces", type=int, help="default: one for 100 memories")
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 16, 64])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--baseline", help="another executable of mneme, which takes turns with the others")
    parser.add_argument("--no-postgres", action="store_true", help="ratios are then to the baseline")
    parser.add_argument("--explain", action="store_true", help="print PostgreSQL's plans to standard error")
    options = parser.parse_args()
    if options.namespaces is None:
        options.namespaces = max(1, options.memories // 100)
    if options.memories < 10 or min(options.namespaces, options.rounds, options.seconds, *options.clients) <= 0:
        parser.error("--memories must be at least 10, and the other numbers above 0")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with ExitStack() as stack:
        port = free_port()
        command = [sys.executable, "-B", corpus.__file__, str(port)]
        embedder = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
        stack.callback(embedder.terminate)
        if embedder.stdout is None or not embedder.stdout.readline():
            sys.exit("mixed: the embedding endpoint did not start")
        for name in options.rows:
            run_row(name, port, options)


if __name__ == "__main__":
    main()
