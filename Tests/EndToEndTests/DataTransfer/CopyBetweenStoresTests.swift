import Testing

/// What an export and the sync daemon carry from one store to another, and what they say about the rest.
struct CopyBetweenStoresTests {
    /// `a` and `b` run a command on each of two stores. Both have the memory `$id`, which is pinned.
    private func shell(_ lines: String) async throws {
        try await MnemePair.run { pair in
            for index in 0..<2 {
                await pair.stop(index)
                try await pair.start(index, peers: [])
            }
            let head = #"""
                a() { mneme "$@" --endpoints \#(pair.url(0)); }
                b() { mneme "$@" --endpoints \#(pair.url(1)); }
                peer=\#(pair.url(1))
                rank() { $1 export | jq -c '.memories[0] | [.priority, .confidence]'; }
                id=$(a remember 'The port is 8080' -n shop --json | jq -r .id); a update $id --priority 10
                a export > a.json; says 'carries no removals' b import a.json

                """#
            try await ShellScript.run(head + lines, in: pair.directory)
        }
    }

    @Test func `the later row of an export lowers priority and confidence, and a line without them keeps them`()
        async throws
    {
        try await shell(
            #"""
            a update $id --priority 3 --confidence 0.5; a export > a.json; b export > b.json
            a import b.json; [ "$(rank a)" = '[3,0.5]' ]
            b import a.json; [ "$(rank b)" = '[3,0.5]' ]
            jq -c '.memories[0] | {id, namespace, title, content: "The port is 9090"}' a.json > line.jsonl
            says 'replaced 1' b import line.jsonl --on-conflict replace; [ "$(rank b)" = '[3,0.5]' ]
            """#)
    }

    @Test func `an import keeps what the file has forgotten, and names it`() async throws {
        try await shell(
            #"""
            a forget $id; a export > a.json
            says "kept 'The port is 8080' in shop ($id), which the file has forgotten" b import a.json
            says 8080 b list; [ $(b export | jq '.archived | length') = 0 ]
            """#)
    }
}
