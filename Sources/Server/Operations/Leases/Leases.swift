// Acquiring, renewing, releasing and listing leases.

import Retry

/// A lease that is held or awaited.
public struct LeaseStatus: Sendable, Codable {
    public var name: String
    /// Nil between the end of the lease and its grant to the first in line.
    public var holder: LeaseClaim?
    /// The agents that wait, first in line first.
    public var waiting: [String] = []
}

extension MemoryOperations {
    public static let leaseSecondsMax = 86_400
    private static let placePollInterval = Duration.milliseconds(50)
    /// Several renewals of a place in line can fail before the place ends.
    private static let placeRenewalInterval = Duration.milliseconds(LeaseClaim.placeMilliseconds) / 4
    /// How long a place in line outlasts the connection of a client that can retry.
    private static let reconnectionSeconds: UInt32 = 1

    /// Acquires a lease, waiting in line for at most `waitSeconds`. A retry with the same idempotency key, on any node,
    /// continues at the same place in line.
    public func acquireLease(
        _ name: String, ttlSeconds: Int, waitSeconds: Int, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Lease> {
        let name = try Self.leaseName(name)
        let ttlSeconds = try Self.leaseSeconds(ttlSeconds, "ttl_secs", atLeast: 1)
        let deadline = try ContinuousClock.now + .seconds(Self.leaseSeconds(waitSeconds, "wait_secs", atLeast: 0))
        let ticket = caller.idempotency.map { $0.fingerprint(of: caller.effectiveAgentID) } ?? freshID()
        let wait = caller.routing.leaseWait ?? LeaseWait(ticket: ticket, deadline: deadline)
        do throws(OperationError) {
            try fleetView.requireWriter(of: [name], caller)
            return try await acquireLease(name, ttlSeconds: ttlSeconds, continuing: wait, caller)
        } catch {
            var error = error
            if error.needsRouting {
                error.leaseWait = wait
                error.ownerSeconds = waitSeconds
            }
            throw error
        }
    }

    private func acquireLease(
        _ name: String, ttlSeconds: UInt32, continuing wait: LeaseWait, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Lease> {
        let ticket = wait.ticket
        let deadline = wait.deadline
        while true {
            let waits = ContinuousClock.now < deadline
            let committed = try await submit(
                .acquire(ttlSeconds: ttlSeconds, ticket: ticket, waits: waits), name, caller)
            if case .leased(let lease) = committed.outcome { return committed.with(lease) }
            guard case .refused(.leaseAwaited, _) = committed.outcome else { throw refusal(committed) }
            try await waitInLine(for: name, ticket: ticket, until: deadline, caller)
        }
    }

    /// Restarts the time to live of a lease.
    /// - Parameter ttlSeconds: Nil keeps the length of the time to live.
    public func renewLease(
        _ name: String, token: UInt64, ttlSeconds: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Lease> {
        var seconds: UInt32?
        if let ttlSeconds { seconds = try Self.leaseSeconds(ttlSeconds, "ttl_secs", atLeast: 1) }
        let committed = try await submit(.renew(token: token, ttlSeconds: seconds), Self.leaseName(name), caller)
        guard case .leased(let lease) = committed.outcome else { throw refusal(committed) }
        return committed.with(lease)
    }

    /// Ends a lease before its time to live has passed.
    public func releaseLease(
        _ name: String, token: UInt64, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Void> {
        let committed = try await submit(.release(token: token), Self.leaseName(name), caller)
        guard case .counted = committed.outcome else { throw refusal(committed) }
        return committed.with(())
    }

    /// Returns one lease, or throws if it has no holder and no waiter.
    public func lease(_ name: String, _ caller: Caller) async throws(OperationError) -> Stamped<LeaseStatus> {
        let name = try Self.leaseName(name)
        try caller.authorize(.read, in: name)
        try fleetView.requireOwner(of: name, caller)
        let found = try await leases(named: name, caller)
        guard let status = found.value.first else {
            throw OperationError(.notFound("the lease '\(name)' has no holder"), at: found.stamp)
        }
        return found.with(status)
    }

    /// Returns the leases that the caller may see, ordered by name.
    public func leases(_ caller: Caller) async throws(OperationError) -> Stamped<[LeaseStatus]> {
        try await read(within: .subtree(nil), caller) { (caller) throws(OperationError) in
            try await leases(named: nil, caller)
        } acrossShards: { () throws(OperationError) in
            try await gatherLeases(caller)
        }
    }

    /// Reads the leases of a write that its log entry cannot carry, such as those of other shards.
    /// - Returns: The leases for apply to check, which include the first, and one of the others if it has ended.
    func checkLeases(
        _ caller: Caller
    ) async throws(OperationError) -> (forApply: [LeaseCondition], ended: LeaseCondition?) {
        guard caller.leases.count > 1 else { return (caller.leases, nil) }
        var forApply = [caller.leases[0]]
        var reader = caller.detached
        reader.deadline = caller.deadline
        reader.waitMillisecondsMax = caller.waitMillisecondsMax
        for lease in caller.leases.dropFirst() {
            if forApply.count < CommandLimits.leasesMax, service.fleet()?.owns(lease.name) != false {
                forApply.append(lease)
            } else if try await !isHeld(lease, reader) {
                return (forApply, lease)
            }
        }
        return (forApply, nil)
    }

    private func isHeld(_ lease: LeaseCondition, _ caller: Caller) async throws(OperationError) -> Bool {
        try caller.authorize(.read, in: lease.name)
        let reach = ShardReach(lease.name, orBelow: false)
        let found =
            try await fleetView.isInFleet
            ? gather(LeasesCall(lease: lease.name), within: reach, caller).flatMap(\.reply.value)
            : leases(named: lease.name, caller).value
        return found.contains { $0.name == lease.name && $0.holder?.token == lease.token }
    }

    func leases(named name: String?, _ caller: Caller) async throws(OperationError) -> Stamped<[LeaseStatus]> {
        try await query("leases", caller) { (reader, _) throws(StoreError) in
            var all: [LeaseStatus] = []
            for claim in try reader.leaseClaims(to: name) {
                if all.last?.name != claim.name { all.append(LeaseStatus(name: claim.name)) }
                if claim.token == nil {
                    all[all.count - 1].waiting.append(claim.displayedAgent)
                } else {
                    all[all.count - 1].holder = claim
                }
            }
            return all
        }
    }

    /// Ends the leases that this node knows to have expired, so that the next command finds them ended even if the
    /// leader has not reported them yet.
    /// Call it before proposing a guarded write or a lease command. Otherwise a late write could overtake the report
    /// after an election.
    func endExpiredLeases() async throws(OperationError) {
        do throws(ServiceError) { try await options.leaseTimer.report(to: service) } catch {
            // The caller's own write has not been proposed, so its outcome is not in doubt.
            if case .outcomeUnknown = error {
                throw OperationError(.service(.unavailable(reason: "no majority confirmed the expiry of a lease")))
            }
            throw failure(error, during: "expiry of leases")
        }
    }

    private func submit(
        _ action: LeaseCommand.Action, _ name: String, _ caller: Caller
    ) async throws(OperationError) -> Committed {
        try caller.authorize(.write)
        try caller.authorize(.write, in: name)
        // An invalid agent id is an error, and does not make the caller anonymous.
        _ = try agentID(of: caller)
        try fleetView.requireWriter(of: [name], caller)
        try await endExpiredLeases()
        return try await submit(.lease(LeaseCommand(name: name, action)), caller, at: synchronizedNow())
    }

    /// Returns when the request should ask again: it is first in line, its place needs renewal, or its time is up.
    private func waitInLine(
        for name: String, ticket: String, until deadline: ContinuousClock.Instant, _ caller: Caller
    ) async throws(OperationError) {
        var lastChange = UInt64?.none
        var version = UInt64?.none
        var renewal = deadline
        while ContinuousClock.now < min(deadline, renewal), !fleetView.hasMoved(during: caller) {
            let change = service.lastLeaseChange()
            if change == nil || change != lastChange {
                lastChange = change
                let found = try await read("place in line", caller.detached, isBrief: true) {
                    (reader) throws(StoreError) in
                    try reader.place(inLineFor: name, ticket: ticket)
                }
                // A client may wait on several nodes at once, which then share the work of renewing its place. If one
                // of its connections closes, that node shortens the place's TTL, and this node must renew it at once.
                guard let (place, isFirst) = found.value, !isFirst,
                    place.ttlMilliseconds == LeaseClaim.placeMilliseconds
                else { break }
                if place.version != version {
                    version = place.version
                    renewal = .now + Self.placeRenewalInterval
                }
            }
            guard await Task.pause(for: Self.placePollInterval) else { break }
            if caller.client?.hasLeft == true || caller.client?.isEnding == true { break }
        }
        if caller.client?.isEnding == true {
            let reason = "this node is stopping; a retry with the same Idempotency-Key keeps the place in line"
            throw OperationError(.service(.unavailable(reason: reason)))
        }
        guard Task.isCancelled || caller.client?.hasLeft == true else { return }
        let grace = caller.idempotency == nil ? 0 : Self.reconnectionSeconds
        _ = try await submit(.leave(ticket: ticket, graceSeconds: grace), name, caller.detached)
        throw OperationError(.service(.unavailable(reason: "the client stopped waiting for the lease")))
    }

    private static func leaseSeconds(
        _ seconds: Int, _ field: String, atLeast least: Int
    ) throws(OperationError) -> UInt32 {
        guard (least...leaseSecondsMax).contains(seconds) else {
            throw .invalid("\(field) must be \(least) to \(leaseSecondsMax) seconds (got \(seconds))")
        }
        return UInt32(seconds)
    }

    /// Validates a name and returns its stored form. A name has no `%`, so that it means the same with and without
    /// percent-encoding, and no `*`, which would suggest that the lease covers other names.
    fileprivate static func leaseName(_ name: String) throws(OperationError) -> String {
        let isPlain = !name.utf8.contains(where: "%*".utf8.contains)
        let problem = isPlain ? Validation.namespace(name) : "it cannot contain '%' or '*'"
        if let problem {
            let shown = Validation.shortened(name)
            throw .invalid("invalid lease name '\(shown)', which must have the form of a namespace: \(problem)")
        }
        return ComposedText.of(WrittenText.trimmed(name))
    }
}

extension LeaseCondition {
    /// Separates the conditions of a list. A name can contain a comma, but no space.
    static let separator = ", "
    private static let countMax = 256

    /// Parses one or more conditions, and drops repetitions.
    public static func list(parsing text: String, from source: String) throws(OperationError) -> [LeaseCondition] {
        var conditions: [LeaseCondition] = []
        for item in text.split(separator: separator, omittingEmptySubsequences: false) {
            let condition = try LeaseCondition(parsing: String(item), from: source)
            if !conditions.contains(condition) { conditions.append(condition) }
            guard conditions.count <= countMax else {
                throw .invalid("\(source) names more than \(countMax) leases; nothing was done")
            }
        }
        return conditions
    }

    /// Parses `NAME/TOKEN`.
    /// - Parameter source: The header or argument that the text came from, for the error message.
    public init(parsing text: String, from source: String) throws(OperationError) {
        guard let slash = text.utf8.lastIndex(of: UInt8(ascii: "/")),
            let token = Self.token(String(decoding: text.utf8[slash...].dropFirst(), as: UTF8.self))
        else {
            throw .invalid(
                "\(source) must be NAME/TOKEN, the name of a lease and the number that acquiring it returned "
                    + "(got '\(Validation.shortened(text))'); nothing was done")
        }
        self.init(
            name: try MemoryOperations.leaseName(String(decoding: text.utf8[..<slash], as: UTF8.self)), token: token)
    }

    /// Returns the token that a text of decimal digits stands for.
    private static func token(_ text: String) -> UInt64? { text.allSatisfy(\.isNumber) ? UInt64(text) : nil }
}
