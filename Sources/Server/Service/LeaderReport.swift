/// What a node has seen of the leaders of its cluster since it started.
public struct LeaderReport: Hashable, Sendable {
    public struct Election: Hashable, Sendable {
        public var term: UInt64
        public var leaderID: UInt64
        /// When this node first knew of that leader, since 1970.
        public var atNanoseconds: Int64
        /// The time since the last sign of life of the leader before; nil for the first one after this node's start.
        public var leaderlessMilliseconds: UInt64?

        public init(term: UInt64, leaderID: UInt64, atNanoseconds: Int64, leaderlessMilliseconds: UInt64?) {
            self.term = term
            self.leaderID = leaderID
            self.atNanoseconds = atNanoseconds
            self.leaderlessMilliseconds = leaderlessMilliseconds
        }
    }

    /// What the last heartbeat said of the leader's store.
    public struct State: Hashable, Sendable {
        public var appliedIndex: UInt64
        /// The first eight bytes of its digest there.
        public var digestPrefix: [UInt8]
        public var heardMillisecondsAgo: UInt64
        /// Whether this node had the same digest after that entry; nil when it is not there yet, or too far beyond.
        public var isSame: Bool?

        public init(appliedIndex: UInt64, digestPrefix: [UInt8], heardMillisecondsAgo: UInt64, isSame: Bool?) {
            self.appliedIndex = appliedIndex
            self.digestPrefix = digestPrefix
            self.heardMillisecondsAgo = heardMillisecondsAgo
            self.isSame = isSame
        }
    }

    /// Newest first.
    public var elections: [Election] = []
    /// nil on the leader, and while none is heard.
    public var state: State?

    public init() {}
}
