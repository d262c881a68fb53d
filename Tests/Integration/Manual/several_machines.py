"""Follows "Two peers" in the guide with two homes and a real SSH tunnel, which it cuts and freezes.

MNEME names the executable, and SSHD a directory in which the package openssh-server is unpacked.

usage: several_machines.py [SEED…]
"""

import contextlib
import json
import os
import pwd
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import ROOT, Process, Sandbox, free_port, request, until  # noqa: E402

SECTION = (ROOT / "docs/guide/several-machines.md").read_text().split("## Two peers\n")[1].split("\n### ")[0]
# SSH notices a dead connection sooner here.
SECTION = re.sub(r"(AliveInterval[= ])\d+", r"\g<1>2", SECTION)
SSHD_SETTINGS = re.findall(r"```text\n(.*?)\n```", SECTION, re.DOTALL)
SERVE, CONNECT, TUNNEL = re.findall(r"```sh\n(.*?)\n```", SECTION, re.DOTALL)


class Machine:
    """A home directory. It has its own ports in place of the page's 9077 and 9078."""

    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.port = free_port()
        self.peer_port = free_port()
        sandbox.environment["MNEME_EMBEDDINGS"] = "off"
        sandbox.environment["PATH"] = f"{sandbox.home}/bin:/usr/bin:/bin"
        (sandbox.home / "bin").mkdir()
        (sandbox.home / "bin/mneme").symlink_to(sandbox.mneme)

    def set_up(self, earlier):
        self.sandbox.run("remember", earlier, "--connection=personal", "--namespace=shop")
        command = SERVE.replace("9078", str(self.peer_port))
        # Root's tunnel ends at an SSH server of another user.
        command += " --allow-keyless" * (os.getuid() == 0)
        self.server = Process(self.sandbox, "bash", "-c", f"exec {command} --port={self.port}")
        until("readiness", lambda: request(self.port, "GET", "/readyz")[0] == 200)
        self.shell(CONNECT.replace("9077", str(self.port)))
        self.sandbox.run("personal", "stop")

    def shell(self, code, check=True):
        done = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", code], env=self.sandbox.environment, cwd=self.sandbox.home,
            capture_output=True, text=True)
        assert done.returncode == 0 or not check, done
        return done

    def memories(self):
        return json.loads(request(self.port, "GET", "/api/v1/memories?limit=1000")[1])["memories"]

    def agent_list(self):
        arguments = {"name": "list", "arguments": {"limit": 100}}
        call = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": arguments})
        reply = json.loads(self.shell(f"echo '{call}' | mneme mcp --profile agent --namespace shop").stdout)
        return sorted(reply["result"]["content"][0]["text"].splitlines())

    def owes_nothing(self):
        [peer] = json.loads(request(self.port, "GET", "/cluster/v1/status")[1])["federation"]["peers"]
        return peer["owed_changes"] == 0 and not peer["copying"]

    def has_in_a_file(self, text):
        for path in (self.sandbox.home / "mneme").rglob("*"):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError):
                if text.encode() in path.read_bytes():
                    return True
        return False


class Link:
    """The page's tunnel. Each connection starts its own SSH server, which listens on no port."""

    def __init__(self, laptop, desktop, directory):
        self.machines = [laptop, desktop]
        unpacked = Path(shutil.copytree(os.environ["SSHD"], directory / "sshd", symlinks=True))
        for name in ["host", "user"]:
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / name], check=True)
        settings = [f"HostKey {directory}/host", f"AuthorizedKeysFile {directory}/user.pub", "StrictModes no"]
        settings += SSHD_SETTINGS
        for name in ["Session", "Auth"]:
            settings += [f"Sshd{name}Path {path}" for path in unpacked.rglob(f"sshd-{name.lower()}")]
        (directory / "config").write_text("\n".join(settings) + "\n")
        server = f"{unpacked}/usr/sbin/sshd -i -e -f {directory}/config"
        user = pwd.getpwuid(os.getuid())
        # As root, the server would need a system account and a directory in /run.
        if user.pw_uid == 0:
            user = pwd.getpwnam("daemon")
            directory.chmod(0o755)
            os.chown(directory / "host", user.pw_uid, -1)
            server = f"setpriv --reuid={user.pw_uid} --regid={user.pw_gid} --clear-groups {server}"
        # The two `cat`s are the network. They have a process group of their own, whose id is in a file.
        self.network = directory / "network"
        (directory / "connect").write_text(f"echo $$ > {self.network}; cat | setsid {server} | cat\n")
        server = f"setsid sh {directory}/connect"
        ports = iter([laptop.peer_port, desktop.port, desktop.peer_port, laptop.port])
        program, *words = re.sub("907[78]", lambda _: str(next(ports)), TUNNEL).split()
        self.command = [
            program, "-F", "none", "-l", user.pw_name, "-i", str(directory / "user"), "-o", f"ProxyCommand={server}",
            "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", *words]

    def open(self):
        self.process = Process(self.machines[0].sandbox, *self.command)
        for machine in self.machines:
            until("the tunnel", lambda: request(machine.peer_port, "GET", "/livez")[0] == 200)
        self.settle()

    def settle(self):
        for machine in self.machines * 3:
            until("the delivery of all changes", machine.owes_nothing)

    def cut(self):
        self.process.kill()
        until("the desktop frees the tunnel's port", self.is_port_free)

    def is_port_free(self):
        socket.create_server(("127.0.0.1", self.machines[1].peer_port)).close()
        return True

    def change_network(self):
        """Nothing arrives any more, and neither end is told."""
        network = int(self.network.read_text())
        os.killpg(network, signal.SIGSTOP)
        try:
            until("the end of the old ssh", lambda: self.process.child.poll() is not None)
            self.cut()
            self.open()
        finally:
            os.killpg(network, signal.SIGKILL)


