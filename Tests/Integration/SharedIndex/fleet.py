"""Tests of mneme-index on a fleet of real nodes. `make try-index` runs them, with pgvector and the default model."""

import contextlib
import http.client
import json
import os
import random
import unittest
import urllib.parse
from typing import Any

from servers import ROOT, IndexTest, Node, free_port, until

MODELS = os.environ.get("MNEME_MODELS", str(ROOT / ".build/test-models"))
KEY = "index-SECRET"
OWNERS = "SELECT string_agg(cluster || ':' || title, ' ' ORDER BY title, cluster) FROM mneme.memories"
TOPICS = {
    "garden": "tomatoes compost pruning roses seedlings greenhouse weeds harvest",
    "finance": "invoices budget audit payroll taxes revenue forecast loans",
    "servers": "kubernetes latency deploys database backups outage firewall disks",
    "music": "violin rehearsal chords concert melody drums choir piano",
    "travel": "flights hotels passport luggage ferry visa airport trains",
}


class Fleet(IndexTest):
    def setUp(self) -> None:
        super().setUp()
        self.postgres.environment["MNEME_INDEX_KEY"] = KEY
        self.port = free_port()

    def shard(self, root: Node | None = None, name: str = "", models: str = "") -> Node:
        node = self.node(
            "--shared-index", f"http://127.0.0.1:{self.port}", "--shared-index-shards", "2", models=models)
        if root:
            self.command(root.endpoint, "mneme", "fleet", "add", name, f"http://{node.endpoint}")
        return node

    def move(self, node: Node, pattern: str, shard: str) -> None:
        self.command(node.endpoint, "mneme", "fleet", "move", pattern, "--to", shard)

    def locate(self, key: str, body: object) -> tuple[int, str]:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            connection.request("POST", "/v1/locate", json.dumps(body), {"Authorization": f"Bearer {key}"})
            response = connection.getresponse()
            return response.status, response.read().decode()

    @staticmethod
    def recall(node: Node, text: str, options: str = "") -> Any:
        return node.call("GET", f"/api/v1/recall?touch=false&rerank=false&context={urllib.parse.quote(text)}{options}")

    def test_one_indexer_follows_a_growing_fleet_and_its_moves(self) -> None:
        root = self.shard()
        root.link(root.store("a", namespace="org/eu"), root.store("b", namespace="org/eu/x"))
        indexer = self.indexer(root.endpoint, "--name", "main")
        self.index(root.endpoint, "wait")
        second = self.shard(root, "s2")
        self.move(root, "org/eu", "s2")
        root.store("c", namespace="org/us")
        self.index(second.endpoint, "wait")
        self.assertEqual(self.sql(OWNERS), "main-s2:a main-s2:b main:c")
        self.assertEqual(self.sql("SELECT cluster FROM mneme.memory_links"), "main-s2")
        indexer.kill()
        self.shard(root, "s3")
        self.move(root, "org/eu", "s3")
        self.move(root, "org/eu", "s1")
        self.move(root, "org/us", "s3")
        self.indexer(second.endpoint, "--name", "main")
        self.index(root.endpoint, "wait")
        self.assertEqual(self.sql(OWNERS), "main:a main:b main-s3:c")
        self.assertEqual(self.index(root.endpoint, "verify").count("No differences"), 3)
        self.assertIn("as s2:812", self.index(root.endpoint, "wait", "5", code=1))

    def test_the_index_chooses_shards_and_decides_nothing_else(self) -> None:
        root, chance = self.shard(models=MODELS), random.Random(1)
        for number, (topic, words) in enumerate(TOPICS.items(), 1):
            if number > 1:
                self.shard(root, f"s{number}", MODELS)
                self.move(root, f"org/{topic}", f"s{number}")
            for note in range(12):
                root.store(f"{topic} {note}", " ".join(chance.sample(words.split(), 4)), namespace=f"org/{topic}")
        self.assertNotIn("shards_skipped", self.recall(root, "violin"))
        indexer = self.indexer(root.endpoint, "--listen", f"127.0.0.1:{self.port}")
        self.index(root.endpoint, "wait", "--vectors", "--timeout", "100")
        until("the index is used", lambda: "shards_skipped" in self.recall(root, "violin"))
        for text in ["playing an instrument", "money owed to the state", "violin", "an outage of the database"]:
            chosen, everywhere = self.recall(root, text), self.recall(root, text, "&all_shards=true")
            self.assertGreaterEqual(chosen["shards_skipped"], 2)
            found = [{memory["id"] for memory in answer["memories"]} for answer in (chosen, everywhere)]
            self.assertGreaterEqual(len(found[0] & found[1]), 8, text)
        by_words = self.recall(root, "passports", "&ranking=keyword&namespace=org&subtree=true")
        self.assertEqual((by_words["shards_skipped"], by_words["memories"][0]["namespace"]), (3, "org/travel"))

        question = {"clusters": self.sql("SELECT identity FROM mneme.sources").split(), "terms": [["visa"], ["piano"]]}
        self.assertEqual(self.locate("wrong", question)[0], 401)
        self.assertEqual(self.locate(KEY, dict(question, namespaces="org"))[0], 400)
        narrow = self.locate(KEY, dict(question, namespaces=["org/music/**", "org", "org/tra/**", "'; --"]))
        self.assertEqual(json.loads(narrow[1])["namespaces"], ["org/music"])

        indexer.kill()
        self.assertNotIn("shards_skipped", self.recall(root, "violin"))
        self.assertNotIn("SECRET", root.log())


if __name__ == "__main__":
    unittest.main()
