"""With default settings, data stays in the store for which it was meant, and all of it is kept.

MNEME names the executable.
"""

import json
import signal
import subprocess
import sys
import unittest
from datetime import datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import MNEME, Node, Process, Sandbox, free_port, until  # noqa: E402


class Home(unittest.TestCase):
    def setUp(self):
        self.sandbox = Sandbox()
        self.addCleanup(self.sandbox.close)
        self.home = self.sandbox.home
        self.sandbox.environment["MNEME_EMBEDDINGS"] = "off"
        self.addCleanup(self.sandbox.attempt, "personal", "stop")

    def node(self, *flags, **options):
        node = Node(self.sandbox, *flags, **options)
        until("a leader", lambda: node.call("GET", "/api/v1/memories"), tolerated=(OSError, AssertionError))
        return node

    def contents(self, *flags, table="memories"):
        return [row["content"] for row in json.loads(self.sandbox.run("export", *flags))[table]]


class Capture(Home):
    def setUp(self):
        super().setUp()
        self.team = self.node()

    def capture(self, name, connection, **variables):
        """Ends a turn, and waits until a store has it. Returns what the hook said."""
        path = self.home / f"{name}.jsonl"
        turns = [("user", f"Who is {name}?"), ("assistant", f"I have not met {name}.")]
        path.write_text(
            "".join(
                json.dumps(
                    {
                        "type": role,
                        "uuid": f"{name}-{role}",
                        "sessionId": name,
                        "timestamp": "2100-01-01T00:00:00Z",
                        "message": {"role": role, "content": text},
                    }
                )
                + "\n"
                for role, text in turns
            )
        )
        event = {"hook_event_name": "Stop", "session_id": name, "transcript_path": str(path), "cwd": str(self.home)}
        [group] = json.loads((self.home / ".claude/settings.json").read_text())["hooks"]["Stop"]
        done = subprocess.run(
            ["sh", "-c", group["hooks"][0]["command"].replace(" || ", " --timeout=60 || ")],
            input=json.dumps(event),
            env=self.sandbox.environment | variables,
            capture_output=True,
            text=True,
        )
        if connection:
            until(name, lambda: name in "".join(self.contents(f"--connection={connection}")), seconds=20)
        return done.stdout

    def add_team(self):
        self.sandbox.run("connection", "add", "work", f"--endpoints={self.team.endpoint}", "--use")

    def install(self, *flags):
        return self.sandbox.run("mcp", "install", "--client=claude", "--yes", *flags)

    def test_it_stays_in_its_store_until_it_is_installed_again(self):
        self.install("--capture")
        self.capture("zed", "personal", MNEME_ENDPOINTS=self.team.endpoint)
        self.add_team()
        self.install("--hooks")
        self.capture("ann", "personal")
        self.assertEqual(self.contents("--connection=work"), [])
        self.assertIn(f"captured in the nodes at {self.team.endpoint}", self.install("--capture"))
        self.sandbox.run("connection", "use", "personal")
        self.capture("bob", "work")
        self.sandbox.run("connection", "remove", "work")
        self.assertIn("the connection 'work' is gone", self.capture("eve", None))

    def test_an_installation_without_a_saved_choice_keeps_its_present_store(self):
        settings = {"connections": {"work": {"endpoints": self.team.endpoint}}, "default": "work"}
        (self.home / ".config/mneme").mkdir(parents=True)
        (self.home / ".config/mneme/connections.json").write_text(json.dumps(settings))
        self.install("--capture")
        hooks = self.home / ".claude/settings.json"
        hooks.write_text(hooks.read_text().replace(" --capture-in work", ""))
        self.sandbox.run("connection", "use", "personal")
        self.capture("ann", "work")

    def test_the_exact_command_of_such_an_installation_does_not_crash(self):
        self.install("--capture")
        event = {"hook_event_name": "Stop", "transcript_path": str(self.home / "none.jsonl"), "cwd": str(self.home)}
        command = [MNEME, "mcp", "hook", "--client", "claude", "--file", str(self.home / ".claude.json")]
        done = subprocess.run(command, input=json.dumps(event), env=self.sandbox.environment, text=True)
        self.assertEqual(done.returncode, 0)

    def test_it_stays_when_the_file_of_its_entry_moves(self):
        self.add_team()
        self.sandbox.run("connection", "use", "personal")
        self.install("--capture")
        self.sandbox.run("connection", "use", "work")
        (self.home / ".claude.json").rename(self.home / "linked.json")
        (self.home / ".claude.json").symlink_to("linked.json")
        self.install("--hooks")
        self.capture("ann", "personal")
        self.assertIn("Conversations are captured in the nodes", self.install("--connection=work"))


