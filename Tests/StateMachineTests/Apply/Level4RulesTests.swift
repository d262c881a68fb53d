import Testing

@testable import MnemeStore
@testable import StateMachine

/// The rules of feature level 4 take effect at the entry that raises the level, and filters never hide a matching row.
@Suite struct Level4RulesTests {
    private let test: TestStore
    init() throws { test = try TestStore() }

    @Test(arguments: [3, 4] as [UInt16])
    func `an entry is applied with the rules of its feature level`(level: UInt16) throws {
        try test.raise(to: level)
        try test.apply(.storeBatch([storing("a", content: "old plan"), storing("b", content: "old friend")]))
        let forget = ForgetCommand(namespace: nil, tier: nil, pattern: "old plan", archives: true, at: time(1))
        #expect(try test.apply(.forget(forget)) == .counted(level == 3 ? 2 : 1))
    }

    @Test func `the level can be raised while rows are still being migrated`() throws {
        try test.raise(to: FeatureLevel.baseline)
        try test.apply((0..<1_001).map { envelope(.store(storing("m\($0)", content: "C++"))) })
        try test.raise(to: FeatureLevel.policyEnforcement)
        try test.reopen()
        #expect(test.store.featureLevel() == FeatureLevel.policyEnforcement)
        #expect(try test.inspect { reader throws(StoreError) in try !Meta.read(reader.database).hasWordIndex })
        while try test.apply(.migrateRows(MigrateRowsCommand(countMax: 500))) != .counted(0) {}
        try test.reopen()
        let meta = try test.inspect { reader throws(StoreError) in try Meta.read(reader.database) }
        #expect(meta.hasWordIndex)
        #expect(meta.featureLevel == FeatureLevel.policyEnforcement)
    }

    @Test(arguments: [false, true])
    func `a retry is applied once even if only one of the two nodes knows the new level`(isFirstAware: Bool) throws {
        try test.raise(to: FeatureLevel.policyEnforcement)
        let unaware = envelope(.setRegister(SetRegisterCommand(key: "r", value: [1], expectedVersion: 0)), key: "k")
        var aware = unaware
        aware.caller = "ada"
        aware.options = CommandOptions()
        let outcomes = try test.apply(isFirstAware ? [aware, unaware] : [unaware, aware])
        #expect(outcomes == [.registerSet(version: 2), .registerSet(version: 2)])
    }

    @Test func `a peer revalidates a link only explicitly, not by pushing it again`() throws {
        try test.raise(to: FeatureLevel.policyEnforcement)
        let key = LinkKey(sourceID: "a", targetID: "b", relation: "related_to")
        try test.apply(.storeBatch([storing("a"), storing("b")]))
        for (pushedEnd, end) in [(time(1), time(1)), (nil, time(1)), (LinkKey.openEnd, nil)] as [(String?, String?)] {
            var push = PushCommand(sender: "peer", at: time(2))
            push.links = [key]
            if let pushedEnd { push.invalidations = [InvalidateCommand(key: key, validUntil: pushedEnd)] }
            try test.apply(.push(push))
            let link = try test.inspect { reader throws(StoreError) in try reader.link(key) }
            #expect(link != nil && link?.validUntil == end)
        }
    }

    @Test func `the lists of an export are the same when read row by row`() throws {
        try test.raise(to: FeatureLevel.max)
        try test.apply(.storeBatch((0..<9).map { storing("m\($0)", expiresAt: $0 < 3 ? time(1) : nil) }))
        for number in 0..<8 {
            let key = LinkKey(sourceID: "m8", targetID: "m\(number)", relation: "related_to")
            try test.apply(.link(LinkCommand(key: key, at: time(0))))
        }
        try test.apply(.archive(ArchiveCommand(ids: ["m3", "m4"], reason: "r", at: time(0))))
        for (name, count) in ["links": 3, "archived": 5, "archived_links": 5] {
            let (whole, pieces) = try test.read { reader throws(StoreError) -> ([String], [String]) in
                var cursor = try reader.exportLists(now: time(2), withSubscriptions: true)[name]
                let whole = try cursor?.next(reader, .max).rows ?? []
                var pieces: [String] = []
                while let (rows, rest) = try cursor?.next(reader, 1) {
                    pieces.append(rows.map(\.text).joined())
                    cursor = rest
                }
                return (whole.map(\.text), pieces)
            }
            #expect(whole.count == count && pieces == whole, "\(name)")
        }
    }

    /// Most rows have a tag that collides with the rare tag in the in-memory filter. All rows are created within one
    /// second, which that filter cannot resolve either.
    @Test(arguments: [30, 400, 5_000])
    func `recall, search and list return consistent rows under random filters`(size: Int) throws {
        try test.raise(to: FeatureLevel.max)
        var state = UInt64(size)
        func draw(_ bound: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % bound
        }
        func pick<Value>(_ values: [Value]) -> Value { values[draw(values.count)] }
        func moment(_ number: Int) -> String { Timestamp.text(nanoseconds: baseNanoseconds + Int64(number) * 1_000) }
        let (alike, namespaces) = (try collidingTag("rare"), ["a", "a/b/c", "a/b/d", "A/b/c", "a/bb"])
        let rows = (0..<size).map { number -> CommandEnvelope in
            var row = storing("m\(number)", content: "lantern", namespace: pick(namespaces), tier: pick(Tier.allCases))
            row.tags = [number < 20 || draw(500) == 0 ? "rare" : alike]
            row.metadata = #"{"scope":"\#(pick(RowScope.names + ["odd"]))"}"#
            row.at = moment(number)
            row.expiresAt = draw(8) == 0 ? moment(size) : nil
            return envelope(.store(row))
        }
        try test.apply(rows)
        for _ in 0..<40 {
            var list = ListQuery(limit: size, tag: pick([nil, "rare", "rare", alike]))
            if draw(4) == 0 { list.namespace = pick(namespaces) }
            if draw(4) == 0 { list.tier = pick(Tier.allCases) }
            if draw(4) == 0 { list.since = moment(draw(size)) }
            if draw(3) == 0 { list.until = moment(draw(40)) }
            try compare(list, from: draw(3) == 0 ? pick(namespaces) : nil, now: moment(size + 1))
        }
    }

    private func compare(_ list: ListQuery, from position: String?, now: String) throws {
        let search = SearchQuery(
            text: "lantern", namespace: list.namespace, tier: list.tier, limit: list.limit, since: list.since,
            until: list.until, tag: list.tag)
        var recall = RecallQuery(context: "lantern", namespace: list.namespace, limit: 50)
        (recall.reach, recall.tier, recall.since, recall.until) = (.exact, list.tier, list.since, list.until)
        recall.tags = list.tag.map { [$0] } ?? []
        for ranking in [RecallQuery.Ranking.default, .compat] {
            recall.ranking = ranking
            let (listed, searched, hits) = try test.read {
                whole throws(StoreError) -> ([Int64], [Int64], [RecallHit]) in
                let reader = whole.viewed(from: position)
                let hits = try reader.recall(recall, now: now).hits
                return (try reader.rowNumbers(list, now: now), try reader.rowNumbers(search, now: now), hits)
            }
            let recalled = Set(hits.map(\.memory.id))
            #expect(Set(listed) == Set(searched), "\(list)")
            #expect(recalled.count == min(50, listed.count), "\(recall) from \(position ?? "nowhere")")
            #expect(recalled.isSubset(of: listed.map { "m\($0 - 1)" }))
        }
    }
}
