/// The limits and timeouts of a Raft core. Times are in ticks and sizes in bytes of `Entry.costBytes`. Every resource
/// has a limit (invariant 13 in Invariants.swift).
public struct CoreOptions: Hashable, Sendable {
    /// The leader's heartbeat interval. Must be at least 1.
    public var heartbeatTicks: Int
    /// The minimum election timeout T. Each actual timeout is chosen at random from [T, 2T). Must be at least three
    /// heartbeat intervals.
    public var electionTimeoutTicks: Int
    /// A member whose work waits this long is not working (`Stall`). By default it is 16 election timeouts.
    public var stallTicks: Int {
        get { chosenStallTicks ?? 16 * electionTimeoutTicks }
        set { chosenStallTicks = newValue }
    }
    private var chosenStallTicks: Int?
    /// The maximum size of the entries in one append message. A single entry is always allowed, whatever its size.
    public var appendBytesMax: Int
    /// The maximum bytes sent to one peer and not yet acknowledged.
    public var inflightBytesMax: Int
    public var inflightMessagesMax: Int
    /// The maximum bytes appended but not yet committed. Above it, the leader rejects proposals, so that the
    /// uncommitted tail cannot grow without limit (bug 71 in Tests/bug-catalogue.md).
    public var uncommittedBytesMax: Int
    /// The maximum bytes committed but not yet applied. Above it, a leader rejects proposals and a follower rejects
    /// entries (bug 72).
    public var unappliedBytesMax: Int
    /// The number of small entries that a follower still accepts after its disk space becomes low. Nodes whose disks
    /// fill together notice it at slightly different times, and a follower that missed one entry in between could never
    /// help the next leader commit.
    public var graceEntriesMax = 0
    /// The maximum bytes of applied, durable entries cached in memory for slightly lagging followers.
    public var tailBytesMax: Int
    /// The maximum size of one proposal.
    public var entryBytesMax: Int
    /// The maximum number of local and remote reads waiting on this node.
    public var readsMax: Int
    /// Whether the leader serves reads under a leader lease (thesis §6.4.1). Off by default. All nodes must use the
    /// same value, because it also makes a node wait one election timeout after startup before voting: the node may
    /// have promised a leader not to vote before it restarted.
    public var leaderLeaseReads: Bool
    /// The maximum drift between two nodes' clocks, in parts per thousand. The leader lease is shortened by this
    /// fraction.
    public var clockDriftPerThousand: Int
    /// The duration of a tick. Only leader leases use it.
    public var tickNanoseconds: UInt64
    /// The lowest feature level at which this build serves. A leader raises the cluster to it without waiting for
    /// members that do not respond.
    public var featureLevelMin: UInt16
    /// The highest feature level that this build supports.
    public var featureLevelMax: UInt16
    /// Whether a node with an empty log needs the votes of all voters instead of a majority, so that a new cluster
    /// starts only when all initial members are present. Otherwise two nodes that lost their data directories and
    /// restarted with the initial member list could elect each other and serve an empty cluster alongside the real one
    /// (bug 9).
    public var bootstrapsUnanimously: Bool
    /// Identifies this node's data directory (`Member.incarnation`). Zero if there is none.
    public var incarnation: UInt64
    /// PreVote and CheckQuorum are always enabled in production. The simulator disables them because each can mask bugs
    /// in the rest of the protocol.
    public var preVote: Bool
    public var checkQuorum: Bool
    /// Whether a requested change of voters waits for a `VoterProbe`, as it does in production. Safety must not depend
    /// on it, so the model checker and half of the simulations run without it.
    public var probesVoters = false

    public init(
        heartbeatTicks: Int = 1, electionTimeoutTicks: Int = 10,
        appendBytesMax: Int = 1 << 20, inflightBytesMax: Int = 8 << 20, inflightMessagesMax: Int = 64,
        uncommittedBytesMax: Int = 64 << 20, unappliedBytesMax: Int = 64 << 20, tailBytesMax: Int = 32 << 20,
        entryBytesMax: Int = 26 << 20, readsMax: Int = 65_536, leaderLeaseReads: Bool = false,
        clockDriftPerThousand: Int = 10,
        tickNanoseconds: UInt64 = 10_000_000, featureLevelMin: UInt16 = 0, featureLevelMax: UInt16 = 1,
        bootstrapsUnanimously: Bool = false, incarnation: UInt64 = 0,
        preVote: Bool = true, checkQuorum: Bool = true
    ) {
        self.heartbeatTicks = heartbeatTicks
        self.electionTimeoutTicks = electionTimeoutTicks
        self.appendBytesMax = appendBytesMax
        self.inflightBytesMax = inflightBytesMax
        self.inflightMessagesMax = inflightMessagesMax
        self.uncommittedBytesMax = uncommittedBytesMax
        self.unappliedBytesMax = unappliedBytesMax
        self.tailBytesMax = tailBytesMax
        self.entryBytesMax = entryBytesMax
        self.readsMax = readsMax
        self.leaderLeaseReads = leaderLeaseReads
        self.clockDriftPerThousand = clockDriftPerThousand
        self.tickNanoseconds = tickNanoseconds
        self.featureLevelMin = featureLevelMin
        self.featureLevelMax = featureLevelMax
        self.bootstrapsUnanimously = bootstrapsUnanimously
        self.incarnation = incarnation
        self.preVote = preVote
        self.checkQuorum = checkQuorum
    }

    /// How long to wait for `bytes` to be sent or written: one election timeout, and another for each full `stepBytes`.
    func timeoutTicks(for bytes: Int, stepBytes: Int) -> Int { electionTimeoutTicks * (1 + bytes / stepBytes) }

    /// A description of the first invalid option, or nil if all are valid.
    public var problem: String? {
        if heartbeatTicks < 1 { return "heartbeatTicks is \(heartbeatTicks), but must be at least 1" }
        if electionTimeoutTicks < 3 * heartbeatTicks {
            return "electionTimeoutTicks is \(electionTimeoutTicks), but must be at least 3 × heartbeatTicks"
        }
        let sizes: [(String, Int)] = [
            ("appendBytesMax", appendBytesMax), ("inflightBytesMax", inflightBytesMax),
            ("inflightMessagesMax", inflightMessagesMax), ("uncommittedBytesMax", uncommittedBytesMax),
            ("unappliedBytesMax", unappliedBytesMax), ("entryBytesMax", entryBytesMax), ("readsMax", readsMax),
        ]
        for (name, value) in sizes where value < 1 { return "\(name) is \(value), but must be at least 1" }
        if featureLevelMin > featureLevelMax {
            return "featureLevelMin is \(featureLevelMin), but must be at most featureLevelMax"
        }
        if !(0..<1000).contains(clockDriftPerThousand) {
            return "clockDriftPerThousand is \(clockDriftPerThousand), but must be from 0 to 999"
        }
        if electionTimeoutTicks > 1 << 20 || tickNanoseconds < 1 || tickNanoseconds > 1 << 40 {
            return "an election timeout of \(electionTimeoutTicks) ticks of \(tickNanoseconds) ns is out of range"
        }
        return tailBytesMax < 0 ? "tailBytesMax is \(tailBytesMax), but must be at least 0" : nil
    }
}
