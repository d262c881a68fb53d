"""A private PostgreSQL, nodes and indexers, for the tests and the benchmark of mneme-index.

MNEME_BUILD names the directory of the executables, and POSTGRES_BIN that of PostgreSQL's (by default Debian's).
"""

import glob
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import ROOT, Cluster, Node, Process, Sandbox, free_port, numbers, request, until  # noqa: E402

# The scripts of this folder import these from here.
__all__ = ["ROOT", "Cluster", "Node", "Process", "free_port", "request", "until"]

BUILD = Path(os.environ.get("MNEME_BUILD", ROOT / ".build/debug")).resolve()
TOOLS = os.environ.get("POSTGRES_BIN") or max(glob.glob("/usr/lib/postgresql/*/bin"), default="")
PASSWORD = "tiger-7-SECRET"
MODELS = os.environ.get("MNEME_MODELS", str(ROOT / ".build/test-models"))


class Postgres(Sandbox):
    """A server that asks for a password, and whose default collation is a language's."""

    def __init__(self, *settings: str) -> None:
        assert TOOLS, "PostgreSQL is not installed; run: apt-get install postgresql"
        # PostgreSQL refuses to run as root, and another user may be unable to enter root's TMPDIR.
        self.user = "nobody" if os.getuid() == 0 else None
        super().__init__("/tmp" if self.user else None, BUILD / "mneme")
        self.port, self.settings = free_port(), settings
        (self.home / "password").write_text(PASSWORD)
        if self.user:
            shutil.chown(self.home, self.user)
            shutil.chown(self.home / "password", self.user)
        self.environment.update(
            PGHOST="127.0.0.1", PGPORT=str(self.port), PGUSER="owner", PGPASSWORD=PASSWORD, PGCLIENTENCODING="UTF8",
            PATH=f"{BUILD}:{TOOLS}:{os.environ['PATH']}")
        self.control(
            "initdb", "--username=owner", "--pwfile=password", "--auth=scram-sha-256", "--encoding=UTF8", "--no-sync",
            "--locale=C", "--locale-provider=icu", "--icu-locale=en")
        self.start()

    def control(self, tool: str, *arguments: str) -> None:
        command = [f"{TOOLS}/{tool}", f"--pgdata={self.home}/data", *arguments]
        subprocess.run(
            command, cwd=self.home, user=self.user, env=self.environment, stdout=subprocess.DEVNULL, check=True)

    def start(self) -> None:
        options = "".join(f" -c {setting}" for setting in self.settings)
        self.control("pg_ctl", "start", "--log=log", f"--options=-h 127.0.0.1 -p {self.port} -k ''{options}")

    def stop(self) -> None:
        self.control("pg_ctl", "stop", "--mode=immediate")

    def close(self) -> None:
        self.kill_all()
        self.stop()
        super().close()

    def sql(self, database: str, text: str) -> str:
        command = [f"{TOOLS}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", database]
        return subprocess.check_output(command, input=text, text=True, env=self.environment).strip()


class Indexer(Process):
    def __init__(self, postgres: Postgres, endpoint: str, address: str, *flags: str) -> None:
        super().__init__(
            postgres, "mneme-index", "run", "--endpoints", endpoint, "--postgres", address, "--metrics", "127.0.0.1:0",
            *flags)

    def metric(self, name: str) -> float:
        text = request(int(self.logged(r"metrics on port (\d+)\n")[1]), "GET", "/metrics")[1]
        return float(re.findall(rf"^mneme_index_{name}{{.*}} (\S+)$", text, re.MULTILINE)[0])


class IndexTest(unittest.TestCase):
    """Gives each test an empty database on the server of its class."""

    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres("fsync=off")
        cls.addClassCleanup(cls.postgres.close)

    def setUp(self) -> None:
        self.database = f"index{next(numbers)}"
        self.address = f"postgresql:///{self.database}"
        self.postgres.sql("postgres", f"CREATE DATABASE {self.database}")

    def sql(self, text: str) -> str:
        return self.postgres.sql(self.database, text)

    def node(self, *flags: str, data: str = "", models: str = "") -> Node:
        node = Node(self.postgres, *flags, data=data, models=models)
        self.addCleanup(node.kill)
        return node

    def indexer(self, endpoint: str, *flags: str, address: str = "") -> Indexer:
        indexer = Indexer(self.postgres, endpoint, address or self.address, *flags)
        self.addCleanup(indexer.kill)
        self.addCleanup(lambda: self.assertNotIn("SECRET", indexer.log()))
        return indexer

    def command(self, endpoint: str, *words: str, code: int = 0) -> str:
        """Runs a program against the test's database, and returns both of its outputs."""
        variables = {"MNEME_ENDPOINTS": endpoint, "MNEME_INDEX_POSTGRES": self.address}
        result = subprocess.run(
            words, env=self.postgres.environment | variables, text=True, timeout=120, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(result.returncode, code, result.stdout)
        return result.stdout

    def index(self, endpoint: str, *words: str, code: int = 0) -> str:
        return self.command(endpoint, "mneme-index", *words, code=code)

    def recipe(self, node: Node, last_section: str) -> str:
        """Runs the manual's shell blocks from the start through this section, and returns their output."""
        before, after = (ROOT / "docs/operations/postgres.md").read_text().split(f"\n## {last_section}\n")
        blocks = re.findall(r"```sh\n(.*?)```", before + after.split("\n## ")[0], re.DOTALL)
        return self.shell("".join(blocks), MNEME_ENDPOINTS=node.endpoint)

    def shell(self, script: str, **variables: str) -> str:
        """Runs a script, whose background jobs last until the end of the test, and returns its output."""
        shell = Process(self.postgres, "bash", "-ec", script, **variables)
        self.addCleanup(shell.kill)
        self.assertEqual(shell.child.wait(120), 0, shell.log())
        return shell.log()
