"""With default settings, other users and other machines get nothing from a node. MNEME names the executable.

It needs root, and runs in a network namespace of its own, where the default port is free.
"""

import json
import os
import shutil
import signal
import socket
import stat
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import MNEME, Process, Sandbox, until  # noqa: E402

ROOT, SERVICE, ANN, BOB = 0, 999, 4001, 4002
HERE, THERE = "10.7.0.1", "10.7.0.2"
MEMORIES = "/api/v1/memories"


class Machine(unittest.TestCase):
    def setUp(self):
        self.sandbox = Sandbox()
        self.addCleanup(self.sandbox.close)
        self.sandbox.home.chmod(0o755)
        self.sandbox.environment["MNEME_EMBEDDINGS"] = "off"
        # Other users may be unable to reach the build directory.
        self.mneme = shutil.copy(MNEME, self.sandbox.home / "mneme")
        (self.sandbox.home / "ai-memory").symlink_to(self.mneme)

    def home(self, user):
        path = self.sandbox.home / str(user)
        path.mkdir(exist_ok=True)
        os.chown(path, user, user)
        return path

    def command(self, user, words, prefix=()):
        home = self.home(user)
        identity = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
        return [*prefix, *identity, "env", f"--chdir={home}", f"HOME={home}", *map(str, words)]

    def attempt(self, user, *words, prefix=()):
        return subprocess.run(
            self.command(user, words, prefix), env=self.sandbox.environment, capture_output=True, text=True, timeout=60
        )

    def run_as(self, user, *words):
        done = self.attempt(user, self.mneme, *words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout.strip()

    def start(self, user, *flags, program=None, prefix=()):
        return Process(self.sandbox, *self.command(user, [program or self.mneme, "serve", *flags], prefix))

    def serve(self, user, *flags, **options):
        node = self.start(user, *flags, **options)
        node.logged(" ready: ")
        return node

    def status(self, user, url, *options, prefix=()):
        curl = ["curl", "--silent", "--output", "/dev/null", "--write-out", "%{http_code}", *options, url]
        return int(self.attempt(user, *curl, prefix=prefix).stdout)

    def contents(self, user, *flags):
        return [row["content"] for row in json.loads(self.run_as(user, "export", *flags))["memories"]]

    def other_machine(self):
        """Returns the words that run a command there."""
        holder = Process(self.sandbox, "unshare", "--net", "sh", "-c", "echo up; exec sleep 600")
        holder.logged("up")
        enter = ["nsenter", f"--target={holder.child.pid}", "--net"]
        link = f"ip link add here type veth peer there netns {holder.child.pid}"
        subprocess.run(f"{link}; ip address add {HERE}/24 dev here; ip link set here up", shell=True, check=True)
        self.addCleanup(subprocess.run, ["ip", "link", "delete", "here"], check=True)
        setup = f"ip address add {THERE}/24 dev there; ip link set there up; ip link set lo up"
        subprocess.run([*enter, "sh", "-ec", setup], check=True)
        return enter


class DefaultStore(Machine):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.attempt, ANN, self.mneme, "personal", "stop")

    def test_a_command_passes_over_the_server_of_another_person(self):
        self.serve(BOB, "--host=0.0.0.0", program=self.sandbox.home / "ai-memory")
        self.run_as(ANN, "remember", "Ann has a secret")
        self.assertEqual(self.contents(BOB), [])
        self.assertEqual(self.contents(ANN), ["Ann has a secret"])
        self.run_as(ANN, "backup", "own.tar")
        for words in (["cluster", "status"], ["load", "--op=get-memory"], ["keys", "list"]):
            self.assertIn("another user listens there", self.attempt(ANN, self.mneme, *words).stderr)
        self.run_as(ANN, "connection", "add", "bob", "--endpoints=127.0.0.1:9077", "--use")
        self.run_as(ANN, "remember", "For Bob")
        self.assertEqual(self.contents(BOB), ["For Bob"])

    def test_a_command_uses_the_server_of_its_user_or_of_the_machine(self):
        for owner in ANN, ROOT, SERVICE:
            node = self.serve(owner, program=self.sandbox.home / "ai-memory")
            self.run_as(ANN, "remember", f"Stored at {owner}")
            self.assertEqual(self.contents(owner, "--endpoints=127.0.0.1:9077"), [f"Stored at {owner}"])
            node.kill()


