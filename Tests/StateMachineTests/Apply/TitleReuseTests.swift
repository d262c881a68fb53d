import Testing

@testable import MnemeStore
@testable import StateMachine

/// Merging a peer's changes when a title is reused, for every order in which the changes can arrive.
@Suite struct TitleReuseTests {
    private enum Message {
        case row(Memory)
        case deletion(String)
        case archiving(String)
    }

    private static func store(level: UInt16 = FeatureLevel.max) throws -> TestStore {
        let test = try TestStore()
        try test.raise(to: level)
        try test.apply(.recordProgress(RecordProgressCommand(peers: [.init(address: "http://peer")], at: time(0))))
        return test
    }

    private static func row(
        _ id: String, _ title: String, _ content: String? = nil, tier: Tier = .mid, priority: Int = 5,
        at seconds: Int64, expires: Int64? = nil
    ) -> Memory {
        storing(
            id, title: title, content: content ?? "text \(id)", tier: tier, priority: priority, at: seconds,
            expiresAt: expires.map { time($0) }
        ).memory(version: 0)
    }

    private static func push(
        _ test: TestStore, _ messages: [Message], isFetched: Bool = false, at seconds: Int64 = 1_000,
        _ fill: (inout PushCommand) -> Void = { _ in }
    ) throws {
        var command = PushCommand(sender: "host:peer", origin: isFetched ? "http://peer" : nil, at: time(seconds))
        for message in messages {
            switch message {
            case .row(let memory): command.memories.append(ImportedMemory(memory))
            case .deletion(let id): command.deletions.append(id)
            case .archiving(let id): command.archives.append(id)
            }
        }
        fill(&command)
        try test.apply(.push(command), at: seconds)
    }

    /// Returns each live memory as `id title content`.
    private static func live(_ test: TestStore) throws -> [String] {
        try test.inspect { reader throws(StoreError) in try reader.memories(afterRow: 0, limit: 100) }
            .map { "\($0.memory.id) \($0.memory.title) \($0.memory.content)" }.sorted()
    }

    private static func permutations(_ messages: [Message]) -> [[Message]] {
        guard messages.count > 1 else { return [messages] }
        return messages.indices.flatMap { first in
            var rest = messages
            let message = rest.remove(at: first)
            return permutations(rest).map { [message] + $0 }
        }
    }

    private static func presence(_ id: String, _ seconds: Int64) -> PresenceTime {
        PresenceTime(id: id, nanoseconds: baseNanoseconds + seconds * 1_000_000_000)
    }

    @Test(arguments: [UInt16(7), 8])
    func `a deleted ID is never merged into the next memory with its title`(level: UInt16) throws {
        // A level 7 log must replay with its original result.
        let expected = level == 7 ? [] : ["B plan new"]
        let test = try Self.store(level: level)
        try test.apply(.store(storing("A", title: "plan", at: 10)))
        let kept = try #require(try test.memory("A"))
        try test.apply(.delete(DeleteCommand(id: "A")))
        try test.apply(.store(storing("B", title: "plan", content: "new", at: 20)))
        try Self.push(test, [.row(kept)])
        try Self.push(test, [.deletion("A")])
        #expect(try Self.live(test) == expected)
    }

    @Test(arguments: [false, true])
    func `a memory that reuses a deleted title is stored unchanged, in any order`(isFetched: Bool) throws {
        let new = Self.row("B", "token", priority: 1, at: 20, expires: 5_000)
        let old = Self.row("A", "token", tier: .long, priority: 9, at: 10)
        for order in Self.permutations([.row(old), .deletion("A"), .row(new)]) {
            let test = try Self.store()
            for message in order { try Self.push(test, [message], isFetched: isFetched) }
            if !isFetched { try Self.push(test, [.row(new)], isFetched: true) }
            let stored = try #require(try test.memory("B"), "\(order)")
            #expect(try Self.live(test) == ["B token text B"])
            #expect(stored.tier == .mid && stored.priority == 1 && stored.expiresAt == time(5_000), "\(order)")
        }
    }

