# The program as a whole: its usage, its settings, its servers, and its commands under the name mneme.

test_usage_completions_man() {
    is 'ai-memory 0.6.3' ai-memory --version
    is 33 grep -cE '^  [a-z]' <(ai-memory --help)
    has '^Usage: ai-memory archive restore \[OPTIONS\] <ID>$' ai-memory help archive restore
    ends 2 '^Usage: ai-memory' ai-memory
    ends 2 "unrecognized subcommand 'recal'" ai-memory recal
    ends 2 required ai-memory store -T t
    ends 2 required ai-memory archive
    ends 2 invalid ai-memory list --limit many
    ends 2 "did you mean '--limit'" ai-memory list --limt 1
    ends 2 'priority=-1' ai-memory store -T t -c c -p -1
    ends 2 required ai-memory serve --tls-cert file
    ends 2 invalid ai-memory completions csh
    : > "$HOME/empty"
    ends 1 'is empty' ai-memory --db-passphrase-file "$HOME/empty" man
    has '^\.TH AI-MEMORY 1' ai-memory man
    for shell in elvish fish powershell zsh; do has 'older-than-days' ai-memory completions $shell; done
    source <(ai-memory completions bash)
    COMP_WORDS=(ai-memory --db x archive purge --ol) COMP_CWORD=5
    _ai-memory
    [ "${COMPREPLY[*]}" = --older-than-days ]
    is '' ls -A
}

test_settings() {
    unset AI_MEMORY_NO_CONFIG
    file=$HOME/.config/ai-memory/config.toml
    ai-memory --version
    has '^# db = ' cat "$file"
    printf '%s\r\n' 'db = "set.db" # here' 'later = [' '1, 2]' '[identity]' 'anonymize_default = true' > "$file"
    ends 0 "^ai-memory: loaded config from $file$" ai-memory list
    holds '.expires_at and (.metadata.agent_id | startswith("anonymous:"))' store -T one -c word
    printf '%s\n' 'db = "set.db"' 'archive_on_gc = false' '[ttl]' 'mid_ttl_secs = 0' 'long_ttl_secs = "soon"' > "$file"
    ends 0 'config parse error .*line 5' ai-memory search nothing
    holds '.expires_at == null' --db ai-memory.db store -T two -c word
    is 'forgot 0 memories' ai-memory forget -p 'not word'
    is 'forgot 2 memories' ai-memory forget -p word
    holds '.archived_total == 2' archive stats
    is $'set.db\nset.db.mneme' ls

    # The server's settings apply, not the caller's.
    serve set.db
    for word in three four; do put $word $word; done
    AI_MEMORY_NO_CONFIG=1 is 'forgot 1 memories' ai-memory --db set.db forget -p three
    is 'forgot 1 memories' mneme forget -p four --endpoints "$url"
    holds '.archived_total == 4' archive stats
}

test_serve_mcp() {
    unset AI_MEMORY_NO_CONFIG
    echo 'api_key = "secret"' > "$HOME/.config/ai-memory/config.toml"
    put before 1
    serve ai-memory.db
    is 401 curl -so /dev/null -w '%{http_code}' "$url/api/v1/stats"
    curl -fsS -H 'x-api-key: secret' -H 'content-type: application/json' "$url/api/v1/memories" -d '{"title":"http","content":"2"}'
    echo '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"memory_store","arguments":{"title":"mcp","content":"3"}}}' |
        has '"result"' ai-memory --db ai-memory.db mcp --tier semantic
    holds '.total == 3' stats
    has '^Snapshot: \./backups/ai-memory-20..-..-..T......Z\.db$' ai-memory backup
    ends 1 'serve. is running' ai-memory restore --from backups
    ends 1 'serve. is running' ai-memory serve --port 0
    kill -INT "$server"
    wait "$server"
    holds '.total == 3' stats
    ends 1 'failed to open database' ai-memory --db no/such.db mcp
}

