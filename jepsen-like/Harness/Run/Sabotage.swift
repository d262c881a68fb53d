/// Deliberate bugs in the harness itself, of the kind that could otherwise go unnoticed.
///
/// Each is off by default and must make a run fail or be inconclusive; `mneme-jepsen sabotage` checks that.
public enum Sabotage: String, Sendable, CaseIterable {
    /// Partitions cut no links.
    case idlePartitions = "H1"
    /// The kill nemesis kills no process.
    case deadTargets = "H2"
    /// The disk shim is not loaded.
    case missingShim = "H3"
    /// The checkers get an empty history.
    case blindJudges = "H4"
    /// Unknown outcomes are recorded as failures.
    case unknownAsFailed = "H5"
    /// Invocations are timestamped when the response arrives.
    case lateInvocations = "H6"
    /// Clients only read.
    case onlyReads = "H7"
    /// The final reads use only one node.
    case oneFinalReader = "H8"
    /// The linearizability search gives up after ten steps.
    case tiredSearch = "H9"
    /// All clients start with the same process number.
    case sharedProcess = "H10"
    /// The digest comparison leaves out one node.
    case partialDigest = "H11"
    /// Skipped faults count as injected.
    case skippedCountsAsDone = "H12"
}
