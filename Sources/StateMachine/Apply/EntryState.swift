/// The state of apply that lasts for one log entry.
///
/// Every entry gets a new value. No entry may depend on what an earlier one left in memory, because a restarted node
/// would lack it.
package struct EntryState {
    /// The proposer's wall-clock time in nanoseconds. An entry without a command gets `ApplyContext.logTime`.
    var time: Int64
    /// The vectors attached to the command.
    var vectors: TextVectors?
    /// The agent to which changes are attributed, if known.
    package var caller: String?
    package var options = CommandOptions()
    package var auth = AuthContext()
    /// The federation peer that the change being applied came from, or nil for a local change.
    var origin: String?
    /// Whether the memory being stored triggers a webhook event.
    var notifiesSubscribers = false
    /// The cost that `countRemoval` has counted.
    var stepBytes = 0
    /// The number of changes that the entry has appended to the change stream.
    var changeCount: Int64 = 0
}

extension ApplyContext {
    /// Runs `body` with one field of the entry's state replaced. Changes to the other fields remain afterwards.
    func with<Field, Result>(
        _ field: WritableKeyPath<EntryState, Field>, _ value: Field, _ body: () throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        let outer = exchange(&entry[keyPath: field], with: value)
        defer { entry[keyPath: field] = outer }
        return try body()
    }
}
