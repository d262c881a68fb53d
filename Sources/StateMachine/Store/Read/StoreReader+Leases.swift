// Reads leases, and the claims that wait for them.

extension StoreReader {
    /// Returns the claims that this reader's key may see, ordered by name and then by their place in line.
    /// - Parameter name: nil returns the claims to all leases.
    public func leaseClaims(to name: String? = nil) throws(StoreError) -> [LeaseClaim] {
        let claims =
            if let name {
                try database.leaseClaims("WHERE name = ?1 ORDER BY number", [.text(name)])
            } else {
                try database.leaseClaims("ORDER BY name, number")
            }
        return claims.filter { canRead($0.name) && !hides($0.name) }
    }

    /// Returns a request's claim and whether it is first in line, or nil if the request has no claim.
    public func place(inLineFor name: String, ticket: String) throws(StoreError) -> (LeaseClaim, isFirst: Bool)? {
        guard let claim = try database.claim(to: name, ticket: ticket) else { return nil }
        return (claim, try database.firstClaim(to: name)?.number == claim.number)
    }

    /// Whether any lease is held or awaited, or any pending action was requested under one.
    public func usesLeases() throws(StoreError) -> Bool {
        guard database.has(.history) else { return false }
        return try database.integer("SELECT EXISTS (SELECT 1 FROM leases) OR EXISTS (SELECT 1 FROM pending_leases)") > 0
    }
}
