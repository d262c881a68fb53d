import Client
import ClusterTools
import Foundation
import JSON
import Posix
import ShimState
import TestSupport
import Testing

/// Expiry on a single node that is stopped, suspended and restarted under clocks that the test controls.
@Suite struct AgreedTimeEndToEndTests {
    private static let hour: Int64 = 3_600
    private static let day = 24 * hour

    private final class ClockFixture {
        let directory: TemporaryDirectory
        var node: SingleNode?
        private var starts = 0

        init() throws { directory = try TemporaryDirectory(prefix: "mneme-agreed-time") }

        /// - Parameter steady: The offset of the monotonic clock. A suspend advances it together with the wall clock.
        func setClock(_ seconds: Int64, steady: Int64 = 0) {
            var setting = clock_shim_setting()
            setting.wall_offset = seconds * 1_000_000_000
            setting.steady_offset = steady * 1_000_000_000
            #expect(clock_shim_set(directory.path + "/clock", &setting) == 0)
        }

        func restart(clock seconds: Int64) async throws {
            await node?.stop()
            setClock(seconds)
            starts += 1
            let library = URL(fileURLWithPath: MnemeProcess.executable).deletingLastPathComponent().path
            node = try await SingleNode.start(
                data: directory.path + "/data", output: directory.path + "/\(starts).log",
                environment: [
                    "LD_PRELOAD": library + "/libClockShim.so", CLOCK_SHIM_STATE_VARIABLE: directory.path + "/clock",
                ])
        }

        /// Uses a new connection. When the monotonic clock jumps, the node closes the open ones as idle, and may do so
        /// while a request is being sent.
        func send(_ method: String, _ target: String, _ body: JSONValue? = nil) async throws -> JSONValue {
            let client = MemoryClient(endpoints: try #require(node).client.endpoints)
            let request = ClientRequest(method: method, target: target, body: body?.encoded())
            return try JSONValue.parse(await client.sendOnce(request, to: 0).response.bodyBytes)
        }

        /// Stores a memory of the tier `short`, which expires after six hours.
        @discardableResult
        func store(_ title: String, expiresAt: JSONValue = .null) async throws -> JSONValue {
            try await send(
                "POST", "/api/v1/memories",
                ["title": .string(title), "content": "text", "tier": "short", "expires_at": expiresAt])
        }

        func titles(_ list: String, _ key: String) async throws -> [String] {
            try await send("GET", "/api/v1/" + list)[key]?.arrayValue?.compactMap { $0["title"]?.stringValue } ?? []
        }
        func listed() async throws -> [String] { try await titles("memories", "memories") }
        func archived() async throws -> [String] { try await titles("archive", "archived") }
        func collect() async throws -> JSONValue { try await send("POST", "/api/v1/gc") }

        /// Runs GC and returns the archived titles. It ignores GC's count, because the node's own GC may run first.
        func archivedByCollection() async throws -> [String] {
            #expect(try await collect()["deferred"] == nil)
            return try await archived().sorted()
        }

        func waitForAgreement() async throws {
            try await waitUntil("the clocks are compared", within: .seconds(60)) {
                try await send("GET", "/cluster/v1/status")["clock"]?["agreed_seconds_ago"]?.integerValue != nil
            }
        }
    }

    /// Runs `body` on a node that has agreed on the correct time and holds a short-tier memory titled `old`.
    private func withNode(_ body: (ClockFixture) async throws -> Void) async throws {
        let fixture = try ClockFixture()
        var failure: (any Error)?
        do {
            try await fixture.restart(clock: 0)
            try await fixture.waitForAgreement()
            try await fixture.store("old")
            try await body(fixture)
        } catch {
            failure = error
        }
        await fixture.node?.stop()
        try fixture.directory.remove()
        if let failure { throw failure }
    }

    @Test func `the first call after downtime or a suspend expires memories as a running node would`() async throws {
        try await withNode { fixture in
            try await fixture.restart(clock: Self.day)
            #expect(try await fixture.archivedByCollection() == ["old"])
            let first = try await fixture.store("plan")["id"]
            try await fixture.restart(clock: 2 * Self.day)
            #expect(try await fixture.store("plan")["id"] != first)
            #expect(try await fixture.archived().sorted() == ["old", "plan"])
            fixture.setClock(3 * Self.day, steady: Self.day)
            #expect(try await fixture.archivedByCollection() == ["old", "plan", "plan"])
        }
    }

    @Test func `clock probation after nine days down survives a restart, then GC runs automatically`() async throws {
        try await withNode { fixture in
            try await fixture.store("plan")
            try await fixture.restart(clock: 9 * Self.day)
            try await fixture.store("plan")
            #expect(try await fixture.archived() == ["plan"])
            #expect(try await fixture.collect()["deferred"]?.stringValue?.contains("trusts its clock again") == true)
            try await fixture.restart(clock: 9 * Self.day + 660)
            try await waitUntil("the node runs GC", within: .seconds(60)) {
                try await fixture.archived().contains("old")
            }
        }
    }

    @Test func `memories that expired under a clock set ahead are restored once the clock is correct`() async throws {
        try await withNode { fixture in
            try await fixture.restart(clock: 3 * Self.day)
            #expect(try await fixture.archivedByCollection() == ["old"])
            try await fixture.restart(clock: 0)
            let tomorrow = JSONValue.string(Date(timeIntervalSinceNow: 86_400).ISO8601Format())
            let refusal = try await fixture.store("new", expiresAt: tomorrow)["error"]?.stringValue ?? ""
            #expect(refusal.hasPrefix("expires_at is in the past") && refusal.contains("clock"), "\(refusal)")
            #expect(try await fixture.collect()["deferred"] != nil)
            try await fixture.restart(clock: 660)
            try await waitUntil("the memory is back", within: .seconds(60)) { try await fixture.listed() == ["old"] }
            #expect(try await fixture.archived().isEmpty)
            #expect(try await fixture.store("new", expiresAt: tomorrow)["id"] != nil)
        }
    }

    @Test func `a key created after a clock jump gets its full TTL`() async throws {
        try await withNode { fixture in
            fixture.setClock(9 * Self.hour)
            let request: JSONValue = [
                "agent_id": "ada", "grants": [["may": ["admin"], "in": "**"]], "ttl_secs": 3_600,
            ]
            let key = try await fixture.send("POST", "/cluster/v1/keys", request)
            let halfAnHourAhead = Date(timeIntervalSinceNow: 9.5 * 3_600).ISO8601Format()
            #expect(key["expires_at"]?.stringValue ?? "" > halfAnHourAhead, "\(key.text)")
        }
    }

    @Test func `a memory stored after a clock jump gets its full TTL`() async throws {
        try await withNode { fixture in
            fixture.setClock(9 * Self.hour)
            try await fixture.store("new")
            #expect(try await fixture.collect()["expired_deleted"] == 0)
            try await fixture.restart(clock: 9 * Self.hour)
            #expect(try await fixture.listed() == ["new"])
        }
    }
}
