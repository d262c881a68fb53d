import MnemeStore
import Raft
import Simulator

/// Runs a single node's store many times, with gaps and wrong clocks, and checks the invariant of `TrustedTime`.
///
/// A wrong clock is always corrected within one interval of uptime, so nothing may be gone before its real time.
public struct RemovalRun {
    private enum Kind: CaseIterable { case deletedText, archivedMemory, expiringMemory, expiringRecord }

    private struct Item {
        var id: String
        var kind: Kind
        /// The real time from which it may be removed, in seconds.
        var due: Int64
    }

    private static let intervalSeconds: Int64 = 1_800
    private static let day: Int64 = 86_400
    private static let archiveDays: Int64 = 3
    private static let historyDays: Int64 = 7
    private static let space = RecordSpace(["team"])

    private let store: MemoryStore
    private let options: TimedRemoval.Options
    private var random: SplitMix64
    private var index: UInt64 = 0
    /// The real time and the error of the node's clock, in seconds.
    private var now: Int64 = 1_767_225_600
    private var error: Int64 = 0
    /// What the last run has saved of its `TrustedTime`.
    private var words: [UInt64]
    private var items: [Item] = []

    public init(seed: UInt64) throws {
        store = try MemoryStoreHost(disk: MemoryDisk(), seed: seed).openStore().store
        random = SplitMix64(seed: seed)
        options = TimedRemoval.Options(
            archivesExpired: random.chance(1, of: 2), archiveDaysMax: Self.archiveDays,
            step: RemovalStep(bytesMax: 4 << 20))
        words = TrustedTime(intervalSeconds: Self.intervalSeconds, trusted: now * Timestamp.nanosecondsPerSecond).words
    }

    /// Returns a description of the first violation, or nil.
    public mutating func perform() throws -> String? {
        index += 1
        _ = try store.apply([
            LogCommand(index: index, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        var wrongSeconds: Int64 = 0
        for _ in 0..<30 {
            let seconds: Int64 = random.pick([2, 2, 60, 600, 2_400])
            let wrong = error != 0 && random.chance(2, of: 3) ? error : Int64(random.next(below: 7)) * Self.day
            error = wrongSeconds + seconds < Self.intervalSeconds && random.chance(2, of: 3) ? wrong : 0
            wrongSeconds = error == 0 ? 0 : wrongSeconds + seconds
            if let finding = try run(seconds: seconds) { return finding }
            now += random.pick([1, 3_600, 3_600, Self.day, 3 * Self.day])
        }
        // The trusted time falls weeks behind, and then catches up within a day.
        error = 0
        for gap in [5 * Self.day, 3_600] {
            for _ in 0..<8 {
                if let finding = try run(seconds: 300) { return finding }
                now += gap
            }
        }
        // From now on there are only short runs, and each leaves more to remove.
        let last = items.map(\.id)
        let seconds: Int64 = random.pick([20, 100, 300])
        for _ in 0..<(12 + 2 * Self.intervalSeconds / seconds) {
            if let finding = try run(seconds: seconds) { return finding }
            now += Self.day
        }
        return items.first { last.contains($0.id) }.map { "space is not freed: \($0.kind) \($0.id) is still there" }
    }

    private var clockNanoseconds: Int64 { (now + error) * Timestamp.nanosecondsPerSecond }

    /// Runs the node once. Like a real one, it makes a pass at its start and after each interval.
    private mutating func run(seconds: Int64) throws -> String? {
        guard var time = TrustedTime(intervalSeconds: Self.intervalSeconds, words: words) else {
            return "nothing is saved"
        }
        var elapsed: Int64 = 0
        for start in stride(from: 0, to: seconds, by: Int(Self.intervalSeconds)) {
            let times = time.advance(by: elapsed * Timestamp.nanosecondsPerSecond, to: clockNanoseconds)
            try apply(.requestTime(RequestTimeCommand(voters: [1])))
            try apply(.reportTime(ReportTimeCommand(node: 1, round: index, nanoseconds: clockNanoseconds)))
            if error == 0 { try add(random.pick(Kind.allCases)) }
            for removal in TimedRemoval.allCases { try remove(removal, at: times) }
            let gone = try items.filter { try !exists($0) }
            if let early = gone.first(where: { $0.due > now }) {
                return "\(early.kind) \(early.id) is removed \(early.due - now) s early, with a clock \(error) s ahead"
            }
            items.removeAll { item in gone.contains { $0.id == item.id } }
            elapsed = min(Self.intervalSeconds, seconds - start)
            now += elapsed
        }
        _ = time.advance(by: elapsed * Timestamp.nanosecondsPerSecond, to: clockNanoseconds)
        words = time.words
        return nil
    }

    private mutating func remove(_ removal: TimedRemoval, at times: TrustedTime.Times) throws {
        while let envelope = try store.read({ [options] reader throws(StoreError) in
            try removal.nextCommand(reader, options, at: times)
        }) {
            if try apply(envelope) == .counted(0) { return }
        }
    }

    private mutating func add(_ kind: Kind) throws {
        let id = "item-\(index)"
        let at = Timestamp.text(nanoseconds: clockNanoseconds)
        let life = Int64(1 + random.next(below: 5)) * Self.day
        let expiry = Timestamp.text(nanoseconds: Timestamp.adding(seconds: life, to: clockNanoseconds))
        let memory = StoreCommand(
            id: id, tier: .mid, namespace: "team", title: id, content: "text", tags: [], priority: 5, confidence: 1,
            source: "api", at: at, expiresAt: kind == .expiringMemory ? expiry : nil, metadata: "{}")
        switch kind {
        case .deletedText:
            try apply(.store(memory))
            try apply(.delete(DeleteCommand(id: id, expectedVersion: nil)))
            items.append(Item(id: id, kind: kind, due: now + Self.historyDays * Self.day))
        case .archivedMemory:
            try apply(.store(memory))
            try apply(.archive(ArchiveCommand(ids: [id], reason: "test", at: at)))
            items.append(Item(id: id, kind: kind, due: now + Self.archiveDays * Self.day))
        case .expiringMemory:
            try apply(.store(memory))
            items.append(Item(id: id, kind: kind, due: now + life))
        case .expiringRecord:
            let content = RecordContent([1], text: nil, ttlNanoseconds: life * Timestamp.nanosecondsPerSecond)
            try apply(.writeRecords(WriteRecordsCommand([RecordStep(.put(Self.space, key: id, content))])))
            items.append(Item(id: id, kind: kind, due: now + life))
        }
    }

    /// Whether the item is stored at all, even if reads take it for expired.
    private func exists(_ item: Item) throws -> Bool {
        try store.read { reader throws(StoreError) in
            switch item.kind {
            case .deletedText: try reader.history(of: item.id, before: nil, limit: 1)?.versions.isEmpty == false
            case .archivedMemory: try reader.archivedMemory(id: item.id) != nil
            case .expiringMemory: try [reader.memory(id: item.id), reader.archivedMemory(id: item.id)] != [nil, nil]
            case .expiringRecord:
                try reader.records([RecordQuery(RecordSelection(Self.space), key: item.id)], at: 0)[0].items.count == 1
            }
        }
    }

    private mutating func apply(_ command: Command) throws {
        _ = try apply(CommandEnvelope(timeNanoseconds: clockNanoseconds, command: command))
    }

    private mutating func apply(_ envelope: CommandEnvelope) throws -> Outcome {
        index += 1
        let entry = LogCommand(index: index, term: 1, kind: .command, command: CommandCodec.encode(envelope))
        return try OutcomeCodec.decode(store.apply([entry])[0])
    }
}
