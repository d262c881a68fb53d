/// An idempotency key belongs to its caller, and the version that a write expects belongs to its request.
///
/// A request and its retry may be proposed on both sides of the entry that raises the level to 4, in either order. So
/// each looks for the other's form of the key too, and the write still happens once.
extension Idempotency {
    /// No key holds a line feed, so keys with an owner are apart from those without.
    func owned(by envelope: CommandEnvelope) -> Idempotency {
        var owned = Idempotency(key: "\(key)\n\(Self.owner(envelope.caller ?? ""))", requestDigest: requestDigest)
        if let version = envelope.command.expectedVersion {
            owned.requestDigest = SHA256Digest.of(requestDigest + Array(String(version).utf8))
        }
        return owned
    }

    /// The command line makes up a name for each process, and `--idempotency-key` is for repeating it in another.
    private static func owner(_ name: String) -> String {
        let lasting = Authorship.lastingPart(of: name)
        return lasting.hasSameBytes(as: name) || name.utf8.starts(with: "ai:".utf8) ? lasting : ""
    }
}

extension Command {
    fileprivate var expectedVersion: UInt64? {
        switch self {
        case .update(let command): return command.expectedVersion
        case .delete(let command): return command.expectedVersion
        case .setRegister(let command): return command.expectedVersion
        case .governed(let governed):
            guard case .delete(let command) = governed.action else { return nil }
            return command.expectedVersion
        default: return nil
        }
    }
}

extension ApplyContext {
    /// - Parameter knowsOwner: false when the proposer was below level 4, and may have left the caller out.
    /// - Returns: the encoded answer to a key that was used before.
    func earlierOutcome(_ bare: Idempotency, owned: Idempotency, knowsOwner: Bool) throws(StoreError) -> [UInt8]? {
        if knowsOwner, let earlier = try answer(to: owned) { return earlier }
        if let earlier = try answer(to: bare) { return earlier }
        guard meta.hasRules, !knowsOwner else { return nil }
        let key = try row(
            "SELECT key FROM sessions WHERE key >= ?1 AND key < ?2 AND request_digest = ?3 ORDER BY key LIMIT 1",
            [.text(bare.key + "\n"), .text(bare.key + "\u{B}"), .blob(owned.requestDigest)]
        ) { $0.text(0) }
        guard let key else { return nil }
        return try keptOutcome(key)?.outcome
    }

    private func answer(to request: Idempotency) throws(StoreError) -> [UInt8]? {
        guard let earlier = try keptOutcome(request.key) else { return nil }
        let isSame = earlier.requestDigest == request.requestDigest
        return isSame ? earlier.outcome : OutcomeCodec.encode(.idempotencyMismatch)
    }
}

extension StoreReader {
    /// The index of the entry that first carried this request; nil if it has no idempotency key, or that has expired.
    public func firstIndex(of envelope: CommandEnvelope) throws(StoreError) -> UInt64? {
        guard let bare = envelope.idempotency else { return nil }
        let number = try database.row(
            "SELECT number FROM sessions WHERE key IN (?1, ?2) ORDER BY number LIMIT 1",
            [.text(bare.owned(by: envelope).key), .text(bare.key)]
        ) { $0.int64(0) }
        return number.map { UInt64(bitPattern: $0) }
    }
}
