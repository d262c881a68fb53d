/// Ways in which a harness can be wrong without anybody noticing, built in on purpose.
///
/// Each is off by default and must make a run fail or be inconclusive; `mneme-jepsen sabotage` checks that.
public enum Sabotage: String, Sendable, CaseIterable {
    /// Partitions cut nothing.
    case idlePartitions = "H1"
    /// Kills go to a process that is gone.
    case deadTargets = "H2"
    /// The disk shim is not loaded.
    case missingShim = "H3"
    /// Judges get an empty history.
    case blindJudges = "H4"
    /// Unknown ends are written down as failures.
    case unknownAsFailed = "H5"
    /// Invocations are stamped when the answer is there.
    case lateInvocations = "H6"
    /// Clients only read.
    case onlyReads = "H7"
    /// At the end a single node is read.
    case oneFinalReader = "H8"
    /// The search gives up at once.
    case tiredSearch = "H9"
    /// Two clients share a process number.
    case sharedProcess = "H10"
    /// The comparison of nodes leaves out a node that differs.
    case partialDigest = "H11"
    /// What cannot be done here counts as done.
    case skippedCountsAsDone = "H12"
}
