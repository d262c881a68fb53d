import JSON
import Testing

@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport

/// A node that has just joined a shard learns of its fleet only while it catches up for its first request.
struct JoiningNodeTests {
    /// Returns a node of `s1` that enters the fleet at its next read barrier. `s2` owns `team`, and has data there.
    private func joiningNode(_ fleet: TestFleet) async throws -> KeyedNode {
        let complete = try await TestFleet(shards: 2, placing: ["team": "s2"])
        let owner = try #require(complete["s2"].service.fleet())
        try await fleet.apply(.fleet(.enter(EnterFleetCommand(owner))), on: "s2")
        await fleet.node("s2").store(in: "team", by: nil)
        let put = "{'steps':[{'op':'put','space':['team'],'key':'k','value':1}]}"
        await fleet.node("s2").expect(200, "POST /api/v2/write", put, by: nil)
        let state = try #require(complete["s1"].service.fleet())
        fleet["s1"].service.interpose {
            do { try await fleet.apply(.fleet(.enter(EnterFleetCommand(state))), on: "s1") } catch {
                Issue.record(error)
            }
        }
        return fleet.node("s1")
    }

    @Test func `its first list comes from the owner`() async throws {
        let fleet = try TestFleet(unjoined: 2)
        let page = try await joiningNode(fleet).expect(200, "GET memories?namespace=team", by: nil)
        withExtendedLifetime(fleet) { #expect(page["count"] == 1) }
    }

    @Test func `its first read of records comes from the owner`() async throws {
        let fleet = try TestFleet(unjoined: 2)
        let read = "{'reads':[{'space':['team']}]}"
        let results = try await joiningNode(fleet).expect(200, "POST /api/v2/read", read, by: nil)["results"]
        withExtendedLifetime(fleet) { #expect(results?.arrayValue?.first?["records"]?.arrayValue?.count == 1) }
    }
}
