"""Gives the official MCP client only the URL of a three-node cluster, and has two users sign in through Glewlwyd.

Their tokens then go through a token file, a new signing key, a backup and an outage of the provider.
"""
import asyncio
import json
import sys
from collections.abc import AsyncGenerator
from pathlib import Path

import httpx2
import mcp
from mcp.client.oauth import BrowserAuth, ClientCredentialsAuth

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from glewlwyd import SCOPE, Glewlwyd  # noqa: E402
from processes import Cluster, Node, Sandbox, request, until  # noqa: E402

FACTS = {"ada": "The lantern is in the attic", "bob": "The lantern is in the cellar"}
TEAM_FACT = "A spare lantern hangs in the hall"


class User(BrowserAuth):
    """Signs in without a browser, and keeps the token that the client last sent."""

    def __init__(self, name: str, provider: Glewlwyd) -> None:
        super().__init__("sign-in test", open_url=lambda url: asyncio.to_thread(provider.consent, name, url))
        self.requests: list[httpx2.Request] = []

    def async_auth_flow(self, request: httpx2.Request) -> AsyncGenerator[httpx2.Request, httpx2.Response]:
        self.requests.append(request)
        return super().async_auth_flow(request)

    @property
    def token(self) -> str:
        return self.requests[-1].headers["authorization"].removeprefix("Bearer ")


async def expect_only_own_fact(client: mcp.Client, name: str) -> None:
    for owner, fact in FACTS.items():
        result = await client.call_tool("memory_recall", {"context": "lantern", "namespace": f"people/sso:{owner}"})
        assert (fact in str(result.content)) == (owner == name), result


async def sign_in(name: str, provider: Glewlwyd) -> str:
    user = User(name, provider)
    async with asyncio.timeout(60), mcp.Client(provider.resource, auth=user) as client:
        assert len((await client.list_tools()).tools) == 6
        assert not (await client.call_tool("remember", {"text": FACTS[name]})).is_error
        found = str((await client.call_tool("recall", {"query": "where is the lantern"})).content)
        assert [fact for fact in [*FACTS.values(), TEAM_FACT] if fact in found] == [FACTS[name], TEAM_FACT], found
        for other in FACTS.keys() - {name}:
            namespace = {"namespace": f"people/sso:{other}"}
            assert (await client.call_tool("remember", {"text": FACTS[name], **namespace})).is_error
            assert FACTS[other] not in str((await client.call_tool("list", namespace)).content)
    return user.token


async def connect_service(cluster: Cluster, provider: Glewlwyd) -> None:
    cluster.run(
        *f"keys create --provider {provider.issuer} --audience robot --audience-claim client_id".split(),
        "--agent=service:*", "--agent-claim=client_id", "--rule=read:team/** if scope=" + SCOPE,
    )
    service = ClientCredentialsAuth(
        provider.resource, issuer=provider.issuer, client_id="robot", client_secret=provider.add_service("robot"),
        scopes=[SCOPE],
    )
    async with asyncio.timeout(60), mcp.Client(provider.resource, auth=service) as client:
        assert TEAM_FACT in str((await client.call_tool("recall", {"query": "lantern"})).content)


def store(node: Node, token: str) -> int:
    memory = {"title": f"through {node.port}", "content": "text", "namespace": "people/sso:ada"}
    return request(node.port, "POST", "/api/v1/memories", memory, {"Authorization": f"Bearer {token}"})[0]


async def follow_token_file(cluster: Cluster, tokens: dict[str, str]) -> None:
    sandbox, file = cluster.sandbox, cluster.sandbox.home / "token"
    file.write_text(tokens["ada"])
    own = sandbox.environment
    sandbox.environment = own | {"MNEME_API_KEY": "", "MNEME_API_KEY_FILE": str(file)}
    relay = mcp.StdioServerParameters(
        command=sandbox.mneme, args=["mcp", f"--endpoints={cluster.endpoints}"], env=sandbox.environment
    )
    async with mcp.Client(mcp.stdio_client(relay)) as client:
        for name, token in tokens.items():
            file.write_text(token + "\n")
            await expect_only_own_fact(client, name)
            assert f"sso:{name}" in cluster.run("keys", "whoami")
    sandbox.environment = own


def restore_backup(cluster: Cluster, token: str) -> None:
    backup, data = str(cluster.sandbox.home / "backup.tar"), str(cluster.sandbox.home / "restored")
    cluster.run("backup", backup)
    cluster.sandbox.run("restore", f"--from={backup}", f"--data-dir={data}")
    restored = Node(cluster.sandbox, data=data)
    until("the restored node accepts the token", lambda: store(restored, token) == 201)
    restored.kill()


def survive_outage(cluster: Cluster, provider: Glewlwyd, token: str) -> None:
    provider.kill()
    cluster.nodes[2].kill()
    for node in cluster.nodes[:2]:
        until("a token works without the provider", lambda: store(node, token) == 201)
    cluster.restart(2)
    cluster.run("cluster", "verify", attempts=60)
    assert store(cluster.nodes[2], cluster.sandbox.environment["MNEME_API_KEY"]) == 201
    assert store(cluster.nodes[2], token) == 503
    doctor = cluster.sandbox.attempt("doctor", f"--endpoints={cluster.nodes[2].endpoint}")
    assert doctor.returncode != 0 and "cannot get the signing keys" in doctor.stdout, doctor


async def main(sandbox: Sandbox) -> None:
    cluster = Cluster(sandbox, [[], [], []])
    provider = Glewlwyd(sandbox, f"http://{cluster.nodes[0].endpoint}/mcp/agent", list(FACTS))
    sandbox.environment["MNEME_API_KEY"] = cluster.run("keys", "create", "--agent=root", "--may=admin", attempts=60)
    key = cluster.run(
        *f"keys create --provider {provider.issuer} --resource {provider.resource} --scope {SCOPE}".split(),
        "--agent=sso:*",
        "--agent-claim=username",
        "--rule=write:people/{agent}/** if scope=" + SCOPE,
        "--rule=read:team/** if scope=" + SCOPE,
    )
    cluster.run("remember", TEAM_FACT, "--namespace=team/office")
    tokens = {name: await sign_in(name, provider) for name in FACTS}
    changes = json.loads(cluster.run("audit", "--namespace=people", "--json"))["changes"]
    assert {(change["agent_id"], change["key"]) for change in changes} == {(f"sso:{name}", key) for name in FACTS}
    print("two users signed in, each finds only their own and the team's facts, and the audit log names both")

    await connect_service(cluster, provider)
    print("a service connected to the same URL with client credentials")

    await follow_token_file(cluster, tokens)
    restore_backup(cluster, tokens["ada"])
    print("tokens work from a file that changes, and on a restored backup")

    provider.replace_signing_key()
    # A node fetches for an unknown key at most this often, and may just have done so for the first token.
    await asyncio.sleep(5)
    token = await sign_in("ada", provider)
    for node in cluster.nodes:
        assert (store(node, token), store(node, tokens["ada"])) == (201, 401)
        node.logged("token refused: its issuer has no signing key")
        assert "eyJ" not in node.log()
    assert "token refused" in cluster.run("cluster", "status")
    print("every node followed the provider from RS256 to ES256")

    survive_outage(cluster, provider, token)
    print("tokens and API keys work while the provider is down, and a node catches up without it")


if __name__ == "__main__":
    with Sandbox() as box:
        asyncio.run(main(box))
