import Testing

@testable import MnemeStore
@testable import StateMachine

/// Merging an import into existing rows. Replaced content is archived, and the report is accurate.
@Suite struct MergeRowsTests {
    private static func store() throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        return test
    }

    private static func row(
        _ id: String, title: String? = nil, _ content: String = "content", at seconds: Int64 = 0,
        expiresAt: String? = nil
    ) -> Memory {
        storing(
            id, title: title, content: content, tier: expiresAt == nil ? .long : .mid, at: seconds, expiresAt: expiresAt
        )
        .memory(version: 0)
    }

    private static func merge(
        _ test: TestStore, _ rows: [Memory], rule: ConflictRule = .newer, at seconds: Int64 = 1_000
    ) throws -> MergeReport {
        let command = ImportCommand(memories: rows.map { ImportedMemory($0) }, at: time(seconds))
        guard case .merged(let report) = try test.apply(.mergeRows(MergeRowsCommand(rows: command, rule: rule))) else {
            Issue.record("no report")
            return MergeReport()
        }
        return report
    }

    private static func archived(_ test: TestStore) throws -> [String] {
        try test.read { reader throws(StoreError) in try reader.archived(namespace: nil, limit: 10, offset: 0) }
            .map { "\($0.memory.id): \($0.memory.content)" }
    }

    @Test func `a repeated import changes nothing, except that it restores deleted rows`() throws {
        let test = try Self.store()
        let rows = [Self.row("a"), Self.row("b")]
        #expect(try Self.merge(test, rows).created == 2)
        let before = try test.dump().dropFirst()
        let again = try Self.merge(test, rows)
        #expect(again.unchanged == 2 && again.created == 0 && again.notes == [])
        #expect(try test.dump().dropFirst() == before)
        try test.apply(.delete(DeleteCommand(id: "a")))
        let third = try Self.merge(test, rows)
        #expect(third.created == 1 && third.unchanged == 1)
        #expect(try test.memory("a")?.content == "content")
    }

    @Test func `archiving a new version never overwrites an earlier archived version`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("a", title: "Notes", content: "first", at: 1)))
        _ = try Self.merge(test, [Self.row("a", title: "Notes", "second", at: 10)], at: 20)
        _ = try Self.merge(test, [Self.row("a", title: "Notes", "third", at: 30)], at: 40)
        try test.apply(.archive(ArchiveCommand(ids: ["a"], reason: "r", at: time(50))))
        let texts = try Self.archived(test).map { $0.split(separator: " ").last.map(String.init) ?? "" }
        #expect(Set(texts) == ["first", "second", "third"])
        #expect(try test.apply(.restore(RestoreCommand(id: "a", at: time(60)))) == .promoted(id: "a"))
        #expect(try test.memory("a")?.content == "third")
    }

    @Test func `the expiry of a long-tier memory survives export and import`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("a", tier: .long, at: 1, expiresAt: time(9_000))))
        let exported = try #require(try test.memory("a"))
        #expect(try Self.merge(test, [exported]).unchanged == 1)
        #expect(try test.memory("a")?.expiresAt == time(9_000))
    }

    @Test func `the skip rule leaves deleted and archived memories as they are`() throws {
        let test = try Self.store()
        let rows = [Self.row("gone"), Self.row("away"), Self.row("new")]
        _ = try Self.merge(test, Array(rows.prefix(2)))
        try test.apply(.delete(DeleteCommand(id: "gone")))
        try test.apply(.archive(ArchiveCommand(ids: ["away"], reason: "r", at: time(5))))
        let report = try Self.merge(test, rows, rule: .skip)
        #expect(report.created == 1 && report.skipped == 2)
        #expect(report.notes.map { $0.hasSuffix("deleted here") || $0.hasSuffix("archived here") } == [true, true])
        #expect(try test.memory("gone") == nil && test.memory("away") == nil && test.memory("new") != nil)
        #expect(try Self.merge(test, rows).created == 2)
    }

    @Test func `the newer row wins a conflict, and the replaced row is archived and reported`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("here", title: "Notes", content: "new", at: 100)))
        let older = Self.row("file", title: "Notes", "old", at: 50)
        let kept = try Self.merge(test, [older])
        #expect(kept.skipped == 1 && kept.merged == [MergedID(id: "file", into: "here")])
        #expect(kept.notes == ["skipped 'Notes' in global (file): memory here is here and newer"])
        #expect(try test.memory("here")?.content == "new" && Self.archived(test) == [])

        let replaced = try Self.merge(test, [older], rule: .replace)
        #expect(replaced.replaced == 1)
        #expect(replaced.notes == ["replaced 'Notes' in global (here); what it said is in the archive under here"])
        #expect(try test.memory("here")?.content == "old" && Self.archived(test) == ["here: new"])
        #expect(try Self.merge(test, [older], rule: .replace).unchanged == 1)

        let newer = Self.row("file", title: "Notes", "newest", at: 200)
        #expect(try Self.merge(test, [newer], rule: .skip).skipped == 1)
        #expect(try Self.merge(test, [newer]).replaced == 1)
        #expect(try test.memory("here")?.content == "newest")
    }

    @Test func `of two imported rows with one title the newer is kept and the other is reported`() throws {
        let test = try Self.store()
        let report = try Self.merge(
            test,
            [Self.row("monday", title: "chat", "Monday", at: 1), Self.row("tuesday", title: "chat", "Tuesday", at: 2)])
        #expect(report.created == 1 && report.replaced == 1 && report.notes.count == 1)
        #expect(try test.memory("monday")?.content == "Tuesday" && Self.archived(test) == ["monday: Monday"])
    }

    @Test func `a memory that was renamed locally is matched by its ID`() throws {
        let test = try Self.store()
        #expect(try Self.merge(test, [Self.row("a", title: "before")]).created == 1)
        try test.apply(.update(UpdateCommand(id: "a", title: "after", at: time(10))))
        #expect(try Self.merge(test, [Self.row("a", title: "before")]).skipped == 1)
        #expect(try test.memory("a")?.title == "after")
        #expect(try Self.merge(test, [Self.row("a", title: "before")], rule: .replace).replaced == 1)
        #expect(try test.memory("a")?.title == "before")
        #expect(try test.store.problems() == [])
    }

    @Test func `an expired row is archived and not counted as created`() throws {
        let test = try Self.store()
        let report = try Self.merge(test, [Self.row("a", expiresAt: time(500)), Self.row("b", expiresAt: time(2_000))])
        #expect(report.created == 1 && report.skipped == 1)
        #expect(report.notes.first?.contains("its life ended at \(time(500)); it is in the archive") == true)
        #expect(try test.memory("a") == nil && Self.archived(test) == ["a: content"])
        // A recall extends the expiry, and the import must not shorten it again.
        try test.apply(
            .touch(
                TouchCommand(
                    ids: ["b"], at: time(1_500), atNanoseconds: baseNanoseconds + 1_500_000_000_000,
                    shortStepSeconds: 60,
                    midStepSeconds: 86_400)))
        let longer = try test.memory("b")?.expiresAt
        #expect(try Self.merge(test, [Self.row("b", expiresAt: time(2_000))]).unchanged == 1)
        #expect(try test.memory("b")?.expiresAt == longer)
    }
}
