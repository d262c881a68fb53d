import Raft
import RaftAdapter
import Simulator
import StoreSimulation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// A follower that applies the feed's pages ends equal to the part of the store that it may see, whatever commands ran
/// between its pages.
@Suite struct FeedModelTests {
    private static let namespaces = ["global", "team", "team/a", "team/b"]
    private static let reaches: [(pattern: String, viewpoint: String?)] = [
        ("**", nil), ("team/**", nil), ("global", nil), ("**", "team/a"),
    ]

    /// What a follower has, or should have. Memories are without the fields that the feed does not promise.
    private struct Copy: Equatable {
        var memories: [String: Memory] = [:]
        var rows: [String: Int64] = [:]
        var links: [LinkKey: ImportedLink] = [:]
        var vectors: [String: FeedPage.Vectors] = [:]

        mutating func put(_ memory: Memory, row: Int64) {
            var kept = memory
            (kept.accessCount, kept.lastAccessedAt, kept.expiresAt) = (0, nil, nil)
            (memories[memory.id], rows[memory.id]) = (kept, row)
        }

        mutating func remove(_ id: String) { (memories[id], rows[id], vectors[id]) = (nil, nil, nil) }

        mutating func apply(_ page: FeedPage) {
            for id in page.gone { remove(id) }
            links = links.filter { !page.gone.contains($0.key.sourceID) && !page.gone.contains($0.key.targetID) }
            for entry in page.memories {
                put(entry.memory, row: entry.row)
                if vectors[entry.memory.id]?.text != entry.text { vectors[entry.memory.id] = nil }
            }
            if let range = page.range {
                for (id, row) in rows where row > range.after ?? 0 && row <= range.through ?? .max {
                    if !page.memories.contains(where: { $0.memory.id == id }) { remove(id) }
                }
            }
            for key in page.goneLinks { links[key] = nil }
            if let range = page.linkRange {
                func text(_ key: LinkKey) -> String { "\(key.sourceID)\0\(key.targetID)\0\(key.relation)" }
                let (after, through) = (range.after.map(text) ?? "", range.through.map(text) ?? "~")
                links = links.filter { text($0.key) <= after || text($0.key) > through }
            }
            for link in page.links { links[link.key] = link }
            for entry in page.vectors { vectors[entry.id] = entry }
        }
    }

    private struct Follower {
        var reach: Int
        /// The average number of commands between two of its pages.
        var pause: Int
        var copy = Copy()
        var last: FeedPage?
        var restarts = Set<FeedPage.Restart>()

        func confine(_ reader: StoreReader) -> StoreReader {
            let (pattern, viewpoint) = FeedModelTests.reaches[reach]
            return reader.viewed(from: viewpoint).restricted(to: NamespaceSet(.read, by: [Grant(.read, in: pattern)]))
        }

