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
            mneme erase $archived
            mneme delete $(holder quokka)
            mneme forget $(holder wombat)
            says 'created 0, replaced 0, unchanged 1, skipped 2' mneme import all.json --skip-removed
            grep '0 errors' said
            says "brought back 'quokka' in shop .*deleted" mneme import all.json
            grep "$archived.*erased here" said
            lacks 'umbat' ~/n1
            grep "brought back 'wombat' in shop .*forgotten" said
            grep 'created 2' said
            mneme import all.json 2>&1 | lacks 'brought back'
            """#)
    }

    @Test func `rows without an id are known by their titles, and doubted after an erasure`() async throws {
        try await HookMemoryTests().shell(
            #"""
            printf '{"content":"%s","namespace":"%s"}\n' quokka ann wombat bob numbat bob koala bob > rows.jsonl
            echo '{"content":"dingo","namespace":"bob","id":"own"}' >> rows.jsonl
            mneme import rows.jsonl
            id() { mneme export | jq -r ".memories[] | select(.content == \"$1\") | .id"; }
            mneme erase --namespace ann --yes
            mneme forget $(id wombat)
            mneme delete $(id numbat)
            mneme delete own
            says 'created 0, replaced 0, unchanged 1, skipped 4' mneme import rows.jsonl --skip-removed
            grep '0 errors' said
            grep 'line 1: .*it has no id, and memories were erased in ann' said
            lacks uokka ~/n1
            head -4 rows.jsonl | says 'memories were erased in ann, and rows without an id may have' mneme import -
            grep "brought back 'wombat' in bob .*forgotten" said
            grep "brought back 'numbat' in bob .*deleted" said
            lacks 'koala\|erased in bob' said
            head -4 rows.jsonl | mneme import - 2>&1 | lacks warning
            """#)
    }

    @Test(arguments: ["mneme erase --namespace users/ann --yes", "mneme records erase users/ann drink --yes"])
    func `erased records are left out unless a flag asks for them`(erase: String) async throws {
        try await HookMemoryTests().shell(
            #"""
            mneme records put users/ann drink '"quokka"'
            mneme records put users/bob drink '"tea"'
            mneme records put shop hours '"nine"'
            mneme export > all.json
            mneme records delete shop hours
            mneme erase --namespace users/eve --yes
            mneme import all.json 2>&1 | lacks warning
            mneme records delete shop hours
            \#(erase)
            says 'records: created 1, replaced 0, unchanged 1, skipped 1' mneme import all.json
            grep 'records were erased in users.* were left out' said
            lacks quokka ~/n1
            says 'records: created 1' mneme import all.json --all-records
            mneme import all.json 2>&1 | lacks warning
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

    @Test func `a purged row without an id is doubted`() async throws {
        try await HookMemoryTests().shell(
            #"""
            echo '{"content":"quokka"}' > rows.jsonl
            mneme import rows.jsonl
            mneme forget $(holder quokka)
            mneme archive purge
            says 'created 0, .*skipped 1' mneme import rows.jsonl --skip-removed
            says 'may have brought them back' mneme import rows.jsonl
            """#)
    }

    @Test func `an erased value does not replace the next one of its key`() async throws {
        try await HookMemoryTests().shell(
            #"""
            mneme records put users/ann drink '"quokka"'
            mneme export > all.json
            mneme records erase users/ann drink --yes
            mneme records put users/ann drink '"tea"'
            for rule in newer replace; do
              says 'were left out' mneme import all.json --on-conflict $rule
            done
            lacks quokka ~/n1
            says 'records: created 0, replaced 1' mneme import all.json --on-conflict replace --all-records
            """#)
    }

    @Test func `an erased text does not replace the next one of its title`() async throws {
        try await HookMemoryTests().shell(
            #"""
            echo '{"title":"Drink","content":"quokka"}' > rows.jsonl
            mneme import rows.jsonl
            mneme erase $(holder quokka)
            mneme store -T Drink -c tea
            for rule in skip replace; do
              says 'replaced 0, .*skipped 1' mneme import rows.jsonl --skip-removed --on-conflict $rule
            done
            lacks quokka ~/n1
            """#)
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

    @Test func `errors that differ only in a number are printed once`() async throws {
        try await HookMemoryTests().shell(
            #"""
            printf '{"content":"tea","date":"0%s/07/2024"}\n' 1 2 3 > rows.jsonl
            fails 'the same as for line 1, in 2 more: 2 to 3' mneme import rows.jsonl
            [ $(grep -c 'is ambiguous' said) = 1 ]
            """#)
    }

    @Test func `a list that no export has is named`() async throws {
        try await HookMemoryTests().shell(
            #"""
            echo '{"memories":[],"pending_actions":[{}]}' | says "not imported: 1 rows .* 'pending_actions'" mneme import -
            """#)
    }
}
