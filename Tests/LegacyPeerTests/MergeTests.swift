import JSON
import Testing

@testable import LegacyPeer

/// Two memories with one title, field by field, as v0.6.3 merges them.
@Suite struct MergeTests {
    private static let early = "2026-05-20T10:00:00+00:00"
    private static let late = "2026-05-20T11:00:00+00:00"

    /// A store that holds `stored` after `incoming` arrived from a peer.
    private func merged(_ stored: PeerMemory, _ incoming: PeerMemory) throws -> PeerMemory {
        var store = PeerStore()
        try store.merge(stored)
        try store.merge(incoming)
        #expect(store.memories.count == 1)
        return try #require(store.memory(title: stored.title, namespace: stored.namespace))
    }

    private func full(_ id: String, at time: String, _ mark: String) -> PeerMemory {
        row(id, "T", mark, at: time) { memory in
            memory.tags = [mark]
            memory.source = mark == "old" ? "cli" : "hook"
            memory.metadata = ["mark": .string(mark)]
            memory.lastAccessedAt = time
        }
    }

    @Test func `a newer row brings its text, and neither its id nor its birth`() throws {
        let result = try merged(full("x", at: Self.early, "old"), full("a", at: Self.late, "new"))
        #expect(result.id == "x" && result.createdAt == Self.early && result.lastAccessedAt == Self.early)
        #expect(result.content == "new" && result.tags == ["new"] && result.source == "hook")
        #expect(result.metadata == ["mark": "new"] && result.updatedAt == Self.late)
    }

    @Test func `an older row changes no text`() throws {
        let result = try merged(full("a", at: Self.late, "new"), full("x", at: Self.early, "old"))
        #expect(result.content == "new" && result.tags == ["new"] && result.source == "hook")
        #expect(result.metadata == ["mark": "new"] && result.updatedAt == Self.late)
    }

    @Test func `of two rows of one time the greater id wins, measured at the stored row`() throws {
        #expect(try merged(full("b", at: Self.early, "old"), full("c", at: Self.early, "new")).content == "new")
        #expect(try merged(full("b", at: Self.early, "old"), full("a", at: Self.early, "new")).content == "old")
        // S6: the row keeps the id a, so what arrives last wins.
        func end(_ order: [String]) throws -> String? {
            var store = PeerStore()
            for id in order { try store.merge(row(id, "T", "of \(id)")) }
            return store.memory("a")?.content
        }
        #expect(try end(["a", "c", "b"]) == "of b")
        #expect(try end(["a", "b", "c"]) == "of c")
    }

    @Test func `the stored author stays, and a row without one takes the incoming one`() throws {
        let alice = row("x", "T", at: Self.early) { $0.metadata = ["agent_id": "alice", "old": true] }
        let bob = row("y", "T", at: Self.late) { $0.metadata = ["agent_id": "bob", "new": true] }
        #expect(try merged(alice, bob).metadata == ["agent_id": "alice", "new": true])
        #expect(try merged(row("x", "T", at: Self.early), bob).metadata == ["agent_id": "bob", "new": true])
    }

    @Test func `numbers only grow, whoever is newer`() throws {
        let high = row("x", "T", at: Self.early) { memory in
            memory.priority = 9
            memory.confidence = 0.9
            memory.accessCount = 7
        }
        let low = row("y", "T", at: Self.late) { memory in
            memory.priority = 1
            memory.confidence = 0.1
            memory.accessCount = 1
        }
        for result in [try merged(high, low), try merged(low, high)] {
            #expect(result.priority == 9 && result.confidence == 0.9 && result.accessCount == 7)
        }
    }

    @Test(arguments: [
        (PeerTier.short, PeerTier.mid, PeerTier.mid), (.mid, .short, .mid), (.mid, .long, .long),
        (.long, .short, .long), (.short, .long, .long),
    ])
    func `the tier is never lowered`(stored: PeerTier, incoming: PeerTier, result: PeerTier) throws {
        #expect(try merged(row("x", "T") { $0.tier = stored }, row("y", "T") { $0.tier = incoming }).tier == result)
    }

    @Test func `the expiry is that of the last arrival, however old, and a long row has none`() throws {
        let first = row("x", "T", at: Self.late) { $0.expiresAt = "2026-06-01T00:00:00+00:00" }
        let older = row("y", "T", at: Self.early) { $0.expiresAt = "2026-05-21T00:00:00+00:00" }
        #expect(try merged(first, older).expiresAt == older.expiresAt)
        #expect(try merged(first, row("y", "T", at: Self.late)).expiresAt == first.expiresAt)
        #expect(try merged(first, row("y", "T", at: Self.early) { $0.tier = .long }).expiresAt == nil)
    }

    @Test func `times are texts, so another suffix comes out wrong`() throws {
        let exact = full("x", at: "2026-05-20T10:00:00.123456+00:00", "new")
        #expect(try merged(exact, full("a", at: "2026-05-20T10:00:00.123Z", "old")).content == "old")
        // Two hours older, but greater as a text.
        #expect(try merged(exact, full("a", at: "2026-05-20T11:00:00+03:00", "old")).content == "old")
    }

    @Test func `a local write wins whatever its time, and counts no accesses`() throws {
        var store = PeerStore()
        try store.merge(full("x", at: Self.late, "old"))
        let again = row("y", "T", "new", at: Self.early) { memory in
            memory.accessCount = 5
            memory.priority = 2
        }
        let result = try store.store(again)
        #expect(result.id == "x" && result.content == "new" && result.updatedAt == Self.early)
        #expect(result.accessCount == 0 && result.priority == 5)
    }

    @Test func `titles identify rows, ids do not`() throws {
        var store = PeerStore()
        try store.merge(row("x", "T"))
        // Renamed elsewhere: refused for good.
        #expect(throws: StoreError.self) { try store.merge(row("x", "T2", at: Self.late)) }
        try store.merge(row("y", "T2", "mine"))
        // The title is taken by now, so the text goes there, and two rows have it.
        try store.merge(row("x", "T2", "renamed", at: Self.late))
        #expect(store.memory("x")?.title == "T" && store.memory("y")?.content == "renamed")
        // Another id for a known title never exists here.
        try store.merge(row("z", "T", "from z", at: Self.late))
        #expect(store.memory("z") == nil && store.memory("x")?.content == "from z")
        #expect(store.memories.count == 2)
    }
}
