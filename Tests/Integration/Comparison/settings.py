"""The two settings: a personal node, and a team's cluster. Each has a store that can be saved and put back."""

import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import ssl
import time

from processes import Cluster, Node, Sandbox, until
from workspace import Author, write


class UnixConnection(http.client.HTTPConnection):
    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.host)


def get(connection, path, headers):
    try:
        connection.request("GET", path, headers=headers)
        response = connection.getresponse()
        text = response.read().decode()
    except (OSError, http.client.HTTPException):
        connection.close()
        raise
    if response.status != 200:
        raise ConnectionError(f"{path}: {response.status} {text}")
    return text


class Setting:
    """Both executables run in the same directories, because paths and inodes identify a clone."""

    def __init__(self, sandbox):
        self.sandbox = sandbox
        self.files = sandbox.home / "files"
        self.saved = sandbox.home / "saved"
        self.executable = sandbox.home / "bin/mneme"
        self.executable.parent.mkdir()
        sandbox.mneme = str(self.executable)
        sandbox.environment = {"PATH": f"{self.executable.parent}:{os.environ['PATH']}", "HOME": str(sandbox.home)}
        self.connections = []
        self.headers = {}

    def use(self, executable):
        self.executable.unlink(missing_ok=True)
        self.executable.symlink_to(executable)
        # A new node rises to the executable's newest feature level in one step.
        node = Node(self.sandbox)
        self.level = until("a feature level", lambda: node.call("GET", "/cluster/v1/members")["feature_level"])
        node.kill()

    def wait_for_level(self):
        def level(connection):
            return json.loads(get(connection, "/cluster/v1/members", self.headers))["feature_level"]

        for connection in self.connections:
            until("the newest feature level", lambda: level(connection) == self.level)
            until("a leader", lambda: get(connection, "/api/v1/memories?limit=0", self.headers))

    def fill(self):
        """Makes the authors and their store, and saves both."""
        self.authors = self.create()
        ada, bob = self.authors
        ada.prepare(r"""
            mneme remember "The project is a shop"
            seq 10 33 | jq -c '{content: "A service has port 80\(.)", updated_at: "2024-01-01T00:00:\(.)Z"}' |
                mneme import -
            mneme correct $(mneme search 8024 --json | jq -r .results[0].id) "That service has port 9024"
            mneme mine docs -n shop""")
        # A build server has mined the handbook, from a clone that no longer exists.
        ada.prepare("""
            cp -r . ../build
            (cd ../build && mneme mine handbook -n shop/handbook)
            rm -rf ../build""")
        self.require_approval("shop/handbook")
        write(bob.clone, {"docs/deploy.md": "# Deploying\n\nRun the migrations after the new image starts.\n"})
        export = self.export_of_fork()
        for author in self.authors:
            author.add_inputs()
            write(author.home, {"personal.json": export})
        self.stop()
        shutil.copytree(self.files, self.saved, ignore=shutil.ignore_patterns("*.sock"))

    def export_of_fork(self):
        """Returns the export of another personal node, whose owner works in a fork of the project."""
        environment = self.sandbox.environment | {"MNEME_CONNECTION": "personal"}
        owner = Author("ann", self.sandbox.home / "fork", environment, remote="git@example.com:ann/shop.git")
        return owner.prepare("""
            trap "mneme personal stop > /dev/null" EXIT
            mneme remember "The fork tries another checkout page" >&2
            mneme export""")

    def restore(self):
        for path in self.files.rglob("*"):
            if not path.is_dir() and not (self.saved / path.relative_to(self.files)).exists():
                path.unlink()
        for path in sorted(self.files.rglob("*"), reverse=True):
            if path.is_dir() and not (self.saved / path.relative_to(self.files)).exists():
                path.rmdir()
        shutil.copytree(self.saved, self.files, dirs_exist_ok=True, copy_function=replace)

    def add_curl(self, options):
        """The guide's `curl` reaches the node at the address NODE, and fails if the request does."""
        command = f'{shutil.which("curl")} --silent --fail-with-body {options} "${{@/#NODE/{self.url}}}"'
        write(self.executable.parent, {"curl": f"#!/bin/bash\nexec {command}\n"})
        (self.executable.parent / "curl").chmod(0o755)

    def rows(self):
        return json.loads(get(self.connections[0], "/api/v1/export", self.headers))

    def request_count(self):
        """Returns how many requests the nodes have served, once they have applied what a recall writes afterwards."""
        def metrics_at_rest():
            text = "".join(get(connection, "/metrics", self.headers) for connection in self.connections)
            indexes = re.findall(r"(?m)^mneme_raft_(?:last|applied)_index\S* (\S+)$", text)
            return len(set(indexes)) == 1 and text

        metrics = until("the nodes have applied their logs", metrics_at_rest, tolerated=())
        counts = re.findall(r"(?m)^mneme_http_requests_total\{(.*)\} (\d+)$", metrics)
        # An erasure is polled for as long as it takes.
        return sum(int(count) for labels, count in counts if not re.search("/metrics|/erasures", labels))

    def stop_personal_nodes(self):
        for home in self.files.glob("*/.local"):
            self.sandbox.environment["HOME"] = str(home.parent)
            self.sandbox.run("personal", "stop")
        self.sandbox.environment["HOME"] = str(self.sandbox.home)


