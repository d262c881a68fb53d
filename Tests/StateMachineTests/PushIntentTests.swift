import Testing

@testable import StateMachine

/// What somebody was promised at one store, and what another one tells later: lives, decisions, votes, names.
@Suite struct PushIntentTests {
    private static func store() throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        return test
    }

    private static func row(
        _ id: String, title: String = "t", content: String = "theirs", at seconds: Int64, expires: Int64? = nil
    ) -> ImportedMemory {
        ImportedMemory(
            storing(
                id, title: title, content: content, at: seconds, expiresAt: expires.map { time($0) }
            ).memory(version: 0))
    }

    @discardableResult
    private static func push(
        _ test: TestStore, at seconds: Int64, _ fill: (inout PushCommand) -> Void
    ) throws -> PushReport {
        var command = PushCommand(sender: "host:peer", at: time(seconds))
        fill(&command)
        guard case .pushed(let report) = try test.apply(.push(command), at: seconds) else {
            throw StoreError(doing: "push", message: "another outcome")
        }
        return report
    }

    private static func pending(votes: [String] = []) -> PushedPending {
        PushedPending(
            request: GovernedCommand(
                action: .store(storing("asked", title: "t", content: "v1", at: 10)), caller: "ada", pendingID: "p",
                at: time(10)),
            memoryID: nil, namespace: "global", payload: "{}", status: "pending", decidedBy: nil, decidedAt: nil,
            votes: votes.map { .init(agentID: $0, approvedAt: time(11)) })
    }

    @Test func `what was changed after a decision wins over what the decision makes here, though that comes late`()
        throws
    {
        let test = try Self.store()
        try Self.push(test, at: 12) { $0.pending = Self.pending() }
        // Decided there at 20, changed there at 21; both arrive at 30.
        try Self.push(test, at: 30) { command in
            command.decisions = [
                DecideCommand(pendingID: "p", isApproval: true, caller: "bob", freshID: "made", at: time(30))
            ]
        }
        #expect(try test.memory("made")?.content == "v1")
        try Self.push(test, at: 30) { $0.memories = [Self.row("theirs", content: "v2", at: 21)] }
        #expect(try test.memory("made")?.content == "v2")
    }

    @Test func `what was changed after a restore wins over the row that the restore makes here`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", content: "v1", at: 100)))
        try test.apply(.archive(ArchiveCommand(ids: ["m"], reason: "r", at: time(200))))
        #expect(try Self.push(test, at: 400) { $0.restores = ["m"] }.restored == 1)
        try Self.push(test, at: 400) { $0.memories = [Self.row("m", content: "v2", at: 301)] }
        #expect(try test.memory("m")?.content == "v2")
    }

    @Test func `a life that was renewed in time goes on, though it ended here meanwhile`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100, expiresAt: time(200))))
        #expect(
            try test.apply(.collect(CollectCommand(at: time(250), archives: true, countMax: 9)), at: 250) == .counted(1)
        )
        #expect(try Self.push(test, at: 260) { $0.memories = [Self.row("m", at: 100, expires: 200)] }.changed == 0)
        #expect(try test.memory("m") == nil, "the same row again is no news")
        try Self.push(test, at: 260) { $0.memories = [Self.row("m", at: 190, expires: 9_000)] }
        #expect(try test.memory("m")?.expiresAt == time(9_000))
    }

    @Test func `an end that is past ends nothing that lives here`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100, expiresAt: time(9_000))))
        try Self.push(test, at: 500) { $0.memories = [Self.row("m", at: 300, expires: 400)] }
        #expect(try test.memory("m")?.expiresAt == time(9_000) && test.memory("m")?.content == "theirs")
    }

    @Test func `another store deletes, archives and links a memory by the id that it has there`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("mine", title: "t", at: 100)))
        try test.apply(.store(storing("other", title: "u", at: 100)))
        try Self.push(test, at: 200) { $0.memories = [Self.row("theirs", at: 110)] }
        let link = LinkKey(sourceID: "theirs", targetID: "other", relation: "related_to")
        #expect(try Self.push(test, at: 201) { $0.links = [link] }.links == 1)
        #expect(try test.read { reader throws(StoreError) in try reader.links(of: "mine").count } == 1)
        #expect(try Self.push(test, at: 202) { $0.deletions = ["theirs"] }.deleted == 1)
        #expect(try test.memory("mine") == nil && test.memory("other") != nil)
    }

    @Test func `an id that has become a memory of its own is not deleted with the one it once stood for`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("mine", title: "t", at: 100)))
        try Self.push(test, at: 200) { $0.memories = [Self.row("theirs", at: 90)] }
        // Renamed there: two memories now.
        try Self.push(test, at: 300) { $0.memories = [Self.row("theirs", title: "renamed", at: 250)] }
        try test.apply(.delete(DeleteCommand(id: "mine")))
        #expect(try test.memory("theirs")?.title == "renamed")
        let told = try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 99).changes }
        #expect(told.filter { $0.kind == .deleted }.map(\.id) == ["mine"])
    }

    @Test func `votes of two stores count together, and an older copy takes none away`() throws {
        let test = try Self.store()
        try Self.push(test, at: 12) { $0.pending = Self.pending(votes: ["ann"]) }
        try Self.push(test, at: 13) { $0.pending = Self.pending(votes: ["bob"]) }
        try Self.push(test, at: 14) { $0.pending = Self.pending() }
        let votes = try test.read { reader throws(StoreError) in try reader.pendingAction(id: "p")?.approvals }
        #expect(votes?.contains("ann") == true && votes?.contains("bob") == true)
    }

    @Test func `all that one entry deleted is told, page by page`() throws {
        let test = try Self.store()
        try test.apply((0..<250).map { envelope(.store(storing("m\($0)", namespace: "n"))) })
        try test.apply(.forget(ForgetCommand(namespace: "n", tier: nil, pattern: nil, archives: false, at: time(5))))
        var found: [String] = []
        var (number, id): (Int64, String) = (0, "")
        while true {
            let page = try test.read { [number, id] reader throws(StoreError) in
                try reader.tombstones(after: number, id: id, limit: 100)
            }
            guard let last = page.last else { break }
            found += page.map(\.id)
            (number, id) = (last.number, last.id)
        }
        #expect(found.count == 250 && Set(found).count == 250)
    }

    @Test func `rows of one time can be read in pages of any size, once each`() throws {
        let test = try Self.store()
        try test.apply((0..<30).map { envelope(.store(storing("m\($0)", at: Int64($0 / 10)))) })
        var found: [String] = []
        var (since, id): (String?, String) = (nil, "")
        while true {
            let page = try test.read { [since, id] reader throws(StoreError) in
                try reader.memories(updatedSince: since, afterID: id, limit: 7)
            }
            guard let last = page.last else { break }
            found += page.map(\.id)
            (since, id) = (last.updatedAt, last.id)
        }
        #expect(found.count == 30 && Set(found).count == 30)
        let later = try test.read { reader throws(StoreError) in
            try reader.memories(updatedSince: time(1), afterID: "", limit: 99)
        }
        #expect(later.count == 10)
    }

    @Test func `a new peer takes the place of the one that was silent for longest`() throws {
        let test = try Self.store()
        for number in 0..<101 {
            let note = NotePeersCommand.Note(address: "http://\(number)", acked: 1, hasTaken: number == 0)
            try test.apply(.notePeers(NotePeersCommand(notes: [note], at: time(Int64(number == 0 ? 900 : number)))))
        }
        let peers = try test.read { reader throws(StoreError) in try reader.peers().map(\.address) }
        #expect(peers.count == 100 && peers.contains("http://0") && !peers.contains("http://1"))
        #expect(peers.contains("http://100"))
    }

    @Test func `what a peer refused can be told again, and leaves the list when it is taken`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", namespace: "n")))
        let change = try #require(
            try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 9).changes.first })
        let items = [change.number, 7].map { ParkedItem(change: $0, kind: "stored", id: "m", reason: "full") }
        func note(_ note: NotePeersCommand.Note) throws -> [Change] {
            try test.apply(.notePeers(NotePeersCommand(notes: [note], at: time(1))))
            return try test.read { reader throws(StoreError) in try reader.parkedChanges(of: "http://a", limit: 9) }
        }
        let parked = try note(.init(address: "http://a", parked: items))
        #expect(parked.map(\.number) == [7, change.number] && parked.map(\.other) == [nil, "n"])
        #expect(try note(.init(address: "http://a", unparked: [7, 8])).map(\.number) == [change.number])
        #expect(try test.read { reader throws(StoreError) in try reader.peers().first?.parkedCount } == 1)
    }
}
