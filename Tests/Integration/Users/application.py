"""The example of a support assistant, with `open` and on three nodes with keys. MNEME names the executable."""

import contextlib
import io
import json
import os
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import mnemedb
from langgraph.graph import START, MessagesState, StateGraph
from mnemedb.langgraph import Checkpointer, Store

ROOT = Path(__file__).resolve().parents[3]
sys.path[:0] = [str(ROOT / "Tests/Integration"), str(ROOT / "examples/support")]
import tour  # noqa: E402
from assistant import Assistant  # noqa: E402
from processes import MNEME, Cluster, Sandbox, request, until  # noqa: E402


class Local(unittest.TestCase):
    def test_the_application_is_short(self):
        self.assertLessEqual(len((ROOT / "examples/support/assistant.py").read_text().splitlines()), 60)

    def test_the_tour_runs_in_a_directory(self):
        environment = self.enterContext(Sandbox()).environment | {"MNEME_EXECUTABLE": MNEME, "PATH": os.environ["PATH"]}
        output = subprocess.check_output([sys.executable, "-B", tour.__file__], env=environment, text=True)
        self.assertRegex(output, r"assistant: Which address should the parcel go to\?\n\S+ user: 3 Harbour Street")
        billing = output.partition("> What is my billing address?")[0].rpartition("<memories>")[2]
        self.assertIn("7 Quay Road", billing)
        self.assertNotIn("Mill Lane", billing)
        self.assertRegex(output, r"5000 euros\n(.*\n)*> What is my refund limit")
        self.assertIn("erased from all files: True", output)


class ThreeNodes(unittest.TestCase):
    def setUp(self):
        self.sandbox = self.enterContext(Sandbox())
        self.cluster = Cluster(self.sandbox, [[], [], []])
        self.cluster.run("list", attempts=50)
        self.sandbox.environment["MNEME_API_KEY"] = self.key("operator", "admin", "**")

    def key(self, agent, role, pattern):
        return self.cluster.run("keys", "create", f"--agent={agent}", f"--may={role}", f"--in={pattern}").split()[0]

    def client(self, agent, role, pattern):
        key = self.key(agent, role, pattern)
        return self.enterContext(mnemedb.connect(self.cluster.endpoints, key=key, timeout=120))

    def files_with(self, text):
        files = (path for node in self.cluster.nodes for path in Path(node.data).rglob("*") if path.is_file())
        return [path for path in files if text.encode() in path.read_bytes()]

    def test_the_tour_leaves_no_text_of_the_erased_customer(self):
        app, lead = self.client("app", "write", "users/**"), self.client("lead", "approve", "users/**")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            tour.tour(app, lead, self.client("officer", "admin", "users/ann/**"), self.cluster.run)
        self.assertIn("erased from all files: True", output.getvalue())
        for text in "Harbour Street", "Mill Lane", "Quay Road", "5000 euros", "short answers", "need a replacement":
            self.assertEqual(self.files_with(text), [], text)
        self.assertTrue(self.files_with("kettle leaks"))
        self.assertEqual(app.count(namespace="users/bob"), 2)
        thread = Checkpointer(app, root=["users", "bob", "threads"]).get({"configurable": {"thread_id": "T2"}})
        self.assertEqual(len(thread["channel_values"]["messages"]), 2)

    def test_threads_and_items_under_the_default_roots_go_with_their_user(self):
        app = self.client("app", "write", "**")
        builder = StateGraph(MessagesState)
        builder.add_node("reply", lambda state: {})
        builder.add_edge(START, "reply")
        graph = builder.compile(checkpointer=Checkpointer(app))
        for thread, user in ("hers", "ann"), ("longer", "anna"), ("case", "Ann"), ("both", "ann"), ("both", "bob"):
            config = {"configurable": {"thread_id": thread, "user_id": user}}
            graph.invoke({"messages": [("user", f"secret of {thread}")]}, config)
            Store(app).put(("users", user), "food", {"note": f"pizza for {user}."})
        threads, item = ("langgraph", "checkpoints"), ("langgraph", "store", "users", "ann")
        officer = self.client("officer", "admin", "**")

        named = officer.erase_namespace("users/ann").similar_spaces
        self.assertLessEqual({(*threads, "hers"), (*threads, "both"), (*threads, "case"), item}, set(named))
        self.assertNotIn((*threads, "longer"), named)
        export = officer.export_user("ann")
        self.assertEqual({tuple(row["space"][:3]) for row in export["adapter_records"]}, {(*threads, "hers"), item[:3]})
        self.assertIn("langgraph/checkpoints/both", export["not_exported"])

        result = officer.erase_user("ann", wait_secs=60)
        self.assertTrue(result.complete)
        self.assertEqual(self.files_with("secret of hers") + self.files_with("pizza for ann."), [])
        self.assertEqual(set(result.similar_spaces), {(*threads, "both"), (*threads, "case"), (*item[:3], "Ann")})
        left = {each.config["configurable"]["thread_id"] for each in Checkpointer(app).list(None)}
        self.assertEqual(left, {"longer", "case", "both"})

    def test_a_killed_leader_loses_and_doubles_nothing_of_200_customers(self):
        app = self.client("app", "write", "users/**")
        assistant, answered = Assistant(app, lambda prompt, messages: f"Noted {len(messages)}"), threading.Semaphore(0)

        def chat(customer):
            for message in "My kettle leaks", "It is red":
                assistant.answer(str(customer), "T1", message)
                answered.release()

        def leader():
            key = self.sandbox.environment["MNEME_API_KEY"]
            return next((node for node in self.cluster.nodes if role(node, key) == "leader"), None)

        with ThreadPoolExecutor(200) as pool:
            chats = pool.map(chat, range(200))
            for _ in range(100):
                self.assertTrue(answered.acquire(timeout=300))
            until("a leader", leader)
            leader().kill()
            list(chats)
        for customer in range(200):
            texts = sorted(memory.content for memory in app.list(namespace=f"users/{customer}"))
            self.assertEqual(texts, ["It is red", "My kettle leaks", "Noted 1", "Noted 3"])


def role(node, key):
    return json.loads(request(node.port, "GET", "/cluster/v1/status", None, {"X-API-Key": key})[1])["role"]


if __name__ == "__main__":
    unittest.main()
