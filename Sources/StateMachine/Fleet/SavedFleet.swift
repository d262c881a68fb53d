/// The one row of the table `fleet`: a shard's `FleetState`, and the log index of its last change. Its body is
/// empty in a store that was restored outside its fleet.
package struct SavedFleet: Sendable {
    package var state: FleetState?
    package var index: UInt64 = 0

    package init() {}

    package init(_ database: Database) throws(StoreError) {
        guard database.has(.fleet),
            let row = try database.row("SELECT changed_index, body FROM fleet", [], { ($0.int64(0), $0.blob(1)) })
        else { return }
        index = UInt64(bitPattern: row.0)
        state = row.1.isEmpty ? nil : try FleetState(stored: row.1)
    }
}

extension ApplyContext {
    /// Nil outside a fleet.
    package var fleet: FleetState? { savedFleet.state }

    /// Replaces the fleet's state. On the root, a change of the shards or the map is a new version of the settings.
    func save(_ state: FleetState) throws(StoreError) {
        var state = state
        if state.isRoot { try noteSettings(changedIn: &state) }
        try write(state)
    }

    /// Replaces the fleet's state, and leaves the version of the settings as it is given.
    func write(_ state: FleetState?) throws(StoreError) {
        try put(.fleet, [.integer(1), .integer(Int64(bitPattern: index)), state?.stored ?? .blob([])])
        savedFleet.state = state
        savedFleet.index = index
        // A change of ownership hides or shows leases.
        lastLeaseChange = index
    }
}
