import JSON
import Testing

@testable import TestSupport

/// A memory stays superseded when versions between it and the current one are removed.
@Suite struct CorrectionChainTests {
    private let node: KeyedNode
    private var ids: [String]

    init() async throws {
        node = try await KeyedNode.withRootKey()
        ids = [await node.store(201, "lantern", in: "ops", ",'tier':'long'", by: "root")]
        for (position, text) in ["second", "third", "fourth"].enumerated() {
            let path = "POST /api/v2/memories/\(ids[position])/correct"
            ids.append(await node.expect(201, path, "{'content':'\(text)'}", by: "root")["id"]?.stringValue ?? "")
        }
    }

    private func recall(_ word: String) async -> [String]? {
        await node.expect(200, "GET recall?context=\(word)", by: "root")["memories"]?.arrayValue?
            .compactMap { $0["id"]?.stringValue }
    }

    private func remove(_ id: String, by way: String) async {
        switch way {
        case "delete": await node.expect(200, "DELETE memories/\(id)", by: "root")
        case "erase": await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}", by: "root")
        default: await node.expect(200, "POST archive", "{'ids':['\(id)']}", by: "root")
        }
        if way == "purge" { await node.expect(200, "DELETE archive", by: "root") }
    }

    @Test(arguments: ["archive", "delete"], ["archive", "delete", "purge", "erase"])
    func `the first version is current only when all later ones are removed`(first: String, second: String) async {
        for (id, way) in [(ids[1], first), (ids[2], second)] {
            await remove(id, by: way)
            expectSame(await recall("lantern"), [ids[3], ids[0]])
        }
        await remove(ids[3], by: first)
        expectSame(await recall("lantern"), [ids[0]])
    }

    @Test func `reverting the deletions gives back exactly the earlier links`() async {
        let before = await node.expect(200, "GET links/\(ids[0])", by: "root")
        for id in ids[1...2] { await remove(id, by: "delete") }
        for id in ids[1...2].reversed() {
            let versions = await node.expect(200, "GET /api/v2/memories/\(id)/history", by: "root")["versions"]
            let body = "{'version':\(versions?.arrayValue?.first?["version"]?.text ?? "")}"
            await node.expect(200, "POST /api/v2/memories/\(id)/revert", body, by: "root")
            expectSame(await recall("lantern"), [ids[3], ids[0]])
        }
        expectSame(await node.expect(200, "GET links/\(ids[0])", by: "root"), before)
    }

    @Test func `a chain passes over a version that has expired`() async {
        await node.expect(200, "PUT memories/\(ids[1])", "{'expires_at':'2030-01-01T00:00:00Z'}", by: "root")
        node.clock.advance(seconds: 5 * 365 * 86_400)
        expectSame(await recall("lantern"), [ids[3], ids[0]])
    }

    @Test func `a restored version is superseded although its own successor was deleted`() async {
        await remove(ids[1], by: "archive")
        await remove(ids[2], by: "delete")
        await node.expect(200, "POST archive/\(ids[1])/restore", by: "root")
        expectSame(await recall("second"), [ids[3], ids[1]])
    }
}
