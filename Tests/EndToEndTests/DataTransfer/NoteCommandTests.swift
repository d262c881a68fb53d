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
            says '2026-02-03 choice.md: ' hook s SessionStart '"source":"startup"'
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

    @Test func `files that Git ignores are left out and counted, and earlier copies are named`() async throws {
        try await shell(
            #"""
            mkdir -p private docs/inner
            git init -q docs/inner
            for path in CLAUDE.local private/diary 'docs/é x.local' docs/inner/own; do echo secret $path > "$path.md"; done
            ln -s ../CLAUDE.local.md docs/link.md
            printf '*.local.md\nprivate/\n' > .gitignore
            echo own.md > docs/inner/.gitignore
            says 'Git ignores, not read: 4 (--include-ignored' mneme mine .
            [ "$(texts)" = 'alpha beta gamma' ]
            fails 'found no .*Git ignores, not read: 1' mneme mine docs/inner
            mneme mine private CLAUDE.local.md
            says 'stored by an earlier run: 2' mneme mine . --prune
            grep "CLAUDE.local.md ($(holder CLAUDE))" said
            [ "$(texts)" = 'alpha beta gamma secret CLAUDE.local secret private/diary' ]
            mneme mine . --include-ignored --json | jq -e '.created == 2 and .ignored == []'
            fails 'stored by an earlier run: 1' mneme mine docs/inner
            grep "own.md ($(holder inner/own))" said
            fails 'cannot tell which files' env PATH=/nowhere "$executable" mine docs
            echo damaged > .git/HEAD
            fails 'cannot tell which files' mneme mine docs
            """#)
    }

    @Test func `ignored files are not read through a link, or from a Git hook`() async throws {
        try await shell(
            #"""
            mkdir private
            for path in CLAUDE.local private/diary; do echo secret > $path.md; done
            printf '*.local.md\nprivate/\n' > .gitignore
            ln -s ../CLAUDE.local.md docs/link.md
            ln -s ../private docs/folder
            says 'Git ignores, not read: 2' mneme mine docs
            echo secret > docs/own.local.md
            GIT_DIR=$PWD/.git mneme mine docs
            [ "$(texts)" = 'alpha beta gamma' ]
            """#)
    }

    @Test func `the notes of a removed worktree are pruned or archived`() async throws {
        try await shell(
            """
            git worktree add -q ../linked
            for name in alpha beta; do echo linked > ../linked/docs/$name.md; done
            mneme mine docs/alpha.md ../linked/docs
            mneme mine docs/alpha.md docs/gamma.md --json | jq -e '.gone == []'
            git worktree remove --force ../linked
            says 'different text from another checkout: 1' mneme mine docs --prune
            [ "$(texts)" = 'alpha beta gamma' ]
            mneme export | jq -e '.archived | length == 2'
            """)
    }

    @Test func `a note from another repository than the namespace's has that name in its path`() async throws {
        try await shell(
            #"""
            for name in api billing; do git init -q ../all/$name; echo port of $name > ../all/$name/README.md; done
            mneme mine ../all -n shop
            says 'is from billing/README.md' mneme search billing
            """#)
    }

    @Test(arguments: ["", "rm -rf ../copy; git worktree add -q ../copy"])
    func `the text of another checkout is archived, and the summary says so`(setup: String) async throws {
        try await shell(
            """
            \(setup)
            mneme mine docs
            echo edited > docs/beta.md
            mneme mine docs | lacks 'another checkout'
            cp docs/beta.md ../copy/docs
            echo changed > ../copy/docs/alpha.md
            says 'different text from another checkout: 1 .*its own -n' mneme mine ../copy/docs
            grep '0 new, 1 updated, 2 unchanged' said
            [ "$(texts)" = 'changed edited gamma' ]
            mneme export | jq -e '[.archived[].content] == ["alpha\\n"]'
            [ "$(cat "$(mneme get $(holder changed) --json | jq -r .memory.metadata.mined_path)")" = changed ]
            """)
    }

    @Test func `two checkouts in one run keep one memory each for a file that differs`() async throws {
        try await shell(
            """
            for text in one two; do
              echo $text > ../copy/docs/alpha.md
              mneme mine docs ../copy/docs --json | jq -e '.gone == [] and .replaced_other_checkout == []'
              [ "$(texts)" = "alpha beta gamma $text" ]
            done
            says 'copy/docs/alpha.md' mneme search two
            rm ../copy/docs/alpha.md
            mneme mine docs ../copy/docs --prune
            [ "$(texts)" = 'alpha beta gamma' ]
            """)
    }

    @Test func `every interface shows the file of a note`() async throws {
        try await shell(
            #"""
            mkdir api billing
            printf '# Setup\nPort 8001\n' > api/README.md
            printf '# Setup\nPort 8002\n' > billing/README.md
            mneme mine api billing -n shop
            says ' billing/README.md: # Setup' hook s SessionStart '"source":"startup"'
            lacks 'Setup (2)' said
            says 'billing/README.md: # Setup' terminal recall 8002
            for command in list 'search 8002' 'recall 8002'; do
              mneme $command 2> notes | lacks README
              grep 'is from billing/README.md' notes
            done
            says 'from billing/README.md, and returns' mneme forget $(holder 8002)
            says 'from 3 notes' terminal mine docs
            says 'from 3 conversations' mneme mine docs
            """#)
    }

    @Test func `a part of a note is not offered for a correction that would drop most of it`() async throws {
        try await shell(
            """
            seq -f 'The staging database has a table of orders for the year %g.' 2001 2020 > database.md
            mneme mine database.md -n shop
            mneme remember 'The staging database has a table of orders'
            mneme remember 'The staging database has no table of orders' --json | jq -e '.related | length == 1'
            """)
    }

    @Test func `a pruned note that had a priority of its own is named`() async throws {
        try await shell(
            """
            mneme mine docs
            mneme update $(holder alpha) --priority 10
            rm docs/alpha.md docs/beta.md
            says 'docs/alpha.md (priority 10)' mneme mine docs --prune
            lacks 'beta.md (priority' said
            """)
    }

    @Test func `the dates of a Logseq graph are read, and other dates get few warnings`() async throws {
        try await shell(
            """
            mkdir graph
            echo journal > graph/2024_03_09.md
            echo 'date:: 2024-03-09' > graph/page.md
            echo 'date:: [[Mar 9th, 2024]]' > graph/linked.md
            mneme mine graph 2> warnings
            lacks . warnings
            mneme list --json | jq -e '[.memories[].created_at[:10]] == ["2024-03-09", "2024-03-09", "2024-03-09"]'
            for n in $(seq 10); do echo "date:: 01/02/202$n" > graph/$n.md; done
            says 'warning: 7 more notes' mneme mine graph
            [ $(grep -c warning said) = 4 ]
            """)
    }
}
