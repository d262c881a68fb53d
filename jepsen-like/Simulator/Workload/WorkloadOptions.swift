import Raft
import SimulationCheckers

/// The number, mix and pace of the clients' operations in one run.
///
/// All random choices come from the seed.
public struct WorkloadOptions: Sendable {
    public var clients = 4
    /// The total number of requests over all clients. Each is retried until it is answered. Opening sessions and the
    /// final reads are not counted.
    public var requests = 200
    public var limits = RegisterLimits()
    /// How long a client waits for a response before it retries.
    public var timeoutNanoseconds: UInt64 = 1_000_000_000
    /// The maximum think time between two requests in a burst. The pause between bursts is up to thirty times as long.
    public var thinkNanosecondsMax: UInt64 = 20_000_000
    /// The operation mix per thousand requests. The remainder are plain writes.
    public var readsPerThousand = 400
    public var swapsPerThousand = 150
    public var appendsPerThousand = 250
    /// The consistency mix per thousand reads. The remainder are linearizable.
    public var leaseReadsPerThousand = 0
    public var staleReadsPerThousand = 100
    /// The probability per thousand that an earlier request is sent again after a request completes.
    public var duplicatesPerThousand = 100
    /// The probability per thousand that a client contacts only one node.
    public var pinnedPerThousand = 500
    /// The probability per thousand that a client only reads, from one fixed node. A writer on a partitioned node
    /// blocks there, so only readers keep querying a deposed leader.
    public var readersPerThousand = 250
    /// Whether registers take only the values 1 to 5, so that compare-and-set often succeeds. Otherwise every written
    /// value is unique.
    public var hasFewValues = false
    /// The maximum number of padding bytes added to a command.
    public var paddingBytesMax = 0
    /// The maximum number of operations on a key before it is retired. One key in ten gets eight times as many.
    public var operationsPerKeyMax = 60
    /// If set, stale reads are checked against the age that they report, with this tolerance.
    public var stalenessSlackNanoseconds: UInt64?

    public init() {}

    /// Draws random options from a seed.
    public static func drawn(seed: UInt64) -> WorkloadOptions {
        var random = SplitMix64(seed: seed ^ 0x776f_726b_6c6f_6164)
        var options = WorkloadOptions()
        options.clients = 1 + random.next(below: 8)
        options.requests = 50 + random.next(below: 350)
        options.readsPerThousand = [100, 400, 400, 800][random.next(below: 4)]
        let changes = 1_000 - options.readsPerThousand
        options.swapsPerThousand = [0, 100, 300][random.next(below: 3)] * changes / 1_000
        options.appendsPerThousand = [100, 400, 700][random.next(below: 3)] * changes / 1_000
        options.staleReadsPerThousand = [0, 100, 400][random.next(below: 3)]
        options.duplicatesPerThousand = [0, 100, 500][random.next(below: 3)]
        options.pinnedPerThousand = [0, 500, 750, 1_000][random.next(below: 4)]
        options.readersPerThousand = [0, 300, 600][random.next(below: 3)]
        options.thinkNanosecondsMax = [500_000, 5_000_000, 50_000_000][random.next(below: 3)]
        options.timeoutNanoseconds = [200_000_000, 1_000_000_000, 3_000_000_000][random.next(below: 3)]
        options.hasFewValues = random.next(below: 2) == 0
        options.paddingBytesMax = [0, 0, 64, 2_000][random.next(below: 4)]
        options.operationsPerKeyMax = [12, 40, 100][random.next(below: 3)]
        options.limits.slots = [1, 3, 8][random.next(below: 3)]
        options.limits.sessionsMax = random.next(below: 3) == 0 ? 2 : 64
        options.limits.sessionTTLNanoseconds = random.next(below: 3) == 0 ? 2_000_000_000 : 120_000_000_000
        options.limits.outcomesPerSession = [1, 4][random.next(below: 2)]
        options.limits.listLengthMax = [16, 128][random.next(below: 2)]
        return options
    }
}
