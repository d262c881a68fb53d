import Testing

/// `mneme erase --namespace`.
struct NamespaceErasureTests {
    @Test func `everything in the subtree leaves the files in one rewrite, and nothing else`() async throws {
        try await HookMemoryTests().shell(
            #"""
            for state in live archived deleted corrected; do mneme remember -n users/ann/chat "quokka $state"; done
            mneme forget $(holder archived)
            mneme delete $(holder deleted)
            mneme correct $(holder corrected) 'quokka new'
            seq -f '{"content":"quokka %g"}' 100 | mneme import - -n users/ann
            mneme records put users/ann/chat key '"quokka"'
            mneme records put '["users/ann"]' key '"quokka"'
            mneme remember -n users/anna neighbour
            mneme remember -n users/ann moved
            mneme update $(holder moved) -n team
            curl -fsS $MNEME_ENDPOINTS/api/v1/namespaces -H 'content-type: application/json' -H 'X-Agent-Id: admin' \
              -d '{"namespace":"users/ann","governance":{"write":"approve"}}'
            says queued mneme remember -n users/ann 'quokka waiting'
            fails 'needs --yes' mneme erase --namespace users/ann < /dev/null
            fails pattern mneme erase --namespace 'users/*' --yes
            grep -rq quokka ~/n1
            generation() { ls ~/n1/store | sed -n s/^generation-//p; }
            before=$(generation)
            echo y | says '^erased: users/ann (107 memories and requests, 2 live' mneme erase --namespace users/ann
            [ "$(grep -E 'not erased|warning' said | grep -Eo '[0-9a-f-]{36}|space')" = $(holder moved) ]
            lacks uokka ~/n1
            [ $(($(generation) - $before)) = 1 ]
            mneme list --json | jq -e '[.memories[].content] | sort == ["moved", "neighbour"]'
            """#)
    }

    @Test func `a copy in another namespace is erased, or named if it has changed`() async throws {
        try await HookMemoryTests().shell(
            """
            mneme remember -n users/ann quokka
            mneme promote $(holder quokka) --to-namespace users
            mneme remember -n users/ann wombat
            copy=$(mneme promote $(holder wombat) --to-namespace users --json | jq -r .clone_id)
            mneme update $copy -c numbat
            says 'also erased: .* a copy' mneme erase --namespace users/ann --yes
            grep "not erased: $copy, .* derived" said
            lacks quokka ~/n1
            """)
    }

    @Test func `in a fleet, a moved subtree is erased, and a memory that has left it stays`() async throws {
        // Tier: push
        try await ProcessFixture.run { fixture in
            for node in 1...2 { try await fixture.startNode(node) }
            try await ShellScript.run(
                """
                export MNEME_ENDPOINTS=\(fixture.http(1))
                mneme fleet add s2 \(fixture.http(2))
                id=$(mneme remember -n org/ann note --json | jq -r .id)
                mneme delete $id; mneme revert $id; mneme update $id -n org/team
                mneme remember -n org/ann quokka
                mneme records put org/ann/quokka key '"quokka"'
                mneme records put org/wombat key 1
                mneme fleet move org --to s2
                mneme export -n org/ann > ann.json
                jq -e '[.memories[].content, .records[].key] == ["quokka", "key"]' ann.json
                mneme import ann.json --skip-removed
                mneme erase --namespace org/ann --yes 2> said
                grep "not erased: $id" said
                mneme get $id
                lacks uokka n1 n2
                mneme records erase org/wombat --subtree --labels --yes
                lacks wombat n1 n2
                """, in: fixture.path)
        }
    }

    @Test func `the files are rewritten although an announced erasure never comes`() async throws {
        // Tier: push
        try await HookMemoryTests().shell(
            #"""
            mneme remember quokka
            curl -fsS $MNEME_ENDPOINTS/api/v2/memories/$(holder quokka)/erase -H 'content-type: application/json' \
              -d '{"more":true}' | jq -e '.nodes[0].state == "not started"'
            until says ^erased mneme erase --status; do sleep 1; done
            lacks uokka ~/n1
            """#)
    }

    @Test func `other spellings and the spaces of adapters are named with commands that erase them`() async throws {
        try await HookMemoryTests().shell(
            #"""
            for name in users/ann@example.com users/ann%40example.com/chat users/Ann@example.com; do
              mneme remember -n $name quokka
            done
            mneme delete $(mneme list -n users/Ann@example.com --json | jq -r '.memories[0].id')
            for space in langgraph/store/users/ann@example.com/facts langgraph/store/memories/ann@example.com \
              anthropic/memory/ann@example.com; do
              mneme records put $space key '"quokka"'
            done
            mneme remember -n users/ann%40example.com%2Fother wombat
            mneme remember -n users/joann@example.com wombat
            mneme records put langgraph/store/users/joann@example.com key '"wombat"'
            says '^erased: ' mneme erase --namespace users/ann@example.com --yes
            sed -n 's/.*not erased.* run: \(.*\)/\1 --yes/p' said > commands
            [ $(wc -l < commands) = 5 ]
            source commands
            lacks uokka ~/n1
            [ $(mneme export | jq '[.memories[], .records[]] | length') = 3 ]
            mneme erase --namespace users/ann@example.com --yes 2>&1 | lacks 'not erased'
            says '^nothing to erase: ' mneme erase --namespace joann@example.com --yes
            grep 'not erased: the namespace users/joann' said
            """#)
    }

    @Test func `an export of a namespace has its subtree, as far as the key may read it`() async throws {
        try await HookMemoryTests().shell(
            #"""
            for name in users/ann users/ann/chat users/anna users; do
              mneme remember -n $name "live $name"
              mneme forget $(mneme remember -n $name "archived $name" --json | jq -r .id)
              mneme records put $name key "\"$name\""
            done
            places() {
              mneme export "$@" |
                jq -r '[(.memories[], .archived[]).namespace, (.records[]?.json | fromjson)] | sort | join(" ")'
            }
            [ "$(places -n users/ann)" = "$(echo users/ann{,,} users/ann/chat{,,})" ]
            says 'ann has no memory' mneme export -n ann
            mneme export -n users/ann > ann.json
            lacks anna ann.json
            admin=$(mneme keys create --agent ada --may admin)
            key=$(mneme keys create --api-key $admin --agent bob --may read --in users/ann --in 'users/anna/**')
            [ "$(places -n users/ann --api-key $key)" = "$(echo users/ann{,,})" ]
            [ "$(places -n users --api-key $key)" = "$(echo users/ann{,,} users/anna{,,})" ]
            """#)
    }
}
