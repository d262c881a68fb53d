"""Checks that `last-copies-stall` lasts until the election that it tests, when a node takes 4 s to start.

usage: slow_start.py BUILD
"""

import json
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Sandbox  # noqa: E402

BUILD = Path(sys.argv[1]).resolve()

with Sandbox() as sandbox:
    slow = sandbox.home / "slow"
    slow.write_text(f'#!/bin/sh\n[ "$1" != serve ] || LD_PRELOAD= sleep 4\nexec "{BUILD}/mneme" "$@"\n')
    slow.chmod(0o755)
    subprocess.run(
        [BUILD / "mneme-jepsen", "run", f"--mneme={slow}", f"--results={sandbox.home}/results", "--workload=set",
         "--nodes=3", "--rate=30", "--seconds=1", "--faults=last-copies-stall"], env=sandbox.environment, check=True)
    [history] = sandbox.home.glob("results/*/history.jsonl")
    events = [json.loads(line) for line in history.read_text().splitlines()]

# The node that the harness last saw as the leader, when each proven fault ended.
leader = None
strikes = []
for event in events:
    if event.get("f") == "leader":
        leader = event["v"]["node"]
    if event.get("f") == "end-last-copies-stall" and event["v"]["evidence"]:
        strikes.append(event["v"]["detail"]["led"])
        # Of the two nodes that are connected, only the witness has the last writes.
        assert [leader] == event["v"]["nodes"], (leader, event)
assert strikes == [False, True], strikes
