"""Times LangGraph on one node beside LangGraph on one PostgreSQL server, and records by their number, as Markdown.

One client calls each server over TCP on loopback, blocking and with asyncio. The servers have their default durability.
A baseline that is a release is called by that release's Python package.
"""

import argparse
import asyncio
import glob
import importlib.util
import inspect
import itertools
import os
import random
import secrets
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, ExitStack, contextmanager
from pathlib import Path
from types import ModuleType
from typing import Any

import httpx
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.checkpoint.postgres import PostgresSaver  # type: ignore[import-not-found]
from langgraph.checkpoint.postgres.aio import AsyncPostgresSaver  # type: ignore[import-not-found]
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.base import BaseStore, PutOp
from langgraph.store.postgres import AsyncPostgresStore, PostgresStore  # type: ignore[import-not-found]

import mnemedb
import mnemedb.langgraph

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / folder) for folder in ("Tests/Integration", "bench", "scripts")]
from processes import MNEME, Node, Sandbox, free_port  # noqa: E402
from ratios import paired_ratio  # noqa: E402
from steps import RELEASE_COMMITS  # noqa: E402

# The result of an asynchronous operation is awaited.
Operation = Callable[[], object]
# The milliseconds of each call, by round.
Rounds = list[list[float]]

USERS, KINDS, TURNS = 10, 20, 10
WORDS = """apple autumn bicycle book bread bridge budget cat coffee concert contract daughter dentist dinner doctor
engine evening flight forest friend garden guitar holiday hotel invoice island kitchen laptop letter library market
meeting morning mountain museum office painting passport pizza printer project rain recipe river salary school server
shoes sister station summer tea teacher tennis ticket train village wedding window winter""".split()
WORD_CHANCE = random.Random(1)
LOOP = asyncio.new_event_loop()


def sentence(length: int) -> str:
    return " ".join(WORD_CHANCE.choices(WORDS, k=length))


def require(is_right: object, what: str) -> None:
    if not is_right:
        sys.exit(f"frameworks: {what} gave a wrong result")


@contextmanager
def node(directory: Path, *, has_model: bool = False, mneme: str = MNEME) -> Iterator[str]:
    """Runs one node, and yields its URL."""
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    with Sandbox(directory, mneme) as sandbox:
        yield "http://" + Node(sandbox, "--log-level=error", models=cache if has_model else "").endpoint


@contextmanager
def postgres(directory: Path) -> Iterator[str]:
    """Runs Debian's newest server, and yields its URL. The server refuses to run as root."""
    tools = max(glob.glob("/usr/lib/postgresql/*/bin"), key=lambda path: float(Path(path).parent.name))
    home, port, password = directory / "postgres", free_port(), secrets.token_hex()
    user = "postgres" if os.geteuid() == 0 else None
    home.mkdir(mode=0o700)
    (home / "password").write_text(password)
    if user:
        directory.chmod(0o711)
        shutil.chown(home, user)
        shutil.chown(home / "password", user)

    def run(tool: str, *arguments: str) -> None:
        command = [f"{tools}/{tool}", f"--pgdata={home}/data", *arguments]
        if subprocess.run(command, cwd=home, user=user, group=user, stdout=subprocess.DEVNULL).returncode:
            sys.exit(f"frameworks: {tool} failed; choose a directory that the user {user or 'running this'} can reach")

    run("initdb", "--username=bench", "--pwfile=password", "--auth=scram-sha-256", "--encoding=UTF8", "--locale=C")
    run("pg_ctl", "start", "--log=log", f"--options=-h 127.0.0.1 -p {port} -k ''")
    try:
        yield f"postgresql://bench:{password}@127.0.0.1:{port}/postgres"
    finally:
        run("pg_ctl", "stop", "--mode=fast")


