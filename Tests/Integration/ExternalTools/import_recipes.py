"""Runs the guide's recipes for other stores, with the real mem0 and Chroma. The argument is the executable."""
# The linters run without these packages.
# mypy: disable-error-code=import
import json
import os
import re
import subprocess
import sys
import tempfile
from datetime import datetime
from pathlib import Path
from typing import Any

GUIDE = Path("docs/guide/importing.md").read_text().partition("## Coming from another store")[2]
USERS = ["ann@example.com", "ann/b"]
NAMESPACES = ["users/ann@example.com", "users/ann%2Fb"]


def fill_mem0() -> Any:
    import mem0
    from mem0.embeddings.mock import MockEmbeddings

    unused = {"provider": "openai", "config": {"api_key": "unused", "openai_base_url": "http://127.0.0.1:1"}}
    memory = mem0.Memory.from_config({
        "embedder": unused, "llm": unused, "history_db_path": "history.db",
        "vector_store": {"provider": "qdrant", "config": {"path": "qdrant", "embedding_model_dims": 10}}})
    memory.embedding_model = MockEmbeddings()
    for user in USERS:
        for number in range(25):
            memory.add(f"Fact {number}", user_id=user, agent_id="chef", metadata={"store": "mem0"}, infer=False)
    memory.add("On leave", user_id=USERS[0], expiration_date="2099-01-05", infer=False)
    return memory


def fill_chroma() -> Any:
    import chromadb

    collection = chromadb.EphemeralClient(chromadb.Settings(anonymized_telemetry=False)).create_collection("facts")
    ids = [str(number) for number in range(300)]
    metadatas = [{"user_id": USERS[number % 2], "date": 1709942400.5, "store": "chroma"} for number in range(299)]
    collection.add(ids, [[1.0]] * 300, [*metadatas, None], [f"Document {number}" for number in ids])
    return collection


def follow_guide(scope: dict[str, Any], is_update: bool = False) -> None:
    for language, code in re.findall(r"```(\w+)\n(.*?)```", GUIDE, re.DOTALL):
        if language == "python":
            exec(code, scope)
            continue
        # Only a first import of a file has no options.
        script = re.sub(r"(?m)^mneme import \w+\.jsonl$", "", code) if is_update else code
        subprocess.check_call(["bash", "-eo", "pipefail", "-c", script])


def check() -> None:
    memory = fill_mem0()
    collection = fill_chroma()
    scope = {"users": USERS, "memory": memory, "collection": collection}
    Path("memory.jsonl").write_text(
        '{"type":"entity","name":"Shop","entityType":"service","observations":["Runs on port 80"]}\n'
        '{"type":"relation","from":"Shop","to":"Valkey","relationType":"uses"}')
    Path("memories.csv").write_text('\ufeffcontent,date,tags\r\n"Tea, ""green""",9 Mar 2024,"a, b"\r\nUndated,,\r\n')
    tea = memory.add("Likes tea", user_id=USERS[0], infer=False)["results"][0]["id"]
    follow_guide(scope)
    memory.update(tea, "Likes coffee")
    collection.update("2", [[1.0]], documents="Changed document")
    follow_guide(scope, is_update=True)
    rows = json.loads(subprocess.check_output(["mneme", "export"]))["memories"]
    assert len(rows) == 1 + 52 + 300 + 3 + 2, len(rows)
    stored = {(row["namespace"], row["content"]): row for row in rows}
    for user, namespace in zip(USERS, NAMESPACES):
        for original in memory.get_all(filters={"user_id": user}, top_k=100)["results"]:
            row = stored[namespace, original["memory"]]
            assert datetime.fromisoformat(row["created_at"]) == datetime.fromisoformat(original["created_at"]), row
            assert row["metadata"].get("agent") == original.get("agent_id"), row
    assert stored[NAMESPACES[0], "On leave"]["expires_at"].startswith("2099-01-05")
    assert stored[NAMESPACES[0], "Document 298"]["created_at"].startswith("2024-03-09")
    assert stored[NAMESPACES[1], "Document 1"]["metadata"]["store"] == "chroma"
    assert (NAMESPACES[0], "Likes coffee") in stored
    assert (NAMESPACES[0], "Changed document") in stored
    assert ("unassigned", "Document 299") in stored
    assert ("global", "Shop: Runs on port 80") in stored
    assert ("global", "Shop uses Valkey") in stored
    assert stored["global", 'Tea, "green"']["tags"] == ["a", "b"]


if __name__ == "__main__":
    path = f"{Path(sys.argv[1]).resolve().parent}:{os.environ['PATH']}"
    with tempfile.TemporaryDirectory() as home:
        Path(home, "examples").symlink_to(Path("examples").resolve())
        os.environ.clear()
        os.environ.update(HOME=home, PATH=path, MNEME_EMBEDDINGS="off", MEM0_TELEMETRY="False")
        os.chdir(home)
        subprocess.check_call(["mneme", "connection", "use", "personal"])
        try:
            check()
        finally:
            subprocess.call(["mneme", "personal", "stop"])
