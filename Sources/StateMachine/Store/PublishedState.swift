import Synchronization

/// Publishes the key ring to other threads. It is updated before the rows of the same entries become readable, so a
/// check after a read sees every revocation that preceded those rows.
final class PublishedKeys: Sendable {
    private let state = Mutex(KeyRing())

    var ring: KeyRing { state.withLock { $0 } }

    /// Publishes a ring only if it is newer. A batch that failed on a full disk is applied again, and must not
    /// reinstate a revoked key meanwhile.
    func advance(to ring: KeyRing) { state.withLock { if ring.index > $0.index { $0 = ring } } }
}

/// Publishes the fleet's state to other threads, before the rows of the same entries become readable. A read thus needs
/// no query for it, unless it has changed since that read's snapshot.
final class PublishedFleet: Sendable {
    private let saved = Mutex(SavedFleet())

    var state: FleetState? { saved.withLock { $0.state } }

    /// Publishes a state only if it is newer, because a batch that failed on a full disk is applied again.
    func advance(to next: SavedFleet) { saved.withLock { if next.index > $0.index { $0 = next } } }

    /// Returns the row in an open read transaction, which sees the entries through `appliedIndex`.
    func row(in database: Database, at appliedIndex: UInt64) throws(StoreError) -> SavedFleet {
        let latest = saved.withLock { $0 }
        return latest.index <= appliedIndex ? latest : try SavedFleet(database)
    }
}
