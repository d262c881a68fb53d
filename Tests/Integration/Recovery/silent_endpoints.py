"""Every hook gives its memories within its own time while the first endpoints of its cluster are silent.

MNEME names the executable.

usage: silent_endpoints.py
"""

import contextlib
import json
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Node, Sandbox, free_port, until  # noqa: E402

EVENTS = {
    "claude": ["SessionStart", "SubagentStart", "UserPromptSubmit"],
    "codex": ["SessionStart", "SubagentStart", "UserPromptSubmit"],
    "cursor": ["sessionStart"],
    "gemini": ["SessionStart", "BeforeAgent"],
}


@contextlib.contextmanager
def silent(kind: str) -> Iterator[str]:
    """Yields an endpoint that `hangs` after accepting, `drops` packets, or `refuses` connections."""
    address = ("127.0.0.1", free_port())
    with contextlib.ExitStack() as sockets:
        if kind != "refuses":
            sockets.enter_context(socket.create_server(address, backlog=0 if kind == "drops" else 128))
        if kind == "drops":
            # Linux ignores new connections while the queue of the listener is full.
            sockets.enter_context(socket.create_connection(address))
        yield f"{address[0]}:{address[1]}"


def hook(sandbox: Sandbox, client: str, event: str, endpoints: list[str], *flags: str, session: str = "") -> str:
    entry = {"command": sandbox.mneme, "args": ["mcp", "--profile=agent", f"--endpoints={','.join(endpoints)}", *flags]}
    file = sandbox.home / ("entry.toml" if client == "codex" else "entry.json")
    table = "[mcp_servers.mneme]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in entry.items())
    file.write_text(table if client == "codex" else json.dumps({"mcpServers": {"mneme": entry}}))
    sent = {"hook_event_name": event, "prompt": "when do we deploy", "cwd": str(sandbox.home / "shop")}
    sent["session_id"] = session
    command = [sandbox.mneme, "mcp", "hook", "--client", client, "--file", str(file)]
    start = time.monotonic()
    done = subprocess.run(command, input=json.dumps(sent), env=sandbox.environment, capture_output=True, text=True)
    print(f"{time.monotonic() - start:.2f} s: {client} {event}, {len(endpoints)} endpoints", *flags, flush=True)
    return done.stdout + done.stderr


def check(sandbox: Sandbox, serving: list[str], kind: str) -> None:
    print("the first endpoint", kind)
    with silent(kind) as first, silent(kind) as second:
        three = [first, *serving[:2]]
        calls = [(client, event, three) for client, events in EVENTS.items() for event in events]
        calls += [("claude", "SessionStart", [first, serving[0]])]
        calls += [("claude", "SessionStart", [first, second, *serving])]
        for client, event, endpoints in calls:
            output = hook(sandbox, client, event, endpoints)
            assert "Tuesdays" in output, output
        # With a fixed namespace, the tool call is the only request.
        output = hook(sandbox, "claude", "UserPromptSubmit", three, "--namespace=shop")
        assert "Tuesdays" in output, output


def check_failed_start(sandbox: Sandbox, node: Node) -> None:
    """The first prompt that reaches the store gives the pinned memories, and no later one does."""
    node.call("POST", "/api/v2/remember", {"content": "Answers are short", "namespace": "shop", "pin": True})
    with silent("refuses") as down:
        hook(sandbox, "claude", "SessionStart", [down], session="late")
    outputs = [hook(sandbox, "claude", "UserPromptSubmit", [node.endpoint], session="late") for _ in range(2)]
    assert ["Answers are short" in output for output in outputs] == [True, False], outputs


def check_rate_limit(sandbox: Sandbox, endpoint: str) -> None:
    """A hook makes several requests, so it has to wait for this key's limit."""
    create = ["keys", "create", f"--endpoints={endpoint}"]
    sandbox.environment["MNEME_API_KEY"] = sandbox.run(*create, "--agent=ada", "--may=admin")
    sandbox.environment["MNEME_API_KEY"] = sandbox.run(
        *create, "--agent=bo", "--may=write", "--in=shop/**", "--requests-per-second=1")
    output = hook(sandbox, "claude", "SessionStart", [endpoint])
    assert "Tuesdays" in output, output


if __name__ == "__main__":
    with Sandbox() as home:
        subprocess.run(["git", "init", "-q", str(home.home / "shop")], check=True)
        nodes = Cluster(home, [[], [], []]).nodes
        until("a write", lambda: nodes[0].store("Deployments", "We deploy on Tuesdays", namespace="shop"),
              tolerated=(OSError, AssertionError))
        for silence in ("refuses", "hangs", "drops"):
            check(home, [node.endpoint for node in nodes], silence)
        check_failed_start(home, nodes[0])
        check_rate_limit(home, nodes[0].endpoint)
