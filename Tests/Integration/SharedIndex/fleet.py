"""Tests of mneme-index on a fleet of real nodes. The step `try-index` runs them, with pgvector and a model."""

import json
import random
import unittest
import urllib.parse
from typing import Any

from servers import MODELS, IndexTest, Node, Process, free_port, request, until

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

    def shard(self, root: Node | None = None, name: str = "", models: str = "", region: str = "us") -> Node:
        node = self.node(
            "--shared-index", f"http://127.0.0.1:{self.port}", "--shared-index-shards", "2", "--region", region,
            models=models)
        if root:
            self.command(root.endpoint, "mneme", "fleet", "add", name, f"http://{node.endpoint}")
        return node

    def move(self, node: Node, pattern: str, shard: str) -> None:
        self.command(node.endpoint, "mneme", "fleet", "move", pattern, "--to", shard)

    def expect_owners(self, node: Node, owners: str) -> None:
        """The source of a move may remove its rows after the move is done, and so after `wait`."""
        self.index(node.endpoint, "wait")
        self.assertLessEqual(set(owners.split()), set(self.sql(OWNERS).split()))
        until(owners, lambda: self.sql(OWNERS) == owners, seconds=20)

    def locate(self, key: str, body: object) -> tuple[int, str]:
        return request(self.port, "POST", "/v1/locate", body, {"Authorization": f"Bearer {key}"})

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
        self.expect_owners(second, "main-s2:a main-s2:b main:c")
        self.assertEqual(self.sql("SELECT cluster FROM mneme.memory_links"), "main-s2")
        indexer.kill()
        self.shard(root, "s3")
        self.move(root, "org/eu", "s3")
        self.move(root, "org/eu", "s1")
        self.move(root, "org/us", "s3")
        self.indexer(second.endpoint, "--name", "main")
        self.expect_owners(root, "main:a main:b main-s3:c")
        self.assertEqual(self.index(root.endpoint, "verify").count("No differences"), 3)
        self.assertIn("as s2:812", self.index(root.endpoint, "wait", "5", code=1))
        for name in ["s1", "s3", "main-s3"]:
            self.index("", "wait", f"{name}:1", "--timeout", "2")

    def test_the_index_follows_a_shard_that_is_restored_replaced_removed_and_added_again(self) -> None:
        root = self.shard()
        second, third = self.shard(root, "s2"), self.shard(root, "s3")
        self.move(root, "org", "s2")
        root.store("saved", namespace="org/a")
        root.store("moved", namespace="org/b")
        self.command(second.endpoint, "mneme", "backup", "create", second.data + ".tar", "--shard=s2")
        root.store("lost", namespace="org/a")
        self.move(root, "org/b", "s3")
        indexer = self.indexer(second.endpoint)
        self.index(root.endpoint, "wait")
        indexer.kill()
        second.kill()
        self.command("", "mneme", "restore", "--from", second.data + ".tar", "--data-dir", second.data + "-new")
        restored = self.node(data=second.data + "-new")
        self.command(root.endpoint, "mneme", "fleet", "replace", "s2", f"http://{restored.endpoint}")
        self.assertEqual(request(restored.port, "GET", "/api/v2/feed")[0], 200)
        indexer = self.indexer(third.endpoint)
        self.expect_owners(root, "s3:moved s2:saved")

        restored.kill()
        self.command(root.endpoint, "mneme", "fleet", "replace", "s2", f"http://{self.node().endpoint}", "--empty")
        self.expect_owners(root, "s3:moved")
        self.move(root, "org", "s3")
        self.command(root.endpoint, "mneme", "fleet", "remove", "s2")
        indexer.logged("s2: removed from the index")
        self.assertEqual(self.sql("SELECT string_agg(name, ' ' ORDER BY name) FROM mneme.sources"), "s1 s3")
        self.shard(root, "s2")
        self.move(root, "org/b", "s2")
        self.expect_owners(root, "s2:moved")

    def test_a_subtree_stays_out_of_an_index_in_another_region(self) -> None:
        root = self.shard()
        for name, region in [("s2", "eu"), ("s3", "eu"), ("s4", "us")]:
            self.shard(root, name, region=region)
        for title, shard in [("bound", "s2"), ("free", "s4")]:
            self.move(root, title, shard)
            root.store(title, "lantern", namespace=title)
        self.move(root, "empty", "s3")
        self.indexer(root.endpoint, "--region", "us", "--listen", f"127.0.0.1:{self.port}")
        self.index(root.endpoint, "wait")
        self.assertEqual(self.sql(OWNERS), "s2:bound s4:free")
        self.command(root.endpoint, "mneme", "subtrees", "set", "bound/**", "--regions", "eu")
        self.expect_owners(root, "s4:free")
        found = self.recall(root, "lantern")
        self.assertEqual((found["count"], found["shards_skipped"]), (2, 1))
        self.move(root, "bound", "s3")
        self.index(root.endpoint, "wait")
        self.assertEqual((self.sql(OWNERS), self.recall(root, "lantern")["count"]), ("s4:free", 2))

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

        # The lock keeps the feeders from writing, so the index has a deleted memory and lacks a new one.
        lock = "BEGIN; LOCK mneme.sources IN EXCLUSIVE MODE; SELECT pg_sleep(60)"
        locker = Process(self.postgres, "psql", self.database, "-c", lock)
        self.addCleanup(locker.kill)
        until("the lock", lambda: self.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
        deleted = self.recall(root, "violin")["memories"][0]["id"]
        root.call("DELETE", f"/api/v1/memories/{deleted}")
        new = root.store("new", "violin violin violin", namespace="org/travel")
        late = [memory["id"] for memory in self.recall(root, "violin", "&after=s5:1")["memories"]]
        self.assertEqual((new in late, deleted in late), (True, False))

        indexer.kill()
        self.assertNotIn("shards_skipped", self.recall(root, "violin"))
        self.assertNotIn("SECRET", root.log())


if __name__ == "__main__":
    unittest.main()
