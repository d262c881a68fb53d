import Testing

/// Keeping a folder of notes in step with `mneme mine`.
struct NoteCommandTests {
    /// Runs a script in a repository that has three notes in `docs`, and a clone of it in `../copy`.
    private func shell(_ lines: String) async throws {
        try await HookMemoryTests().shell(
            #"""
            texts() { mneme list -n notes --json | jq -r '[.memories[].content | rtrimstr("\n")] | sort | join(" ")'; }
            terminal() { env -u NO_COLOR TERM=xterm script -qec "'$executable' $*" /dev/null; }
            mkdir docs
            for name in alpha beta gamma; do echo $name > docs/$name.md; done
            git add docs
            git -c user.name=test -c user.email=test@example.com commit -qm notes
            git clone -q . ../copy

            """# + lines)
    }

    @Test func `another checkout updates the same notes, and prunes those that are gone or empty`() async throws {
        try await shell(
            """
            echo other > docs-other.md
            mneme mine docs docs-other.md
            cd ../copy
            echo changed > docs/alpha.md; rm docs/beta.md; : > docs/gamma.md
            says 'copy/docs/beta.md' mneme mine docs --prune --dry-run
            [ "$(texts)" = 'alpha beta gamma other' ]
            says 'gone or empty: 2 (--prune' mneme mine docs
            [ "$(texts)" = 'beta changed gamma other' ]
            says 'memories archived: 2' mneme mine docs/ --prune
            [ "$(texts)" = 'changed other' ]
            before=$(mneme audit)
            touch -d tomorrow docs/alpha.md
            mneme mine docs --prune
            [ "$(mneme audit)" = "$before" ]
            """)
    }

    @Test func `nothing is pruned after an error, in another project, or if it was edited`() async throws {
        try await shell(
            #"""
            mneme mine docs
            mneme update $(holder beta) -c mine
            rm -r docs
            fails docs mneme mine docs --prune
            mkdir docs
            fails 'found no' mneme mine docs --prune
            echo alpha > docs/moved.md; printf '\xff' > docs/gamma2.md
            fails 'nothing is pruned' mneme mine docs --prune
            git -C ../copy remote set-url origin git@example.com:other/shop.git
            rm ../copy/docs/{beta,gamma}.md docs/gamma2.md
            mneme mine ../copy/docs --prune
            [ "$(texts)" = 'alpha alpha gamma mine' ]
            mneme mine docs --prune
            [ "$(texts)" = 'alpha alpha mine' ]
            """#)
    }

    @Test func `notes with absolute ids are recognized, and so are those of an earlier remote`() async throws {
        try await shell(
            """
            mv .git hidden; mv ../copy/.git ../copy/hidden
            mneme mine docs ../copy/docs
            mv hidden .git; mv ../copy/hidden ../copy/.git
            echo changed > docs/alpha.md; rm docs/beta.md
            mneme mine docs --prune
            [ "$(texts)" = 'changed gamma' ]
            git remote add origin git@example.com:acme/shop.git
            echo again > docs/alpha.md
            mneme mine docs
            [ "$(texts)" = 'again gamma' ]
            """)
    }

    @Test func `a note is shown with its present title and date, and the passage that answers`() async throws {
        try await shell(
            #"""
            printf '# Use MongoDB\r\n\r\n* **Date:** 5 Jan 2024\r\n' > choice.md
            mneme mine choice.md -n shop
            { printf -- '---\ndate: 2026-02-03 # decided\n---\n# Use PostgreSQL\n'; seq 900; echo 'Port 5433'; } > choice.md
            mneme mine choice.md -n shop
            says '2026-02-03 Use PostgreSQL:' hook s SessionStart '"source":"startup"'
            says 'Port 5433' terminal recall port
            mneme list --json | jq -e '.memories[0] | .title == "Use MongoDB" and .created_at[:10] == "2024-01-05"'
            mneme update $(holder 5433) --title Database
            mneme get $(holder 5433) --json > renamed
            lacks MongoDB renamed
            jq -e '[.memory.metadata.mined_title[]] == [null]' renamed
            echo more >> choice.md
            mneme mine choice.md -n shop
            says Database mneme list
            echo 'Date: 01/02/2024' > vague.md
            says 'vague.md.*01/02/2024' mneme mine vague.md
            """#)
    }
}
