"""A real node with short runs and a wrong clock. MNEME names the executable, and the clock shim is in MNEME_BUILD."""

import ctypes
import sqlite3
import sys
import time
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from operations import LIBRARIES  # noqa: E402
from processes import Node, Sandbox, until  # noqa: E402

HOUR = 3_600
DAY = 24 * HOUR
LIBRARY = f"{LIBRARIES}/libClockShim.so"


def start(sandbox: Sandbox, seconds_ahead: int, *flags: str) -> Node:
    """Returns a node that has agreed on the time, and has had a moment to remove what is due."""
    state = str(sandbox.home / "clock")
    assert ctypes.CDLL(LIBRARY).clock_shim_set(state.encode(), (ctypes.c_int64 * 4)(seconds_ahead * 10**9)) == 0
    sandbox.environment |= {"LD_PRELOAD": LIBRARY, "CLOCK_SHIM_STATE": state}
    node = Node(sandbox, "--archive-max-days=7", *flags, data=str(sandbox.home / "data"))
    until("the agreed time", lambda: node.call("GET", "/cluster/v1/status")["clock"]["agreed_seconds_ago"] is not None)
    time.sleep(2)
    return node


def stop(node: Node) -> set[str]:
    """Returns what is still stored."""
    node.child.terminate()
    node.child.wait()
    node.kill()
    queries = {"history": "changes WHERE length(before) > 0", "archive": "archive", "record": "records"}
    with closing(sqlite3.connect(f"file:{next(Path(node.data).rglob('state.db'))}?mode=ro", uri=True)) as database:
        return {name for name, rows in queries.items() if database.execute(f"SELECT 1 FROM {rows}").fetchone()}


def main(sandbox: Sandbox) -> None:
    everything = {"history", "archive", "record"}
    node = start(sandbox, 0)
    node.call("DELETE", f"/api/v1/memories/{node.store('deleted')}")
    node.call("POST", "/api/v1/archive", {"ids": [node.store("archived")]})
    step = {"op": "put", "space": ["team"], "key": "k", "value": 1, "ttl_secs": 7 * DAY}
    node.call("POST", "/api/v2/write", {"steps": [step]})
    assert stop(node) == everything
    # Four days pass. Then the clock is four days ahead in two runs, in each of which something is written.
    for seconds in (4 * DAY, 8 * DAY, 8 * DAY + HOUR):
        node = start(sandbox, seconds)
        node.store(f"at {seconds}", tier="long")
        assert (left := stop(node)) == everything, f"only {left} is left, with the clock {seconds} s ahead"
    # The clock was right after all. No run is as long as the interval, but together they are.
    for run in range(10):
        if not stop(start(sandbox, (9 + run) * DAY, "--gc-interval=15")):
            return
    raise AssertionError("short runs do not free the space")


if __name__ == "__main__":
    with Sandbox() as home:
        main(home)
    print("ok")
