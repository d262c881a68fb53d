// Exactly-once semantics: stores the outcome under each idempotency key until it expires or is evicted for space.
//
// Expiry uses the logged time, never a wall clock, which would differ between replicas. The work per command is
// bounded.

/// Totals of the stored outcomes (the `sessions` table), kept in memory so that a command without a key costs no query.
struct OutcomeLedger {
    struct Oldest: Hashable {
        var number: Int64
        var loggedAt: Int64
        var outcomeBytes: Int64
    }
    var rows: Int64
    var outcomeBytes: Int64
    var oldest: Oldest?
    var owners: OutcomeOwners
    let ttlNanoseconds: Int64
    private var rowsMax: Int64
    private var bytesMax: Int64

    init(options: ApplyOptions) {
        rows = 0
        outcomeBytes = 0
        ttlNanoseconds = Timestamp.adding(seconds: options.outcomeTTLSeconds, to: 0)
        rowsMax = options.outcomeRowsMax
        bytesMax = options.outcomeBytesMax
        owners = OutcomeOwners(options: options)
    }

    init(_ database: Database, options: ApplyOptions) throws(StoreError) {
        self.init(options: options)
        rows = try database.integer("SELECT count(*) FROM sessions")
        outcomeBytes = try database.integer("SELECT coalesce(sum(length(outcome)), 0) FROM sessions")
        owners = try OutcomeOwners(database, options: options)
        oldest = try OutcomeLedger.oldest(
            try database.statement("SELECT number, logged_at, length(outcome) FROM sessions ORDER BY number LIMIT 1"))
    }

    static func oldest(_ statement: Statement) throws(StoreError) -> Oldest? {
        defer { statement.reset() }
        guard try statement.step() else { return nil }
        return Oldest(
            number: statement.int64(0), loggedAt: statement.int64(1), outcomeBytes: statement.int64(2))
    }

    func isExpired(loggedAt: Int64, now: Int64) -> Bool {
        let (age, overflow) = now.subtractingReportingOverflow(loggedAt)
        return overflow || age >= ttlNanoseconds
    }

    mutating func resize(rowsMax: Int64, bytesMax: Int64) {
        self.rowsMax = rowsMax
        self.bytesMax = bytesMax
        owners.resize(rowsMax: rowsMax, bytesMax: bytesMax)
    }

    var isTooLarge: Bool { rows > rowsMax || outcomeBytes > bytesMax }
}

struct StoredOutcome {
    var number: Int64
    var requestDigest: [UInt8]
    var outcome: [UInt8]
}

extension ApplyContext {
    /// Each command expires more than one outcome, so that the table shrinks, but few enough to stay fast.
    private static let expiredPerCommandMax = 16
    private static let evictedPerCommandMax = 1_024

    func expireOutcomes() throws(StoreError) {
        guard canExpireByAge else { return }
        var removed = 0
        while let oldest = outcomeLedger.oldest, removed < ApplyContext.expiredPerCommandMax,
            outcomeLedger.isExpired(loggedAt: oldest.loggedAt, now: logTime)
        {
            try removeOutcome(number: oldest.number, outcomeBytes: oldest.outcomeBytes)
            removed += 1
        }
    }

    /// Whether outcomes may expire by age. From feature level 3 on, this needs an agreed time.
    private var canExpireByAge: Bool { !meta.has(.changeStream) || agreedTime.agreedRound > 0 }

    /// Returns the stored outcome for a key. An expired one counts as absent and is removed.
    func storedOutcome(_ key: String) throws(StoreError) -> StoredOutcome? {
        let found: StoredOutcome
        let expired: Bool
        do {
            let statement = statements.outcomeByKey
            defer { statement.reset() }
            try statement.bind(1, key)
            guard try statement.step() else { return nil }
            found = StoredOutcome(
                number: statement.int64(0), requestDigest: statement.blob(1), outcome: statement.blob(3))
            expired = canExpireByAge && outcomeLedger.isExpired(loggedAt: statement.int64(2), now: logTime)
        }
        guard expired else { return found }
        try removeOutcome(number: found.number, outcomeBytes: Int64(found.outcome.count))
        return nil
    }

    /// - Parameter namespace: in a fleet, the namespace with which the outcome moves to another shard.
    func saveOutcome(_ idempotency: Idempotency, outcome: [UInt8], namespace: String?) throws(StoreError) {
        let number = Int64(bitPattern: version)
        let statement = statements.insertOutcome
        try statement.bind(1, number)
        try statement.bind(2, idempotency.key)
        try statement.bind(3, idempotency.requestDigest)
        try statement.bind(4, logTime)
        try statement.bind(5, outcome)
        try statement.run()
        digest.outcomeWritten(number: number, idempotency, loggedAt: logTime, outcome: outcome)
        if let namespace { try update(.outcomeNamespaces, [.integer(number), .text(namespace)]) }
        outcomeLedger.rows += 1
        outcomeLedger.outcomeBytes += Int64(outcome.count)
        outcomeLedger.owners.add(key: idempotency.key, rows: 1, bytes: Int64(outcome.count))
        if outcomeLedger.oldest == nil {
            outcomeLedger.oldest = OutcomeLedger.Oldest(
                number: number, loggedAt: logTime, outcomeBytes: Int64(outcome.count))
        }
        // This usually evicts only a few rows. From feature level 10 on the limits can be lowered, so it needs a bound.
        for _ in 0..<(meta.has(.records) ? Self.evictedPerCommandMax : .max) {
            guard outcomeLedger.isTooLarge, let oldest = outcomeLedger.oldest else { return }
            let excess =
                meta.has(.mergeAndAuthFixes)
                ? try outcomeLedger.owners.oldestOverShare(before: number, in: database) : nil
            try countEviction(ofOutcome: excess?.number ?? oldest.number)
            try removeOutcome(
                number: excess?.number ?? oldest.number, outcomeBytes: excess?.bytes ?? oldest.outcomeBytes)
        }
    }

