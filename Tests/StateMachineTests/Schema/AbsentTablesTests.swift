import Testing

@testable import MnemeStore
@testable import StateMachine

/// A node serves reads and writes before its log raises the feature level that creates the auxiliary tables.
@Suite struct AbsentTablesTests {
    private let key = LinkKey(sourceID: "a", targetID: "b", relation: "related_to")

    /// Runs every query that reads an auxiliary table and returns, for each query, whether it found nothing.
    private func emptiness(_ reader: StoreReader) throws(StoreError) -> [Bool] {
        let now = time(0)
        var found: [Bool] = []
        found.append(try reader.links(of: "a").isEmpty)
        found.append(try reader.links(after: nil, limit: 9).isEmpty)
        found.append(try reader.link(key) == nil)
        found.append(try reader.timeline(of: "a", since: now, until: now, limit: 9).isEmpty)
        found.append(
            try reader.walk(GraphQuery(sourceID: "a", depthMax: 2, validAt: now, allowedAgents: ["x"])).isEmpty)
        for (name, list) in reader.exportLists(now: now, withSubscriptions: true) where name != "archived" {
            found.append(try list.next(reader, .max).rows.isEmpty)
        }
        found.append(try reader.stats(now: now).linksCount == 0)
        found.append(try reader.archived(namespace: "n", limit: 9, offset: 0, after: (now, "a")).isEmpty)
        found.append(try reader.archiveCounts().isEmpty)
        found.append(try reader.archivedIDs(after: "", id: "", limit: 9).isEmpty)
        found.append(try reader.archivedMemory(id: "a") == nil)
        found.append(try !reader.isArchived("a"))
        found.append(try reader.rowsToMerge(among: [storing("new").memory(version: 0)], now: now).count == 1)
        found.append(try reader.pendingActions(status: "pending", limit: 9, before: 9).isEmpty)
        found.append(try reader.pendingAction(id: "p") == nil)
        found.append(try reader.pendingCount() == 0)
        found.append(try reader.entity(alias: "a", namespace: "n") == nil)
        found.append(try reader.subscriptions(owner: "x").isEmpty)
        found.append(try reader.subscriptionCount() == 0)
        found.append(try reader.deliveries(limit: 9).isEmpty)
        found.append(try reader.standard(of: "n") == nil)
        found.append(try reader.standardBinding(of: "n") == nil)
        found.append(try reader.standardBindings(after: "", limit: 9).isEmpty)
        found.append(try reader.policyCount() == 0)
        return found
    }

    @Test func `reads are empty before the level is raised, and open connections see the new tables`() throws {
        let test = try TestStore()
        try test.apply(.storeBatch([storing("a"), storing("b"), storing("c")]))
        #expect(try test.apply(.delete(DeleteCommand(id: "c"))) == .deleted(id: "c"))
        #expect(try !test.read(emptiness).contains(false))
        #expect(try test.read { reader throws(StoreError) in try reader.tableDigests().count } == 5)

        _ = try test.store.apply([LogCommand(index: 3, term: 1, kind: .configuration(featureLevel: 2), command: [1])])
        try test.apply(.link(LinkCommand(key: key, at: time(0))))
        #expect(try test.read { reader throws(StoreError) in try reader.links(of: "a").count } == 1)
        try test.apply(.delete(DeleteCommand(id: "b")))
        #expect(try !test.read(emptiness).contains(false))
    }

    @Test func `a vector that arrives before its table exists is ignored`() throws {
        var options = StoreOptions()
        options.vectorModel = VectorModel(tag: "m", dimension: 1)
        let (offered, plain) = (try TestStore(options: options), try TestStore())
        var command = envelope(.store(storing("a")))
        try plain.apply([command])
        let text = TextDigest(title: "title a", content: "content")
        command.vectors = TextVectors(model: "m", entries: [.init(text: text, vector: [0, 0, 0x80, 0x3F])])
        try offered.apply([command])
        try offered.reopen()
        #expect(offered.store.applied() == plain.store.applied())
        #expect(try offered.store.problems().isEmpty)
    }
}
