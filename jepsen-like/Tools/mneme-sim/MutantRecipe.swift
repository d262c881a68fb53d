// The kinds of run used to find mutants: random plans, some of them biased towards one class of bugs.
//
// A recipe must not depend on the mutant's number, so that the control runs exactly the same plans.

#if MUTANTS
import Raft
import Simulator

enum MutantRecipe: String, CaseIterable {
    /// The unmodified profiles of a normal campaign.
    case tiny, swarm, member, storage, liveness
    /// Frequent elections: usually no PreVote, short timeouts, and crashes after votes.
    case contested
    /// Votes on slow disks, with power losses right after them.
    case voting
    /// Frequent leader changes with divergent logs, and one entry per message.
    case divergent
    /// Partitioned leaders that keep receiving requests.
    case isolated
    /// A leader stays connected to one follower, which receives reads, while the other nodes elect a new leader.
    case companion
    /// Four or five voters, with half of all messages duplicated.
    case doubled
    /// Frequent snapshots.
    case compacting
    /// Snapshots that are overtaken by appends.
    case overtaking
    /// Quick restarts and power losses.
    case restarting
    /// Successive membership changes while leaders crash.
    case joint
    /// Corrupted and full disks.
    case broken
    /// Some nodes start with an older build and are upgraded.
    case upgraded

    func plan(seed: UInt64) -> Plan {
        var plan = Plan.drawn(seed: seed, profile: profile)
        var random = SplitMix64(seed: seed ^ 0x6d75_7461_6e74)
        switch self {
        case .tiny, .swarm, .member, .storage, .liveness: return plan
        case .contested, .doubled, .voting: contest(&plan, &random)
        case .divergent: diverge(&plan, &random)
        case .isolated, .companion: isolate(&plan, &random)
        case .compacting, .overtaking: compact(&plan, &random)
        case .restarting: restart(&plan, &random)
        case .joint: contest(&plan, &random)
        case .broken: corrupt(&plan, &random)
        case .upgraded: upgrade(&plan, &random)
        }
        plan.hasLivenessPhase = false
        return plan
    }

    private var profile: Profile {
        switch self {
        case .tiny: .tiny
        case .swarm, .contested, .voting, .divergent, .isolated, .companion, .doubled, .compacting, .overtaking,
            .restarting, .upgraded:
            .swarm
        case .member, .joint: .member
        case .storage, .broken: .storage
        case .liveness: .liveness
        }
    }

    /// Shortens all timing: 10 ms ticks, an election timeout of six ticks, and responses within two ticks.
    private func shortenTiming(_ plan: inout Plan) {
        plan.cluster.node.tickNanoseconds = 10_000_000
        plan.cluster.core.tickNanoseconds = 10_000_000
        plan.cluster.core.heartbeatTicks = 1
        plan.cluster.core.electionTimeoutTicks = 6
        plan.cluster.node.snapshotResendNanoseconds = 120_000_000
        plan.cluster.node.snapshotTimeoutNanoseconds = 1_200_000_000
        plan.cluster.hasSlowDiskTail = false
        plan.cluster.diskNanosecondsMax = min(plan.cluster.diskNanosecondsMax, 10_000_000)
        plan.cluster.network.delayNanosecondsMean = min(plan.cluster.network.delayNanosecondsMean, 5_000_000)
        plan.cluster.network.delayNanosecondsMin = min(plan.cluster.network.delayNanosecondsMin, 500_000)
        plan.workload.timeoutNanoseconds = 200_000_000
        plan.workload.thinkNanosecondsMax = min(plan.workload.thinkNanosecondsMax, 5_000_000)
        plan.workload.clients = max(plan.workload.clients, 4)
    }

    private func chooseNodeCount(_ plan: inout Plan, _ random: inout SplitMix64) {
        plan.nodeCount =
            switch self {
            case .companion: 5
            case .doubled: random.pick([4, 5])
            default: random.pick([3, 3, 5])
            }
        plan.cluster.nodeCount = plan.nodeCount
        plan.cluster.olderBuilds.removeAll { $0.rawValue > UInt64(plan.nodeCount) }
    }