def baseline_adapters(executable: str, directory: Path) -> ModuleType:
    """Returns the LangGraph adapters of the executable's release, or today's for any other build."""
    version = subprocess.check_output([executable, "--version"], text=True).split()[-1]
    if version not in RELEASE_COMMITS:
        return mnemedb.langgraph
    archive = subprocess.check_output(["git", "archive", f"{RELEASE_COMMITS[version]}:clients/python/src"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=directory, check=True)
    specification = importlib.util.spec_from_file_location("baseline", directory / "mnemedb/__init__.py")
    assert specification and specification.loader
    sys.modules["baseline"] = importlib.util.module_from_spec(specification)
    specification.loader.exec_module(sys.modules["baseline"])
    return importlib.import_module("baseline.langgraph")


def alternate(operations: list[Operation], options: argparse.Namespace, calls: int = 1) -> list[Rounds]:
    """Returns the times of each operation. They take turns, in runs of a multiple of `calls`."""
    times: list[Rounds] = [[] for _ in operations]

    async def measure(operation: Operation, seconds: float) -> list[float]:
        samples: list[float] = []
        end = time.perf_counter() + seconds
        while (began := time.perf_counter()) < end or not samples or len(samples) % calls:
            if inspect.iscoroutine(result := operation()):
                await result
            samples.append((time.perf_counter() - began) * 1000)
        return samples

    for operation in operations:
        LOOP.run_until_complete(measure(operation, 0))
    for number in range(options.rounds):
        for operation, rounds in list(zip(operations, times))[:: -1 if number % 2 else 1]:
            rounds.append(LOOP.run_until_complete(measure(operation, options.seconds)))
    return times


def print_head(*columns: str) -> None:
    """The last column is compared with each of the others."""
    ratios = ["ratio of p50"] if len(columns) == 2 else [f"p50 to {column}" for column in columns[:-1]]
    print(f"\n| p50 / p95 ms | {' | '.join([*columns, *ratios])} |\n|---|{'---:|' * (len(columns) + len(ratios))}")


def print_row(name: str, times: list[Rounds]) -> None:
    pooled = (sorted(itertools.chain(*rounds)) for rounds in times)
    cells = [f"{statistics.median(samples):.2f} / {samples[int(len(samples) * 0.95)]:.2f}" for samples in pooled]
    *others, last = ([statistics.median(samples) for samples in rounds] for rounds in times)
    print(f"| {name} | {' | '.join(cells + [paired_ratio(last, other) for other in others])} |", flush=True)


def checked(result: Any, is_right: Callable[[Any], object], what: str) -> Awaitable[None] | None:
    """Checks the result of a blocking or an asynchronous call."""

    async def later() -> None:
        require(is_right(await result), what)

    if inspect.iscoroutine(result):
        return later()
    require(is_right(result), what)
    return None


def store_operations(store: BaseStore, async_store: BaseStore, count: int) -> dict[str, Operation]:
    """Fills a store. Only one operation indexes its value, which PostgresStore cannot do without a service."""
    chance, text = random.Random(2), sentence(36)

    def item(number: int) -> tuple[tuple[str, ...], str, dict[str, Any]]:
        return ("users", f"u{number % USERS}"), f"k{number}", {"kind": f"c{number // USERS % KINDS}", "text": text}

    def get(call: Callable[..., object]) -> object:
        namespace, key, value = item(chance.randrange(count))
        return checked(call(namespace, key), lambda found: found and found.value == value, "get")

    def search() -> None:
        namespace, _, value = item(chance.randrange(count))
        found = store.search(namespace, filter={"kind": value["kind"]}, limit=10)
        require(found and all(row.value == value for row in found), "search")

    for first in range(0, count, 1000):
        store.batch(PutOp(*item(number), index=False) for number in range(first, min(first + 1000, count)))
    return {
        "get": lambda: get(store.get),
        "async get": lambda: get(async_store.aget),
        f"filtered search among {count // USERS} items, limit 10": search,
        "put": lambda: store.put(*item(chance.randrange(count)), index=False),
        "async put": lambda: async_store.aput(*item(chance.randrange(count)), index=False),
        "put, which Mneme also indexes by words": lambda: store.put(*item(chance.randrange(count))),
    }


def turn(checkpointer: BaseCheckpointSaver[Any], method: str) -> Operation:
    """A turn of a chat adds 1.2 KB of text. Each thread has `TURNS` turns."""
    question, answer, numbers = sentence(30), sentence(140), itertools.count()
    builder = StateGraph(MessagesState)
    builder.add_node("model", lambda state: {"messages": [("ai", answer)]})
    call = getattr(builder.add_edge(START, "model").compile(checkpointer=checkpointer), method)

    def run() -> object:
        thread, earlier = divmod(next(numbers), TURNS)
        state = call({"messages": [("user", question)]}, {"configurable": {"thread_id": f"{method}{thread}"}})
        return checked(state, lambda state: len(state["messages"]) == 2 * (earlier + 1), "a turn")

    return run


def compare(directory: Path, options: argparse.Namespace) -> None:
    with ExitStack() as stack:
        database = stack.enter_context(postgres(directory))
        store, saver = (stack.enter_context(kind.from_conn_string(database)) for kind in (PostgresStore, PostgresSaver))
        store.setup()
        saver.setup()
        later = AsyncExitStack()
        stack.callback(lambda: LOOP.run_until_complete(later.aclose()))
        async_store, async_saver = (
            LOOP.run_until_complete(later.enter_async_context(kind.from_conn_string(database)))
            for kind in (AsyncPostgresStore, AsyncPostgresSaver))
        systems = {f"PostgreSQL {store.conn.info.server_version // 10000}": (store, async_store, saver, async_saver)}
        builds: dict[str, tuple[str, ModuleType]] = {}
        if options.baseline:
            builds["baseline"] = (options.baseline, baseline_adapters(options.baseline, directory))
        builds["Mneme"] = (MNEME, mnemedb.langgraph)
        for name, (mneme, adapters) in builds.items():
            url = stack.enter_context(node(directory, mneme=mneme))
            systems[name] = tuple(kind(url) for kind in [adapters.Store] * 2 + [adapters.Checkpointer] * 2)
        operations = [store_operations(*system[:2], 10 * options.size) for system in systems.values()]
        store.conn.execute("VACUUM ANALYZE")
        print_head(*systems)
        for name in operations[0]:
            print_row(name, alternate([each[name] for each in operations], options))
        for name, place, method in (("checkpointed turn", 2, "invoke"), ("async checkpointed turn", 3, "ainvoke")):
            turns = [turn(system[place], method) for system in systems.values()]
            print_row(name, alternate(turns, options, calls=TURNS))


def fill(url: str, count: int, *, has_texts: bool = False) -> mnemedb.Records:
    records = mnemedb.connect(url, timeout=300).records
    for first in range(0, count, 1000):
        texts = {f"k{number}": sentence(12) for number in range(first, min(first + 1000, count))}
        records.write(mnemedb.Put(f"{count}", k, text, text=text if has_texts else None) for k, text in texts.items())
    return records


def get_among(url: str, count: int) -> Operation:
    records, chance = fill(url, count), random.Random(3)
    return lambda: require(records.get(f"{count}", f"k{chance.randrange(count)}"), "get")


def query_among(url: str, count: int, mode: str) -> Operation:
    """Returns once every text has its vector, if the node has a model."""
    records, fewest, deadline = fill(url, count, has_texts=True), count + 1, 0.0
    body = {"reads": [{"space": [f"{count}"], "query": "tea", "limit": 1}]}
    while fewest:
        [result] = httpx.post(f"{url}/api/v2/read", json=body, trust_env=False, timeout=300).json()["results"]
        pending = result.get("pending_vectors", 0) if result["mode"] == mode else count
        if pending < fewest:
            fewest, deadline = pending, time.monotonic() + 120
        elif time.monotonic() > deadline:
            sys.exit(f"frameworks: the node has stopped computing vectors, with {pending} texts left")
        # The last pause is for the few vectors that a query computes itself, and so does not report as pending.
        time.sleep(2 if mode == "hybrid" else 0)
    return lambda: require(records.find(f"{count}", query=sentence(4), limit=10), "query")


def scale(directory: Path, options: argparse.Namespace) -> None:
    few, more, most = options.size, 10 * options.size, 100 * options.size
    with node(directory) as small, node(directory) as large:
        print_head(f"{few} records", f"{most} records")
        print_row("get by key", alternate([get_among(small, few), get_among(large, most)], options))
    print_head(f"{few} texts", f"{more} texts")
    for name, mode in (("query by words", "keyword"), ("query by words and meaning", "hybrid")):
        if mode == "hybrid" and subprocess.call([os.environ["MNEME"], "model", "fetch", "all-MiniLM-L6-v2"], stdout=2):
            sys.exit(f"The {name} was not measured: the embedding model cannot be fetched.")
        with node(directory, has_model=mode == "hybrid") as url:
            print_row(name, alternate([query_among(url, count, mode) for count in (few, more)], options))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("directory", help="where a directory for the data is made and removed")
    parser.add_argument("--rounds", type=int, default=6, help="the one that goes first changes from round to round")
    parser.add_argument("--seconds", type=float, default=0.3, help="of one operation in one round")
    parser.add_argument("--size", type=int, default=1000, help="the fewest records; others are 10 and 100 times this")
    parser.add_argument("--baseline", help="another executable of mneme, to measure beside this one")
    options = parser.parse_args()
    if min(options.rounds, options.seconds, options.size) <= 0:
        parser.error("--rounds, --seconds and --size must be above 0")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    os.makedirs(options.directory, exist_ok=True)
    print("## Records, and LangGraph beside PostgreSQL\n")
    print(f"{options.rounds} rounds of {options.seconds} s, {os.cpu_count()} cores, {10 * options.size} stored items.")
    with tempfile.TemporaryDirectory(dir=os.path.abspath(options.directory)) as directory:
        compare(Path(directory), options)
        scale(Path(directory), options)


if __name__ == "__main__":
    main()
