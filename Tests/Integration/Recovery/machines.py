"""Follows docs/operations/recovery.md on a cluster with TLS and keys: machines.py MNEME"""
import secrets
import shutil
import subprocess
import sys

from manual import Site, expect_cluster, passed, store, until

PEERS = [f"--peer={node}=10.0.0.{node}:9177" for node in (1, 2, 3)]


class Machines:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        self.key: dict[str, str] = {}

    def call(self, machine: int, words: list[str]) -> str:
        variables = {"MNEME_CERTS": "mneme-certs/client-admin", "MNEME_ENDPOINTS": f"10.0.0.{machine}:9077"}
        return self.site.call(words, machine, variables | self.key)

    def serve(self, machine: int, words: list[str]) -> None:
        (self.site.path / f"{machine}.log").write_text("")
        self.nodes[machine] = self.site.start(words, machine, self.key)
        until(f"machine {machine} listens", lambda: " ready: " in self.site.log(machine))

    def kill(self, *machines: int) -> None:
        for machine in machines:
            node = self.nodes.pop(machine)
            node.kill()
            node.wait()

    def follow(self, heading: str, commands_max: int) -> None:
        count = 0
        for command in self.site.recipe("recovery.md", heading):
            count += 1
            if command.words[1] == "serve":
                self.serve(command.machine, command.words[1:])
            else:
                self.site.call(command.words[1:], command.machine, self.key)
        assert count <= commands_max, f"'{heading}' takes {count} commands"

    def bootstrap(self) -> None:
        self.site.call(["certs", "create", "--nodes=10.0.0.1,10.0.0.2,10.0.0.3"], 0, {})
        shared = secrets.token_hex(32)
        (self.site.path / "key").write_text(shared)
        self.key = {"MNEME_API_KEY": shared}
        for node in (1, 2, 3):
            self.serve(node, [
                "serve", "--data-dir=/var/lib/mneme", f"--certs=mneme-certs/node-{node}",
                "--api-key-file=key", "--require-client-cert", f"--host=10.0.0.{node}", *PEERS])
        created = until("a key", lambda: self.call(1, ["keys", "create", "--agent=ada", "--may=admin"]))
        self.key = {"MNEME_API_KEY": created.strip()}
        self.call(1, store("first"))

    def expect_refusal(self, flags: list[str], key: dict[str, str], *needs: str) -> None:
        join = ["serve", "--data-dir=/var/lib/mneme", "--host=10.0.0.3", "--raft-port=9177"]
        refusal = self.site.call(join + flags, 3, key, code=1)
        assert all(need in refusal for need in needs), refusal
        assert not (self.site.disk(3) / "mneme").exists()


def main() -> None:
    with Site(sys.argv[1]) as site:
        machines = Machines(site)
        machines.bootstrap()
        machines.kill(3)
        shutil.rmtree(site.disk(3))
        plain, old = ["--join=http://10.0.0.1:9077", "--replaces=3"], "--certs=mneme-certs/node-3"
        machines.expect_refusal(plain, {}, "https://", "--certs DIR", "MNEME_API_KEY")
        machines.expect_refusal([*plain, old], {}, "certs create", "a key is missing")
        machines.expect_refusal(
            [plain[0], old, "--cluster-id=other"], machines.key, "--nodes 4=", "--replaces 3", "--cluster-id")
        passed("one refusal names all that a replacement lacks")

        machines.follow("Replace a dead node", 2)
        expect_cluster(site, machines.call, {1: 1, 2: 2, 4: 4}, "first")
        passed("a dead node is replaced")

        machines.kill(4)
        shutil.rmtree(site.disk(4))
        site.call(["certs", "create", "--nodes=5=10.0.0.4"], 0, {})
        machines.serve(4, [
            "serve", "--data-dir=/var/lib/mneme", "--certs=mneme-certs/node-5", "--host=10.0.0.4",
            "--raft-port=9177", "--join=https://10.0.0.1:9077", "--replaces=4"])
        expect_cluster(site, machines.call, {1: 1, 2: 2, 4: 5}, "first")
        # Members dial a removed node for some more seconds, and get the certificate of its replacement.
        until("node 5 dials node 4", lambda: "is not for node 4" in site.log(4))
        status = machines.call(1, ["cluster", "status"])
        assert "no connection to node 4" not in status, status
        passed("a replacement at the same address causes no warning about its certificate")

        machines.call(1, ["backup", "mneme.tar"])
        machines.call(2, store("second"))
        machines.kill(1, 2, 4)
        machines.follow("Restart from a survivor", 5)
        expect_cluster(site, machines.call, {1: 1, 2: 2, 3: 3}, "second")
        passed("a survivor keeps its id and certificate, and becomes three nodes")

        machines.kill(1, 2, 3)
        machines.follow("Restart from a backup", 5)
        expect_cluster(site, machines.call, {1: 1, 2: 2, 3: 3}, "first")
        assert "second" not in machines.call(3, ["list", "--namespace=test"])
        passed("a backup becomes three nodes")


main()
