#!/usr/bin/env python3
"""Opens the data that each release has stored, and checks that it is whole. README.md describes the data."""

import argparse
import contextlib
import ctypes
import functools
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from answers import call, expect_answers, expect_equal, expect_exported, key_of  # noqa: E402
from processes import MNEME, Node, Process, Sandbox, free_port, request, until  # noqa: E402

DATA = Path(__file__).resolve().parent / "Data"
CLOCK_SHIM = Path(os.environ.get("MNEME_BUILD", Path(MNEME).parent)).resolve() / "libClockShim.so"
RELEASES = ["ddd25f7", "65abfb5", "9b9748a9", "6da3845d", "33e81ee9", "9f028a59", "5e007784", "6a23fe50"]
MOVE_PHASES = ["copying", "frozen", "released", "cleaning"]
MIGRATED_ROWS = 10_000
# The saved data names these ports. A shard's Raft port is its HTTP port plus 100.
RAFT_PORTS = {1: 24141, 2: 24142, 3: 24143}
SHARD_PORTS = [24045, 24046]
FIXED_PORTS = [*RAFT_PORTS.values(), *SHARD_PORTS, *(port + 100 for port in SHARD_PORTS)]
# What `--quick` runs: each check at least once, mostly with the oldest data.
QUICK = (
    "single ddd25f7|power-failure ddd25f7|two-of-three 65abfb5|migration|backup 65abfb5|fleet 6a23fe50|move frozen"
    "|export")
UNPACKED = tempfile.TemporaryDirectory(prefix="mneme-releases-")


@contextlib.contextmanager
def fixed_ports() -> Iterator[None]:
    """Reserves the saved ports as `free_port` and `LoopbackPorts` do, and waits for any test that has one of them."""
    with contextlib.ExitStack() as reservations:
        for port in FIXED_PORTS:
            reservation = reservations.enter_context(socket.socket(type=socket.SOCK_DGRAM))

            def reserve() -> bool:
                reservation.bind(("127.0.0.1", port))
                return True

            until(f"no other test has reserved port {port}", reserve, seconds=900)
        yield


def wait_for_fixed_ports() -> None:
    def is_free(port: int) -> bool:
        socket.create_server(("127.0.0.1", port)).close()
        return True

    until(f"nothing listens on {FIXED_PORTS}", lambda: all(map(is_free, FIXED_PORTS)))


@functools.cache
def unpacked(archive: str) -> Path:
    directory = Path(UNPACKED.name, archive)
    directory.mkdir()
    subprocess.run(["tar", "-xJf", DATA / f"{archive}.tar.xz", "--no-same-owner", "-C", directory], check=True)
    return directory


def copy(sandbox: Sandbox, archive: str, name: str) -> Path:
    subprocess.run(["cp", "--recursive", "--sparse=always", unpacked(archive) / name, sandbox.home], check=True)
    return sandbox.home / name


def load(sandbox: Sandbox, archive: str, name: str) -> dict[str, Any]:
    """Returns saved rows, and sets the sandbox's clock to half an hour after they were written, before any expires."""
    text = (unpacked(archive) / f"{name}.json").read_text()
    written = max(map(datetime.fromisoformat, re.findall(r'"(?:created|exported)_at": ?"([^"]+)"', text)))
    offset_seconds = int(written.timestamp() + 1800 - time.time())
    state = str(sandbox.home / "clock")
    setting = (ctypes.c_int64 * 4)(offset_seconds * 10**9)
    assert ctypes.CDLL(str(CLOCK_SHIM)).clock_shim_set(state.encode(), setting) == 0
    sandbox.environment |= {"LD_PRELOAD": str(CLOCK_SHIM), "CLOCK_SHIM_STATE": state}
    return dict(json.loads(text))


def wait_until_ready(*ports: int) -> None:
    until("every node is ready", lambda: all(request(port, "GET", "/readyz")[0] == 200 for port in ports), seconds=120)


def start(sandbox: Sandbox, directory: Path) -> Node:
    node = Node(sandbox, port=free_port(), data=str(directory))
    wait_until_ready(node.port)
    return node


def start_member(sandbox: Sandbox, directory: Path, number: int) -> Node:
    peers = [f"--peer={peer}=127.0.0.1:{port}" for peer, port in RAFT_PORTS.items()]
    flags = ["--cluster-id=release", f"--node-id={number}", *peers]
    return Node(sandbox, *flags, port=free_port(), data=str(directory / f"n{number}"))


def remember(port: int, namespace: str = "ops") -> str:
    """Makes a write that no feature level before 13 has, and returns the path of its memory."""
    body = {"content": f"Written through port {port} after the upgrade", "namespace": namespace, "pin": True}
    return f"/api/v1/memories/{call(port, 'POST', '/api/v2/remember', body)['id']}"


