import JSON
import Testing

@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport

/// The erasure routes, on a node whose only other member, node 2, reports what a test tells it to.
struct ErasureTests {
    private let node: KeyedNode
    private static let now = "{'wait_ms':0}"

    init() async throws { node = try await KeyedNode.withRootKey() }

    private func report(_ report: ScrubReport) async throws {
        let command = Command.reportScrub(ReportScrubCommand(node: 2, report: report))
        _ = try await node.service.submit(
            CommandEnvelope(timeNanoseconds: node.clock.nanoseconds, command: command), timeoutMilliseconds: 1_000)
    }

    @Test(arguments: [false, true])
    func `an import of a deleted memory warns that a peer may delete it again`(hasPeers: Bool) async throws {
        let node = try APIFixture(hasPeers: hasPeers)
        let id = try await node.create(#"{"title":"key","content":"deleted by mistake"}"#)
        let file = await node.send("GET", "/api/v1/export").text
        func importWarns() async throws -> Bool {
            let response = await node.send("POST", "/cluster/v1/import", json: file)
            try #require(response.status == 200, "\(response.text)")
            return response.json["warnings"]?.text.contains("federation peer") == true
        }
        #expect(try await !importWarns())
        try #require(await node.send("DELETE", "/api/v1/memories/\(id)").status == 200)
        #expect(try await importWarns() == hasPeers)
        #expect(try await !importWarns())
    }

    @Test func `an administrator erases what the policy protects, and follows the progress`() async throws {
        await node.grant("ada", "admin:team/**")
        let id = await node.store(in: "team", by: "ada")
        await node.expect(201, "POST namespaces", "{'namespace':'team','governance':{'write':'any'}}", by: "ada")
        await node.expect(403, "DELETE memories/\(id)", by: "root")
        let erase = "POST /api/v2/memories/\(id.prefix(8))/erase"
        await node.grant("bo", "write:** admin:other/**")
        await node.expect(403, erase, Self.now, by: "bo")
        let started = await node.expect(202, erase, Self.now, by: "root")
        #expect(started["id"] == .string(id) && started["complete"] == false && started["waiting_for"] == [2])
        await node.expect(404, "GET memories/\(id)", by: "root")

        let number = try #require(UInt64(started["erasure"]?.text ?? ""))
        try await report(ScrubReport(finished: number - 1, stage: .awaitingDiskSpace))
        let waiting = await node.expect(200, "GET /api/v2/erasures/\(number)", by: "root")
        #expect(waiting["complete"] == false && waiting.text.contains("node 2 is waiting for disk space"))

        try await report(ScrubReport(finished: number, setAside: ["/data.damaged-1"]))
        let repeated = await node.expect(200, erase, by: "root")
        #expect(repeated["erasure"] == started["erasure"] && repeated["complete"] == true)
        #expect(repeated["nodes"]?.arrayValue?.first?["set_aside"] == ["/data.damaged-1"])
        let listed = await node.expect(200, "GET /api/v2/erasures", by: "root")["erasures"]?.arrayValue
        expectSame(listed?.map { $0.adding("derived", []).text }, [repeated.text])
    }

    @Test func `a doubtful request erases nothing`() async throws {
        await node.expect(200, "POST import", "{'memories':[\(KeyedNode.row("note-10", in: "team"))]}", by: "root")
        await node.expect(404, "POST /api/v2/memories/note-1/erase", by: "root")
        await node.expect(400, "POST /api/v2/memories/note-10/erase", "{'dry_run':true}", by: "root")
        await node.expect(400, "POST /api/v2/memories/note-10/erase", "{'wait_ms':30001}", by: "root")
        await node.expect(400, "POST /api/v2/memories/note-10/erase?as_agent=other", by: "root")
        await node.expect(404, "GET /api/v2/erasures/1", by: "root")
        await node.expect(400, "GET /api/v2/erasures/note-10", by: "root")
        await node.expect(200, "GET memories/note-10", by: "root")
    }
}
