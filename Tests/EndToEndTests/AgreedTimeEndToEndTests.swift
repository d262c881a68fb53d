import Client
import ClusterTools
import Foundation
import JSON
import Posix
import ShimState
import Testing

/// A lone node that is stopped, suspended and started under clocks that the test sets.
@Suite struct AgreedTimeEndToEndTests {
    private static let hour: Int64 = 3_600
    private static let day = 24 * hour

    private final class Machine {
        let directory: TemporaryDirectory
        var node: SingleNode?
        private var starts = 0

        init() throws { directory = try TemporaryDirectory(prefix: "mneme-agreed-time") }

        /// - Parameter steady: a suspend moves the steady clock together with the wall clock.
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
            let library = URL(fileURLWithPath: RealCluster.executable).deletingLastPathComponent().path
            node = try await SingleNode.start(
                data: directory.path + "/data", output: directory.path + "/\(starts).log",
                environment: [
                    "LD_PRELOAD": library + "/libClockShim.so", CLOCK_SHIM_STATE_VARIABLE: directory.path + "/clock",
                ])
        }

        func send(_ method: String, _ target: String, _ body: JSONValue? = nil) async throws -> JSONValue {
            let client = try #require(node).client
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

        func waitForAgreement() async throws {
            try await Storage.until("the clocks are compared") {
                try await send("GET", "/cluster/v1/status")["clock"]?["agreed_seconds_ago"]?.integerValue != nil
            }
        }
    }

    /// Runs `body` on a node that has agreed on the right time and holds the short memory `old`.
    private func withMachine(_ body: (Machine) async throws -> Void) async throws {
        let machine = try Machine()
        var failure: (any Error)?
        do {
            try await machine.restart(clock: 0)
            try await machine.waitForAgreement()
            try await machine.store("old")
            try await body(machine)
        } catch {
            failure = error
        }
        await machine.node?.stop()
        try machine.directory.remove()
        if let failure { throw failure }
    }

    @Test func `the first call after a downtime or a suspend gets the response of a running node`() async throws {
        try await withMachine { machine in
            try await machine.restart(clock: Self.day)
            #expect(try await machine.collect()["expired_deleted"] == 1)
            let first = try await machine.store("plan")["id"]
            try await machine.restart(clock: 2 * Self.day)
            #expect(try await machine.store("plan")["id"] != first)
            #expect(try await machine.archived().sorted() == ["old", "plan"])
            machine.setClock(3 * Self.day, steady: Self.day)
            #expect(try await machine.collect()["expired_deleted"] == 1)
        }
    }

    @Test func `after nine days the probation continues across starts, and the node collects by itself`() async throws {
        try await withMachine { machine in
            try await machine.store("plan")
            try await machine.restart(clock: 9 * Self.day)
            try await machine.store("plan")
            #expect(try await machine.archived() == ["plan"])
            #expect(try await machine.collect()["deferred"]?.stringValue?.contains("trusts its clock again") == true)
            try await machine.restart(clock: 9 * Self.day + 660)
            try await Storage.until("the node collects") { try await machine.archived().contains("old") }
        }
    }

    @Test func `one run with a clock that is ahead heals across short runs`() async throws {
        try await withMachine { machine in
            try await machine.restart(clock: 3 * Self.day)
            #expect(try await machine.collect()["expired_deleted"] == 1)
            try await machine.restart(clock: 0)
            let tomorrow = JSONValue.string(Date(timeIntervalSinceNow: 86_400).ISO8601Format())
            let refusal = try await machine.store("new", expiresAt: tomorrow)["error"]?.stringValue ?? ""
            #expect(refusal.hasPrefix("expires_at is in the past") && refusal.contains("clock"), "\(refusal)")
            #expect(try await machine.collect()["deferred"] != nil)
            try await machine.restart(clock: 660)
            try await Storage.until("the memory is back") { try await machine.listed() == ["old"] }
            #expect(try await machine.archived().isEmpty)
            #expect(try await machine.store("new", expiresAt: tomorrow)["id"] != nil)
        }
    }

    @Test func `a key that is created after a jump of the clock gets its whole TTL`() async throws {
        try await withMachine { machine in
            machine.setClock(9 * Self.hour)
            let request: JSONValue = [
                "agent_id": "ada", "grants": [["may": ["admin"], "in": "**"]], "ttl_secs": 3_600,
            ]
            let key = try await machine.send("POST", "/cluster/v1/keys", request)
            let halfAnHourAhead = Date(timeIntervalSinceNow: 9.5 * 3_600).ISO8601Format()
            #expect(key["expires_at"]?.stringValue ?? "" > halfAnHourAhead, "\(key.text)")
        }
    }

    @Test func `a memory that is stored after a jump of the clock gets its whole TTL`() async throws {
        try await withMachine { machine in
            machine.setClock(9 * Self.hour)
            try await machine.store("new")
            #expect(try await machine.collect()["expired_deleted"] == 0)
            try await machine.restart(clock: 9 * Self.hour)
            #expect(try await machine.listed() == ["new"])
        }
    }
}
