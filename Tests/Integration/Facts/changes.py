"""Recall with the real models and default settings: changed facts, and long texts. It needs `make test-models`."""

import os
import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Node, Sandbox, until  # noqa: E402

MODELS = Path(__file__).resolve().parents[3] / ".build/test-models"
CHANGES = [
    ("what is the default branch", "The default branch is master.", "Renamed master to main."),
    ("what runs the unit tests", "Unit tests run with Jest.", "We moved the tests from Jest to Vitest."),
    ("on which day do we deploy", "We deploy on Tuesdays.", "Deploys are on Fridays from now on."),
    ("where does the user live", "The user lives in Oslo.", "The user has moved to Lisbon."),
]
STILL_TRUE = [
    ("am I allergic to peanuts", "I am allergic to peanuts.", "I am no longer allergic to cats."),
    ("what is the default branch", "The default branch is master.", "The default branch is now protected."),
    ("which port does billing use", "The billing service listens on port 80.",
     "The billing service now logs requests."),
    ("which Postgres does staging run", "Staging runs Postgres 15.", "Upgraded production from Postgres 15 to 16."),
    ("where are sessions stored", "Sessions are stored in Redis.", "Sessions are deleted on logout."),
    ("wann liefern wir aus", "Wir liefern die Software am Dienstag aus.", "Wir testen die Software jetzt am Freitag."),
]
ANIMALS = (
    "zebra giraffe penguin dolphin eagle tiger rabbit turtle spider horse camel whale owl frog shark lion wolf bee "
    "snake monkey panda goat swan crab elephant mouse parrot deer fox bear duck sheep octopus kangaroo butterfly "
    "squirrel donkey salmon crocodile chicken"
).split()


class Models(unittest.TestCase):
    def start(self, models=MODELS):
        self.sandbox = self.enterContext(Sandbox())
        self.node = Node(self.sandbox, models=str(models))
        self.sandbox.environment["MNEME_ENDPOINTS"] = self.node.endpoint

    def remember(self, namespace, *texts):
        for text in texts:
            self.node.call("POST", "/api/v2/remember", {"namespace": namespace, "content": text})

    def recall(self, namespace, query, **fields):
        """Returns each hit's text, and whether it is marked."""
        found = self.node.call("POST", "/api/v1/recall", dict(fields, context=query, namespace=namespace))
        return [(hit["content"], "followed_by" in hit) for hit in found["memories"]]

    def test_a_changed_fact_comes_first_in_each_interface(self):
        self.start()
        for number, (query, old, new) in enumerate(CHANGES):
            with self.subTest(query):
                namespace = f"n{number}"
                self.remember(namespace, old, new)
                self.assertEqual(self.recall(namespace, query), [(new, False), (old, True)])
                call = {"name": "recall", "arguments": {"query": query, "namespace": namespace}}
                message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}
                tool = self.node.call("POST", "/mcp/agent", message)["result"]["content"][0]["text"]
                for text in tool, self.sandbox.run("recall", "-n", namespace, query):
                    self.assertLess(text.index(new), text.index(old))

    def test_a_fact_that_stays_true_is_first_and_unmarked(self):
        self.start()
        for number, (query, true, later) in enumerate(STILL_TRUE):
            with self.subTest(query):
                self.remember(f"n{number}", true, later)
                plain = self.recall(f"n{number}", query, later_facts=False)
                self.assertEqual(self.recall(f"n{number}", query)[0], plain[0])

    def test_without_the_reranker_the_order_is_that_of_the_scores(self):
        cache = Path(self.enterContext(Sandbox()).home, "cache")
        shutil.copytree(MODELS / "mneme/model", cache / "mneme/model", copy_function=os.symlink)
        self.start(cache)
        query, old, new = CHANGES[0]
        self.remember("n", old, new)
        self.assertEqual(self.recall("n", query)[0], (old, False))

    def test_a_text_of_60_kb_is_found_by_meaning_at_each_of_40_places(self):
        self.start()
        filler = "The committee read the minutes and went on to the next item. " * 20
        parts = [filler + f"The {animal} is a remarkable animal, and every {animal} eats a lot. " * 5
                 for animal in ANIMALS]
        self.assertGreater(len("".join(parts)), 60_000)
        self.node.store("Minutes", "".join(parts))
        until("all vectors", lambda: self.node.call("GET", "/cluster/v1/status")["vectors"]["passages"] > 90, 300)
        for animal in ANIMALS:
            body = {"context": f"what does a {animal} eat", "ranking": "vector", "snippet": True}
            [hit] = self.node.call("POST", "/api/v1/recall", body)["memories"]
            self.assertIn(f"The {animal} ", hit["snippet"])


if __name__ == "__main__":
    unittest.main()