def replace(source, target):
    """Copies over a file that may be read-only, as Git's objects are."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(target)
    shutil.copy2(source, target)


class Alone(Setting):
    """One person with two clones, and a personal node."""

    name = "alone"
    url = "http://localhost"
    administrator_key = None

    def create(self):
        environment = self.sandbox.environment | {"MNEME_CONNECTION": "personal", "AGENT_KEY": "unused"}
        self.authors = [Author(name, self.files / "ada", environment) for name in ("ada", "bob")]
        write(self.files, {"ada/key": "unused"})
        endpoint = self.start()
        self.add_curl(f"--unix-socket {endpoint.removeprefix('unix:')}")
        for author in self.authors:
            author.prepare(f"ENDPOINTS={endpoint} CERTIFICATES=")
        return self.authors

    def require_approval(self, namespace):
        """Alone, there is no one to approve."""

    def start(self):
        endpoint = self.authors[0].prepare("mneme start ~/.local/share/mneme")
        self.connections = [UnixConnection(endpoint.removeprefix("unix:"))]
        self.wait_for_level()
        return endpoint

    def stop(self):
        self.stop_personal_nodes()

    def wait_after(self, request_count):
        pass


class Team(Setting):
    """Three nodes with TLS, and two authors whose keys may write in `shop` and below, at a limited rate."""

    name = "team"
    # No step of a release may come near it, or its result would depend on its speed.
    REQUESTS_PER_SECOND = 100

    def create(self):
        certificates = self.sandbox.home / "mneme-certs"
        self.sandbox.run("certs", "create", "--nodes=1=127.0.0.1,2=127.0.0.1,3=127.0.0.1")
        self.certificates = certificates / "client-admin"
        self.cluster = Cluster(
            self.sandbox, [[f"--certs={certificates}/node-{id}", "--segment-bytes=9437184"] for id in (1, 2, 3)],
            parent=self.files)
        self.url = f"https://{self.cluster.nodes[0].endpoint}"
        self.sandbox.environment["MNEME_CERTS"] = str(self.certificates)
        self.administrator_key = self.cluster.run("keys", "create", "--agent=lead", "--may=admin", attempts=60)
        del self.sandbox.environment["MNEME_CERTS"]
        self.headers = {"X-API-Key": self.administrator_key}
        self.add_curl(
            f"--cacert {self.certificates}/ca.crt --cert {self.certificates}/tls.crt "
            f'--key {self.certificates}/tls.key -H "X-API-Key: ${{MNEME_API_KEY:-$AGENT_KEY}}"')
        return [self.add_author(name) for name in ("ada", "bob")]

    def add_author(self, name):
        author = Author(name, self.files / name, self.sandbox.environment | {"MNEME_CONNECTION": "team"})
        author.prepare(f"""
            ENDPOINTS={self.cluster.endpoints} CERTIFICATES=--certs={self.certificates}
            AGENT_KEY=$(mneme keys create --endpoints $ENDPOINTS $CERTIFICATES --api-key {self.administrator_key} \\
                --agent {name} --may write --in 'shop/**' --requests-per-second {self.REQUESTS_PER_SECOND})
            echo $AGENT_KEY > ~/key
            mneme connection add team --endpoints $ENDPOINTS $CERTIFICATES --api-key-file ~/key --use""")
        return author

    def require_approval(self, namespace):
        policy = json.dumps({"namespace": namespace, "governance": {"write": "approve", "approver": {"agent": "lead"}}})
        self.authors[0].prepare(f"MNEME_API_KEY={self.administrator_key} curl NODE/api/v1/namespaces --json '{policy}'")

    def start(self):
        for place in range(3):
            self.cluster.restart(place)
        context = ssl.create_default_context(cafile=self.certificates / "ca.crt")
        context.load_cert_chain(self.certificates / "tls.crt", self.certificates / "tls.key")
        self.connections = [
            http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=context) for port in self.cluster.ports]
        self.wait_for_level()

    def stop(self):
        self.stop_personal_nodes()
        self.sandbox.kill_all()

    def wait_after(self, request_count):
        """Leaves the next step most of the key's allowance. A few requests are restored by the time it starts."""
        time.sleep(min(1, max(0, request_count - 2) / self.REQUESTS_PER_SECOND))


@contextlib.contextmanager
def filled(kind, executable):
    """Yields a setting whose store the executable has filled, and which is stopped."""
    with Sandbox() as sandbox:
        setting = kind(sandbox)
        setting.use(executable)
        try:
            setting.fill()
            yield setting
        finally:
            setting.stop()
