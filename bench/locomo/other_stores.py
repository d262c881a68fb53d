"""LoCoMo in Chroma, mem0 and LanceDB. Each runs in this process, on disk, and embeds with sentence-transformers.

As a program, it downloads their models.
"""
# The linters run without these packages.
# mypy: disable-error-code=import
import os
import sys
from collections.abc import Callable
from importlib.metadata import version
from pathlib import Path
from typing import Any

import chromadb
import lancedb
import mem0
import pydantic
import spacy
from chromadb.utils.embedding_functions import SentenceTransformerEmbeddingFunction
from fastembed import SparseTextEmbedding
from huggingface_hub import hf_hub_download
from lancedb.embeddings import get_registry
from lancedb.index import FTS
from lancedb.pydantic import LanceModel, Vector
from lancedb.rerankers import CrossEncoderReranker, RRFReranker
from mem0.reranker.sentence_transformer_reranker import SentenceTransformerReranker
from sentence_transformers import CrossEncoder, SentenceTransformer

from locomo import DOWNLOAD, RESULTS, Conversations, Question, Search

EMBEDDER = "sentence-transformers/all-MiniLM-L6-v2"
DIMENSIONS = 384
RERANKER = "cross-encoder/ms-marco-MiniLM-L6-v2"
# The model of mem0's keyword search is only a list of stop words.
BM25 = "Qdrant/bm25"
STOP_WORDS = DOWNLOAD.with_name("bm25") / "english.txt"
# mem0's BM25 only reorders four vector matches for each result. With this many results, those are a whole conversation.
MEM0_TOP_K = 200

# Stores the conversations, and returns the ways to search them by name. Models are loaded before it, and not timed.
Load = Callable[[], dict[str, Search]]


def open_chroma(directory: Path, conversations: Conversations) -> Load:
    client = chromadb.PersistentClient(directory / "chroma", chromadb.Settings(anonymized_telemetry=False))
    embed = SentenceTransformerEmbeddingFunction(EMBEDDER)
    collections = {}

    def load() -> dict[str, Search]:
        for name, turns in conversations.items():
            collections[name] = client.create_collection(name, embedding_function=embed)
            collections[name].add(ids=[turn.id for turn in turns], documents=[turn.dated for turn in turns])
        return {f"Chroma {version('chromadb')}, vectors": search}

    def search(question: Question) -> list[str]:
        return list(collections[question.conversation].query(query_texts=[question.text], n_results=RESULTS)["ids"][0])

    return load


def mem0_collection(directory: Path) -> Any:
    memory = mem0.Memory.from_config({
        "embedder": {"provider": "huggingface", "config": {"model": EMBEDDER}},
        "vector_store": {
            "provider": "qdrant",
            "config": {"path": str(directory), "on_disk": True, "embedding_model_dims": DIMENSIONS}},
        "llm": {"provider": "openai", "config": {"api_key": "unused"}},
        "history_db_path": str(directory / "history.db")})
    memory.vector_store._bm25_encoder = SparseTextEmbedding(BM25, specific_model_path=str(STOP_WORDS.parent))
    return memory


def open_mem0(directory: Path, conversations: Conversations) -> Load:
    # mem0 goes on without lemmas or keywords if it cannot load their models.
    spacy.load("en_core_web_sm")
    # BM25 counts words over a whole collection. In a shared one, a speaker's name would count as a rare word.
    memories = {name: mem0_collection(directory / "mem0" / name) for name in conversations}
    reranker = SentenceTransformerReranker({"model": RERANKER})

    def load() -> dict[str, Search]:
        for name, turns in conversations.items():
            for turn in turns:
                memories[name].add(turn.dated, user_id=name, metadata={"turn": turn.id}, infer=False)
            assert memories[name].vector_store.keyword_search("friend"), "mem0 does not search by words"
        title = f"mem0 {version('mem0ai')}, vectors and BM25"
        return {
            title: searching(RESULTS),
            f"{title}, `top_k={MEM0_TOP_K}`": searching(MEM0_TOP_K),
            f"{title}, `top_k={MEM0_TOP_K}`, with Mneme's reranker": searching(MEM0_TOP_K, reranks=True)}

    def searching(top_k: int, reranks: bool = False) -> Search:
        def search(question: Question) -> list[str]:
            name = question.conversation
            found = memories[name].search(question.text, filters={"user_id": name}, top_k=top_k)["results"]
            if reranks:
                # LanceDB reranks up to as many: the results by words and those by vectors.
                found = reranker.rerank(question.text, found[:2 * RESULTS])
            return [result["metadata"]["turn"] for result in found[:RESULTS]]

        return search

    return load


def open_lancedb(directory: Path, conversations: Conversations) -> Load:
    database = lancedb.connect(directory / "lancedb")
    embed = get_registry().get("sentence-transformers").create(name=EMBEDDER, trust_remote_code=False)
    schema = pydantic.create_model(
        "Turn", __base__=LanceModel, id=(str, ...), text=(str, embed.SourceField()),
        vector=(Vector(embed.ndims()), embed.VectorField()))
    cross_encoder = CrossEncoderReranker(RERANKER, trust_remote_code=False)
    tables = {}

    def load() -> dict[str, Search]:
        for name, turns in conversations.items():
            # Tables of this size need no vector index, so the search is exact.
            tables[name] = database.create_table(name, schema=schema)
            tables[name].add([{"id": turn.id, "text": turn.dated} for turn in turns])
            tables[name].create_index("text", config=FTS())
        title = f"LanceDB {version('lancedb')}, hybrid"
        return {title: searching(RRFReranker()), f"{title}, with Mneme's reranker": searching(cross_encoder)}

    def searching(reranker: Any) -> Search:
        def search(question: Question) -> list[str]:
            query = tables[question.conversation].search(question.text, query_type="hybrid")
            return list(query.rerank(reranker).limit(RESULTS).to_arrow()["id"].to_pylist())

        return search

    return load


def fetch_models() -> None:
    SentenceTransformer(EMBEDDER)
    CrossEncoder(RERANKER)
    os.makedirs(STOP_WORDS.parent, exist_ok=True)
    try:
        STOP_WORDS.write_text(Path(hf_hub_download(BM25, STOP_WORDS.name)).read_text())
    except OSError as error:
        print(f"locomo: mem0 gets spaCy's stop words, because {BM25} cannot be fetched: {error}", file=sys.stderr)
        STOP_WORDS.write_text("\n".join(spacy.blank("en").Defaults.stop_words))


if __name__ == "__main__":
    fetch_models()
