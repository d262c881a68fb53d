"""Measures one node with a million memories and their vectors, and prints Markdown.

The builds do each step at the same time, so CPU times are comparable, and wall times depend on the free cores. Recalls
take turns. The filled stores are kept, and each run works on copies.
"""

import argparse
import asyncio
import ctypes
import mmap
import os
import random
import shutil
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import corpus
import mixed
import rows

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "Tests/Integration"))
from processes import MNEME, Node, Process, Sandbox, free_port, request, until  # noqa: E402

# A kept store has recorded its ports. The nodes' ports for peers follow this one.
EMBEDDER_PORT = 25800
STEP_SECONDS = 3600
NAMESPACE_SIZE = 1000
QUESTIONS = 200
SYS_PROCESS_MADVISE = 440
MADV_PAGEOUT = 21
Recall = Callable[[str | None, str], list[str]]


def memory(number: int, count: int) -> mixed.Memory:
    return f"users/u{number % (count // NAMESPACE_SIZE)}", f"note{number}", corpus.content(random.Random(number))


def batches(count: int) -> Iterator[list[mixed.Memory]]:
    for first in range(0, count, mixed.BATCH):
        yield [memory(number, count) for number in range(first, min(count, first + mixed.BATCH))]


@contextmanager
def cached(directories: list[Path]) -> Iterator[None]:
    """Keeps files in the page cache. Reading them is not enough, because some machines reclaim idle pages at once."""
    with ExitStack() as stack:
        for path in (path for directory in directories for path in directory.rglob("*")):
            if path.is_file() and path.stat().st_size > 1 << 20:
                with path.open("r+b") as file:
                    pages = stack.enter_context(mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED | mmap.MAP_POPULATE))
                if ctypes.CDLL(None).mlock(ctypes.byref(ctypes.c_char.from_buffer(pages)), ctypes.c_size_t(len(pages))):
                    print(f"million: cannot lock {path.name} in the page cache; see ulimit -l", file=sys.stderr)
        yield