class Clients(Machine):
    def test_a_node_without_keys_serves_its_user_and_root(self):
        there = self.other_machine()
        self.serve(BOB, "--host=::")
        for host in "127.0.0.1", "[::1]", HERE:
            statuses = [self.status(user, f"http://{host}:9077{MEMORIES}") for user in (BOB, ROOT, ANN, SERVICE)]
            self.assertEqual(statuses, [200, 200, 403, 403], host)
        for path in MEMORIES, "/api/v1/export", "/cluster/v1/backup", "/metrics", "/api/v1/sync/since", "/mcp":
            self.assertEqual(self.status(ROOT, f"http://{HERE}:9077{path}", prefix=there), 403, path)
        for path in "/livez", "/readyz", "/api/v1/health":
            self.assertEqual(self.status(ANN, f"http://{HERE}:9077{path}", prefix=there), 200, path)
        refusal = self.attempt(ANN, self.mneme, "remember", "Hello", "--endpoints=127.0.0.1:9077").stderr
        self.assertIn("--allow-keyless", refusal)

    def test_a_client_is_not_taken_for_a_listener_on_the_same_port(self):
        there = self.other_machine()
        self.serve(BOB, "--host=0.0.0.0")
        with socket.create_server(("0.0.0.0", 5000)):
            self.assertEqual(
                self.status(ANN, f"http://{HERE}:9077{MEMORIES}", "--local-port", "5000", prefix=there), 403
            )

    def test_a_client_that_has_closed_its_socket_is_not_taken_for_root(self):
        node = self.serve(BOB)
        body = '{"title": "t", "content": "c"}'
        head = f"POST {MEMORIES} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
        send = 'printf %s "$0" > /dev/tcp/127.0.0.1/9077'
        os.killpg(node.child.pid, signal.SIGSTOP)
        self.attempt(ANN, "bash", "-c", send, f"{head}Content-Length: {len(body)}\r\n\r\n{body}").check_returncode()
        os.killpg(node.child.pid, signal.SIGCONT)
        self.run_as(BOB, "remember", "Later")
        self.assertEqual(self.contents(BOB), ["Later"])

    def test_keys_certificates_and_peers_are_served(self):
        there = self.other_machine()
        self.run_as(BOB, "certs", "create", f"--nodes={HERE}")
        certs = self.home(BOB) / "mneme-certs"
        self.serve(BOB, "--host=0.0.0.0", f"--certs={certs}/node-1", "--allow-plain=clients", f"--sync-from={THERE}")
        trust = ["--cacert", certs / "ca.crt"]
        identity = ["--cert", certs / "client-admin/tls.crt", "--key", certs / "client-admin/tls.key"]
        self.assertEqual(self.status(ROOT, f"https://{HERE}:9077{MEMORIES}", *trust, *identity, prefix=there), 200)
        self.assertEqual(self.status(ROOT, f"https://{HERE}:9077{MEMORIES}", *trust, prefix=there), 403)
        self.assertEqual(self.status(ROOT, f"http://{HERE}:9077/api/v1/sync/since", prefix=there), 200)
        key = self.run_as(BOB, "keys", "create", "--agent=bob", "--may=admin", "--gradually")
        self.assertEqual(
            self.status(ANN, f"http://{HERE}:9077{MEMORIES}", "-H", f"X-API-Key: {key}", prefix=there), 200
        )
        self.assertEqual(self.status(ANN, f"http://{HERE}:9077{MEMORIES}", prefix=there), 403)

    def test_one_flag_opens_a_node_until_it_has_keys(self):
        there = self.other_machine()
        self.serve(BOB, "--host=0.0.0.0", "--allow-keyless")
        self.assertEqual(self.status(ANN, f"http://{HERE}:9077{MEMORIES}", prefix=there), 200)
        self.run_as(BOB, "keys", "create", "--agent=bob", "--may=admin")
        self.assertEqual(self.status(ANN, f"http://{HERE}:9077{MEMORIES}", prefix=there), 401)

    def test_data_is_closed_to_the_group(self):
        node = self.serve(BOB)
        self.run_as(BOB, "remember", "Bob has a secret")
        node.kill()
        data = self.home(BOB) / "mneme-data"
        self.assertEqual([path for path in [data, *data.rglob("*")] if path.stat().st_mode & 0o077], [])
        (data / "log").chmod(0o750)
        self.serve(BOB)
        self.assertEqual(stat.S_IMODE((data / "log").stat().st_mode), 0o700)


