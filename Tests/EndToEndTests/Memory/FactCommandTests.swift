import Testing

/// Commands that move, resolve, list and forget corrected facts.
struct FactCommandTests {
    @Test(arguments: ["", "$c"]) func `a chain of corrections moves whole, also without its middle`(
        ids: String
    ) async throws {
        try await HookMemoryTests().shell(
            """
            mneme remember Alpha
            mneme correct $(holder Alpha) Beta
            mneme correct $(holder Beta) Gamma
            c=$(holder Gamma)
            says 'they were in shop' mneme forget --pattern Beta
            mneme project move shop billing \(ids) | grep 'moved 2'
            env -u NO_COLOR TERM=xterm script -qec "'$executable' list -n billing" /dev/null | grep "corrected by ${c:0:8}"
            """)
    }

    @Test func `a shard that has received a subtree says which text is current again`() async throws {
        try await ProcessFixture.run { fixture in
            for node in 1...2 { try await fixture.startNode(node) }
            try await ShellScript.run(
                """
                export MNEME_ENDPOINTS=\(fixture.http(1))
                mneme fleet add s2 \(fixture.http(2))
                mneme fleet place shop --shard s2
                old=$(mneme remember -n shop Alpha --json | jq -r .id)
                says "$old is current again" mneme delete $(mneme correct $old Beta --json | jq -r .id)
                """, in: fixture.path)
        }
    }

    @Test func `resolve warns of a winner that expires first`() async throws {
        try await HookMemoryTests().shell(
            """
            mneme remember Alpha
            mneme store -T Beta -c Beta --tier mid
            says 'mneme promote' mneme resolve $(holder Beta) $(holder Alpha)
            """)
    }

    @Test func `a legacy key that is not valid stops the server, and a misplaced one is reported`() async throws {
        try await HookMemoryTests().shell(
            #"""
            ln -s "$executable" ai-memory
            mkdir -p ~/.config/ai-memory
            printf '[ttl]\napi_key = "secret"\n' > ~/.config/ai-memory/config.toml
            says 'api_key must come before' ./ai-memory list
            echo 'api_key = secret' > ~/.config/ai-memory/config.toml
            fails 'write the key' env -u MNEME_ENDPOINTS timeout 20 ./ai-memory serve --port 0
            """#)
    }
}