class Directories(Home):
    def test_git_stages_no_data_and_no_key(self):
        subprocess.run(["git", "init", "--quiet"], cwd=self.home, env=self.sandbox.environment, check=True)
        self.addCleanup(self.sandbox.attempt, "personal", "stop", "--directory=memory")
        self.sandbox.run("start", "memory")
        self.sandbox.run("certs", "create", "--nodes=localhost")
        node = self.node()
        self.sandbox.run("connection", "add", "work", f"--endpoints={node.endpoint}", "--api-key=secret", "--use")
        self.sandbox.run("backup", "backup.tar")
        self.sandbox.run("restore", "--from=backup.tar", "--data-dir=restored")
        (self.home / "mixed").mkdir()
        (self.home / "mixed/notes.txt").touch()
        self.node(data=str(self.home / "mixed")).kill()
        self.sandbox.run("certs", "create", "--nodes=localhost", "--directory=mixed")
        untracked = subprocess.run(
            ["git", "ls-files", "--others", "--exclude-standard", "--exclude=/*.log"],
            cwd=self.home,
            env=self.sandbox.environment,
            capture_output=True,
            text=True,
            check=True,
        )
        self.assertEqual(
            untracked.stdout.split(), ["backup.tar", "mixed/.gitignore", "mixed/ca.crt", "mixed/notes.txt"]
        )

    def test_linked_settings_leave_their_repository_alone(self):
        (self.home / ".config/mneme").mkdir(parents=True)
        (self.home / "dotfiles").mkdir()
        (self.home / "dotfiles/connections.json").write_text("{}")
        (self.home / ".config/mneme/connections.json").symlink_to(self.home / "dotfiles/connections.json")
        self.sandbox.run("connection", "use", "personal")
        self.assertFalse((self.home / "dotfiles/.gitignore").exists())

    def test_a_directory_that_has_only_the_ignore_file_takes_a_restore(self):
        self.sandbox.run("backup", "backup.tar", f"--endpoints={self.node().endpoint}")
        (self.home / "emptied").mkdir()
        (self.home / "emptied/.gitignore").write_text("*\n")
        self.sandbox.run("restore", "--from=backup.tar", "--data-dir=emptied")

    def test_a_server_refuses_the_directory_of_a_personal_node(self):
        self.sandbox.run("remember", "We deploy on Tuesdays", "--connection=personal")
        self.sandbox.run("personal", "stop")
        directory = self.home / ".local/share/mneme"
        server = Process(self.sandbox, self.sandbox.mneme, "serve", "--port=0", f"--data-dir={directory}")
        self.assertNotEqual(server.child.wait(20), 0)
        self.assertIn(f"--data-dir {directory}/data", server.log())
        server.kill()
        node = self.node(data=f"{directory}/data")
        self.assertEqual(self.contents(f"--endpoints={node.endpoint}"), ["We deploy on Tuesdays"])