@dataclass
class Facts:
    """What the stores have acknowledged, by text."""

    live: set = field(default_factory=set)
    gone: set = field(default_factory=set)
    # For each machine, what it has forgotten and not yet purged, and the texts and commands of its erasures.
    forgotten: dict = field(default_factory=dict)
    erasures: list = field(default_factory=list)

    def act(self, machine, rng):
        run = machine.sandbox.run
        text = f"secret{rng.getrandbits(64):016x}"
        known = sorted(machine.memories(), key=lambda row: row["content"])
        action = rng.choice(["remember"] * 3 + ["correct", "pin", "forget", "forget", "purge", "erase"])
        row = rng.choice(known) if known else None
        if action == "remember" or not row:
            run("remember", text, "--namespace=shop")
            self.live.add(text)
        elif action == "correct":
            # A memory that is already corrected is refused.
            if machine.sandbox.attempt("correct", row["id"], text).returncode == 0:
                self.live.add(text)
        elif action == "pin":
            # A write after the other machine's `forget` brings the memory back.
            run("update", row["id"], f"--priority={9 if row['priority'] == 10 else 10}")
            self.live.add(row["content"])
        elif action == "forget":
            run("forget", row["id"])
            # The texts that it has replaced go with it.
            texts = {each["content"] for each in known} - {each["content"] for each in machine.memories()}
            assert row["content"] in texts
            self.live -= texts
            self.forgotten.setdefault(machine, set()).update(texts)
        elif action == "purge":
            run("archive", "purge")
            self.gone |= self.forgotten.pop(machine, set())
        else:
            [command] = re.findall(r"not erased: .* run: (.*)", machine.shell(f"mneme erase {row['id']} --yes").stderr)
            self.gone.add(row["content"])
            self.erasures.append((machine, row["content"], command))

    def check(self, machines):
        expected = self.live - self.gone
        for machine in machines:
            assert {row["content"] for row in machine.memories()} == expected
            self.forgotten[machine] = self.forgotten.get(machine, set()) - expected
        assert machines[0].agent_list() == machines[1].agent_list()
        priorities = [{row["id"]: row["priority"] for row in machine.memories()} for machine in machines]
        assert priorities[0] == priorities[1]
        for machine, _, command in self.erasures:
            done = machine.shell(command + " --yes", check=False)
            assert done.returncode == 0 or "not found" in done.stderr, done
        for _, text, _ in self.erasures:
            assert not any(machine.has_in_a_file(text) for machine in machines), text
        self.erasures.clear()


def play(seed, machines, link):
    rng = random.Random(seed)
    facts = Facts(live={"From the laptop", "From the desktop"})
    for machine, earlier in zip(machines, sorted(facts.live, reverse=True)):
        machine.set_up(earlier)
    link.open()
    link.change_network()
    for _ in range(4):
        link.cut()
        for _ in range(20):
            facts.act(rng.choice(machines), rng)
        link.open()
        facts.check(machines)
    assert facts.gone and any(machine.has_in_a_file(text) for machine in machines for text in facts.live - facts.gone)


for number in map(int, sys.argv[1:] or ["1"]):
    with Sandbox() as first, Sandbox() as second, tempfile.TemporaryDirectory() as keys:
        pair = [Machine(first), Machine(second)]
        play(number, pair, Link(pair[0], pair[1], Path(keys)))
    print("ok, seed", number, flush=True)
