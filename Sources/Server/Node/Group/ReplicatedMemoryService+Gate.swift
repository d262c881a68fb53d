import MnemeStore
import Raft
import Retry
import Service

/// Holds back reads, writes and jobs until the store has `FeatureLevel.min` and its rows are migrated.
///
/// **Invariant: nothing above this service sees a store of a lower level, or proposes a command for one.** Only Raft,
/// apply and the migration of rows run before that, so only apply needs the rules of earlier levels.
extension ReplicatedMemoryService {
    /// Why the store is not readable, if the cause is data of an earlier release.
    var unfinishedUpgrade: String? {
        let level = store.featureLevel()
        // Every log begins at level 0, which a new cluster or member leaves without an upgrade.
        guard !store.isReadable(), level > 0 else { return nil }
        guard level < FeatureLevel.min else {
            let advice = reserve.shortage == nil ? "" : "; its disk is nearly full, so enlarge it or remove other files"
            return "this node serves once the stored memories are migrated" + advice
        }
        return """
            this node's store has feature level \(level), and serves from level \(FeatureLevel.min) on: the leader \
            raises the level once no running member has an older release
            """
    }

    /// Waits for the store as long as for an election, which is enough for a new cluster and for most upgrades.
    func waitUntilReadable(until deadline: ContinuousClock.Instant?) async throws(ServiceError) {
        if await wait(until: deadline, for: store.isReadable) { return }
        guard node.status.leader != nil else { throw .unavailable(reason: noLeaderReason()) }
        throw .unavailable(reason: unfinishedUpgrade ?? "this node has not caught up with its cluster yet")
    }

    /// Waits until the command may be proposed. One above the cluster's feature level would stop every node.
    func waitUntilAllowed(
        _ envelope: CommandEnvelope, until deadline: ContinuousClock.Instant?
    ) async throws(ServiceError) {
        if case .migrateRows = envelope.command { return }
        try await waitUntilReadable(until: deadline)
        let level = envelope.featureLevel
        if await wait(until: deadline, for: { store.featureLevel() >= level }) { return }
        throw .unavailable(
            reason: "not all members of the cluster support feature level \(level) yet; nothing was written")
    }

    /// Runs the jobs from the moment when the store is readable, until the task is cancelled.
    func runWhenReadable(_ jobs: [@Sendable () async -> Void]) async {
        let listener = context.activity.makeListener()
        while !store.isReadable() {
            guard await listener.wait(atLeast: .milliseconds(1)) else { return }
        }
        await withDiscardingTaskGroup { group in
            for job in jobs { group.addTask(operation: job) }
        }
    }

    /// - Returns: False if the condition does not hold in time.
    private func wait(until deadline: ContinuousClock.Instant?, for condition: () -> Bool) async -> Bool {
        if condition() { return true }
        let limit = ContinuousClock.now + .nanoseconds(Self.leaderWaitNanoseconds)
        let giveUp = min(deadline ?? limit, limit)
        while !condition() {
            guard .now < giveUp, await Task.pause(for: .milliseconds(5)) else { return false }
        }
        return true
    }
}