    /// After the store's time jumps by more than this, the logged times of recent outcomes no longer indicate their
    /// age.
    private static let timeJumpNanoseconds: Int64 = 3_600 * 1_000_000_000
    private static let restampBatchSize: Int64 = 256

    /// Sets the logged time of recent outcomes to the current time after a large jump, so that they do not expire
    /// early. The store's time jumps forward after it stood still because the nodes were down or disagreed, and jumps
    /// back after a wrong clock had advanced it.
    /// - Parameter earlier: the store's time before the jump.
    func restampOutcomes(from earlier: Int64) throws(StoreError) {
        guard Timestamp.difference(logTime, earlier).magnitude > Self.timeJumpNanoseconds.magnitude else { return }
        var last: Int64 = .min
        while true {
            let page = try rows(
                """
                SELECT number, key, request_digest, outcome FROM sessions WHERE number > ?1 AND logged_at >= ?2
                ORDER BY number LIMIT ?3
                """, [.integer(last), .integer(min(earlier, logTime)), .integer(Self.restampBatchSize)]
            ) { statement in
                (
                    number: statement.int64(0),
                    request: Idempotency(key: statement.text(1), requestDigest: statement.blob(2)),
                    outcome: statement.blob(3)
                )
            }
            for kept in page {
                try statements.restampOutcome.bind(1, kept.number)
                try statements.restampOutcome.bind(2, logTime)
                try statements.restampOutcome.run()
                digest.outcomeWritten(
                    number: kept.number, kept.request, loggedAt: logTime, outcome: kept.outcome)
            }
            guard let end = page.last?.number, page.count == Self.restampBatchSize else { break }
            last = end
        }
        outcomeLedger.oldest = try OutcomeLedger.oldest(statements.oldestOutcome)
    }

    /// Replaces each stored outcome of these kinds for which `replacement` returns a new one.
    func rewriteOutcomes(of kinds: [UInt8], _ replacement: (Outcome) -> Outcome?) throws(StoreError) {
        var last: Int64 = .min
        while true {
            let page = try rows(
                """
                SELECT number, key, request_digest, logged_at FROM sessions
                WHERE number > ?1 AND instr(?2, substr(outcome, 2, 1)) ORDER BY number LIMIT ?3
                """, [.integer(last), .blob(kinds), .integer(Self.restampBatchSize)]
            ) { ($0.int64(0), Idempotency(key: $0.text(1), requestDigest: $0.blob(2)), $0.int64(3)) }
            for (number, request, loggedAt) in page {
                last = number
                // An outcome can have megabytes, so only one is read at a time.
                let old =
                    try row("SELECT outcome FROM sessions WHERE number = ?1", [.integer(number)]) { $0.blob(0) } ?? []
                let outcome: Outcome
                do throws(CodecError) { outcome = try OutcomeCodec.decode(old) } catch {
                    throw StoreError(doing: "read the stored outcome \(number)", message: "\(error)")
                }
                guard let new = replacement(outcome).map(OutcomeCodec.encode) else { continue }
                _ = try rows("UPDATE sessions SET outcome = ?2 WHERE number = ?1", [.integer(number), .blob(new)]) {
                    _ in
                }
                digest.outcomeWritten(number: number, request, loggedAt: loggedAt, outcome: new)
                outcomeLedger.outcomeBytes += Int64(new.count - old.count)
                outcomeLedger.owners.add(key: request.key, rows: 0, bytes: Int64(new.count - old.count))
            }
            guard page.count == Self.restampBatchSize else { break }
        }
        outcomeLedger.oldest = try OutcomeLedger.oldest(statements.oldestOutcome)
    }

    func removeOutcome(number: Int64, outcomeBytes: Int64) throws(StoreError) {
        let key = try row("SELECT key FROM sessions WHERE number = ?1", [.integer(number)]) { $0.text(0) }
        if let key { outcomeLedger.owners.add(key: key, rows: -1, bytes: -outcomeBytes) }
        try statements.deleteOutcome.bind(1, number)
        try statements.deleteOutcome.run()
        digest.outcomeRemoved(number: number)
        outcomeLedger.rows -= 1
        outcomeLedger.outcomeBytes -= outcomeBytes
        if outcomeLedger.oldest?.number == number {
            outcomeLedger.oldest = try OutcomeLedger.oldest(statements.oldestOutcome)
        }
    }
}
