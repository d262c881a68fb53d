"""Fills three equal volumes, runs the commands that the error names, and checks that writes resume and nothing is lost.

It mounts a tmpfs for each node, so run it with `unshare --mount`. Arguments choose among `CASES` and `inodes`.
"""

import base64
import contextlib
import itertools
import json
import random
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Node, Sandbox, request, until  # noqa: E402

MEBIBYTES = 64
WORDS = [random.randbytes(4).hex() for _ in range(5_000)]
Write = Callable[[int], tuple[str, object]]


class SmallCluster(Cluster):
    def _start(self, place: int, data: str = "") -> Node:
        return super()._start(place, str(self.sandbox.home / f"volume-{place}/data"))


@contextlib.contextmanager
def small_cluster(count: int = 3, options: str = f"size={MEBIBYTES}m") -> Iterator[Cluster]:
    with Sandbox() as sandbox, contextlib.ExitStack() as mounts:
        for place in range(count):
            volume = sandbox.home / f"volume-{place}"
            volume.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", options, "mneme-test", volume], check=True)
            mounts.callback(subprocess.check_call, ["umount", "-l", volume])
        yield SmallCluster(sandbox, [[] for _ in range(count)])


def noise(count: int) -> str:
    return base64.b64encode(random.randbytes(count * 3 // 4)).decode()


def version(number: int) -> tuple[str, object]:
    return "/api/v1/memories", {
        "namespace": f"filler/{number % 3}", "title": "edited", "content": str(number),
        "metadata": {"padding": noise(60_000)}}


def memory(number: int) -> tuple[str, object]:
    return "/api/v1/memories", {
        "namespace": "filler", "title": str(number), "content": " ".join(random.choices(WORDS, k=3_000))}


def records(count: int, size: int, space: str = "filler") -> Write:
    return lambda number: ("/api/v2/write", {"steps": [
        {"op": "put", "space": [space], "key": f"{number}-{step}", "value": noise(size)} for step in range(count)]})


# What fills the disks, what `mneme doctor` calls it, and which of the error's commands remove it.
CASES: dict[str, tuple[Write, str, str]] = {
    "history": (version, "history", "retention"),
    "memories": (memory, "memories", "forget|archive"),
    "large-records": (records(1, 1_000_000), "records", "records"),
    "small-records": (records(50, 3_000), "records", "records"),
}


def fill(cluster: Cluster, write: Write) -> str:
    """Writes through all nodes at once until each has refused for a while, and returns a refusal."""
    numbers = itertools.count()

    def through(port: int) -> str:
        refusals: list[str] = []

        def is_full() -> bool:
            while (reply := request(port, "POST", *write(next(numbers))))[0] < 300:
                refusals.clear()
            assert reply[0] == 503, reply
            refusals.append(reply[1])
            return len(refusals) >= 30
        until("the disk is full", is_full, 600)
        return str(json.loads(refusals[-1])["error"])

    with ThreadPoolExecutor() as pool:
        return list(pool.map(through, cluster.ports))[0]


def await_nodes(cluster: Cluster) -> None:
    for port in cluster.ports:
        until("the node serves", lambda: request(port, "GET", "/api/v2/retention")[0] == 200)


def kept(node: Node) -> object:
    return (
        node.call("GET", "/api/v1/memories?namespace=kept")["memories"],
        node.call("GET", "/api/v1/archive?namespace=kept")["archived"],
        node.call("POST", "/api/v2/read", {"reads": [{"space": ["kept"], "key": "0-0"}]})["results"])


def is_admitted(node: Node, path: str, body: object) -> bool:
    status, text = request(node.port, "POST", path, body)
    assert status < 300 or (status == 503 and "nearly full" in text), (status, text)
    return status < 300


def check_renewal(node: Node) -> None:
    def expiry() -> str:
        body = {"reads": [{"space": ["session"], "key": "open", "renew": True}]}
        return str(re.findall('"expires_at":"([^"]+)', request(node.port, "POST", "/api/v2/read", body)[1])[0])
    earlier = expiry()
    until("a read renews its record", lambda: expiry() > earlier, 20)


def check_larger_disk(cluster: Cluster, expected: object) -> None:
    """Restores the directory of a stopped node outside its full volume."""
    target = str(cluster.sandbox.home / "larger")
    cluster.sandbox.run("restore", "--from", cluster.nodes[0].data, "--data-dir", target)
    node = Node(cluster.sandbox, port=cluster.ports[0], data=target)
    until("the node serves", lambda: request(node.port, "GET", "/api/v2/retention")[0] == 200)
    node.call("POST", *records(1, 1_000_000, "later")(0))
    assert kept(node) == expected
    node.kill()


def check(cluster: Cluster, case: str, restarts: bool) -> None:
    write, kind, remedies = CASES[case]
    await_nodes(cluster)
    first = cluster.nodes[0]
    edited = [first.store("edited", text, namespace="kept") for text in ("earlier text", "present text")][0]
    spare = first.store("spare")
    first.call("POST", *records(2, 100, "kept")(0))
    first.call("POST", "/api/v1/archive", {"ids": [first.store("archived", namespace="kept")]})
    first.call("POST", "/api/v2/write", {"steps": [
        {"op": "put", "space": ["session"], "key": "open", "value": 1, "ttl_secs": 3_600}]})
    expected = kept(first)

    refusal = fill(cluster, write)
    if restarts:
        cluster.sandbox.kill_all()
        check_larger_disk(cluster, expected)
        for place in range(3):
            cluster.restart(place)
        await_nodes(cluster)
        refusal = fill(cluster, write)
    cluster.run("delete", spare)
    cluster.run("records", "delete", "kept", "0-1")
    check_renewal(cluster.nodes[0])
    diagnosis = cluster.sandbox.attempt("doctor", f"--endpoints={cluster.endpoints}").stdout
    assert f"the database holds {kind}" in " ".join(diagnosis.split()), diagnosis

    commands = re.findall(f"`mneme ((?:{remedies}) [^`]*)`", refusal)
    assert commands, refusal
    for command in commands:
        cluster.run(*command.replace("NAME", "filler").split())
    for node in cluster.nodes:
        assert kept(node) == expected
        later = records(1, 1_000_000, "later")(node.port)
        if kind == "records":
            # The erasure is rewriting the database, and its copy cannot use the free pages of the old file.
            until("writes resume", lambda: is_admitted(node, *later), 10)
        else:
            node.call("POST", *later)
    assert ("earlier text" in cluster.run("history", edited, "--json")) == (kind != "history")
    # A backup needs the space back in the file system, as does the end of an erasure.
    for node in cluster.nodes:
        until("the file shrinks", lambda: bool(
            node.call("GET", "/cluster/v1/status")["storage"]["parts"]["database"]["bytes"] < 12 << 20))
    until("erasures end", lambda: '"complete":false' not in request(first.port, "GET", "/api/v2/erasures")[1])
    cluster.run("backup", str(cluster.sandbox.home / "backups"))


def check_low_reserve(cluster: Cluster) -> None:
    """Memories can be removed when less than half the reserve is left, as on a disk that an earlier release filled."""
    await_nodes(cluster)
    for number in range(200):
        cluster.nodes[0].call("POST", *memory(number))
    for node in cluster.nodes:
        with (Path(node.data).parent / "ballast").open("wb", buffering=0) as ballast:
            while (space := node.call("GET", "/cluster/v1/status")["storage"])["free_bytes"] > 3_900_000:
                ballast.write(bytes(250_000 if space["low"] else 2_000_000))

    def is_removed() -> bool:
        result = cluster.sandbox.attempt("forget", "--namespace=filler", f"--endpoints={cluster.endpoints}")
        cluster.run("archive", "purge", "--namespace=filler")
        return result.returncode == 0
    assert any(is_removed() for _ in range(5)), "the forget is still refused"
    until("writes resume", lambda: request(cluster.ports[0], "POST", *memory(0))[0] < 300)


def check_inodes(cluster: Cluster) -> None:
    """If another program has used up the inodes, the error, the log, the status and the doctor all say so."""
    await_nodes(cluster)
    node = cluster.nodes[0]
    litter = Path(node.data).parent / "litter"
    litter.mkdir()
    with contextlib.suppress(OSError):
        for number in itertools.count():
            (litter / str(number)).touch()
    refusal = fill(cluster, records(1, 200_000))
    commands = [["cluster", "status"], ["doctor"]]
    reports = [cluster.sandbox.attempt(*words, f"--endpoints={node.endpoint}") for words in commands]
    for text in [refusal, node.log(), *(" ".join(report.stdout.split()) for report in reports)]:
        assert "no free inodes" in text and "nearly full" not in text, text
    assert reports[1].returncode == 1
    shutil.rmtree(litter)
    until("writes resume", lambda: request(node.port, "POST", *memory(0))[0] < 300)


def main() -> None:
    chosen = sys.argv[1:] or [*CASES, "inodes"]
    if "inodes" in chosen:
        with small_cluster(1, "size=256m,nr_inodes=200") as cluster:
            check_inodes(cluster)
        print("ok: inodes", flush=True)
    for case, restarts in itertools.product([case for case in chosen if case != "inodes"], (False, True)):
        with small_cluster() as cluster:
            check(cluster, case, restarts)
        print(f"ok: {case}{', after a restart' if restarts else ''}", flush=True)
    if "memories" in chosen:
        with small_cluster(1) as cluster:
            check_low_reserve(cluster)
        print("ok: memories, with a low reserve")


if __name__ == "__main__":
    main()
