// Reads signers, and the signatures of links.

extension StoreReader {
    /// Returns the signer with this name, even if it is revoked.
    public func signer(named name: String) throws(StoreError) -> Signer? {
        database.has(.accessKeys) ? try Signer.named(name, in: database) : nil
    }

    /// Returns all signers, including revoked ones, ordered by name.
    public func signers() throws(StoreError) -> [Signer] {
        guard database.has(.accessKeys) else { return [] }
        let statement = try database.statement("SELECT name, public_key, revoked FROM signers ORDER BY name")
        defer { statement.reset() }
        var found: [Signer] = []
        while try statement.step() { found.append(Signer(statement)) }
        return found
    }

    func withSignatures(_ links: [Link]) throws(StoreError) -> [Link] {
        guard database.has(.accessKeys), !links.isEmpty,
            try database.integer("SELECT EXISTS (SELECT 1 FROM link_signatures)") == 1
        else {
            return links
        }
        let statement = try database.statement(
            "SELECT signer, signature FROM link_signatures WHERE source_id = ?1 AND target_id = ?2 AND relation = ?3")
        var signed = links
        for (position, link) in links.enumerated() {
            defer { statement.reset() }
            try statement.bind(
                LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: link.relation).values)
            if try statement.step() {
                signed[position].signature = MemorySignature(signer: statement.text(0), bytes: statement.blob(1))
            }
        }
        return signed
    }
}
