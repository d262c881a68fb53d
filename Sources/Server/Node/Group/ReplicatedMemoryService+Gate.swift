import MnemeStore
import Raft
import Retry
import Service

/// Holds back reads, writes and jobs until the store has `FeatureLevel.min` and its rows are migrated.
///
/// **Invariant: nothing above this service reads a store of a lower level, or proposes a command for one.** Only Raft,
/// apply and the migration of rows run before that, so only apply needs the rules of earlier levels. A read barrier
/// reads no rows and passes, so that an operator can still transfer leadership, change members and make a backup.
extension ReplicatedMemoryService {
    /// Why the store is not readable, if the cause is data of an earlier release.
    var unfinishedUpgrade: String? {
        guard !store.isReadable() else { return nil }
        let level = node.featureLevel
        // Every log begins at level 0, which a new cluster or member leaves without an upgrade.
        if (1..<FeatureLevel.min).contains(level) {
            return """
                the cluster has feature level \(level), and this node serves from level \(FeatureLevel.min) on: stop the \
                members that do not support it, and let a node of this release lead (`mneme cluster transfer`)
                """
        }
        guard store.isMigrating() else { return nil }
        let advice = reserve.shortage == nil ? "" : "; its disk is nearly full, so enlarge it or remove other files"
        return "this node serves once the stored memories are migrated" + advice
    }

    /// Waits for the store as long as for an election, which is enough for a new cluster and for most upgrades.
    func waitUntilReadable(milliseconds: Int) async throws(ServiceError) {
        if await wait(milliseconds: milliseconds, for: store.isReadable) { return }
        guard node.status.leader != nil else { throw .unavailable(reason: noLeaderReason()) }
        throw .unavailable(reason: unfinishedUpgrade ?? "this node has not caught up with its cluster yet")
    }

    /// Waits until the command may be proposed. One above the cluster's feature level would stop every node.
    func waitUntilAllowed(
        _ envelope: CommandEnvelope, milliseconds: Int
    ) async throws(ServiceError) {
        if case .migrateRows = envelope.command { return }
        try await waitUntilReadable(milliseconds: milliseconds)
        let level = envelope.featureLevel
        if await wait(milliseconds: milliseconds, for: { store.featureLevel() >= level }) { return }
        throw .unavailable(
            reason: "not all members of the cluster support feature level \(level) yet; nothing was written")
    }

    /// Runs the jobs from the moment when the store is readable, until the task is cancelled.
    func runWhenReadable(_ jobs: [@Sendable () async -> Void]) async {
        let listener = context.activity.makeListener()
        var loggedReason: String?
        while !store.isReadable() {
            if let reason = unfinishedUpgrade, reason != loggedReason {
                context.logger.notice("waiting for the upgrade: \(reason)")
                loggedReason = reason
            }
            guard await listener.wait(atLeast: .milliseconds(1)) else { return }
        }
        if loggedReason != nil { context.logger.notice("the upgrade is complete, and this node serves") }
        await withDiscardingTaskGroup { group in
            for job in jobs { group.addTask(operation: job) }
        }
    }

    /// - Returns: False if the condition does not hold in time.
    private func wait(milliseconds: Int, for condition: () -> Bool) async -> Bool {
        if condition() { return true }
        let giveUp = ContinuousClock.now + min(.milliseconds(milliseconds), .nanoseconds(Self.leaderWaitNanoseconds))
        while !condition() {
            guard .now < giveUp, await Task.pause(for: .milliseconds(5)) else { return false }
        }
        return true
    }
}
