import Testing

/// Capture of transcripts that are damaged or unknown, or that an earlier release has misread.
struct CapturedTranscriptTests {
    private func shell(_ lines: String) async throws {
        try await HookMemoryTests().shell("mneme mcp install --client claude --capture\n" + lines)
    }

    @Test(arguments: ["sed -i 1,2d", "sed -i 3,4d", "sed -i '2s/.$//'"])
    func `a damaged transcript does not shorten the stored conversation`(damage: String) async throws {
        try await shell(
            """
            for text in One Two Three Four; do say user $text; done
            stop
            cp s.jsonl whole
            \(damage) s.jsonl
            stop
            say user Five
            stop
            for text in One Two Three Four Five; do [ "$(grep -o "]: $text" stored | wc -l)" = 1 ]; done
            tail -1 s.jsonl >> whole
            mv whole s.jsonl
            stop
            grep -q 'One[^"]*Two[^"]*Three[^"]*Four[^"]*Five' stored
            lacks 'part 2' stored
            """)
    }

    @Test func `a retry sends only what had been said, and only to the same project`() async throws {
        try await shell(
            """
            git remote add origin git@git.test:acme/shop
            say user One
            say assistant Noted
            fails 'is sent again' mneme mcp capture --queue q --timeout 1 --endpoints unix:$HOME/none s.jsonl
            say user Private
            git remote set-url origin git@git.test:globex/billing
            mneme mcp capture --queue q --retry s.jsonl | lacks .
            git remote set-url origin git@git.test:acme/shop
            mneme mcp capture --queue q --retry s.jsonl | grep '2 kept'
            """)
    }

    @Test func `a turn that is taken back and repeated is stored, and text that was edited out is not`() async throws {
        try await shell(
            """
            for text in yes no yes; do
              parent=
              say user $text
              say assistant swordfish
              stop
              grep -q "]: $text" stored
            done
            mneme update $(holder swordfish) --content Edited
            say user Thanks
            stop
            lacks swordfish stored
            grep -q Thanks stored
            """)
    }

    @Test func `a transcript of an unknown format is reported, and an empty one is not`() async throws {
        try await shell(
            """
            echo '{"type":"mode","sessionId":"s"}' > s.jsonl
            mneme mcp capture s.jsonl
            echo '{"type":"turn","sessionId":"s","words":"Hello"}' >> s.jsonl
            fails 'format may have changed' mneme mcp capture s.jsonl
            """)
    }