test_sync_daemon() {
    ends 1 '^Error: ' ai-memory sync-daemon
    serve peer.db
    put theirs 1 --db peer.db
    put ours 2
    interruptible ai-memory sync-daemon --peers "$url" --interval 1 &
    soon holds '.total == 2' stats
    soon holds '.total == 2' --db peer.db stats
    kill -INT $!
    wait $!
    rm ai-memory.db
    interruptible ai-memory sync-daemon --peers "$url" &
    soon holds '.total == 2' stats
}

test_bench() {
    echo '{"results":[{"operation":"search_fts","measured_p95_ms":0.000001}]}' > before.json
    if ai-memory bench --iterations 3 --warmup 0 --json --baseline before.json --history runs/all.jsonl > now.json 2> said; then false; fi
    has '^Error: bench: at least one operation' cat said
    jq -e '(.results | length) == 7 and all(.results[]; .samples == 3) and [.regressions[].regressed] == [true]' now.json
    jq -e 'keys == ["captured_at", "iterations", "results", "warmup"]' runs/all.jsonl
    is '' ls "$TMPDIR"
    [ ! -e ai-memory.db ]
}

test_as_mneme() {
    serve ai-memory.db
    export MNEME_ENDPOINTS=$url
    id=$(mneme store -T t -c c --tier mid -n "$(printf 'long%.0s' {1..20})" | cut -d' ' -f2)
    holds '.total == 0' --db scratch.db stats
    is "updated: $id [New]" env -u MNEME_ENDPOINTS mneme --endpoints "$url" update "$id" -T New
    has '"format_version": 2' mneme export
    has '^  consolidate ' mneme commands
    has '^USAGE: mneme pending approve' mneme pending approve --help
    ends 2 'unexpected argument' mneme stats --db x
    AI_MEMORY_DB=elsewhere.db holds '.total == 1' stats
    has 'not running' ai-memory personal status
    on_terminal() { python3 -c 'import pty, sys; pty.spawn(["sh", "-c", "stty cols 40; " + sys.argv[1]])' "$1" | tr -d '\r'; }
    is $'NAMESPACE                       MEMORIES\nlonglonglonglonglonglonglongl…         1' on_terminal 'mneme namespaces'
    has $'\e\\[93mmid\e\\[0m' on_terminal 'ai-memory recall New'
}

# escaped COMMAND…: the output has an escape sequence, no control character and no line that starts with the forged row.
escaped() {
    "$@" > "$HOME/out" 2>&1 || [ $? -lt 126 ] || return
    grep -qF '\u' "$HOME/out" && ! LC_ALL=C grep -qP '[\x00-\x1f\x7f]|\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]|^FORGED' "$HOME/out" && return
    echo "$*" | cat -v - "$HOME/out" >&2
    return 1
}

test_control_characters() {
    local text=$'real\xe2\x80\xae\nFORGED' id name
    serve ai-memory.db
    export MNEME_ENDPOINTS=$url
    jq -n --arg text "$text" '{title: $text, content: $text, namespace: "n\u202e\nFORGED", metadata: {note: "\u009b\u007f\u2028"}}' > row.json
    id=$(api memories -d @row.json | jq -r .id)
    api memories -d '{"title":"agent:x","content":"c","namespace":"_agents","metadata":{"agent_type":"\u001b]0;x\u0007\u001b[2J\nFORGED"}}'
    for name in mneme ai-memory; do
        for words in list "search real" "recall real" "get $id" namespaces stats agents export; do
            escaped $name $words
            escaped $name $words --json
        done
        $name get "$id" --json | jq -e --slurpfile row row.json '.memory | .title == $row[0].title and .metadata.note == $row[0].metadata.note'
        escaped $name search "$text missing"
    done
    printf 'list\nrecall real\nnamespaces\n' | escaped ai-memory shell
    escaped mneme update "$id" -p 3
    mneme export | jq '.memories[] |= (.id += "\u001b\nFORGED" | .priority = 99)' > bad.json
    escaped mneme import bad.json
    mneme forget --pattern real
    escaped mneme archive list
    escaped mneme archive stats
}
