/// Acquires, renews or releases a lease, or gives up a place in the line for it.
///
/// Ending a lease never grants it to the next in line. That waiter must ask again, so a lease cannot pass to a waiter
/// that is gone, and its time to live starts only when it is granted.
public struct LeaseCommand: CommandDefinition {
    static let number: UInt8 = 100
    static let featureLevel = FeatureLevel.history

    /// What the caller does with the lease. A `ticket` identifies one request across its retries.
    public enum Action: Hashable, Sendable {
        /// Takes the lease if it is first in line. Otherwise the request takes or renews its place if it `waits`,
        /// and loses that place if it does not.
        case acquire(ttlSeconds: UInt32, ticket: String, waits: Bool)
        /// Ends a request's place in line, unless a retry renews it within `graceSeconds`.
        case leave(ticket: String, graceSeconds: UInt32)
        /// Restarts the time to live. nil keeps its length.
        case renew(token: UInt64, ttlSeconds: UInt32?)
        case release(token: UInt64)
    }

    public var name: String
    public var action: Action
    public init(name: String, _ action: Action) {
        self.name = name
        self.action = action
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(name)
        switch action {
        case .acquire(let ttlSeconds, let ticket, let waits):
            writer.byte(1)
            writer.varint(UInt64(ttlSeconds))
            writer.text(ticket)
            writer.byte(waits ? 1 : 0)
        case .leave(let ticket, let graceSeconds):
            writer.byte(2)
            writer.text(ticket)
            writer.varint(UInt64(graceSeconds))
        case .renew(let token, let ttlSeconds):
            writer.byte(3)
            writer.varint(token)
            writer.optional(ttlSeconds) { $0.varint(UInt64($1)) }
        case .release(let token):
            writer.byte(4)
            writer.varint(token)
        }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        name = try reader.text("lease name", max: Lease.nameBytesMax)
        switch try reader.byte("lease action") {
        case 1:
            action = try .acquire(ttlSeconds: reader.seconds(), ticket: reader.ticket(), waits: reader.bool("waits"))
        case 2: action = try .leave(ticket: reader.ticket(), graceSeconds: reader.seconds())
        case 3:
            action = try .renew(token: reader.varint("token"), ttlSeconds: reader.bool("ttl") ? reader.seconds() : nil)
        case 4: action = .release(token: try reader.varint("token"))
        case let other: throw reader.failure("lease action: \(other) is unknown")
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        switch action {
        case .acquire(let ttlSeconds, let ticket, let waits):
            return try context.acquire(name, ttlSeconds: ttlSeconds, ticket: ticket, waits: waits)
        case .leave(let ticket, let graceSeconds):
            guard let place = try context.database.claim(to: name, ticket: ticket), place.token == nil else {
                return .counted(0)
            }
            if graceSeconds == 0 {
                try context.remove(place)
            } else {
                try context.renew(place, milliseconds: UInt64(graceSeconds) * 1_000)
            }
            return .counted(1)
        case .renew(let token, let ttlSeconds):
            return try context.asHolder(of: LeaseCondition(name: name, token: token)) { claim throws(StoreError) in
                let milliseconds = ttlSeconds.map { UInt64($0) * 1_000 } ?? claim.ttlMilliseconds
                return .leased(Lease(try context.renew(claim, milliseconds: milliseconds), token: token))
            }
        case .release(let token):
            return try context.asHolder(of: LeaseCondition(name: name, token: token)) { claim throws(StoreError) in
                try context.remove(claim)
                return .counted(1)
            }
        }
    }
}

extension ByteReader {
    fileprivate mutating func seconds() throws(CodecError) -> UInt32 {
        guard let seconds = UInt32(exactly: try varint("seconds")) else { throw failure("seconds: out of range") }
        return seconds
    }

    fileprivate mutating func ticket() throws(CodecError) -> String { try text("ticket", max: 64) }
}

extension ApplyContext {
    fileprivate func acquire(
        _ name: String, ttlSeconds: UInt32, ticket: String, waits: Bool
    ) throws(StoreError) -> Outcome {
        let place = try database.claim(to: name, ticket: ticket)
        if let place, let token = place.token { return .leased(Lease(place, token: token)) }
        let ahead = try database.firstClaim(to: name).flatMap { $0.number == place?.number ? nil : $0 }
        if let ahead, !waits {
            if let place { try remove(place) }
            return .refused(.leaseHeld, detail: ahead.displayedAgent)
        }
        if place == nil, try !hasRoomForClaim() {
            return .refused(.tooManyLeases, detail: String(LeaseClaim.limit.capacity))
        }
        var claim =
            place
            ?? LeaseClaim(
                number: version, name: name, agent: callerName, ticket: ticket, ttlMilliseconds: 0, version: version)
        if let ahead {
            try renew(claim, milliseconds: LeaseClaim.placeMilliseconds)
            return .refused(.leaseAwaited, detail: ahead.displayedAgent)
        }
        let token = try nextLeaseToken()
        claim.token = token
        try rejectPendingActions(under: name)
        return .leased(Lease(try renew(claim, milliseconds: UInt64(ttlSeconds) * 1_000), token: token))
    }

    /// Whether the caller has fewer claims than its share of `LeaseClaim.limit`. All processes of one client count as
    /// one agent.
    private func hasRoomForClaim() throws(StoreError) -> Bool {
        let held = try row(
            "SELECT count(*) FROM leases WHERE agent = ?1 OR (agent >= ?1 || ':pid-' AND agent < ?1 || ':pid.')",
            [.text(Authorship.withoutProcessID(of: callerName))]
        ) { Int($0.int64(0)) }
        let total = Int(try database.integer("SELECT count(*) FROM leases"))
        return LeaseClaim.limit.available(held: held ?? 0, total: total) > 0
    }

    @discardableResult
    fileprivate func renew(_ claim: LeaseClaim, milliseconds: UInt64) throws(StoreError) -> LeaseClaim {
        var renewed = claim
        renewed.ttlMilliseconds = milliseconds
        renewed.version = version
        renewed.ageMilliseconds = 0
        try save(renewed)
        return renewed
    }

    /// Runs `body` if the lease is held under this token and the caller is its holder or an administrator.
    fileprivate func asHolder(
        of condition: LeaseCondition, _ body: (LeaseClaim) throws(StoreError) -> Outcome
    ) throws(StoreError) -> Outcome {
        guard let claim = try holder(of: condition) else { return .refused(.leaseEnded, detail: condition.description) }
        let isAllowed =
            if let permit = entry.auth.permit {
                claim.agent.hasSameBytes(as: callerName) || permit.may(.admin, in: claim.name)
            } else {
                // Without an API key, agent names are unverified. Comparing them only catches mistakes, and needs both
                // names.
                claim.agent.isEmpty || callerName.isEmpty || Authorship.isSameAgent(claim.agent, callerName)
            }
        return isAllowed ? try body(claim) : .refused(.notLeaseHolder, detail: claim.displayedAgent)
    }
}
