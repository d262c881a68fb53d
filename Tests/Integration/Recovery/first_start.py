"""Makes one mistake in the first start of three or five nodes, and checks what their status promises.

Either the status fails and the mistake is named, or the cluster survives as many kills as the status allows. A restart
with the right flags must then work. The seed chooses the size of each cluster, and the nodes that are affected.

usage: first_start.py MNEME [SEED [MISTAKE…]]
"""

import contextlib
import json
import random
import re
import socket
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Node, Sandbox, free_port, request, until  # noqa: E402


class Start:
    """The flags of each node, by id. A mistake changes those of `one`, and may concern `other` and `third`."""

    def __init__(self, sandbox: Sandbox, count: int, chance: random.Random, has_tls: bool = False) -> None:
        self.sandbox = sandbox
        self.ids = list(range(1, count + 1))
        self.one, self.other, self.third = chance.sample(self.ids, 3)
        self.ports = {node: free_port() for node in self.ids}
        self.addresses = {node: f"127.0.0.1:{free_port()}" for node in self.ids}
        self.has_tls = has_tls
        self.nodes: dict[int, Node] = {}
        if has_tls:
            self.create_certificates(sandbox.home / "mneme-certs")
        self.flags = {node: self.right_flags(node) for node in self.ids}

    def create_certificates(self, directory: Path) -> None:
        hosts = ",".join(f"host{node}" for node in self.ids)
        self.sandbox.run("certs", "create", f"--nodes={hosts}", f"--directory={directory}")

    def peer(self, node: int) -> str:
        return f"--peer={node}={self.addresses[node]}"

    def identity(self, node: int) -> str:
        return f"--certs={self.sandbox.home}/mneme-certs/node-{node}" if self.has_tls else f"--node-id={node}"

    def right_flags(self, node: int) -> list[str]:
        return [self.identity(node), *map(self.peer, self.ids)]

    def replace(self, old: str, *new: str) -> None:
        self.flags[self.one].remove(old)
        self.flags[self.one] += new

    def start(self, node: int) -> None:
        data = str(self.sandbox.home / f"data-{node}")
        self.nodes[node] = Node(self.sandbox, *self.flags[node], port=self.ports[node], data=data)

    def command(self, *words: str, through: list[int]) -> tuple[bool, str]:
        endpoints = ",".join(f"127.0.0.1:{self.ports[node]}" for node in through)
        trust = [f"--certs={self.sandbox.home}/mneme-certs/client-admin"] if self.has_tls else []
        result = self.sandbox.attempt(*words, f"--endpoints={endpoints}", *trust)
        return result.returncode == 0, result.stdout

    def check(self) -> tuple[bool, str]:
        return self.command("cluster", "status", "--check", through=self.ids)

    def status(self) -> Any:
        return json.loads(self.command("cluster", "status", "--json", through=self.ids)[1])

    def failures_tolerated(self) -> int | None:
        tolerated: int | None = (self.status().get("health") or {}).get("failures_tolerated")
        return tolerated

    def write(self, title: str, through: list[int]) -> None:
        until(f"a write through {through}", lambda: self.command("store", "-T", title, "-c", "x", through=through)[0])


# Each mistake changes the flags, and returns the pattern that names it in the status or in a node's log.


def wrong_address(start: Start) -> str:
    typo = f"127.0.0.1:{free_port()}"
    start.replace(start.peer(start.other), f"--peer={start.other}={typo}")
    return f"not at its --peer address {typo}"


def wrong_own_address(start: Start) -> str:
    start.replace(start.peer(start.one), f"--peer={start.one}=127.0.0.1:{free_port()}")
    return f"cannot connect to node {start.one} at {start.addresses[start.one]}"


def swapped_addresses(start: Start) -> str:
    start.replace(start.peer(start.other), f"--peer={start.other}={start.addresses[start.third]}")
    start.replace(start.peer(start.third), f"--peer={start.third}={start.addresses[start.other]}")
    return f"node {start.one} cannot connect .* the node at that address is|not at its --peer address"


