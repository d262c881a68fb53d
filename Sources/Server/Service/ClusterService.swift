// The membership and leadership interface that the `/cluster/v1` routes use.

/// Why a membership or leadership change failed, or has an unknown outcome. Each case carries an operator message.
public enum ClusterRefusal: Error, Hashable, Sendable, Codable {
    /// The request names a member that does not exist. HTTP 404.
    case notFound(String)
    /// The request conflicts with the current membership. HTTP 409.
    case conflict(String)
    /// The cluster cannot make the change now, and nothing was changed. HTTP 503 with Retry-After.
    case unavailable(String)
    /// The change was proposed, but its result was not seen before the timeout. HTTP 503.
    case outcomeUnknown(String)
    /// The leadership transfer did not finish before the timeout. HTTP 504.
    case timedOut(String)
}

/// The result of a membership change, which may still be in progress.
public struct MembershipOutcome: Hashable, Sendable {
    /// False if the change takes several log entries and only the first is committed. The cluster completes the
    /// remaining steps automatically.
    public var isFinished: Bool
    /// Describes the remaining steps. Empty when the change is finished.
    public var pending: String
    /// The log index of the first step, or nil if the change needed no log entry.
    public var index: UInt64?
    /// The ids of the new members, in the order of the request.
    public var addedIDs: [UInt64]
    public var view: MembershipView
    public init(isFinished: Bool, pending: String, index: UInt64?, addedIDs: [UInt64], view: MembershipView) {
        self.isFinished = isFinished
        self.pending = pending
        self.index = index
        self.addedIDs = addedIDs
        self.view = view
    }
}

/// The leader and term after a leadership transfer, and how long the transfer took.
public struct TransferOutcome: Hashable, Sendable {
    public var leaderID: UInt64
    public var term: UInt64
    public var milliseconds: UInt64
    public init(leaderID: UInt64, term: UInt64, milliseconds: UInt64) {
        self.leaderID = leaderID
        self.term = term
        self.milliseconds = milliseconds
    }
}

/// Reads and changes the cluster's membership and leadership. `MembershipService` implements it.
public protocol ClusterService: Sendable {
    /// Returns this node's local view of the membership. Works without a leader.
    func membership() async -> MembershipView
    /// Starts a membership change and waits up to `waitMilliseconds` for the cluster to finish it.
    func change(_ plan: MembershipPlan, waitMilliseconds: Int) async throws(ClusterRefusal) -> MembershipOutcome
    /// Transfers leadership to `target`, or to the best candidate if it is nil, and waits until a different node leads.
    func transfer(to target: UInt64?, waitMilliseconds: Int) async throws(ClusterRefusal) -> TransferOutcome
}
