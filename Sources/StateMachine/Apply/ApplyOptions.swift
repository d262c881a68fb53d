/// The options of a store that apply reads.
///
/// The `outcome…` values affect replicated rows, so they must be equal on all nodes. They are written to the database
/// when it is created, and verified on every open.
public struct ApplyOptions: Hashable, Sendable {
    /// How long the outcome for an idempotency key is retained, in seconds, measured by the timestamps of log entries.
    public var outcomeTTLSeconds: Int64 = 86_400
    /// Maximum number of retained outcomes; the oldest are evicted first.
    public var outcomeRowsMax: Int64 = 100_000
    /// Maximum total size of retained outcomes; the oldest are evicted first.
    public var outcomeBytesMax: Int64 = 256 << 20
    /// The full-text index is written once this many texts have changed; 0 writes it at every commit. Until then, reads
    /// search those texts in memory.
    public var textTailEntriesMax = 2_048

    public init() {}
}
