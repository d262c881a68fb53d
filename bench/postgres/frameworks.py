"""Times LangGraph on one node beside LangGraph on one PostgreSQL server, and records by their number, as Markdown.

One blocking client calls each server over TCP on loopback. Both servers have their default durability.
"""

import argparse
import glob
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
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import httpx
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.checkpoint.postgres import PostgresSaver  # type: ignore[import-not-found]
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.base import BaseStore, PutOp
from langgraph.store.postgres import PostgresStore  # type: ignore[import-not-found]

import mnemedb
from mnemedb.langgraph import Checkpointer, Store

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "Tests/Integration"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Node, Sandbox, free_port  # noqa: E402
from ratios import paired_ratio  # noqa: E402

Operation = Callable[[], object]
# The milliseconds of each call, by round.
Rounds = list[list[float]]

USERS, KINDS, TURNS = 10, 20, 10
WORDS = """apple autumn bicycle book bread bridge budget cat coffee concert contract daughter dentist dinner doctor
engine evening flight forest friend garden guitar holiday hotel invoice island kitchen laptop letter library market
meeting morning mountain museum office painting passport pizza printer project rain recipe river salary school server
shoes sister station summer tea teacher tennis ticket train village wedding window winter""".split()
WORD_CHANCE = random.Random(1)


def sentence(length: int) -> str:
    return " ".join(WORD_CHANCE.choices(WORDS, k=length))


def require(is_right: object, what: str) -> None:
    if not is_right:
        sys.exit(f"frameworks: {what} gave a wrong result")


@contextmanager
def node(directory: Path, *, has_model: bool = False) -> Iterator[str]:
    """Runs one node, and yields its URL."""
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    with Sandbox(directory) as sandbox:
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


def alternate(operations: list[Operation], options: argparse.Namespace, calls: int = 1) -> list[Rounds]:
    """Returns the times of each operation. They take turns, in runs of a multiple of `calls`."""
    times: list[Rounds] = [[] for _ in operations]
    for operation, _ in itertools.product(operations, range(calls)):
        operation()
    for number in range(options.rounds):
        for operation, rounds in list(zip(operations, times))[:: -1 if number % 2 else 1]:
            samples: list[float] = []
            end = time.perf_counter() + options.seconds
            while (began := time.perf_counter()) < end or not samples or len(samples) % calls:
                operation()
                samples.append((time.perf_counter() - began) * 1000)
            rounds.append(samples)
    return times


def print_head(*columns: str) -> None:
    print(f"\n| p50 / p95 ms | {' | '.join(columns)} | ratio of p50 |\n|---|---:|---:|---:|")


def print_row(name: str, times: list[Rounds]) -> None:
    pooled = (sorted(itertools.chain(*rounds)) for rounds in times)
    cells = (f"{statistics.median(samples):.2f} / {samples[int(len(samples) * 0.95)]:.2f}" for samples in pooled)
    first, second = ([statistics.median(samples) for samples in rounds] for rounds in times)
    print(f"| {name} | {' | '.join(cells)} | {paired_ratio(second, first)} |", flush=True)


def store_operations(store: BaseStore, count: int) -> dict[str, Operation]:
    """Fills a store. Only the last operation indexes its value, which PostgresStore cannot do without a service."""
    chance, text = random.Random(2), sentence(36)

    def item(number: int) -> tuple[tuple[str, ...], str, dict[str, Any]]:
        return ("users", f"u{number % USERS}"), f"k{number}", {"kind": f"c{number // USERS % KINDS}", "text": text}

    def get() -> None:
        namespace, key, value = item(chance.randrange(count))
        found = store.get(namespace, key)
        require(found and found.value == value, "get")

    def search() -> None:
        namespace, _, value = item(chance.randrange(count))
        found = store.search(namespace, filter={"kind": value["kind"]}, limit=10)
        require(found and all(row.value == value for row in found), "search")

    for first in range(0, count, 1000):
        store.batch(PutOp(*item(number), index=False) for number in range(first, min(first + 1000, count)))
    return {
        "get": get,
        f"filtered search among {count // USERS} items, limit 10": search,
        "put": lambda: store.put(*item(chance.randrange(count)), index=False),
        "put, which Mneme also indexes by words": lambda: store.put(*item(chance.randrange(count))),
    }


def turn(checkpointer: BaseCheckpointSaver[Any]) -> Operation:
    """A turn of a chat adds 1.2 KB of text. Each thread has `TURNS` turns."""
    question, answer, numbers = sentence(30), sentence(140), itertools.count()
    builder = StateGraph(MessagesState)
    builder.add_node("model", lambda state: {"messages": [("ai", answer)]})
    graph: Any = builder.add_edge(START, "model").compile(checkpointer=checkpointer)

    def run() -> None:
        thread, earlier = divmod(next(numbers), TURNS)
        state = graph.invoke({"messages": [("user", question)]}, {"configurable": {"thread_id": f"t{thread}"}})
        require(len(state["messages"]) == 2 * (earlier + 1), "a turn")

    return run


def compare(directory: Path, options: argparse.Namespace) -> None:
    with ExitStack() as stack:
        database, url = stack.enter_context(postgres(directory)), stack.enter_context(node(directory))
        store, saver = (stack.enter_context(kind.from_conn_string(database)) for kind in (PostgresStore, PostgresSaver))
        store.setup()
        saver.setup()
        theirs, ours = (store_operations(each, 10 * options.size) for each in (store, Store(url)))
        store.conn.execute("VACUUM ANALYZE")
        print_head(f"PostgreSQL {store.conn.info.server_version // 10000}", "Mneme")
        for name in ours:
            print_row(name, alternate([theirs[name], ours[name]], options))
        print_row("checkpointed turn", alternate([turn(saver), turn(Checkpointer(url))], options, calls=TURNS))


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