class Members(Machine):
    def test_a_raft_port_on_the_network_needs_certificates_or_the_flag(self):
        self.other_machine()
        (self.home(BOB) / "key").write_text("secret")
        peers = [f"--peer=1={HERE}:9177", f"--peer=2={THERE}:9177", f"--peer=3={THERE}:9178"]
        for flags in [*peers, "--api-key-file=key"], ["--raft-host=0.0.0.0", "--raft-port=9177"]:
            node = self.start(BOB, *flags)
            self.assertEqual(node.child.wait(30), 78)
            self.assertIn("--allow-plain nodes", node.log())
        self.serve(BOB, *peers, "--api-key-file=key", "--allow-plain=nodes")

    def test_a_refused_node_does_not_become_a_member(self):
        self.serve(BOB, "--raft-port=9177")
        joining = self.start(
            BOB,
            "--join=127.0.0.1:9077",
            "--data-dir=two",
            "--port=0",
            "--advertise=127.0.0.1:9178",
            "--raft-host=0.0.0.0",
        )
        self.assertNotEqual(joining.child.wait(30), 0)
        self.assertEqual(len(json.loads(self.run_as(BOB, "cluster", "members", "--json"))["members"]), 1)

    def test_another_user_cannot_take_the_place_of_a_member_on_loopback(self):
        peers = [f"--peer={number}=127.0.0.1:{9176 + number}" for number in (1, 2, 3)]
        flags = [[*peers, f"--node-id={n}", f"--data-dir=n{n}", f"--port={9076 + n}"] for n in (1, 2, 3)]
        nodes = [self.serve(BOB, *own) for own in flags]
        until("a leader", lambda: self.attempt(BOB, self.mneme, "list").returncode == 0)
        nodes[2].kill()
        shutil.move(self.home(BOB) / "n3", self.home(ANN) / "n3")
        subprocess.run(["chown", "-R", str(ANN), self.home(ANN)], check=True)
        # The flag makes her node accept his.
        self.serve(ANN, *flags[2], "--allow-plain=nodes")
        self.run_as(BOB, "remember", "Bob has a secret")
        until("a refusal", lambda: any("not a process of this user" in node.log() for node in nodes[:2]))
        files = [path for path in (self.home(ANN) / "n3").rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if b"has a secret" in path.read_bytes()], [])


if __name__ == "__main__":
    if os.geteuid() != 0:
        print("skipped: needs root")
    elif "IS_IN_NAMESPACE" not in os.environ:
        command = [
            "unshare",
            "--net",
            "sh",
            "-ec",
            'ip link set lo up; exec "$@"',
            "sh",
            sys.executable,
            "-B",
            *sys.argv,
        ]
        os.execvpe("unshare", command, os.environ | {"IS_IN_NAMESPACE": "1"})
    else:
        unittest.main()
