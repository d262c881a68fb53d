/// Fencing: grants tokens, and keeps a write that names an outdated token from taking effect.
///
/// A token is not part of a request's digest, so a client that is unsure about a write can repeat it under a new token,
/// and it takes effect once.
extension ApplyContext {
    /// The cap on a token that is derived from the time. It leaves room for 2⁴⁸ further grants below 2⁵³, the limit of
    /// exact integers in JavaScript.
    private static let clockTokenMax: Int64 = 1 << 53 - 1 << 48
    /// The `decided_by` of a pending action that was rejected because its lease was granted again or ended by a
    /// restore.
    private static let decider = "lease"

    /// Returns a token above all earlier ones. It is at least the time in microseconds, so that a cluster which was
    /// restored from a backup does not repeat the tokens that were granted after that backup. A log index would repeat
    /// them. So would a counter of restores, if one backup is restored twice.
    func nextLeaseToken() throws(StoreError) -> UInt64 {
        let last = try database.integer("SELECT coalesce((SELECT token FROM last_lease_token), 0)")
        let token = max(last + 1, min(entry.time / 1_000, Self.clockTokenMax))
        try put(.lastLeaseToken, [.integer(1), .integer(token)])
        return UInt64(token)
    }

    /// Returns the claim that holds the lease under the condition's token, or nil if that lease has ended.
    func holder(of condition: LeaseCondition) throws(StoreError) -> LeaseClaim? {
        try database.firstClaim(to: condition.name).flatMap { $0.token == condition.token ? $0 : nil }
    }

    /// Applies a command only if all of its leases are held.
    func guarded(
        by conditions: [LeaseCondition], _ apply: () throws(StoreError) -> Outcome
    ) throws(StoreError) -> Outcome {
        for condition in conditions {
            if let reason = entry.auth.permit?.denialReason(for: .read, in: condition.name) {
                return .denied(reason: reason)
            }
            guard try holder(of: condition) != nil else { return .refused(.leaseEnded, detail: condition.description) }
        }
        let outcome = try apply()
        if case .queued(let id, _) = outcome {
            for condition in conditions { try put(.pendingLeases, [.text(condition.name), .text(id)]) }
        }
        return outcome
    }

    /// Rejects the undecided actions that were requested under earlier tokens of a lease, so that no approval can
    /// overwrite the work of its next holder. Checking at approval would need the last token of every name forever.
    /// Checking that the lease is still held would make almost every approval too late.
    func rejectPendingActions(under name: String) throws(StoreError) {
        let ids = try rows("SELECT pending_id FROM pending_leases WHERE name = ?1 ORDER BY pending_id", [.text(name)]) {
            $0.text(0)
        }
        let now = Timestamp.text(nanoseconds: entry.time)
        for id in ids {
            let rejection = DecideCommand(pendingID: id, isApproval: false, caller: Self.decider, freshID: "", at: now)
            // An action that was decided or erased in the meantime refuses this, and stays as it is.
            _ = try with(\.caller, Self.decider) { () throws(StoreError) in try decide(rejection) }
            try remove(.pendingLeases, key: [.text(name), .text(id)])
        }
    }
}

extension Outcome {
    /// Whether the outcome is stored under the request's idempotency key. A request that is waiting in line, found no
    /// room or named an ended lease has had no effect yet, and may still succeed when it is sent again.
    var isFinal: Bool {
        switch self {
        case .refused(.leaseAwaited, _), .refused(.tooManyLeases, _), .refused(.leaseEnded, _): false
        case .refused(.tooManySweeps, _), .refused(.elsewhere, _), .refused(.frozen, _), .refused(.fleetConflict, _):
            false
        case .refused(.registrationUnknown, _): false
        default: true
        }
    }
}
