import Testing

@testable import MnemeStore
@testable import StateMachine

/// A delayed push from a peer must not undo what users did on either store: expiry, decisions, votes and IDs.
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
            throw StoreError(doing: "push", message: "unexpected outcome")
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

    @Test func `an edit made after a decision wins even if the decision arrives late`()
        throws
    {
        let test = try Self.store()
        try Self.push(test, at: 12) { $0.pending = Self.pending() }
        // The peer decided at 20 and edited at 21. Both arrive at 30.
        try Self.push(test, at: 30) { command in
            command.decisions = [
                DecideCommand(pendingID: "p", isApproval: true, caller: "bob", freshID: "made", at: time(30))
            ]
        }
        #expect(try test.memory("made")?.content == "v1")
        try Self.push(test, at: 30) { $0.memories = [Self.row("theirs", content: "v2", at: 21)] }
        #expect(try test.memory("made")?.content == "v2")
    }

    @Test func `an edit made after a restore wins over the restored row`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", content: "v1", at: 100)))
        try test.apply(.archive(ArchiveCommand(ids: ["m"], reason: "r", at: time(200))))
        #expect(try Self.push(test, at: 400) { $0.restores = ["m"] }.restored == 1)
        try Self.push(test, at: 400) { $0.memories = [Self.row("m", content: "v2", at: 301)] }
        #expect(try test.memory("m")?.content == "v2")
    }

    @Test func `a memory renewed on a peer before its expiry is revived after expiring locally`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100, expiresAt: time(200))))
        #expect(
            try test.apply(.collect(CollectCommand(at: time(250), archives: true, countMax: 9)), at: 250) == .counted(1)
        )
        #expect(try Self.push(test, at: 260) { $0.memories = [Self.row("m", at: 100, expires: 200)] }.changed == 0)
        #expect(try test.memory("m") == nil, "pushing the same row again does not revive it")
        try Self.push(test, at: 260) { $0.memories = [Self.row("m", at: 190, expires: 9_000)] }
        #expect(try test.memory("m")?.expiresAt == time(9_000))
    }

    @Test func `a pushed expiry in the past does not expire a live memory`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", title: "t", at: 100, expiresAt: time(9_000))))
        try Self.push(test, at: 500) { $0.memories = [Self.row("m", at: 300, expires: 400)] }
        #expect(try test.memory("m")?.expiresAt == time(9_000) && test.memory("m")?.content == "theirs")
    }

    @Test func `a peer can link and delete a memory by the ID that it has on the peer`() throws {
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

    @Test func `a peer's ID that became a separate memory is not deleted with the original`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("mine", title: "t", at: 100)))
        try Self.push(test, at: 200) { $0.memories = [Self.row("theirs", at: 90)] }
        // The peer renames its copy, so there are now two memories.
        try Self.push(test, at: 300) { $0.memories = [Self.row("theirs", title: "renamed", at: 250)] }
        try test.apply(.delete(DeleteCommand(id: "mine")))
        #expect(try test.memory("theirs")?.title == "renamed")
        let told = try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 99).changes }
        #expect(told.filter { $0.kind == .deleted }.map(\.id) == ["mine"])
    }

    @Test func `votes from two stores are combined, and an older copy removes none`() throws {
        let test = try Self.store()
        try Self.push(test, at: 12) { $0.pending = Self.pending(votes: ["ann"]) }
        try Self.push(test, at: 13) { $0.pending = Self.pending(votes: ["bob"]) }
        try Self.push(test, at: 14) { $0.pending = Self.pending() }
        let votes = try test.read { reader throws(StoreError) in try reader.pendingAction(id: "p")?.approvals }
        #expect(votes?.contains("ann") == true && votes?.contains("bob") == true)
    }

    @Test func `all tombstones of one log entry can be read page by page`() throws {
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

    @Test func `paging returns each row once when rows share a timestamp`() throws {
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

    @Test func `a new peer evicts the peer that has been inactive longest`() throws {
        let test = try Self.store()
        for number in 0..<101 {
            let note = RecordProgressCommand.PeerUpdate(address: "http://\(number)", acked: 1, hasAccepted: number == 0)
            try test.apply(
                .recordProgress(RecordProgressCommand(peers: [note], at: time(Int64(number == 0 ? 900 : number)))))
        }
        let peers = try test.read { reader throws(StoreError) in try reader.peers().map(\.address) }
        #expect(peers.count == 100 && peers.contains("http://0") && !peers.contains("http://1"))
        #expect(peers.contains("http://100"))
    }

    @Test func `a dead-lettered change can be resent and is removed once the peer accepts it`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", namespace: "n")))
        let change = try #require(
            try test.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 9).changes.first })
        let items = [change.number, 7].map { DeadLetter(change: $0, kind: "stored", id: "m", reason: "full") }
        func note(_ note: RecordProgressCommand.PeerUpdate) throws -> [Change] {
            try test.apply(.recordProgress(RecordProgressCommand(peers: [note], at: time(1))))
            return try test.read { reader throws(StoreError) in try reader.deadLetteredChanges(of: "http://a", limit: 9)
            }
        }
        let parked = try note(.init(address: "http://a", deadLetters: items))
        #expect(parked.map(\.number) == [7, change.number] && parked.map(\.other) == [nil, "n"])
        for (last, next) in [(7, change.number), (change.number, 7)] {
            let page = try test.read { reader throws(StoreError) in
                try reader.deadLetteredChanges(of: "http://a", after: last, limit: 1)
            }
            #expect(page.map(\.number) == [next])
        }
        #expect(try note(.init(address: "http://a", resolved: [7, 8])).map(\.number) == [change.number])
        #expect(try test.read { reader throws(StoreError) in try reader.peers().first?.deadLetterCount } == 1)
    }
}
