import Raft

/// A coverage probe: a rare situation that a campaign should reach. A campaign of many seeds fails if a probe is never
/// hit.
public enum Probe: UInt8, Sendable, CaseIterable {
    case leaderElected, leaderDeposed, leaderTruncatedAfterwards, followerTruncated, splitVote
    case voteRefused, preVoteRefused, conflictHintUsed, lateMessageOfOldTerm
    case entriesFromDisk, logCut, snapshotSent, snapshotInstalled, snapshotRefused, snapshotOvertookAppend
    case crashDuringInstall, forwardedProposal, forwardRefused, readForwarded, readRefused, leaseRead
    case proposalsRefusedOverload, transferAsked, timeoutNowSent, electionWithoutPreVote
    case configurationJoint, configurationFinal, jointLeftByNewLeader, learnerPromoted, configurationTruncated
    case memberRemoved, leaderRemoved, strangerIgnored, incarnationBound
    case restartAfterKill, outdatedCopyStopped, startRefused, stoppedByDiskError, stoppedByFullDisk
    case buildUpgraded, featureLevelRaised, olderBuildStopped
    case allNodesDown, majorityDown, pausedLeader, wallClockBack
}