    @Test func `the commands of doctor erase a client's stored text, and keep the turns`() async throws {
        try await shell(
            #"""
            say user One
            say assistant Noted
            say user 'SessionStart hook additional context: swordfish'
            capture
            say user Private
            mkdir -p ~/.claude/projects/shop
            sed '3s/^{/{"type":"api-request-blob",/' s.jsonl > ~/.claude/projects/shop/s.jsonl
            mneme update $(holder One) --tags keep
            mneme doctor | lacks 'own text'
            mneme export | sed s/mined_version/other/ > all.json
            port=${MNEME_ENDPOINTS##*:}
            elsewhere
            mneme import all.json
            mneme doctor --connection personal --port $port | sed -n 's/.*-> mneme mine/mneme mine/p' > commands
            head -1 s.jsonl | fails 'lacks stored messages' mneme mine --clean -n shop/conversations -
            source ./commands
            mneme export > all.json
            lacks 'swordfish\|Private' all.json
            grep keep all.json
            grep 'One.*Noted' all.json
            """#)
    }

    @Test(arguments: ["true", "mneme personal stop"])
    func `doctor finds a client's text in the history of a deleted part`(stop: String) async throws {
        try await shell(
            #"""
            say user 'SessionStart hook additional context: swordfish'
            say assistant Noted
            mneme mine --min-messages 2 -n custom s.jsonl
            id=$(holder swordfish)
            mneme export | sed s/mined_version/other/ > all.json
            port=${MNEME_ENDPOINTS##*:}
            elsewhere
            mneme import all.json
            mneme delete $id
            \#(stop)
            mneme doctor --connection personal --port $port | grep -o "mneme erase .* $id" > commands
            source ./commands
            mneme doctor --connection personal --port $port | lacks 'own text'
            """#)
    }

    /// Stores a client's text in the namespace `custom` of the node, as 0.3.0 did.
    private static let legacyPart = """
        say user 'SessionStart hook additional context: swordfish'
        say assistant Noted
        mneme mine --min-messages 2 -n custom s.jsonl
        id=$(holder swordfish)
        mneme export | sed s/mined_version/other/ > all.json
        mneme delete $id
        sed -i "s/$id/legacy-part/" all.json
        mneme import all.json
        """

    @Test(arguments: ["mneme delete legacy-part", "mneme forget -n custom"])
    func `doctor searches a cluster's namespace that has no live part`(removal: String) async throws {
        try await shell(
            """
            \(Self.legacyPart)
            \(removal)
            mneme doctor > report
            grep 'mneme erase .*legacy-part' report
            lacks 'store is large' report
            """)
    }

    @Test func `doctor says what it leaves out of a large cluster, and how to include it`() async throws {
        try await shell(
            """
            \(Self.legacyPart)
            mneme delete legacy-part
            mkdir notes
            for note in $(seq 1001); do echo "Fact $note" > notes/$note.md; done
            mneme mine notes -n notes
            mneme forget -n notes
            mneme doctor | grep 'store is large.*mneme mine -n NAME'
            mneme mine --min-messages 2 -n custom s.jsonl
            mneme doctor | grep 'mneme erase .*legacy-part'
            """)
    }

    @Test func `the commands of doctor erase a summary of Codex, and keep the turns`() async throws {
        try await shell(
            #"""
            echo '{"type":"session_meta","payload":{"id":"s"}}' > s.jsonl
            printf '{"type":"response_item","payload":{"type":"message","role":"%s","content":"%s"}}\n' \
              user One assistant swordfish assistant Noted >> s.jsonl
            capture
            mneme export | sed s/mined_version/other/ > all.json
            port=${MNEME_ENDPOINTS##*:}
            elsewhere
            mneme import all.json
            mkdir -p ~/.codex/sessions/2026
            rollout=~/.codex/sessions/2026/rollout-2026-03-09T10-15-00-s.jsonl
            cp s.jsonl $rollout
            mneme doctor --connection personal --port $port | lacks 'own text'
            sed -i '3s/^{/{"metadata":{"compaction_output":true},/' $rollout
            mneme doctor --connection personal --port $port | grep -o 'mneme mine --clean.*' > commands
            source ./commands
            mneme export > all.json
            lacks swordfish all.json
            grep 'One.*Noted' all.json
            mneme doctor --connection personal --port $port | lacks 'own text'
            """#)
    }

    @Test func `doctor finds a summary in a file that an edit has replaced, and warns of archived turns`() async throws
    {
        try await shell(
            #"""
            turns() {
              echo '{"type":"session_meta","payload":{"id":"s"}}'
              printf '{"type":"response_item","payload":{"type":"message","role":"%s","content":"%s"}}\n' "$@"
            }
            turns user One assistant swordfish > s.jsonl
            capture
            mneme export | sed s/mined_version/other/ > all.json
            port=${MNEME_ENDPOINTS##*:}
            elsewhere
            mneme import all.json
            mkdir -p ~/.codex/sessions
            rollout=~/.codex/sessions/rollout-2026-03-09T10-15-00-s
            sed '3s/^{/{"metadata":{"compaction_output":true},/' s.jsonl > $rollout.jsonl
            turns user Two assistant Noted > ${rollout}_edit.jsonl
            mneme doctor --connection personal --port $port | grep 'mine --clean.*_edit'
            mneme forget -n shop/conversations
            mneme doctor --connection personal --port $port | grep 'copy what you need'
            """#)
    }
}
