import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Writes whose rows move to another shard between routing and apply.
@Suite struct MoveRaceTests {
    private func moveBeforeProposal(in fleet: TestFleet) {
        fleet["s1"].service.delayProposal {
            do { try await fleet.move("eu", to: "s2") } catch { Issue.record(error) }
        }
    }

    @Test(arguments: PrefixWrite.allCases, [PrefixWrite.prefix, PrefixWrite.firstID])
    func `a write follows a memory that moves before it is proposed`(write: PrefixWrite, id: String) async throws {
        let node = try await MoveFixture()
        let (fleet, send) = (node.fleet, try await write.prepare(as: id, on: node.fleet.node("s1")))
        let before = await node.call("GET memories/\(PrefixWrite.firstID)").text
        moveBeforeProposal(in: fleet)
        let response = await send(fleet["s1"])
        #expect(response.status < 300 && !response.text.contains("isError"), "\(response.text)")
        #expect(await node.call("GET memories/\(PrefixWrite.firstID)").text != before)
    }

    @Test func `an erasure that cannot follow a move is completed by its retry`() async throws {
        let node = try await MoveFixture()
        let (fleet, send) = (node.fleet, try await PrefixWrite.erase.prepare(on: node.fleet.node("s1")))
        fleet["s1"].service.delayProposal {
            do { try await fleet.move("eu", to: "s2") } catch { Issue.record(error) }
            fleet.network.intercept { _, _ in .refused }
        }
        let response = await send(fleet["s1"])
        #expect(response.status == 503 && response.text.contains("erase the memory again"), "\(response.text)")
        fleet.network.intercept(nil)
        #expect(await send(fleet["s1"]).status == 202)
        #expect(try node.column("SELECT id FROM memories", on: "s2").isEmpty)
    }

    @Test(arguments: [false, true])
    func `an erasure follows a memory that moves before it is proposed`(isDeleted: Bool) async throws {
        let node = try await MoveFixture()
        let (fleet, id) = (node.fleet, try await node.store("note", in: "eu"))
        if isDeleted { try await node.expect(200, "DELETE memories/\(id)") }
        moveBeforeProposal(in: fleet)
        try await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
        #expect(await !node.call("GET /api/v2/memories/\(id)/history").text.contains("lantern"))
        #expect(try node.column("SELECT id FROM erasures", on: "s2") == [id])
    }

    @Test func `an erasure on the source alone is incomplete while the target has the text`() async throws {
        let node = try await MoveFixture()
        let path = "POST /api/v2/memories/\(try await node.store("note", in: "eu"))/erase"
        let headers = [("X-Mneme-Shard", "s1"), ("Idempotency-Key", "once")]
        moveBeforeProposal(in: node.fleet)
        try await node.expect(503, path, "{'wait_ms':0}", headers)
        let report = ScrubReport(finished: node.fleet["s1"].service.index)
        try await node.fleet.apply(.reportScrub(ReportScrubCommand(node: 2, report: report)), on: "s1")
        expectSame(try await node.expect(202, path, "{'wait_ms':0}", headers)["pending_shards"], ["s2"])
    }

    @Test(arguments: ["POST forget", "DELETE archive", "POST archive"])
    func `a removal that a move divides does not report success`(request: String) async throws {
        let node = try await MoveFixture()
        let ids = try await "{'ids':['\(node.store("a", in: "eu"))','\(node.store("b", in: "world"))']}"
        if request == "DELETE archive" { try await node.expect(200, "POST archive", ids) }
        moveBeforeProposal(in: node.fleet)
        let response = await node.call(request, ["POST forget": "{'pattern':'lantern'}", "POST archive": ids][request])
        #expect(response.status >= 400 && response.text.contains("moved to another shard"), "\(response.text)")
    }
}
