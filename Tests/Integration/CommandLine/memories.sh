# The commands about memories, with the output and the exit codes of v0.6.3.

test_store_get_update_delete() {
    has '^stored: [0-9a-f-]{36} \[mid\] \(ns=my-project\)$' ai-memory store -T 'Deploy day' -c Tuesday
    printf 'from\nstdin' | holds '.content == "from\nstdin" and .tags == ["a", "b"] and .priority == 9 and .source == "cli"
        and .metadata == {agent_id: "ada", scope: "team"} and .expires_at > .created_at and keys_unsorted == keys' \
        store --title -dash -c - --tags ' a,,b ' -p9 --scope=team --agent-id ada --ttl-secs 60
    id=$(jq -r .id "$HOME/json")
    holds ".id == \"$id\" and .priority == 2" store -T -dash -c again -p 2
    ends 1 '^Error: invalid tier: x \(use short, mid, long\)$' ai-memory store -T t -c c -t x
    ends 1 '^Error: priority' ai-memory store -T t -c c --priority=-1
    ends 1 'invalid agent_id' ai-memory --agent-id 'a b' store -T t -c c

    holds 'keys == ["links", "memory"] and .memory.priority == 9 and .memory.content == "again"' get "${id:0:8}"
    has '^  "tier": "mid",$' ai-memory get "$id"
    is "updated: $id [New]" ai-memory update "${id:0:8}" -T New -t nonsense --tags x
    holds 'keys_unsorted[:4] == ["id", "tier", "namespace", "title"] and .expires_at == null and .tags == ["x"]' \
        update "$id" --expires-at ''
    ends 1 '^Error: ' ai-memory update "$id" -T 'Deploy day'
    is "{\"deleted\":true,\"id\":\"$id\"}" ai-memory delete "${id:0:8}" --json
    for command in get update delete promote; do ends 1 "^not found: $id$" ai-memory $command "$id"; done
}

test_recall_search_list() {
    ends 0 '^no memories stored$' ai-memory list
    a=$(put 'Deploy day' 'We deploy on Tuesdays' -n ops -p 8 --confidence 0.5 --agent-id ada)
    put Lunch 'We eat at noon' -n home -t long --tags food
    has "^\[mid/${a:0:8}\] Deploy day ████████░░ score=[0-9.]{4} \(ns=ops, 0x, just now conf=50%\)$" ai-memory recall deploy
    has '^1 memory\(ies\) recalled \[keyword\]$' cat <(ai-memory recall -deploy -T keyword)
    holds '.count == 1 and keys == ["count", "memories", "mode", "tokens_used"]' recall noon --context-tokens a,b
    holds '.count == 0 and .budget_tokens == 0' recall deploy --budget-tokens 0
    ends 0 '^no memories found for: zebra$' ai-memory recall zebra
    is "[mid/${a:0:8}] Deploy day (p=8, ns=ops, just now)"$'\n\n1 result(s)' ai-memory search 'we deploy'
    holds 'keys == ["count", "results"] and .count == 1' search we --tags food
    ends 0 '^no results for: we zebra$' ai-memory search 'we zebra'
    holds '[.memories[].title] == ["Lunch"]' list --offset 1
    AI_MEMORY_AGENT_ID=ada holds '[.memories[].title] == ["Deploy day"]' list
    is '{"count":0,"memories":[]}' ai-memory --json list --since 2999-01-01
}

