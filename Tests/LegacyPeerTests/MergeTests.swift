import JSON
import Testing

@testable import LegacyPeer

/// Tests how v0.6.3 merges each field of two memories with the same title.
@Suite struct MergeTests {
    private static let early = "2026-05-20T10:00:00+00:00"
    private static let late = "2026-05-20T11:00:00+00:00"

    /// Returns the row that results from merging `incoming` from a peer into a store that holds `stored`.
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

    @Test func `a newer row replaces the text but not the id or creation time`() throws {
        let result = try merged(full("x", at: Self.early, "old"), full("a", at: Self.late, "new"))
        #expect(result.id == "x" && result.createdAt == Self.early && result.lastAccessedAt == Self.early)
        #expect(result.content == "new" && result.tags == ["new"] && result.source == "hook")
        #expect(result.metadata == ["mark": "new"] && result.updatedAt == Self.late)
    }

    @Test func `an older row does not change the text`() throws {
        let result = try merged(full("a", at: Self.late, "new"), full("x", at: Self.early, "old"))
        #expect(result.content == "new" && result.tags == ["new"] && result.source == "hook")
        #expect(result.metadata == ["mark": "new"] && result.updatedAt == Self.late)
    }

    @Test func `a timestamp tie is broken by comparing with the id of the stored row`() throws {
        #expect(try merged(full("b", at: Self.early, "old"), full("c", at: Self.early, "new")).content == "new")
        #expect(try merged(full("b", at: Self.early, "old"), full("a", at: Self.early, "new")).content == "old")
        // Scenario S6: the row keeps the id `a`, so the last arrival wins.
        func end(_ order: [String]) throws -> String? {
            var store = PeerStore()
            for id in order { try store.merge(row(id, "T", "of \(id)")) }
            return store.memory("a")?.content
        }
        #expect(try end(["a", "c", "b"]) == "of b")
        #expect(try end(["a", "b", "c"]) == "of c")
    }

    @Test func `the stored author is kept, and a row without one takes the incoming author`() throws {
        let alice = row("x", "T", at: Self.early) { $0.metadata = ["agent_id": "alice", "old": true] }
        let bob = row("y", "T", at: Self.late) { $0.metadata = ["agent_id": "bob", "new": true] }
        #expect(try merged(alice, bob).metadata == ["agent_id": "alice", "new": true])
        #expect(try merged(row("x", "T", at: Self.early), bob).metadata == ["agent_id": "bob", "new": true])
    }

    @Test func `priority, confidence and access count never decrease`() throws {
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

    @Test func `the last arrival sets the expiry even if it is older, and a long row has none`() throws {
        let first = row("x", "T", at: Self.late) { $0.expiresAt = "2026-06-01T00:00:00+00:00" }
        let older = row("y", "T", at: Self.early) { $0.expiresAt = "2026-05-21T00:00:00+00:00" }
        #expect(try merged(first, older).expiresAt == older.expiresAt)
        #expect(try merged(first, row("y", "T", at: Self.late)).expiresAt == first.expiresAt)
        #expect(try merged(first, row("y", "T", at: Self.early) { $0.tier = .long }).expiresAt == nil)
    }

    @Test func `timestamps are compared as text, so a different format can be ordered wrongly`() throws {
        let exact = full("x", at: "2026-05-20T10:00:00.123456+00:00", "new")
        #expect(try merged(exact, full("a", at: "2026-05-20T10:00:00.123Z", "old")).content == "old")
        // This timestamp is two hours older, but greater when compared as text.
        #expect(try merged(exact, full("a", at: "2026-05-20T11:00:00+03:00", "old")).content == "old")
    }

    @Test func `a local write wins regardless of its timestamp and keeps the stored access count`() throws {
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

    @Test func `rows are matched by title, not by id`() throws {
        var store = PeerStore()
        try store.merge(row("x", "T"))
        // A row that was renamed on another node is always rejected.
        #expect(throws: StoreError.self) { try store.merge(row("x", "T2", at: Self.late)) }
        try store.merge(row("y", "T2", "mine"))
        // Another row now has that title, so the renamed row's text is merged into it.
        try store.merge(row("x", "T2", "renamed", at: Self.late))
        #expect(store.memory("x")?.title == "T" && store.memory("y")?.content == "renamed")
        // A new id with an existing title is never stored.
        try store.merge(row("z", "T", "from z", at: Self.late))
        #expect(store.memory("z") == nil && store.memory("x")?.content == "from z")
        #expect(store.memories.count == 2)
    }
}
