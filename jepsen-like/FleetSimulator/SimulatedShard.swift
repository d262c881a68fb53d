import LocalStore
import MnemeStore
import Service
import Synchronization

/// The log of one shard and the real stores of two nodes: the leader, and a follower that applies late.
///
/// The log stands in for Raft, which has its own simulator. A proposal may be lost, or commit long after its sender has
/// given up.
final class SimulatedShard: Sendable {
    let name: String
    let identity: UInt64
    let leader: LocalStore
    let follower: LocalStore
    let faults: Faults
    /// The first has index 2, after the entry that sets the feature level.
    private let entries = Mutex<[(command: [UInt8], outcome: [UInt8])]>([])
    private let didCommit: @Sendable () -> Void

    init(
        name: String, identity: UInt64, faults: Faults, hasFollower: Bool = true,
        didCommit: @escaping @Sendable () -> Void
    ) throws {
        self.name = name
        self.identity = identity
        self.faults = faults
        self.didCommit = didCommit
        leader = try LocalStore()
        follower = hasFollower ? try LocalStore() : leader
    }

    var lastIndex: UInt64 { leader.lastIndex }

    /// Stands in for a backup.
    var log: [[UInt8]] { entries.withLock { $0.map(\.command) } }

    func restore(_ log: [[UInt8]]) {
        entries.withLock { $0 = log.map { ($0, apply($0, to: leader)) } }
    }

    func commit(_ envelope: CommandEnvelope) -> Committed {
        let (command, index) = (CommandCodec.encode(envelope), lastIndex + 1)
        let move = leader.store.fleet()?.move
        let outcome = apply(command, to: leader)
        entries.withLock { $0.append((command, outcome)) }
        didCommit()
        if leader.store.fleet()?.move != move { faults.moveDidChangePhase() }
        do { return Committed(outcome: try OutcomeCodec.decode(outcome), index: index) } catch {
            fatalError("the outcome of entry \(index) of shard \(name) cannot be decoded: \(error)")
        }
    }

    /// Makes the follower apply the log up to an index.
    func catchUp(to index: UInt64) {
        while follower.lastIndex < index {
            let next = follower.lastIndex + 1
            let entry = entries.withLock { $0[Int(next) - 2] }
            let outcome = apply(entry.command, to: follower)
            precondition(outcome == entry.outcome, "the nodes of shard \(name) disagree on entry \(next)")
        }
    }

    /// Reads the leader's store without a delay.
    func read<Value>(_ body: (StoreReader) throws(StoreError) -> Value) -> Value {
        do { return try leader.store.read(body) } catch { fatalError("shard \(name) cannot be read: \(error)") }
    }

    /// Returns the leader's memories, including the hidden ones.
    func memories() -> [Memory] {
        read { reader throws(StoreError) in try reader.memories(afterRow: 0, limit: 1_000) }.map(\.memory)
    }

    /// Stands in for the sender of webhooks: records the waiting events as delivered, and returns them.
    func deliverEvents(atNanoseconds now: Int64) -> [String] {
        var events: [String] = []
        let updates = read { reader throws(StoreError) in
            let cursors = try reader.cursors()
            var updates: [SubscriberUpdate] = []
            for hook in try reader.subscriptions(owner: nil) {
                let page = try reader.changes(after: cursors[hook.id] ?? 0, limit: 1_000, onlyAnnounced: true)
                let wanted = page.changes.filter {
                    hook.wants(Subscription.storeEvent, namespace: $0.other ?? "", agent: $0.agentID)
                }
                events += wanted.map { "\(hook.id) hears of \($0.id) at \($0.atNanoseconds)" }
                guard !wanted.isEmpty else { continue }
                updates.append(SubscriberUpdate(id: hook.id, cursor: page.end, deliveredCount: Int64(wanted.count)))
            }
            return updates
        }
        guard !updates.isEmpty else { return [] }
        let progress = RecordProgressCommand(subscribers: updates, at: Timestamp.text(nanoseconds: now))
        _ = commit(CommandEnvelope(timeNanoseconds: now, command: .recordProgress(progress)))
        return events
    }

    private func apply(_ command: [UInt8], to node: LocalStore) -> [UInt8] {
        do { return try node.append(command).outcome } catch {
            fatalError("shard \(name) cannot apply entry \(node.lastIndex + 1): \(error)")
        }
    }
}

/// One node of a simulated shard, as its operations see it.
struct SimulatedNode: ServiceDouble {
    let shard: SimulatedShard
    let isLeader: Bool

    private var local: LocalStore { isLeader ? shard.leader : shard.follower }
    private var faults: Faults { shard.faults }

    func submit(_ envelope: CommandEnvelope, timeoutMilliseconds: Int) async throws(ServiceError) -> Committed {
        try requireMajority()
        let commitLate: Faults.Action = { _ = await commit(envelope) }
        let isStalled = envelope.isStepOrPage && !envelope.isForAbort && faults.state.withLock { $0.stallsMoves }
        if isStalled || (envelope.isStepOrPage && faults.strikesMove()) {
            for _ in 0..<3 { faults.postpone(commitLate) }
            if !isStalled, faults.scheduler.chance(percent: 60) { return await commit(envelope) }
        } else if faults.strikes() {
            switch faults.scheduler.next(below: 3) {
            case 0: faults.scheduler.spawn(commitLate)
            case 1: faults.postpone(commitLate)
            default: break
            }
        } else {
            return await commit(envelope)
        }
        await faults.delay()
        throw .outcomeUnknown(reason: "the leader has changed")
    }

    private func commit(_ envelope: CommandEnvelope) async -> Committed {
        await faults.delay()
        let committed = shard.commit(envelope)
        await catchUp(to: committed.index)
        return committed
    }

    func readBarrier(_ consistency: Consistency, timeoutMilliseconds: Int) async throws(ServiceError) -> ReadStamp {
        try requireMajority()
        let index = shard.lastIndex
        await catchUp(to: index)
        return ReadStamp(appliedIndex: index, ageMilliseconds: 0)
    }

    private func catchUp(to index: UInt64) async {
        await faults.delay()
        if !isLeader { shard.catchUp(to: index) }
    }

    private func requireMajority() throws(ServiceError) {
        if faults.isStopped(shard.name) { throw .unavailable(reason: "there is no leader") }
    }

    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        await faults.delay()
        return try await local.read(body)
    }

    func featureLevel() -> UInt16 { local.featureLevel() }
    func clusterIdentity() -> UInt64 { shard.identity }
    func keyRing() -> KeyRing { local.keyRing() }
    func fleet() -> FleetState? { local.store.fleet() }
    func recentDigests() -> [RecentDigests.Entry] { local.recentDigests() }
    func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool) {}
    func status() async -> NodeStatus { await local.status() }
    func metricsText() async -> String { "" }
}

extension CommandEnvelope {
    /// Whether a driver of a move has sent this. Several drivers may send the same one.
    fileprivate var isStepOrPage: Bool {
        switch command {
        case .fleet(.moveStep), .fleet(.movePage): true
        default: false
        }
    }

    fileprivate var isForAbort: Bool {
        guard case .fleet(.moveStep(let command)) = command else { return false }
        switch command.step {
        case .join, .abort: return true
        default: return false
        }
    }
}
