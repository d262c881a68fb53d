"""Checks `mneme-jepsen external` on three nodes with keys and TLS, while this script kills their leaders.

usage: external.py BUILD
"""

import json
import re
import signal
import sys
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Node, Process, Sandbox, until  # noqa: E402

BUILD = Path(sys.argv[1]).resolve()


def harness(endpoints: str, *flags: str, **variables: str) -> Process:
    return Process(
        sandbox, str(BUILD / "mneme-jepsen"), "external", f"--endpoints={endpoints}", f"--certs={certs}", "--rate=90",
        f"--results={sandbox.home}/results", *flags, **variables)


def output(process: Process, status: int) -> str:
    assert process.child.wait(300) == status, process.log()
    process.kill()
    return process.log()


def contents() -> Any:
    exported = json.loads(cluster.run("export", attempts=20))
    del exported["exported_at"]
    return exported, [key["id"] for key in json.loads(cluster.run("keys", "list", "--json"))["keys"]]


def leader() -> int | None:
    for place, node in enumerate(cluster.nodes):
        status = sandbox.attempt("cluster", "status", "--json", f"--endpoints={node.endpoint}").stdout
        if re.search(r'"role": ?"leader"', status):
            return place + 1
    return None


with Sandbox(mneme=BUILD / "mneme") as sandbox:
    sandbox.run("certs", "create", "--nodes=1=127.0.0.1,2=127.0.0.1,3=127.0.0.1", "--clients=tester")
    certs = sandbox.home / "mneme-certs/client-tester"
    cluster = Cluster(sandbox, [[f"--certs={sandbox.home}/mneme-certs/node-{node}"] for node in (1, 2, 3)])
    sandbox.environment["MNEME_CERTS"] = str(certs)
    cluster.run("cluster", "status", "--check", attempts=120)
    key = cluster.run("keys", "create", "--agent=ada", "--may=admin", attempts=20)
    sandbox.environment["MNEME_API_KEY"] = key
    narrow = cluster.run("keys", "create", "--agent=bob", "--may=write")
    for namespace in ["global", "team"]:
        cluster.run("remember", "There is a lantern in the harbour", f"--namespace={namespace}")
    before = contents()

    assert "set MNEME_API_KEY" in output(harness(cluster.endpoints, MNEME_API_KEY=""), 70)
    assert "needs the role admin" in output(harness(cluster.endpoints, MNEME_API_KEY=narrow), 70)
    stranger = Node(sandbox)
    assert "different clusters" in output(harness(f"{cluster.endpoints},http://{stranger.endpoint}"), 70)
    stranger.kill()

    run = harness(cluster.endpoints, "--seconds=600")
    run.logged("cause faults now")
    for _ in range(3):
        time.sleep(2)
        place = until("a leader", leader) - 1
        cluster.nodes[place].kill()
        time.sleep(2)
        cluster.restart(place)
        cluster.run("cluster", "status", "--check", attempts=120)
    run.child.send_signal(signal.SIGINT)
    text = output(run, 0)
    print(text)
    for kind in ["memories", "links", "policies", "approvals"]:
        assert re.search(rf"{kind} +valid +[1-9][\d,]* changes checked; \d+ during no-response", text), text
    assert "Not checked from outside" in text
    assert key not in text + "".join(path.read_text() for path in sandbox.home.glob("results/*/*"))
    assert contents() == before

    text = output(harness(cluster.endpoints, "--seconds=4", "--sabotage=memories-lost"), 1)
    assert "is missing, although it was stored" in text, text
    assert "remains in the cluster" in text, text
    assert len(contents()[0]["memories"]) > 2
print("external: passed")
