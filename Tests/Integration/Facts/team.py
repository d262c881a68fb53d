"""A node with an administrator and a member, for the tests of facts. MNEME names the executable."""

import json
import sys
import unittest
import urllib.parse
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Node, Sandbox, request  # noqa: E402


class Team(unittest.TestCase):
    """Each test has a namespace of its own. `ada` is the administrator, and `bob` may read and write."""

    @classmethod
    def setUpClass(cls):
        cls.sandbox = Sandbox()
        cls.addClassCleanup(cls.sandbox.close)
        cls.node = Node(cls.sandbox)
        cls.sandbox.environment["MNEME_ENDPOINTS"] = cls.node.endpoint
        cls.sandbox.run("list", attempts=20)
        cls.keys = {}
        for agent, role in ("ada", "admin"), ("bob", "write"):
            cls.keys[agent] = cls.sandbox.run("keys", "create", f"--agent={agent}", f"--may={role}").split()[0]
            cls.sandbox.environment["MNEME_API_KEY"] = cls.keys["ada"]

    def setUp(self):
        self.namespace = self._testMethodName[5:60]

    def send(self, method, path, body=None, agent="ada", rules=True, key=None):
        headers = {"X-API-Key": self.keys[agent]}
        if rules:
            headers["X-Mneme-Rules"] = "v2"
        if key:
            headers["Idempotency-Key"] = key
        status, text = request(self.node.port, method, path, body, headers)
        return status, json.loads(text or "{}")

    def call(self, *arguments, **options):
        status, body = self.send(*arguments, **options)
        self.assertLess(status, 300, body)
        return body

    def get(self, path, **query):
        return self.call("GET", path + "?" + urllib.parse.urlencode(query))

    def tool(self, name, **arguments):
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
        return self.call("POST", f"/mcp/agent?namespace={self.namespace}", message, rules=False)["result"]

    def remember(self, text, agent="ada", **fields):
        return self.call("POST", "/api/v2/remember", {"content": text, "namespace": self.namespace, **fields}, agent)

    def correct(self, id, text, agent="ada"):
        return self.call("POST", f"/api/v2/memories/{id}/correct", {"content": text}, agent)

    def require_approval(self, **rules):
        policy = {"write": "approve", "approver": {"agent": "ada"}, **rules}
        self.call("POST", "/api/v1/namespaces", {"namespace": self.namespace, "governance": policy})

    def approve(self, queued):
        return self.call("POST", f"/api/v1/pending/{queued['pending_id']}/approve")["memory_id"]

    def rows(self):
        """The live memories by id, each with `superseded_by`, and without the one that holds a policy."""
        page = self.get("/api/v1/memories", namespace=self.namespace, limit=1000, successors="true", versions="true")
        return {
            row["id"]: row | {"superseded_by": page["superseded_by"].get(row["id"])}
            for row in page["memories"]
            if "governance" not in row["metadata"]
        }

    def current(self):
        return sorted(row["content"] for row in self.rows().values() if not row["superseded_by"])

    def revert(self, id, **options):
        version = self.get(f"/api/v2/memories/{id}/history")["versions"][0]["version"]
        return self.call("POST", f"/api/v2/memories/{id}/revert", {"version": version}, **options)

    def export(self):
        whole = self.get("/api/v1/export")
        rows = [row for row in whole["memories"] if row["namespace"] == self.namespace]
        ids = {row["id"] for row in rows}
        links = [link for link in whole["links"] if link["source_id"] in ids]
        return {"memories": [row for row in rows if "governance" not in row["metadata"]], "links": links}
