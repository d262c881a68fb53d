"""Fixtures. The tests run the executable in MNEME_EXECUTABLE, by default that of `make debug`."""

import os
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from nodes import MNEME, Cluster, Node, Proxy, free_ports

import mnemedb


@pytest.fixture(scope="session", autouse=True)
def environment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Keeps the user's settings, stores, models and proxies out of the tests, and turns the frameworks' tracing off."""
    with pytest.MonkeyPatch.context() as patch:
        for name in list(os.environ):
            if name.startswith(("MNEME_", "XDG_")) or name.lower().endswith("_proxy"):
                patch.delenv(name)
        patch.setenv("HOME", str(tmp_path_factory.mktemp("home")))
        patch.setenv("MNEME_EXECUTABLE", MNEME)
        patch.setenv("MNEME_EMBEDDINGS", "off")
        patch.setenv("MNEME_IDLE_SECONDS", "30")
        patch.setenv("OPENAI_AGENTS_DISABLE_TRACING", "1")
        patch.setenv("LANGSMITH_TRACING", "false")
        yield


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node that all tests share. They keep apart by using `name`."""
    shared = Node(tmp_path_factory.mktemp("node"), *free_ports(1))
    yield shared
    shared.kill()


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    """Three nodes for one test, which may kill them."""
    three = Cluster(tmp_path)
    yield three
    for member in three.nodes:
        member.kill()


@pytest.fixture
def client(node: Node) -> Iterator[mnemedb.Client]:
    with mnemedb.connect(node.url) as connected:
        yield connected


@pytest.fixture
def name() -> str:
    """A namespace or label that no other test uses."""
    return "t" + uuid.uuid4().hex


@pytest.fixture
def proxy(node: Node) -> Iterator[Proxy]:
    with Proxy(node) as server:
        yield server
        server.shutdown()


@pytest.fixture
def directory(tmp_path: Path) -> Iterator[Path]:
    """A directory for `mnemedb.open`, with blanks and too long for a socket address. Its node is stopped afterwards."""
    path = tmp_path / ("a long path, é " * 8) / "memory"
    yield path
    mnemedb.stop(path, executable=MNEME)
