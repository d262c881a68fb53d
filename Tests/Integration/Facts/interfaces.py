"""Runs one table of cases through HTTP, the agent tools, `mneme`, Python and TypeScript."""

import json
import re
import subprocess
import unittest
from pathlib import Path

import mnemedb
from team import Team

OLD, NEW, LAST = "Her address is 5 Elm Road", "Her address is 9 Oak Lane", "Her address is 2 Ash Street"
CHAIN = [("remember", OLD), ("correct", OLD, NEW), ("correct", NEW, LAST)]
# Each case has its steps, and then the live texts with whether they are current. A text in a step stands for its id.
CASES = {
    "repeated": ([("remember", OLD), ("remember", OLD.lower() + ".")], {OLD: True}),
    "corrected": ([*CHAIN, ("recall", "Elm", [LAST])], {OLD: False, NEW: False, LAST: True}),
    "forgotten": ([*CHAIN, ("forget", LAST, 6), ("recall", "Elm", [])], {}),
    "old-forgotten": ([*CHAIN, ("forget", NEW, 36)], {OLD: False, LAST: True}),
    "short-prefix": ([("remember", OLD), ("refuses", "forget", OLD, 5)], {OLD: True}),
    "reverted": ([*CHAIN, ("forget", LAST, 36), ("revert", LAST)], {OLD: False, NEW: False, LAST: True}),
    "edited": ([("remember", OLD), ("edit", OLD, NEW), ("recall", "Elm", [])], {NEW: True}),
    "stored": ([("store", OLD, {"priority": 9, "tags": ["home"]}), ("store", NEW, {"priority": 2})], {NEW: True}),
}
COMPARED = ("title", "content", "tier", "tags", "priority", "confidence", "metadata", "expires_at")


class Refused(Exception):
    pass


class HTTP:
    def __init__(self, test):
        self.test, self.namespace = test, test.namespace

    def send(self, *request):
        status, body = self.test.send(*request)
        if status == 400:
            raise Refused(body["error"])
        self.test.assertLess(status, 300, body)

    def remember(self, text):
        self.test.remember(text)

    def correct(self, id, text):
        self.test.correct(id, text)

    def forget(self, id):
        self.send("POST", f"/api/v2/memories/{id}/forget")

    def recall(self, query):
        found = self.test.get("/api/v1/recall", context=query, namespace=self.namespace, superseded="false")
        return [row["content"] for row in found["memories"]]

    def revert(self, id, version):
        self.send("POST", f"/api/v2/memories/{id}/revert", {"version": version})

    def edit(self, id, text):
        self.send("PUT", f"/api/v1/memories/{id}", {"content": text})

    def store(self, text, fields):
        self.send(
            "POST", "/api/v1/memories", {"title": "Address", "content": text, "namespace": self.namespace, **fields}
        )


class Tools(HTTP):
    """The tools do not revert, edit or store, so HTTP does that."""

    def call(self, name, **arguments):
        result = self.test.tool(name, **arguments)
        if result.get("isError"):
            raise Refused(result["content"][0]["text"])
        return result["content"][0]["text"]

    def remember(self, text):
        self.call("remember", text=text)

    def correct(self, id, text):
        self.call("correct", id=id, text=text)

    def forget(self, id):
        self.call("forget", id=id)

    def recall(self, query):
        return re.findall("Her address.*", self.call("recall", query=query, min_score=0))


class CommandLine(HTTP):
    def run(self, *words):
        done = self.test.sandbox.attempt(*words)
        if done.returncode:
            raise Refused(done.stderr)
        return done.stdout

    def remember(self, text):
        self.run("remember", text, "-n", self.namespace)

    def correct(self, id, text):
        self.run("correct", id, text)

    def forget(self, id):
        self.run("forget", id)

    def recall(self, query):
        """A person gets the outdated texts too, with their marks."""
        rows = json.loads(self.run("recall", query, "-n", self.namespace, "--json"))["memories"]
        return [row["content"] for row in rows if "superseded_by" not in row]

    def revert(self, id, version):
        self.run("revert", id)

    def edit(self, id, text):
        self.run("update", id, "-c", text)

    def store(self, text, fields):
        flags = [f"--{name}={','.join(value) if name == 'tags' else value}" for name, value in fields.items()]
        self.run("store", "-T", "Address", "-c", text, "-n", self.namespace, *flags)


