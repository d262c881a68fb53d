import Testing

/// Tests the checks of `prelude.sh`, with a shell in the place of `mneme`.
@Suite struct ShellScriptTests {
    private func expect(_ script: String, passes: Bool) async throws {
        try await ProcessFixture.run { fixture in
            let failure = try await ShellScript.failure(of: script, in: fixture.path, executable: "/bin/sh")
            #expect((failure == nil) == passes, "\(failure ?? "it passed")")
        }
    }

    @Test(arguments: [
        "mneme -c 'kill -KILL $$' | lacks secret",
        "mneme -c 'exit 1' | lacks secret",
        "mneme -c 'echo secret' | lacks secret",
        "lacks secret missing-file",
        "says stored mneme -c 'echo stored; kill -KILL $$'",
        "fails denied mneme -c 'echo denied; kill -KILL $$'",
        "fails denied mneme -c 'echo denied'",
        "fails 'not found' misspelled-command",
        "mneme -c 'kill -KILL $$' || true",
        "test -z \"$(mneme -c 'kill -KILL $$')\"",
    ])
    func `a crash or an unmet check fails the script`(script: String) async throws {
        try await expect(script + "\ntrue", passes: false)
    }

    @Test func `checks that are met pass`() async throws {
        try await expect(
            """
            mneme -c 'echo public' | lacks secret
            fails denied mneme -c 'echo denied; exit 1'
            says stored mneme -c 'echo stored'
            lacks denied said
            """, passes: true)
    }
}
