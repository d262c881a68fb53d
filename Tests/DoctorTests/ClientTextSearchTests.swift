import Client
import StoreAccess
import Testing

@testable import Doctor
@testable import TestSupport

/// How much of a cluster `mneme doctor` searches for the text of agent clients.
@Suite struct ClientTextSearchTests {
    @Test(arguments: [(1_000, true), (1_000_000, false)])
    func `the search reads the whole audit log, or says that it did not`(memories: Int, isWhole: Bool) async throws {
        let node = try ScriptedNode { _ in .json(200, #"{"total":\#(memories)}"#) }
        defer { node.stop() }
        let client = StoreClient(endpoints: [node.endpoint], options: ClientOptions())
        let search = try await ClientTextSearch(in: client, limit: ClientTextSearch.clusterLimit)
        let audits = node.requests.map(\.target).filter { $0.hasPrefix("/api/v2/audit") }
        #expect(audits.contains { !$0.contains("namespace=") } == isWhole)
        #expect(search.omissions.isEmpty == isWhole)
    }
}
