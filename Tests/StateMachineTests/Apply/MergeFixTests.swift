import Testing

@testable import MnemeStore
@testable import StateMachine

/// The rules of feature level 15 for rows from peers, imports and notes.
@Suite struct MergeFixTests {
    enum Exchange: CaseIterable { case none, receivedPush, peers }

    private static let level = FeatureLevel.mergeFixes
    private static let link = LinkKey(sourceID: "A", targetID: "B", relation: "supersedes")

    private func row(_ id: String, _ content: String, title: String = "Status", at seconds: Int64) -> Memory {
        storing(id, title: title, content: content, at: seconds).memory(version: 0)
    }

    /// Returns a store in which A says "old".
    @discardableResult
    private func store(_ exchange: Exchange, _ given: TestStore? = nil) throws -> TestStore {
        let test = try given ?? TestStore()
        if given == nil { try test.raise(to: Self.level) }
        if exchange == .receivedPush { try test.push([], at: 0) }
        if exchange == .peers {
            try test.apply(.recordProgress(RecordProgressCommand(peers: [.init(address: "http://peer")], at: time(0))))
        }
        try test.apply(.store(storing("A", title: "Status", content: "old", at: 10)), at: 10)
        return test
    }

    @Test(arguments: Exchange.allCases)
    func `a new text under a deleted id is archived in a mesh, and otherwise live`(exchange: Exchange) throws {
        try expectRule(from: Self.level) { test in
            try store(exchange, test).apply(.delete(DeleteCommand(id: "A")), at: 20)
            for _ in 0..<2 { try test.push([row("A", "new", at: 30)], at: 40) }
            return try [test.liveTexts, test.archivedTexts] == (exchange == .peers ? [[], ["new"]] : [["new"], []])
        }
    }

    @Test(arguments: Exchange.allCases)
    func `a deletion covers earlier texts, and its own under any time and title`(exchange: Exchange) throws {
        let test = try store(exchange)
        try test.apply(.delete(DeleteCommand(id: "A")), at: 20)
        let rows = [row("A", "old", at: 30), row("A", "old", title: "Renamed", at: 31), row("A", "earlier", at: 15)]
        #expect(try test.push(rows + [row("A", "earlier", at: 32)], at: 40).noop == 4)
        #expect(try test.liveTexts + test.archivedTexts == [])
    }

    @Test(arguments: Exchange.allCases)
    func `no version of an erased memory returns`(exchange: Exchange) throws {
        let test = try store(exchange)
        try test.apply(.update(UpdateCommand(id: "A", content: "edited", at: time(15))), at: 15)
        try test.apply(.erase(EraseCommand(id: "A")), at: 20)
        try test.push([row("A", "old", at: 30), row("A", "edited", at: 31)], at: 40)
        #expect(try test.liveTexts + test.archivedTexts == [])
        var extended = row("A", "edited, and more", at: 45)
        extended.createdAt = time(10)
        #expect(try test.push([row("A", "old", at: 10), extended], at: 45).skipped == 1)
        #expect(try test.push([row("A", "new", at: 50)], at: 50).skipped == (exchange == .peers ? 0 : 1))
        #expect(try test.liveTexts + test.archivedTexts == (exchange == .peers ? ["new"] : []))
    }

    @Test func `an erasure leaves the later text of an earlier memory with its title`() throws {
        let test = try store(.peers)
        try test.apply(.delete(DeleteCommand(id: "A")), at: 20)
        try test.push([row("A", "new", at: 30)], at: 30)
        try test.apply(.store(storing("B", title: "Status", content: "secret", at: 40)), at: 40)
        try test.apply(.erase(EraseCommand(id: "B")), at: 50)
        #expect(try test.archivedTexts == ["new"])
    }

    @Test(arguments: Exchange.allCases, [false, true])
    func `a removed text does not return under the title's previous id`(exchange: Exchange, isErased: Bool) throws {
        let test = try store(exchange)
        try test.apply(.delete(DeleteCommand(id: "A")), at: 20)
        try test.apply(.store(storing("B", title: "Status", content: "secret", at: 30)), at: 30)
        let archiving = ArchiveCommand(ids: ["B"], reason: "r", at: time(40))
        try test.apply(isErased ? .erase(EraseCommand(id: "B")) : .archive(archiving), at: 40)
        // Even a later change of its priority at the peer must not bring an erased text back.
        try test.push([row("A", "secret", at: isErased ? 45 : 30)], at: 50)
        #expect(try test.liveTexts == [])
        #expect(try test.archivedTexts == (isErased ? [] : ["secret"]))
    }

