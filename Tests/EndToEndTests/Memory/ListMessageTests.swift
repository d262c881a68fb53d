import Testing

/// What the commands say beside their results, where those alone would mislead.
struct ListMessageTests {
    private func shell(_ lines: String) async throws {
        try await HookMemoryTests().shell("mneme remember 'The cache is Redis'\nid=$(holder Redis)\n" + lines)
    }

    @Test func `an empty list with conditions does not say that the store is empty`() async throws {
        try await shell(
            """
            says 'none matches' mneme list --tags coffee
            says "no memories stored in the namespace 'other'" mneme list -n other
            """)
    }

    @Test func `a piped list names its corrected memories on standard error`() async throws {
        try await shell(
            """
            mneme correct $id 'The cache is Valkey'
            mneme list 2> notes | lacks outdated
            [ "$(cat notes)" = "note: ${id:0:8} is outdated: corrected by $(holder Valkey | cut -c -8)" ]
            """)
    }

    @Test func `a filter with an operator of another store is refused`() async throws {
        try await shell(
            #"""
            for command in list 'search cache' 'recall cache'; do
              fails 'write $and' mneme $command --filter '{"AND": [{"role": "user"}]}'
            done
            fails 'write $gte' mneme list --filter '{"year": {"gte": 2020}}' --json
            mneme list --filter '{"in": "Paris", "or": "so", "$and": [{"role": "user"}]}' 2>&1 | lacks warning
            """#)
    }

    @Test func `undo and watch do not show a title that was edited out`() async throws {
        try await shell(
            """
            position=$(curl -fsSi $MNEME_ENDPOINTS/api/v1/memories |
              grep -i x-mneme-position | tr -d '\\r' | cut -d ' ' -f 2)
            mneme update $id -c 'The cache is Valkey' --agent-id bob
            says Valkey mneme undo --agent bob --since 1h --dry-run
            lacks Redis said
            "$executable" watch --after $position > watched &
            until grep -q stored watched; do sleep 0.1; done
            kill $!
            grep Valkey watched
            """)
    }

    @Test func `a store under a title that only lists show names the memory that has it`() async throws {
        try await shell(
            #"""
            # An earlier release left the title of an edited text.
            mneme export | jq '.memories[0] |= (.content = "The cache is Valkey" | .updated_at = (now + 1 | todate))' |
              mneme import - --on-conflict replace
            says "warning: Lists show the memory $id" mneme store -n shop -T 'The cache is Valkey' -c 'It is Dragonfly'
            mneme delete $(holder Dragonfly)
            arguments='{"title":"The cache is Valkey","content":"It is Dragonfly","namespace":"shop"}'
            echo '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"memory_store","arguments":'"$arguments}}" |
              says "Lists show the memory $id" mneme mcp --profile full
            mneme store -n shop -T 'The cache' -c 'It is fast' 2>&1 | lacks warning
            """#)
    }

    @Test func `forget says that a prefix is too short`() async throws {
        try await shell("fails 'too short' mneme forget ${id:0:5}")
    }
}
