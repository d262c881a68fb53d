/// The rolling digest of the replicated state: after entry i it is SHA-256 over the digest after i-1, i, the state
/// machine's time, and every row that entry i wrote.
///
/// Batch and transaction boundaries differ between nodes, so they must never affect the digest.
struct StateDigest {
    /// Digest of an empty store.
    static let initial = [UInt8](repeating: 0, count: SHA256Digest.byteCount)

    enum Mark: UInt8 {
        case memoryWritten = 1
        case memoryRemoved = 2
        case memoryTouched = 3
        case registerWritten = 4
        case outcomeWritten = 5
        case outcomeRemoved = 6
        case configurationWritten = 7
        case rowWritten = 8
        case rowRemoved = 9
        case migrated = 10
    }

    /// The number of bytes buffered before they are hashed. The buffer is bounded because one entry may change any
    /// number of rows.
    private static let bufferedBytesMax = 64 << 10

    private let hash = SHA256Digest()
    private var effects = ByteWriter(capacity: 4096)
    /// The total number of bytes hashed for all entries.
    private(set) var hashedBytes = 0

    init() {}

    mutating func begin(previous: [UInt8], index: UInt64, logTimeNanoseconds: Int64) {
        hash.reset()
        effects.removeAll()
        effects.blob(previous)
        effects.fixed64(index)
        effects.fixed64(UInt64(bitPattern: logTimeNanoseconds))
    }

    mutating func finish() -> [UInt8] {
        hash.add(effects.bytes)
        hashedBytes += effects.bytes.count
        return hash.finish()
    }

    private mutating func hashIfLarge() {
        guard effects.bytes.count >= Self.bufferedBytesMax else { return }
        hash.add(effects.bytes)
        hashedBytes += effects.bytes.count
        effects.removeAll()
    }

    mutating func memoryWritten(row: Int64, _ memory: Memory) {
        effects.byte(Mark.memoryWritten.rawValue)
        effects.signed(row)
        OutcomeCodec.write(memory, to: &effects)
        hashIfLarge()
    }

    mutating func memoryRemoved(row: Int64, id: String) {
        effects.byte(Mark.memoryRemoved.rawValue)
        effects.signed(row)
        effects.text(id)
        hashIfLarge()
    }

    /// Hashes only the columns that a touch (counting a recall as an access) can change. The rest of the row was hashed
    /// when it was written.
    mutating func memoryTouched(row: Int64, _ touched: TouchedColumns) {
        effects.byte(Mark.memoryTouched.rawValue)
        effects.signed(row)
        effects.byte(touched.tier.rawValue)
        effects.signed(touched.priority)
        effects.signed(touched.accessCount)
        effects.text(touched.updatedAt)
        effects.text(touched.lastAccessedAt)
        effects.optional(touched.expiresAt) { $0.text($1) }
        effects.fixed64(touched.version)
        hashIfLarge()
    }

    mutating func registerWritten(key: String, version: UInt64, value: [UInt8]) {
        effects.byte(Mark.registerWritten.rawValue)
        effects.text(key)
        effects.fixed64(version)
        effects.blob(value)
        hashIfLarge()
    }

    mutating func outcomeWritten(
        number: Int64, _ idempotency: Idempotency, loggedAt: Int64, outcome: [UInt8]
    ) {
        effects.byte(Mark.outcomeWritten.rawValue)
        effects.signed(number)
        effects.text(idempotency.key)
        effects.blob(idempotency.requestDigest)
        effects.signed(loggedAt)
        effects.blob(outcome)
        hashIfLarge()
    }

    mutating func configurationWritten(_ bytes: [UInt8]) {
        effects.byte(Mark.configurationWritten.rawValue)
        effects.blob(bytes)
        hashIfLarge()
    }

    mutating func migrated(to schemaVersion: Int64) {
        effects.byte(Mark.migrated.rawValue)
        effects.signed(schemaVersion)
        hashIfLarge()
    }

    /// Hashes a change to a row of a table described by `Table` (feature level 2 and later).
    mutating func add(_ mark: Mark, _ table: Table, _ values: [Value]) {
        effects.byte(mark.rawValue)
        effects.byte(table.number)
        for value in values { effects.value(value) }
        hashIfLarge()
    }

    mutating func outcomeRemoved(number: Int64) {
        effects.byte(Mark.outcomeRemoved.rawValue)
        effects.signed(number)
        hashIfLarge()
    }
}
