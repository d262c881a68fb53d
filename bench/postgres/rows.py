"""The rows of the mixed workload, with PostgreSQL's indexes and statements for each."""

from dataclasses import dataclass

import corpus

SCHEMA = f"""
CREATE EXTENSION vector;
DROP INDEX memories_text;
ALTER TABLE memories ADD embedding halfvec({corpus.DIMENSIONS}),
    ADD words tsvector GENERATED ALWAYS AS (to_tsvector('english', title || ' ' || content)) STORED;
"""
TEXT_INDEX = "CREATE INDEX ON memories USING gin (words);"
WORD_COUNTS = """
CREATE TABLE word_counts AS
SELECT word, ndoc::float / (SELECT count(*) FROM memories) AS share FROM ts_stat('SELECT words FROM memories');
CREATE UNIQUE INDEX ON word_counts (word) INCLUDE (share);
"""
WIDE_INDEXES = f"""
SET maintenance_work_mem = '1GB';
SET max_parallel_maintenance_workers = 0;
{TEXT_INDEX}
CREATE INDEX ON memories USING hnsw (embedding halfvec_ip_ops);
{WORD_COUNTS}
"""
# Free space in each page lets most touches leave the indexes alone.
ACCESS_COLUMNS = """
ALTER TABLE memories ADD access_count integer NOT NULL DEFAULT 0, ADD accessed_at timestamptz, SET (fillfactor = 75);
"""
STORE = """
INSERT INTO memories (namespace, title, content, embedding) VALUES ($1, $2, $3, $4)
ON CONFLICT (namespace, title) DO UPDATE
SET content = excluded.content, embedding = excluded.embedding, updated_at = now(), expires_at = excluded.expires_at
RETURNING id
"""
PLAIN_STORE = """
INSERT INTO memories (namespace, title, content) VALUES ($1, $2, $3)
ON CONFLICT (namespace, title) DO UPDATE
SET content = excluded.content, updated_at = now(), expires_at = excluded.expires_at
RETURNING id
"""
# As in Mneme, the fifth access promotes a memory, and every tenth raises its priority.
TOUCH = """
UPDATE memories SET access_count = access_count + times, accessed_at = now(),
    tier = CASE WHEN access_count + times < 5 THEN tier ELSE 2 END,
    expires_at = CASE WHEN access_count + times < 5 THEN greatest(expires_at, now() + interval '1 day') END,
    priority = least(10, priority + (access_count + times) / 10 - access_count / 10)
FROM unnest($1::uuid[], $2::integer[]) AS touched (id, times) WHERE memories.id = touched.id
"""
# The sum of the weights of the question's words that a row contains. A subquery for each row would cost more.
WORD_RANK = " + ".join(
    f"CASE WHEN words @@ (SELECT terms[{n}] FROM question) THEN (SELECT weights[{n}] FROM question) ELSE 0 END"
    for n in range(1, corpus.QUESTION_WORDS + 1)
)
CANDIDATES = f"""SELECT ctid AS place, embedding <#> $1 AS distance, {WORD_RANK} AS rank FROM memories
    WHERE (expires_at IS NULL OR expires_at > now())"""


def recall(candidates: str) -> str:
    """`ts_rank` ignores how rare a word is, so words are weighted, and the two scores added, as in Mneme."""
    return f"""
WITH counted AS MATERIALIZED (
    SELECT word, share, -ln(share) AS weight, sum(share) OVER (ORDER BY share, word) AS total
    FROM word_counts WHERE word = ANY (tsvector_to_array(to_tsvector('english', $2)))
), question AS (
    SELECT array_agg(quote_literal(word)::tsquery) AS terms, array_agg(weight) AS weights, sum(weight) FROM counted
), found AS (
    {candidates}
), best AS (
    SELECT place, (rank / greatest(max(rank) OVER (), 0.6 * (SELECT sum FROM question))) ^ 2 - distance AS score
    FROM found ORDER BY score DESC LIMIT 10
)
SELECT id, namespace, title, content, tier, priority, tags, metadata, created_at, updated_at, expires_at, score
FROM best JOIN memories ON ctid = place ORDER BY score DESC
"""


# One scan of the namespace, which is small. An HNSW index would cost every store several ms.
# `OFFSET 0` keeps the planner from computing the rank twice.
RECALL = recall(f"{CANDIDATES} AND namespace = $3 OFFSET 0")
# Ranking every row that has a common word would take most of the time. So, as in Mneme, the index is asked only for
# the rarest words, and their rows are ranked by all words. A limit above 1 % of the rows finds no more answers.
RARE_WORDS = "SELECT string_agg(quote_literal(word), ' | ')::tsquery FROM counted WHERE total <= greatest(share, 0.01)"
WIDE_RECALL = recall(f"""({CANDIDATES} ORDER BY distance LIMIT 30)
    UNION
    ({CANDIDATES} AND words @@ ({RARE_WORDS}) ORDER BY rank DESC LIMIT 120)""")


@dataclass(frozen=True)
class Row:
    description: str
    servers: int = 3
    recall_share: float = 0.8
    has_vectors: bool = True
    # Whether a recall covers all namespaces.
    is_wide: bool = False
    # Whether recalls touch, each namespace has its own key, and words are inflected.
    has_defaults: bool = False
    # What PostgreSQL runs before and after it is filled.
    schema: str = SCHEMA
    indexes: str = WORD_COUNTS


ROWS = {
    "namespace": Row("three servers, recalls in one namespace", schema=SCHEMA + TEXT_INDEX),
    "single": Row("one server, recalls in one namespace", servers=1),
    "wide": Row("three servers, recalls over all memories", recall_share=1, is_wide=True, indexes=WIDE_INDEXES),
    "defaults": Row(
        "three servers, touches, restricted keys and inflected words", has_defaults=True, schema=SCHEMA + ACCESS_COLUMNS
    ),
    "writes": Row("three servers, stores without vectors", recall_share=0, has_vectors=False, schema="", indexes=""),
}
