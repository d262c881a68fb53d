import Testing

@testable import MnemeStore
@testable import StateMachine

/// The rules for shards that begin at level 13. In each test, `eu` moves from the root `s1` to `s2`.
@Suite struct FleetRuleLevelTests {
    private let map = FleetMap(root: "s1")
    private let plan: LocalMove

    init() throws {
        plan = LocalMove(number: 1, subtree: try Subtree(pattern: "eu"), source: "s1", target: "s2", phase: .copying)
    }

    private func expectShardRule(
        on name: String = "s1", sourceLocation: SourceLocation = #_sourceLocation,
        _ isInForce: (TestStore) throws -> Bool
    ) throws {
        try expectRule(from: FeatureLevel.historyFixes, sourceLocation: sourceLocation) { test in
            try enterFleet(as: name, test)
            return try isInForce(test)
        }
    }

    private func enterFleet(as name: String, _ test: TestStore) throws {
        let shards = (1...2).map { Shard(name: "s\($0)", number: UInt16($0), identity: UInt64($0), addresses: []) }
        let state = FleetState(id: 1, secret: [], shardName: name, shards: shards, map: map)
        try test.apply(.fleet(.enter(EnterFleetCommand(state))))
    }

    private func take(_ steps: [MoveStepCommand.Step], _ test: TestStore) throws {
        for step in steps { try #require(try test.apply(.fleet(.moveStep(MoveStepCommand(1, step)))) == .counted(1)) }
    }

    private func freeze(_ test: TestStore) throws {
        try take([.join(plan, map), .freeze(deadlineNanoseconds: .max)], test)
    }

    /// Makes the target serve `eu` with what this command writes there.
    private func receive(_ write: Command, _ test: TestStore) throws {
        let source = try TestStore()
        try source.raise(to: test.store.featureLevel())
        try source.apply(write)
        let fleet = FleetState(id: 1, secret: [], shardName: "s1", shards: [], map: map)
        let scope = MoveScope(plan.subtree, in: fleet, isOwned: true)
        var page = MovePageCommand(move: 1, earlierPages: 0, counters: MoveCounters(version: 9, recordVersion: 9))
        _ = try source.inspect { reader throws(StoreError) in
            try reader.database.walk(scope, after: nil, kinds: [.live, .record]) { key throws(StoreError) in
                page.items.append(try reader.database.item(key))
                return true
            }
        }
        try take([.join(plan, map)], test)
        try test.apply(.fleet(.movePage(page)))
        try take([.seal(.init(pages: 1, counters: page.counters, hasErased: false)), .activate], test)
    }

    private func learnOfMove(_ test: TestStore) throws {
        var command = AdoptSettingsCommand(map: plan.applied(to: map))
        command.adoptedPages = 0
        try test.apply(.fleet(.adopt(command)))
    }

    /// Returns the memory's version before it changed its namespace.
    private func store(in first: String, thenIn second: String, _ test: TestStore) throws -> UInt64 {
        try test.apply(.store(storing("a", content: "old", namespace: first)))
        let version = try #require(try test.memory("a")).version
        try test.apply(.update(UpdateCommand(id: "a", content: "new", namespace: second, at: time(1))))
        return version
    }

    @Test func `a source that was left behind takes the map of its move`() throws {
        try expectShardRule { test in
            try freeze(test)
            try learnOfMove(test)
            return test.store.fleet()?.owns("eu") == false
        }
    }

    @Test func `a shard that missed a move hides the rows that it has lost`() throws {
        try expectShardRule { test in
            try learnOfMove(test)
            return test.store.fleet()?.hasStrayRows == true
        }
    }

    @Test func `a standard cannot span two shards`() throws {
        try expectShardRule { test in
            let divided = map.moving(try Subtree(pattern: "eu/west"), to: "s2", move: 1)
            try test.apply(.fleet(.adopt(AdoptSettingsCommand(map: divided))))
            try test.setPolicy(#"{"write":"owner"}"#, in: "eu/**")
            return try test.count("standards") == 0
        }
    }

    @Test func `a revert waits while the last namespace of a deleted memory moves`() throws {
        try expectShardRule { test in
            let version = try store(in: "us", thenIn: "eu", test)
            try test.apply(.delete(DeleteCommand(id: "a")))
            try freeze(test)
            try test.revert("a", to: version)
            return try test.memory("a") == nil
        }
    }

    @Test func `a revert works although the earlier namespace is on another shard`() throws {
        try expectShardRule { test in
            let version = try store(in: "eu", thenIn: "us", test)
            try freeze(test)
            try take([.release], test)
            try test.revert("a", to: version)
            return try test.memory("a")?.content == "old"
        }
    }

    @Test func `a revert waits while a linked memory moves`() throws {
        try expectShardRule { test in
            try test.apply(.storeBatch([storing("a", namespace: "us"), storing("b", namespace: "eu")]))
            let version = try #require(try test.memory("a")).version
            try test.supersede("b", by: "a")
            try test.apply(.delete(DeleteCommand(id: "a")))
            try freeze(test)
            return try test.revert("a", to: version) == .refused(.frozen, detail: "eu")
        }
    }

    @Test func `erasing the outcomes of a memory that has moved away records no deletion`() throws {
        try expectShardRule { test in
            try test.apply(.store(storing("a", namespace: "us")))
            try test.apply(.update(UpdateCommand(id: "a", content: "secret", at: time(1))), key: "k")
            try test.apply(.update(UpdateCommand(id: "a", namespace: "eu", at: time(2))))
            try freeze(test)
            try take([.release, .clean, .clean], test)
            try test.apply(.erase(EraseCommand(id: "a")))
            #expect(try test.count("sessions WHERE instr(outcome, CAST('secret' AS BLOB))") == 0)
            return try test.count("tombstones") == 0
        }
    }

    @Test func `an erasure removes the staged key of a record that has just arrived`() throws {
        try expectShardRule(on: "s2") { test in
            let space = RecordSpace(["eu", "x"])
            let put = RecordStep(.put(space, key: "k", RecordContent([49])))
            try receive(.writeRecords(WriteRecordsCommand([put])), test)
            try test.apply(.eraseRecords(EraseRecordsCommand(RecordSelection(space))))
            return try test.count("staged_items") == 0
        }
    }

    @Test func `a memory that arrives loses its tombstone`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            var push = PushCommand(sender: "peer", at: time(0))
            push.deletions = ["a"]
            try test.apply(.push(push))
            try enterFleet(as: "s2", test)
            try receive(.store(storing("a", namespace: "eu")), test)
            try take([.clean], test)
            return try test.count("tombstones") == 0
        }
    }

    @Test func `an approval asks the root whether the requester is registered`() throws {
        try expectShardRule(on: "s2") { test in
            try receive(.store(storing("a", namespace: "eu")), test)
            try test.setPolicy(#"{"write":"approve","delete":"registered"}"#, in: "eu")
            try test.request(.store(storing("b", namespace: "eu")), by: "ada")
            return try test.approve(by: "owner") == .refused(.registrationUnknown, detail: "ada")
        }
    }
}
