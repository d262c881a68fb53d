/// The leaders that this node has observed since it started.
public struct LeaderReport: Hashable, Sendable {
    /// A leader election, as observed by this node.
    public struct Election: Hashable, Sendable {
        public var term: UInt64
        public var leaderID: UInt64
        /// When this node first learned of the leader, in nanoseconds since 1970.
        public var atNanoseconds: Int64
        /// The time since the last message from the previous leader. Nil for the first leader seen after this node
        /// started.
        public var leaderlessMilliseconds: UInt64?

        public init(term: UInt64, leaderID: UInt64, atNanoseconds: Int64, leaderlessMilliseconds: UInt64?) {
            self.term = term
            self.leaderID = leaderID
            self.atNanoseconds = atNanoseconds
            self.leaderlessMilliseconds = leaderlessMilliseconds
        }
    }

    /// The state of the leader's store, as reported by its last heartbeat.
    public struct State: Hashable, Sendable {
        public var appliedIndex: UInt64
        /// The first eight bytes of the leader's digest (the hash of everything that it has applied) at `appliedIndex`.
        public var digestPrefix: [UInt8]
        public var heardMillisecondsAgo: UInt64
        /// Whether this node had the same digest at `appliedIndex`. Nil if this node has not applied that entry yet, or
        /// is too far past it.
        public var isSame: Bool?

        public init(appliedIndex: UInt64, digestPrefix: [UInt8], heardMillisecondsAgo: UInt64, isSame: Bool?) {
            self.appliedIndex = appliedIndex
            self.digestPrefix = digestPrefix
            self.heardMillisecondsAgo = heardMillisecondsAgo
            self.isSame = isSame
        }
    }

    /// The observed elections, newest first.
    public var elections: [Election] = []
    /// The leader's last reported state. Nil on the leader itself, and while no leader is heard from.
    public var state: State?

    public init() {}
}
