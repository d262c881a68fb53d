/// Makes the last text that was written for a fact its current one. `SuccessorChains` reads the result.
///
/// A write that makes an existing memory current adds one link from it. That can close a cycle, in which the newest link
/// wins. The link is marked and has the memory's `updated_at`, so a revert knows which links to take back.
extension ApplyContext {
    /// The `observed_by` of such a link.
    package static let writeMark = "mneme:write"

    /// Returns the successors that the caller sees, ending with the current one.
    func successors(of memory: Memory, at: String) throws(StoreError) -> [SuccessorChains.Successor] {
        guard try !SuccessorChains.positionsOfTargets(among: [memory.id], database).isEmpty else { return [] }
        var visibility = VisibilityScope()
        if let position = entry.options.viewingNamespace { visibility.viewingNamespace = try storedSpelling(position) }
        var chains = try SuccessorChains(database, visibility: visibility, now: at)
        return try chains.chain(after: memory)
    }

    /// Returns the current memory that a new text in `memory` would replace, and the time of the chain's newest link.
    func replaced(byRewriting memory: Memory, at: String) throws(StoreError) -> (memory: Memory, linkedAt: String)? {
        guard meta.has(.newTextIsCurrent), !isReverting else { return nil }
        let chain = try successors(of: memory, at: at)
        guard let last = chain.last, let current = try self.memory(id: last.id)?.memory else { return nil }
        return (current, chain.map(\.linkedAt).max() ?? last.linkedAt)
    }

    /// Writes a memory whose text the caller has stated anew.
    /// - Parameter setsExpiry: whether the caller has chosen its expiry.
    func write(current memory: inout Memory, over existing: MemoryRow, at: String, setsExpiry: Bool) throws(StoreError)
    {
        guard let replaced = try replaced(byRewriting: memory, at: at) else { return try write(memory, over: existing) }
        if !setsExpiry { try outlast(replaced.memory, &memory) }
        if replaced.memory.priority == RememberCommand.pinnedPriority { memory.priority = replaced.memory.priority }
        memory.updatedAt = later(memory.updatedAt, than: replaced.linkedAt)
        try write(memory, over: existing)
        try link(written: memory, superseding: replaced.memory.id)
    }

    /// Links an existing memory that was just written. A link that is there already keeps its `valid_from`.
    func link(written memory: Memory, superseding id: String) throws(StoreError) {
        let key = LinkKey(sourceID: memory.id, targetID: id, relation: SuccessorChains.relation)
        var link = ImportedLink(key: key, createdAt: memory.updatedAt, validFrom: memory.updatedAt)
        link.observedBy = Self.writeMark
        if try linkIfAbsent(link, at: memory.updatedAt) { return }
        _ = try reopen(key, at: memory.updatedAt)
        link.validFrom = try validity(of: key)?.validFrom
        try update(.links, link.values)
        try recordNewDate(of: key)
    }

    /// The date of a link decides which text is current, so followers of the feed must hear of a new one.
    private func recordNewDate(of key: LinkKey) throws(StoreError) {
        guard meta.has(.linkDatesAreRecorded) else { return }
        try recordCascade(.linked, id: key.sourceID, other: key.targetID, detail: key.relation)
    }

    /// Whether a write of its source made a link.
    package func isMadeByWrite(_ key: LinkKey) throws(StoreError) -> Bool {
        try validity(of: key)?.observedBy.hasSameBytes(as: Self.writeMark) == true
    }

    /// Returns the links that the current revert takes back.
    private func links(revertedWith id: String, in table: Table) throws(StoreError) -> [ImportedLink] {
        guard meta.has(.revertTakesBackLinks), let old = try revertedState(of: id) else { return [] }
        return try links(of: id, in: table).filter { $0.isMade(byWriteOf: id) && $0.isNewer(than: old) }
    }

