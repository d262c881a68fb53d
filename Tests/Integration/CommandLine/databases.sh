# Whole databases: moving memories between them, backups, and what scripts do to the file.

# many COUNT: prints an export with COUNT memories.
many() {
    jq -n "{memories: [range($1) | {id: \"m\(.)\", tier: \"long\", namespace: \"many\", title: \"t\(.)\", content: \"c\", tags: [],
        priority: 5, confidence: 1, source: \"cli\", access_count: 0, created_at: \"2024-01-01T00:00:00Z\",
        updated_at: \"2024-01-01T00:00:00Z\"}]}"
}

test_export_import() {
    ai-memory link "$(put a 1 --agent-id ada)" "$(put b 2 --agent-id bob)"
    ai-memory export > all.json
    jq -e 'keys == ["count", "exported_at", "links", "memories"] and [.memories[].title] == ["a", "b"]' all.json
    export AI_MEMORY_DB=other.db
    jq 'del(.memories[1].tier)' all.json | ends 1 'missing field `tier`' ai-memory import
    ends 1 'not valid JSON' ai-memory import
    is 'imported: 2 (restamped agent_id on 1)' ai-memory --agent-id bob import < all.json
    holds '.memories[0].metadata == {agent_id: "bob", imported_from_agent_id: "ada"}' list --until "$(jq -r '.memories[0].created_at' all.json)"
    holds '.links_count == 1' stats
    many 1005 | jq '.memories[0].priority = 99' |
        holds '.imported == 1004 and .trusted_source and (.errors[0] | startswith("m0: "))' import --trust-source
    holds '[.memories[].id] | unique | length == 1004' list -n many --limit 5000
}

test_mine() {
    talk='"chat_messages":[{"sender":"human","text":"Why \u001b[1m?"},{"sender":"assistant","content":[{"text":"So."}]}]'
    printf '{"name":"Chat","created_at":"2024-05-01T10:00:00.5Z",%s}\r\n\n{"name":"Chat",%s}\n{"name":"Empty"}\n' "$talk" "$talk" > claude.jsonl
    holds '.would_import == 0 and .total_conversations == 3' mine claude.jsonl -f Claude --dry-run
    is $'Imported 2 memories from 3 conversations (skipped: 0, errors: 0)\nNamespace: claude-export, Tier: mid' \
        ai-memory mine claude.jsonl -f claude --min-messages 2
    holds '.memories[0] | .content == "[user]: Why ?\n[assistant]: So.\n" and .source == "mine-claude" and .confidence == 0.8' \
        list --until 2024-05-01
    echo '{' >> claude.jsonl
    ai-memory mine claude.jsonl -f claude 2> err && return 1
    grep -q 'line 5' err
    grep -q 'expire from .* --tier long' err
    ends 1 'invalid format' ai-memory mine claude.jsonl -f icq
    jq -n '[{create_time: 1700000000.5, mapping: ([["z", "user", 1], ["a", "assistant", 2], ["s", "system", 0]]
        | map({(.[0]): {message: {author: {role: .[1]}, content: {parts: [.[0]]}, create_time: .[2]}}}) | add)}]' > chatgpt.json
    ai-memory mine chatgpt.json -f chatgpt --min-messages 1
    holds '.memories[0] | .title == "z" and .content == "[user]: z\n[assistant]: a\n"' list -n chatgpt-export
    mkdir -p 'my slack/general'
    echo '[{"user":"U1","text":"hi","ts":"1700000000.1"}]' > 'my slack/general/2023-11-14.json'
    has '^  #general 2023-11-14 \(1 msgs, 31 bytes\)$' ai-memory mine 'my slack' -f slack --min-messages 1 --dry-run
}

test_sync() {
    put here 1
    put there 2 --db other.db --agent-id ada
    ends 1 'invalid direction' ai-memory sync other.db -d sideways
    holds '.pull.new == 1 and .push.new == 1' sync other.db --dry-run
    is 'merged: pulled 1, pushed 1' ai-memory sync other.db --agent-id bob
    holds '.results[0].metadata.imported_from_agent_id == "ada"' search there
    holds '.total == 2' --db other.db stats
    is '{"direction":"push","exported":2}' ai-memory --json sync 'on a stick.db' -d push
    is 2 sqlite3 'on a stick.db' 'SELECT count(*) FROM memories'
    is 'pulled 2 memories from remote' ai-memory sync 'on a stick.db' -d pull
    is '' ls "$TMPDIR"
}