class Peers(Home):
    def test_the_sync_daemon_refuses_a_mneme_store(self):
        own, peer = self.node(), self.node()
        own.store("private")
        daemon = Process(
            self.sandbox,
            self.sandbox.mneme,
            "sync-daemon",
            f"--peers=http://{peer.endpoint}",
            f"--endpoints={own.endpoint}",
            f"--state={self.home}/state",
        )
        self.assertEqual(daemon.child.wait(20), 1)
        self.assertIn("--quorum-peers", daemon.log())
        self.assertEqual(peer.call("GET", "/api/v1/memories")["memories"], [])

    def test_a_text_that_only_got_a_new_time_is_not_archived_by_the_next_edit(self):
        node = self.node()

        def push(row, seconds, **fields):
            time = (datetime.fromisoformat(row["updated_at"][:19]) + timedelta(seconds=seconds)).isoformat() + "Z"
            body = {"sender_agent_id": "peer", "memories": [row | {"updated_at": time}]}
            node.call("POST", "/api/v1/sync/push", body | fields)

        for title, change in ("restored", {}), ("tagged", {"tags": ["urgent"]}):
            row = node.call("GET", "/api/v1/memories/" + node.store(title, title))["memory"]
            push(row | change, 2)
            known = {row["id"]: [row["updated_at"]]}
            push(row | {"content": "edited"}, 3, sender_store_id="0123456789abcdef", version_times=known)
        self.assertEqual(self.contents(f"--endpoints={node.endpoint}"), ["edited", "edited"])
        self.assertEqual(self.contents(f"--endpoints={node.endpoint}", table="archived"), ["tagged"])

    def test_only_an_edit_that_loses_to_one_made_apart_is_archived(self):
        ports = [free_port(), free_port()]

        def start(side):
            peer = f"--quorum-peers=http://127.0.0.1:{ports[1 - side]}"
            return self.node("--quorum-writes=1", peer, port=ports[side], data=str(self.home / str(side)))

        def stop(side):
            nodes[side].child.send_signal(signal.SIGTERM)
            nodes[side].child.wait()
            nodes[side].kill()

        def wait_for(text):
            until(text, lambda: all(self.contents(f"--endpoints={node.endpoint}") == [text] for node in nodes))
            return [text for node in nodes for text in self.contents(f"--endpoints={node.endpoint}", table="archived")]

        nodes = [start(0), start(1)]
        path = "/api/v1/memories/" + nodes[0].store("rota", "first")
        wait_for("first")
        for number, side in enumerate([1, 0, 0, 1, 1, 0]):
            nodes[side].call("PUT", path, {"content": f"turn {number}"})
            self.assertEqual(wait_for(f"turn {number}"), [])
        stop(1)
        nodes[0].call("PUT", path, {"content": "the earlier edit"})
        stop(0)
        nodes[1] = start(1)
        for text in "a draft", "the later edit":
            nodes[1].call("PUT", path, {"content": text})
        nodes[0] = start(0)
        self.assertEqual(wait_for("the later edit"), ["the earlier edit"])
        nodes[0].call("DELETE", path)
        until("the deletion", lambda: not self.contents(f"--endpoints={nodes[1].endpoint}"))
        stop(1)
        nodes[0].store("keys", "Ann")
        stop(0)
        nodes[1] = start(1)
        nodes[1].store("keys", "Bob")
        nodes[0] = start(0)
        self.assertIn("Ann", wait_for("Bob"))