def wrong_node_id(start: Start) -> str:
    start.replace(start.identity(start.one), start.identity(start.other))
    return f"--node-id makes this node {start.other}.* --data-dir"


def wrong_peer_id(start: Start) -> str:
    start.replace(start.peer(start.other), f"--peer=9={start.addresses[start.other]}")
    return "initial members [0-9, ]*9, but this node with"


def missing_peer(start: Start) -> str:
    start.replace(start.peer(start.other))
    return f"different clusters: .*according to node {start.one}\\)"


def extra_peer(start: Start) -> str:
    start.flags[start.one].append(f"--peer=9=127.0.0.1:{free_port()}")
    return f"different clusters: .*, 9 \\(according to node {start.one}\\)"


def wrong_cluster_name(start: Start) -> str:
    start.flags[start.one].append("--cluster-id=mnene")
    return "different clusters: mneme, mnene; to form one cluster"


def certificate_of_another_node(start: Start) -> str:
    start.replace(start.identity(start.one), start.identity(start.other))
    return f"certificate in .*node-{start.other} makes this node {start.other}.* --data-dir"


def certificate_of_another_authority(start: Start) -> str:
    other = start.sandbox.home / "other"
    start.create_certificates(other)
    start.replace(start.identity(start.one), f"--certs={other}/node-{start.one}")
    return f"no connection to node {start.one}: .*certificate"


def blocked_pair(start: Start) -> str:
    start.flags[start.one].append(f"--dial-via={start.addresses[start.other]}=127.0.0.1:{free_port()}")
    return "degraded: nodes {} and {} cannot connect".format(*sorted([start.one, start.other]))


MISTAKES: list[Callable[[Start], str]] = [
    wrong_address, wrong_own_address, swapped_addresses, wrong_node_id, wrong_peer_id, missing_peer, extra_peer,
    wrong_cluster_name, certificate_of_another_node, certificate_of_another_authority, blocked_pair]


def check_promise(start: Start, tolerated: int) -> list[int]:
    """Kills the leader, and then the nodes that the mistake does not concern. Returns the victims."""
    start.write("before", start.ids)
    statuses = [node["status"] for node in start.status()["nodes"]]
    leader = max(statuses, key=lambda status: int(status["term"]))["leader_id"]
    victims = sorted(start.ids, key=lambda node: (node != leader, node in (start.one, start.other)))[:tolerated]
    for node in victims:
        start.nodes[node].kill()
    start.write("after", [node for node in start.ids if node not in victims])
    return victims


def check_mistake(start: Start, mistake: Callable[[Start], str]) -> str:
    pattern = mistake(start)
    # The node with the mistake comes last, so that it cannot take the address of another.
    for node in sorted(start.ids, key=lambda node: node == start.one):
        start.start(node)
        until("the node has started", lambda: re.search("ready: |Error: ", start.nodes[node].log()))
    # A cluster that can elect a leader does so within a second or two.
    with contextlib.suppress(AssertionError):
        until("a leader", lambda: start.failures_tolerated() is not None, seconds=3)
    until(f"/{pattern}/", lambda: re.search(pattern, start.check()[1] + start.nodes[start.one].log()))
    tolerated = start.failures_tolerated()
    victims = [] if tolerated is None else check_promise(start, tolerated)

    start.nodes[start.one].kill()
    start.flags[start.one] = start.right_flags(start.one)
    for node in {start.one, *victims}:
        start.start(node)
    healthy = f"{len(start.ids)} of {len(start.ids)} voters are alive, and {len(start.ids) // 2} may fail"
    until("the corrected cluster is healthy", lambda: (result := start.check())[0] and healthy in result[1])
    for node in start.ids:
        start.write(f"through {node}", [node])
    assert tolerated is None or "before" in start.command("list", through=[start.one])[1]
    return "no leader" if tolerated is None else f"survived {tolerated} kills"


