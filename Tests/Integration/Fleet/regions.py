#!/usr/bin/env python3
"""Runs a fleet in two regions on loopback, in which many agents store and recall with a token and a namespace each.

Each region has one shard, and the shards reach each other only through proxies that add a delay. The run fails if a
recall returns anything but the agent's own memory, or if requests within a region leave it or pay the delay.
"""
import argparse
import asyncio
import contextlib
import json
import re
import sys
import time
from collections.abc import Awaitable, Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import load_pem_private_key

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Sandbox, free_port  # noqa: E402

SHARDS = {"eu": "s1", "us": "s2"}
# An agent's id is also the end of its namespace and of its inbox, so this finds its requests in a proxy's traffic.
AGENT = re.compile(rb"(eu|us)(/|%2F)agent-\d")
VISITORS_MAX = 500


def check(holds: bool, failure: str) -> None:
    if not holds:
        sys.exit("regions: " + failure)


class Link:
    """The network between the regions: it delays each direction by half of the round trip."""

    def __init__(self, round_trip_seconds: float) -> None:
        self.delay = round_trip_seconds / 2
        self.agent_messages = 0

    async def listen(self, port: int, target: int) -> asyncio.Server:
        async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", target)
                with contextlib.closing(far_writer):
                    await asyncio.gather(self.carry(reader, far_writer), self.carry(far_reader, writer))

        return await asyncio.start_server(connect, "127.0.0.1", port)

    async def carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        loop = asyncio.get_running_loop()
        while data := await reader.read(1 << 16):
            self.agent_messages += bool(AGENT.search(data))
            loop.call_later(self.delay, self.deliver, writer, data)
        await asyncio.sleep(self.delay)
        writer.close()

    @staticmethod
    def deliver(writer: asyncio.StreamWriter, data: bytes) -> None:
        if not writer.is_closing():
            writer.write(data)


class Region(Cluster):
    issuer_id = ""
    issuer: Ed25519PrivateKey | None = None

    def __init__(self, sandbox: Sandbox, name: str, nodes: int) -> None:
        self.name, self.proxy_ports = name, [free_port() for _ in range(nodes)]
        self.advertised = [f"http://127.0.0.1:{port}" for port in self.proxy_ports]
        flags = [f"--cluster-id={name}", f"--region={name}", "--log-level=error"]
        super().__init__(sandbox, [[*flags, f"--advertise-url={url}"] for url in self.advertised])

    def token(self, agent: str) -> str:
        assert self.issuer
        claims = {"sub": agent, "exp": int(time.time()) + 3600, "grants": [{"may": ["write"], "in": f"agents/{agent}"}]}
        return jwt.encode(claims, self.issuer, algorithm="EdDSA", headers={"kid": self.issuer_id})


class Fleet:
    def __init__(self, sandbox: Sandbox, nodes: int) -> None:
        self.sandbox, self.regions = sandbox, [Region(sandbox, name, nodes) for name in SHARDS]
        sandbox.environment["MNEME_ENDPOINTS"] = self.regions[0].endpoints

    async def mneme(self, *words: str, attempts: int = 1) -> str:
        """Runs a command while the proxies go on working."""
        return await asyncio.to_thread(self.sandbox.run, *words, attempts=attempts)

    async def configure(self) -> None:
        root, other = self.regions
        await self.mneme("fleet", "init", "--addresses", ",".join(root.advertised), attempts=40)
        await self.mneme("fleet", "add", SHARDS[other.name], ",".join(other.advertised), attempts=40)
        # A token may also read its agent's inbox, so a recall without a namespace would otherwise ask the root.
        for subtree in ("agents", "_messages"):
            await self.mneme("fleet", "place", f"{subtree}/{other.name}", "--shard", SHARDS[other.name])
        self.sandbox.environment["MNEME_API_KEY"] = await self.mneme(
            "keys", "create", "--agent", "ada", "--may", "admin")
        for region in self.regions:
            subtree, file = f"agents/{region.name}/**", f"{region.name}.pem"
            # A node reports its region shortly after it has started.
            await self.mneme("subtrees", "set", subtree, "--regions", region.name, attempts=20)
            region.issuer_id = await self.mneme(
                "keys", "create", "--issuer", file, "--generate", "--agent", f"{region.name}/*", "--may", "write",
                "--in", subtree)
            key = load_pem_private_key((self.sandbox.home / file).read_bytes(), None)
            assert isinstance(key, Ed25519PrivateKey)
            region.issuer = key

    def resident_megabytes(self) -> int:
        return max(process.mebibytes("VmRSS") for process in self.sandbox.processes)