    @Test func `a fetched row of a deleted id changes neither tier nor priority of its successor`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "token", tier: .long, priority: 9, at: 10)))
        let kept = try #require(try test.memory("A"))
        try test.apply(.delete(DeleteCommand(id: "A")))
        try test.apply(.store(storing("B", title: "token", priority: 1, at: 20, expiresAt: time(5_000))))
        let stored = try test.memory("B")
        try Self.push(test, [.row(kept)], isFetched: true)
        #expect(try test.memory("B") == stored)
    }

    @Test func `a title freed by a rename or archiving goes to its next memory, in any order`() throws {
        let (old, new) = (Self.row("A", "blue", at: 10), Self.row("B", "blue", at: 30))
        let cases: [(Message, [String])] = [
            (.row(Self.row("A", "red", at: 20)), ["A red text A", "B blue text B"]),
            (.archiving("A"), ["B blue text B"]),
        ]
        for (change, expected) in cases {
            for order in Self.permutations([change, .row(new), .row(old)]) {
                let test = try Self.store()
                for message in [.row(old)] + order { try Self.push(test, [message]) }
                // A pushed id may come from a bulk store, so only a pull shows that the peer has it.
                try Self.push(test, [.row(new)], isFetched: true)
                #expect(try Self.live(test) == expected, "\(order)")
            }
        }
    }

    @Test func `memories that swap titles keep their texts and links, whichever renames arrive`() throws {
        let renames: [Message] = [
            .row(Self.row("A", "spare", at: 20)), .row(Self.row("B", "blue", at: 21)),
            .row(Self.row("A", "green", at: 22)),
        ]
        let separately = (Self.permutations(renames) + Self.permutations(Array(renames.dropFirst()))).map {
            $0.map { [$0] }
        }
        for pushes in separately + [[Array(renames.dropFirst())]] {
            let test = try Self.store()
            try Self.push(test, [.row(Self.row("A", "blue", at: 10)), .row(Self.row("B", "green", at: 11))]) {
                $0.links = [LinkKey(sourceID: "A", targetID: "B", relation: "related_to")]
            }
            for messages in pushes {
                try test.reopen()
                try Self.push(test, messages)
            }
            #expect(try Self.live(test) == ["A green text A", "B blue text B"], "\(pushes)")
            #expect(try test.read { reader throws(StoreError) in try reader.links(of: "A").count } == 1)
        }
    }

    @Test func `a rename to a title that stays taken applies only the text and overwrites nothing`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "blue", content: "mine", at: 10)))
        try test.apply(.store(storing("B", title: "red", at: 10)))
        let renamed = Self.row("B", "blue", "edited", at: 20)
        try Self.push(test, [.row(renamed)])
        #expect(try Self.live(test) == ["A blue mine", "B red edited"])
        #expect(
            try test.read { reader throws(StoreError) in try reader.rowsToMerge(among: [renamed], now: time(30)) }
                .isEmpty)
    }

    @Test func `a fetched text under another memory's title is not applied, as it may be that memory's`() throws {
        let test = try Self.store()
        try Self.push(test, [.row(Self.row("A", "red", at: 20)), .row(Self.row("B", "blue", at: 30))]) {
            $0.storeID = "other"
        }
        try Self.push(test, [.row(Self.row("A", "blue", "second text of B", at: 40))], isFetched: true)
        #expect(try Self.live(test) == ["A red text A", "B blue text B"])
    }

    @Test func `a version that a peer copied to another ID is overridden with a later timestamp`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "blue", content: "a", at: 10)))
        try test.apply(.update(UpdateCommand(id: "A", title: "red", at: time(20))))
        try test.apply(.store(storing("B", title: "blue", content: "b", at: 30)))
        try test.apply(.delete(DeleteCommand(id: "B")))
        try Self.push(test, [.row(Self.row("A", "blue", "b", at: 30))], isFetched: true)
        #expect(try Self.live(test) == ["A red a"])
        #expect(Timestamp.isLater(try #require(try test.memory("A")).updatedAt, than: time(30)))
    }

    @Test func `a copy that arrives before its original is undone`() throws {
        let test = try Self.store()
        try Self.push(test, [.row(Self.row("A", "green", "a", at: 20))])
        try Self.push(test, [.row(Self.row("A", "blue", "b", at: 30))], isFetched: true)
        try Self.push(test, [.row(Self.row("B", "blue", "b", at: 30))])
        #expect(try Self.live(test) == ["A green a", "B blue b"])
    }

    @Test func `a copy of a renamed memory does not make its previous title win`() throws {
        let test = try Self.store()
        var (renamed, copy) = (Self.row("A", "green", "a", at: 30), Self.row("B", "green", "a", at: 30))
        renamed.createdAt = time(1)
        copy.createdAt = time(2)
        try Self.push(test, [.row(Self.row("A", "spare", "a", at: 20)), .row(Self.row("B", "red", "b", at: 25))])
        for row in [renamed, copy, Self.row("A", "spare", "a", at: 20)] {
            try Self.push(test, [.row(row)], isFetched: true)
        }
        #expect(try Self.live(test) == ["A green a", "B red b"])
    }

    @Test func `a restore that a peer dates after the next edit does not undo that edit`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "t", content: "old", at: 10)))
        try test.apply(.archive(ArchiveCommand(ids: ["A"], reason: "r", at: time(20))))
        try test.apply(.restore(RestoreCommand(id: "A", at: time(30))))
        try test.apply(.update(UpdateCommand(id: "A", content: "new", at: time(31))))
        try Self.push(test, [.row(Self.row("A", "t", "old", tier: .long, at: 32))], isFetched: true)
        #expect(try Self.live(test) == ["A t new"])
        try Self.push(test, [.row(Self.row("A", "t", "old", tier: .long, at: 33))])
        #expect(try Self.live(test) == ["A t old"], "a client of the peer may write the old text again")
    }

    @Test(arguments: [FeatureLevel.historyFixes, FeatureLevel.facts])
    func `a late restore does not replace an edit that was archived`(level: UInt16) throws {
        let test = try Self.store(level: level)
        try test.apply(.store(storing("A", title: "t", content: "old", at: 10)))
        try test.apply(.archive(ArchiveCommand(ids: ["A"], reason: "r", at: time(20))))
        try test.apply(.restore(RestoreCommand(id: "A", at: time(30))))
        try test.apply(.update(UpdateCommand(id: "A", content: "new", at: time(31))))
        try test.apply(.archive(ArchiveCommand(ids: ["A"], reason: "r", at: time(32))))
        for restored: Int64 in [33, 34] {
            try Self.push(test, [.row(Self.row("A", "t", "old", tier: .long, at: restored))], isFetched: true)
        }
        let archived = try test.inspect { reader throws(StoreError) in try reader.archivedMemory(id: "A") }
        let isKept = level == FeatureLevel.facts
        #expect(archived?.content == (isKept ? "new" : nil))
        #expect(try Self.live(test).isEmpty == isKept)
        try Self.push(test, [.row(Self.row("A", "t", "old", tier: .long, at: 35))])
        #expect(try Self.live(test) == ["A t old"], "a client of the peer may write the old text again")
    }

    @Test func `a late restore of an edit that expired is archived at the peer, not deleted`() throws {
        let test = try Self.store(level: FeatureLevel.facts)
        try test.apply(.store(storing("A", title: "t", content: "old", at: 10)))
        try test.apply(.archive(ArchiveCommand(ids: ["A"], reason: "r", at: time(20))))
        try test.apply(.restore(RestoreCommand(id: "A", at: time(30))))
        try test.apply(.update(UpdateCommand(id: "A", content: "new", expiresAt: time(32), at: time(31))))
        let collect = CollectCommand(at: time(33), archives: true, countMax: 9)
        #expect(try test.apply(.collect(collect), at: 33) == .counted(1))
        try Self.push(test, [.row(Self.row("A", "t", "old", tier: .long, at: 34))], isFetched: true)
        let last = try test.inspect { reader throws(StoreError) in try reader.changes(through: .max, limit: 1) }
        #expect(last.map(\.kind) == [.archived])
        try Self.push(test, [.row(Self.row("A", "t", "later", tier: .long, at: 40))], isFetched: true)
        #expect(try Self.live(test) == ["A t later"])
    }

    @Test(arguments: [FeatureLevel.historyFixes, FeatureLevel.facts])
    func `the history keeps an archived text that a peer's edit replaces`(level: UInt16) throws {
        let test = try Self.store(level: level)
        try test.apply(.store(storing("A", title: "t", content: "mine", at: 10)))
        try test.apply(.archive(ArchiveCommand(ids: ["A"], reason: "r", at: time(20))))
        try Self.push(test, [.row(Self.row("A", "t", "theirs", at: 30))])
        let texts = try test.inspect { reader throws(StoreError) in
            var texts: [String] = []
            try reader.database.forEachVersion(of: "A", below: Change.indexMax) { memory in
                texts.append(memory.content)
                return true
            }
            return texts
        }
        #expect(texts == (level == FeatureLevel.facts ? ["theirs", "mine"] : ["theirs"]))
    }

    @Test func `deleting a merged ID removes the memory only if it holds that ID's text`() throws {
        for (theirs, expected) in [(Int64(5), ["mine t content"]), (15, [])] {
            let test = try Self.store()
            try test.apply(.store(storing("mine", title: "t", at: 10)))
            try Self.push(test, [.row(Self.row("theirs", "t", at: theirs))])
            try Self.push(test, [.deletion("theirs")])
            #expect(try Self.live(test) == expected)
            try Self.push(test, [.row(Self.row("mine", "t", "content", at: 10))], isFetched: true)
            #expect(try Self.live(test) == ["mine t content"], "the fetch proves that the peer never deleted this ID")
        }
    }

    @Test func `the later of a deletion and an import of the same ID wins, in any order`() throws {
        for (deleted, isLive) in [(Int64(20), true), (40, false)] {
            for isRevivalFirst in [true, false] {
                let test = try Self.store()
                for isRevival in [isRevivalFirst, !isRevivalFirst] {
                    try Self.push(test, [isRevival ? .row(Self.row("A", "t", at: 10)) : .deletion("A")]) {
                        $0.storeID = "other"
                        $0.revivalTimes = isRevival ? [Self.presence("A", 30)] : []
                        $0.removalTimes = isRevival ? [] : [Self.presence("A", deleted)]
                    }
                }
                #expect(try (test.memory("A") != nil) == isLive, "deleted at \(deleted), \(isRevivalFirst)")
            }
        }
    }

    @Test func `a text written after a peer deleted its memory is archived`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "t", content: "unseen", at: 30)))
        try Self.push(test, [.deletion("A")]) {
            $0.storeID = "other"
            $0.removalTimes = [Self.presence("A", 20)]
        }
        #expect(try test.memory("A") == nil)
        #expect(try test.read { reader throws(StoreError) in try reader.archivedMemory(id: "A")?.content } == "unseen")
    }

    @Test func `a deleted ID is revived only when the node that deleted it stores it again`() throws {
        for (sender, isLive) in [("host:peer", true), ("host:other", false)] {
            let test = try Self.store()
            try Self.push(test, [.row(Self.row("A", "t", at: 10))], at: 10)
            try Self.push(test, [.deletion("A")], at: 20)
            try Self.push(test, [.row(Self.row("A", "t", "again", at: 30))], at: 30) { $0.sender = sender }
            #expect(try (test.memory("A") != nil) == isLive)
        }
    }

    @Test func `a peer's promotion applies even if the memory was edited later locally`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "t", at: 20, expiresAt: time(5_000))))
        try Self.push(test, [.row(Self.row("A", "t", tier: .long, at: 15))], isFetched: true)
        let stored = try #require(try test.memory("A"))
        #expect(stored.tier == .long && stored.expiresAt == nil && stored.content == "content")
    }

    @Test func `a deleted text that a peer merged into an expired row is deleted on the peer too`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "t", at: 10, expiresAt: time(15))))
        try test.apply(.collect(CollectCommand(at: time(16), archives: true, countMax: 9)), at: 16)
        try test.apply(.store(storing("B", title: "t", content: "secret", at: 20)))
        try test.apply(.delete(DeleteCommand(id: "B")))
        let copy = Self.row("A", "t", "secret", at: 20)
        #expect(
            try test.read { reader throws(StoreError) in try reader.rowsToMerge(among: [copy], now: time(30)) } == [
                copy
            ])
        try Self.push(test, [.row(copy)], isFetched: true)
        let last = try test.read { reader throws(StoreError) in try reader.changes(through: .max, limit: 1) }
        #expect(last.map { "\($0.kind) \($0.id)" } == ["deleted A"] && last.first?.origin == nil)
        #expect(try Self.live(test).isEmpty)
    }

    @Test func `a client's deletion archives a merged text that it never saw`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("mine", title: "t", at: 20)))
        try Self.push(test, [.row(Self.row("theirs", "t", "unseen", at: 10))])
        try test.apply(.delete(DeleteCommand(id: "mine")))
        let archived = try test.read { reader throws(StoreError) in try reader.archivedMemory(id: "theirs")?.content }
        #expect(archived == "unseen")
    }

    @Test func `a row that is not newer does not undo a client's lower priority or new expiry`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("A", title: "t", tier: .long, priority: 9, at: 10)))
        let merged = Self.row("B", "t", priority: 9, at: 5)
        try Self.push(test, [.row(merged)])
        try test.apply(.update(UpdateCommand(id: "A", priority: 2, expiresAt: time(5_000), at: time(20))))
        let lowered = try test.memory("A")
        let rows = [10, 20].map { Self.row("A", "t", "content", tier: .long, priority: 9, at: $0) } + [merged]
        #expect(
            try test.read { reader throws(StoreError) in try reader.rowsToMerge(among: rows, now: time(30)) }.isEmpty)
        try Self.push(test, rows.map(Message.row))
        #expect(try test.memory("A") == lowered)
    }
}