def check_used_directory(start: Start) -> None:
    """No flag changes the identity or the members of a directory that has held an entry."""
    for node in start.ids:
        start.start(node)
    until("the cluster is healthy", lambda: start.check()[0])
    start.nodes[start.one].kill()
    start.replace(start.identity(start.one), start.identity(start.other))
    start.start(start.one)
    assert start.nodes[start.one].child.wait(60) == 78
    assert f"data-{start.one} belongs to node {start.one}" in start.nodes[start.one].log()

    start.flags[start.one] = start.right_flags(start.one)
    start.replace(start.peer(start.other))
    start.start(start.one)
    until("the node has all members", lambda: start.check()[0])


class Relay:
    """Forwards connections to an address. It can close them, or discard their data while they stay open."""

    def __init__(self, target: str) -> None:
        self.listener = socket.create_server(("127.0.0.1", free_port()))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.is_dropping = False
        self.sockets: list[socket.socket] = []
        threading.Thread(target=self.accept, args=[int(target.partition(":")[2])], daemon=True).start()

    def accept(self, port: int) -> None:
        while True:
            client = self.listener.accept()[0]
            try:
                server = socket.create_connection(("127.0.0.1", port))
            except OSError:
                client.close()
                continue
            self.sockets += [client, server]
            for ends in (client, server), (server, client):
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if not self.is_dropping:
                    target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def disconnect(self) -> None:
        while self.sockets:
            with contextlib.suppress(OSError):
                self.sockets.pop().shutdown(socket.SHUT_RDWR)


def check_later_block(start: Start) -> None:
    """A reconnection raises no alarm. A link that begins to drop its data is named by every tool, until it recovers."""
    relay = Relay(start.addresses[start.other])
    start.flags[start.one].append(f"--dial-via={start.addresses[start.other]}={relay.address}")
    for node in start.ids:
        start.start(node)
    until("the cluster is healthy", lambda: start.check()[0])
    until("the third node leads", lambda: start.command("cluster", "transfer", str(start.third), through=start.ids)[0])

    def pairs(node: int) -> object:
        return start.nodes[node].call("GET", "/cluster/v1/status")["health"]["disconnected"]

    for _ in range(3):
        relay.disconnect()
        end = time.monotonic() + 2
        while time.monotonic() < end:
            assert pairs(start.third) == [], "a reconnection raised an alarm"
            time.sleep(0.02)

    relay.is_dropping = True
    pair = sorted([start.one, start.other])
    for node in start.ids:
        until(f"node {node} names the pair", lambda: pairs(node) == [pair])
        metrics = request(start.ports[node], "GET", "/metrics")[1]
        assert f'mneme_cluster_voters_disconnected{{node="{node}",pair="{pair[0]} and {pair[1]}"}} 1' in metrics
        assert f'mneme_cluster_failures_tolerated{{node="{node}"}} 0' in metrics
    summary = "nodes {} and {} cannot connect to each other; 3 of 3 voters are alive, and no more may".format(*pair)
    for is_success, output in start.check(), start.command("doctor", through=start.ids):
        assert not is_success and summary in " ".join(output.split()), output

    assert not start.command("cluster", "remove", str(start.third), through=start.ids)[0], "the last link was removed"

    relay.is_dropping = False
    until("the cluster is healthy again", lambda: start.check()[0])


def main(mneme: str, seed: str = "1", *names: str) -> None:
    for mistake in MISTAKES:
        if names and mistake.__name__ not in names:
            continue
        chance = random.Random(f"{seed} {mistake.__name__}")
        with Sandbox(mneme=mneme) as sandbox:
            start = Start(sandbox, chance.choice([3, 5]), chance, has_tls="certificate" in mistake.__name__)
            print(f"seed {seed}, {len(start.ids)} nodes, {mistake.__name__} on node {start.one}: ", end="", flush=True)
            print(check_mistake(start, mistake))
    for check, has_tls in (check_used_directory, True), (check_used_directory, False), (check_later_block, False):
        if not names or check.__name__ in names:
            with Sandbox(mneme=mneme) as sandbox:
                check(Start(sandbox, 3, random.Random(seed), has_tls))
            print(f"ok: {check.__name__}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
