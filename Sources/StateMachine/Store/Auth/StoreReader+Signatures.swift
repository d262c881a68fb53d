// Reads signers, and the signatures of links.

extension StoreReader {
    /// Returns the signer with this name, even if it is revoked.
    public func signer(named name: String) throws(StoreError) -> Signer? {
        try Signer.named(name, in: database)
    }

    /// Returns all signers, including revoked ones, ordered by name.
    public func signers() throws(StoreError) -> [Signer] {
        try database.rows("SELECT name, public_key, revoked FROM signers ORDER BY name", []) { Signer($0) }
    }

    func withSignatures(_ links: [Link]) throws(StoreError) -> [Link] {
        guard !links.isEmpty, try database.integer("SELECT EXISTS (SELECT 1 FROM link_signatures)") == 1 else {
            return links
        }
        let sql = """
            SELECT signer, signature FROM link_signatures WHERE source_id = ?1 AND target_id = ?2 AND relation = ?3
            """
        var signed = links
        for (position, link) in links.enumerated() {
            let key = LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: link.relation)
            let found = try database.row(sql, key.values) { MemorySignature(signer: $0.text(0), bytes: $0.blob(1)) }
            if let found { signed[position].signature = found }
        }
        return signed
    }
}
