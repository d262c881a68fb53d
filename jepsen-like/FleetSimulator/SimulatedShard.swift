import Fuzzers
import Service
import StateMachine
import Synchronization

/// What goes wrong in a simulated fleet at the moment.
final class Faults: Sendable {
    struct State {
        /// The share of messages and proposals that are lost or very late.
        var percent = 0
        /// The shard that has no majority, and that no other shard can reach.
        var stoppedShard: String?
    }

    let scheduler: Scheduler
    let state = Mutex(State())

    init(_ scheduler: Scheduler) { self.scheduler = scheduler }

    func strikes() -> Bool { scheduler.chance(percent: state.withLock { $0.percent }) }
    func isStopped(_ shard: String) -> Bool { state.withLock { $0.stoppedShard == shard } }

    /// Waits for a message. A late one can outlast a whole move.
    func delay() async { await scheduler.wait(upTo: strikes() ? scheduler.pick([50, 50, 300, 300, 2_500]) : 4) }
}

/// The log of one shard and the real stores of two nodes: the leader, and a follower that applies late.
///
/// The log stands in for Raft, which has its own simulator. A proposal may be lost, or commit long after its sender has
/// given up.
final class SimulatedShard: Sendable {
    private struct State {
        /// The first has index 2, after the entry that sets the feature level.
        var entries: [(command: [UInt8], outcome: [UInt8])] = []
        var followerCount = 0
    }

    let name: String
    let identity: UInt64
    let leader: FuzzStore
    let follower: FuzzStore
    let faults: Faults
    private let state = Mutex(State())
    private let didCommit: @Sendable () -> Void

    init(name: String, identity: UInt64, faults: Faults, didCommit: @escaping @Sendable () -> Void) throws {
        self.name = name
        self.identity = identity
        self.faults = faults
        self.didCommit = didCommit
        leader = try FuzzStore()
        follower = try FuzzStore()
    }

    var lastIndex: UInt64 { UInt64(state.withLock { $0.entries.count }) + 1 }

    func commit(_ envelope: CommandEnvelope) -> Committed {
        let (command, index) = (CommandCodec.encode(envelope), lastIndex + 1)
        let outcome = apply(command, at: index, to: leader)
        state.withLock { $0.entries.append((command, outcome)) }
        didCommit()
        do { return Committed(outcome: try OutcomeCodec.decode(outcome), index: index) } catch {
            fatalError("the outcome of entry \(index) of shard \(name) cannot be decoded: \(error)")
        }
    }

    /// Makes the follower apply the log up to an index.
    func catchUp(to index: UInt64) {
        state.withLock { state in
            while UInt64(state.followerCount) + 1 < index {
                let (entry, next) = (state.entries[state.followerCount], UInt64(state.followerCount) + 2)
                let outcome = apply(entry.command, at: next, to: follower)
                precondition(outcome == entry.outcome, "the nodes of shard \(name) disagree on entry \(next)")
                state.followerCount += 1
            }
        }
    }

    private func apply(_ command: [UInt8], at index: UInt64, to node: FuzzStore) -> [UInt8] {
        do { return try node.store.apply([LogCommand(index: index, term: 1, command: command)])[0] } catch {
            fatalError("shard \(name) cannot apply entry \(index): \(error)")
        }
    }
}

/// One node of a simulated shard, as its operations see it.
struct SimulatedNode: MemoryService {
    let shard: SimulatedShard
    let isLeader: Bool

    private var local: FuzzStore { isLeader ? shard.leader : shard.follower }
    private var faults: Faults { shard.faults }

    func submit(_ envelope: CommandEnvelope, timeoutMilliseconds: Int) async throws(ServiceError) -> Committed {
        try requireMajority()
        guard !faults.strikes() else {
            if faults.scheduler.chance(percent: 70) { faults.scheduler.spawn { _ = await commit(envelope) } }
            await faults.delay()
            throw .outcomeUnknown(reason: "the leader has changed")
        }
        return await commit(envelope)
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
    func enqueueTouch(ids: [String], by recaller: RecallCaller) {}
    func status() async -> NodeStatus { await local.status() }
    func metricsText() async -> String { "" }
}
