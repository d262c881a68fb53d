import JSON

/// A generated name in an imported row counts as the key's agent, as it does in a request.
///
/// A personal store has only such names, so its owner could otherwise import none of her rows into a team's store.
extension ImportBatch {
    /// Replaces the generated names in the rows that the key could not import under another author.
    mutating func replaceGeneratedNames(for permit: Permit) {
        func adopted(_ name: String) -> String {
            // The store writes `anonymous` into `updated_by`.
            Validation.isGenerated(name) || name == "anonymous" ? permit.key.agentID : name
        }
        func adopt(_ memory: inout Memory) {
            if permit.may(.admin, in: memory.namespace) { return }
            var metadata = memory.metadataObject
            for key in [MetadataKey.author, MetadataKey.writer] {
                if let name = metadata[key]?.stringValue { metadata[key] = .string(adopted(name)) }
            }
            if metadata != memory.metadataObject { memory.metadata = metadata.text }
        }
        func adopt(_ links: inout [ImportedLink]) {
            for index in links.indices { links[index].observedBy = links[index].observedBy.map(adopted) }
        }
        for index in rows.memories.indices { adopt(&rows.memories[index].memory) }
        for index in rows.archived.indices { adopt(&rows.archived[index].memory) }
        if permit.permissions.contains(.admin) { return }
        adopt(&rows.links)
        adopt(&rest.archivedLinks)
        adopt(&rest.linkHistory)
    }
}
