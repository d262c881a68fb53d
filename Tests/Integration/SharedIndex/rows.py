"""Tests of mneme-index that need no pgvector. `make check-all` runs them; `rows.py -k NAME` selects some."""

import json
import re
import signal
import subprocess
import unittest

from servers import PASSWORD, ROOT, IndexTest, until

TITLES = "SELECT string_agg(title, ' ' ORDER BY title) FROM mneme.memories"


class Rows(IndexTest):
    def test_the_manuals_recipe_reaches_a_join(self) -> None:
        self.assertRegex(self.recipe(self.node(), "A first join"), r"Dana +\| We deploy on Tuesdays")

    def test_the_deployment_recipe_queries_two_clusters(self) -> None:
        page = (ROOT / "docs/operations/deployments.md").read_text()
        script = page.split("\n## Clusters with a shared index\n")[1].split("```sh\n")[1].split("```")[0]
        for machine in (1, 2):
            script = script.replace(f"10.0.0.{machine}:9077", self.node().endpoint)
        self.assertRegex(self.shell(script), r"engineering +\| The billing release .*\n sales +\| Acme waits")

    def test_awkward_values_arrive_and_are_found(self) -> None:
        node = self.node()
        hostile = "'); DROP TABLE mneme.memories; -- \\N \\u0000 {\"a\",b} $1"
        node.store("quotes", hostile, tags=['a"b', "c\\", "NULL", "{,}"], metadata={"nul": "a\0b", "big": 2**64 - 1})
        node.store("".join(chr(0x20000 + 37 * n) for n in range(512)), "x" * 9000, namespace="n" * 500)
        for namespace in ["acme/x", "Acme/x", "acme&co", "acme"]:
            node.store(namespace, "C# in src/main.rs 我们周二部署服务", namespace=namespace)
        old = node.call("GET", "/api/v1/memories/" + node.store("seed"))["memory"] | {
            "id": "ancient", "title": "\u202eancient", "created_at": "0000-01-01T00:00:00Z",
            "updated_at": "2020-01-01T23:59:00.123456789+23:59"}
        self.assertEqual(node.call("POST", "/api/v1/import", {"memories": [old]})["imported"], 1)
        indexers = [self.indexer(node.endpoint) for _ in range(2)]
        self.assertIn("memories: 8, links: 0, vectors: 0). No differences", self.settled(node.endpoint))
        self.assertEqual([indexer.metric("errors_total") for indexer in indexers], [0, 0])
        row = json.loads(self.sql("SELECT to_json(m) FROM mneme.memories m WHERE title = 'quotes'"))
        self.assertEqual((row["content"], row["tags"]), (hostile, ['a"b', "c\\", "NULL", "{,}"]))
        self.assertEqual((row["metadata"]["nul"], row["metadata"]["big"]), ("a\ufffdb", 2**64 - 1))
        self.assertEqual(self.sql("SELECT created_at FROM mneme.memories WHERE id = 'ancient'"), "-infinity")
        self.assertEqual(self.sql(TITLES + " WHERE namespace >= 'acme/' AND namespace < 'acme0'"), "acme/x")
        for word in ["main", "部署", "C#"]:
            found = self.index(node.endpoint, "search", word, "--namespace", "acme", "--json").splitlines()[-1]
            self.assertEqual({hit["title"] for hit in json.loads(found)["results"]}, {"acme", "acme/x"})
        self.assertIn(r"\u202eancient", self.index(node.endpoint, "search", "ancient"))

    def test_a_refused_row_is_set_aside_retried_and_erased(self) -> None:
        node = self.node()
        indexer = self.indexer(node.endpoint)
        first, second, third = (node.store(title) for title in "abc")
        self.index(node.endpoint, "wait")
        self.sql("""
            ALTER TABLE mneme.memories ADD CHECK (CASE WHEN content LIKE 'SECRET%' THEN content::int > 0 END);
            ALTER TABLE mneme.memory_links ADD CONSTRAINT none CHECK (false)""")
        indexer.child.send_signal(signal.SIGSTOP)
        for memory in (first, second):
            node.call("PUT", f"/api/v1/memories/{memory}", {"content": "SECRET plan"})
        node.link(first, third)
        node.store("d")
        indexer.child.send_signal(signal.SIGCONT)
        report = self.settled(node.endpoint, code=1)
        self.assertEqual(self.sql(TITLES), "c d")
        for line in [f"refused: memory {first}", f"refused: link {first} related_to {third}", "Differences: 3"]:
            self.assertIn(line, report)
        indexer.logged(f"refused the memory with the id {second}")
        until("the metric", lambda: indexer.metric("refused_rows") == 3)
        node.call("PUT", f"/api/v1/memories/{first}", {"content": "public"})
        self.command(node.endpoint, "mneme", "erase", second, "--yes", "--no-wait")
        self.index(node.endpoint, "wait")
        self.assertEqual((self.sql(TITLES), self.sql("SELECT kind FROM mneme.refused")), ("a c d", "link"))
        self.sql("ALTER TABLE mneme.memory_links DROP CONSTRAINT none")
        self.index(node.endpoint, "repair", "mneme")
        self.settled(node.endpoint)

    def test_verify_finds_each_kind_of_damage_and_repair_removes_it(self) -> None:
        node = self.node()
        first, second, _ = (node.store(title) for title in "abc")
        node.link(first, second)
        self.indexer(node.endpoint)
        self.index(node.endpoint, "wait")
        self.sql("""
            UPDATE mneme.memories SET content = 'edited' WHERE title = 'a';
            UPDATE mneme.memories SET id = 'stray' WHERE title = 'b';
            UPDATE mneme.memory_links SET relation = 'stray'""")
        self.assertCountEqual(
            re.findall(r"^\w+: (?:memory|link) .*", self.settled(node.endpoint, code=1), re.MULTILINE),
            [f"different: memory {first}", f"missing: memory {second}", "extra: memory stray",
             f"missing: link {first} related_to {second}", f"extra: link {first} stray {second}"])
        self.index(node.endpoint, "repair", "mneme")
        self.settled(node.endpoint)

    def test_deletions_and_expiry_arrive_across_an_outage_and_a_restored_database(self) -> None:
        node = self.node()
        kept, deleted = node.store("kept"), node.store("deleted")
        node.link(kept, deleted)
        indexer = self.indexer(node.endpoint)
        self.index(node.endpoint, "wait")
        dump = self.command("", "pg_dump", "--clean", "--if-exists", self.database)
        node.store("expiring", ttl_secs=1)
        self.postgres.stop()
        try:
            node.call("DELETE", f"/api/v1/memories/{deleted}")
            until("growing lag", lambda: indexer.metric("lag_seconds") > 1.2 and indexer.metric("errors_total"))
        finally:
            self.postgres.start()
        until("the deletions", lambda: self.sql(TITLES) == "kept")
        indexer.child.terminate()
        self.assertEqual(indexer.child.wait(), 0)
        self.sql(dump)
        self.assertIn("complete through log index", self.index(node.endpoint, "wait", "--timeout", "1", code=1))
        self.indexer(node.endpoint)
        self.index(node.endpoint, "wait")
        self.assertEqual((self.sql(TITLES), self.sql("TABLE mneme.memory_links")), ("kept", ""))

    def test_a_restored_cluster_replaces_its_original_and_leaves_others_alone(self) -> None:
        node, other = self.node(), self.node()
        node.store("saved")
        other.store("other")
        self.command(node.endpoint, "mneme", "backup", "create", node.data + ".tar")
        node.store("lost")
        indexer = self.indexer(node.endpoint, "--name", "eu")
        self.index(node.endpoint, "wait")
        self.indexer(other.endpoint, "--name", "eu").logged("the name 'eu' belongs to another cluster")
        self.indexer(other.endpoint)
        self.index(other.endpoint, "wait")
        self.assertEqual(self.sql(TITLES), "lost other saved")
        indexer.kill()
        node.kill()
        self.command("", "mneme", "restore", "--from", node.data + ".tar", "--data-dir", node.data + "-new")
        self.sql("UPDATE mneme.sources SET fed_at = now() - interval '1 hour' WHERE name = 'eu'")
        self.assertIn("mneme-index remove eu", self.index("", "status"))
        restored = self.node("--port", str(node.port), data=node.data + "-new")
        indexer = self.indexer(restored.endpoint)
        self.settled(restored.endpoint)
        self.assertEqual((self.sql(TITLES), self.sql(TITLES + " WHERE cluster = 'eu'")), ("other saved", "saved"))
        indexer.kill()
        self.index("", "remove", "eu")
        self.assertEqual(self.sql(TITLES), "other")

    def test_a_key_over_tls_and_a_role_with_only_a_schema_suffice(self) -> None:
        certs = str(self.postgres.home / "certs")
        self.command("", "mneme", "certs", "create", "--directory", certs, "--nodes", "127.0.0.1")
        node = self.node("--certs", certs + "/node-1")
        flags = ["--certs", certs + "/node-1"]
        for namespace in ["shared", "private"]:
            self.command(node.endpoint, "mneme", "remember", "-n", namespace, namespace, *flags)

        def key(*words: str) -> list[str]:
            created = self.command(node.endpoint, "mneme", "keys", "create", "--json", *words, *flags)
            return ["--api-key", re.findall(r'"secret":"(.*?)"', created)[0]]

        admin = key("--agent", "admin", "--may", "admin")
        flags += key("--agent", "index", "--may", "read", "--in", "shared", *admin)
        self.sql(f"CREATE ROLE feeder LOGIN PASSWORD '{PASSWORD}'; CREATE SCHEMA mneme AUTHORIZATION feeder")
        indexer = self.indexer(node.endpoint, *flags, address=self.address + "?user=feeder")
        self.index(node.endpoint, "wait", *flags)
        self.assertEqual(self.sql(TITLES), "shared")
        indexer.logged("vectors are not indexed, because pgvector is not")

    def test_unusable_databases_end_the_program_with_a_remedy(self) -> None:
        endpoint = self.node().endpoint
        self.sql("CREATE SCHEMA mneme; CREATE TABLE mneme.schema_version AS SELECT 99 AS version")
        self.assertIn("upgrade mneme-index", self.index(endpoint, "run", code=78))
        self.sql("CREATE DATABASE latin ENCODING LATIN1 TEMPLATE template0")
        self.assertIn("--encoding UTF8", self.index(endpoint, "run", "--postgres", "dbname=latin", code=78))

    def test_no_error_shows_the_password(self) -> None:
        server = f"127.0.0.1:{self.postgres.port}"
        for words in [
            ["--postgres", f"postgresql://owner:SECRET@{server}/postgres"],
            ["--postgres", f"postgresql://owner:a@SECRET@{server}/postgres"],
            ["--postgres", f"postgresql://owner:%SECRET@{server}/postgres"],
            ["--postgres", f"postgresql+psycopg://owner:SECRET@{server}/postgres"],
            ["--postgres", "dbname=postgres password=a SECRET"],
            ["--postgres", "dbname=postgres", "password=SECRET"],
            [f"postgresql://owner:SECRET@{server}/postgres"],
            [f"--postgre=postgresql://owner:SECRET@{server}/postgres"],
        ]:
            result = subprocess.run(
                ["mneme-index", "status", *words], env=self.postgres.environment, capture_output=True, text=True)
            self.assertIn("Error: ", result.stderr)
            self.assertNotIn("SECRET", result.stdout + result.stderr)

    def settled(self, endpoint: str, code: int = 0) -> str:
        self.index(endpoint, "wait")
        return self.index(endpoint, "verify", code=code)


if __name__ == "__main__":
    unittest.main()