test_promote_link_resolve() {
    a=$(put Port 'is 80' -n org/team) b=$(put Harbour 'is 81' -n org/team)
    has "^promoted \(vertical\): ${a:0:8} → org \(clone: [0-9a-f]{8}\)$" ai-memory promote "$a" --to-namespace org
    ends 1 'not an ancestor' ai-memory promote "$a" --to-namespace other
    is "{\"id\":\"$a\",\"promoted\":true,\"tier\":\"long\"}" ai-memory --json promote "${a:0:8}"
    is "linked: $a --[contradicts]--> $b" ai-memory link "$a" "$b" -r contradicts
    is '{"linked":true}' ai-memory --json link "$a" "$b" -r contradicts
    ends 1 '^Error: ' ai-memory link "$a" "$a"
    is "resolved: $b supersedes $a" ai-memory resolve "$b" "$a"
    holds '.memory.priority == 1 and .memory.confidence == 0.1 and .memory.access_count == 0' get "$a"
    soon holds '.memory.access_count == 1' get "$b"
    has "^  $b --\[supersedes\]--> $a$" ai-memory get "$a"
}

test_forget_archive_gc() {
    a=$(put one 'red apple' -n fruit)
    put two 'red car' -n cars
    ends 1 '^error: at least one of' ai-memory forget -t nonsense
    ends 1 'invalid tier' ai-memory forget -n cars -t shrot
    is 'would forget 2 memories' ai-memory forget -p red --dry-run
    is 'forgot 1 memories' ai-memory forget -p 'red apple'
    has "^\[${a:0:8}\] one \(archived: 20" ai-memory archive list
    is $'archived: 1 total\n  fruit: 1' ai-memory archive stats
    is "restored: ${a:0:8}" ai-memory archive restore "$a"
    ends 1 "^not found in archive: $a$" ai-memory archive restore "$a"
    holds '.restored == false' archive restore "$a"
    ai-memory update "$a" --expires-at 2020-01-01T00:00:00Z
    # The node's own first collection may come between the two commands.
    if [ "$(ai-memory gc)" != 'expired memories deleted: 1' ]; then
        ai-memory archive restore "$a"
        ai-memory update "$a" --expires-at 2020-01-01T00:00:00Z
        is 'expired memories deleted: 1' ai-memory gc
    fi
    ends 1 older_than_days ai-memory archive purge --older-than-days=-1
    is '{"purged":0}' ai-memory --json archive purge --older-than-days 1
    is 'purged 1 archived memories' ai-memory archive purge
    is 'no archived memories' ai-memory archive list
}

test_consolidate_stats_namespaces() {
    ends 0 '^no namespaces$' ai-memory namespaces
    ids=$(put a 1 -n x),$(put b 2 -n x)
    has '^consolidated 2 memories into: [0-9a-f-]{36}$' ai-memory consolidate "$ids" -T Sum -s '-1 and 2' -n x
    for name in p q; do
        put $name "$(printf 'xé%.0s' {1..90})" -n y --tags t
        ai-memory agents register --agent-id $name --agent-type human
    done
    is $'dry run — would consolidate:\n  "y" ["t"]: 2 memories' ai-memory auto-consolidate --min-count 2 --dry-run
    is '{"consolidated":2}' ai-memory --json auto-consolidate --min-count 2
    holds '.memories[0] | .title == "Consolidated: t (2 memories)" and .tier == "long"' list -n y
    has '^\{"total":4,"by_tier":\[\{"tier":"long","count":4\}\],"by_namespace":\[\{"namespace":"_agents","count":2\}.*,"expiring_soon":0,"links_count":0,"db_size_bytes":[0-9]+\}$' \
        ai-memory stats --json
    has '^total memories: 4$' ai-memory stats
    has '^  _agents: 2 memories$' ai-memory namespaces
}

