"""Checks that a node refuses a body with millions of numbers before it builds them.

usage: large_lists.py MNEME
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Node, Sandbox, request, until  # noqa: E402


def put(**fields: object) -> object:
    return {"steps": [{"op": "put", "space": ["s"], "key": "k", "value": 1} | fields]}


with Sandbox(mneme=sys.argv[1]) as sandbox:
    node = Node(sandbox)
    until("a write", lambda: request(node.port, "POST", "/api/v2/write", put())[0] == 200)
    before = node.mebibytes("VmHWM")
    # Python writes three bytes for each number.
    numbers = [0] * 8_000_000
    for path, body, message in [
        ("/api/v2/write", put(vector=numbers), "vector has more than 1048576 items; a vector has 1 to 4096 numbers"),
        ("/api/v2/write", put(space=numbers), "space has more than 1048576 items"),
        ("/api/v2/read", {"reads": [{"space": ["s"], "vector": numbers}]}, "vector has more than"),
        ("/cluster/v1/import", {"memories": [], "records": [{"vectors": [numbers]}]}, "vectors has more than"),
    ]:
        status, text = request(node.port, "POST", path, body)
        assert status == 400 and message in text, (status, text)
    grown = node.mebibytes("VmHWM") - before
    assert grown < 150, f"the node grew by {grown} MiB"

    for vectors in [[0] * 4_000] * 2_000, [[{"a": 0}] * 60_000] * 36:
        status, text = request(node.port, "POST", "/api/v2/write", put(vectors=vectors))
        assert status == 413 and "send fewer at once" in text, (status, text)
    # The longest lists that are valid.
    node.call("POST", "/api/v2/write", put(vectors=[[1] * 4_096] * 256, value=[0] * 1_000_000))
    print(f"ok: the node grew by {grown} MiB")
