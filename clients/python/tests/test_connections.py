"""Addresses, proxies, TLS, keys and retries."""

import asyncio
import json
import pickle
import random
import re
import socket
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import httpx
import pytest
from nodes import Cluster, Node, Proxy, free_ports, mneme

import mnemedb
from mnemedb import Client


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("localhost", ["http://localhost:9077"]),
        (" a:1, b:80/ ,", ["http://a:1", "http://b"]),
        (["[::1]:5", "HTTPS://A/mneme/"], ["http://[::1]:5", "https://a/mneme"]),
        ("unix:/a b,c/node.sock", ["unix:/a b,c/node.sock"]),
    ],
)
def test_addresses(given: str | list[str], expected: list[str]) -> None:
    assert mnemedb.connect(given).endpoints == mnemedb.client_for(given).endpoints == expected


@pytest.mark.parametrize("url", ["", "./m", "/m", "ftp://a", "a:99999", "a:secret", "u:secret@a", "a?key=secret"])
def test_invalid_addresses(url: str) -> None:
    with pytest.raises(ValueError, match="address") as error:
        mnemedb.connect(url)
    assert "secret" not in "".join(traceback.format_exception(error.value))


def test_an_accepted_address_means_the_same_when_parsed_again() -> None:
    generator, parts = random.Random(1), ["http://", "https://", "a", "é", ".", ":", "80", "/", "[", "]", "::1", "%"]
    for _ in range(1000):
        try:
            [name] = mnemedb._endpoints.parse_endpoints("".join(generator.choices(parts, k=4)), prefers_tls=False)
        except ValueError:
            continue
        assert mnemedb._endpoints.parse_endpoints(name.name, prefers_tls=True) == [name]


