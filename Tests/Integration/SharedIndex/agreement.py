"""Measures how well the shared index chooses the shards of a recall. `make eval-index` runs it.

The development set of mneme-eval is spread over a fleet, and each question is asked without a namespace: once through
the index, and once of all shards. It fails if the default ranking agrees in less than 95 % of the first ten hits.
"""

import argparse
import collections
import contextlib
import json
import statistics
import subprocess
import sys
import time
from typing import Any

from servers import BUILD, MODELS, Indexer, Node, Postgres, free_port, until

AGREEMENT_MIN = 0.95
IMPORT_ROWS_MAX = 500


def run(postgres: Postgres, root: Node, *command: str) -> None:
    variables = {"MNEME_ENDPOINTS": root.endpoint, "MNEME_INDEX_POSTGRES": "postgresql:///postgres"}
    subprocess.run(command, env=postgres.environment | variables, stdout=subprocess.DEVNULL, check=True)


def load(postgres: Postgres, nodes: list[Node], rows: list[Any]) -> None:
    """Makes a fleet of the nodes, and deals the namespaces to its shards in turn."""
    root = nodes[0]
    for number, node in enumerate(nodes[1:], 2):
        run(postgres, root, "mneme", "fleet", "add", f"s{number}", f"http://{node.endpoint}")
    memories = collections.defaultdict(list)
    for row in rows:
        if "content" in row:
            memories[row["namespace"]].append(row)
    # Parents come first, because a move takes a whole subtree.
    for turn, namespace in enumerate(sorted(memories)):
        shard = f"s{turn % len(nodes) + 1}"
        if shard != "s1" or any(namespace.startswith(parent + "/") for parent in memories):
            run(postgres, root, "mneme", "fleet", "place", namespace, "--shard", shard)
    for own in memories.values():
        for start in range(0, len(own), IMPORT_ROWS_MAX):
            batch = own[start:start + IMPORT_ROWS_MAX]
            assert root.call("POST", "/api/v1/import", {"memories": batch})["imported"] == len(batch)
    for row in rows:
        if "relation" in row:
            root.call("POST", "/api/v1/links", row)
    print(f"{sum(map(len, memories.values()))} memories in {len(memories)} namespaces on {len(nodes)} shards")


def recall(node: Node, question: str, **options: object) -> Any:
    return node.call("POST", "/api/v1/recall", dict(options, context=question, touch=False))


def measure(node: Node, shards: int, questions: list[Any], ranking: str) -> float:
    """Prints a row of the table, and returns the share of the first ten of all shards that the index also gives."""
    shared, expected, asked = 0, 0, []
    found: dict[bool, list[float]] = {False: [], True: []}
    seconds: dict[bool, list[float]] = {False: [], True: []}
    for question in questions:
        hits, evidence = {}, set(question["evidence"])
        for everywhere in (False, True):
            began = time.monotonic()
            answer = recall(node, question["question"], ranking=ranking, all_shards=everywhere)
            seconds[everywhere].append(time.monotonic() - began)
            hits[everywhere] = {memory["id"] for memory in answer["memories"]}
            found[everywhere].append(len(hits[everywhere] & evidence) / len(evidence))
            if not everywhere:
                asked.append(shards - answer.get("shards_skipped", 0))
        shared += len(hits[False] & hits[True])
        expected += len(hits[True])
    chosen = [count for count in asked if count < shards] or [shards]
    print(
        f"{ranking}: {len(questions)} questions, agreement {100 * shared / expected:.1f} %; "
        f"{statistics.mean(chosen):.1f} shards asked, at most {max(chosen)}, and all for {asked.count(shards)}")
    for everywhere, name in [(False, "through the index"), (True, "of all shards")]:
        print(
            f"  {name}: R@10 {100 * statistics.mean(found[everywhere]):.1f}, "
            f"median {1000 * statistics.median(seconds[everywhere]):.0f} ms", flush=True)
    # A recall that asks all shards agrees with itself, so an index that times out would otherwise pass.
    if 2 * asked.count(shards) > len(asked):
        sys.exit("the index chose the shards for less than half of the questions; run this on a quieter machine")
    return shared / expected


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--shards", type=int, default=32)
    parser.add_argument("--chosen", type=int, default=16, help="the nodes' --shared-index-shards")
    parser.add_argument("--memories", type=int, default=4000, help="the least size of the set")
    parser.add_argument("--questions", type=int, default=120, help="how many to ask, evenly spread over the set")
    arguments = parser.parse_args()
    with contextlib.closing(Postgres("fsync=off", f"max_connections={arguments.shards + 20}")) as postgres:
        postgres.environment["MNEME_INDEX_KEY"] = "key"
        path, address = postgres.home / "set.jsonl", f"127.0.0.1:{free_port()}"
        sizes = ["--memories", str(arguments.memories), "--questions", "20", "--conversations", "1"]
        subprocess.run(
            [BUILD / "mneme-eval", "--split", "development", *sizes, "--write", path], stdout=subprocess.DEVNULL,
            check=True)
        rows = [json.loads(line) for line in path.read_bytes().splitlines()]
        flags = ["--shared-index", f"http://{address}", "--shared-index-shards", str(arguments.chosen)]
        nodes = [Node(postgres, *flags, "--rerank", "off", models=MODELS) for _ in range(arguments.shards)]
        load(postgres, nodes, rows)
        Indexer(postgres, nodes[0].endpoint, "postgresql:///postgres", "--listen", address)
        run(postgres, nodes[0], "mneme-index", "wait", "--vectors", "--timeout", "1800")
        pending = "SELECT count(*) FROM mneme.vectors_1 WHERE NOT indexed"
        until("the HNSW index", lambda: postgres.sql("postgres", pending) == "0", seconds=600)
        until("the index is used", lambda: "shards_skipped" in recall(nodes[0], "birthday"))
        every = [row for row in rows if "question" in row]
        count = min(arguments.questions, len(every))
        questions = [every[number * len(every) // count] for number in range(count)]
        agreement = measure(nodes[0], len(nodes), questions, "default")
        measure(nodes[0], len(nodes), questions, "keyword")
    if agreement < AGREEMENT_MIN:
        sys.exit(f"the default ranking agrees in less than {100 * AGREEMENT_MIN:.0f} % of the first ten")


if __name__ == "__main__":
    main()
