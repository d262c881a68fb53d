import Testing

@testable import MnemeStore
@testable import StateMachine

/// A shard changes only what it owns, and shows nothing else, whatever reaches its log.
@Suite struct OwnershipTests {
    private static let now = baseNanoseconds
    private let test: TestStore

    /// Makes a root with rows of every kind in `eu` and in `us`. Those of `eu` are about to move.
    init() throws {
        test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        let shards = ["s1", "s2"].enumerated().map {
            Shard(name: $1, number: UInt16($0 + 1), identity: UInt64($0 + 1), addresses: [])
        }
        let state = FleetState(id: 1, secret: [], shardName: "s1", shards: shards, map: FleetMap(root: "s1"))
        try test.apply(.fleet(.enter(EnterFleetCommand(state))))
        for name in ["eu", "us"] {
            for id in ["1", "2", "3"] {
                try test.apply(.store(storing(name + id, content: "lantern", namespace: name, expiresAt: time(100))))
            }
            try test.apply(.link(LinkCommand(key: Self.link(name), at: time(0))))
            try test.apply(.archive(ArchiveCommand(ids: [name + "3"], reason: "test", at: time(0))))
            try test.apply(
                .lease(LeaseCommand(name: name + "/job", .acquire(ttlSeconds: 9, ticket: name, waits: false))))
            try test.apply(Self.put(in: name))
        }
    }

    private static func link(_ name: String) -> LinkKey {
        LinkKey(sourceID: name + "1", targetID: name + "2", relation: "related_to")
    }

    private static func put(in name: String) -> Command {
        .writeRecords(WriteRecordsCommand([RecordStep(.put(RecordSpace([name, "x"]), key: "k", RecordContent([49])))]))
    }

    private static func writes(in name: String) -> [Command] {
        let records = RecordSelection(RecordSpace([name]), isPrefix: true)
        return [
            .store(storing("new", namespace: name + "/x")), .storeBatch([storing("new", namespace: name)]),
            .update(UpdateCommand(id: name + "1", content: "new", at: time(1))),
            .delete(DeleteCommand(id: name + "1")), .erase(EraseCommand(id: name + "3")),
            .link(LinkCommand(key: link(name), at: time(1))),
            .unlink(UnlinkCommand(sourceID: name + "1", targetID: name + "2")),
            .archive(ArchiveCommand(ids: [name + "2"], reason: "test", at: time(1))),
            .restore(RestoreCommand(id: name + "3", at: time(1))),
            .clearStandard(ClearStandardCommand(namespace: name)),
            .forget(ForgetCommand(namespace: name, tier: nil, pattern: nil, archives: false, at: time(1))),
            .lease(LeaseCommand(name: name + "/other", .acquire(ttlSeconds: 9, ticket: "t", waits: false))),
            put(in: name), .writeRecords(WriteRecordsCommand([RecordStep(.deleteAll(records))])),
            .eraseRecords(EraseRecordsCommand(records)),
        ]
    }

    private func step(_ step: MoveStepCommand.Step) throws {
        #expect(try test.apply(.fleet(.moveStep(MoveStepCommand(1, step)))) == .counted(1))
    }

    private func freeze() throws {
        let plan = LocalMove(
            number: 1, subtree: try Subtree(pattern: "eu"), source: "s1", target: "s2", phase: .copying)
        try step(.join(plan, FleetMap(root: "s1")))
        try step(.freeze(deadlineNanoseconds: .max))
    }

    /// The rows that hold users' data.
    private func rows(of name: String = "") throws -> [String] {
        try test.read { reader throws(StoreError) in
            let sql = """
                SELECT id || content || access_count FROM memories UNION ALL SELECT id FROM archive
                UNION ALL SELECT source_id FROM links UNION ALL SELECT name FROM leases
                UNION ALL SELECT CAST(substr(path, 1, 2) AS TEXT) || version
                FROM records JOIN record_spaces s ON s.id = space
                """
            return try reader.database.rows(sql, []) { $0.text(0) }.filter { $0.hasPrefix(name) }
        }
    }

    private func refusal(of command: Command, key: String? = nil) throws -> Refusal? {
        if case .refused(let refusal, _) = try test.apply(command, key: key) { refusal } else { nil }
    }

    @Test(arguments: [false, true])
    func `no write changes a frozen or a released subtree`(isReleased: Bool) throws {
        try freeze()
        if isReleased { try step(.release) }
        let before = try rows()
        for command in Self.writes(in: "eu") {
            #expect([.frozen, isReleased ? .elsewhere : .frozen].contains(try refusal(of: command)), "\(command)")
        }
        #expect(try rows() == before)
        for command in Self.writes(in: "us") {
            #expect(![.frozen, .elsewhere, .fleetConflict].contains(try refusal(of: command)), "\(command)")
        }
    }

