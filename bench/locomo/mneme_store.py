"""LoCoMo in one node with the fetched models and default settings."""
import http.client
import json
import os
import sys
import threading
from pathlib import Path

import locomo

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "Tests/Integration"))
from processes import Node, Sandbox as Sandbox, until  # noqa: E402

MODELS = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
MODES: dict[str, dict[str, bool]] = {"default settings": {}, "`rerank=true`": {"rerank": True}}


class MnemeStore:
    def __init__(self, sandbox: Sandbox) -> None:
        self.node = Node(sandbox, models=MODELS)
        self.count = 0
        # The `mode` of each response since the last restart.
        self.modes: list[str] = []
        if not self.node.call("GET", "/api/v1/capabilities")["features"]["cross_encoder_reranking"]:
            sys.exit("locomo: the node has no reranker; run `mneme model fetch`")

    def load(self, conversations: locomo.Conversations) -> None:
        for name, turns in conversations.items():
            rows = [
                {"namespace": name, "title": f"{turn.id} {turn.speaker} {turn.date}", "content": turn.content}
                for turn in turns]
            self.node.call("POST", "/api/v1/memories/bulk", rows)
            self.count += len(rows)
        self.wait_for_vectors()

    def wait_for_vectors(self) -> None:
        status = "/cluster/v1/status"
        until("all vectors", lambda: int(self.node.call("GET", status)["vectors"]["count"]) >= self.count, 900)

    def restart(self, fields: dict[str, bool]) -> locomo.Search:
        """Empties the cache of query vectors, and returns a search with one connection for each thread."""
        self.node.child.terminate()
        self.node.child.wait()
        self.node.kill()
        self.node = Node(self.node.sandbox, data=self.node.data, models=MODELS)
        self.wait_for_vectors()
        self.modes = []
        own = threading.local()

        def search(question: locomo.Question) -> list[str]:
            if not hasattr(own, "connection"):
                own.connection = http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=60)
            # Touches would make an answer depend on the questions before it.
            body = dict(
                fields, context=question.text, namespace=question.conversation, limit=locomo.RESULTS, touch=False)
            own.connection.request(
                "POST", "/api/v1/recall", json.dumps(body).encode(), {"Content-Type": "application/json"})
            response = json.load(own.connection.getresponse())
            assert response.get("mode", "").startswith("hybrid"), response
            self.modes.append(response["mode"])
            return [memory["title"].split()[0] for memory in response["memories"]]

        return search
