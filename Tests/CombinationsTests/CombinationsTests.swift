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

    @Test func `the properties of facts fail under the rules of feature level 13`() async throws {
        var campaign = try await CombinationCampaign()
        campaign.level = 13
        for seed: UInt64 in [7, 18, 47] { try await campaign.run(seed: seed) }
        #expect(campaign.failures.map { $0.heading.prefix(1) } == ["6", "7", "8"])
    }

    @Test func `a leak is found and shrunk to a few steps`() async throws {
        var campaign = try await CombinationCampaign(on: LeakingStore.self)
        for seed in UInt64(1)...3 { try await campaign.run(seed: seed) }
        let report = try await campaign.shrink(#require(campaign.failures.first)).description
        #expect(report.contains("shows hidden text") && report.split(separator: "\n").count <= 6, "\(report)")
    }
}