    @Test(arguments: [false, true])
    func `housekeeping passes over those rows`(isReleased: Bool) throws {
        try freeze()
        if isReleased { try step(.release) }
        let before = try rows(of: "eu")
        let touch = TouchCommand(
            ids: ["eu1", "us1"], at: time(1), atNanoseconds: Self.now, shortStepSeconds: 1, midStepSeconds: 1)
        #expect(try test.apply(.touch(touch)) == .touched(count: 1))
        #expect(
            try test.apply(.collect(CollectCommand(at: time(200), archives: false, countMax: 9)), at: 200)
                == .counted(2))
        #expect(try test.apply(.purge(PurgeCommand(archivedBefore: nil, countMax: 9))) == .counted(1))
        let claims = try test.read { reader throws(StoreError) in try reader.database.leaseClaims("") }
        let reports = claims.map {
            AgeLeasesCommand.Report(number: $0.number, version: $0.version, ageMilliseconds: 9_000)
        }
        #expect(try test.apply(.ageLeases(AgeLeasesCommand(reports: reports))) == .counted(1))
        // A caller's removal must not report success while it leaves rows that the shard still serves.
        let forget = ForgetCommand(namespace: nil, tier: .mid, pattern: nil, archives: false, at: time(1))
        for removal in [Command.forget(forget), .purge(PurgeCommand(archivedBefore: nil))] {
            #expect(try test.apply(removal) == (isReleased ? .counted(0) : .refused(.frozen, detail: "eu")))
        }
        #expect(try rows(of: "eu") == before)
    }

    @Test func `neither a refusal nor an absent id is kept under an idempotency key`() throws {
        try freeze()
        let (store, delete) = (Command.store(storing("new", namespace: "eu")), Command.delete(DeleteCommand(id: "new")))
        #expect(try refusal(of: store, key: "a") == .frozen)
        #expect(try test.apply(delete, key: "b") == .notFound)
        try step(.abort([]))
        #expect(try refusal(of: store, key: "a") == nil)
        #expect(try test.apply(delete, key: "b") == .deleted(id: "new"))
    }

    @Test func `a write across two shards is refused as a whole`() throws {
        try freeze()
        try step(.release)
        let before = try rows()
        #expect(
            try refusal(of: .storeBatch([storing("a", namespace: "us"), storing("b", namespace: "eu")]))
                == .fleetConflict)
        var guarded = envelope(.store(storing("a", namespace: "us")))
        guarded.leases = [LeaseCondition(name: "eu/job", token: UInt64(Self.now / 1_000))]
        guard case .refused(.fleetConflict, _) = try test.apply([guarded])[0] else { Issue.record("it ran"); return }
        #expect(try refusal(of: .update(UpdateCommand(id: "us1", namespace: "eu", at: time(1)))) == .elsewhere)
        #expect(try rows() == before)
    }

    /// The number of rows that each kind of read finds.
    private func found() throws -> [Int] {
        try test.read { reader throws(StoreError) in
            let (now, stats) = (time(1), try reader.stats(now: time(1)))
            let all = RecordSelection(RecordSpace([]), isPrefix: true)
            let memories = [
                stats.total, try reader.namespaceCounts(now: now).reduce(0) { $0 + $1.count },
                try reader.exportOrder(now: now).count,
                try reader.recall(RecallQuery(context: "lantern"), now: now).hits.count,
                try reader.feed(FeedQuery(), cluster: 1, nowNanoseconds: Self.now).memories.count,
            ]
            var spaces = 0
            for range in try reader.visibleRanges(of: all) {
                spaces += try reader.database.countRecords(in: range, at: Self.now).live
            }
            var lookups = 0
            for id in ["eu1", "us1"] { if case .found = try reader.lookup(id) { lookups += 1 } }
            return memories.map { $0 / 2 } + [
                stats.linksCount, try reader.archiveCounts().count, try reader.leaseClaims().count, spaces, lookups,
                try reader.namespaceNames(after: "", limit: 9, now: now).count,
                try reader.exportedRecords(at: Self.now)?.next(reader, .max).rows.count ?? 0,
            ]
        }
    }

    @Test func `reads show frozen rows and hide released ones, also after a restart`() throws {
        try freeze()
        #expect(try Set(found()) == [2])
        try step(.release)
        #expect(try found().filter { $0 != 1 } == [])
        try test.reopen()
        #expect(try test.store.fleet()?.ownership(of: "eu") == .elsewhere("s2") && Set(found()) == [1])
    }

    @Test func `a read has the ownership of its own snapshot`() throws {
        try freeze()
        let published = PublishedFleet()
        let phase = try test.read { reader throws(StoreError) in
            var later = try SavedFleet(reader.database)
            later.index = reader.appliedIndex + 1
            later.state?.move?.phase = .released
            published.advance(to: later)
            return try published.row(in: reader.database, at: reader.appliedIndex).state?.move?.phase
        }
        #expect(phase == .frozen && published.state?.move?.phase == .released)
    }
}
