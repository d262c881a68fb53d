@testable import RaftCore

/// Lists the stored properties that the model checker's state encoding accounts for. Each is encoded, reset by
/// `resetElapsedTime`, empty between steps, or irrelevant to later steps.
///
/// The list is compared with the types' actual properties, so that the encoding cannot miss a new one.
extension RaftCore {
    /// Returns the properties that are missing from the lists and the listed ones that no longer exist; empty if they
    /// match.
    static func fieldsUnknownToExploration() -> [String] {
        let node = NodeID(1)
        let core = RaftCore(
            options: CoreOptions(), nodeID: node, configuration: Configuration(voters: [node]), seed: 0,
            recovered: RecoveredState())
        let progress = Progress(peer: NodeID(2), next: LogIndex(1), nowTicks: 0, options: core.options)
        let transfer = Transfer(target: node, deadlineTicks: 0)
        let departure = Departure(index: .zero, deadlineTicks: 0)
        let write = PendingWrite(sequence: 1, lastIndex: .zero)
        var found: [String] = []
        found += difference(core, "RaftCore", coreFields)
        found += difference(progress, "Progress", progressFields)
        found += difference(progress.catchUp, "CatchUp", ["target", "startedTicks", "isCaughtUp"])
        found += difference(departure, "Departure", ["index", "deadlineTicks", "finalRound"])
        found += difference(transfer, "Transfer", ["target", "deadlineTicks", "sentTimeoutNow"])
        found += difference(write, "PendingWrite", ["sequence", "lastIndex"])
        found += difference(core.history, "ConfigurationHistory", ["items", "committedOffset"])
        found += difference(core.reads, "ReadQueue", readFields)
        found += difference(core.leaderLease, "LeaseState", leaseFields)
        return found
    }

    private static func difference(_ value: Any, _ type: String, _ known: [String]) -> [String] {
        let labels = Mirror(reflecting: value).children.compactMap(\.label)
        let news = labels.filter { !known.contains($0) }.map { "\(type).\($0) is new" }
        return news + known.filter { !labels.contains($0) }.map { "\(type).\($0) is gone" }
    }

    private static let coreFields = [
        // Encoded, or constant for the lifetime of a node.
        "nodeID", "options", "configuration", "history", "hardState", "log", "role", "leader", "commit", "applied",
        "applyIssued", "durableIndex", "nextSequence", "durableSequence", "hardStateSequence", "pendingWrites", "held",
        "verified", "acknowledged", "refusedForSpace", "storageIsLow", "granted", "refused", "leaderTerm", "peers",
        "commitCheckNeeded", "seenProposals", "transfer", "reads",
        // Unset, since the exploration has no such input.
        "disconnectedPairs", "isStopping",
        // Derived from the configurations.
        "ownStatus",
        // Timers and randomness, which are reset to fixed values.
        "nowTicks", "electionElapsedTicks", "electionDeadlineTicks", "heartbeatElapsedTicks", "quorumElapsedTicks",
        "random", "nextHandoverTicks", "handoverFailures", "work", "awaitsElection", "lastIndexAtPreviousHeartbeat",
        "lastIndexAtLastHeartbeat",
        // Explorations start from a bootstrapped cluster.
        "isFresh",
        // Always zero, because explorations leave `graceEntriesMax` at zero.
        "graceEntries",
        // Always nil, because explorations leave `probesVoters` off.
        "voterProbe",
        // Empty between steps, or used only by observers.
        "staged", "outbox", "ignoredMessages", "reported", "configurationNeedsReport", "reportedConfiguration",
        "removalIsReported", "stepDownReason",
        // Explorations do not use leader leases, which would need clocks.
        "leaderLease",
    ]
    private static let progressFields = [
        "peer", "match", "next", "state", "inflight", "recentActive", "hasResponded", "silentTicks", "isLearner",
        "catchUp",
        "departure", "incarnation", "featureLevelMax", "steadyTicks", "probeOutstanding", "waitedTicks", "sentCommit",
        "confirmedRound", "promisedRound", "isRejectingEntries", "storageIsLow",
        // Timers and randomness, which are reset to fixed values.
        "failedTransfers", "sentAtPreviousHeartbeat", "sentAtLastHeartbeat", "storing", "work", "slowestWork",
    ]
    private static let readFields = [
        "waiting", "underLeaderLease", "remoteWaiting", "confirming", "remoteConfirming", "confirmingIndex",
        "confirmingRound",
        "round", "requested", "sentRequests", "ticksSinceRequest", "nextContext",
    ]
    private static let leaseFields = [
        "nowNanoseconds", "promisedUntilNanoseconds", "startNanoseconds", "rounds", "isForfeit", "checkNeeded",
    ]
}
