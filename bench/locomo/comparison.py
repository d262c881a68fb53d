"""Prints the quality, latency and load time of each store on LoCoMo. `run` prepares its environment."""
import sys
import time

import locomo
import other_stores
from mneme_store import MODES, MnemeStore, Sandbox


def main(executable: str) -> None:
    conversations, questions = locomo.read()

    def report(name: str, search: locomo.Search, load_seconds: float) -> None:
        locomo.warm_up(search, conversations)
        answers = [locomo.ask(search, question) for question in questions]
        locomo.print_row(name, *locomo.figures(answers), f"{load_seconds:.0f}")

    print(f"## LoCoMo\n\n{sum(map(len, conversations.values()))} turns and {len(questions)} questions.\n")
    locomo.print_heading("store", *locomo.COLUMNS, "load, s")
    with Sandbox(locomo.DOWNLOAD.parent, executable) as sandbox:
        store = MnemeStore(sandbox)
        start = time.monotonic()
        store.load(conversations)
        seconds = time.monotonic() - start
        for name, fields in MODES.items():
            report(f"Mneme, {name}", store.restart(fields), seconds)
        sandbox.kill_all()

        for open_store in other_stores.open_chroma, other_stores.open_mem0, other_stores.open_lancedb:
            load = open_store(sandbox.home, conversations)
            start = time.monotonic()
            searches = load()
            seconds = time.monotonic() - start
            for name, search in searches.items():
                report(name, search, seconds)


if __name__ == "__main__":
    main(sys.argv[1])
