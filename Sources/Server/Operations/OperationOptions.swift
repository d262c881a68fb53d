import Glibc
import Logging

/// The node-local inputs of operations: the clock, randomness, timeouts and default TTLs.
///
/// The state machine never reads these, because replicas must decide based only on the values in a command.
public struct OperationOptions: Sendable {
    /// Returns the wall-clock time in nanoseconds since 1970 UTC.
    public var clockNanoseconds: @Sendable () -> Int64
    /// Nil if this node's clock is not compared with those of other nodes.
    public var clockSynchronization: (any ClockSynchronization)?
    /// Returns 64 unpredictable bits.
    public var random: @Sendable () -> UInt64
    public var timeToLive: TimeToLive
    /// Whether expired and forgotten memories are archived instead of deleted.
    public var archivesOnCollect: Bool
    /// How long a write may wait for its outcome.
    public var writeTimeoutMilliseconds: Int
    /// How long a read may wait for its read barrier, and for a read thread.
    public var readTimeoutMilliseconds: Int
    public var logger: Logger
    public var auth: AuthOptions
    /// The monotonic clock used for rate limits.
    var monotonicClock: @Sendable () -> ContinuousClock.Instant = { .now }
    /// Tells which leases have expired. The node must run it.
    public var leaseTimer = LeaseTimer()
    /// Returns once an embedding model that was installed a moment ago has loaded, and at once if there is none.
    public var waitForNewModel: @Sendable () async -> Void = {}
    /// Returns the judge of later facts once it has loaded, or nil if the node lacks its files.
    public var judge: @Sendable () async -> (any FactJudging)? = { nil }
    /// Names the command that installs the node's missing embedding model, or returns nil.
    public var modelHint: @Sendable () -> String? = { nil }
    /// Returns the external models that the node has loaded.
    public var externalModels: @Sendable () -> [ExternalEmbedder] = { [] }
    /// The variables that permit embedding endpoints and give their key. Nil if embeddings are off on this node.
    public var embeddingEnvironment: [String: String]? = [:]
    /// Returns why the node should get no requests now, or nil if it is ready.
    public var unreadiness: @Sendable () async -> Unreadiness? = { nil }
    /// Carries requests to the other shards of a fleet. Nil if this node cannot reach any.
    public var fleetTransport: (any FleetTransport)?
    public var shardAddresses: any ShardAddresses = ConfiguredAddresses()
    /// Chooses among the shards of a recall that reaches many. Nil if all are asked.
    public var sharedIndex: SharedIndexClient?
    /// The approximate number of bytes written by one command of a large removal.
    public var removalStepBytes: Int
    /// The maximum number of watches and MCP listeners on this node.
    public var watchersMax = 4_096
    /// How often a watch reports its position. Proxies close streams that are silent for 30 s.
    var watchProgressInterval = Duration.seconds(10)

    public init(
        clockNanoseconds: @escaping @Sendable () -> Int64 = OperationOptions.wallClockNanoseconds,
        clockSynchronization: (any ClockSynchronization)? = nil,
        random: @escaping @Sendable () -> UInt64 = OperationOptions.systemRandom,
        timeToLive: TimeToLive = TimeToLive(), archivesOnCollect: Bool = true, writeTimeoutMilliseconds: Int = 10_000,
        readTimeoutMilliseconds: Int = 5_000, auth: AuthOptions = AuthOptions(), removalStepBytes: Int = 64 << 20,
        logger: Logger = Logger(label: "mneme.api")
    ) {
        self.clockNanoseconds = clockNanoseconds
        self.clockSynchronization = clockSynchronization
        self.random = random
        self.timeToLive = timeToLive
        self.archivesOnCollect = archivesOnCollect
        self.writeTimeoutMilliseconds = writeTimeoutMilliseconds
        self.readTimeoutMilliseconds = readTimeoutMilliseconds
        self.auth = auth
        self.logger = logger
        self.removalStepBytes = removalStepBytes
    }

    /// Returns the system's real-time clock in nanoseconds since 1970.
    @Sendable public static func wallClockNanoseconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }

    /// Returns 64 bits from the system's random number generator.
    @Sendable public static func systemRandom() -> UInt64 { SystemRandom.next() }
}

extension OperationOptions {
    /// Returns nil without waiting if the query has no use for the judge.
    func judge(for query: RecallQuery) async -> (any FactJudging)? { query.judgedHitCount > 0 ? await judge() : nil }
}
