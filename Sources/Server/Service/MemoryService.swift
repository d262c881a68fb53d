import MnemeStore

/// How up to date a read must be.
public enum Consistency: Hashable, Sendable, Codable {
    case linearizable
    /// Linearizable, but skips the quorum round trip while the leader holds a leader lease.
    case lease
    /// Reads this node's current state. With a bound, the read fails if that state may be staler than the bound.
    case stale(ageMillisecondsMax: UInt64?)

    public var isStale: Bool { if case .stale = self { true } else { false } }
}

/// The log position and staleness of the state that serves a read.
public struct ReadStamp: Hashable, Sendable {
    public var appliedIndex: UInt64
    /// An upper bound on staleness: the state includes every write acknowledged longer ago than this. Nil if no
    /// majority has confirmed the state since this node started.
    public var ageMilliseconds: UInt64?
    public init(appliedIndex: UInt64, ageMilliseconds: UInt64?) {
        self.appliedIndex = appliedIndex
        self.ageMilliseconds = ageMilliseconds
    }
}

/// How many federated stores have a committed write, compared with the number required.
public struct QuorumStatus: Hashable, Sendable, Codable {
    /// The number of stores that have the write, including this one.
    public var got: Int
    public var needed: Int
    /// Why the quorum was missed, or nil if it was met.
    public var missReason: String?

    public init(got: Int, needed: Int, missReason: String? = nil) {
        self.got = got
        self.needed = needed
        self.missReason = missReason
    }
}

/// The outcome and log index of a command that was committed and applied.
public struct Committed: Hashable, Sendable {
    public var outcome: Outcome
    public var index: UInt64
    /// The federation quorum status. Nil if this cluster has no peers or does not wait for them.
    public var quorum: QuorumStatus?
    /// After a change of a fleet's settings, the shards that have not confirmed it.
    public var pendingShards: [String] = []
    public init(outcome: Outcome, index: UInt64) {
        self.outcome = outcome
        self.index = index
    }
}

/// Why `MemoryService` could not serve a read or a write.
public enum ServiceError: Error, Hashable, Sendable, Codable {
    /// No leader can accept the request, and nothing was written. HTTP 503 with Retry-After.
    case unavailable(reason: String)
    /// Too many requests are queued, and nothing was written. HTTP 503 with Retry-After.
    case overloaded(reason: String)
    /// The write was proposed, but its result was not seen before the timeout. It may still take effect. HTTP 503.
    case outcomeUnknown(reason: String)
    /// The command exceeds the maximum size of a log entry. HTTP 413.
    case tooLarge(bytes: Int, bytesMax: Int)
    /// A field exceeds a command limit that the route did not check earlier, and nothing was written. HTTP 400.
    case invalid(reason: String)
    /// This node cannot guarantee the staleness bound that the read requested. HTTP 503.
    case tooStale(ageMilliseconds: UInt64?, ageMillisecondsMax: UInt64)
    /// A read of the local database failed. HTTP 500.
    case storage(String)
}

/// The status of one node, as returned by `GET /cluster/v1/status`.
public struct NodeStatus: Sendable {
    public var nodeID: UInt64
    public var clusterID: String
    /// Distinguishes clusters with the same name. Zero until this node learns the identity.
    public var clusterIdentity: UInt64 = 0
    public var role: String
    public var term: UInt64
    public var leaderID: UInt64?
    public var commitIndex: UInt64
    public var appliedIndex: UInt64
    public var lastIndex: UInt64
    public var firstIndex: UInt64
    /// The state digest, in lower-case hexadecimal.
    public var digest: String
    public var logBytes: UInt64
    public var uptimeMilliseconds: UInt64
    /// How many memories this node has indexed, and how many have a vector. Nil if the node computes no embeddings.
    public var vectors: VectorReport?
    public var models = ModelState()
    /// The vector counts for the model that the cluster is switching to, if this node has loaded that model.
    public var nextVectors: VectorReport?
    /// This node's clock compared with the agreed cluster time.
    public var clock = Clock()

    /// How a node's clock relates to the agreed cluster time.
    public struct Clock: Hashable, Sendable {
        /// How far this node's clock is ahead of the cluster time. Zero until a time has been agreed.
        public var errorMilliseconds: Int64 = 0
        /// The time since the last clock agreement. Nil if there has been none since this node started.
        public var agreedSecondsAgo: UInt64?
        /// Whether the last clock comparison found no majority. Time-based deletion is paused while this is true.
        public var isDisputed = false
        public init(errorMilliseconds: Int64 = 0, agreedSecondsAgo: UInt64? = nil, isDisputed: Bool = false) {
            self.errorMilliseconds = errorMilliseconds
            self.agreedSecondsAgo = agreedSecondsAgo
            self.isDisputed = isDisputed
        }
    }
    /// Disk usage. Nil for a service without a data directory.
    public var storage: StorageReport?
    public var resources: ResourceReport?
    /// The writes that wait on this node before they enter the log.
    public var queuedWrites = 0
    public var droppedTouches = 0
    public var transport: TransportReport?
    public var leaders = LeaderReport()
    public var health = ClusterHealth(.unknown, voters: 0)
    /// The webhook requests that this node has sent since it started, and how many of them failed.
    public var webhookAttempts: (sent: UInt64, failed: UInt64) = (0, 0)
    /// This node's membership state: a `MemberRole` name, `removed`, or `unknown` until it has received a
    /// configuration.
    public var membership: String
    /// All cluster members, including this node.
    public var members: [MembershipView.Member]
    public init(
        nodeID: UInt64, clusterID: String, role: String, term: UInt64, leaderID: UInt64?, commitIndex: UInt64,
        appliedIndex: UInt64, lastIndex: UInt64, firstIndex: UInt64, digest: String, logBytes: UInt64,
        uptimeMilliseconds: UInt64, membership: String, members: [MembershipView.Member]
    ) {
        self.nodeID = nodeID
        self.clusterID = clusterID
        self.role = role
        self.term = term
        self.leaderID = leaderID
        self.commitIndex = commitIndex
        self.appliedIndex = appliedIndex
        self.lastIndex = lastIndex
        self.firstIndex = firstIndex
        self.digest = digest
        self.logBytes = logBytes
        self.uptimeMilliseconds = uptimeMilliseconds
        self.membership = membership
        self.members = members
    }
}

