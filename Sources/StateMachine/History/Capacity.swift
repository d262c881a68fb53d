// How many idempotency outcomes and changes the store keeps. The limits can be changed from feature level 10 on.

/// The replicated size limits of the stored outcomes and of the change stream.
public struct Capacity: Hashable, Sendable {
    public var outcomes: Int64
    public var outcomeBytes: Int64
    public var streamChanges = ChangeLimits.countMax

    var values: [Value] { [1, outcomes, outcomeBytes, streamChanges].map { .integer($0) } }
}

extension Table {
    /// One row once the `Capacity` has been changed. Until then, `meta` has the limits on outcomes.
    static let capacity = Table(
        75, "capacity", key: ["one"], ["outcomes", "outcome_bytes", "stream_changes"],
        move: .stays, export: .omitted, erase: .nothing)

    static let capacityDefinition = """
        CREATE TABLE capacity (
            one INTEGER PRIMARY KEY CHECK (one = 1), outcomes INTEGER NOT NULL, outcome_bytes INTEGER NOT NULL,
            stream_changes INTEGER NOT NULL)
        """
}

extension Database {
    package func capacity() throws(StoreError) -> Capacity {
        if has(.records) {
            let changed = try row("SELECT outcomes, outcome_bytes, stream_changes FROM capacity", []) {
                Capacity(outcomes: $0.int64(0), outcomeBytes: $0.int64(1), streamChanges: $0.int64(2))
            }
            if let changed { return changed }
        }
        return Capacity(
            outcomes: try integer("SELECT session_rows_max FROM meta"),
            outcomeBytes: try integer("SELECT session_bytes_max FROM meta"))
    }
}

extension ApplyContext {
    /// Makes apply follow the stored limits.
    func loadCapacity() throws(StoreError) {
        let capacity = try database.capacity()
        outcomeLedger.resize(rowsMax: capacity.outcomes, bytesMax: capacity.outcomeBytes)
        streamChangesMax = capacity.streamChanges
    }
}
