"""Real clusters that move or are copied, as docs/operations/membership.md describes. MNEME names the executable.

usage: moves.py [CASE…]
"""

import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from operations import is_healthy, snapshot, store, titles  # noqa: E402
from processes import Cluster, Node, Sandbox, free_port, until  # noqa: E402

# Longer than the longest pause between two dials.
DIAL_SECONDS = 3


def new_peers(count: int = 3) -> list[str]:
    return [f"--peer={number + 1}=127.0.0.1:{free_port()}" for number in range(count)]


def join(sandbox: Sandbox, member: Node, *flags: str) -> Node:
    node = Node(sandbox, f"--raft-port={free_port()}", f"--join=http://{member.endpoint}", *flags)
    until("the new node's first read", lambda: titles(node), tolerated=(AssertionError,))
    return node


def start_copy(sandbox: Sandbox, original: Node, peers: list[str]) -> Node:
    return Node(sandbox, *peers, port=free_port(), data=original.data + "-copy")


def addresses(node: Node) -> dict[int, str]:
    return {member["id"]: member["address"] for member in node.call("GET", "/cluster/v1/members")["members"]}


def expect_recorded(node: Node, peers: list[str]) -> None:
    wanted = {int(flag.split("=")[1]): flag.split("=")[2] for flag in peers}
    until("the new addresses", lambda: wanted.items() <= addresses(node).items(), 20)


def expect_apart(originals: list[Node], copies: list[Node], connections: int) -> None:
    """`connections` is the count of `inbound_connections` from before the copies started."""
    time.sleep(DIAL_SECONDS)
    store(copies[0], "copy")
    store(originals[0], "original")
    for nodes, own in ((copies, "copy"), (originals, "original")):
        for node in nodes:
            assert until("a read", lambda: titles(node), tolerated=(AssertionError,)) == {"before", own}
    assert inbound_connections(originals) == connections, "a copy has dialled an original"


def inbound_connections(nodes: list[Node]) -> int:
    return sum(node.log().count("peer connected") + node.log().count("refused a connection") for node in nodes)


def a_node_joins_a_copy(sandbox: Sandbox) -> None:
    """The original has a learner, which is not copied. The node that joins is restarted."""
    originals = Cluster(sandbox, [[], [], []]).nodes
    store(originals[0], "before")
    originals.append(join(sandbox, originals[0], "--learner"))
    snapshot(sandbox, originals)
    time.sleep(DIAL_SECONDS)
    connections = inbound_connections(originals)
    peers = new_peers()
    # The operator first forgets the node's own address.
    flags = [f"--data-dir={originals[0].data}-copy", f"--peer=1={addresses(originals[0])[1]}", *peers[1:]]
    assert "in use" in sandbox.attempt("serve", "--port=0", "--no-embeddings", *flags).stderr
    copies = [start_copy(sandbox, node, peers) for node in originals[:3]]
    store(copies[0], "copy")
    joined = join(sandbox, copies[1])
    joined.kill()
    copies.append(Node(sandbox, data=joined.data))
    expect_apart(originals, copies, connections)


def a_copy_learns_of_a_member(sandbox: Sandbox) -> None:
    """One node was down during a join, and the copy of the new member starts last."""
    cluster = Cluster(sandbox, [[], [], []])
    store(cluster.nodes[0], "before")
    until("health", lambda: is_healthy(sandbox, cluster.nodes))
    lagging = cluster.nodes[2]
    lagging.kill()
    store(cluster.nodes[0], "before")
    originals = [*cluster.nodes[:2], join(sandbox, cluster.nodes[0])]
    time.sleep(DIAL_SECONDS)
    snapshot(sandbox, originals, stopped=[lagging])
    connections = inbound_connections(originals)
    peers = new_peers(4)
    copies = [start_copy(sandbox, node, peers) for node in cluster.nodes]
    store(copies[2], "copy")
    time.sleep(DIAL_SECONDS)
    copies.append(start_copy(sandbox, originals[2], peers))
    expect_apart(originals, copies, connections)


def restart(sandbox: Sandbox, node: Node, peers: list[str]) -> Node:
    node.child.send_signal(signal.SIGTERM)
    node.child.wait()
    node.kill()
    return Node(sandbox, *peers, port=node.port, data=node.data)


def move_all(sandbox: Sandbox, nodes: list[Node], peers: list[str]) -> list[Node]:
    for node in nodes:
        node.kill()
    moved = [Node(sandbox, *peers, port=node.port, data=node.data) for node in nodes]
    store(moved[0], "moved")
    for node in moved:
        expect_recorded(node, peers)
    return moved


def a_cluster_moves_again_node_by_node(sandbox: Sandbox) -> None:
    nodes = Cluster(sandbox, [[], [], []]).nodes
    until("health", lambda: is_healthy(sandbox, nodes))
    peers = new_peers()
    nodes = move_all(sandbox, nodes, peers)
    for place, own in enumerate(new_peers()):
        nodes[place] = restart(sandbox, nodes[place], [*peers[:place], own, *peers[place + 1:]])
        store(nodes[place], own)
        for node in nodes:
            expect_recorded(node, [own])
    until("health", lambda: is_healthy(sandbox, nodes), 20)


def nodes_swap_addresses(sandbox: Sandbox) -> None:
    cluster = Cluster(sandbox, [[], [], []])
    until("health", lambda: is_healthy(sandbox, cluster.nodes))
    old = [flag.split("=")[2] for flag in cluster.peers]
    nodes = move_all(sandbox, cluster.nodes, [f"--peer={place + 1}={old[place - 1]}" for place in range(3)])
    until("health", lambda: is_healthy(sandbox, nodes), 20)


CASES: list[Callable[[Sandbox], None]] = [
    a_node_joins_a_copy, a_copy_learns_of_a_member, a_cluster_moves_again_node_by_node, nodes_swap_addresses,
]

if __name__ == "__main__":
    for name in sys.argv[1:] or [case.__name__ for case in CASES]:
        with Sandbox() as home:
            {case.__name__: case for case in CASES}[name](home)
        print("ok", name, flush=True)
