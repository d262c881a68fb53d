import JSON
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Pushes from a peer: the merge rules of v0.6.3, and the cases in which Mneme keeps data that v0.6.3 would lose.
@Suite struct PushTests {
    private static func store() throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        return test
    }

    private static func row(
        _ id: String, title: String? = nil, content: String = "theirs", tier: Tier = .mid, priority: Int = 5,
        accesses: Int = 0, at seconds: Int64, expires: Int64? = nil, metadata: String = "{}"
    ) -> Memory {
        Memory(
            id: id, tier: tier, namespace: "global", title: title ?? "title \(id)", content: content, tags: ["t"],
            priority: priority, confidence: 1, source: "api", accessCount: accesses, createdAt: time(seconds),
            updatedAt: time(seconds), lastAccessedAt: nil, expiresAt: expires.map { time($0) }, metadata: metadata,
            version: 0)
    }

    private static func push(
        _ test: TestStore, at seconds: Int64 = 1_000, _ fill: (inout PushCommand) -> Void
    ) throws -> PushReport {
        var command = PushCommand(sender: "host:peer", at: time(seconds))
        fill(&command)
        guard case .pushed(let report) = try test.apply(.push(command), at: seconds) else {
            throw StoreError(doing: "push", message: "unexpected outcome")
        }
        return report
    }

    private static func push(_ test: TestStore, _ rows: Memory..., at seconds: Int64 = 1_000) throws -> PushReport {
        try push(test, at: seconds) { $0.memories = rows.map { ImportedMemory($0) } }
    }

    private static func changes(_ test: TestStore, after number: Int64 = 0) throws -> [Change] {
        try test.inspect { reader throws(StoreError) in try reader.changes(after: number, limit: 1_000).changes }
    }

    @Test func `only a newer row replaces text and tags, but any row raises priority and access count`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("mine", title: "t", content: "ours", priority: 4, at: 100)))
        var report = try Self.push(test, Self.row("x", title: "t", priority: 9, accesses: 7, at: 50))
        #expect(report.applied == 1 && report.changed == 1)
        var merged = try #require(try test.memory("mine"))
        #expect(merged.content == "ours" && merged.priority == 9 && merged.accessCount == 7)
        #expect(merged.updatedAt == time(100))
        report = try Self.push(test, Self.row("x", title: "t", priority: 1, at: 200))
        merged = try #require(try test.memory("mine"))
        #expect(merged.content == "theirs" && merged.tags == ["t"] && merged.priority == 9)
        #expect(merged.updatedAt == time(200) && merged.createdAt == time(100))
        #expect(try test.memory("x") == nil)
    }

    @Test func `the greater ID wins between rows with the same timestamp`() throws {
        for (id, content) in [("a", "ours"), ("z", "theirs")] {
            let test = try Self.store()
            try test.apply(.store(storing("m", title: "t", content: "ours", at: 100)))
            _ = try Self.push(test, Self.row(id, title: "t", at: 100))
            #expect(try test.memory("m")?.content == content)
        }
    }

    @Test func `a push never lowers the tier, and a long-tier row has no expiry`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", tier: .mid, at: 100, expiresAt: time(9_000))))
        _ = try Self.push(test, Self.row("x", title: "t", tier: .short, at: 200, expires: 5_000))
        #expect(try test.memory("m")?.tier == .mid)
        #expect(try test.memory("m")?.expiresAt == time(5_000), "the expiry of a newer row is applied")
        _ = try Self.push(test, Self.row("x", title: "t", at: 150, expires: 7_000))
        #expect(try test.memory("m")?.expiresAt == time(5_000), "the expiry of an older row is ignored")
        _ = try Self.push(test, Self.row("x", title: "t", tier: .long, at: 150))
        #expect(try test.memory("m")?.tier == .long)
        #expect(try test.memory("m")?.expiresAt == nil)
    }

    @Test func `a push keeps the author of the stored row`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100, metadata: #"{"agent_id":"ada"}"#)))
        _ = try Self.push(test, Self.row("x", title: "t", at: 200, metadata: #"{"agent_id":"bob","k":1}"#))
        #expect(try test.memory("m")?.metadata == #"{"agent_id":"ada","k":1}"#)
    }

    @Test func `a pushed rename is applied unless the local row is newer`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "old", at: 100)))
        #expect(try Self.push(test, Self.row("m", title: "older name", at: 50)).changed == 0)
        #expect(try test.memory("m")?.title == "old")
        #expect(try Self.push(test, Self.row("m", title: "new", at: 200)).changed == 1)
        #expect(try test.memory("m")?.title == "new")
    }

    @Test func `pushing a deleted memory does not revive it and resends the deletion`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100)))
        try test.apply(.delete(DeleteCommand(id: "m")))
        let before = try Self.changes(test).last?.number ?? 0
        let report = try Self.push(test, storing("m", title: "t", at: 500).memory(version: 0))
        #expect(report.noop == 1 && report.applied == 0)
        #expect(try test.memory("m") == nil)
        let resent = try Self.changes(test, after: before)
        #expect(resent.map(\.kind) == [.deleted] && resent.first?.id == "m" && resent.first?.origin == nil)
    }

    @Test func `a deletion also covers the peer's ID for the memory, which cannot be revived`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("mine", title: "t", at: 100)))
        _ = try Self.push(test, Self.row("theirs", title: "t", at: 90))
        let before = try Self.changes(test).last?.number ?? 0
        try test.reopen()
        try test.apply(.delete(DeleteCommand(id: "mine")))
        #expect(try Self.changes(test, after: before).map(\.id) == ["mine", "theirs"])
        #expect(try Self.push(test, Self.row("theirs", title: "t", at: 500)).noop == 1)
        #expect(try test.memory("theirs") == nil && test.memory("mine") == nil)
    }

    @Test func `a deletion that arrives before its memory still applies`() throws {
        let test = try Self.store()
        #expect(try Self.push(test) { $0.deletions = ["m"] }.noop == 1)
        #expect(try Self.push(test, Self.row("m", at: 500)).noop == 1)
        #expect(try test.memory("m") == nil)
    }

    @Test func `only an edit made after archiving revives a memory, which then leaves the archive`()
        throws
    {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100)))
        try test.apply(.archive(ArchiveCommand(ids: ["m"], reason: "r", at: time(300))))
        #expect(try Self.push(test, Self.row("m", title: "t", at: 200)).noop == 1)
        #expect(try test.memory("m") == nil)
        #expect(try Self.push(test, Self.row("m", title: "t", at: 400)).applied == 1)
        #expect(try test.memory("m") != nil)
        #expect(try test.read { reader throws(StoreError) in try reader.isArchived("m") } == false)
    }

    @Test func `fetching a locally archived memory from a peer resends the archiving`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100)))
        try test.apply(.archive(ArchiveCommand(ids: ["m"], reason: "r", at: time(300))))
        let before = try Self.changes(test).last?.number ?? 0
        let row = Self.row("m", title: "t", at: 200)
        let news = try test.read { reader throws(StoreError) in try reader.rowsToMerge(among: [row], now: time(400)) }
        #expect(news.map(\.id) == ["m"], "the row must be proposed to the log")
        _ = try Self.push(test, row)
        #expect(try Self.changes(test, after: before).isEmpty, "the sender of a push may have archived it since")
        _ = try Self.push(test) { command in
            command.origin = "http://peer"
            command.memories = [ImportedMemory(row)]
        }
        let resent = try Self.changes(test, after: before)
        #expect(resent.map(\.kind) == [.archived] && resent.first?.id == "m" && resent.first?.origin == nil)
    }

    /// The archiving arrives late. In the meantime, the peer that archived the memory has restored and edited it.
    @Test func `a delayed archiving does not hide a later edit`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", content: "old", at: 100)))
        #expect(try Self.push(test, at: 500) { $0.archives = ["m"] }.archived == 1)
        #expect(
            try Self.push(test, Self.row("m", title: "t", at: 100), at: 501).noop == 1, "an unchanged copy is a no-op")
        #expect(try Self.push(test, Self.row("m", title: "t", content: "new", at: 300), at: 502).changed == 1)
        #expect(try test.memory("m")?.content == "new")
    }

    @Test func `a pushed deletion removes a copy archived by a peer but not one archived locally`() throws {
        let test = try Self.store()
        for id in ["told", "ours"] { try test.apply(.store(storing(id, title: id, at: 100))) }
        _ = try Self.push(test, at: 200) { $0.archives = ["told"] }
        try test.apply(.archive(ArchiveCommand(ids: ["ours"], reason: "r", at: time(200))))
        #expect(try Self.push(test, at: 300) { $0.deletions = ["told", "ours"] }.noop == 2)
        for (id, isLeft) in [("told", false), ("ours", true)] {
            #expect(try test.read { reader throws(StoreError) in try reader.isArchived(id) } == isLeft)
        }
        #expect(try Self.push(test, Self.row("told", at: 100), at: 400).noop == 1, "it does not come back")
    }

    @Test func `a delayed restore does not override a later edit`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", content: "old", at: 100)))
        _ = try Self.push(test, at: 200) { $0.archives = ["m"] }
        #expect(try Self.push(test, at: 500) { $0.restores = ["m"] }.restored == 1)
        #expect(try Self.push(test, Self.row("m", title: "t", content: "new", at: 300), at: 501).changed == 1)
        #expect(try test.memory("m")?.content == "new")
    }

    @Test func `a delayed approval does not override a later edit`() throws {
        for isThere in [true, false] {
            let test = try Self.store()
            let pending = PushedPending(
                request: GovernedCommand(
                    action: .store(storing("fresh", title: "t", content: "asked", at: 10)), caller: "ada",
                    pendingID: "p", at: time(10)),
                memoryID: nil, namespace: "global", payload: "{}", status: "pending", decidedBy: nil, decidedAt: nil,
                votes: [])
            _ = try Self.push(test) { $0.pending = pending }
            let row = Self.row("made", title: "t", content: "changed", at: 300)
            if isThere { _ = try Self.push(test, row) }
            let decision = DecideCommand(
                pendingID: "p", isApproval: true, caller: "bob", freshID: "again", at: time(500))
            #expect(try Self.push(test, at: 500) { $0.decisions = [decision] }.decisions == 1)
            _ = try Self.push(test, row)
            #expect(try test.memory(isThere ? "made" : "again")?.content == "changed")
        }
    }

    @Test func `repeating a push changes nothing and adds nothing to the change stream`() throws {
        let test = try Self.store()
        let rows = [Self.row("a", at: 100, expires: 90_000), Self.row("b", at: 100)]
        func all() throws -> PushReport {
            try Self.push(test) { command in
                command.memories = rows.map { ImportedMemory($0) }
                command.links = [LinkKey(sourceID: "a", targetID: "b", relation: "related_to")]
                command.standards = [ImportedStandard(namespace: "n", memoryID: "a", parent: nil, updatedAt: "")]
                command.clears = ["absent"]
            }
        }
        let first = try all()
        #expect(first.applied == 2 && first.links == 1 && first.standards == 1 && first.noop == 1)
        #expect(first.changed == 4)
        let last = try Self.changes(test).last?.number
        let second = try all()
        #expect(second.applied == 2 && second.links == 1 && second.standards == 1 && second.changed == 0)
        #expect(try Self.changes(test).last?.number == last)
    }

    @Test func `a link needs both memories, and a standard needs its memory and a distinct parent`() throws {
        let test = try Self.store()
        _ = try Self.push(test, Self.row("a", at: 1))
        let report = try Self.push(test) { command in
            command.links = [LinkKey(sourceID: "a", targetID: "gone", relation: "related_to")]
            command.standards = [
                ImportedStandard(namespace: "n", memoryID: "gone", parent: nil, updatedAt: ""),
                ImportedStandard(namespace: "n", memoryID: "a", parent: "n", updatedAt: ""),
            ]
        }
        #expect(report.skipped == 3 && report.changed == 0)
    }

    @Test func `an older copy of a pending action does not reopen a decided one`() throws {
        let test = try Self.store()
        let stored = storing("fresh", title: "asked for", at: 10)
        let pending = PushedPending(
            request: GovernedCommand(action: .store(stored), caller: "ada", pendingID: "p", at: time(10)),
            memoryID: nil, namespace: "global", payload: "{}", status: "pending", decidedBy: nil, decidedAt: nil,
            votes: [])
        #expect(try Self.push(test) { $0.pending = pending }.pendings == 1)
        let decision = DecideCommand(pendingID: "p", isApproval: true, caller: "bob", freshID: "made", at: time(20))
        #expect(try Self.push(test) { $0.decisions = [decision] }.decisions == 1)
        #expect(try test.memory("made")?.title == "asked for")
        #expect(try Self.push(test) { $0.pending = pending }.changed == 0)
        #expect(try Self.push(test) { $0.decisions = [decision] }.noop == 1, "the decision is executed only once")
        let status = try test.read { reader throws(StoreError) in try reader.pendingAction(id: "p")?.status }
        #expect(status == "approved")
    }

    @Test func `updated_at always increases, even if the clock goes backwards`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 3_600)))
        try test.apply(.update(UpdateCommand(id: "m", content: "new", at: time(10))))
        let updated = try #require(try test.memory("m")?.updatedAt)
        #expect(Timestamp.isLater(updated, than: time(3_600)))
        #expect(Timestamp.parse(updated) == Timestamp.parse(time(3_600)).map { $0 + 1 })
    }

    @Test func `the change stream records each change with its index, caller and previous content`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", content: "one", at: 1)))
        var envelope = envelope(.update(UpdateCommand(id: "m", title: "u", content: "two", at: time(2))))
        envelope.caller = "ada"
        try test.apply([envelope])
        try test.apply(.delete(DeleteCommand(id: "m")))
        let changes = try Self.changes(test)
        #expect(changes.map(\.kind) == [.stored, .stored, .deleted])
        #expect(changes.map { Change.index(ofNumber: $0.number) } == [2, 3, 4])
        #expect(changes.map(\.agentID) == [nil, "ada", nil])
        #expect(changes.map { $0.before?.content } == [nil, "one", "two"])
        #expect(changes.map(\.detail) == [nil, Change.renamed, nil])
    }

    @Test func `a reader whose changes were trimmed sees a gap, also after a restart`() throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.mergeAndAuthFixes)
        // Exceeds the size limit that the change stream has below level 9, using rows of nearly the maximum size.
        let large = String(repeating: "x", count: (1 << 20) - 16)
        try test.apply(.store(storing("m", title: "t", content: large)))
        for round in 0..<70 {
            try test.apply(.update(UpdateCommand(id: "m", content: large + "\(round)", at: time(Int64(round)))))
        }
        for _ in 0..<2 {
            let page = try test.inspect { reader throws(StoreError) in try reader.changes(after: 0, limit: 10) }
            #expect(page.hasGap)
            let rest = try test.inspect { reader throws(StoreError) in
                try reader.changes(after: page.last - 1, limit: 10)
            }
            #expect(!rest.hasGap && rest.changes.count == 1)
            try test.reopen()
        }
        try test.apply(.update(UpdateCommand(id: "m", content: "small", at: time(100))))
        #expect(try Self.changes(test).count < 71)
    }

    @Test func `peer progress never decreases and survives a restart`() throws {
        let test = try Self.store()
        func note(_ acked: Int64?, _ failed: Int64? = nil) throws {
            let item = DeadLetter(change: 7, kind: "stored", id: "m", reason: "no")
            try test.apply(
                .recordProgress(
                    RecordProgressCommand(
                        peers: [.init(address: "http://a", acked: acked, failed: failed, deadLetters: [item])],
                        at: time(1)))
            )
        }
        try note(20)
        try note(10, 30)
        #expect(test.store.peerProgress().peers == ["http://a": .init(acked: 20, failed: 30)])
        try test.reopen()
        #expect(test.store.peerProgress().peers == ["http://a": .init(acked: 20, failed: 30)])
        let peer = try #require(try test.read { reader throws(StoreError) in try reader.peers().first })
        #expect(peer.deadLetterCount == 1 && peer.addedAt == time(1))
        try test.apply(.recordProgress(RecordProgressCommand(peers: [], dropped: ["http://a"], at: time(2))))
        #expect(test.store.peerProgress().peers.isEmpty)
        #expect(try test.read { reader throws(StoreError) in try reader.deadLetters(of: "http://a", limit: 10) } == [])
    }

    @Test func `the number of stored sender clocks is bounded`() throws {
        let test = try Self.store()
        for number in 0..<1_010 {
            var command = PushCommand(sender: "host:\(number)", receiver: "r", clock: time(5), at: time(1))
            command.deletions = []
            try test.apply(.push(command))
        }
        let clock = try test.read { reader throws(StoreError) in try reader.clock(receiver: "r", sender: "") }
        #expect(clock.count == 1_000)
        #expect(!clock.contains { $0.sender == "host:0" } && clock.contains { $0.sender == "host:1009" })
    }

    @Test func `a page never splits rows that share a timestamp`() throws {
        let test = try Self.store()
        try test.apply((0..<30).map { envelope(.store(storing("m\($0)", at: Int64($0 / 10)))) })
        func page(_ since: String?, _ limit: Int) throws -> [String] {
            try test.read { reader throws(StoreError) in try reader.memories(updatedAfter: since, limit: limit) }
                .map(\.updatedAt)
        }
        #expect(try page(nil, 5).count == 10)
        #expect(try page(nil, 11).count == 20)
        #expect(try page(time(0), 100).count == 20)
        #expect(try page(nil, 0).isEmpty)
    }
}