    /// Replaces the planned faults with faults of the given kinds, by default about every 150 ms.
    private func replaceFaults(
        _ plan: inout Plan, _ kinds: [FaultKind], _ targets: [FaultTarget], _ random: inout SplitMix64,
        meanNanoseconds: UInt64 = 150_000_000
    ) {
        plan.faults = []
        plan.faultsEndNanoseconds = 15_000_000_000
        // Leave time for late messages. These recipes do not check that every request is eventually answered.
        plan.safetyNanosecondsMax = 17_000_000_000
        var at: UInt64 = 200_000_000
        while at < plan.faultsEndNanoseconds {
            plan.faults.append(
                PlannedFault(
                    number: plan.faults.count, atNanoseconds: at, kind: random.pick(kinds),
                    target: random.pick(targets), durationNanoseconds: random.between(20_000_000, 600_000_000),
                    seed: random.next()))
            at += 20_000_000 + random.between(0, 2 * meanNanoseconds)
        }
    }

    private func crash(_ plan: inout Plan, on events: [ProtocolEvent], perThousand: Int) {
        for event in events { plan.triggersPerThousand[Int(event.rawValue)] = perThousand }
    }

    private func contest(_ plan: inout Plan, _ random: inout SplitMix64) {
        shortenTiming(&plan)
        plan.cluster.core.preVote = random.next(below: 4) == 0
        plan.cluster.core.leaderLeaseReads = false
        plan.workload.leaseReadsPerThousand = 0
        crash(&plan, on: [.grantedVote], perThousand: random.pick([50, 150, 300]))
        crash(&plan, on: [.becameLeader, .lostLeadership], perThousand: random.pick([0, 150]))
        if self == .joint {
            crash(&plan, on: [.configurationAppended, .configurationCommitted], perThousand: random.pick([0, 150]))
            return
        }
        chooseNodeCount(&plan, &random)
        plan.cluster.network.duplicatePerThousand = random.pick([0, 100, 300])
        plan.cluster.network.lateDuplicateNanosecondsMax = random.pick([0, 1_000_000_000])
        if self == .voting {
            plan.cluster.core.preVote = false
            plan.cluster.diskNanosecondsMax = 10_000_000
            plan.cluster.network.delayNanosecondsMean = 500_000
            crash(&plan, on: [.grantedVote], perThousand: random.pick([200, 400]))
            replaceFaults(&plan, [.kill, .isolate, .pause], [.leader], &random)
            return
        }
        if self == .doubled {
            plan.cluster.core.preVote = false
            plan.cluster.network.duplicatePerThousand = 500
        }
        replaceFaults(
            &plan, [.kill, .powerLoss, .isolate, .halves, .oneWayIn, .oneWayOut, .clog, .leaderMinusOne, .pause],
            [.leader, .leader, .nextLeader, .lastVoter, .anyone], &random)
    }

    private func diverge(_ plan: inout Plan, _ random: inout SplitMix64) {
        contest(&plan, &random)
        plan.cluster.core.appendBytesMax = random.pick([1, 1, 200])
        crash(&plan, on: [.grantedVote], perThousand: random.pick([0, 50]))
        crash(&plan, on: [.appended, .firstAppendOfTerm], perThousand: random.pick([0, 20]))
        crash(&plan, on: [.becameLeader], perThousand: random.pick([0, 300]))
        replaceFaults(
            &plan, [.kill, .powerLoss, .isolate, .halves, .leaderPlusOne, .clog, .loss, .oneWayIn],
            [.leader, .leader, .nextLeader, .anyone], &random, meanNanoseconds: random.pick([60_000_000, 200_000_000]))
    }

    private func isolate(_ plan: inout Plan, _ random: inout SplitMix64) {
        shortenTiming(&plan)
        chooseNodeCount(&plan, &random)
        plan.cluster.core.checkQuorum = random.next(below: 2) == 0
        plan.workload.clients = 8
        plan.workload.pinnedPerThousand = 1_000
        plan.workload.readersPerThousand = 600
        plan.workload.readsPerThousand = 300
        plan.workload.staleReadsPerThousand = 0
        plan.workload.limits.slots = random.pick([1, 3])
        plan.workload.thinkNanosecondsMax = 1_000_000
        if self == .companion {
            plan.cluster.core.checkQuorum = false
            plan.workload.requests = 1_500
            plan.workload.clients = 12
            replaceFaults(
                &plan, [.leaderPlusOne, .leaderPlusOne, .kill], [.leader], &random, meanNanoseconds: 300_000_000)
            return
        }
        replaceFaults(
            &plan,
            [.isolate, .isolate, .leaderPlusOne, .oneWayIn, .oneWayOut, .pause, .clog, .halves, .applyStall, .kill],
            [.leader, .leader, .anyone], &random, meanNanoseconds: 300_000_000)
    }

