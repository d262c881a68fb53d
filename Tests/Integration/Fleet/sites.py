"""Checks regions, zones and gossip on real nodes: sites.py MNEME regions|gossip"""
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Recovery"))
from manual import Site, passed, until  # noqa: E402


def serve(site: Site, name: str, machine: int, *flags: str) -> "subprocess.Popen[bytes]":
    (site.path / f"{machine}.log").write_text("")
    node = site.start(["serve", f"--data-dir={name}", f"--host=10.0.0.{machine}", *flags], machine, {})
    until(f"machine {machine} listens", lambda: " ready: " in site.log(machine))
    return node


def kill(*nodes: "subprocess.Popen[bytes]") -> None:
    for node in nodes:
        node.kill()
        node.wait()


def call(site: Site, machine: int, *words: str) -> str:
    return site.call([*words, f"--endpoints=10.0.0.{machine}:9077"], machine, {})


def try_regions(site: Site) -> None:
    def start(node: int, *flags: str) -> "subprocess.Popen[bytes]":
        peers = [f"--peer={peer}=10.0.0.{peer}:9177" for peer in (1, 2, 3)]
        return serve(site, f"node-{node}", node, f"--node-id={node}", *peers, *flags)

    def members(field: str) -> list[Any]:
        return [one.get(field) for one in json.loads(call(site, 1, "cluster", "members", "--json"))["members"]]

    def says(text: str, *words: str) -> bool:
        return text in call(site, 1, *words)

    start(1, "--region=eu", "--zone=a", "--leader-region=us")
    second = start(2, "--region=eu", "--zone=a", "--leader-region=us")
    third = start(3, "--region=us", "--zone=a", "--leader-region=us", "--advertise-url=10.0.0.3:9077/proxy")
    urls = [site.localized(f"http://10.0.0.{one}", 0) for one in ("1:9077", "2:9077", "3:9077/proxy")]
    until("all nodes report their sites", lambda: members("url") == urls)
    assert members("region") == ["eu", "eu", "us"] and members("priority") == [100, 100, 150]
    until("node 3 leads", lambda: says('"leader_id":3', "cluster", "members", "--json"))
    passed("the leader is in the preferred region")

    warning = "zone a holds 2 of 3 voters"
    status = call(site, 1, "cluster", "status")
    assert f"WARNING: {warning}" in status and urls[2] in status, status
    doctor = site.invocation(["doctor", "--endpoints=10.0.0.1:9077"], 1, {})
    assert warning.encode() in subprocess.run(**doctor, capture_output=True, timeout=120).stdout
    call(site, 1, "fleet", "init")
    until("the fleet warns", lambda: says(f"shard s1: {warning}", "fleet", "status"))
    passed("cluster status, doctor and fleet status warn of a zone with a majority")

    kill(second, third)
    start(2, "--region=eu", "--zone=b")
    start(3, "--region=us", "--zone=a")
    until("the changes arrive", lambda: members("zone") == ["a", "b", "a"] and members("priority") == [100] * 3)
    assert warning not in call(site, 1, "cluster", "status")
    call(site, 1, "cluster", "remove", "3")
    until("the fleet forgets node 3", lambda: says('"regions":["eu"]', "fleet", "status", "--json"))
    passed("a changed flag and a removed member reach the cluster and its fleet")


def try_gossip(site: Site) -> None:
    def reaches(machine: int, namespace: str) -> bool:
        return f"in {namespace}" in call(site, machine, "list", f"--namespace={namespace}", "--timeout=1")

    root, second, third = (serve(site, f"s{shard}", shard) for shard in (1, 2, 3))
    for shard in (2, 3):
        call(site, 1, "fleet", "add", f"s{shard}", f"10.0.0.{shard}:9077")
        call(site, 1, "fleet", "place", f"n{shard}", f"--shard=s{shard}")
        call(site, 1, "remember", f"--namespace=n{shard}", f"in n{shard}")
    until("both shards have the whole map", lambda: reaches(2, "n3") and reaches(3, "n2"))

    kill(root, second)
    second = serve(site, "s2", 4)
    until("s3 finds s2", lambda: reaches(3, "n2"))
    passed("a shard changes its address while the root is down")

    kill(second, third)
    serve(site, "s2", 5)
    third = serve(site, "s3", 6, "--seeds=10.0.0.5:9077")
    until("s2 and s3 find each other", lambda: reaches(5, "n3") and reaches(6, "n2"))
    passed("two shards that have both moved meet through a seed")

    saved = site.path / "s3/log/gossip"
    until("s3 saves its table", lambda: f"//{site.address(5)}:".encode() in saved.read_bytes().replace(b"\\", b""))
    kill(third)
    third = serve(site, "s3", 7)
    until("s3 finds s2 again", lambda: reaches(7, "n2"))
    passed("a restart needs no seed")

    kill(third)
    saved.write_bytes(saved.read_bytes().replace(b'"version":', b'"version":9'))
    serve(site, "s3", 7)
    assert "will learn the fleet's addresses again" in site.log(7)
    passed("a damaged table is not used")


if __name__ == "__main__":
    with Site(sys.argv[1]) as machines:
        {"regions": try_regions, "gossip": try_gossip}[sys.argv[2]](machines)