test_backup_of_lost_database() {
    put kept 1
    ai-memory backup
    for suffix in db manifest.json; do mv backups/*.$suffix backups/ai-memory-2020-01-02T000000Z.$suffix; done
    touch backups/ai-memory-2020-01-01T000000Z.db
    rm ai-memory.db
    ai-memory backup --keep 1 2> said
    for origin in 'another cluster' 'unknown origin'; do has "kept 1 backup.s. of $origin" cat said; done
    is 3 grep -c '2020-' <(ls backups)
}

test_backup_restore() {
    export AI_MEMORY_DB=$PWD/ai-memory.db
    ai-memory link "$(put kept 1 --ttl-secs 9999)" "$(put 'also kept' 2)"
    put gone 3 -n old
    ai-memory forget -n old
    api namespaces/held/standard -H 'x-agent-id: ada' -d '{"governance":{"write":"approve"}}'
    ai-memory store -n held -T waits -c c
    before=$(api export | jq -S 'del(.exported_at)')
    ai-memory backup --to first
    mkdir 'my backups'
    for day in 1 2; do cp first/*.json "my backups/ai-memory-2020-01-0${day}T000000Z.manifest.json"; done
    touch -d 2020-01-01 'my backups'/ai-memory-{2020-01-0{1,2}T000000Z.{db,manifest.json},work.db}
    holds 'keys_unsorted == ["snapshot", "sha256", "bytes", "source_db", "version", "created_at"]' backup --to 'my backups' --keep 2
    snapshot="my backups/$(jq -r .snapshot "$HOME/json")"
    is "$(jq -r .sha256 "${snapshot%.db}.manifest.json")  $snapshot" sha256sum "$snapshot"
    is $'ai-memory-2020-01-02T000000Z.db\nai-memory-2020-01-02T000000Z.manifest.json\nai-memory-work.db' \
        grep -E '2020-|work|^\.' <(ls -A 'my backups')
    is $'ok\n16\n2' sqlite3 "$snapshot" "PRAGMA integrity_check; SELECT * FROM schema_version; SELECT count(*) FROM memories_fts('kept')"

    has '^Snapshot: ~/literal/' ai-memory backup --to '~/literal'

    put later 4
    cp "$snapshot" copy.db
    ends 1 'skip-verify' ai-memory restore --from copy.db
    cp "${snapshot%.db}.manifest.json" copy.manifest.json
    truncate -s 5000 copy.db
    ends 1 'sha256 mismatch' ai-memory restore --from copy.db
    ends 1 'Nothing was restored' ai-memory restore --from copy.db --skip-verify
    ends 1 'snapshot none does not exist' ai-memory restore --from none
    ends 1 'no snapshots found in' ai-memory restore --from "$HOME"
    ai-memory restore --from 'my backups' > said
    is "Restored $snapshot → $AI_MEMORY_DB" tail -n 1 said
    holds '.count == 0' search later
    is "$before" jq -S 'del(.exported_at)' <(api export)
    holds '.count == 1' --db "$(sed -n 's/^Previous DB moved to //p' said)" search later
}

test_file_of_v063() {
    put old 1 --db maker.db
    ai-memory --db maker.db sync 'old one.db' -d push
    sqlite3 'old one.db' 'DROP TABLE mneme_rows; ALTER TABLE namespace_meta DROP agent_id; PRAGMA journal_mode = WAL'
    cp 'old one.db' untouched.db
    export AI_MEMORY_DB='old one.db'
    put new 2
    ln -s 'old one.db' link.db
    holds '.total == 2' --db link.db stats
    cmp 'old one.db' untouched.db
    sqlite3 'old one.db' "UPDATE memories SET content = 'edited', updated_at = '$(date -u -d '1 minute' +%FT%TZ)'"
    ends 0 'another program has changed' ai-memory search edited
    ai-memory sync 'old one.db'
    is 1 eval 'ai-memory --json search edited 2>&1 | jq .count'

    # Memories imported by `mneme mcp --db` stay in the personal node.
    mneme mcp --db untouched.db
    mneme store -T agent -c wrote --endpoints "unix:$HOME/.local/share/mneme/node.sock"
    holds '.total == 2' --db untouched.db stats
}

test_agent_of_an_earlier_build() {
    own=$HOME/.local/share/mneme
    mneme mcp --db missing.db
    echo '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"memory_store","arguments":{"title":"a","content":"b"}}}' |
        has '"result"' mneme mcp
    ai-memory --db apart.db mcp
    holds '.total == 0' --db apart.db stats
    rm "$own/databases-apart"
    ai-memory --db missing.db mcp
    holds '.total == 1' --db missing.db stats
}

test_file_is_moved_or_removed() {
    put one 1
    cp ai-memory.db copy.db
    ends 1 'without its memories' ai-memory --db copy.db list
    cp copy.db ai-memory.db
    ends 0 'holds no memories' ai-memory search nothing
    mv ai-memory.db renamed.db
    holds '.total == 1' --db renamed.db stats
    rm renamed.db
    holds '.total == 0' --db renamed.db stats
    holds '.total == 1' --db renamed.removed-*.db stats
    put two 2 --db emptied.db
    : > emptied.db
    holds '.total == 0' --db emptied.db stats
    holds '.total == 1' --db emptied.removed-*.db stats
    put old 1 --db live.db
    put new 2 --db staged.db
    mv staged.db live.db
    holds '[.memories[].title] == ["new"]' --db live.db list
    holds '[.memories[].title] == ["old"]' --db live.replaced-*.db list
    mv live.db live.bak
    holds '.total == 0' --db live.db stats
    holds '[.memories[].title] == ["new"]' --db live.bak list
    echo 'my notes' > notes.txt
    ends 1 'not a database' ai-memory --db notes.txt list
    is notes.txt ls -d notes*
    ends 1 'mkdir -p' ai-memory --db no/such.db list
}

test_session_hook() {
    db=$(mktemp "$PWD/hook XXXX")
    git init -q
    git remote add origin git@example.invalid:acme/rocket.git
    namespace=$(ai-memory --db "$db" --json store --tier short -T _ns_probe --content probe --source hook | grep -o '"namespace":"[^"]*"' | cut -d'"' -f4)
    [ "$namespace" = rocket ]
    for word in one two; do put "note $word" 'how we probe the fuel' --db "$db"; done
    is 'forgot 1 memories' ai-memory --db "$db" forget --pattern _ns_probe
    ai-memory --db "$db" recall 'fuel' --namespace "$namespace" --limit 5 --json | jq -r '.memories[].id' |
        while read -r id; do ai-memory --db "$db" promote "$id"; done
    holds '.count == 2' --db "$db" list -t long
}

test_many_at_once() {
    writers=()
    for writer in 1 2 3 4; do
        (for number in 1 2 3; do ai-memory store -T "$writer.$number" -c c; done) &
        writers+=($!)
    done
    for writer in "${writers[@]}"; do wait "$writer"; done
    kill -KILL "$(curl -s --unix-socket ai-memory.db.mneme/node.sock localhost/personal | jq .pid)"
    holds '.total == 12' stats
}

test_ctrl_c() {
    many 1500 | ai-memory --db maker.db import
    ai-memory --db maker.db backup
    put mine 1
    # On a fast machine the work may finish before the signal arrives.
    interrupt() {
        interruptible ai-memory "${@:2}" &
        soon eval "test -S $1 || ! kill -0 $!"
        kill -INT $! || true
        wait $! || [ $? = 130 ]
    }
    mkfifo silent
    interruptible ai-memory shell <> silent > banner &
    soon test -s banner
    kill -INT $!
    wait $! && false || [ $? = 130 ]
    interrupt ai-memory.db.mneme/restoring/node.sock restore --from backups
    holds '.total == 1 or .total == 1500' stats
    cp backups/*.db old.db
    interrupt old.db.mneme/node.sock --db old.db stats
    holds '.total == 1500' --db old.db stats
    ai-memory restore --from backups
    holds '.total == 1500' stats
}
