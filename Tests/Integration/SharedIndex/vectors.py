"""Tests of mneme-index that need pgvector, or must wait for a timeout. The step `try-index` runs them."""

import base64
import contextlib
import json
import socket
import struct
import threading
import unittest
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from servers import MODELS, PASSWORD, ROOT, IndexTest, until

HNSW = "SELECT indexrelid::regclass FROM pg_index WHERE indisvalid AND indexrelid::regclass::text LIKE '%hnsw'"


class ScriptedFeed(ThreadingHTTPServer):
    """A cluster with one memory, whose model the test chooses. Its position is the name of that model."""

    def __init__(self, name: str, model: str, dimensions: int) -> None:
        super().__init__(("127.0.0.1", 0), FeedHandler)
        self.name, self.model = name, (model, dimensions)
        self.endpoint = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def page(self, after: str) -> dict[str, object]:
        (model, dimensions), time = self.model, "2026-01-01T00:00:00Z"
        memory = {
            "row": 1, "id": "one", "tier": "long", "namespace": "n", "title": self.name, "content": "text", "tags": [],
            "priority": 5, "confidence": 1, "source": "api", "created_at": time, "updated_at": time, "version": 1,
            "words": ["text"], "text_digest": "00"}
        passage = base64.b64encode(struct.pack("<e", 1) + bytes(2 * dimensions - 2)).decode()
        vector = {"id": "one", "text_digest": "00", "dimensions": dimensions, "passages": [passage]}
        return {
            "cluster": self.name, "cluster_name": self.name, "position": model, "index": 1, "complete_index": 1,
            "more": False, "lag_ms": 0, "model": {"name": model}, "gone": [], "gone_links": [], "links": [],
            "memories": [] if after else [memory], "vectors": [] if after == model else [vector]}


class FeedHandler(BaseHTTPRequestHandler):
    server: ScriptedFeed

    def do_GET(self) -> None:
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        self.respond(self.server.page(query.get("after", "")))

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        model, dimensions = self.server.model
        self.respond({"model": {"name": model}, "vector": [1] + [0] * (dimensions - 1), "words": ["text"]})

    def respond(self, document: object) -> None:
        body = json.dumps(document).encode()
        # The client recognizes a node by its applied index.
        head = b"HTTP/1.1 200 OK\r\nConnection: close\r\nX-Mneme-Applied-Index: 1\r\nContent-Length: %d\r\n\r\n"
        with contextlib.suppress(ConnectionError):
            self.wfile.write(head % len(body) + body)

    def log_message(self, format: str, *arguments: object) -> None:
        pass


class StallingProxy:
    """Forwards to PostgreSQL, but stops for good in the middle of the first large statement."""

    def __init__(self, port: int) -> None:
        self.listener, self.target, self.has_stalled = socket.create_server(("127.0.0.1", 0)), port, False
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, server = self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.target))
            for ends in [(client, server), (server, client)]:
                threading.Thread(target=self.forward, args=ends, daemon=True).start()

    def forward(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError), source:
            while data := source.recv(4096):
                if b"stall " * 100 in data and not self.has_stalled:
                    self.has_stalled = True
                    target.sendall(data)
                    threading.Event().wait()
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


