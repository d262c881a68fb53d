/// A deliberate bug in the consensus core. Mutants are enabled one at a time to prove that the harness detects them.
///
/// The patches in `jepsen-like/mutants` use the switches of `Mutant+Switches.swift`, and must not change behaviour while
/// no mutant is selected. Numbers up to 48 come from the project's mutation plan; the rest come from its bug history
/// and bug catalogue.

public struct Mutant: Sendable, CustomStringConvertible {
    public let number: Int
    public let name: String
    /// A description of the bug.
    public let fault: String
    /// A real occurrence of the bug, or the rule that it violates.
    public let precedent: String

    /// The mutant's id, such as "M06".
    public var label: String { number < 10 ? "M0\(number)" : "M\(number)" }
    public var description: String { "\(label) \(name)" }

    /// The number of the enabled mutant, or zero for the control run. Set once, before the first node starts.
    nonisolated(unsafe) public static var chosen = 0
    /// Whether local assertions (`Invariant.require`) are enabled. When they are off, the external checkers must catch
    /// the mutant.
    nonisolated(unsafe) public static var assertionsAreOn = true

    public static let all: [Mutant] = [
        Mutant(
            number: 1, name: "votesBeforeSync",
            fault: "vote and term are sent before they are durable",
            precedent: "tikv#1610"),
        Mutant(
            number: 2, name: "forgetsTerm",
            fault: "term and vote are persisted only together with entries",
            precedent: "hashicorp/raft#661, PySyncObj#202"),
        Mutant(
            number: 3, name: "votesTwice",
            fault: "a vote already given in the term is ignored",
            precedent: "camunda#5356"),
        Mutant(
            number: 4, name: "clearsVoteOnStepDown",
            fault: "stepping down within a term forgets the vote",
            precedent: "CCF#8094, redpanda#19"),
        Mutant(
            number: 5, name: "votesForShorterLogs",
            fault: "a vote is given without comparing logs",
            precedent: "thesis §3.6.1"),
        Mutant(
            number: 6, name: "commitsOldTermByCounting",
            fault: "a leader commits entries of earlier terms by counting replicas",
            precedent: "logcabin#44"),
        Mutant(
            number: 7, name: "skipsNoop",
            fault: "a new leader appends nothing and serves reads at once",
            precedent: "tikv#6340"),
        Mutant(
            number: 8, name: "ignoresPreviousTerm",
            fault: "an append is matched by its previous index only, ignoring the term",
            precedent: "paper figure 2"),
        Mutant(
            number: 9, name: "truncatesAlways",
            fault: "every append truncates the entries after it, even without a conflict",
            precedent: "openraft 9540c904"),
        Mutant(
            number: 10, name: "keepsStaleTail",
            fault: "a conflicting entry is overwritten, but the entries after it are kept",
            precedent: "paper figure 2"),
        Mutant(
            number: 11, name: "commitsUnclamped",
            fault: "a follower adopts the leader's commit index, even beyond the entries known to match",
            precedent: "scylladb#9965"),
        Mutant(
            number: 12, name: "acknowledgesBeforeSync",
            fault: "an append is acknowledged before it is durable",
            precedent: "Jepsen NATS 2.12.1"),
        Mutant(
            number: 13, name: "answersBeforeCommit",
            fault: "a client is answered when its entry is appended",
            precedent: "etcd#14370"),
        Mutant(
            number: 14, name: "countsOwnUnsynced",
            fault: "the leader counts its own entries before they are durable",
            precedent: "etcd#14370"),
        Mutant(
            number: 15, name: "readsLocally",
            fault: "a leader serves its own reads without confirming its leadership",
            precedent: "consul#54"),
        Mutant(
            number: 16, name: "readsWithoutRound",
            fault: "followers' reads are served without a heartbeat round",
            precedent: "thesis §6.4"),
        Mutant(
            number: 17, name: "reusesReadContext",
            fault: "a retried read request reuses its context, so late responses are accepted",
            precedent: "etcd#20418"),
        Mutant(
            number: 18, name: "stretchesLease",
            fault: "a leader lease starts when the response arrives, and ignores clock drift",
            precedent: "tikv#964"),
        Mutant(
            number: 19, name: "readsBeforeApplied",
            fault: "a read does not wait for the state machine",
            precedent: "thesis §6.4"),
        Mutant(number: 20, name: "skipsPreVote", fault: "no PreVote", precedent: "hashicorp/raft#474"),
        Mutant(
            number: 21, name: "skipsCheckQuorum",
            fault: "an isolated leader keeps believing that it leads",
            precedent: "thesis §6.2"),
        Mutant(
            number: 22, name: "jointNeedsOnlyIncoming",
            fault: "a joint configuration needs only a majority of the new voters",
            precedent: "thesis §4.3"),
        Mutant(
            number: 23, name: "changesWithoutBarrier",
            fault: "a membership change is accepted before the previous one, or any entry of the term, is committed",
            precedent: "Ongaro 2015"),
        Mutant(
            number: 24, name: "configuresAtCommit",
            fault: "a configuration is in force only when it is committed",
            precedent: "etcd#11284"),
        Mutant(
            number: 25, name: "removedNodesCampaign",
            fault: "a removed node campaigns, and others listen to it",
            precedent: "hashicorp/raft#524"),
        Mutant(
            number: 26, name: "snapshotLosesTerm",
            fault: "an installed snapshot has no term",
            precedent: "atomix#1070"),
        Mutant(
            number: 27, name: "snapshotLosesSessions",
            fault: "a snapshot omits the sessions",
            precedent: "thesis §6.3"),
        Mutant(
            number: 28, name: "sessionsIgnoreClient",
            fault: "sessions are identified by sequence number only",
            precedent: "thesis §6.3"),
        Mutant(
            number: 29, name: "publishesUnsyncedSnapshot",
            fault: "an installed snapshot is published before it is durable",
            precedent: "rqlite#2747"),
        Mutant(
            number: 30, name: "trimsBeforeCheckpoint",
            fault: "the log is compacted up to the applied index, even without a checkpoint",
            precedent: "etcd#13766"),
        Mutant(
            number: 31, name: "reappliesAfterInstall",
            fault: "a restart after a snapshot installation resumes from before the snapshot",
            precedent: "rqlite#2759"),
        Mutant(
            number: 32, name: "adoptsUninstalledSnapshot",
            fault: "a snapshot's log position is adopted before its content is installed",
            precedent: "rqlite#2747"),
        Mutant(
            number: 33, name: "installDropsLongerLog",
            fault: "installing a snapshot discards a matching log that extends beyond it",
            precedent: "openraft#511"),
        Mutant(
            number: 34, name: "appliesTwice",
            fault: "a restart applies the last entry again",
            precedent: "etcd#13766"),
        Mutant(number: 35, name: "skipsAnEntry", fault: "a restart skips one entry", precedent: "etcd#13766"),
        Mutant(
            number: 36, name: "appliesByChance",
            fault: "apply depends on something that differs between nodes",
            precedent: "reference §10"),
        Mutant(
            number: 37, name: "skipsChecksums",
            fault: "the log does not compare checksums",
            precedent: "FAST'17"),
        Mutant(
            number: 38, name: "takesDamageForEnd",
            fault: "a corrupt record anywhere in the log is treated as its end",
            precedent: "Jepsen NATS 2.12.1"),
        Mutant(
            number: 39, name: "retriesFailedSync",
            fault: "a failed sync is retried, and the retry's success is trusted",
            precedent: "fsyncgate"),
        Mutant(
            number: 40, name: "ignoresFullDisk",
            fault: "an append that failed on a full disk counts as successful",
            precedent: "rabbitmq/ra#578"),
        Mutant(
            number: 41, name: "checkpointsUnsynced",
            fault: "a checkpoint is reported before it is durable",
            precedent: "etcd#13766"),
        Mutant(
            number: 44, name: "countsVotesTwice",
            fault: "votes are counted, not voters",
            precedent: "paper §5.2"),
        Mutant(
            number: 47, name: "skipsUnknownEntries",
            fault: "clients use new commands at once, and an older build skips unknown entries",
            precedent: "TigerBeetle 0.16.11"),
        Mutant(
            number: 48, name: "resendsOnEveryAnswer",
            fault: "every response causes all outstanding entries to be resent",
            precedent: "etcd#10167"),
        Mutant(
            number: 49, name: "takesForwardsTwice",
            fault: "a forwarded proposal that arrives twice is appended twice",
            precedent: "cockroach#27868"),
        Mutant(
            number: 50, name: "keepsLeaseInTransfer",
            fault: "a leader lease outlives a leadership transfer",
            precedent: "tikv#1593"),
        Mutant(
            number: 51, name: "listensToLostDirectories",
            fault: "messages are accepted from a member that lost its data directory",
            precedent: "catalogue 9"),
        Mutant(
            number: 52, name: "truncationKeepsConfiguration",
            fault: "a configuration stays in force after its entry is truncated",
            precedent: "canonical/raft#250"),
        Mutant(
            number: 53, name: "countsReplacedWrites",
            fault: "a completed write marks entries as durable that have since replaced the written ones",
            precedent: "etcd-io/raft#8"),
        Mutant(
            number: 54, name: "leavesJointEarly",
            fault: "the joint phase is left before its entry is committed",
            precedent: "camunda#60086"),
        Mutant(
            number: 55, name: "leadsWithHangingDisk",
            fault: "a leader whose disk hangs goes on leading",
            precedent: "hashicorp/raft#503"),
        Mutant(
            number: 56, name: "learnersCount",
            fault: "learners count for commits",
            precedent: "openraft beb0302b"),
        Mutant(
            number: 57, name: "readsJoinRunningRound",
            fault: "a read is confirmed by a heartbeat round that began before the read arrived",
            precedent: "thesis §6.4"),
        Mutant(
            number: 58, name: "skipsDirectorySync",
            fault: "a new log file is used before its directory entry is durable",
            precedent: "rabbitmq/ra#138"),
        Mutant(
            number: 59, name: "windowNeverTimesOut",
            fault: "a full in-flight window never times out",
            precedent: "hashicorp/raft#612"),
        Mutant(
            number: 60, name: "transferNeverEnds",
            fault: "a leadership transfer has no deadline",
            precedent: "hashicorp/raft#413"),
        Mutant(
            number: 61, name: "raisesLevelAlone",
            fault: "a leader raises the feature level without asking the members",
            precedent: "mutation plan M47"),
        Mutant(
            number: 65, name: "passesOverProof",
            fault: "a node keeps running despite evidence that a disk was rolled back",
            precedent: "three nodes restored from copies taken at different times"),
        Mutant(
            number: 66, name: "takesAnyRun",
            fault: "a data directory that has lost its most recent runs is accepted",
            precedent: "one node restored from an older copy while another was down"),
        Mutant(
            number: 171, name: "leavesForNobody",
            fault: "a slow leader steps down although no voter is faster",
            precedent: "etcd-io/etcd#7617"),
        Mutant(
            number: 172, name: "ignoresDiskTime",
            fault: "timeouts do not allow for the node's slow disk",
            precedent: "syncs of 1.1 s on all nodes"),
        Mutant(
            number: 173, name: "neverBacksOff",
            fault: "failed elections do not lengthen the timeout",
            precedent: "a fast candidate with slow voters"),
        Mutant(
            number: 174, name: "ignoresReportedStall",
            fault: "a follower that reports a stall counts as working",
            precedent: "followers whose syncs hung"),
        Mutant(
            number: 175, name: "changesBesideLateVoter",
            fault: "a membership change relies on a voter that is not storing entries",
            precedent: "a sound follower removed beside a hung one"),
        Mutant(
            number: 176, name: "prefersSlowVoter",
            fault: "leadership returns to a preferred voter that is still slow",
            precedent: "syncs of 700 ms in the preferred region"),
        Mutant(
            number: 177, name: "pauseNeverGrows",
            fault: "a node that keeps resigning always pauses equally long",
            precedent: "a disk that stalls under the load of a leader"),
        Mutant(
            number: 178, name: "handsOverToEqual",
            fault: "a leader with a slow apply hands over to a voter that is as slow",
            precedent: "elections during a parallel import"),
        Mutant(
            number: 179, name: "countsVoterBehind",
            fault: "a voter that waits for a snapshot counts as working",
            precedent: "a snapshot over a slow link"),
        Mutant(
            number: 180, name: "preVotesWhileVoting",
            fault: "a pre-vote is granted while a vote is being written",
            precedent: "two fast nodes with slow voters"),
        Mutant(
            number: 181, name: "changesBeforeStoring",
            fault: "voters change before the new ones have stored the probe",
            precedent: "a removal just after a disk began to hang"),
        Mutant(
            number: 182, name: "changesBesideFullVoter",
            fault: "a membership change relies on a voter whose disk is full",
            precedent: "a sound follower removed beside a full one"),
        Mutant(
            number: 183, name: "hidesFullVoter",
            fault: "a voter whose disk is full is reported as working",
            precedent: "a healthy status while writes were refused"),
        Mutant(
            number: 184, name: "dialsFormerAddresses",
            fault: "a node that has moved with its peers still dials their former addresses",
            precedent: "release 0.6.0"),
        Mutant(
            number: 185, name: "keepsFormerAddresses",
            fault: "the configuration keeps the former address of a member that is absent after a move",
            precedent: "release 0.7.0"),
        Mutant(
            number: 186, name: "dialsLearnedAddresses",
            fault: "a moved node dials the configured address of a member that its flags omit",
            precedent: "release 0.7.0"),
        Mutant(
            number: 187, name: "comparesWithFirstFlags",
            fault: "a flag counts as new if it differs from that of the first start",
            precedent: "release 0.7.0"),
        Mutant(
            number: 188, name: "dropsVoterBehind",
            fault: "a voter that is a second behind the majority never sets the pace again",
            precedent: "release 0.7.0"),
        Mutant(
            number: 189, name: "waitsForWholeBacklog",
            fault: "large writes wait until every working voter has applied all earlier entries",
            precedent: "release 0.6.0"),
        Mutant(
            number: 190, name: "hidesRefusals",
            fault: "a follower that refuses reads does not report it",
            precedent: "release 0.7.0"),
        Mutant(
            number: 191, name: "staysToCutOffNone",
            fault: "a leader that cannot work stays if every successor would cut off a voter",
            precedent: "release 0.7.0"),
        Mutant(
            number: 192, name: "ignoresBrokenLinks",
            fault: "a leader chooses its successor without regard to broken links",
            precedent: "release 0.6.0"),
    ]
}
