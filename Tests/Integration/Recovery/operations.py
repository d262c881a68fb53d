"""Real nodes in situations that operators cause: copies, slow names, broken links, expiry, damage and short runs.

MNEME names the executable. The preload libraries are beside it, or in MNEME_BUILD.

usage: operations.py [CASE…]
"""

import ctypes
import os
import shutil
import signal
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import MNEME, Cluster, Node, Sandbox, free_port, request, until  # noqa: E402

LIBRARIES = Path(os.environ.get("MNEME_BUILD", Path(MNEME).parent)).resolve()


def is_healthy(sandbox: Sandbox, nodes: list[Node]) -> bool:
    endpoints = ",".join(node.endpoint for node in nodes)
    return sandbox.attempt("cluster", "status", "--check", f"--endpoints={endpoints}").returncode == 0


def store(node: Node, title: str) -> None:
    until(f"a write of {title}", lambda: node.store(title), 20, tolerated=(OSError, AssertionError))


def titles(node: Node) -> set[str]:
    return {memory["title"] for memory in node.call("GET", "/api/v1/memories")["memories"]}


def snapshot(sandbox: Sandbox, nodes: list[Node], stopped: Sequence[Node] = ()) -> None:
    """Copies all nodes at one moment. A new cluster writes entries of its own, so later copies would have more."""
    until("health", lambda: bool(stopped) or is_healthy(sandbox, nodes))
    for node in nodes:
        node.child.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, node.child.pid, os.WSTOPPED)
    for node in [*nodes, *stopped]:
        shutil.copytree(node.data, node.data + "-copy")
    for node in nodes:
        node.child.send_signal(signal.SIGCONT)


def expect_apart(sandbox: Sandbox, originals: list[Node], copies: list[Node]) -> None:
    store(copies[0], "copy")
    store(originals[0], "original")
    until("health", lambda: is_healthy(sandbox, originals) and is_healthy(sandbox, copies), 20)
    for nodes, own in ((copies, "copy"), (originals, "original")):
        assert all(titles(node) == {"before", own} for node in nodes)


def copies_stay_apart(sandbox: Sandbox) -> None:
    """The steps of docs/operations/membership.md, but one copy runs alone at first, and restarts without its flags."""
    original = Cluster(sandbox, [[], [], []])
    store(original.nodes[0], "before")
    snapshot(sandbox, original.nodes)
    peers = [f"--peer={number}=127.0.0.1:{free_port()}" for number in (1, 2, 3)]
    for flags in (peers, list[str]()):
        alone = Node(sandbox, *flags, port=free_port(), data=original.nodes[0].data + "-copy")
        time.sleep(3)
        assert alone.child.poll() is None
        alone.logged("mneme restore --rehearsal")
        alone.kill()
    copies = [Node(sandbox, *peers, port=free_port(), data=node.data + "-copy") for node in original.nodes]
    expect_apart(sandbox, original.nodes, copies)


def copies_with_discovery_stay_apart(sandbox: Sandbox) -> None:
    def start(suffix: str) -> list[Node]:
        ports = [free_port() for _ in range(3)]
        flags = [f"--peer={number}=127.0.0.1:{free_port()}" for number in (1, 2, 3)]
        flags.append("--discover=" + ",".join(f"127.0.0.1:{port}" for port in ports))
        return [
            Node(sandbox, f"--node-id={number}", *flags, port=port, data=f"{sandbox.home}/data-{number}{suffix}")
            for number, port in enumerate(ports, 1)]

    originals = start("")
    store(originals[0], "before")
    snapshot(sandbox, originals)
    expect_apart(sandbox, originals, start("-copy"))


def a_rehearsal_of_a_snapshot_has_no_webhooks(sandbox: Sandbox) -> None:
    """The first steps of docs/operations/membership.md."""
    original = Cluster(sandbox, [[], [], []])
    store(original.nodes[0], "before")
    original.nodes[0].call("POST", "/api/v1/subscriptions", {"url": f"http://127.0.0.1:{free_port()}/", "secret": "s"})
    assert original.nodes[1].call("GET", "/api/v1/subscriptions")["count"] == 1
    until("health", lambda: is_healthy(sandbox, original.nodes))
    snapshot(sandbox, original.nodes)
    data = str(sandbox.home / "trial")
    advertise = f"--advertise=127.0.0.1:{free_port()}"
    sandbox.run("restore", f"--from={original.nodes[1].data}-copy", f"--data-dir={data}", "--rehearsal", advertise)
    copies = [Node(sandbox, data=data)]
    copies.append(Node(sandbox, f"--raft-port={free_port()}", f"--join=http://{copies[0].endpoint}"))
    store(copies[1], "copy")
    store(original.nodes[0], "original")
    assert titles(copies[0]) - titles(original.nodes[0]) == {"copy"}
    assert titles(original.nodes[0]) - titles(copies[0]) == {"original"}
    assert copies[1].call("GET", "/api/v1/subscriptions")["count"] == 0
    assert original.nodes[0].call("GET", "/api/v1/subscriptions")["count"] == 1


def slow_names_delay_no_election(sandbox: Sandbox) -> None:
    sandbox.environment |= {"LD_PRELOAD": f"{LIBRARIES}/libNameShim.so", "NAME_SHIM_STATE": str(sandbox.home)}
    peers = [f"--peer={number}=n{number}.test:{free_port()}" for number in (1, 2, 3)]

    def start(number: int) -> Node:
        flags = [f"--node-id={number}", "--raft-host=127.0.0.1", *peers]
        return Node(sandbox, *flags, port=free_port(), data=str(sandbox.home / f"data-{number}"))

    nodes = [start(number) for number in (1, 2, 3)]
    until("health", lambda: is_healthy(sandbox, nodes))
    nodes[2].kill()
    for name, milliseconds in (("n3.test", 5_000), ("n1.test", 1_200)):
        (sandbox.home / name).write_text(str(milliseconds))
        nodes[1].kill()
        nodes[1] = start(2)
        store(nodes[1], name)
        nodes[1].logged(f"the lookup of the name '{name}' takes longer")


