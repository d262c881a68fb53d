import Raft

/// The kind of run to generate from a seed.
public enum Profile: String, Sendable, CaseIterable {
    /// Three nodes and few requests, to run as many seeds per minute as possible.
    case tiny
    /// A random cluster size and a random mix of faults.
    case swarm
    /// Mostly membership changes.
    case member
    /// Mostly disk faults.
    case storage
    /// Faults from the start, most of which are never healed.
    case liveness
    /// At least half an hour of virtual time, with long gaps between faults.
    case long
    /// No faults and no clients. It measures the speed of simulating an idle cluster.
    case idle

    /// The profiles from which each seed picks one when no profile is given.
    static let mixed: [Profile] = [.tiny, .swarm, .swarm, .member, .storage, .liveness]

    public static func mixed(seed: UInt64) -> Profile {
        var random = SplitMix64(seed: seed ^ 0x7072_6f66_696c_6573)
        return random.pick(mixed)
    }
}

/// All inputs of a run. A plan is drawn from a seed and a profile, and can be edited to shrink a failing run.
///
/// The plan does not change during the run.
public struct Plan {
    public var seed: UInt64
    public var profile: Profile
    public var nodeCount = 3
    public var cluster = SimulatedCluster.Options()
    public var workload = WorkloadOptions()
    public var hasWorkload = true
    public var faults: [PlannedFault] = []
    /// The probability per thousand that an event triggers a crash, indexed by `ProtocolEvent.rawValue`.
    public var triggersPerThousand = [Int](repeating: 0, count: ProtocolEvent.allCases.count)
    /// The sequence numbers of the triggered crashes to skip.
    public var droppedTriggers: Set<Int> = []
    /// The time after which no planned faults or triggered crashes occur.
    public var faultsEndNanoseconds: UInt64 = 60_000_000_000
    /// The maximum length of the safety phase, even if some requests are still unanswered.
    public var safetyNanosecondsMax: UInt64 = 90_000_000_000
    /// The time at which a rolling upgrade of the nodes with an older build starts, or zero for no upgrade.
    public var upgradeAtNanoseconds: UInt64 = 0
    /// Whether nodes outside the healed quorum (the core) stay faulty during the liveness phase.
    public var staysBroken = true
    /// Whether a liveness phase follows the safety phase.
    public var hasLivenessPhase = true

    public init(seed: UInt64, profile: Profile) {
        self.seed = seed
        self.profile = profile
    }

    public var electionTimeoutNanoseconds: UInt64 {
        UInt64(cluster.core.electionTimeoutTicks) * cluster.node.tickNanoseconds
    }
}

extension Plan: CustomStringConvertible {
    public var description: String {
        let core = cluster.core
        let node = cluster.node
        let net = cluster.network
        var lines = [
            "seed \(seed) profile \(profile.rawValue): \(nodeCount) nodes, \(workload.clients) clients, "
                + "\(hasWorkload ? workload.requests : 0) requests",
            "tick \(node.tickNanoseconds / 1_000_000) ms, heartbeat \(core.heartbeatTicks), "
                + "election \(core.electionTimeoutTicks) ticks"
                + (core.preVote ? "" : ", no PreVote") + (core.checkQuorum ? "" : ", no CheckQuorum")
                + (core.leaderLeaseReads ? ", lease reads" : ""),
            "append \(core.appendBytesMax) B, window \(core.inflightMessagesMax), tail \(core.tailBytesMax) B, "
                + "unapplied \(core.unappliedBytesMax) B, checkpoint \(node.checkpointBytes) B, "
                + "keep \(node.compactionKeepEntries), piece \(node.snapshotChunkBytes) B, "
                + "batch \(node.applyBatchCountMax), segment \(cluster.log.segmentBytes) B",
            "network \(net.delayNanosecondsMin / 1_000)+\(net.delayNanosecondsMean / 1_000) us, "
                + "loss \(net.lossPerThousand)/1000" + (net.lossyKind.map { " of \($0)" } ?? "")
                + ", twice \(net.duplicatePerThousand)/1000, late \(net.lateDuplicateNanosecondsMax / 1_000_000) ms"
                + (net.isOrdered ? ", in order" : "") + (net.encodesMessages ? ", encoded" : ""),
            "disk up to \(cluster.diskNanosecondsMax / 1_000) us, drift up to \(cluster.driftPerMillionMax) ppm",
        ]
        let triggers = ProtocolEvent.allCases.filter { triggersPerThousand[Int($0.rawValue)] > 0 }
        if !triggers.isEmpty {
            let words = triggers.map { "\($0) \(triggersPerThousand[Int($0.rawValue)])/1000" }
            lines.append("crash on " + words.joined(separator: ", "))
        }
        if !cluster.olderBuilds.isEmpty {
            let moment = upgradeAtNanoseconds == 0 ? "for ever" : "until \(upgradeAtNanoseconds / 1_000_000) ms"
            lines.append("an earlier build on \(cluster.olderBuilds) \(moment)")
            if cluster.core.featureLevelMin > 0 { lines.append("a majority may raise the feature level") }
        }
        lines.append("\(faults.count) planned faults up to \(faultsEndNanoseconds / 1_000_000) ms")
        return lines.joined(separator: "\n")
    }
}