    /// Removes those links. One that a write has only renewed gets the date of the restored text.
    /// - Returns: the removed links.
    @discardableResult
    func takeBackLinks(of id: String, at: String) throws(StoreError) -> [ImportedLink] {
        var removed: [ImportedLink] = []
        for table in [Table.links, .archivedLinks] {
            for var link in try links(revertedWith: id, in: table) {
                if let first = link.validFrom, first != link.createdAt {
                    link.createdAt = max(first, try dateOfRevertedText(of: id))
                    if link.createdAt == first { link.observedBy = nil }
                    try update(table, link.values)
                    if table.number == Table.links.number { try recordNewDate(of: link.key) }
                } else if try !leadsToLaterCorrection(link.key, at: at) {
                    if try !unlink(link.key) { try remove(table, key: link.key.values) }
                    removed.append(link)
                }
            }
        }
        return removed
    }

    /// Returns the memories that the restored version had displaced, unless they have been corrected since.
    private func displaced(byRevertedTextOf id: String, at: String) throws(StoreError) -> [Memory] {
        guard meta.has(.revertRestoresLinks), let old = try revertedState(of: id) else { return [] }
        var found: [Memory] = []
        for link in try keptLinks(since: old) where link.isMade(byWriteOf: id) && !link.isNewer(than: old) {
            guard try validity(of: link.key) == nil, try mayChange(memoryWithID: link.key.targetID) else { continue }
            guard let target = try visibleMemory(id: link.key.targetID)?.memory else { continue }
            if try successors(of: target, at: at).isEmpty { found.append(target) }
        }
        return found
    }

    /// Makes the restored text current again, with the links that an earlier revert has taken back.
    func restoreLinks(ofReverted memory: Memory) throws(StoreError) {
        for target in try displaced(byRevertedTextOf: memory.id, at: memory.updatedAt) {
            try link(written: memory, superseding: target.id)
        }
    }

    private func dateOfRevertedText(of id: String) throws(StoreError) -> String {
        guard let old = try revertedState(of: id) else { return "" }
        var date = old.updatedAt
        try database.forEachVersion(of: id, below: old.version) { earlier in
            guard earlier.content.hasSameBytes(as: old.content) else { return false }
            date = earlier.updatedAt
            return true
        }
        return date
    }

    /// Whether the source has been corrected again since it replaced its own correction, which stays replaced.
    private func leadsToLaterCorrection(_ key: LinkKey, at: String) throws(StoreError) -> Bool {
        guard try validity(of: LinkKey(sourceID: key.targetID, targetID: key.sourceID, relation: key.relation)) != nil,
            let source = try memory(id: key.sourceID)?.memory, let next = try successors(of: source, at: at).first
        else { return false }
        return !next.id.hasSameBytes(as: key.targetID)
    }

    /// Evaluates what an update does to the other memories of its fact.
    func evaluate(successionBy update: UpdateCommand, of memory: Memory) throws(StoreError) -> PolicyDecision {
        guard hasPolicies else { return .allow }
        var moved = memory
        moved.namespace = update.namespace ?? memory.namespace
        var all = PolicyDecision.allow
        if update.rewrites(memory), let replaced = try replaced(byRewriting: moved, at: update.at) {
            all = try evaluate(superseding: replaced.memory)
        }
        for link in try links(revertedWith: memory.id, in: .links) {
            guard let target = try self.memory(id: link.key.targetID)?.memory,
                target.namespace.hasSameBytes(as: memory.namespace)
            else { continue }
            all = try all.and(evaluate(superseding: target))
        }
        for target in try displaced(byRevertedTextOf: memory.id, at: update.at)
        where target.namespace.hasSameBytes(as: moved.namespace) {
            all = try all.and(evaluate(superseding: target))
        }
        return all
    }
}

extension UpdateCommand {
    /// Whether it changes the text. Clients also send back the text that they have read.
    func rewrites(_ memory: Memory) -> Bool { content?.hasSameBytes(as: memory.content) == false }
}

extension ImportedLink {
    /// Whether a write of that memory made this link, and the link still holds.
    fileprivate func isMade(byWriteOf id: String) -> Bool {
        key.sourceID.hasSameBytes(as: id) && key.relation.hasSameBytes(as: SuccessorChains.relation)
            && observedBy.hasSameBytes(as: ApplyContext.writeMark) && validUntil == nil
    }

    fileprivate func isNewer(than state: Memory) -> Bool { Timestamp.isLater(createdAt ?? "", than: state.updatedAt) }
}
