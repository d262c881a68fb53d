import Combinations
import HTTPServer
import Operations
import Testing

/// Runs a few sequences that mix all features. `make combinations` runs 2,000.
struct CombinationsTests {
    /// A store that serves every `GET` with the administrator's key.
    private struct LeakingStore: StoreUnderTest {
        let store: SingleStore

        init(options: OperationOptions) throws { store = try SingleStore(options: options) }
        func prepare(forStep number: Int) {}
        func scrubbedFiles() throws -> [[UInt8]] { try store.scrubbedFiles() }

        func respond(to request: APIRequest) async -> APIResponse {
            var request = request
            if request.method == "GET" { request.headers["x-api-key"] = "mneme_root" }
            return await store.respond(to: request)
        }
    }

    @Test func `features keep their promises in combination`() async throws {
        var campaign = try await CombinationCampaign()
        for seed in UInt64(1)...8 { try await campaign.run(seed: seed) }
        for failure in campaign.failures { Issue.record("\(try await campaign.shrink(failure))") }
        #expect(
            campaign.unexercised.isDisjoint(with: ["watch", "getHistory", "listAudit", "approve", "undo", "erase"]))
    }

    @Test func `a leak is found and shrunk to a few steps`() async throws {
        var campaign = try await CombinationCampaign(on: LeakingStore.self)
        for seed in UInt64(1)...3 { try await campaign.run(seed: seed) }
        let report = try await campaign.shrink(#require(campaign.failures.first)).description
        #expect(report.contains("shows hidden text") && report.split(separator: "\n").count <= 6, "\(report)")
    }
}
