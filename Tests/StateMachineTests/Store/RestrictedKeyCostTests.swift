import Testing

@testable import MnemeStore
@testable import StateMachine

/// The cost of a request with a key restricted to a few memories does not grow with the number of other memories.
@Suite struct RestrictedKeyCostTests {
    private static let othersCount = 2_000

    private let test: TestStore
    private let key = AccessKey(
        kind: .secret, hash: SHA256Digest.of([2]), agentID: "a", grants: [Grant(.write, in: "ops/**")])

    init() throws {
        test = try TestStore()
        let index = test.store.applied().index + 1
        _ = try test.store.apply([
            LogCommand(index: index, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        var making = envelope(.key(.create(key, isGradual: true)))
        making.credential = Credential(.shared)
        try test.apply([making, envelope(.store(storing("own", namespace: "ops/db", priority: 1)))])
        try test.apply((0..<Self.othersCount).map { envelope(.store(storing("m\($0)"))) })
    }

    @Test func `forget and purge do not read rows outside the key's namespaces`() throws {
        let writer = try #require(test.store.writerForTests)
        let forget = ForgetCommand(namespace: nil, tier: .mid, pattern: nil, archives: true, at: time(1))
        let commands: [Command] = [.forget(forget), .purge(PurgeCommand(archivedBefore: nil))]
        for command in commands {
            var narrow = envelope(command)
            narrow.credential = Credential(.key(key.id))
            _ = takeSteps(writer.database)
            let outcomes = try test.apply([narrow])
            let steps = takeSteps(writer.database)
            #expect(outcomes == [.counted(1)])
            #expect(steps < 5 * Self.othersCount)
            #expect(try test.apply(command) == .counted(Self.othersCount))
        }
    }

    @Test func `lists and counts do not scan rows outside the key's namespaces`() throws {
        let own = NamespaceSet(.read, by: key.grants)
        let found: [Int] = try test.read { (whole) throws(StoreError) -> [Int] in
            let reader = whole.restricted(to: own)
            _ = takeSteps(reader.database)
            let listed = try reader.list(ListQuery(), now: time(1))
            let names = try reader.namespaceCounts(now: time(1))
            let stats = try reader.stats(now: time(1))
            return [listed.count, names.count, stats.total, takeSteps(reader.database)]
        }
        #expect(Array(found.prefix(3)) == [1, 1, 1])
        #expect(found[3] < Self.othersCount)
    }

    @Test func `hidden links count towards the limit of a quick link lookup`() throws {
        for id in ["m0", "m1", "m2"] {
            let link = LinkKey(sourceID: id, targetID: "own", relation: "related_to")
            try test.apply(.link(LinkCommand(key: link, at: time(0))))
        }
        let own = NamespaceSet(.read, by: key.grants)
        func links(limit: Int) throws -> [Link]? {
            try test.read { reader throws(StoreError) in
                try reader.restricted(to: own).fewLinks(of: "own", limit: limit)
            }
        }
        let (many, few) = (try links(limit: 3), try links(limit: 4))
        #expect(many == nil)
        #expect(few?.count == 0)
    }
}