class Vectors(IndexTest):
    def search(self, endpoint: str, text: str) -> list[tuple[str, str]]:
        found = json.loads(self.index(endpoint, "search", text, "--json").splitlines()[-1])
        return [(hit["title"], hit["match"]) for hit in found["results"]]

    def test_the_manuals_recipe_reaches_a_vector_query(self) -> None:
        output = self.recipe(self.node(models=MODELS), "A first vector query")
        print(output)
        self.assertRegex(output, r"TITLE\n.* meaning .* We deploy on Tuesdays")
        self.assertRegex(output, r"cosine.*\n.*\n +We deploy on Tuesdays")

    def test_the_manuals_query_finds_a_vector_before_it_is_indexed(self) -> None:
        endpoint = ScriptedFeed("wide", "too-wide-for-hnsw", 4096).endpoint
        self.indexer(endpoint)
        section = (ROOT / "docs/operations/postgres.md").read_text().split("\n## A first vector query\n")[1]
        script = section.split("```sh\n")[1].split("```")[0].replace("psql agents", f"psql {self.database}")
        self.assertIn("(1 row)", self.shell(script, MNEME_ENDPOINTS=endpoint, MNEME_INDEX_POSTGRES=self.address))

    def test_the_hnsw_build_outlasts_the_databases_timeouts(self) -> None:
        self.sql("""
            CREATE FUNCTION slow() RETURNS event_trigger LANGUAGE plpgsql
                AS $$BEGIN PERFORM pg_sleep(2) WHERE current_query() LIKE '%USING hnsw%'; END$$;
            CREATE EVENT TRIGGER slow ON ddl_command_start WHEN TAG IN ('CREATE INDEX') EXECUTE FUNCTION slow();
            SELECT format('ALTER DATABASE %I SET %I = 1000', current_database(), name) FROM pg_settings
            WHERE name IN ('statement_timeout', 'transaction_timeout', 'idle_session_timeout') \\gexec""")
        indexer = self.indexer(ScriptedFeed("one", "small", 8).endpoint)
        self.assertEqual(indexer.logged("built the HNSW index|timeout")[0], "built the HNSW index")

    def test_vectors_follow_their_texts_once_pgvector_is_enabled(self) -> None:
        node = self.node(models=MODELS)
        pets, food = node.store("pets", "The cat sleeps all day. " * 200), node.store("food", "Soup is served at noon")
        self.sql(f"""
            CREATE ROLE feeder LOGIN PASSWORD '{PASSWORD}'; GRANT CREATE ON DATABASE {self.database} TO feeder;
            CREATE SCHEMA "Our Extensions"; GRANT USAGE ON SCHEMA "Our Extensions" TO feeder""")
        indexer = self.indexer(node.endpoint, address=self.address + "?user=feeder")
        indexer.logged("as a superuser, run: CREATE EXTENSION vector")
        self.index(node.endpoint, "wait")
        self.assertEqual(self.search(node.endpoint, "soup"), [("food", "words")])
        self.sql("""
            BEGIN; CREATE EXTENSION vector SCHEMA "Our Extensions";
            UPDATE pg_extension SET extversion = '0.7.4' WHERE extname = 'vector'; COMMIT""")
        indexer.logged("pgvector 0.7.4 is too old")
        self.sql("UPDATE pg_extension SET extversion = '0.10.0' WHERE extname = 'vector'")
        self.index(node.endpoint, "wait", "--vectors")
        self.assertEqual(self.search(node.endpoint, "kitten"), [("pets", "meaning"), ("food", "meaning")])
        indexer.logged("built the HNSW index")
        node.call("PUT", f"/api/v1/memories/{pets}", {"title": "cars", "content": "The engine needs oil"})
        self.index(node.endpoint, "wait", "--vectors")
        until("the HNSW index", lambda: self.sql("SELECT count(*), bool_and(indexed) FROM mneme.vectors_1") == "2|t")
        versions = self.sql("SELECT xmin FROM mneme.vectors_1")
        self.index(node.endpoint, "repair", "mneme")
        self.assertIn("vectors: 2). No differences", self.index(node.endpoint, "verify"))
        self.assertEqual(self.sql("SELECT xmin FROM mneme.vectors_1"), versions, "equal vectors were written again")
        self.command(node.endpoint, "mneme", "erase", food, "--yes", "--no-wait")
        self.index(node.endpoint, "wait")
        self.assertEqual(self.sql("DELETE FROM mneme.vectors_1 RETURNING id"), pets)
        self.assertIn(f"missing: vector {pets}", self.index(node.endpoint, "verify", code=1))

    def test_clusters_have_different_models_and_change_them(self) -> None:
        small, large = ScriptedFeed("a", "small", 3), ScriptedFeed("b", "large", 4096)
        indexers = [self.indexer(feed.endpoint) for feed in (small, large)]
        for feed in (small, large):
            self.addCleanup(feed.server_close)
            self.addCleanup(feed.shutdown)
            self.index(feed.endpoint, "wait", "--vectors")
        self.assertEqual(self.search(large.endpoint, "text"), [("b", "meaning"), ("a", "words")])
        table = self.sql("SELECT 'mneme.vectors_' || number FROM mneme.models WHERE name = 'small'")
        self.assertEqual(until("an HNSW index", lambda: self.sql(HNSW)), table + "_hnsw")
        small.model = large.model
        until("the change", lambda: self.search(large.endpoint, "text") == [("a", "meaning"), ("b", "meaning")])
        self.assertEqual(self.sql(f"TABLE {table}"), "")
        self.assertEqual([indexer.metric("errors_total") for indexer in indexers], [0, 0])

    def test_a_connection_that_hangs_inside_a_page_is_replaced(self) -> None:
        node = self.node()
        node.store("long", "stall " * 10_000)
        port = StallingProxy(self.postgres.port).listener.getsockname()[1]
        indexer = self.indexer(node.endpoint, address=f"postgresql://127.0.0.1:{port}/{self.database}?sslmode=disable")
        self.index(node.endpoint, "wait", "--timeout", "60")
        self.assertIn("the connection to PostgreSQL hangs", indexer.log())


if __name__ == "__main__":
    unittest.main()