/// The replicated store as operations see it.
///
/// `ReplicatedMemoryService` implements it on top of the Raft log and the local store. Tests substitute a store without
/// a log.
public protocol MemoryService: Sendable {
    /// Proposes a command, waits until this node has applied it, and returns its outcome. Returns within
    /// `timeoutMilliseconds`.
    func submit(_ envelope: CommandEnvelope, timeoutMilliseconds: Int) async throws(ServiceError) -> Committed
    /// The same for a command of a write that `admit` gave this turn.
    func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int, in turn: WriteTurn?
    ) async throws(ServiceError) -> Committed
    /// Waits until a larger write may start. The node's own jobs do not wait, because each sends one command at a time.
    /// - Returns: The turn, which the caller must end, or nil if this service limits no writes.
    func admit(
        _ size: WriteSize, until deadline: ContinuousClock.Instant, for client: (any WaitingClient)?
    ) async throws(ServiceError) -> WriteTurn?
    /// Returns whether apply hangs. A read may then block.
    func isApplyHung() -> Bool
    /// Returns whether the store has `FeatureLevel.min` and its rows are migrated. Reads and writes wait for that.
    func isReadable() -> Bool
    /// Returns the feature level that this node has applied. Commands up to this level can be submitted.
    func featureLevel() -> UInt16
    /// Returns the random number that distinguishes this cluster from all others, including those restored from it. It
    /// is zero until this node has applied it.
    func clusterIdentity() -> UInt64
    /// Calls `observer` whenever the change stream may have grown. It runs on the apply queue and must not block.
    func observeChanges(_ observer: @escaping @Sendable () -> Void)
    /// Returns a log index at or after the last change to any lease, or nil if only a read can tell.
    func lastLeaseChange() -> UInt64?
    /// Returns a version at or after that of the last entry that wrote a link.
    func lastLinkVersion() -> UInt64
    /// Returns this node's view of the API keys, which is at least as recent as any row read earlier.
    func keyRing() -> KeyRing
    /// Returns what this shard knows about its fleet, which is at least as recent as any row read earlier. It is nil
    /// outside a fleet.
    func fleet() -> FleetState?
    /// Returns where this cluster's nodes run.
    func sites() -> Sites
    /// Returns this node's state digest after each of the most recently applied entries.
    func recentDigests() -> [RecentDigests.Entry]
    /// Queues an access count update for recalled memories and returns at once. The update is dropped if there is no
    /// leader or the queue is full.
    /// - Parameter mayWait: Whether a busy node may delay the update to gather it with others.
    func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool)
    /// Waits until a local read would satisfy `consistency`.
    func readBarrier(_ consistency: Consistency, timeoutMilliseconds: Int) async throws(ServiceError) -> ReadStamp
    /// Runs `body` on a read-only snapshot of the local store, off the event loops. `body` may be restarted, so it must
    /// have no side effects.
    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result
    /// Runs `body` on a read-only snapshot, scheduled fairly among clients according to `context`.
    /// - Parameter pinned: A snapshot pinned by an earlier read, or nil to read the latest state.
    func read<Result: Sendable>(
        _ context: ReadContext, in pinned: PinnedRead?,
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result
    /// Runs `body` on the calling thread if that requires no waiting. Intended for lookups that cost less than a thread
    /// switch.
    /// - Returns: Nil if the store is busy. Use `read` in that case.
    func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result?
    /// Finds similar titles among all writes that this node has applied. `context` schedules the read, if one is needed.
    func similarTitles(_ query: SimilarTitlesQuery, _ context: ReadContext) async throws(ServiceError) -> [String]
    /// Returns false only if no title begins like this, among all writes that this node has applied. It never waits.
    func mayHaveTitle(_ start: TitleStart) -> Bool
    func status() async -> NodeStatus
    /// Returns counters and gauges in Prometheus text format, excluding the `ai_memory_` families that the API adds.
    func metricsText() async -> String
}

extension MemoryService {
    /// A service without an index of titles rules nothing out.
    public func mayHaveTitle(_ start: TitleStart) -> Bool { true }
}

/// Helpers. None is the default of a requirement, so that a service that omits one does not compile.
extension MemoryService {
    /// Returns false while optional reads are to be skipped, because they would wait.
    public func canReadPromptly() -> Bool { isReadable() && !isApplyHung() }

    /// Reads something that status or metrics can do without. They must respond even if the database does not.
    public func readIfPossible<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async -> Result? {
        guard canReadPromptly() else { return nil }
        // The requests that need the database report its failure.
        return try? await read(body)
    }
}
