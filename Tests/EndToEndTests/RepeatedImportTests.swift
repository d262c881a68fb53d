import Testing

/// Importing an export into the store from which it came.
struct RepeatedImportTests {
    @Test func `removed memories are named when they return, or left out on request`() async throws {
        try await HookMemoryTests().shell(
            #"""
            for text in quokka wombat numbat koala; do mneme remember $text; done
            mneme link $(holder quokka) $(holder koala)
            archived=$(holder numbat)
            mneme forget $archived
            mneme export > all.json
            mneme erase $(holder quokka) $archived
            mneme forget $(holder wombat)
            says 'created 0, replaced 0, unchanged 1, skipped 2' mneme import all.json --skip-removed
            grep '0 errors' said
            lacks 'uokka\|umbat' ~/n1
            says "brought back 'quokka' in shop .*deleted or erased" mneme import all.json
            grep "brought back 'numbat'" said
            grep "brought back 'wombat' in shop .*forgotten" said
            grep 'created 2' said
            mneme import all.json 2>&1 | lacks 'brought back'
            """#)
    }

    @Test func `a purged memory counts as removed`() async throws {
        try await HookMemoryTests().shell(
            """
            mneme remember quokka
            mneme export > all.json
            mneme forget $(holder quokka)
            mneme archive purge
            says 'created 0, .*skipped 1' mneme import all.json --skip-removed
            says "brought back 'quokka'" mneme import all.json
            """)
    }

    @Test func `spaces around a title change no memory, and are named in a new one`() async throws {
        try await HookMemoryTests().shell(
            #"""
            mneme store -T Rota -c Mondays
            mneme export | jq '.memories[0].title = "Rota "' > all.json
            says 'replaced 0, unchanged 1' mneme import all.json
            jq '.memories[0] += {id: "other", namespace: "other"}' all.json |
              says "'Rota ' (other) begins or ends" mneme import -
            """#)
    }

    @Test func `a list that no export has is named`() async throws {
        try await HookMemoryTests().shell(
            #"""
            echo '{"memories":[],"pending_actions":[{}]}' | says "not imported: 1 rows .* 'pending_actions'" mneme import -
            """#)
    }
}
