"""A user's home directory with a repository, Mneme, and private copies of Claude Code and Codex."""

import itertools
import json
import os
import queue
import subprocess
import threading
from pathlib import Path
from typing import Any

from processes import Sandbox, until
from scripted_model import Model, Object, Reply

SECONDS_MAX = 120
CODEX_SETTINGS = """\
model_provider = "mock"
check_for_update_on_startup = false
analytics.enabled = false
features = {{plugins = false, apps = false, daemon_auto_start = false}}
model_providers.mock = {{name = "mock", base_url = "{url}/v1", env_key = "MOCK_KEY"}}
"""


class Workstation(Sandbox):
    def __init__(self) -> None:
        super().__init__()
        self.model = Model()
        self.project = self.home / "shop"
        self.link = self.home / "bin/mneme"
        self.link.parent.mkdir()
        self.use(self.mneme)
        clients = os.environ["CLIENTS"]
        self.environment = {
            "HOME": str(self.home),
            "PATH": f"{self.home}/bin:{clients}/claude_agent_sdk/_bundled:{clients}/codex_cli_bin/bin:/usr/bin:/bin",
            "ANTHROPIC_BASE_URL": self.model.url,
            "ANTHROPIC_API_KEY": "dummy",
            "MOCK_KEY": "dummy",
            "CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC": "1",
            "DISABLE_AUTOUPDATER": "1",
        }
        self.codex_settings = self.home / ".codex/config.toml"
        self.codex_settings.parent.mkdir()
        self.codex_settings.write_text(CODEX_SETTINGS.format(url=self.model.url))
        self.project.mkdir()
        self.shell("git init --quiet")

    def close(self) -> None:
        self.wait_for_captures()
        self.shell("mneme personal stop", may_fail=True)
        self.model.shutdown()
        self.model.server_close()
        super().close()

    def use(self, executable: str) -> None:
        """Replaces the installed `mneme`, as an upgrade does."""
        self.link.unlink(missing_ok=True)
        self.link.symlink_to(os.path.abspath(executable))

    def shell(self, line: str, may_fail: bool = False) -> str:
        """Runs a line in the repository, and returns its standard output."""
        result = subprocess.run(
            line, shell=True, env=self.environment, cwd=self.project, stdin=subprocess.DEVNULL, capture_output=True,
            text=True, timeout=SECONDS_MAX)
        assert may_fail or result.returncode == 0, f"{line}: {result.stdout}{result.stderr}"
        return result.stdout

    def talk(self, line: str, *replies: Reply, may_fail: bool = False) -> str:
        """Runs a client, to which the model gives these replies."""
        self.model.script(*replies)
        output = self.shell(line, may_fail)
        assert not self.model.replies, f"{line} did not ask for {self.model.replies}: {output}"
        self.wait_for_captures()
        return output

    def wait_for_captures(self) -> None:
        pattern = f"mcp capture .*{self.home}"
        until("captures end", lambda: subprocess.run(["pgrep", "-f", pattern], capture_output=True).returncode == 1)

    def memories(self, namespace: str, flags: str = "") -> list[Object]:
        """Returns the oldest first."""
        found = json.loads(self.shell(f"mneme list --json --limit 200 --namespace {namespace} {flags}"))["memories"]
        return sorted(found, key=lambda memory: (memory["created_at"], memory["metadata"].get("mined_part")))

    def texts(self, namespace: str = "shop/conversations", flags: str = "") -> list[str]:
        return [memory["content"] for memory in self.memories(namespace, flags)]

    def store_files_with(self, text: str) -> list[Path]:
        files = [path for path in (self.home / ".local").glob("*/mneme/**/*") if path.is_file()]
        assert files
        return [path for path in files if text.encode() in path.read_bytes()]

    def approve_codex_hooks(self) -> None:
        """Does what the user does with /hooks."""
        with CodexServer(self) as server:
            hooks = server.call("hooks/list", cwds=[str(self.project)])["data"][0]["hooks"]
            states = {hook["key"]: {"trusted_hash": hook["currentHash"]} for hook in hooks}
            server.call("config/value/write", keyPath="hooks.state", value=states, mergeStrategy="upsert")


class CodexServer:
    """`codex app-server`, which Codex's terminal and editor interfaces use."""

    def __init__(self, workstation: Workstation) -> None:
        self.workstation = workstation
        self.ids = itertools.count(1)
        self.messages: queue.Queue[Object] = queue.Queue()
        self.received: list[Object] = []
        self.child = subprocess.Popen(
            ["codex", "app-server"], env=workstation.environment, cwd=workstation.project, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        threading.Thread(target=self.read, daemon=True).start()
        self.call("initialize", clientInfo={"name": "test", "version": "1"}, capabilities={"experimentalApi": True})

    def __enter__(self) -> "CodexServer":
        return self

    def __exit__(self, *_: object) -> None:
        assert self.child.stdin
        self.child.stdin.close()
        self.child.wait(SECONDS_MAX)
        self.workstation.wait_for_captures()

    def read(self) -> None:
        assert self.child.stdout
        with self.child.stdout as lines:
            for line in lines:
                self.messages.put(json.loads(line))

    def receive(self) -> Object:
        self.received.append(self.messages.get(timeout=SECONDS_MAX))
        return self.received[-1]

    def call(self, method: str, **parameters: object) -> Any:
        number = next(self.ids)
        print(json.dumps({"id": number, "method": method, "params": parameters}), file=self.child.stdin, flush=True)
        while (message := self.receive()).get("id") != number or "method" in message:
            pass
        assert "result" in message, message
        return message["result"]

    def start(self) -> str:
        return str(self.call("thread/start", cwd=str(self.workstation.project))["thread"]["id"])

    def turn(self, thread: str, prompt: str, *replies: Reply) -> str:
        self.workstation.model.script(*replies)
        turn = self.call("turn/start", threadId=thread, input=[{"type": "text", "text": prompt}])["turn"]["id"]
        while (message := self.receive()).get("method") != "turn/completed" or message["params"]["turn"]["id"] != turn:
            pass
        self.workstation.wait_for_captures()
        return str(turn)
