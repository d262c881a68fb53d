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

    @Test func `a copy in another namespace is named`() async throws {
        try await HookMemoryTests().shell(
            """
            mneme remember -n users/ann quokka
            mneme promote $(holder quokka) --to-namespace users
            says 'not erased: .* derived' mneme erase --namespace users/ann --yes
            grep $(holder quokka) said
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
}
