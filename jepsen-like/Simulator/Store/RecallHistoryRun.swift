import MnemeStore
import Raft
import RaftAdapter
import Simulator

/// Checks a history of writes and recalls on a store that leaves transactions open.
///
/// A second store commits every entry, and keeps no images of namespaces. Each recall must give the same result and
/// log index on both, so it has seen every write that was acknowledged before it.
public struct RecallHistoryRun {
    /// Ancestors, descendants, a name that only shares a prefix, and two spellings of one name.
    private static let namespaces = ["global", "a", "a/b", "a/b/c", "ab", "d/e", "f", "caf\u{E9}", "cafe\u{301}"]
    private static let words = ["lamp", "lamps", "door", "river", "stone", "cloud", "paint", "painted", "door-stone"]

    /// Takes a longer text for a change, and is unsure of one that is a little shorter.
    private struct LengthJudge: FactJudging {
        func logit(of later: String, replacing earlier: String) -> Float { Float(later.count - earlier.count) }
    }

    private let host: MemoryStoreHost
    private var store: MemoryStore
    private let reference: MemoryStore
    private var random: SplitMix64
    private var index: UInt64 = 0
    private var memories: [(id: String, namespace: String)] = []
    /// The number of recalls that left a transaction open.
    public private(set) var savedCommitCount = 0

    public init(seed: UInt64) throws {
        var options = MemoryStoreHost.options
        options.walCheckpointBytes = StoreOptions().walCheckpointBytes
        // With the smaller budget, an image holds only a few rows.
        if seed % 2 == 0 { options.imageBytes = 256 << 10 }
        host = MemoryStoreHost(disk: MemoryDisk(), seed: seed, options: options)
        store = try host.openStore().store
        options.imageBytes = 0
        reference = try MemoryStoreHost(disk: MemoryDisk(), seed: seed, options: options).openStore().store
        random = SplitMix64(seed: seed)
    }

    /// Returns a description of the first wrong recall, or nil.
    public mutating func perform(steps: Int = 300) throws -> String? {
        try apply([1], as: .configuration(featureLevel: FeatureLevel.max))
        for step in 1...steps {
            if step % 120 == 0 { try restart() }
            if step % 120 == 70 { try catchUpBySnapshot() }
            if random.next(below: 2) == 0 {
                try write()
            } else if let finding = try recall() {
                return finding
            }
        }
        return try store.problems().first
    }

    private mutating func restart() throws {
        try store.endTransaction()
        store.close()
        store = try host.openStore().store
    }

    /// Lets the store miss some writes, and then install a snapshot that has them.
    private mutating func catchUpBySnapshot() throws {
        for _ in 0..<10 { try write(isMissed: true) }
        let snapshot = try reference.prepareSnapshot()().get()
        let content = SnapshotContent(
            index: snapshot.index, term: snapshot.term, sizeBytes: snapshot.sizeBytes, sha256: snapshot.sha256)
        let bytes = try reference.readSnapshot(path: snapshot.path, atBytes: 0, count: Int(snapshot.sizeBytes))
        reference.discardSnapshot(path: snapshot.path)
        _ = try store.beginIncoming(identifier: index, content: content)
        try store.writeIncoming(identifier: index, atBytes: 0, bytes: bytes)
        try store.install(snapshotPath: store.incomingSnapshotPath(identifier: index), index: index, term: 1)
    }

    /// Each entry takes one second.
    private var nanoseconds: Int64 { (1_767_225_600 + Int64(index)) * 1_000_000_000 }
    private var now: String { Timestamp.text(nanoseconds: nanoseconds) }

    /// - Parameter isMissed: Whether only the reference gets the entry.
    @discardableResult
    private mutating func apply(
        _ bytes: [UInt8], as kind: LogCommand.Kind = .command, isMissed: Bool = false
    ) throws -> Outcome {
        index += 1
        let batch = [LogCommand(index: index, term: 1, kind: kind, command: bytes)]
        let outcomes = try reference.apply(batch)
        return try OutcomeCodec.decode(isMissed ? outcomes[0] : store.apply(batch, mayStayOpen: true)[0])
    }

    private mutating func write(isMissed: Bool = false) throws {
        let namespace = random.pick(Self.namespaces)
        let envelope = CommandEnvelope(timeNanoseconds: nanoseconds, command: try command(in: namespace))
        let outcome = try apply(CommandCodec.encode(envelope), isMissed: isMissed)
        if case .stored(let id, _, true) = outcome { memories.append((id, namespace)) }
    }

