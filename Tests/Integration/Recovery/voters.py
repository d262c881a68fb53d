"""Real clusters with a voter that falls behind, and with a leader that cannot work. MNEME names the executable.

It mounts a tmpfs, so run it with `unshare --mount`. It needs an optimised build and an idle machine.

usage: voters.py [CASE…]
"""

import contextlib
import itertools
import os
import random
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from full_disks import small_cluster  # noqa: E402
from operations import is_healthy, store  # noqa: E402
from processes import Cluster, Node, Sandbox, free_port, request, until  # noqa: E402

WORDS = [random.randbytes(4).hex() for _ in range(2_000)]
# A voter delays a write by about a second. The rest allows for the write itself on a machine that runs all nodes.
WAIT_SECONDS_MAX = 3


def raft_address(cluster: Cluster, place: int) -> str:
    return cluster.peers[place].split("=")[2]


def slow_link(target: str, bytes_per_second: int) -> str:
    """Returns an address from which connections are forwarded to `target` at that rate."""
    listener = socket.create_server(("127.0.0.1", free_port()))
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 10)

    def copy(source: socket.socket, sink: socket.socket) -> None:
        free_at = 0.0
        with contextlib.suppress(OSError), sink:
            while data := source.recv(16 << 10):
                free_at = max(free_at, time.monotonic() - 0.02) + len(data) / bytes_per_second
                time.sleep(max(0, free_at - time.monotonic()))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)

    def accept() -> None:
        while True:
            client = listener.accept()[0]
            try:
                server = socket.create_connection(("127.0.0.1", int(target.partition(":")[2])))
            except OSError:
                client.close()
                continue
            for ends in (client, server), (server, client):
                threading.Thread(target=copy, args=ends, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}"


def lead_from_first(cluster: Cluster) -> None:
    until("health", lambda: is_healthy(cluster.sandbox, cluster.nodes))
    cluster.run("cluster", "transfer", "1", attempts=10)


@contextlib.contextmanager
def writes(node: Node, count: int, words: int) -> Iterator[list[float]]:
    """Stores batches of `count` memories, one after the other. The list receives the duration of each."""
    durations: list[float] = []
    is_over = threading.Event()

    def write() -> None:
        for batch in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count()):
            body = [
                {"title": f"{batch} {number}", "content": " ".join(random.choices(WORDS, k=words))}
                for number in range(count)]
            start = time.monotonic()
            status = request(node.port, "POST", "/api/v1/memories/bulk", body)[0]
            durations.append(time.monotonic() - start if status == 200 else float("inf"))

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    try:
        yield durations
    finally:
        is_over.set()
        writer.join()


def pause(node: Node, seconds: float) -> None:
    node.child.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    node.child.send_signal(signal.SIGCONT)


def expect_catching_up(cluster: Cluster, durations: list[float]) -> None:
    """Waits until node 3 serves reads steadily, and then lets the writes depend on it."""
    leader, fast, slow = cluster.nodes
    start = last_refusal = time.monotonic()
    healthy_refusals = 0
    while time.monotonic() < last_refusal + 8:
        assert time.monotonic() < start + 150, "node 3 does not catch up"
        is_refused = request(slow.port, "GET", "/api/v1/memories?limit=1")[0] != 200
        last_refusal = time.monotonic() if is_refused else last_refusal
        is_hidden = is_refused and leader.call("GET", "/cluster/v1/status")["health"]["state"] == "healthy"
        healthy_refusals = healthy_refusals + 1 if is_hidden else 0
        assert healthy_refusals < 3, "node 3 refuses reads, but the cluster is healthy"
        time.sleep(0.2)
    print(f"reads after {last_refusal - start:.1f} s; {len(durations)} writes, at most {max(durations):.1f} s each")
    assert max(durations) < WAIT_SECONDS_MAX
    count = len(durations)
    fast.kill()
    until("further writes", lambda: len(durations) > count + 3, 30)
    print(f"without node 2, at most {max(durations[count:]):.1f} s each")
    assert max(durations) < 2 * WAIT_SECONDS_MAX


def catch_up_on_slow_link(bytes_per_second: int, count: int, words: int) -> None:
    with Sandbox() as sandbox:
        cluster = Cluster(sandbox, [[], [], []])
        until("health", lambda: is_healthy(sandbox, cluster.nodes))
        target = raft_address(cluster, 2)
        cluster.flags[0] = [f"--dial-via={target}={slow_link(target, bytes_per_second)}"]
        cluster.restart(0)
        lead_from_first(cluster)
        with writes(cluster.nodes[0], count, words) as durations:
            time.sleep(5)
            assert is_healthy(sandbox, cluster.nodes)
            pause(cluster.nodes[2], 2)
            expect_catching_up(cluster, durations)


def a_voter_catches_up_during_an_import() -> None:
    catch_up_on_slow_link(1_000_000, count=200, words=550)


def a_voter_catches_up_during_medium_writes() -> None:
    catch_up_on_slow_link(1_000_000, count=1, words=1_100)


def an_equal_voter_catches_up() -> None:
    with Sandbox() as sandbox:
        cluster = Cluster(sandbox, [[], [], []])
        lead_from_first(cluster)
        with writes(cluster.nodes[0], count=500, words=100) as durations:
            time.sleep(3)
            pause(cluster.nodes[2], 5)
            expect_catching_up(cluster, durations)


def cut_off_last(cluster: Cluster) -> None:
    """Lets node 5 reach only node 1, which leads."""
    until("health", lambda: is_healthy(cluster.sandbox, cluster.nodes))
    cluster.flags[4] = [f"--dial-via={raft_address(cluster, place)}=127.0.0.1:{free_port()}" for place in (1, 2, 3)]
    cluster.run("cluster", "transfer", "1", attempts=10)
    cluster.restart(4)
    endpoints = f"--endpoints={cluster.nodes[0].endpoint}"
    until("the links", lambda: cluster.sandbox.attempt("cluster", "status", endpoints).stdout.count("cannot conn") >= 3)
    assert "stays the leader" in cluster.sandbox.attempt("cluster", "transfer", endpoints).stderr


def a_full_leader_hands_over() -> None:
    with small_cluster(5) as cluster:
        cut_off_last(cluster)
        volume = Path(cluster.nodes[0].data).parent
        space = os.statvfs(volume)
        (volume / "filler").write_bytes(bytes(space.f_bavail * space.f_frsize - (1 << 20)))
        cluster.nodes[0].logged("too little free space|writes are refused")
        store(cluster.nodes[1], "after")
        cluster.nodes[0].logged("stepped down.*disk is nearly full")


def a_stopping_leader_hands_over() -> None:
    with small_cluster(5) as cluster:
        cut_off_last(cluster)
        cluster.nodes[0].child.terminate()
        cluster.nodes[0].child.wait()
        store(cluster.nodes[1], "after")
        assert not any("no heartbeat from" in node.log() for node in cluster.nodes[1:4]), "there was an election"


CASES: list[Callable[[], None]] = [
    a_voter_catches_up_during_an_import, a_voter_catches_up_during_medium_writes, an_equal_voter_catches_up,
    a_full_leader_hands_over, a_stopping_leader_hands_over,
]

if __name__ == "__main__":
    for name in sys.argv[1:] or [case.__name__ for case in CASES]:
        {case.__name__: case for case in CASES}[name]()
        print("ok", name, flush=True)
