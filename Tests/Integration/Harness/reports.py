"""Checks what `mneme-jepsen` reports about a node that stays down, and about an approval that stores another text.

usage: reports.py BUILD
"""

import json
import re
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Process, Sandbox  # noqa: E402

BUILD = Path(sys.argv[1]).resolve()


def harness(sandbox: Sandbox, *words: str) -> Process:
    return Process(sandbox, str(BUILD / "mneme-jepsen"), *words, f"--results={sandbox.home}/results")


def a_dead_node_answers_nothing(sandbox: Sandbox) -> None:
    cluster = Cluster(sandbox, [[], [], []])
    cluster.run("cluster", "status", "--check", attempts=120)
    run = harness(sandbox, "external", f"--endpoints={cluster.endpoints}", "--rate=90", "--seconds=6")
    run.logged("cause faults now")
    time.sleep(1)
    cluster.nodes[1].kill()
    run.child.wait(300)
    assert "n2 did not respond at the end" in run.log(), run.log()
    page = next(sandbox.home.glob("results/*/report.html")).read_text()
    assert "refused, as the workload expects" in page
    assert re.findall(r"<strong>([^<]*)</strong> <button[^>]*>p50<", page) == re.findall(r"p50 ([^,]*),", run.log())
    lines = next(sandbox.home.glob("results/*/history.jsonl")).read_text().splitlines()
    events = [json.loads(line) for line in lines]
    answers = [event for event in events if event.get("type") == "ok" and event["t"] > 4e9]
    assert answers and not [event for event in answers if event.get("node") == "n2"]


def an_approval_of_another_text_fails(sandbox: Sandbox) -> None:
    flags = ["--workload=approvals", "--nodes=3", "--faults=none", "--seconds=8", "--sabotage=approvals-altered"]
    run = harness(sandbox, "run", *flags)
    assert run.child.wait(300) == 1 and "for a minute!" in run.log(), run.log()


for case in (a_dead_node_answers_nothing, an_approval_of_another_text_fails):
    with Sandbox(mneme=BUILD / "mneme") as home:
        case(home)
    print("ok", case.__name__, flush=True)
