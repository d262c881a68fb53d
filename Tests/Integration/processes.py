"""Runs nodes and other programs on loopback, for the Python tests, campaigns and benchmarks.

MNEME names the executable, unless a script takes it as an argument.
"""

import contextlib
import http.client
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self, TypeVar

ROOT = Path(__file__).resolve().parents[2]
MNEME = os.environ.get("MNEME", str(ROOT / ".build/release/mneme"))
Value = TypeVar("Value")
numbers = itertools.count(1)
# These are below the ephemeral range, in which a connection could take the port of a node that is not running.
# They are also below those that `mneme` and the Swift tests choose, which may run at the same time.
unused_ports = list(range(10_000, 15_000))
random.shuffle(unused_ports)
# The UDP ports of the same numbers as the ports chosen last. They tell other processes that those are taken, also while
# a node is not listening.
reservations: list[socket.socket] = []
RESERVATIONS_MAX = 64


def free_port() -> int:
    reservations.append(socket.socket(type=socket.SOCK_DGRAM))
    if len(reservations) > RESERVATIONS_MAX:
        reservations.pop(0).close()
    while True:
        address = ("127.0.0.1", unused_ports.pop())
        with contextlib.suppress(OSError):
            socket.create_server(address).close()
            reservations[-1].bind(address)
            return address[1]


def until(
    what: str, look: Callable[[], Value | None], seconds: float = 60,
    tolerated: tuple[type[Exception], ...] = (OSError,),
) -> Value:
    """Returns the first true result. A tolerated error, by default a failed connection, counts as false."""
    deadline, failure = time.monotonic() + seconds, ""
    while time.monotonic() < deadline:
        try:
            if found := look():
                return found
        except tolerated as error:
            failure = f"\n{error}"
        time.sleep(0.05)
    raise AssertionError(f"not within {seconds} s: {what}{failure}")


def request(
    port: int, method: str, path: str, body: object = None, headers: dict[str, str] | None = None, seconds: float = 60
) -> tuple[int, str]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=seconds)) as connection:
        payload = None if body is None else json.dumps(body)
        connection.request(method, path, payload, {"Content-Type": "application/json"} | (headers or {}))
        response = connection.getresponse()
        return response.status, response.read().decode()


