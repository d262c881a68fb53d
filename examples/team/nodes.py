"""Starts three nodes in a temporary directory. MNEME_EXECUTABLE names `mneme` if it is not on the PATH."""

import os
import random
import socket
import subprocess
import tempfile
import time
from contextlib import ExitStack, suppress

import httpx


def free_ports(count: int) -> list[int]:
    """They are below the ports of outgoing connections, which could otherwise take one before its node starts."""
    ports: set[int] = set()
    while len(ports) < count:
        port = random.randrange(10_000, 15_000)
        with suppress(OSError), socket.create_server(("127.0.0.1", port)):
            ports.add(port)
    return list(ports)


class Cluster(ExitStack):
    def __init__(self) -> None:
        super().__init__()
        directory = self.enter_context(tempfile.TemporaryDirectory())
        ports = free_ports(6)
        peers = [f"--peer={id}=127.0.0.1:{port}" for id, port in enumerate(ports[3:], 1)]
        serve = [os.environ.get("MNEME_EXECUTABLE", "mneme"), "serve", "--no-embeddings", "--exit-with-parent"]
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        for id, port in enumerate(ports[:3], 1):
            flags = [f"--node-id={id}", f"--port={port}", f"--data-dir={directory}/{id}", "--log-level=error"]
            # The nodes get none of your own settings.
            environment = {"HOME": directory, "PATH": os.environ["PATH"]}
            node = subprocess.Popen(serve + flags + peers, env=environment, stdout=subprocess.DEVNULL)
            self.callback(node.wait)
            self.callback(node.kill)
            self.nodes[f"http://127.0.0.1:{port}"] = node
        self.leader()

    def endpoints(self, first: int) -> list[str]:
        urls = list(self.nodes)
        return urls[first:] + urls[:first]

    def leader(self) -> subprocess.Popen[bytes]:
        with httpx.Client(trust_env=False) as http:
            for url in list(self.nodes) * 400:
                with suppress(httpx.TransportError):
                    if http.get(f"{url}/cluster/v1/status").json().get("role") == "leader":
                        return self.nodes[url]
                time.sleep(0.05)
        raise TimeoutError("the nodes have elected no leader")
