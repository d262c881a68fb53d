"""A key goes only to its own store, a printed command is safe to paste, and one cause has one message.

MNEME names the executable.

usage: connections.py [CASE…]
"""

import http.server
import json
import re
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import ROOT, Node, Sandbox, free_port  # noqa: E402


class OtherServer(http.server.BaseHTTPRequestHandler):
    """Answers 404, and keeps the keys that it was sent."""

    keys: list[str | None] = []

    def do_GET(self) -> None:
        self.keys.append(self.headers["X-API-Key"])
        self.send_error(404)

    do_POST = do_GET

    def log_message(self, *_: object) -> None:
        pass


def start_other_server() -> str:
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherServer)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"127.0.0.1:{server.server_port}"


def start_node(sandbox: Sandbox) -> Node:
    node = Node(sandbox)
    sandbox.run("records", "put", "start", "k", "1", f"--endpoints={node.endpoint}", attempts=20)
    return node


def a_child_keeps_the_saved_key_from_other_servers(sandbox: Sandbox) -> None:
    node, other = start_node(sandbox), start_other_server()
    key = sandbox.run("keys", "create", "--agent=admin", "--may=admin", f"--endpoints={node.endpoint}")
    sandbox.run("connection", "add", "work", f"--endpoints={node.endpoint}", f"--api-key={key}", "--use")
    for words in (["list"], ["list", f"--endpoints={node.endpoint}"]):
        sandbox.run("lease", "run", "x", "--", sandbox.mneme, *words)
    for command in (["list"], ["cluster", "status"], ["load", "--op=get-memory"]):
        OtherServer.keys.clear()
        sandbox.attempt("lease", "run", "x", "--", sandbox.mneme, *command, f"--endpoints={other}")
        assert set(OtherServer.keys) == {None}, command
    OtherServer.keys.clear()
    script = f'"$0" connection remove work; "$0" list --endpoints={other}'
    sandbox.attempt("lease", "run", "x", "--", "sh", "-c", script, sandbox.mneme)
    assert set(OtherServer.keys) == {None}


def a_key_that_the_user_gave_is_not_limited(sandbox: Sandbox) -> None:
    stage, other = start_node(sandbox), start_other_server()
    (sandbox.home / "key").write_text("shared")
    live = Node(sandbox, f"--api-key-file={sandbox.home}/key")
    sandbox.run("connection", "add", "stage", f"--endpoints={stage.endpoint}", "--api-key=shared")
    run = ["lease", "run", "x", "--connection=stage", "--", "env", "-u", "MNEME_LEASE", sandbox.mneme, "list"]
    refusal = sandbox.attempt(*run, f"--endpoints={live.endpoint}").stderr
    assert f"was saved for {stage.endpoint}" in refusal and "--api-key" in refusal, refusal
    sandbox.run(*run, f"--endpoints={live.endpoint}", "--api-key=shared", attempts=20)
    sandbox.environment["MNEME_API_KEY"] = "shared"
    OtherServer.keys.clear()
    sandbox.attempt(*run, f"--endpoints={other}")
    assert set(OtherServer.keys) == {"shared"}


def an_enclosing_lease_guards_under_any_address_of_its_cluster(sandbox: Sandbox) -> None:
    node, other = Node(sandbox, "--host=0.0.0.0", port=free_port()), start_node(sandbox)
    sandbox.run("list", f"--endpoints={node.endpoint}", attempts=20)
    sandbox.run("connection", "add", "other", f"--endpoints={other.endpoint}")
    outer = ["lease", "run", "outer", f"--endpoints={node.endpoint}", "--"]
    alias = f"--endpoints=127.0.0.2:{node.port}"
    for store, expected in (
        (f"--endpoints=localhost:{node.port}", ["inner", "outer"]), (alias, ["inner", "outer"]),
        (f"--endpoints={other.endpoint}", ["inner"]), ("--connection=other", ["inner"]),
    ):
        leases = sandbox.run(*outer, sandbox.mneme, "lease", "run", "inner", store, "--", "printenv", "MNEME_LEASE")
        assert re.findall(r"(\w+)/", leases) == expected, (store, leases)
    script = f'"$0" lease release "$MNEME_LEASE"; "$0" lease run inner {alias} -- touch ran'
    done = sandbox.attempt(*outer, "sh", "-c", script, sandbox.mneme)
    assert done.returncode == 75 and not (sandbox.home / "ran").exists(), done


def advice_names_its_file_and_store_as_one_word_each(sandbox: Sandbox) -> None:
    node = start_node(sandbox)
    sandbox.run("connection", "add", "work", f"--endpoints={node.endpoint}")
    sandbox.run("backup", "last week.tar", "--connection=work")
    advice = sandbox.attempt("import", "last week.tar", "--connection=work").stderr
    assert "--from 'last week.tar'" in advice and "mneme import - --connection work" in advice, advice
    row = {"id": "note`id`", "content": "text", "namespace": "shop"}
    (sandbox.home / "row.jsonl").write_text(json.dumps(row))
    sandbox.run("import", "row.jsonl", "--connection=work")
    call = {"name": "forget", "arguments": {"id": row["id"]}}
    done = subprocess.run(
        [sandbox.mneme, "mcp", "--profile=agent", "--namespace=shop", "--connection=work"], env=sandbox.environment,
        input=json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}) + "\n",
        capture_output=True, text=True)
    assert "mneme revert 'note`id`'" in done.stdout, done


