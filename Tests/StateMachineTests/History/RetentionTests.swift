import Testing

@testable import MnemeStore
@testable import StateMachine

/// The trimming of history by age and by count, and the migration of earlier changes.
@Suite struct RetentionTests {
    private static let day: Int64 = 86_400
    private let test: TestStore

    init() throws { test = try TestStore() }

    private func contents(_ id: String) throws -> [String] {
        try test.read { reader throws(StoreError) in try reader.history(of: id, before: nil, limit: 10) }?.versions
            .map(\.memory.content) ?? []
    }

    private func count(_ source: String) throws -> Int64 {
        try test.inspect { reader throws(StoreError) in try reader.database.integer("SELECT count(*) FROM \(source)") }
    }

    private func trim(onDay day: Int64) throws {
        let now = baseNanoseconds + day * Self.day * 1_000_000_000
        while try test.read({ reader throws(StoreError) in try reader.hasExpiredHistory(atNanoseconds: now) }) {
            try test.apply(.trimHistory(TrimHistoryCommand()), at: day * Self.day)
        }
    }

    @Test func `a store without writes forgets texts after 7 days and changes after 30`() throws {
        try test.raise(to: FeatureLevel.max)
        try test.apply(.store(storing("a", content: "secret")))
        try test.apply(.delete(DeleteCommand(id: "a")))
        try trim(onDay: 6)
        #expect(try contents("a") == ["secret"])
        try trim(onDay: 8)
        #expect(try contents("a") == [])
        #expect(try count("changes") == 2)
        #expect(try count("changes WHERE title IS NOT NULL OR length(before) > 0") == 0)
        let page = try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 10) }
        #expect(!page.hasGap)
        try trim(onDay: 31)
        #expect(try count("changes") == 0)
        #expect(try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 10) }.hasGap)
        #expect(try !test.read { reader throws(StoreError) in try reader.changes(after: page.last, limit: 10) }.hasGap)
    }

    @Test(arguments: [true, false])
    func `only a store without earlier writes gets a total limit by default`(wasUsed: Bool) throws {
        try test.raise(to: FeatureLevel.fleet)
        if wasUsed { try test.apply(.store(storing("a"))) }
        try test.raise(to: FeatureLevel.max)
        let limits = try test.read { reader throws(StoreError) in try reader.retention() }
        #expect(limits.textBytes == (wasUsed ? Retention.unlimitedBytes : 1 << 30))
    }

    @Test func `a decided request ends by age, counted from the upgrade at the earliest`() throws {
        try test.raise(to: FeatureLevel.mergeAndAuthFixes)
        try test.apply(.store(storing("rules", metadata: #"{"governance":{"write":"approve"}}"#)))
        let standard = StandardCommand(
            namespace: "global", memoryID: "rules", placeholderID: "p", parent: nil, policy: nil, at: time(0))
        try test.apply(.setStandard(standard))
        for id in ["decided", "waiting"] {
            try test.apply(
                .governed(GovernedCommand(action: .store(storing(id)), caller: "a", pendingID: id, at: time(0))))
        }
        try test.apply(
            .decide(DecideCommand(pendingID: "decided", isApproval: false, caller: "b", freshID: "x", at: time(0))))
        try test.raise(to: FeatureLevel.max)
        try trim(onDay: 100)
        try trim(onDay: 129)
        #expect(try count("pending") == 2)
        try trim(onDay: 131)
        #expect(try count("pending") == 1)
        #expect(try count("pending WHERE id = 'waiting'") == 1)
    }

    @Test func `a request loses its text with the title by which an erasure would find it`() throws {
        try test.raise(to: FeatureLevel.max)
        try test.apply(.store(storing("rules", metadata: #"{"governance":{"write":"approve"}}"#)))
        let standard = StandardCommand(
            namespace: "global", memoryID: "rules", placeholderID: "p", parent: nil, policy: nil, at: time(0))
        try test.apply(.setStandard(standard))
        let actions: [(String, GovernedCommand.Action)] = [
            ("store", .store(storing("a", title: "first", content: "secret"))),
            ("rename", .update(UpdateCommand(id: "x", title: "second", at: time(0)))),
        ]
        for (id, action) in actions {
            try test.apply(.governed(GovernedCommand(action: action, caller: "a", pendingID: id, at: time(0))))
            let approval = DecideCommand(pendingID: id, isApproval: true, caller: "b", freshID: "x", at: time(0))
            #expect(try test.apply(.decide(approval)) == .decided(memoryID: "x", by: "b"))
        }
        try trim(onDay: 6)
        #expect(try count("pending WHERE payload LIKE '%secret%'") == 1)
        try trim(onDay: 8)
        #expect(try count("pending WHERE payload LIKE '%secret%'") == 0)
    }

    @Test func `the upgrade gives no history to a memory that was purged before it`() throws {
        try test.raise(to: FeatureLevel.mergeAndAuthFixes)
        for text in ["first", "second"] { try test.apply(.store(storing("a", content: text))) }
        try test.apply(.archive(ArchiveCommand(ids: ["a"], reason: "old", at: time(1))))
        #expect(try test.apply(.purge(PurgeCommand(archivedBefore: nil))) == .counted(1))
        try test.raise(to: FeatureLevel.max)
        #expect(try contents("a") == [])
    }

    @Test func `a flood of changes leaves the history of another namespace, and consumers see the gap`() throws {
        try test.raise(to: FeatureLevel.max)
        for text in ["first", "second"] { try test.apply(.store(storing("kept", content: text, namespace: "blue"))) }
        try test.apply(
            [.store(storing("s", namespace: "red")), .store(storing("t", namespace: "red"))].map { envelope($0) })
        // Fill the stream directly, because 100 000 commands would take minutes without optimisation.
        try test.store.withWriter("fill") { (writer) throws(StoreError) in
            let first = Change.number(index: test.store.applied().index) + 1
            try writer.database.execute(
                """
                WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < \(ChangeLimits.countMax))
                INSERT INTO changes (number, at, kind, id, namespace) SELECT \(first) + i, 0, 1, 's', 'red' FROM n
                """)
        }
        try test.reopen()
        for round in 0..<3 { try test.apply(.store(storing("s", content: "\(round)", namespace: "red"))) }
        #expect(try contents("kept") == ["second", "first"])
        #expect(try count("changes WHERE namespace = 'blue'") == 2)
        #expect(try count("changes WHERE namespace = 'red'") <= ChangeLimits.countMax)
        let page = try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 1) }
        #expect(page.hasGap)
        #expect(page.changes.first?.namespace == "red")
    }

    @Test func `changes from before the upgrade have a history and a namespace`() throws {
        try test.raise(to: FeatureLevel.mergeAndAuthFixes)
        for text in ["first", "second"] { try test.apply(.store(storing("a", content: text, namespace: "blue"))) }
        try test.apply(.store(storing("b", namespace: "red")))
        try test.apply(
            .link(LinkCommand(key: LinkKey(sourceID: "a", targetID: "b", relation: "related_to"), at: time(0))))
        try test.raise(to: FeatureLevel.max)
        #expect(try contents("a") == ["second", "first"])
        let changes = try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 10) }.changes
        #expect(changes.map(\.namespace) == ["blue", "blue", "red", "blue"])
        #expect(changes.last?.otherPlace?.namespace == "red")
    }
}
