import Foundation
import ShimState
import Testing

/// What operators and clients are told while the syncs of real nodes hang.
@Suite(.timeLimit(.minutes(3))) struct HungDiskTests {
    /// Starts a node whose syncs in one folder of its data directory can be made to hang.
    private func start(_ id: Int, _ words: String, folder: String, _ fixture: ProcessFixture) throws -> MnemeProcess {
        let library = URL(fileURLWithPath: MnemeProcess.executable).deletingLastPathComponent().path + "/libDiskShim.so"
        let shim = "\(DISK_SHIM_DATA_VARIABLE)=$PWD/n\(id)/\(folder) \(DISK_SHIM_STATE_VARIABLE)=$PWD/shim\(id)"
        return try fixture.serve(
            id, words, before: "mkdir -p n\(id)/\(folder) shim\(id); exec env LD_PRELOAD='\(library)' \(shim)")
    }

    private func setDisk(_ id: Int, hangs: Bool, _ fixture: ProcessFixture) throws {
        try setDisk(id, syncMilliseconds: hangs ? 600_000 : 0, fixture)
    }

    private func setDisk(_ id: Int, syncMilliseconds: Int, _ fixture: ProcessFixture) throws {
        var faults = disk_shim_faults()
        faults.sync_stall_milliseconds = numericCast(syncMilliseconds)
        try #require(disk_shim_faults_write("\(fixture.path)/shim\(id)", &faults) == 0)
    }

    private func check(_ lines: String, through id: Int, _ fixture: ProcessFixture) async throws {
        let head = """
            export MNEME_ENDPOINTS=\(fixture.http(id))
            get() { curl -s --noproxy '*' --max-time 20 "$MNEME_ENDPOINTS$1" "${@:2}"; }
            soon() { until "$@"; do sleep 0.3; done; }

            """
        try await ShellScript.run(head + lines, in: fixture.path)
    }

    @Test func `one hung log degrades a cluster, two make it unavailable, and it recovers`() async throws {
        try await ProcessFixture.run { fixture in
            let peers = (1...3).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
            let nodes = try (1...3).map {
                try start($0, "--node-id \($0) --election-timeout-ms 1500 \(peers)", folder: "log", fixture)
            }
            try await check(
                """
                soon mneme cluster status --check
                mneme cluster transfer 2
                mneme cluster transfer 1
                soon mneme cluster status --check
                """, through: 1, fixture)
            #expect(nodes[1].text.contains(/stepped down as leader of term \d+: a transfer was requested/))
            #expect(nodes[2].text.contains("node 1 is the leader of term"))

            try setDisk(3, hangs: true, fixture)
            try await check("fails 'too few voters of the new' mneme cluster remove 2", through: 2, fixture)
            try await check(
                """
                soon fails 'degraded: node 3 is not completing writes to its log' mneme cluster status --check
                fails 'node 3 is not completing' mneme cluster remove 2 --timeout 3
                says 'mneme_cluster_failures_tolerated.* 0' get /metrics
                mneme store -T second -c text
                """, through: 1, fixture)
            try await check(
                """
                says 'mneme_storage_problem.*log_stalled.* 1' get /metrics
                fails 'problem  *disk  *the log is stalled' mneme doctor
                says 'this node is behind' get /api/v1/memories -H 'X-Max-Wait-Ms: 300'
                says 'disk is stalled, and nothing was written' get /api/v1/forget --json '{"namespace": "n"}'
                says catching_up get '/readyz?allow_busy=true'
                """, through: 3, fixture)
            #expect(nodes[2].text.contains("the log is stalled"))

            try setDisk(2, hangs: true, fixture)
            try await check(
                """
                fails . mneme store -T third -c text --timeout 1
                soon fails 'unavailable: node 2 is not completing' mneme cluster status --check
                fails 'problem  *cluster  *node 2' mneme doctor
                says 'mneme_cluster_available.* 0' get /metrics
                says no_leader get /readyz
                """, through: 1, fixture)

            for id in 2...3 { try setDisk(id, hangs: false, fixture) }
            try await check("soon mneme cluster status --check", through: 3, fixture)
        }
    }

    @Test func `small forgets do not wait for each other's syncs`() async throws {
        try await ProcessFixture.run { fixture in
            _ = try start(1, "--election-timeout-ms 10000", folder: "log", fixture)
            try await check("soon mneme store -T first -c text", through: 1, fixture)
            try setDisk(1, hangs: true, fixture)
            try await check(
                """
                for number in {1..10}; do
                  get /api/v1/forget --json '{"namespace": "n"}' -H 'X-Max-Wait-Ms: 2000' > response$number &
                done
                wait
                for number in {1..10}; do says 'outcome unknown' cat response$number; done
                """, through: 1, fixture)
        }
    }

    @Test func `a large write that has timed out keeps its room until it has left the log`() async throws {
        try await ProcessFixture.run { fixture in
            _ = try start(1, "--election-timeout-ms 10000", folder: "log", fixture)
            try await check("soon mneme store -T first -c text", through: 1, fixture)
            try setDisk(1, hangs: true, fixture)
            try await check(
                """
                printf '{"title": "a", "content": "b"%300000s}' '' > large
                says 'outcome unknown' get /api/v1/memories --json @large -H 'X-Max-Wait-Ms: 500'
                says 'nothing was written' get /api/v1/memories --json @large -H 'X-Max-Wait-Ms: 500'
                """, through: 1, fixture)
            try setDisk(1, hangs: false, fixture)
            try await check(#"says '"id"' get /api/v1/memories --json @large"#, through: 1, fixture)
        }
    }

    @Test func `a node with a backlog is ready only for a probe that allows it`() async throws {
        try await ProcessFixture.run { fixture in
            _ = try start(1, "--checkpoint-bytes 1 --election-timeout-ms 10000", folder: "store", fixture)
            try await check("soon mneme cluster status --check", through: 1, fixture)
            try setDisk(1, syncMilliseconds: 1_500, fixture)
            try await check(
                """
                backlog() {
                  get /api/v1/memories --json '{"title": "a", "content": "b"}' -H 'X-Max-Wait-Ms: 100'
                  says 'backlog.*catching_up' get /readyz && get '/readyz?allow_busy=true' > allowed &&
                    says '"busy":true' get /cluster/v1/status
                }
                soon backlog
                says '"ok"' cat allowed
                """, through: 1, fixture)
            try setDisk(1, hangs: false, fixture)
        }
    }

    @Test func `a node whose database hangs still serves its status and metrics`() async throws {
        try await ProcessFixture.run { fixture in
            let node = try start(1, "--checkpoint-bytes 1", folder: "store", fixture)
            try await check("soon mneme store -T first -c text", through: 1, fixture)
            try setDisk(1, hangs: true, fixture)
            try await check(
                """
                soon fails . mneme store -T second -c text --timeout 1
                soon fails 'unavailable: node 1 is not applying' mneme cluster status --check
                says 'mneme_storage_problem.*apply_stalled.* 1' get /metrics
                fails 'problem  *disk  *the database is stalled' mneme doctor
                """, through: 1, fixture)
            #expect(node.text.contains("the database is stalled"))
        }
    }
}
