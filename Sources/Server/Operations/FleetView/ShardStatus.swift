// Why a shard refuses requests, or needs an operator.

import Synchronization

/// A node's place in its fleet.
public struct ShardStatus: Sendable {
    public var fleetID: UInt64
    public var name: String
    public var isRoot: Bool
    public var settingsVersion: UInt64
    /// Why the node refuses the requests for its shard, or why its restore is incomplete, with the remedy.
    public var problem: String?
}

/// The last time at which the root confirmed that this node has all settings.
final class SettingsConfirmation: Sendable {
    let nanoseconds = Atomic<Int64>(0)
}

extension FleetView {
    /// Nil outside a fleet. It needs no leader.
    public var shardStatus: ShardStatus? {
        service.fleet().map {
            ShardStatus(
                fleetID: $0.id, name: $0.shardName, isRoot: $0.isRoot, settingsVersion: $0.settingsVersion,
                problem: unlistedProblem($0) ?? staleKeysProblem ?? recoveryProblem($0))
        }
    }

    /// Why this node no longer trusts its copy of the root's keys, or nil if it does.
    var staleKeysProblem: String? {
        guard let limit = options.auth.keyStalenessSecondsMax, service.fleet()?.isRoot == false else { return nil }
        let confirmed = settingsConfirmation.nanoseconds.load(ordering: .relaxed)
        guard options.clockNanoseconds() > Timestamp.adding(seconds: limit, to: confirmed) else { return nil }
        return "this node has not heard from the root shard in the last \(limit) s, so its keys may have been revoked; "
            + "restore the connection to the root, or restart the node without --max-key-staleness"
    }

    func requireFreshKeys() throws(OperationError) {
        if let problem = staleKeysProblem { throw .unavailable(problem) }
    }

    /// Returns what an operator must do before the restore of this cluster is complete, or nil.
    func recoveryProblem(_ fleet: FleetState) -> String? {
        if !fleet.recovery.awaited.isEmpty {
            return "the restored root has not heard from \(fleet.recovery.awaited.joined(separator: ", ")), which may "
                + "know newer moves and keys, so subtrees and shards cannot be moved, added or removed; "
                + "start each such shard, or use `mneme fleet replace` for it"
        }
        guard fleet.recovery.keepsStrayRows else { return nil }
        return "shard '\(fleet.shardName)' hides rows that their owner lacks, because a restore has met a move of "
            + "their subtree; save them with `mneme backup`, `mneme restore --standalone` and "
            + "`mneme export`, then discard them with `mneme fleet replace \(fleet.shardName.shellWord) URLS --discard`"
    }
}
