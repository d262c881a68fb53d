"""Measures the rate and quality of recall with the real models, for several numbers of clients.

usage: concurrency.py DIRECTORY MNEME [BASELINE]
"""
import functools
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import locomo
from mneme_store import MODES, MnemeStore, Sandbox

CLIENTS = [1, 4, 16]


def measure(
    store: MnemeStore, search: locomo.Search, questions: list[locomo.Question], clients: int, first: list[list[str]]
) -> list[str]:
    """`first` holds the results of the first measurement with these settings, or else gets them."""
    cpu_start = store.node.cpu_seconds()
    start = time.monotonic()
    with ThreadPoolExecutor(clients) as pool:
        answers = list(pool.map(functools.partial(locomo.ask, search), questions))
    rate = len(answers) / (time.monotonic() - start)
    cpu_milliseconds = 1000 * (store.node.cpu_seconds() - cpu_start) / len(answers)
    reranked = store.modes[-len(answers):].count("hybrid+rerank") / len(answers)
    first[:] = first or [answer.turns for answer in answers]
    changed = sum(answer.turns != turns for answer, turns in zip(answers, first))
    return [f"{rate:.0f}", *locomo.figures(answers), f"{cpu_milliseconds:.1f}", f"{100 * reranked:.0f} %", str(changed)]


def main(directory: str, *executables: str) -> None:
    conversations, questions = locomo.read()
    print(f"## Recall with the models\n\nEach row asks the {len(questions)} questions of LoCoMo once.\n")
    locomo.print_heading(
        "recall", "clients", "recalls/s", *locomo.COLUMNS, "the node's CPU ms", "reranked",
        "orders unlike one client's")
    for prefix, executable in zip(["", "baseline, "], executables):
        with Sandbox(directory, executable) as sandbox:
            store = MnemeStore(sandbox)
            store.load(conversations)
            first: dict[str, list[list[str]]] = {name: [] for name in MODES}
            for clients in CLIENTS:
                for name, fields in MODES.items():
                    search = store.restart(fields)
                    locomo.warm_up(search, conversations)
                    locomo.print_row(prefix + name, clients, *measure(store, search, questions, clients, first[name]))


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    main(*sys.argv[1:])
