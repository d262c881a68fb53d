-- What a user would write in place of Mneme: upserts by title, lists by priority, expiry and full-text search.
CREATE TABLE memories (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    namespace text NOT NULL,
    title text NOT NULL,
    content text NOT NULL,
    tier smallint NOT NULL DEFAULT 1,
    priority smallint NOT NULL DEFAULT 5,
    tags jsonb NOT NULL DEFAULT '[]',
    metadata jsonb NOT NULL DEFAULT '{"agent_id": "anonymous:req-00000000"}',
    created_at timestamptz NOT NULL DEFAULT now(),
    updated_at timestamptz NOT NULL DEFAULT now(),
    expires_at timestamptz DEFAULT now() + interval '7 days',
    UNIQUE (namespace, title)
);
CREATE INDEX ON memories (priority DESC, updated_at DESC);
CREATE INDEX ON memories (namespace, priority DESC, updated_at DESC);
CREATE INDEX ON memories (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX memories_text ON memories USING gin (to_tsvector('simple', title || ' ' || content));

-- Contents for pgbench, which cannot compose a text: 256 bytes from a vocabulary of 4 096 words, as in `mneme load`.
CREATE TABLE samples (number integer PRIMARY KEY, content text NOT NULL);
INSERT INTO samples
SELECT number, left(string_agg(word, ' '), 256)
FROM (
    SELECT number, translate(left(md5(floor(random() * 4096)::text), 6), '0123456789', 'klmnoprstu') AS word
    FROM generate_series(1, 20000) AS number, generate_series(1, 37)
) AS words
GROUP BY number;
ANALYZE;
