import Testing

/// The cores that a real node finds.
@Suite struct CoreCountTests {
    @Test func `a node that is bound to one core counts no more`() async throws {
        try await ProcessFixture.run { fixture in
            let core = "$(grep Cpus_allowed_list /proc/self/status | grep -o '[0-9]*$')"
            try await fixture.serve(1, before: "exec taskset -c \(core)").untilReady()
            let status = "curl -s --noproxy '*' \(fixture.http(1))/cluster/v1/status"
            try await ShellScript.run("\(status) | jq -e '.resources.cpu_limit | . > 0 and . <= 1'", in: fixture.path)
        }
    }
}
