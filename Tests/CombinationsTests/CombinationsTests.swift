import JSON
import Operations
import Testing

@testable import Combinations

/// Runs a few sequences that mix all features. `make combinations` runs 2,000.
struct CombinationsTests {
    /// A store that serves every `GET` with the administrator's key.
    private struct LeakingStore: StoreUnderTest {
        let store: SingleStore

        init(options: OperationOptions) throws { store = try SingleStore(options: options) }
        func scrubbedFiles() throws -> [[UInt8]] { try store.scrubbedFiles() }

        func send(_ request: Request) async throws -> Reply {
            var request = request
            if request.method == "GET" { request.headers = [("x-api-key", Agent.root.secret)] }
            return try await store.send(request)
        }
    }

    /// Each bug breaks the property of facts that has its number.
    enum FactBug: Int, CaseIterable {
        case dropsRememberedTexts = 6
        case ignoresUsers
        case pinsRecalledMemories
    }

    private struct FactBreakingStore: StoreUnderTest {
        static let bug = TaskLocal<FactBug?>(wrappedValue: nil)
        let store: SingleStore

        init(options: OperationOptions) throws { store = try SingleStore(options: options) }
        func scrubbedFiles() throws -> [[UInt8]] { try store.scrubbedFiles() }

        func send(_ request: Request) async throws -> Reply {
            var request = request
            switch (Self.bug.get(), request.target) {
            case (.dropsRememberedTexts, "/api/v2/remember"):
                return Reply(status: 201, headers: .init(), body: Array("{}".utf8))
            case (.ignoresUsers, "/api/v2/remember"):
                request.arguments = request.arguments.adding("metadata", .object(JSONObject()))
            case (.pinsRecalledMemories, "/api/v1/recall"):
                let reply = try await store.send(request)
                for hit in try reply.result()?.list("memories") ?? [] {
                    var pin = Request("pin", "PUT", "/api/v1/memories/\(hit.string("id"))", ["priority": 10])
                    pin.headers = request.headers.filter { $0.0 == "x-api-key" }
                    _ = try await store.send(pin)
                }
                return reply
            default: break
            }
            return try await store.send(request)
        }
    }

    @Test func `features keep their promises in combination`() async throws {
        var campaign = try await CombinationCampaign()
        for seed in UInt64(1)...8 { try await campaign.run(seed: seed) }
        for failure in campaign.failures { Issue.record("\(try await campaign.shrink(failure))") }
        #expect(
            campaign.unexercised.isDisjoint(with: ["watch", "getHistory", "listAudit", "approve", "undo", "erase"]))
    }

    @Test func `three shards with moves answer as one store does`() async throws {
        var campaign = try await CombinationCampaign(onFleet: true)
        // The second seed reverts a memory on a shard that has it as a hidden row.
        for seed: UInt64 in [1, 242] { try await campaign.run(seed: seed) }
        for failure in campaign.failures { Issue.record("\(try await campaign.shrink(failure))") }
        #expect(!campaign.unexercised.contains("place"))
        #expect(campaign.shortfall(below: CombinationCampaign.comparedPercentMin) == nil)
        #expect(campaign.shortfall(below: 100) != nil)
    }

    @Test(arguments: FactBug.allCases)
    func `each property of facts detects an injected bug`(bug: FactBug) async throws {
        var campaign = try await CombinationCampaign(on: FactBreakingStore.self)
        var isFound: Bool { campaign.failures.contains { $0.heading.hasPrefix("\(bug.rawValue):") } }
        try await FactBreakingStore.bug.withValue(bug) {
            for seed in UInt64(1)...50 where !isFound { try await campaign.run(seed: seed) }
        }
        #expect(isFound, "\(campaign.failures.map(\.heading))")
    }

    @Test func `a leak is found and shrunk to a few steps`() async throws {
        var campaign = try await CombinationCampaign(on: LeakingStore.self)
        for seed in UInt64(1)...3 { try await campaign.run(seed: seed) }
        let report = try await campaign.shrink(#require(campaign.failures.first)).description
        #expect(report.contains("shows hidden text") && report.split(separator: "\n").count <= 6, "\(report)")
    }
}