class Connection:
    def __init__(self, streams: tuple[asyncio.StreamReader, asyncio.StreamWriter]) -> None:
        self.reader, self.writer = streams
        self.milliseconds = 0.0

    async def post(self, path: str, body: object, token: str, expected: int) -> Any:
        content, start = json.dumps(body).encode(), time.perf_counter()
        self.writer.write(
            f"POST /api/v1/{path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {token}\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(content)}\r\n\r\n".encode() + content)
        head = (await self.reader.readuntil(b"\r\n\r\n")).lower()
        answer = await self.reader.readexactly(int(re.findall(rb"content-length: (\d+)", head)[0]))
        self.milliseconds = (time.perf_counter() - start) * 1000
        check(int(head[9:12]) == expected, f"{path} was answered {head[9:12].decode()}: {answer[:300]!r}")
        return json.loads(answer)


def text(agent: str) -> str:
    return f"The spare key to the lighthouse is with {agent}."


async def store(connection: Connection, agent: str, token: str) -> None:
    memory = {"namespace": f"agents/{agent}", "title": "Spare key", "content": text(agent), "tier": "long"}
    await connection.post("memories", memory, token, 201)


async def recall(connection: Connection, agent: str, token: str) -> None:
    """Every agent's memory matches these words, and only the token confines the search."""
    answer = await connection.post("recall", {"context": "spare key to the lighthouse"}, token, 200)
    found = [(memory["namespace"], memory["content"]) for memory in answer["memories"]]
    check(found == [(f"agents/{agent}", text(agent))], f"{agent} recalled {found[:3]}")


Request = Callable[[Connection, str, str], Awaitable[None]]


async def measure(request: Request, home: Region, asked: Region, agents: range, clients: int) -> list[float]:
    """Makes the request once for each agent of `home` at the nodes of `asked`, and returns the sorted latencies."""
    waiting: Iterator[int] = iter(agents)
    latencies = []

    async def work(port: int) -> None:
        connection = Connection(await asyncio.open_connection("127.0.0.1", port))
        with contextlib.closing(connection.writer):
            for number in waiting:
                agent = f"{home.name}/agent-{number}"
                await request(connection, agent, home.token(agent))
                latencies.append(connection.milliseconds)

    await asyncio.gather(*(work(asked.ports[client % len(asked.ports)]) for client in range(clients)))
    return sorted(latencies)


def percentile(latencies: Sequence[float], share: float) -> float:
    return latencies[int(len(latencies) * share)]


async def run(fleet: Fleet, options: argparse.Namespace) -> None:
    link = Link(options.delay_ms / 1000)
    with contextlib.ExitStack() as stack:
        for region in fleet.regions:
            for proxy_port, port in zip(region.proxy_ports, region.ports):
                stack.callback((await link.listen(proxy_port, port)).close)
        await fleet.configure()
        await report(fleet, link, options)


async def report(fleet: Fleet, link: Link, options: argparse.Namespace) -> None:
    residents = range(options.agents // 2)
    print("| request | agents of | asked in | requests | a second | median ms | 90 % ms | 99 % ms |")
    print("|---|---|---|---:|---:|---:|---:|---:|")
    for is_local in (True, False):
        for request in (store, recall):
            for home, other in zip(fleet.regions, reversed(fleet.regions)):
                asked, agents = (home, residents) if is_local else (other, residents[:VISITORS_MAX])
                start, crossed = time.perf_counter(), link.agent_messages
                latencies = await measure(request, home, asked, agents, options.clients)
                crossed, rate = link.agent_messages - crossed, len(agents) / (time.perf_counter() - start)
                figures = " | ".join(f"{percentile(latencies, share):.1f}" for share in (0.5, 0.9, 0.99))
                print(
                    f"| {request.__name__} | {home.name} | {asked.name} | {len(agents)} | {rate:.0f} | {figures} |",
                    flush=True)
                if is_local:
                    check(crossed == 0, f"{crossed} messages about agents left the region {home.name}")
                    check(percentile(latencies, 0.9) < options.delay_ms, "requests within a region pay the delay")
                else:
                    check(crossed > 0 and latencies[0] >= options.delay_ms, "the shards do not use the proxies")
    keys = json.loads(await fleet.mneme("keys", "list", "--json"))["count"]
    print(f"\n{2 * len(residents)} agents found their own memory and no other, with {keys} stored keys. "
          f"The largest node uses {fleet.resident_megabytes()} MB.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--agents", type=int, default=100_000, help="agents in both regions together")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=3, help="nodes in each region")
    parser.add_argument("--clients", type=int, default=16, help="concurrent requests")
    parser.add_argument("--delay-ms", type=int, default=150, help="added to a round trip between the regions")
    options = parser.parse_args()
    if options.agents < 2 or options.clients < 1:
        parser.error("there must be at least two agents and one client")
    with Sandbox() as sandbox:
        asyncio.run(run(Fleet(sandbox, options.nodes), options))


if __name__ == "__main__":
    main()