def test_proxies_of_the_environment(node: Node, proxy: Proxy, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HTTP_PROXY", proxy.url)
    mnemedb.connect(f"127.0.0.1:{node.port}").leases()
    assert not proxy.requests
    mnemedb.connect("mneme.invalid").leases()
    assert proxy.requests[0][0] == "http://mneme.invalid:9077/api/v2/leases"
    monkeypatch.setenv("NO_PROXY", ".invalid")
    assert mnemedb._endpoints.parse_endpoints("mneme.invalid", prefers_tls=False)[0].proxy is None


@pytest.mark.parametrize(
    ("listed", "direct", "proxied"),
    [
        (".corp.example.org,10.0.0.0/8", ["10.0.0.1", "a.corp.example.org", "CORP.example.org."], ["11.0.0.1"]),
        ("example.org", ["db.example.org"], ["badexample.org", "example.org.evil.test"]),
        ("*.example.org  10.0.0.1", ["db.example.org", "10.0.0.1", "[::ffff:10.0.0.1]"], ["110.0.0.1"]),
        ("db:9078, 10.0.0.1:9078,[fd00::1]:9078", ["db:9078", "10.0.0.1:9078", "[fd00::1]:9078"], ["db", "[fd00::1]"]),
        ("db:80", ["http://db"], ["db"]),
        ("fd00::/8,10.1.2.3/16", ["[fd00:0::5]", "10.1.0.1"], ["[fe00::5]", "10.2.0.1"]),
        ("db,*", ["other", "10.0.0.1"], []),
        ("10.0.0.0/33,,.", [], ["10.0.0.1", "db"]),
    ],
)
def test_no_proxy(listed: str, direct: list[str], proxied: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("http_proxy", "proxy.invalid:3128")
    monkeypatch.setenv("no_proxy", listed)
    endpoints = mnemedb._endpoints.parse_endpoints(direct + proxied, prefers_tls=False)
    assert [endpoint.proxy is None for endpoint in endpoints] == [True] * len(direct) + [False] * len(proxied)


def test_a_lost_response_is_retried_under_one_key(client: Client, proxy: Proxy, name: str) -> None:
    client.records.write([mnemedb.Append(name, "kept"), mnemedb.Append(name, "popped")])
    proxy.faults = ["drop", 502, "drop"]
    record = mnemedb.connect(proxy.url).records.pop(name)
    assert record and record.value == "popped"
    assert [record.value for record in client.records.find(name)] == ["kept"]
    assert (len(proxy.requests), len({headers["Idempotency-Key"] for _, headers in proxy.requests})) == (4, 1)


def test_an_unknown_outcome_names_its_key(client: Client, proxy: Proxy, name: str) -> None:
    proxy.faults = ["drop"] * 1000
    hurried = mnemedb.connect(proxy.url, timeout=0.3)
    with pytest.raises(mnemedb.OutcomeUnknown) as unknown:
        hurried.records.append(name, 1)
    client.records.append(name, 1, idempotency_key=unknown.value.idempotency_key)
    assert len(client.records.find(name)) == 1
    with pytest.raises(mnemedb.Unavailable):
        hurried.get("abc")


def test_wrong_addresses_fail_without_waiting(proxy: Proxy) -> None:
    proxy.faults = [404]
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        client = mnemedb.connect([f"127.0.0.1:{closed.getsockname()[1]}", proxy.url], timeout=1000)
        with pytest.raises(mnemedb.Unavailable, match=r"cannot connect.*404 from a proxy or another server"):
            client.get("abc")


@pytest.mark.parametrize("status", [413, 414, 431])
def test_a_request_that_is_too_large_for_a_proxy_is_not_repeated(proxy: Proxy, name: str, status: int) -> None:
    client = mnemedb.connect(proxy.url)
    client.records.append(name, "small")
    proxy.faults = [status]
    with pytest.raises(mnemedb.InvalidRequest, match="too large for a proxy") as caught:
        client.records.append(name, "large")
    assert (caught.value.status, len(proxy.requests)) == (status, 2)
    proxy.faults = ["drop", status]
    with pytest.raises(mnemedb.OutcomeUnknown, match="too large for a proxy"):
        client.records.append(name, "written by the first attempt")


@pytest.mark.parametrize("etag", ['W/"{}"', '"{}-gzip"', 'W/"{}-zstd"'])
def test_a_version_is_read_from_an_etag_that_a_proxy_has_changed(proxy: Proxy, name: str, etag: str) -> None:
    proxy.etag = etag
    client = mnemedb.connect(proxy.url)
    memory = client.get(client.remember("first", namespace=name).id)
    client.update(memory.id, content="second", if_version=memory.version)
    with pytest.raises(mnemedb.Conflict) as caught:
        client.update(memory.id, content="third", if_version=memory.version)
    assert caught.value.current_version == client.get(memory.id).version != memory.version


def test_a_silent_node_is_passed_over(node: Node, name: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        client = mnemedb.connect([f"127.0.0.1:{silent.getsockname()[1]}", node.url], timeout=4)
        assert client.remember("text", namespace=name).created


def test_tls_and_keys(tmp_path: Path) -> None:
    certs = tmp_path / "certs"
    mneme("certs", "create", "--directory", certs, "--nodes", "127.0.0.1")
    node = Node(tmp_path, *free_ports(1), "--certs", certs / "node-1", "--require-client-cert")
    address, admin = f"127.0.0.1:{node.port}", certs / "client-admin"
    try:
        mnemedb.connect(address, certs=admin).remember("text")
        for url, ca, advice in [
            (address, None, "requires TLS"),
            (f"https://{address}", None, "TLS failed"),
            (address, certs / "ca.crt", "TLS failed"),
        ]:
            with pytest.raises(mnemedb.Unavailable, match=advice):
                mnemedb.connect(url, ca=ca).list()
        create = ["keys", "create", "--json", "--certs", certs / "node-1", "--endpoints", address]
        key = json.loads(mneme(*create, "--agent", "ada", "--may", "read"))["secret"]
        files = (admin / "tls.crt", admin / "tls.key")
        client = mnemedb.connect(address, key=key + "\n", ca=certs / "ca.crt", cert=files)
        assert len(client.list()) == len(pickle.loads(pickle.dumps(client)).list()) == 1
        with pytest.raises(mnemedb.PermissionDenied) as denied:
            client.remember("more")
        shown = traceback.TracebackException.from_exception(denied.value, capture_locals=True)
        del shown.stack[0]
        assert key not in "".join(shown.format()) + repr([client, client.aio, vars(client._inner._session.cluster)])
        with pytest.raises(ValueError, match="API key") as invalid:
            mnemedb.connect(address, key=f"{key}\n{key}")
        assert key not in str(invalid.value)
    finally:
        node.kill()


def test_writes_a_watch_and_a_lease_survive_the_leader(cluster: Cluster) -> None:
    leader = cluster.leader()
    client = mnemedb.connect([leader.url, *(url for url in cluster.urls if url != leader.url)])

    def write(number: int) -> str:
        if number == 20:
            leader.kill()
        return guarded.records.append("log", number)

    with client.lease("writer", ttl_secs=60) as lease, client.watch("log") as watch, ThreadPoolExecutor(4) as threads:
        guarded = client.with_options(if_lease=lease)
        keys = sorted(threads.map(write, range(40)))
        assert [next(watch).key for _ in keys] == keys
    assert sorted(record.value for record in client.records.find("log")) == list(range(40))


def test_a_list_of_host_names_is_not_a_directory() -> None:
    assert mnemedb.client_for("a,b:1").endpoints == ["http://a:9077", "http://b:1"]
    assert mnemedb.client_for("a, b").endpoints == ["http://a:9077", "http://b:9077"]


def test_a_partly_failed_call_reports_what_it_did(client: Client, node: Node, name: str) -> None:
    with pytest.raises(mnemedb.InvalidRequest, match="after 1 ") as caught:
        client.remember_many(["one", "x" * 70_000, "three"], namespace=name)
    [one] = client.list(namespace=name)
    assert [result.id for result in pickle.loads(pickle.dumps(caught.value)).completed] == [one.id]

    ann = client.with_options(agent_id="ann")
    policy = {"governance": {"write": "any", "delete": "owner"}}
    kept = ann.store("Policy", "text", namespace=f"{name}-ann", tags=name, metadata=policy, priority=1)
    url = f"{node.url}/api/v1/namespaces/{kept.namespace}/standard"
    httpx.post(url, json={"id": kept.id}, headers={"X-Agent-Id": "ann"}).raise_for_status()
    two = client.remember("two", namespace=name, tags=name)
    with pytest.raises(mnemedb.PermissionDenied, match="after 1 ") as denied:
        client.forget_all(tag=name)
    assert denied.value.completed == [two.id]


def test_the_timeout_starts_at_the_turn_of_a_call(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mnemedb._io, "_CONNECTIONS_MAX", 1)
    clock = time.monotonic

    async def wait_in_line() -> None:
        async with (await client.aio._session.io.pool()).turn:
            call = asyncio.create_task(client.aio.leases())
            await asyncio.sleep(0)
            monkeypatch.setattr(time, "monotonic", lambda: clock() + 100)
        await call

    asyncio.run(wait_in_line())


@pytest.mark.parametrize("start", [b"HTTP/1.1 200 OK\r\nA: ", b"HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n"])
@pytest.mark.parametrize("transport", ["plain", "proxy", "asyncio"])
def test_the_timeout_ends_a_slow_response(start: bytes, transport: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def is_cut_off() -> bool:
        with listener.accept()[0] as connection, suppress(ConnectionError):
            connection.sendall(start)
            for _ in range(200):
                time.sleep(0.02)
                connection.sendall(b"1")
            return False
        return True

    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as threads:
        listener.settimeout(30)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        monkeypatch.setenv("HTTP_PROXY", url)
        client = mnemedb.connect("mneme.invalid" if transport == "proxy" else url, timeout=0.3)
        server = threads.submit(is_cut_off)
        with pytest.raises(mnemedb.Unavailable):
            asyncio.run(client.aio.leases()) if transport == "asyncio" else client.leases()
        assert server.result()


def test_a_saved_key_goes_only_to_its_endpoints(tmp_path: Path, node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    keyed = Node(tmp_path, *free_ports(1))
    try:
        key = json.loads(mneme("keys", "create", "--json", "--endpoints", keyed.url, "--agent=a", "--may=admin"))[
            "secret"
        ]

        def inherit(url: str) -> None:
            mneme("connection", "add", "work", "--endpoints", url, "--api-key", key)
            scope = mneme("lease", "run", "x", "--connection=work", "--", "printenv", "MNEME_SAVED_FOR")
            monkeypatch.setenv("MNEME_SAVED_FOR", scope.strip())
            monkeypatch.setenv("MNEME_API_KEY", key)

        inherit(keyed.url)
        assert mnemedb.connect(keyed.url.replace("127.0.0.1", "localhost")).list() == []
        monkeypatch.delenv("MNEME_API_KEY")
        inherit(node.url)
        with pytest.raises(mnemedb.PermissionDenied, match=r"was saved for .* key="):
            mnemedb.connect(keyed.url).list()
        assert mnemedb.connect(keyed.url, key=key).list() == []
    finally:
        keyed.kill()


def test_a_key_file_is_read_again_after_a_refusal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    node, file = Node(tmp_path, *free_ports(1)), tmp_path / "key"
    try:
        create = ["keys", "create", "--json", "--endpoints", node.url, "--agent", "ada", "--may", "admin"]
        root = json.loads(mneme(*create))["secret"]
        first = json.loads(mneme(*create, "--api-key", root))
        monkeypatch.setenv("MNEME_API_KEY_FILE", str(file))
        with pytest.raises(ValueError, match="MNEME_API_KEY_FILE"):
            mnemedb.connect(node.url)
        monkeypatch.setenv("MNEME_API_KEY", " ")
        file.write_text(first["secret"] + "\n", "utf-8-sig")
        client = mnemedb.connect(node.url)
        with mnemedb.connect(node.url).watch("log") as watch:
            mneme("keys", "revoke", first["id"], "--endpoints", node.url, "--api-key", root)
            with pytest.raises(mnemedb.PermissionDenied):
                client.list()
            file.write_text(root)
            assert client.records.append("log", 1) == next(watch).key
    finally:
        node.kill()


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "utf-32", "cp1252"])
def test_a_file_that_is_not_utf8_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, encoding: str) -> None:
    file = tmp_path / "saved"
    file.write_text("clé\r\n" if encoding == "cp1252" else "key\r\n", encoding)
    message = re.escape(f"{file} is not UTF-8: save it as UTF-8")
    for option in "ca", "cert":
        with pytest.raises(ValueError, match=message):
            mnemedb.connect("localhost", **{option: file})
    monkeypatch.setenv("MNEME_API_KEY_FILE", str(file))
    with pytest.raises(ValueError, match=message):
        mnemedb.connect("localhost")


def test_certificates_may_begin_with_a_byte_order_mark(tmp_path: Path) -> None:
    mneme("certs", "create", "--directory", tmp_path / "certs", "--nodes", "127.0.0.1")
    directory = tmp_path / "certs/client-admin"
    for name in "ca.crt", "tls.crt", "tls.key":
        (directory / name).write_text((directory / name).read_text(), "utf-8-sig")
    assert mnemedb.connect("localhost", certs=directory).endpoints == ["https://localhost:9077"]


@pytest.mark.parametrize("size", [10, 1000])
def test_an_error_quotes_no_misplaced_secret(size: int) -> None:
    pem = f"-----BEGIN PRIVATE KEY-----\n{'hidden' * size}\n-----END PRIVATE KEY-----\n"
    calls = [("localhost", {name: pem}) for name in ("ca", "cert", "certs", "key")]
    for url, options in [*calls, ("localhost", {"cert": (pem, pem)}), ("eyJ" + "hidden" * 7, {})]:
        with pytest.raises(ValueError) as caught:
            mnemedb.connect(url, **options)
        assert "hidden" not in str(caught.value)


def test_the_warnings_of_a_node_are_logged(proxy: Proxy, name: str, caplog: pytest.LogCaptureFixture) -> None:
    proxy.faults = ["warn"] * 8
    with mnemedb.connect(proxy.url) as client:
        stored = client.store("Port", "22", namespace=name)
        assert client.update(stored.id, content="2200").content == "2200"
        assert len(client.list(namespace=name)) == 1
        assert len(client.recall("port", namespace=name)) == 1
        assert client.forget(stored.id) is True
        assert client.revert(stored.id, stored.version).content == "22"
        assert client.delete(stored.id) is True
        assert client.erase(stored.id).warning == "take care"
    assert caplog.messages == ["take care"] * 8