def printed_commands_erase_what_they_name(sandbox: Sandbox) -> None:
    """The clients' tests expect the same leftovers for these cases."""
    default, node = start_node(sandbox), start_node(sandbox)
    sandbox.run("connection", "add", "first", f"--endpoints={default.endpoint}", "--use")
    (sandbox.home / "mneme").symlink_to(sandbox.mneme)
    shell = sandbox.environment | {"PATH": f"{sandbox.home}:/usr/bin:/bin"}

    def spaces(store: Node) -> list[list[str]]:
        return sorted(row["space"] for row in store.call("POST", "/api/v2/spaces", {"prefix": []})["spaces"])

    for case in json.loads((ROOT / "Tests/Integration/CommandLine/erasures.json").read_text()):
        for store in (default, node):
            for namespace in case["namespaces"]:
                store.store("title", namespace=namespace)
            for space in case["spaces"]:
                store.call("POST", "/api/v2/write", {"steps": [{"op": "put", "space": space, "key": "k", "value": 1}]})
        untouched, before = spaces(default), spaces(node)
        done = sandbox.attempt("erase", f"--namespace={case['erase']}", "--yes", f"--endpoints={node.endpoint}")
        assert [space for space in before if space not in spaces(node)] == sorted(case["erased_spaces"]), case
        commands = re.findall(r"run: (.*)", done.stderr)
        assert len(commands) == len(case["similar_namespaces"] + case["similar_spaces"]), done.stderr
        assert done.stderr.count("(records: 1, spaces: 1)") == len(case["similar_spaces"]), done.stderr
        before = spaces(node)
        for command in commands:
            subprocess.run(
                ["sh", "-c", command + " --yes"], env=shell, cwd=sandbox.home, capture_output=True, check=True)
        assert not (sandbox.home / "ran").exists()
        assert [space for space in before if space not in spaces(node)] == sorted(case["similar_spaces"]), commands
        assert spaces(default) == untouched, commands
        for namespace in case["similar_namespaces"]:
            listed = sandbox.run("list", "--json", f"--namespace={namespace}", f"--endpoints={node.endpoint}")
            assert "title" not in listed


def one_cause_has_one_message(sandbox: Sandbox) -> None:
    node = start_node(sandbox)
    sandbox.run("keys", "create", "--agent=admin", "--may=admin", f"--endpoints={node.endpoint}")
    subprocess.run(["git", "init", "--quiet", "shop"], env=sandbox.environment, cwd=sandbox.home, check=True)
    for endpoint, cause in ((node.endpoint, "give the key with MNEME_API_KEY"), (start_other_server(), "not Mneme")):
        messages = {
            subprocess.run(
                [sandbox.mneme, *words, f"--endpoints={endpoint}"], env=sandbox.environment, cwd=sandbox.home / "shop",
                capture_output=True, text=True).stderr
            for words in (["get", "abcdef12"], ["forget", "abcdef12"], ["remember", "hi"])
        }
        assert len(messages) == 1 and cause in min(messages), messages


def a_hook_has_the_directories_of_its_entry(sandbox: Sandbox) -> None:
    node = start_node(sandbox)
    node.store("Never push without asking", "Never push without asking", namespace="global")
    sandbox.environment["XDG_CONFIG_HOME"] = str(sandbox.home / "elsewhere")
    sandbox.run("connection", "add", "work", f"--endpoints={node.endpoint}")
    sandbox.run("mcp", "install", "--client=claude", "--connection=work")
    del sandbox.environment["XDG_CONFIG_HOME"]
    event = {"hook_event_name": "SessionStart", "session_id": "s", "padding": "x" * 200_000}
    done = subprocess.run(
        [sandbox.mneme, "mcp", "hook", "--client=claude", "--timeout=60"], input=json.dumps(event),
        env=sandbox.environment, cwd=sandbox.home, capture_output=True, text=True)
    assert "Never push without asking" in done.stdout, done


def a_hung_node_costs_a_relay_one_timeout(sandbox: Sandbox) -> None:
    """The project's lookup and the call share the time. The bound is what the two would take in a row."""
    subprocess.run(["git", "init", "--quiet", "shop"], env=sandbox.environment, cwd=sandbox.home, check=True)
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list", "arguments": {}}}
    with socket.create_server(("127.0.0.1", 0)) as hung:
        start = time.monotonic()
        done = subprocess.run(
            [sandbox.mneme, "mcp", "--profile=agent", "--timeout=3", f"--endpoints=127.0.0.1:{hung.getsockname()[1]}"],
            input=json.dumps(call) + "\n", env=sandbox.environment, cwd=sandbox.home / "shop", capture_output=True,
            text=True)
        assert "cannot reach the memory store" in done.stdout, done
        assert time.monotonic() - start < 6


CASES: list[Callable[[Sandbox], None]] = [
    a_child_keeps_the_saved_key_from_other_servers, printed_commands_erase_what_they_name, one_cause_has_one_message,
    a_hook_has_the_directories_of_its_entry, a_hung_node_costs_a_relay_one_timeout,
    a_key_that_the_user_gave_is_not_limited, an_enclosing_lease_guards_under_any_address_of_its_cluster,
    advice_names_its_file_and_store_as_one_word_each,
]

if __name__ == "__main__":
    for name in sys.argv[1:] or [case.__name__ for case in CASES]:
        with Sandbox() as home:
            {case.__name__: case for case in CASES}[name](home)
        print("ok", name, flush=True)
