/// The replicated tables of leases, which exist from feature level 9.
extension Table {
    /// The holders of leases and those who wait for them; see `LeaseClaim`.
    static let leases = Table(
        57, "leases", key: ["number"], ["name", "agent", "ticket", "token", "ttl_ms", "version", "age_ms"],
        move: .carried(with: .lease, by: "name", order: 1), export: .omitted, erase: .nothing)
    /// One row, with the last token that was granted for any lease.
    static let lastLeaseToken = Table(
        58, "last_lease_token", key: ["one"], ["token"], move: .derived, export: .omitted, erase: .nothing)
    /// The pending actions that were requested under a lease's latest token.
    static let pendingLeases = Table(
        59, "pending_leases", key: ["name", "pending_id"], [],
        move: .carried(with: .leaseRequests, by: "name", order: 1), export: .omitted, erase: .nothing)

    static let ofLeases = [leases, lastLeaseToken, pendingLeases]

    static let leaseDefinitions = [
        """
        CREATE TABLE leases (
            number INTEGER PRIMARY KEY, name TEXT NOT NULL, agent TEXT NOT NULL, ticket TEXT NOT NULL, token INTEGER,
            ttl_ms INTEGER NOT NULL, version INTEGER NOT NULL, age_ms INTEGER NOT NULL)
        """,
        "CREATE INDEX leases_name ON leases (name)",
        "CREATE INDEX leases_agent ON leases (agent)",
        "CREATE INDEX leases_ticket ON leases (ticket)",
        "CREATE TABLE last_lease_token (one INTEGER PRIMARY KEY, token INTEGER NOT NULL)",
        """
        CREATE TABLE pending_leases (
            name TEXT NOT NULL, pending_id TEXT NOT NULL, PRIMARY KEY (name, pending_id)) WITHOUT ROWID
        """,
    ]
}

extension ApplyContext {
    /// Inserts or replaces a claim.
    func save(_ claim: LeaseClaim) throws(StoreError) {
        try put(.leases, claim.values)
        lastLeaseChange = index
    }

    func remove(_ claim: LeaseClaim) throws(StoreError) {
        try remove(.leases, key: [.unsigned(claim.number)])
        lastLeaseChange = index
    }
}
