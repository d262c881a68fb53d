"""Runs the steps of steps.py on stdio and on HTTP, on one node and on three, each call through the next node.

usage: session.py MNEME CLIENT   CLIENT is `plain`, which needs no package, or a mode of the installed package `mcp`:
                                 `auto` (the stateless protocol; version 2 and later) or `legacy` (the handshake)
"""
import asyncio
import contextlib
import http.client
import http.server
import itertools
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time

sys.dont_write_bytecode = True
import steps

MNEME, CLIENT = os.path.abspath(sys.argv[1]), sys.argv[2]
ARGUMENTS = ["mcp", "--tier", "smart"]
HEADERS = {"X-Agent-Id": "ada"}


def over_http(port, path, body=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json", **HEADERS})
        return json.load(connection.getresponse())


class PlainClient:
    listen = None

    async def open(self, stack, port, environment):
        self.port, self.process = port, None
        if environment:
            self.process = stack.enter_context(
                subprocess.Popen([MNEME, *ARGUMENTS], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    async def ask(self, method, parameters, member="result"):
        message = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters})
        if not self.process:
            return over_http(self.port, "/mcp", message)[member]
        print(message, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())[member]


class OfficialClient:
    listen = None
    FUNCTIONS = {
        "tools/list": "list_tools", "tools/call": "call_tool", "prompts/list": "list_prompts", "prompts/get": "get_prompt",
        "resources/list": "list_resources", "resources/read": "read_resource",
        "resources/templates/list": "list_resource_templates", "completion/complete": "complete"}

    async def open(self, stack, port, environment):
        import mcp
        from mcp.client import streamable_http
        if environment:
            transport = mcp.stdio_client(mcp.StdioServerParameters(command=MNEME, args=ARGUMENTS, env=environment))
        else:
            web = await stack.enter_async_context(streamable_http.create_mcp_http_client(headers=HEADERS))
            transport = streamable_http.streamable_http_client(f"http://127.0.0.1:{port}/mcp", http_client=web)
        if hasattr(mcp, "Client"):
            self.session = await stack.enter_async_context(mcp.Client(transport, mode=CLIENT))
            version = self.session.protocol_version
            self.listen = self.session.listen if CLIENT == "auto" else None
        else:
            self.session = await stack.enter_async_context(mcp.ClientSession(*(await stack.enter_async_context(transport))[:2]))
            version = (await self.session.initialize()).protocolVersion
        assert version == ("2026-07-28" if CLIENT == "auto" else "2025-11-25"), version

    async def ask(self, method, parameters):
        return (await getattr(self.session, self.FUNCTIONS[method])(**parameters)).model_dump(by_alias=True, mode="json")


class Agent:
    def __init__(self, clients, has_language_model):
        self.clients, self.has_language_model = clients, has_language_model
        self.turns, self.called = itertools.cycle(clients), set()

    async def ask(self, method, **parameters):
        return await next(self.turns).ask(method, parameters)

    async def text(self, tool, is_failure=False, **arguments):
        self.called.add("memory_" + tool)
        result = await self.ask("tools/call", name="memory_" + tool, arguments=arguments)
        assert bool(result.get("isError")) == is_failure, (tool, result)
        return result["content"][0]["text"]

    async def call(self, tool, **arguments):
        text = await self.text(tool, **arguments)
        assert text.startswith('{\n  "'), text
        return json.loads(text)

    async def fails(self, words, tool, **arguments):
        text = await self.text(tool, is_failure=True, **arguments)
        assert words in text, text


class ScriptedOllama(http.server.BaseHTTPRequestHandler):
    """It answers "Yes" and the last word that it was given."""

    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        assert (self.path, asked["model"], asked["stream"]) == ("/api/chat", "gemma4:e2b", False)
        self.send_response_only(200)
        self.end_headers()
        last = asked["messages"][-1]["content"].split()[-1]
        self.wfile.write(json.dumps({"message": {"content": " Yes \n\n" + last}, "done_reason": last if last == "length" else "stop"}).encode())


def start_cluster(stack, home, count):
    with contextlib.ExitStack() as held:
        ports = [held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(2 * count)]
    peers = [f"--peer={place + 1}=127.0.0.1:{port}" for place, port in enumerate(ports[count:])]
    for place in range(count):
        words = f"serve --exit-with-parent --log-level error --node-id {place + 1} --port {ports[place]} --data-dir".split()
        stack.callback(stack.enter_context(subprocess.Popen([MNEME, *words, f"{home}/{place}", *peers], stdout=subprocess.DEVNULL)).kill)
    deadline = time.monotonic() + 60
    for port in ports[:count]:
        while True:
            # A new cluster takes this request once all its members were heard.
            with contextlib.suppress(OSError):
                if "error" not in over_http(port, "/api/v1/gc", "{}"):
                    break
            assert time.monotonic() < deadline, "the cluster did not start"
            time.sleep(0.05)
    return ports[:count]


async def play(transport, nodes, ollama):
    async with contextlib.AsyncExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory(prefix="mneme-session-"))
        environment = {**os.environ, "XDG_DATA_HOME": home, "AI_MEMORY_DB": "", "AI_MEMORY_AGENT_ID": "ada", "MNEME_OLLAMA_URL": ollama}
        stack.callback(subprocess.run, [MNEME, "personal", "stop"], env=environment, check=True)
        clients = []
        for port in [None] if (transport, nodes) == ("stdio", 1) else start_cluster(stack, home, nodes):
            clients.append(PlainClient() if CLIENT == "plain" else OfficialClient())
            own = {**environment, "MNEME_ENDPOINTS": f"127.0.0.1:{port}" if port else ""}
            await clients[-1].open(stack, port, own if transport == "stdio" else None)
        agent = Agent(clients, has_language_model=transport == "stdio")
        offered = {tool["name"] for tool in (await agent.ask("tools/list"))["tools"]}
        # The official clients cannot send such arguments.
        for arguments in ['{"dry_run":true}', [{"dry_run": True}]] if CLIENT == "plain" else []:
            error = await clients[0].ask("tools/call", {"name": "memory_archive_purge", "arguments": arguments}, "error")
            assert error["code"] == -32602, error
        for step in steps.ALL:
            await asyncio.wait_for(step(agent), 90)
        assert agent.called == offered and len(offered) == 43, offered - agent.called
        print(f"{CLIENT}, {transport}, {nodes} node(s): {len(agent.called)} tools passed")


with http.server.HTTPServer(("127.0.0.1", 0), ScriptedOllama) as model:
    threading.Thread(target=model.serve_forever, daemon=True).start()
    for way in itertools.product(["stdio", "http"], [1, 3]):
        asyncio.run(play(*way, f"http://127.0.0.1:{model.server_port}"))