    @Test func `a consolidated text stays in the archive when its id gets a new text`() throws {
        let test = try store(.receivedPush)
        try test.apply(.store(storing("B", title: "Other", content: "other", at: 10)), at: 10)
        let merge = ConsolidateCommand(
            ids: ["A", "B"], id: "C", title: "All", summary: "summary", namespace: "global", tier: .long, source: "api",
            agentID: "ann", at: time(20))
        try test.apply(.consolidate(merge), at: 20)
        try test.push([row("A", "new", at: 30)], at: 30)
        #expect(try test.liveTexts == ["new", "summary"])
        #expect(try test.archivedTexts == ["old", "other"])
    }

    @Test(arguments: ["delete", "archive", "rename"])
    func `the unused id of a bulk store does not become live`(removal: String) throws {
        try expectRule(from: Self.level) { test in
            try store(.peers, test).push([row("B", "bulk", at: 20)], at: 20)
            try test.push(removal == "rename" ? [row("A", "bulk", title: "Renamed", at: 80)] : [], at: 80) {
                $0.deletions = removal == "delete" ? ["A"] : []
                $0.archives = removal == "archive" ? ["A"] : []
            }
            let isLive = try test.memory("B") != nil
            try test.apply(.erase(EraseCommand(id: "A")), at: 90)
            #expect(try test.archivedTexts == [])
            return !isLive
        }
    }

    @Test func `a memory that was stored in bulk and archived is restored with its last text`() throws {
        let test = try store(.peers)
        try test.push([row("B", "bulk", at: 20)], at: 20)
        try test.push([], at: 30) { $0.archives = ["A"] }
        try test.apply(.restore(RestoreCommand(id: "A", at: time(40))), at: 40)
        #expect(try test.memory("A")?.content == "bulk")
    }

    @Test func `an import keeps two spellings of a title apart`() throws {
        try expectRule(from: Self.level) { test in
            let rows = [row("A", "one", title: "Zo\u{EB}", at: 1), row("B", "two", title: "Zoe\u{308}", at: 2)]
            let command = ImportCommand(memories: rows.map { ImportedMemory($0) }, at: time(9))
            try test.apply(.mergeRows(MergeRowsCommand(rows: command, rule: .newer)))
            return try test.liveTexts == ["one", "two"]
        }
    }

    @Test func `a new title removes a note's mined title, and another update keeps it`() throws {
        try expectRule(from: Self.level) { test in
            let mined = #"{"mined_title":{"hash":"Secret"}}"#
            try test.apply(.store(storing("A", metadata: mined)))
            try test.apply(.update(UpdateCommand(id: "A", priority: 7, at: time(1))))
            #expect(try test.memory("A")?.metadata == mined)
            try test.apply(.update(UpdateCommand(id: "A", title: "Clean", at: time(2))))
            return try test.memory("A")?.metadata == #"{"mined_title":{"hash":null}}"#
        }
    }

    /// Links A and B at second 20, and returns the link's end after an import with this end.
    private func importedEnd(_ end: Int64, into test: TestStore, policy: String? = nil) throws -> String? {
        try store(.none, test).apply(.store(storing("B", title: "Other", at: 10)))
        try test.apply(.link(LinkCommand(key: Self.link, at: time(20))))
        if let policy { try test.setPolicy(policy, in: "global") }
        let link = ImportedLink(
            key: Self.link, createdAt: time(1), validFrom: time(1), validUntil: time(end), observedBy: nil)
        let command = MergeRowsCommand(rows: ImportCommand(links: [link], at: time(99)), rule: .skip)
        try test.apply(.mergeRows(command), by: "importer")
        return try #require(try test.inspect { reader throws(StoreError) in try reader.link(Self.link) }).validUntil
    }

    @Test func `an import ends a link`() throws {
        try expectRule(from: Self.level) { try importedEnd(30, into: $0) == time(30) }
    }

    @Test(arguments: [(Int64(15), nil), (30, #"{"write":"owner","delete":"owner"}"#)])
    func `an import does not end a link that began later, or against a policy`(end: Int64, policy: String?) throws {
        let test = try TestStore()
        try test.raise(to: Self.level)
        #expect(try importedEnd(end, into: test, policy: policy) == nil)
    }
}

extension TestStore {
    @discardableResult
    fileprivate func push(
        _ rows: [Memory], at seconds: Int64, _ fill: (inout PushCommand) -> Void = { _ in }
    ) throws -> PushReport {
        var command = PushCommand(sender: "host:peer", clock: time(seconds), at: time(seconds))
        command.memories = rows.map { ImportedMemory($0) }
        fill(&command)
        guard case .pushed(let report) = try apply(.push(command), at: seconds) else { throw CancellationError() }
        return report
    }

    fileprivate var liveTexts: [String] { get throws { try texts(in: "memories") } }
    fileprivate var archivedTexts: [String] { get throws { try texts(in: "archive") } }

    private func texts(in table: String) throws -> [String] {
        try inspect { reader throws(StoreError) in
            try reader.database.rows("SELECT content FROM \(table) ORDER BY 1", []) { $0.text(0) }
        }
    }
}