test_agents_pending() {
    is 'no registered agents' ai-memory agents
    is 'registered ada (type=human, capabilities=a,b)' ai-memory agents register --agent-id ada --agent-type human --capabilities a,b
    has '^ada  type=human  registered=20.*  last_seen=20.* \[a,b\]$' ai-memory agents list
    ends 2 required ai-memory --agent-id ada agents register --agent-type human
    api namespaces/held/standard -d '{"governance":{"write":"approve","delete":"owner","approver":"human"}}'
    has '^store queued for approval: pending_id=[0-9a-f-]{36} ns=held$' ai-memory store -n held -T one -c c --agent-id bob
    holds 'keys == ["action", "namespace", "pending_id", "reason", "status"]' store -n held -T two -c c --agent-id bob
    { read -r second; read -r first; } < <(ai-memory --json pending list | jq -r '.pending[].id')
    has "^\[${first:0:8}\] pending ns=held action=store by=bob \(20" ai-memory pending list
    is "approved + executed: $first (by ada)" ai-memory --agent-id ada pending approve "$first"
    ends 1 '^approve rejected: ' ai-memory pending approve "$first"
    is "rejected: $second (by ada)" ai-memory pending reject "$second" --agent-id ada
    ends 1 "^pending action not found or already decided: $second$" ai-memory pending reject "$second"
    is 'no pending actions' ai-memory pending list --status pending
    id=$(ai-memory --json search one | jq -r '.results[0].id')
    ends 1 '^delete denied by governance: ' ai-memory --json delete "$id" --agent-id eve
}

test_shell() {
    id=$(put Lunch 'at noon' -n home)
    printf '%s\n' h 'r noon' 's noon' ls stats ns "get $id" get dance "rm ${id:0:8}" "rm $id" q stats | ai-memory shell > said 2> errors
    for line in '  [mid] Lunch (p=5)' '    at noon' '  [mid] Lunch (ns=home, just now)' '  total: 1, links: 0' '  home: 1' \
        '  "title": "Lunch",' '  deleted'; do grep -qxF "$line" said; done
    is goodbye tail -n 1 said
    for words in 'usage: get' 'unknown command: dance' '  not found'; do grep -qF "memory> $words" errors; done
}

test_curator() {
    ends 1 'requires --once' ai-memory curator
    ends 2 'cannot be used with' ai-memory curator --once --daemon
    text='The nightly build runs on the large machine in the basement'
    a=$(put first "$text" -n n) b=$(put second "$text at two" -n n)
    put new 'Lunch is served at one, since the kitchen was rebuilt last spring' -n food -p 9
    echo '{"memories":[{"id":"old","tier":"long","namespace":"food","title":"old","tags":[],"priority":5,"confidence":1,
        "content":"Everybody eats around noon, downstairs, whatever their plans may be","source":"cli","access_count":0,
        "created_at":"2020-01-01T00:00:00Z","updated_at":"2020-01-01T00:00:00Z"}]}' | ai-memory import
    holds '.errors == ["no LLM client configured"] and .memories_eligible == 4' curator --once
    python3 "$here/model.py" > port &
    soon test -s port
    export MNEME_OLLAMA_URL=http://127.0.0.1:$(cat port)
    holds '.auto_tagged == 4 and .dry_run' curator --once --tier smart --dry-run
    holds '.total == 4' stats
    holds '.errors == [] and .contradictions_found == 2 and .autonomy.memories_consolidated == 2
        and .autonomy.priority_adjustments == 1' curator --once --tier smart
    holds '.memory | .priority == 4 and .metadata.auto_tags == ["one", "two"]' get old
    holds '.memories[0] | .content == "A summary." and .metadata.agent_id == "ai:curator"' list -n n
    holds '.autonomy.memories_forgotten == 1' curator --once --tier smart
    ends 1 'not found' ai-memory get old
    taken=$(put old usurper -n food)
    ends 1 'rollback aborted' ai-memory curator --rollback-last 1
    ai-memory delete "$taken"
    is 'reversed 3 rollback entries' ai-memory curator --rollback-last 9
    holds '.memory.priority == 5' get old
    holds "([.memories[].id] | sort) == ([\"$a\", \"$b\"] | sort)" list -n n
    entry=$(ai-memory --json list -n _curator/rollback | jq -r '.memories[0].id')
    is "rollback $entry: no-op" ai-memory curator --rollback "$entry"
    interruptible ai-memory curator --daemon --interval-secs 60 --max-ops 5 2> log &
    soon grep -q memories_scanned log
    kill -INT $!
    wait $!
}
