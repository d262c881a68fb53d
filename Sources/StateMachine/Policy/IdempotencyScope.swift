/// Scopes an idempotency key to its caller, and includes a write's expected version in its request digest.
///
/// A request and its retry may be proposed on opposite sides of the entry that raises the feature level to 4, in either
/// order. Each therefore also looks up the other form of the key, so that the write still happens only once.
extension Idempotency {
    /// Appends a line feed and the owner to the key. Client keys cannot contain a line feed, so scoped and unscoped
    /// keys never collide.
    package func owned(by envelope: CommandEnvelope) -> Idempotency {
        var owned = Idempotency(key: "\(key)\n\(Self.owner(envelope.caller ?? ""))", requestDigest: requestDigest)
        if let version = envelope.command.expectedVersion {
            owned.requestDigest = SHA256Digest.of(requestDigest + Array(String(version).utf8))
        }
        if let condition = envelope.options?.titleCondition {
            owned.requestDigest = SHA256Digest.of(requestDigest + Array(condition.text.utf8))
        }
        return owned
    }

    /// Returns a text that is the same for a caller's request and its retries, and for no other request.
    public func fingerprint(of caller: String?) -> String {
        hexadecimal(SHA256Digest.of(requestDigest + Array("\(key)\n\(Self.owner(caller ?? ""))".utf8)))
    }

    /// Returns the owner for a caller name. The CLI's per-process names map to the empty owner, because
    /// `--idempotency-key` is meant for retrying from another process.
    package static func owner(_ name: String) -> String {
        let stable = Authorship.withoutProcessID(of: name)
        return stable.hasSameBytes(as: name) || name.utf8.starts(with: "ai:".utf8) ? stable : ""
    }
}

extension Command {
    fileprivate var expectedVersion: UInt64? {
        switch self {
        case .update(let command): return command.expectedVersion
        case .delete(let command): return command.expectedVersion
        case .revert(let command): return command.expectedVersion
        case .setRegister(let command): return command.expectedVersion
        case .governed(let governed): return governed.action.expectedVersion
        default: return nil
        }
    }
}

extension ApplyContext {
    /// - Parameter knowsOwner: false if the proposer was below feature level 4 and may have omitted the caller.
    /// - Returns: the encoded outcome to return for a key that was used before, or nil for a new key.
    func earlierOutcome(_ bare: Idempotency, owned: Idempotency, knowsOwner: Bool) throws(StoreError) -> [UInt8]? {
        if knowsOwner, let earlier = try replayedOutcome(for: owned) { return earlier }
        if let earlier = try replayedOutcome(for: bare) { return earlier }
        guard meta.has(.policyEnforcement), !knowsOwner else { return nil }
        let key = try row(
            "SELECT key FROM sessions WHERE key >= ?1 AND key < ?2 AND request_digest = ?3 ORDER BY key LIMIT 1",
            [.text(bare.key + "\n"), .text(bare.key + "\u{B}"), .blob(owned.requestDigest)]
        ) { $0.text(0) }
        guard let key else { return nil }
        return try storedOutcome(key)?.outcome
    }

    private func replayedOutcome(for request: Idempotency) throws(StoreError) -> [UInt8]? {
        guard let earlier = try storedOutcome(request.key) else { return nil }
        let isSame = earlier.requestDigest == request.requestDigest
        return isSame ? earlier.outcome : OutcomeCodec.encode(.idempotencyMismatch)
    }
}
