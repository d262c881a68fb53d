import JSON
import Synchronization

/// A lease that this process has acquired.
public struct HeldLease: Hashable, Sendable {
    /// One call of `guarding`. A task that it starts inherits this, and can outlive it.
    final class Block: Sendable {
        enum State { case running, succeeded, failed }

        let condition: String
        let state = Mutex(State.running)

        init(_ condition: String) { self.condition = condition }
    }

    /// Innermost first.
    @TaskLocal private static var blocks: [Block] = []
    /// The leases that guard the writes of the current task, in the form of `ClientOptions.ifLease`: the innermost, and
    /// the outer ones whose blocks have not succeeded.
    static var current: [String] {
        let outer = blocks.dropFirst().filter { block in block.state.withLock { $0 != .succeeded } }
        return (Array(blocks.prefix(1)) + outer).map(\.condition)
    }

    public let name: String
    /// The fencing token, which is greater than every token granted before it.
    public let token: UInt64
    /// The agent that holds the lease.
    public let holder: String
    public let ttlSeconds: Int
    /// The lease lasts at least until this moment, unless it is released. It is counted from when the request was sent.
    public let validUntil: ContinuousClock.Instant

    /// `NAME/TOKEN`, for `ClientOptions.ifLease` and `--if-lease`.
    public var condition: String { "\(name)/\(token)" }

    init?(_ document: JSONObject, sentAt: ContinuousClock.Instant) {
        guard let name = document["name"]?.stringValue, let holder = document["holder"]?.stringValue,
            let token = document["token"]?.integerValue.flatMap(UInt64.init(exactly:)),
            let ttlSeconds = document["ttl_secs"]?.integerValue
        else { return nil }
        self.name = name
        self.token = token
        self.holder = holder
        self.ttlSeconds = ttlSeconds
        validUntil = sentAt + .seconds(ttlSeconds)
    }

    /// Runs `body`. Every write that it makes through a `MemoryClient` takes effect only while this lease is held, and
    /// otherwise fails with status 409.
    public func guarding<Result>(
        isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Result
    ) async rethrows -> Result {
        let block = Block(condition)
        let running = Self.blocks.filter { block in block.state.withLock { $0 == .running } }
        var end = Block.State.failed
        defer { block.state.withLock { [end] in $0 = end } }
        let result = try await Self.$blocks.withValue([block] + running, operation: body)
        // A block is cancelled when its lease is lost.
        if !Task.isCancelled { end = .succeeded }
        return result
    }

    /// When to renew the lease: after a third of its time to live.
    var renewalTime: ContinuousClock.Instant { validUntil - .seconds(ttlSeconds) * 2 / 3 }
    /// When to stop trying to renew the lease, which leaves a quarter of its time to live to stop the work.
    var abandonTime: ContinuousClock.Instant { validUntil - .seconds(ttlSeconds) / 4 }
}

/// The error of a lease that could not be renewed. Work that depends on the lease must stop.
public struct LeaseLost: Error, Sendable, CustomStringConvertible {
    /// The lease as it was last renewed.
    public let lease: HeldLease
    /// The failure of the renewal, or nil if the time for it had passed, for example while the process was paused.
    public let cause: ClientError?

    public var description: String {
        "cannot renew the lease '\(lease.name.escapedLine)': \(cause?.description ?? "no renewal was confirmed in time")"
    }
}

/// A lease's holder and the agents that wait for it.
public struct LeaseReport: Hashable, Sendable {
    public let name: String
    /// The holder and its token are nil while the lease passes to the first in line.
    public let holder: String?
    public let token: UInt64?
    /// The waiting agents, first in line first.
    public let waiting: [String]

    init?(_ document: JSONValue) {
        guard let name = document["name"]?.stringValue else { return nil }
        self.name = name
        holder = document["holder"]?.stringValue
        token = document["token"]?.integerValue.flatMap(UInt64.init(exactly:))
        waiting = document["waiting"]?.arrayValue?.compactMap(\.stringValue) ?? []
    }
}