class Sandbox:
    """A temporary home directory and the processes that use it. As a context, it shows their logs after a failure."""

    def __init__(self, parent: str | Path | None = None, mneme: str | Path = MNEME) -> None:
        if parent:
            os.makedirs(parent, exist_ok=True)
        self.home, self.mneme = Path(tempfile.mkdtemp(prefix="mneme-", dir=parent)).resolve(), os.path.abspath(mneme)
        self.processes: list[Process] = []
        # Neither the settings nor the keys of the user's own servers may reach these processes.
        self.environment = {
            name: value for name, value in os.environ.items() if not re.match("(?i)PG|MNEME_|XDG_|.*_PROXY$", name)}
        self.environment["HOME"] = str(self.home)

    def __enter__(self) -> Self:
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for process in self.processes if failure else []:
            print(f"-- {process.child.args!r}", *process.log().splitlines()[-15:], sep="\n", file=sys.stderr)
        self.close()

    def kill_all(self) -> None:
        while self.processes:
            self.processes[-1].kill()

    def close(self) -> None:
        self.kill_all()
        shutil.rmtree(self.home)

    def attempt(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Runs a command of mneme, which may fail."""
        return subprocess.run([self.mneme, *words], env=self.environment, cwd=self.home, capture_output=True, text=True)

    def run(self, *words: str, attempts: int = 1) -> str:
        """Runs a command of mneme until it succeeds, and returns its standard output."""
        for _ in range(attempts):
            assert all(process.child.poll() is None for process in self.processes), "a process has stopped"
            if (result := self.attempt(*words)).returncode == 0:
                return result.stdout.strip()
            time.sleep(0.5)
        raise AssertionError(f"mneme {' '.join(words)} failed: {result.stdout}{result.stderr}")


class Process:
    """A program in the background, with its output in a file."""

    def __init__(self, sandbox: Sandbox, *command: str, cwd: str = "", **variables: str) -> None:
        self.sandbox, self.path = sandbox, sandbox.home / f"{Path(command[0]).name}-{next(numbers)}.log"
        with self.path.open("wb") as output:
            self.child = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=sandbox.environment | variables,
                cwd=cwd or None, process_group=0)
        sandbox.processes.append(self)

    def log(self) -> str:
        return self.path.read_text(errors="replace")

    def logged(self, pattern: str) -> re.Match[str]:
        try:
            return until(pattern, lambda: re.search(pattern, self.log()))
        except AssertionError as error:
            raise AssertionError(f"{error}, in:\n{self.log()}") from None

    def kill(self) -> None:
        """Also kills what the program has started."""
        if self in self.sandbox.processes:
            self.sandbox.processes.remove(self)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.child.pid, signal.SIGKILL)
            self.child.wait()

    def cpu_seconds(self) -> float:
        # This is the clock that clock_getcpuclockid returns on Linux.
        return time.clock_gettime(~self.child.pid << 3 | 2)

    def mebibytes(self, field: str) -> int:
        """Returns a size from /proc/PID/status, such as VmRSS."""
        return int(re.findall(rf"{field}:\s*(\d+)", Path(f"/proc/{self.child.pid}/status").read_text())[0]) // 1024


class Node(Process):
    """`mneme serve`. It computes vectors only with `models`, a cache directory. Without a port, it waits for one."""

    def __init__(self, sandbox: Sandbox, *flags: str, port: int = 0, data: str = "", models: str = "") -> None:
        self.data = data or str(sandbox.home / f"node-{next(numbers)}")
        variables = {"XDG_CACHE_HOME": models} if models else {"MNEME_EMBEDDINGS": "off"}
        super().__init__(
            sandbox, sandbox.mneme, "serve", "--exit-with-parent", f"--port={port}", f"--data-dir={self.data}", *flags,
            **variables)
        self.port = port or int(self.logged(r"ready: https?://127.0.0.1:(\d+) ")[1])
        self.endpoint = f"127.0.0.1:{self.port}"

    def call(self, method: str, path: str, body: object = None) -> Any:
        assert self.child.poll() is None, f"the node has stopped:\n{self.log()}"
        status, text = request(self.port, method, path, body)
        assert status < 300, (status, text)
        return json.loads(text)

    def store(self, title: str, content: str = "text", **fields: object) -> str:
        return str(self.call("POST", "/api/v1/memories", dict(fields, title=title, content=content))["id"])

    def link(self, source: str, target: str) -> None:
        self.call("POST", "/api/v1/links", {"source_id": source, "target_id": target, "relation": "related_to"})


class Cluster:
    """Starts one node for each list of flags, and does not wait for them. A node's place is its id minus 1."""

    def __init__(self, sandbox: Sandbox, flags: list[list[str]], models: str = "", parent: Path | None = None) -> None:
        """The data directories are in `parent`, by default the sandbox's home."""
        self.sandbox, self.flags, self.models = sandbox, flags, models
        self.ports = [free_port() for _ in flags]
        self.peers = [f"--peer={place + 1}=127.0.0.1:{free_port()}" for place in range(len(flags))]
        self.nodes = [
            self._start(place, str(parent / f"node-{place + 1}") if parent else "") for place in range(len(flags))]
        self.endpoints = ",".join(node.endpoint for node in self.nodes)

    def _start(self, place: int, data: str = "") -> Node:
        return Node(
            self.sandbox, f"--node-id={place + 1}", *self.peers, *self.flags[place], port=self.ports[place], data=data,
            models=self.models)

    def restart(self, place: int) -> None:
        """Kills the node if it still runs, and starts it with the same data and ports."""
        self.nodes[place].kill()
        self.nodes[place] = self._start(place, self.nodes[place].data)

    def run(self, *words: str, attempts: int = 1) -> str:
        return self.sandbox.run(*words, f"--endpoints={self.endpoints}", attempts=attempts)