class Fleet(Home):
    def setUp(self):
        super().setUp()
        self.shards = [self.node(f"--cluster-id=shard{n}", f"--raft-port={free_port()}") for n in (1, 2)]
        self.sandbox.environment["MNEME_ENDPOINTS"] = self.shards[0].endpoint
        self.sandbox.run("fleet", "add", "s2", self.shards[1].endpoint, attempts=20)
        self.sandbox.run("fleet", "place", "eu/**", "--shard=s2", attempts=5)
        for namespace in "eu", "us":
            self.sandbox.run("remember", "We deploy on Tuesdays", "-n", namespace)
        self.backups = self.home / "backups"
        self.backups.mkdir()

    def test_an_erased_id_stays_erased_after_a_move(self):
        self.sandbox.run("remember", "This one is purged first", "-n", "us/purged")
        export = self.sandbox.run("export")
        (self.home / "export.json").write_text(export)
        ids = {row["namespace"]: row["id"] for row in json.loads(export)["memories"]}
        self.shards[0].call("POST", "/api/v1/archive", {"ids": [ids["us/purged"]]})
        self.shards[0].call("DELETE", "/api/v1/archive", {"namespace": "us/purged"})
        for namespace in "us", "us/purged":
            self.sandbox.run("erase", ids[namespace], "--yes")
        for shard in "s2", "s1":
            self.sandbox.run("fleet", "move", "us/**", f"--to={shard}", attempts=10)
            self.sandbox.run("import", "export.json", attempts=3)
            self.assertEqual(len(self.contents()), 1)

    def test_an_id_that_another_shard_has_erased_stays_out(self):
        export = self.sandbox.run("export")
        (self.home / "export.json").write_text(export)
        [id] = [row["id"] for row in json.loads(export)["memories"] if row["namespace"] == "us"]
        self.shards[0].call("PUT", f"/api/v1/memories/{id}", {"namespace": "canada"})
        self.sandbox.run("erase", id, "--yes")
        self.sandbox.run("fleet", "move", "us/**", "--to=s2", attempts=10)
        self.sandbox.run("import", "export.json", attempts=3)
        self.assertEqual(len(self.contents()), 1)

    def test_a_fleet_that_has_erased_no_records_takes_old_ones(self):
        record = {"op": "put", "space": ["de"], "key": "k", "value": 1}
        other = self.node()
        other.call("POST", "/api/v2/write", {"steps": [record]})
        (self.home / "export.json").write_text(self.sandbox.run("export", f"--endpoints={other.endpoint}"))
        self.sandbox.run("fleet", "place", "de/**", "--shard=s2", attempts=5)
        self.sandbox.run("import", "export.json")
        self.assertEqual(len(json.loads(self.sandbox.run("export"))["records"]), 1)

    def test_the_timer_saves_every_shard(self):
        upload = self.home / "upload"
        upload.write_text('#!/bin/sh\nmkdir -p "offsite/$2" && cp "$1" "offsite/$2"\n')
        upload.chmod(0o755)
        for shard in *self.shards, self.shards[0]:
            said = self.sandbox.run(
                "backup", "backups", "--keep=2", f"--upload={upload}", f"--endpoints={shard.endpoint}"
            )
            self.assertIn("verified", said)
        self.assertEqual(self.sandbox.run("backup", "verify", str(max(self.backups.iterdir()))).count("is valid"), 2)
        manifests = [json.loads((backup / "fleet.json").read_text()) for backup in self.backups.iterdir()]
        self.assertEqual([[shard["memories"] for shard in one["shards"]] for one in manifests], [[1, 1], [1, 1]])
        self.assertEqual(len(list(self.home.glob("offsite/*"))), 2)
        self.assertEqual(list(self.home.glob("offsite/*/s?.tar")), [])
        self.assertIn("created_at", json.dumps(self.shards[0].call("GET", "/cluster/v1/registers/last-backup")))

    def test_a_single_file_needs_the_name_of_its_shard(self):
        for path in "one.tar", "-":
            done = self.sandbox.attempt("backup", path)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn("--shard s1", done.stderr)
        self.assertIn("cluster shard2", self.sandbox.run("backup", "one.tar", "--shard=s2"))

    def test_the_timer_saves_its_own_shard_while_another_is_down(self):
        self.shards[1].kill()
        done = self.sandbox.attempt("backup", "backups", "--keep=2", "--timeout=2")
        self.assertEqual(done.returncode, 1)
        self.assertIn("only the shard s1 was saved", done.stderr)
        self.assertEqual([path.suffix for path in self.backups.iterdir()], [".tar"])


if __name__ == "__main__":
    unittest.main()