        mutating func readPage(_ store: MemoryStore, limit: Int, now: Int64) throws {
            var query = FeedQuery(after: try last.map { try #require(FeedPosition($0.position.description)) })
            query.limit = limit
            let page = try store.read { [self] (reader) throws(StoreError) in
                try confine(reader).feed(query, cluster: 1, nowNanoseconds: now)
            }
            if page.model != last?.model { copy.vectors = [:] }
            #expect(Set(page.memories.map(\.memory.id)).count == page.memories.count)
            #expect(Set(page.links.map(\.key)).count == page.links.count)
            copy.apply(page)
            last = page
            if let restart = page.restart { restarts.insert(restart) }
        }

        /// Reads the store with other queries than those of the feed.
        func expected(_ reader: StoreReader, now: String) throws(StoreError) -> Copy {
            var copy = Copy()
            for (row, memory) in try reader.memories(afterRow: 0, limit: .max) {
                guard confine(reader).canSee(memory), memory.expiresAt ?? "~" > now else { continue }
                copy.put(memory, row: row)
                // A follower is not told of vectors that are dropped with an unused model. They stay true of their text.
                let text = TextDigest(title: memory.title, content: memory.content)
                if self.copy.vectors[memory.id]?.text == text { copy.vectors[memory.id] = self.copy.vectors[memory.id] }
                try reader.database.eachVectors(of: last?.model ?? "", in: row...row) { _, vectors in
                    copy.vectors[memory.id] = FeedPage.Vectors(
                        id: memory.id, text: text,
                        passages: vectors.map(VectorBytes.halfBytes))
                }
            }
            for link in try reader.database.rows("SELECT * FROM links", [], { ImportedLink($0) }) {
                if copy.rows[link.key.sourceID] != nil, copy.rows[link.key.targetID] != nil {
                    copy.links[link.key] = link
                }
            }
            return copy
        }
    }

    /// Returns a command of the kinds that the general workload seldom makes succeed: moves, short lives and links.
    private static func command(among ids: [String], now: Int64, _ random: inout SplitMix64) -> Command {
        func pick(_ choices: [String]) -> String { choices.isEmpty ? "" : choices[random.next(below: choices.count)] }
        let (id, at) = (pick(ids), Timestamp.text(nanoseconds: now))
        switch random.next(below: 8) {
        case 0, 1: return .update(UpdateCommand(id: id, namespace: pick(namespaces), at: at))
        case 2:
            let metadata = "{\"scope\":\"\(pick(["private", "team", "collective"]))\"}"
            return .update(UpdateCommand(id: id, metadata: metadata, at: at))
        case 3:
            let end = Timestamp.text(nanoseconds: Timestamp.adding(seconds: Int64(random.next(below: 30)), to: now))
            return .update(UpdateCommand(id: id, expiresAt: end, at: at))
        case 4:
            return .touch(
                TouchCommand(ids: [id, id], at: at, atNanoseconds: now, shortStepSeconds: 20, midStepSeconds: 90))
        case 5:
            let end = Timestamp.text(nanoseconds: Timestamp.adding(seconds: 10, to: now))
            return .store(
                StoreCommand(
                    id: "brief-\(now)", tier: .short, namespace: pick(namespaces),
                    title: "brief \(random.next(below: 4))",
                    content: at, tags: [], priority: 5, confidence: 1, source: "api", at: at, expiresAt: end,
                    metadata: "{}"))
        default:
            return .link(LinkCommand(key: LinkKey(sourceID: id, targetID: pick(ids), relation: "related_to"), at: at))
        }
    }

    @Test(arguments: [3] as [UInt64]) func `followers end equal to the store`(seed: UInt64) throws {
        let host = MemoryStoreHost(disk: MemoryDisk(), seed: seed)
        let machine = try host.openStore()
        let store = machine.store
        func apply(_ kind: LogCommand.Kind = .command, _ bytes: [UInt8]) throws {
            _ = try store.apply([LogCommand(index: store.applied().index + 1, term: 1, kind: kind, command: bytes)])
        }
        try apply(.configuration(featureLevel: FeatureLevel.max), [1])
        var (workload, random) = (StoreWorkload(seed: seed), SplitMix64(seed: seed))
        (workload.includesTables, workload.contentWordsMax) = (true, 5)
        var followers = Self.reaches.indices.flatMap {
            [Follower(reach: $0, pause: 3), Follower(reach: $0, pause: 40)]
        }
        // This one reads so seldom that it misses changes.
        followers.append(Follower(reach: 1, pause: .max))
        var capacity = CapacityCommand()
        capacity.streamChanges = 1_000
        var (now, links, vectors) = (Int64(0), 0, 0)
        for step in 1...1_800 {
            let envelope = workload.next()
            now = max(now, envelope.timeNanoseconds)
            try apply(.command, CommandCodec.encode(envelope))
            let ids = try store.read { (reader) throws(StoreError) in
                try reader.headers(afterRow: 0, limit: 100).map(\.id)
            }
            let command = step == 1_700 ? .capacity(capacity) : Self.command(among: ids, now: now, &random)
            try apply(.command, CommandCodec.encode(CommandEnvelope(timeNanoseconds: now, command: command)))
            for index in followers.indices {
                if followers[index].pause < .max, random.next(below: 500) == 0 {
                    followers[index].reach = random.next(below: Self.reaches.count)
                }
                if random.next(below: followers[index].pause) == 0 {
                    // The nodes that serve the pages have clocks that differ.
                    let clock = Timestamp.adding(seconds: -Int64(random.next(below: 5)), to: now)
                    try followers[index].readPage(store, limit: 1 + random.next(below: 6), now: clock)
                }
                guard step.isMultiple(of: 50), followers[index].pause < .max || [50, 1_800].contains(step) else {
                    continue
                }
                repeat {
                    try followers[index].readPage(store, limit: 9, now: now)
                } while followers[index].last?.hasMore == true
                let follower = followers[index]
                let expected = try store.read { (reader) throws(StoreError) in
                    try follower.expected(reader, now: Timestamp.text(nanoseconds: now))
                }
                try #require(follower.copy.memories == expected.memories, "step \(step), follower \(index)")
                try #require(follower.copy == expected, "step \(step), follower \(index)")
                #expect(follower.last?.completeIndex == store.applied().index)
                (links, vectors) = (links + expected.links.count, vectors + expected.vectors.count)
            }
        }
        #expect(links > 100 && vectors > 20, "compared \(links) links and \(vectors) vectors")
        #expect(followers.reduce(Set()) { $0.union($1.restarts) } == [.start, .gap, .grants])
        withExtendedLifetime(host) {}
    }

    @Test func `a position that was cut or changed is refused`() {
        var random = SplitMix64(seed: 3)
        for _ in 0..<200 {
            let key = LinkKey(sourceID: "é\(random.next())", targetID: "b", relation: "c")
            let walks: [FeedPosition.Walk?] = [nil, .memories(afterRow: 7), .links(after: nil), .links(after: key)]
            let position = FeedPosition(
                cluster: random.next(), index: random.next(), reach: random.next(),
                nanoseconds: Int64(bitPattern: random.next()), change: Int64(bitPattern: random.next()),
                expiryTime: "2026", walk: walks[random.next(below: walks.count)])
            var text = Array(position.description)
            #expect(FeedPosition(String(text)) == position)
            let offset = random.next(below: text.count)
            #expect(FeedPosition(String(text[..<offset])) == nil)
            text[offset] = text[offset] == "0" ? "1" : "0"
            #expect(FeedPosition(String(text)) == nil)
        }
    }
}