def transfers_cut_off_no_voter(sandbox: Sandbox) -> None:
    cluster = Cluster(sandbox, [[], [], []])
    until("health", lambda: is_healthy(sandbox, cluster.nodes))
    cluster.run("cluster", "transfer", "3", attempts=10)
    for place, other in ((0, 1), (1, 0)):
        cluster.flags[place] = [f"--dial-via={cluster.peers[other].split('=')[2]}=127.0.0.1:{free_port()}"]
        cluster.restart(place)
        store(cluster.nodes[place], "rejoined")
    endpoints = f"--endpoints={cluster.nodes[2].endpoint}"
    until("the broken link", lambda: "cannot connect" in sandbox.attempt("cluster", "status", endpoints).stdout)
    refusal = sandbox.attempt("cluster", "transfer", endpoints)
    assert refusal.returncode != 0 and "node 3 stays the leader" in refusal.stderr, refusal
    for node in cluster.nodes:
        node.store("served")


def an_expired_certificate_is_not_ready(sandbox: Sandbox) -> None:
    sandbox.run("certs", "create", "--nodes=127.0.0.1", "--days=1")
    library, state, probe = f"{LIBRARIES}/libClockShim.so", str(sandbox.home / "clock"), free_port()

    def set_clock(days: int) -> None:
        setting = (ctypes.c_int64 * 4)(days * 86_400 * 10**9)
        assert ctypes.CDLL(library).clock_shim_set(state.encode(), setting) == 0

    set_clock(0)
    sandbox.environment |= {"LD_PRELOAD": library, "CLOCK_SHIM_STATE": state}
    Node(sandbox, f"--certs={sandbox.home}/mneme-certs/node-1", f"--probe-port={probe}")
    until("readiness", lambda: request(probe, "GET", "/readyz")[0] == 200)
    set_clock(2)
    status, text = request(probe, "GET", "/readyz")
    assert status == 503 and "certificate_expired" in text, text


def a_damaged_run_counter_has_a_remedy(sandbox: Sandbox) -> None:
    node = Node(sandbox)
    store(node, "kept")
    node.kill()
    Path(node.data, "log/runs").write_text("damaged")
    refusal = sandbox.attempt("serve", "--port=0", "--no-embeddings", f"--data-dir={node.data}")
    assert "mneme restore --from DIR --data-dir NEW" in refusal.stdout + refusal.stderr, refusal
    sandbox.run("restore", "--from", node.data, "--data-dir", node.data + "-new")
    restored = Node(sandbox, data=node.data + "-new")
    assert until("a read", lambda: titles(restored), tolerated=(AssertionError,)) == {"kept"}


def long_runs_of_marks_are_refused(sandbox: Sandbox) -> None:
    node = Node(sandbox)
    allowed = "a" + "\u0301\u0316" * 500
    store(node, "first")
    node.store("marks", allowed * 3)
    text = allowed + "\u0301"
    for path, body in (
        ("/api/v1/memories", {"title": "t", "content": text}),
        ("/api/v1/memories", {"title": "t", "content": "c", "metadata": {"note": text}}),
        ("/api/v1/recall", {"context": text}),
        ("/api/v1/forget", {"pattern": text}),
        ("/api/v1/memories", {"title": "t", "content": "c", text: 1}),
    ):
        status, answer = request(node.port, "POST", path, body)
        assert status in (400, 422) and "1000 combining marks in a row" in answer, answer[:200]


def short_runs_keep_the_budget(sandbox: Sandbox) -> None:
    data = sandbox.home / "data"
    sizes = []
    for run in range(6):
        node = Node(sandbox, data=str(data))
        store(node, f"first {run}")
        for number in range(8):
            node.store(f"{run} {number}", os.urandom(30_000).hex())
            node.call("DELETE", f"/api/v1/memories/{node.store('removed', os.urandom(30_000).hex())}")
        node.child.terminate()
        node.child.wait()
        node.kill()
        sizes.append(sum(path.stat().st_size for path in data.rglob("state.db-wal")))
    assert max(sizes) <= 2 * sizes[0], f"the write-ahead file grows: {sizes}"


def a_short_run_collects_garbage(sandbox: Sandbox) -> None:
    node = Node(sandbox)
    store(node, "kept")
    node.store("expires", ttl_secs=1)
    node.kill()
    time.sleep(1)
    node = Node(sandbox, data=node.data)
    # Release 0.6.0 began after 10 s.
    until("the archiving", lambda: bool(node.call("GET", "/api/v1/archive")["archived"]), 8,
          tolerated=(AssertionError,))


CASES: list[Callable[[Sandbox], None]] = [
    copies_stay_apart, copies_with_discovery_stay_apart, slow_names_delay_no_election, transfers_cut_off_no_voter,
    an_expired_certificate_is_not_ready, a_damaged_run_counter_has_a_remedy, long_runs_of_marks_are_refused,
    short_runs_keep_the_budget, a_short_run_collects_garbage, a_rehearsal_of_a_snapshot_has_no_webhooks,
]

if __name__ == "__main__":
    for name in sys.argv[1:] or [case.__name__ for case in CASES]:
        with Sandbox() as home:
            {case.__name__: case for case in CASES}[name](home)
        print("ok", name, flush=True)
