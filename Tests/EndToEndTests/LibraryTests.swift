import MnemeClient
import Testing

/// The API in docs/guide/swift-client.md works as documented, with `MnemeClient` as the only import.
struct LibraryTests {
    @Test func `a program stores, changes, links, recalls and deletes`() async throws {
        try await RealCluster.run(nodes: 1) { cluster in
            let client = try MemoryClient(" \(cluster.client.endpoints[0]) ", trust: nil)
            guard case .stored(let one) = try await client.store(StoreRequest(title: "Deploy", content: "Mondays")),
                case .stored(let two) = try await client.store(StoreRequest(title: "Review", content: "Ada")),
                case .updated(let changed, let version) = try await client.update(
                    id: one.id, UpdateRequest(content: "Tuesdays", priority: 8), ifMatch: one.entityTag)
            else { throw ClientError.invalidRequest("a write was not accepted") }
            #expect(changed.title == "Deploy" && changed.content == "Tuesdays" && changed.priority == 8)

            let late = try await client.update(id: one.id, UpdateRequest(content: "late"), ifMatch: one.entityTag)
            guard case .conflict(let current, version) = late else { throw ClientError.invalidRequest("\(late)") }
            #expect(current.content == "Tuesdays")
            await #expect(throws: ClientError.self) {
                try await client.update(id: one.id, UpdateRequest(title: "Review"))
            }

            try await client.link(from: one.id, to: two.id, relation: "supersedes")
            #expect(try await client.memory(id: two.id)?.links.map(\.relation) == ["supersedes"])
            #expect(try await client.recall("Tuesdays").memories.first?.id == one.id)
            #expect(try await client.search("Ada").memories.map(\.id) == [two.id])
            #expect(try await client.delete(id: one.id) == .deleted)
            #expect(try await client.update(id: one.id, UpdateRequest(content: "gone")) == .notFound)
            #expect(try await client.list().memories.map(\.id) == [two.id])

            let fixed = try await client.correct(id: two.id, content: "Grace took over")
            #expect(try await client.recall("Ada").memories.map(\.id) == [fixed.id])
            var manner = RecallManner()
            manner.includesSuperseded = true
            let recalled = try await client.recall("Ada", manner: manner).memories
            #expect(recalled.map(\.id) == [fixed.id, two.id])
            #expect(recalled.map(\.supersededBy) == [nil, fixed.id])
        }
    }
}
