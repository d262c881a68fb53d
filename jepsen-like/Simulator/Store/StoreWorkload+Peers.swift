import MnemeStore
import Raft

/// Generates federation commands: pushes from peer stores with skewed clocks over the same few IDs and titles, and
/// updates of peer replication progress.
///
/// The commands must not depend on the store's contents.
extension StoreWorkload {
    mutating func push() -> PushCommand {
        var command = PushCommand(
            sender: "host:\(random.next(below: 3))", receiver: random.next(below: 2) == 0 ? "" : "us",
            origin: random.next(below: 3) == 0 ? "http://peer-\(random.next(below: 3))" : nil, clock: time(), at: time()
        )
        switch random.next(below: 8) {
        case 0: command.deletions = [id()]
        case 1: command.archives = [id()]
        case 2: command.restores = [id()]
        case 3: command.links = [linkKey(), linkKey()]
        case 4: command.pending = pushedPending()
        case 5:
            command.standards = [
                ImportedStandard(namespace: "team", memoryID: id(), parent: nil, updatedAt: time())
            ]
            command.clears = random.next(below: 2) == 0 ? ["team/a"] : []
            command.unlinks = [linkKey()]
            command.invalidations = [InvalidateCommand(key: linkKey(), validUntil: time())]
            command.aliases = [ImportedAlias(entityID: id(), alias: word(), createdAt: time())]
        default: command.memories = (0..<(1 + random.next(below: 3))).map { _ in ImportedMemory(pushedMemory()) }
        }
        if random.next(below: 3) == 0 {
            command.storeID = "store-\(random.next(below: 2))"
            command.removalTimes = (command.deletions + command.archives).map { presenceTime(of: $0) }
            command.revivalTimes = command.memories.prefix(1).map { presenceTime(of: $0.memory.id) }
            command.revivalTimes += command.memories.dropFirst().flatMap {
                EarlierVersions(id: $0.memory.id, times: [0]).presenceTimes
            }
        }
        return command
    }

    private mutating func presenceTime(of id: String) -> PresenceTime {
        PresenceTime(id: id, nanoseconds: nanoseconds() - Int64(random.next(below: 100)) * 1_000_000_000)
    }

    private mutating func pushedMemory() -> Memory {
        let command = store()
        // The peer's clock is correct, an hour ahead or an hour behind.
        let at = time(plusSeconds: Int64(random.next(below: 3) - 1) * 3_600)
        return Memory(
            id: command.id, tier: command.tier, namespace: command.namespace, title: command.title,
            content: command.content, tags: command.tags, priority: command.priority, confidence: command.confidence,
            source: command.source, accessCount: random.next(below: 20), createdAt: at, updatedAt: at,
            lastAccessedAt: nil, expiresAt: command.expiresAt, metadata: command.metadata, version: 0)
    }

    private mutating func pushedPending() -> PushedPending {
        let isDecided = random.next(below: 3) == 0
        return PushedPending(
            request: GovernedCommand(
                action: .store(store()), caller: "ada", pendingID: "pushed-\(random.next(below: 5))", at: time()),
            memoryID: nil, namespace: "team", payload: "{}", status: isDecided ? "approved" : "pending",
            decidedBy: isDecided ? "bob" : nil, decidedAt: isDecided ? time() : nil, votes: [])
    }

    mutating func peerProgress() -> RecordProgressCommand {
        let address = "http://peer-\(random.next(below: 3))"
        let position = Change.number(index: UInt64(random.next(below: 1_000)))
        let parked = DeadLetter(change: position, kind: "stored", id: id(), reason: "skipped")
        let subscriber = SubscriberUpdate(
            id: id(), cursor: position, deliveredCount: 2, deadLetters: [parked], redelivered: [position - 1],
            retries: [position])
        return RecordProgressCommand(
            peers: [
                .init(
                    address: address, acked: position, failed: random.next(below: 2) == 0 ? position : nil,
                    copy: random.next(below: 4) == 0 ? "7" : nil, pulledThrough: time(),
                    deadLetters: random.next(below: 4) == 0 ? [parked] : [])
            ], dropped: random.next(below: 9) == 0 ? ["http://peer-0"] : [],
            subscribers: random.next(below: 2) == 0 ? [subscriber] : [], at: time())
    }

    /// Draws a clock reading for a round at a recent index. One reading in four is off by hours to years.
    mutating func clockReading() -> ReportTimeCommand {
        let wrong = random.next(below: 4) == 0 ? Int64(random.next(below: 20_000) - 10_000) * 3_600_000_000_000 : 0
        return ReportTimeCommand(
            node: UInt64(1 + random.next(below: 4)), round: max(12, sequence) - UInt64(random.next(below: 12)),
            nanoseconds: nanoseconds() + wrong)
    }
}
