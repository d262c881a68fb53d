/// Applies a key's permissions to an import, which specifies its own ids and authors. Rows that the key does not allow
/// are removed and reported before they are compared with any stored row.
extension ApplyContext {
    private var nonAdminPermit: Permit? { entry.auth.permit.flatMap { $0.permissions.contains(.admin) ? nil : $0 } }

    func allows(imported memory: Memory, _ report: inout ImportReport) throws(StoreError) -> Bool {
        guard let permit = nonAdminPermit, let reason = try denialReason(of: permit, forRow: memory) else {
            return true
        }
        report.refuse(memory, "denied by " + reason)
        return false
    }

    /// Returns the row as a key without `admin` may import it: authored by the key's agent, and not dated in the
    /// future.
    func attributed(_ sent: Memory, at: String) throws(StoreError) -> Memory {
        guard meta.has(.mergeAndAuthFixes), let permit = nonAdminPermit, !permit.may(.admin, in: sent.namespace) else {
            return sent
        }
        var row = sent
        if Timestamp.isLater(row.createdAt, than: at) { row.createdAt = at }
        if Timestamp.isLater(row.updatedAt, than: at) { row.updatedAt = at }
        // Importing text that already exists does not make the importer its author.
        if let held = try memory(equivalentTo: storedSpelling(row.namespace), row.title)?.memory,
            held.id.hasSameBytes(as: row.id),
            held.content.hasSameBytes(as: row.content)
        {
            return row
        }
        var metadata = row.metadataObject
        metadata[MetadataKey.author] = .string(permit.key.agentID)
        row.metadata = metadata.text
        return row
    }

    private func denialReason(of permit: Permit, forRow row: Memory) throws(StoreError) -> String? {
        if let reason = denialReason(forWritingIn: row.namespace) { return reason }
        let names: [String?] = [
            MetadataFields(metadata: row.metadata).agentID,
            // Check any value, including null, because it would replace the stored writer name.
            row.metadataObject[MetadataKey.writer].map { $0.stringValue ?? $0.text },
        ]
        for case let name? in names where !permit.may(.admin, in: row.namespace) {
            if let reason = denialReason(forActingAs: name) { return reason }
        }
        let live = try memory(id: row.id)?.memory
        let archived = try archivedRow(row.id)?.memory
        let holders: [Memory] = [live, archived].compactMap { $0 }
        // Aliases outlive their entity, and would pass to any memory that reuses its id.
        let hasAliases = try self.row("SELECT 1 FROM aliases WHERE entity_id = ?1 LIMIT 1", [.text(row.id)]) { _ in true
        }
        let isFree = holders.isEmpty ? hasAliases == nil : holders.allSatisfy { permit.may(.write, in: $0.namespace) }
        return isFree ? nil : Permit.denialPrefix + "it has no right to this id"
    }

    /// Removes the links, aliases and other rows that the key may not import. Call it after importing the memories,
    /// because these rows refer to them.
    func removeForbiddenRows(
        _ rows: inout ImportCommand, _ extras: inout ExportExtras?, _ report: inout ImportReport
    ) throws(StoreError) {
        guard let permit = nonAdminPermit else { return }
        for var row in exchange(&rows.archived, with: []) where try allows(imported: row.memory, &report) {
            row.memory = try attributed(row.memory, at: rows.at)
            rows.archived.append(row)
        }
        let arriving = rows.archived.map(\.memory)
        func keep<Row>(
            _ list: inout [Row], _ name: String, _ need: (Row) -> (role: Access, id: String)?
        ) throws(StoreError) {
            let sent = exchange(&list, with: [])
            for row in sent {
                guard let (role, id) = need(row), let namespace = try namespace(of: report.resolvedID(id), arriving)
                else { continue }
                if permit.may(role, in: namespace) { list.append(row) }
            }
            guard list.count < sent.count else { return }
            report.errors.add(
                "\(sent.count - list.count) of \(name): the key has no right to them, or their memory is missing")
        }
        func need(_ link: ImportedLink) -> (role: Access, id: String)? {
            let isOfStore =
                meta.has(.importTakesStoreLinks) && [Self.writeMark, Self.bypassMark].contains(link.observedBy)
            let isOwn = isOfStore || link.observedBy.flatMap(denialReason(forActingAs:)) == nil
            return (isOwn ? .write : .admin, link.key.sourceID)
        }
        try keep(&rows.links, "links", need)
        try keep(&rows.aliases, "aliases") { (.write, $0.entityID) }
        try keep(&rows.standards, "standards") { permit.may(.admin, in: $0.namespace) ? (.admin, $0.memoryID) : nil }
        for (position, row) in rows.standards.enumerated() where try standard(of: row.namespace) == nil {
            guard let parent = row.parent, let reason = try denialReason(forParent: parent, of: row.namespace) else {
                continue
            }
            rows.standards[position].parent = nil
            report.errors.add("parent of the standard of \(row.namespace): denied by \(reason)")
        }
        guard var moved = extras else { return }
        try keep(&moved.archivedLinks, "archived_links", need)
        try keep(&moved.linkHistory, "link_history", need)
        try keep(&moved.explicitExpiries, "set_lives") { (.write, $0.key) }
        // These rows contain other agents' votes and webhook URLs, so only an admin key may import them.
        try keep(&moved.requests, "pending") { _ in nil }
        try keep(&moved.subscriptions, "subscriptions") { _ in nil }
        extras = moved
    }

    private func namespace(of id: String, _ arriving: [Memory]) throws(StoreError) -> String? {
        if let live = try memory(id: id) { return live.memory.namespace }
        return try archivedRow(id)?.memory.namespace ?? arriving.first { $0.id.hasSameBytes(as: id) }?.namespace
    }
}