def expect_equal_replicas(sandbox: Sandbox, nodes: list[Node]) -> None:
    # A job's write during the comparison makes it fail.
    sandbox.run("cluster", "verify", "--content", "--endpoints", ",".join(node.endpoint for node in nodes), attempts=5)


def lose_power(directory: Path) -> None:
    """Removes what two nodes have written since their checkpoints, so that they replay their logs."""
    for name in "n1", "n2":
        [database] = directory.glob(f"{name}/store/generation-*/state.db")
        for suffix in "-wal", "-shm", "-sums":
            Path(f"{database}{suffix}").unlink()


def single(sandbox: Sandbox, release: str) -> None:
    saved = load(sandbox, release, "single")
    node = start(sandbox, copy(sandbox, release, "single"))
    expect_answers(node.port, saved)
    node.call("GET", remember(node.port))


def power_failure(sandbox: Sandbox, release: str) -> None:
    saved = load(sandbox, release, "three")
    directory = copy(sandbox, release, "three")
    lose_power(directory)
    nodes = [start_member(sandbox, directory, number) for number in RAFT_PORTS]
    wait_until_ready(*(node.port for node in nodes))
    expect_answers(nodes[0].port, saved)
    for node in nodes:
        nodes[0].call("GET", remember(node.port))
    expect_equal_replicas(sandbox, nodes)


def two_of_three(sandbox: Sandbox, release: str) -> None:
    saved = load(sandbox, release, "three")
    directory = copy(sandbox, release, "three")
    lose_power(directory)
    # One of these replays its log, and so does the node that returns.
    nodes = [start_member(sandbox, directory, number) for number in (2, 3)]
    wait_until_ready(*(node.port for node in nodes))
    expect_answers(nodes[0].port, saved)
    written = [remember(node.port) for node in nodes]
    late = start_member(sandbox, directory, 1)
    wait_until_ready(late.port)
    for path in written:
        late.call("GET", path)
    expect_equal_replicas(sandbox, [late, *nodes])


def kill_during_migration(sandbox: Sandbox, directory: Path) -> bool:
    """Kills a node after some steps of its row migration. Returns false if it had already taken all of them."""
    node = Node(sandbox, port=free_port(), data=str(directory))

    def applied_index() -> int:
        return int(node.call("GET", "/cluster/v1/status")["applied_index"])

    node.logged("migrating stored memories")
    first = until("the status", applied_index)
    until("two steps", lambda: applied_index() >= first + 2 or "finished migrating" in node.log())
    node.kill()
    return "finished migrating" not in node.log()


def migration(sandbox: Sandbox) -> None:
    load(sandbox, "level-2", "manifest")
    directory = sandbox.home / "restored"
    # On a busy machine, the migration can end before this process runs again.
    for _ in range(5):
        shutil.rmtree(directory, ignore_errors=True)
        sandbox.run("restore", f"--from={unpacked('level-2')}/backup.tar", f"--data-dir={directory}")
        if kill_during_migration(sandbox, directory):
            break
    else:
        raise AssertionError("the migration always ended before the kill")
    node = start(sandbox, directory)
    exported = node.call("GET", "/api/v2/export?namespace=many")["memories"]
    assert len(exported) == MIGRATED_ROWS, len(exported)
    expect_equal(
        {f"row-{number}": [f"row {number}", f"word{number} 灯台の番人"] for number in range(MIGRATED_ROWS)},
        {row["id"]: [row["title"], row["content"]] for row in exported})
    # Only the new index finds a word inside Japanese text. Each step of the migration has one of these rows.
    for number in [*range(0, MIGRATED_ROWS, 200), MIGRATED_ROWS - 1]:
        hits = node.call("GET", f"/api/v1/search?q=word{number}+%E7%95%AA%E4%BA%BA")["results"]
        assert [hit["id"] for hit in hits] == [f"row-{number}"], (number, hits)
    node.call("GET", remember(node.port))


def backup(sandbox: Sandbox, release: str, is_rehearsal: bool) -> None:
    saved = load(sandbox, release, "single")
    flags = []
    if is_rehearsal:
        flags = ["--rehearsal"]
        saved["subscriptions"] = {"count": 0, "subscriptions": []}
    sandbox.run("restore", f"--from={unpacked(release)}/backup.tar", "--data-dir=restored", *flags)
    node = start(sandbox, sandbox.home / "restored")
    expect_answers(node.port, saved)
    node.call("GET", remember(node.port))