    private func compact(_ plan: inout Plan, _ random: inout SplitMix64) {
        shortenTiming(&plan)
        chooseNodeCount(&plan, &random)
        plan.cluster.node.checkpointBytes = random.pick([300, 1_000])
        plan.cluster.node.compactionKeepEntries = random.pick([0, 3])
        plan.cluster.node.snapshotChunkBytes = random.pick([64, 1_024])
        plan.workload.limits.sessionsMax = random.pick([2, 64, 64])
        plan.workload.duplicatesPerThousand = 500
        plan.cluster.network.duplicatePerThousand = random.pick([0, 100])
        plan.cluster.network.lateDuplicateNanosecondsMax = 1_000_000_000
        crash(
            &plan, on: [.snapshotInstalling, .snapshotInstalled, .logCut, .checkpointed],
            perThousand: random.pick([20, 150, 400]))
        if self == .overtaking {
            overtake(&plan, &random)
            return
        }
        replaceFaults(
            &plan, [.kill, .powerLoss, .isolate, .isolate, .clog, .oneWayIn, .pause],
            [.anyone, .anyone, .leader, .snapshotParty], &random, meanNanoseconds: 300_000_000)
    }

    /// Delays or duplicates appends while a snapshot that covers them is in transit.
    private func overtake(_ plan: inout Plan, _ random: inout SplitMix64) {
        plan.cluster.network.isOrdered = false
        plan.cluster.network.clogMessagesMax = 1_000
        plan.cluster.network.duplicatePerThousand = 300
        plan.cluster.network.hasSlowTail = true
        plan.cluster.network.delayNanosecondsMean = 5_000_000
        plan.cluster.node.compactionKeepEntries = 0
        plan.cluster.node.checkpointBytes = 300
        plan.cluster.node.snapshotChunkBytes = 64
        plan.cluster.core.inflightMessagesMax = 256
        plan.cluster.core.appendBytesMax = 200
        plan.triggersPerThousand = plan.triggersPerThousand.map { _ in 0 }
        replaceFaults(&plan, [.clog, .clog, .loss, .applyStall], [.leader, .anyone], &random)
    }

    /// Uses small segments and rare checkpoints, so that recovery depends on the log.
    private func corrupt(_ plan: inout Plan, _ random: inout SplitMix64) {
        shortenTiming(&plan)
        chooseNodeCount(&plan, &random)
        plan.cluster.log.segmentBytes = 16 << 10
        plan.cluster.log.recordBytesMax = 2 << 10
        plan.cluster.log.batchBytesMax = 4 << 10
        plan.cluster.core.entryBytesMax = 1 << 10
        plan.cluster.node.checkpointBytes = random.pick([16_000, 1 << 20])
        plan.workload.paddingBytesMax = 500
        plan.workload.requests = 1_000
        plan.workload.readsPerThousand = 100
        plan.workload.clients = 8
        plan.triggersPerThousand = plan.triggersPerThousand.map { _ in 0 }
        replaceFaults(
            &plan, [.bitRot, .bitRot, .powerLoss, .powerLoss, .kill, .diskFull, .syncError, .powerCutInWrite],
            [.anyone, .leader], &random, meanNanoseconds: 400_000_000)
    }

    private func upgrade(_ plan: inout Plan, _ random: inout SplitMix64) {
        shortenTiming(&plan)
        chooseNodeCount(&plan, &random)
        plan.triggersPerThousand = plan.triggersPerThousand.map { _ in 0 }
        replaceFaults(
            &plan, [.kill, .powerLoss, .isolate, .transfer], [.leader, .anyone], &random, meanNanoseconds: 500_000_000)
        plan.mixBuilds(&random)
    }

    private func restart(_ plan: inout Plan, _ random: inout SplitMix64) {
        shortenTiming(&plan)
        chooseNodeCount(&plan, &random)
        plan.cluster.diskNanosecondsMax = random.pick([2_000_000, 10_000_000])
        crash(&plan, on: [.appended, .committed, .applied], perThousand: random.pick([5, 20]))
        crash(&plan, on: [.checkpointed, .logCut], perThousand: random.pick([0, 150]))
        if random.next(below: 2) == 0 {
            plan.cluster.node.checkpointBytes = 300
            plan.cluster.node.compactionKeepEntries = random.pick([0, 3])
        }
        replaceFaults(
            &plan, [.powerLoss, .powerLoss, .kill, .crashAll, .crashMajority, .diskStall], [.anyone, .leader], &random,
            meanNanoseconds: 400_000_000)
    }
}
#endif