class Python(HTTP):
    def call(self, method, *arguments, **options):
        with mnemedb.connect(self.test.node.endpoint, key=self.test.keys["ada"]) as client:
            try:
                result = getattr(client, method)(*arguments, **options)
            except mnemedb.InvalidRequest as error:
                raise Refused(str(error)) from None
        return [memory.content for memory in result] if method == "recall" else None

    def remember(self, text):
        self.call("remember", text, namespace=self.namespace)

    def correct(self, id, text):
        self.call("correct", id, text)

    def forget(self, id):
        self.call("forget", id)

    def recall(self, query):
        return self.call("recall", query, namespace=self.namespace)

    def revert(self, id, version):
        self.call("revert", id, version)

    def edit(self, id, text):
        self.call("update", id, content=text)

    def store(self, text, fields):
        self.call("store", "Address", text, namespace=self.namespace, **fields)


class TypeScript(Python):
    PROGRAM = """
        import { connect } from "./package/index.js";
        const [method, ...given] = JSON.parse(process.argv[1]);
        const result = await connect()[method](...given);
        console.log(JSON.stringify(method === "recall" ? result.map((memory) => memory.content) : null));"""

    def call(self, method, *arguments, **options):
        sandbox = self.test.sandbox
        done = subprocess.run(
            ["node", "--input-type=module", "--eval", self.PROGRAM, json.dumps([method, *arguments, options])],
            cwd=sandbox.home,
            env=sandbox.environment,
            capture_output=True,
            text=True,
        )
        if done.returncode:
            raise Refused(done.stderr)
        return json.loads(done.stdout)


class Interfaces(Team):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        package = cls.sandbox.home / "package"
        project = Path(__file__).resolve().parents[3] / "clients/typescript"
        subprocess.run(["tsc", "--project", project, "--outDir", package], check=True)
        (package / "package.json").write_text('{"type": "module"}')

    def perform(self, interface, ids, name, subject, *rest):
        if name == "refuses":
            with self.assertRaisesRegex(Refused, "too short"):
                self.perform(interface, ids, subject, *rest)
        elif name == "recall":
            self.assertEqual(interface.recall(subject), rest[0])
        elif name == "forget":
            interface.forget(ids[subject][: rest[0]])
        elif name == "revert":
            interface.revert(
                ids[subject], self.get(f"/api/v2/memories/{ids[subject]}/history")["versions"][0]["version"]
            )
        else:
            getattr(interface, name)(ids[subject] if name in ("correct", "edit") else subject, *rest)

    def stored_rows(self, kind, case):
        self.namespace = f"{case}-{kind.__name__.lower()}"
        ids = {}
        for step in CASES[case][0]:
            self.perform(kind(self), ids, *step)
            ids |= {row["content"]: id for id, row in self.rows().items()}
        rows = sorted(self.rows().values(), key=lambda row: row["content"])
        self.assertEqual({row["content"]: not row["superseded_by"] for row in rows}, CASES[case][1])
        return [{name: row.get(name) for name in COMPARED} for row in rows]

    def test_all_store_equal_rows(self):
        for case in CASES:
            expected = self.stored_rows(HTTP, case)
            for kind in Tools, CommandLine, Python, TypeScript:
                with self.subTest(case=case, interface=kind.__name__):
                    self.assertEqual(self.stored_rows(kind, case), expected)


if __name__ == "__main__":
    unittest.main()