class Build:
    """One executable with its node."""

    def __init__(self, name: str, sandbox: Sandbox, kept: Path, raft_port: int, count: int) -> None:
        self.name = name
        self.sandbox = sandbox
        self.kept = kept
        self.raft_port = raft_port
        self.count = count
        self.data = sandbox.home / "data"
        self.port = free_port()
        self.nodes: list[Node] = []
        self.failures: list[str] = []

    def serve(self, *flags: str, port: int, data: str = "") -> None:
        # An empty cache, so that the node loads no built-in model.
        self.nodes.append(Node(self.sandbox, *flags, port=port, data=data, models=str(self.sandbox.home / "cache")))

    def run(self, *words: str, attempts: int = 1) -> None:
        self.sandbox.run(*words, f"--endpoints=127.0.0.1:{self.port}", attempts=attempts)

    def wait_for_vectors(self, is_done: Callable[[Any], bool]) -> None:
        def look() -> bool:
            vectors = self.nodes[-1].call("GET", "/cluster/v1/status").get("vectors")
            time.sleep(1)
            return bool(vectors) and is_done(vectors)

        until("the vectors", look, STEP_SECONDS)

    def wait_until_quiet(self) -> None:
        used = -1.0
        while (now := self.nodes[0].cpu_seconds()) > used + 0.3:
            used = now
            time.sleep(5)

    def start(self) -> None:
        self.serve(f"--raft-port={self.raft_port}", port=self.port, data=str(self.data))
        until("the start", lambda: request(self.port, "GET", "/readyz")[0] == 200, STEP_SECONDS)

    def kill(self) -> None:
        while self.nodes:
            self.nodes.pop().kill()

    def fill(self) -> None:
        self.start()
        self.run("model", "use", "bench", f"--endpoint=http://127.0.0.1:{EMBEDDER_PORT}/v1", attempts=30)
        for batch in batches(self.count):
            body = [mixed.MnemeClient.body(row) | {"tier": "long"} for row in batch]
            assert not self.nodes[0].call("POST", "/api/v1/memories/bulk", body)["errors"]
        self.wait_for_vectors(lambda vectors: vectors["count"] >= self.count)
        self.wait_until_quiet()

    def copy_kept_store(self) -> None:
        if self.nodes:
            self.nodes[0].child.terminate()
            self.nodes[0].child.wait()
            self.kill()
            for index_file in self.data.rglob("vectors-*"):
                index_file.unlink()
            self.data.rename(self.kept)
        shutil.copytree(self.kept, self.data)

    def recall(self, namespace: str | None, question: str) -> list[str]:
        query = {"namespace": namespace, "context": question, "touch": False, "rerank": False}
        answer = self.nodes[0].call("POST", "/api/v1/recall", query)
        assert answer["mode"] == "hybrid", answer.get("hint")
        return [hit["title"] for hit in answer["memories"]]

    def build_graph(self) -> None:
        self.recall(None, corpus.WORDS[-1])
        self.wait_for_vectors(lambda vectors: vectors["unlinked"] == 0)
        self.wait_until_quiet()

    def drop_page_cache(self) -> None:
        pid = self.nodes[0].child.pid
        process = os.pidfd_open(pid)
        for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
            if str(self.data) in line:
                start, end = (int(address, 16) for address in line.split()[0].split("-"))
                extent = (ctypes.c_size_t * 2)(start, end - start)
                if ctypes.CDLL(None).syscall(SYS_PROCESS_MADVISE, process, extent, 1, MADV_PAGEOUT, 0) == -1:
                    print("million: without CAP_SYS_NICE, mapped files stay in the page cache", file=sys.stderr)
        os.close(process)
        for path in filter(Path.is_file, self.data.rglob("*")):
            with path.open() as file:
                os.fsync(file)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def list_all(self) -> None:
        for path in "namespaces", "taxonomy", "memories", "memories?tags=none", f"search?q={corpus.WORDS[0]}":
            self.nodes[0].call("GET", f"/api/v1/{path}")

    def add_node(self) -> None:
        self.serve(f"--join=http://127.0.0.1:{self.port}", "--learner", f"--raft-port={free_port()}", port=free_port())
        self.wait_for_vectors(lambda vectors: vectors["count"] >= self.count)
        self.nodes[-1].logged("installed a snapshot")

    def back_up(self) -> None:
        self.run("backup", "backup.tar")
        (self.sandbox.home / "backup.tar").unlink()

    def erase(self) -> None:
        first = self.nodes[0].call("GET", "/api/v1/memories?namespace=users/u0&limit=1")["memories"][0]
        self.run("erase", "--yes", f"--wait={STEP_SECONDS}", first["id"])

    def send_small_requests(self, done: threading.Event) -> None:
        while not done.wait(0.5):
            try:
                self.nodes[0].store("small", str(time.time()), namespace="small")
                self.recall("small", corpus.WORDS[0])
            except (AssertionError, OSError) as error:
                self.failures.append(f"a small request failed: {error}")

    def measure(self, step: Callable[["Build"], object], has_client: bool) -> str:
        """Returns the CPU time of all nodes, the wall time, and the peak of private memory in one node."""
        used = sum(node.cpu_seconds() for node in self.nodes)
        began = time.monotonic()
        earlier_failures = len(self.failures)
        done = threading.Event()
        peak = 0
        with ThreadPoolExecutor() as pool:
            result = pool.submit(step, self)
            result.add_done_callback(lambda _: done.set())
            if has_client:
                pool.submit(self.send_small_requests, done)
            is_done = False
            while not is_done:
                is_done = done.wait(0.1)
                peak = max([peak, *(node.mebibytes("RssAnon") for node in self.nodes)])
        if has_client and result.exception():
            self.failures.append(str(result.exception()))
        else:
            result.result()
        used = sum(node.cpu_seconds() for node in self.nodes) - used
        failed = len(self.failures) - earlier_failures
        return f"{used:.2f} / {time.monotonic() - began:.1f} / {peak}" + (f", {failed} failures" if failed else "")


def start_postgres(directory: Path, count: int, stack: ExitStack) -> Recall:
    runner = stack.enter_context(asyncio.Runner())
    is_filled = (directory / "filled").exists()
    if not is_filled:
        shutil.rmtree(directory, ignore_errors=True)
    stack.callback(mixed.script, "postgres/cluster", "stop", str(directory))
    mixed.script("postgres/cluster", "restart-single" if is_filled else "start-single", str(directory))
    system = mixed.Postgres(directory, rows.ROWS["single"], EMBEDDER_PORT)
    if not is_filled:
        runner.run(system.execute(system.row.schema))
    client = runner.run(system.connect(0))
    stack.callback(lambda: runner.run(client.close()))
    if not is_filled:
        for batch in batches(count):
            runner.run(client.fill(batch))
        runner.run(system.prepare(set()))
        (directory / "filled").touch()
    return lambda namespace, question: runner.run(client.recall(namespace or "", question))


