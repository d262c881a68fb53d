/// Stores dead letters, and the sync clocks of federation peers: the newest `updated_at` that each is known to have.
///
/// The tables `peers`, `parked` and `clocks` only record progress. The leader's replicator determines whether a peer
/// accepted a change.
extension ApplyContext {
    func isDeadLettered(_ change: Int64, of address: String) throws(StoreError) -> Bool {
        try row("SELECT 1 FROM parked WHERE address = ?1 AND change = ?2", [.text(address), .integer(change)]) { _ in
            true
        } ?? false
    }

    /// Adds or updates a dead letter. At `countMax` the oldest is evicted, so a caller that relies on a dead
    /// letter must first check that there is room.
    /// - Returns: false if the change was already dead-lettered.
    func addDeadLetter(
        _ item: DeadLetter, of address: String, at: String, countMax: Int64
    ) throws(StoreError) -> Bool {
        let item = try erasingLateText(of: item)
        let values: [Value] = [
            .text(address), .integer(item.change), .text(item.kind), .text(item.id), .text(item.reason), .text(at),
            .integer(0),
        ]
        if try isDeadLettered(item.change, of: address) {
            try update(.deadLetters, values)
            return false
        }
        let count = try row("SELECT count(*) FROM parked WHERE address = ?1", [.text(address)]) { $0.int64(0) }
        if count ?? 0 >= countMax {
            let oldest = try row("SELECT min(change) FROM parked WHERE address = ?1", [.text(address)]) { $0.int64(0) }
            if let oldest { try remove(.deadLetters, key: [.text(address), .integer(oldest)]) }
        }
        try insert(.deadLetters, values)
        return true
    }

    func removeDeadLetters(of address: String) throws(StoreError) {
        let numbers = try rows("SELECT change FROM parked WHERE address = ?1 ORDER BY change", [.text(address)]) {
            $0.int64(0)
        }
        for change in numbers { try remove(.deadLetters, key: [.text(address), .integer(change)]) }
    }

    // MARK: Clocks

    /// Records the sender's clock under the receiver's name.
    /// - Returns: the clocks recorded under that name, for the response. Unrelated senders share the empty name, so for
    ///   it only the sender's own clock is returned.
    func recordClock(_ command: PushCommand) throws(StoreError) -> [PushReport.ClockEntry] {
        if let seen = command.clock {
            let known = try row(
                "SELECT seen FROM clocks WHERE receiver = ?1 AND sender = ?2",
                [.text(command.receiver), .text(command.sender)]
            ) { $0.text(0) }
            let values: [Value] = [
                .text(command.receiver), .text(command.sender), .text(Timestamp.latest(seen, known)),
                .integer(Int64(bitPattern: index)),
            ]
            if known == nil {
                try insert(.clocks, values)
                try removeOldClocks()
            } else {
                try update(.clocks, values)
            }
        }
        let isCommon = command.receiver.isEmpty
        return try rows(
            "SELECT sender, seen FROM clocks WHERE receiver = ?1 \(isCommon ? "AND sender = ?2" : "") ORDER BY sender",
            isCommon ? [.text(""), .text(command.sender)] : [.text(command.receiver)]
        ) { .init(sender: $0.text(0), seen: $0.text(1)) }
    }

    private func removeOldClocks() throws(StoreError) {
        let count = try row("SELECT count(*) FROM clocks", []) { $0.int64(0) } ?? 0
        guard count > ChangeLimits.clocksMax else { return }
        let oldest = try rows(
            "SELECT receiver, sender FROM clocks ORDER BY number, receiver, sender LIMIT ?1",
            [.integer(count - ChangeLimits.clocksMax)]
        ) { statement -> [Value] in [.text(statement.text(0)), .text(statement.text(1))] }
        for key in oldest { try remove(.clocks, key: key) }
    }
}

extension Peer {
    package static let columns = Table.peers.columns.joined(separator: ", ")

    package init(_ statement: Statement) {
        address = statement.text(0)
        acked = statement.int64(1)
        failed = statement.int64(2)
        copy = statement.text(3)
        pulledThrough = statement.optionalText(4)
        addedAt = statement.text(5)
        ackedAt = statement.optionalText(6)
        deadLetterCount = statement.int64(7)
    }

    var values: [Value] {
        [
            .text(address), .integer(acked), .integer(failed), .text(copy), .optional(pulledThrough), .text(addedAt),
            .optional(ackedAt), .integer(deadLetterCount),
        ]
    }
}

extension PeerProgress {
    init(_ database: Database, lastChange: Int64) throws(StoreError) {
        self.lastChange = lastChange
        let statement = try database.statement("SELECT \(Peer.columns) FROM peers ORDER BY address")
        defer { statement.reset() }
        while try statement.step() {
            let peer = Peer(statement)
            let rejected = try database.rejectedChanges(of: peer.address)
            peers[peer.address] = Position(acked: peer.acked, failed: peer.failed, rejected: rejected)
        }
    }
}

extension Database {
    /// Returns the newest 1,000 changes that a peer rejected. Older ones do not matter, because only writes that still
    /// wait for a quorum need them.
    func rejectedChanges(of address: String) throws(StoreError) -> Set<Int64> {
        let query = try statement(
            "SELECT change FROM parked WHERE address = ?1 AND instr(reason, ?2) = 1 ORDER BY change DESC LIMIT 1000")
        defer { query.reset() }
        try query.bind(1, address)
        try query.bind(2, DeadLetter.rejectionPrefix)
        var found: Set<Int64> = []
        while try query.step() { found.insert(query.int64(0)) }
        return found
    }
}

extension ApplyContext {
    /// Removes text that was erased after the rejection was proposed, which only a leader of 0.5.0 or earlier does. This
    /// log entry holds that text, so the erasure is recorded again, and the nodes scrub their files once more.
    fileprivate func erasingLateText(of item: DeadLetter) throws(StoreError) -> DeadLetter {
        guard meta.has(.historyFixes) else { return item }
        let cleaned = try database.withoutErasedText(item)
        if cleaned.reason != item.reason, try database.integer("SELECT max(entry_index) FROM erasures") < index {
            _ = try addErasure(of: item.id)
        }
        return cleaned
    }
}

extension DeadLetter {
    /// Whether the reason has a peer's response, which may quote the item.
    package var isRejection: Bool { reason.utf8.starts(with: DeadLetter.rejectionPrefix.utf8) }
}

extension Database {
    /// Keeps only the status of a rejection whose item was erased meanwhile.
    package func withoutErasedText(_ item: DeadLetter) throws(StoreError) -> DeadLetter {
        guard item.isRejection else { return item }
        let isErased = try row(
            """
            SELECT 1 FROM erasures WHERE id = ?1
            UNION ALL SELECT 1 FROM changes WHERE id = ?1 AND kind = \(ChangeKind.erased.rawValue)
            UNION ALL SELECT 1 FROM pending WHERE id = ?1 AND instr(payload, ?2)
            """, [.text(item.id), .text(PendingRow.removedText)]
        ) { _ in true }
        var item = item
        if isErased == true { item.reason = String(item.reason.unicodeScalars.prefix { $0 != ":" }) }
        return item
    }
}
