import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// Result order and scores do not depend on rows that the key cannot read.
struct RankIsolationTests {
    @Test func `results for a restricted key are ranked as if the store held only its rows`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "write:ops")
        for title in ["merger merger walnut", "merger walnut walnut", "walnut", "b", "d", "e", "f", "g"] {
            await node.store(201, title, in: "ops", by: "a")
        }
        func results(by agent: String) async -> [String] {
            var texts: [String] = []
            for path in ["search?q=", "recall?explain=true&context=", "recall?ranking=compat&context="] {
                texts.append(await node.expect(200, "GET \(path)merger+walnut", by: agent).text)
            }
            return texts
        }
        func similar() async -> JSONValue? {
            let body = "{'title':'merger walnut','content':'c','namespace':'ops'}"
            let made = await node.expect(201, "POST memories", body, by: "a")
            await node.expect(200, "DELETE memories/\(made["id"]?.stringValue ?? "")", by: "a")
            return made["potential_contradictions"]
        }
        let (hints, alone) = (await similar(), await results(by: "root"))
        for number in 0..<4 { await node.store(201, "merger in a longer title \(number)", in: "vault", by: "root") }
        expectSame(await results(by: "a"), alone)
        expectSame(await similar(), hints)
        expectSame(hints?.arrayValue?.count, 3)
    }
}