def time_recalls(systems: dict[str, Recall], count: int, is_wide: bool, rounds: int) -> dict[str, str]:
    """Each round asks new questions about the same memories. The first of several rounds does not count."""
    chance = random.Random(rounds)
    wanted = [memory(chance.randrange(count), count) for _ in range(QUESTIONS)]
    results: dict[str, list[tuple[float, bool]]] = {name: [] for name in systems}
    for namespace, title, content in wanted * rounds:
        question = corpus.question(chance, content)
        for name in chance.sample(list(systems), len(systems)):
            began = time.perf_counter()
            titles = systems[name](None if is_wide else namespace, question)
            results[name].append((1000 * (time.perf_counter() - began), title in titles))
    cells = {}
    for name, all_rounds in results.items():
        times, found = zip(*(all_rounds[QUESTIONS:] or all_rounds))
        shares = statistics.quantiles(times, n=20)
        cells[name] = f"{shares[9]:.1f} / {shares[18]:.1f} ms, {statistics.mean(found):.0%} found"
    return cells


def compare(builds: list[Build], peers: dict[str, Recall], peer_files: list[Path], count: int) -> None:
    names = [build.name for build in builds] + list(peers)
    recalls: dict[str, Recall] = {build.name: build.recall for build in builds}

    def show(label: str, cells: dict[str, str]) -> None:
        print(f"| {label} |", " | ".join(cells.get(name, "") for name in names), "|", flush=True)

    def each(work: Callable[[Build], Any]) -> dict[str, Any]:
        with ThreadPoolExecutor() as pool:
            return dict(zip(names, pool.map(work, builds)))

    def step(label: str, work: Callable[[Build], object], has_client: bool = False) -> None:
        show(label, each(lambda build: build.measure(work, has_client)))

    print(f"{count:,} memories. A step has CPU s / wall s / peak private MiB, and a recall p50 / p95.\n")
    show("step", {name: name for name in names})
    show("---", dict.fromkeys(names, "---:"))
    show("Fill", each(lambda build: "kept" if build.kept.exists() else build.measure(Build.fill, False)))
    each(Build.copy_kept_store)
    step("Start without an index file", Build.start)
    each(Build.wait_until_quiet)
    step("Building the graph", Build.build_graph, has_client=True)
    with cached([build.data / "store" for build in builds] + peer_files):
        show("Recall in a namespace", time_recalls(recalls | peers, count, is_wide=False, rounds=6))
        show("Recall over all", time_recalls(recalls, count, is_wide=True, rounds=6))
    step("Steady", lambda _: time.sleep(5))
    step("`mneme stats`", lambda build: build.run("stats"))
    step("`mneme doctor`", lambda build: build.run("doctor"))
    step("Lists and a search", Build.list_all)
    for attempt in "first", "second", "third":
        each(Build.kill)
        step(f"Start after a kill, {attempt}", Build.start)
        each(Build.wait_until_quiet)
    each(Build.drop_page_cache)
    show("Recall in a namespace, cold", time_recalls(recalls, count, is_wide=False, rounds=1))
    busy = [Process(builds[0].sandbox, "sh", "-c", "while :; do :; done") for _ in os.sched_getaffinity(0)]
    step("`mneme backup`, on busy cores", Build.back_up, has_client=True)
    step("`mneme erase`, on busy cores", Build.erase, has_client=True)
    for process in busy:
        process.kill()
    step("Work after the erasure", Build.wait_until_quiet, has_client=True)
    # The erasure has removed the log, so the new node needs a snapshot.
    step("A second node joins", Build.add_node, has_client=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="the filled stores stay in its folder million-COUNT")
    parser.add_argument("--memories", type=int, default=1_000_000)
    parser.add_argument("--baseline", help="another executable of mneme")
    parser.add_argument("--no-postgres", action="store_true")
    options = parser.parse_args()
    if options.memories < NAMESPACE_SIZE:
        parser.error(f"--memories must be at least {NAMESPACE_SIZE}")
    kept = options.directory.resolve() / f"million-{options.memories}"
    with ExitStack() as stack:
        builds = []
        for port, (name, program) in enumerate([("Baseline", options.baseline), ("Mneme", MNEME)], EMBEDDER_PORT + 1):
            if program:
                sandbox = stack.enter_context(Sandbox(kept, program))
                builds.append(Build(name, sandbox, kept / name.lower(), port, options.memories))
        Process(sandbox, sys.executable, "-B", corpus.__file__, str(EMBEDDER_PORT)).logged("ready")
        peers = {}
        if not options.no_postgres:
            peers["PostgreSQL"] = start_postgres(kept / "postgres", options.memories, stack)
        compare(builds, peers, list(kept.glob("postgres/*/base")) if peers else [], options.memories)
    for build in builds:
        for failure in build.failures[:5]:
            print(f"million: {build.name}: {failure}", file=sys.stderr)
    return 1 if builds[-1].failures else 0


if __name__ == "__main__":
    sys.exit(main())