    private mutating func command(in namespace: String) throws -> Command {
        guard !memories.isEmpty else { return .store(newMemory(in: namespace)) }
        let (id, home) = random.pick(memories)
        switch random.next(below: 20) {
        case 0, 1: return .update(UpdateCommand(id: id, content: text(), at: now))
        case 2, 3: return .update(UpdateCommand(id: id, namespace: namespace, at: now))
        case 4:
            let target = random.pick(memories.filter { $0.namespace == home || $0.namespace == namespace }).id
            return .link(LinkCommand(key: LinkKey(sourceID: id, targetID: target, relation: "supersedes"), at: now))
        case 5: return .delete(DeleteCommand(id: id, expectedVersion: nil))
        case 6..<10:
            let ids = [id, id, random.pick(memories).id]
            return .touch(
                TouchCommand(ids: ids, at: now, atNanoseconds: nanoseconds, shortStepSeconds: 30, midStepSeconds: 60))
        case 10, 11:
            let memory = try reference.read { (reader) throws(StoreError) in try reader.memory(id: id) }
            let digest = TextDigest(title: memory?.title ?? "", content: memory?.content ?? "")
            let vectors = (0...random.next(below: 2)).map { _ in vector() }
            let item = SetPassagesCommand.Item(id: id, text: digest, vectors: vectors)
            return .setPassages(SetPassagesCommand(model: StoreWorkload.model.tag, items: [item]))
        case 12: return .erase(EraseCommand(id: id))
        case 13:
            let scope = random.pick(["private", "team", "collective"])
            return .update(UpdateCommand(id: id, metadata: #"{"scope":"\#(scope)"}"#, at: now))
        default:
            let action = GovernedCommand.Action.store(newMemory(in: namespace))
            return .governed(GovernedCommand(action: action, caller: "ada", pendingID: "pending-\(index)", at: now))
        }
    }

    private mutating func vector() -> [Float] {
        let (first, second): (Float, Float) = random.pick([(1, 0), (0, 1), (0.6, 0.8), (0.8, 0.6)])
        return [first, second] + repeatElement(0, count: StoreWorkload.model.dimension - 2)
    }

    private mutating func newMemory(in namespace: String) -> StoreCommand {
        let content = text()
        // A text that is its own title is a fact.
        let title = random.pick([content, "title \(random.next(below: 6))"])
        return StoreCommand(
            id: "memory-\(index)", tier: random.pick([.short, .mid]), namespace: namespace,
            title: title, content: content, tags: [], priority: 5, confidence: 1,
            source: "api", at: now,
            expiresAt: Timestamp.text(nanoseconds: nanoseconds + random.pick([20, 1_000]) * 1_000_000_000),
            metadata: "{}")
    }

    private mutating func text() -> String {
        (0...random.next(below: 3)).map { _ in random.pick(Self.words) }.joined(separator: " ")
    }

    private mutating func recall() throws -> String? {
        var query = RecallQuery(context: text(), namespace: random.pick(Self.namespaces + ["d", nil]))
        query.reach = random.pick([.ancestors, .ancestors, .exact, .subtree, .project])
        if random.next(below: 2) == 0 { query.vector = vector() }
        query.asAgent = random.pick([nil, nil, nil, "a/b"])
        query.tier = random.pick([nil, nil, nil, nil, .mid])
        query.minScore = random.pick([nil, nil, RecallQuery.usualMinScore])
        query.wantsLaterFacts = random.pick([nil, nil, true, false])
        let patterns: [String]? = random.pick([nil, nil, nil, ["a/**"], ["f", query.namespace ?? "ab"]])
        let readable = patterns.flatMap { NamespaceSet(.read, by: $0.map { Grant(.read, in: $0) }) }
        let read = { [now] (reader: StoreReader) throws(StoreError) in
            (reader.reflectedIndex, try reader.restricted(to: readable).recall(query, judge: LengthJudge(), now: now))
        }
        let reach = RecallReach(query, readable: readable)
        let immediate = try random.pick([reach, nil]).flatMap { try store.readIfIdle(within: $0, read) }
        let found = try immediate ?? store.read(within: reach, read)
        if store.hasOpenTransaction { savedCommitCount += 1 }
        let expected = try reference.read(read)
        return found == expected ? nil : "\(query) with the grants \(patterns ?? []) gives \(found), not \(expected)"
    }
}