@contextlib.contextmanager
def running_fleet(sandbox: Sandbox, directory: Path) -> Iterator[None]:
    flags = ["--shards=2", f"--base-port={SHARD_PORTS[0]}", f"--directory={directory}", "--", "--no-embeddings"]
    supervisor = Process(sandbox, sandbox.mneme, "fleet", "up", *flags)
    try:
        wait_until_ready(*SHARD_PORTS)
        yield
    except AssertionError:
        for log in directory.glob("*/node-1/node.log"):
            print(f"-- {log}", *log.read_text().splitlines()[-15:], sep="\n", file=sys.stderr)
        raise
    finally:
        # This waits for the nodes, which would outlive a kill for a moment.
        supervisor.child.terminate()
        supervisor.child.wait(120)


def run_in_fleet(sandbox: Sandbox, *words: str, attempts: int = 1) -> str:
    return sandbox.run(*words, f"--endpoints=127.0.0.1:{SHARD_PORTS[0]}", attempts=attempts)


def write_and_move(sandbox: Sandbox, subtree: str, shard: str) -> None:
    written = [remember(port, subtree) for port in SHARD_PORTS]
    run_in_fleet(sandbox, "fleet", "move", subtree, f"--to={shard}")
    for port in SHARD_PORTS:
        for path in written:
            call(port, "GET", path)


def fleet(sandbox: Sandbox, release: str) -> None:
    saved = load(sandbox, release, "fleet")
    with running_fleet(sandbox, copy(sandbox, release, "fleet")):
        sandbox.environment["MNEME_API_KEY"] = key_of("root")
        run_in_fleet(sandbox, "fleet", "status", "--check", attempts=60)
        expect_answers(SHARD_PORTS[1], saved, is_fleet=True)
        write_and_move(sandbox, "users", "s1")


def move(sandbox: Sandbox, phase: str) -> None:
    def state() -> str:
        return str(call(SHARD_PORTS[0], "GET", "/fleet/v1/moves/1")["state"])

    saved = load(sandbox, "moves", "export")
    with running_fleet(sandbox, copy(sandbox, "moves", phase)):
        until("the move has ended", lambda: state() != "running", seconds=120)
        # The source may abort until it has released the subtree.
        assert state() == "done" or phase in ("copying", "frozen"), state()
        run_in_fleet(sandbox, "fleet", "status", "--check", attempts=60)
        expect_exported(saved, json.loads(run_in_fleet(sandbox, "export")))
        write_and_move(sandbox, "org/eu", "s1" if state() == "done" else "s2")


def export(sandbox: Sandbox, version: int) -> None:
    saved = load(sandbox, "exports", f"format-{version}")
    assert saved.get("format_version", 1) == version
    node = start(sandbox, sandbox.home / "new")
    sandbox.run("import", f"{unpacked('exports')}/format-{version}.json", f"--endpoints={node.endpoint}")
    # Only the restore of a backup takes subscriptions.
    expect_exported(saved | {"subscriptions": []}, node.call("GET", "/api/v1/export"))


def checks() -> dict[str, Callable[[Sandbox], None]]:
    partial = functools.partial
    # The first release made no backups, and the first two had no fleets.
    return {
        **{f"single {release}": partial(single, release=release) for release in RELEASES},
        **{f"power-failure {release}": partial(power_failure, release=release) for release in RELEASES},
        **{f"two-of-three {release}": partial(two_of_three, release=release) for release in RELEASES},
        "migration": migration,
        **{f"backup {release}": partial(backup, release=release, is_rehearsal=False) for release in RELEASES[1:]},
        **{f"backup {release} rehearsal": partial(backup, release=release, is_rehearsal=True)
           for release in RELEASES[1:]},
        **{f"fleet {release}": partial(fleet, release=release) for release in RELEASES[2:]},
        **{f"move {phase}": partial(move, phase=phase) for phase in MOVE_PHASES},
        **{f"export {version}": partial(export, version=version) for version in range(1, 6)},
    }


def passes(name: str, check: Callable[[Sandbox], None]) -> bool:
    began = time.monotonic()
    try:
        wait_for_fixed_ports()
        with Sandbox() as sandbox:
            check(sandbox)
    except (AssertionError, OSError):
        traceback.print_exc()
        print(f"FAILED: {name}", flush=True)
        return False
    print(f"passed: {name} ({time.monotonic() - began:.0f} s)", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", help="a regular expression for the names of the checks")
    parser.add_argument("--quick", action="store_true", help="run each kind of check with little of the data")
    options = parser.parse_args()
    pattern = QUICK if options.quick else options.pattern
    selected = {name: check for name, check in checks().items() if re.search(pattern, name)}
    if not selected:
        parser.error(f"no check matches; their names are: {', '.join(checks())}")
    with UNPACKED, fixed_ports():
        failed = [name for name, check in selected.items() if not passes(name, check)]
    print(f"FAILED: {', '.join(failed)}" if failed else f"Passed: {len(selected)} checks")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
