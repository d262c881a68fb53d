"""Erases texts while three nodes wait for their vectors, and checks that no file then has a vector or a hash of one.

usage: erasure.py MNEME
"""

import contextlib
import hashlib
import json
import math
import random
import struct
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Sandbox, until  # noqa: E402

DIMENSION = 64


def vector(text: str) -> list[float]:
    """A unit vector that LZ4 cannot compress."""
    chance = random.Random(text)
    numbers = [chance.gauss() for _ in range(DIMENSION)]
    return [number / math.hypot(*numbers) for number in numbers]


def traces(cluster: Cluster, text: str) -> set[str]:
    """Returns the files that have the text's hash, or a part of its vector in 16-bit floats."""
    floats = struct.pack(f"<{DIMENSION}e", *vector(text))
    needles = [hashlib.sha256(text.encode()).digest()[:16], floats[:8], floats[32:40], floats[64:72]]
    found = set()
    for path in (path for node in cluster.nodes for path in Path(node.data).rglob("*")):
        # A node may remove a file meanwhile.
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            content = path.read_bytes()
            found |= {str(path) for needle in needles if needle in content}
    return found


class Model(ThreadingHTTPServer):
    """Holds back its response to a text with `secret` until `may_respond` is set."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.is_waiting = threading.Event()
        self.may_respond = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(BaseHTTPRequestHandler):
    server: Model

    def do_POST(self) -> None:
        texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["input"]
        if any("secret" in text for text in texts):
            self.server.is_waiting.set()
            self.server.may_respond.wait()
        self.send_response(200)
        self.end_headers()
        data = [{"index": index, "embedding": vector(text)} for index, text in enumerate(texts)]
        self.wfile.write(json.dumps({"data": data}).encode())

    def log_message(self, format: str, *arguments: object) -> None:
        pass


def main(sandbox: Sandbox) -> None:
    model = Model()
    cluster = Cluster(sandbox, [["--segment-bytes=8388608"] for _ in range(3)], models=str(sandbox.home))
    node = cluster.nodes[0]
    cluster.run("model", "use", "small", f"--endpoint=http://127.0.0.1:{model.server_port}", attempts=60)

    def store_memory(text: str) -> list[str]:
        title, _, content = text.partition(" ")
        return ["erase", node.store(title, content, namespace=title)]

    def store_in_namespace(text: str) -> list[str]:
        store_memory(text)
        return ["erase", "--namespace", text.partition(" ")[0]]

    def store_record(text: str) -> list[str]:
        step = {"op": "put", "space": ["vault"], "key": text.partition(" ")[0], "value": 1, "text": text}
        node.call("POST", "/api/v2/write", {"steps": [step]})
        return ["records", "erase", "vault", text.partition(" ")[0]]

    for store in store_memory, store_in_namespace, store_record:
        secret = f"{store.__name__} is a secret"
        model.is_waiting.clear()
        model.may_respond.clear()
        erase = store(secret)
        assert model.is_waiting.wait(60), "the text was not embedded"
        cluster.run(*erase, "--yes")
        model.may_respond.set()
        # Vectors are proposed in order, so this one also shows that the search can find a vector.
        control = f"after-{store.__name__} is public"
        store(control)
        until("the next vector is in every log", lambda: sum("wal-" in path for path in traces(cluster, control)) >= 3)
        assert not traces(cluster, secret), f"an erased text has left traces in {traces(cluster, secret)}"
        print(f"ok: {store.__name__}", flush=True)


if __name__ == "__main__":
    with Sandbox(mneme=sys.argv[1]) as own:
        main(own)
