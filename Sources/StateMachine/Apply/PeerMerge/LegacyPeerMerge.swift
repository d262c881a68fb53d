/// Merges a federation peer's memories, deletions and archivings at feature levels 3 to 7. It matches by title first,
/// and a merge cannot be undone.
extension ApplyContext {
    func mergeByTitle(_ command: PushCommand, _ report: inout PushReport) throws(StoreError) {
        for memory in command.memories {
            try mergeMemory(memory.memory, isFetched: command.origin != nil, at: command.at, &report)
        }
        for id in command.deletions {
            if let existing = try memory(id: localID(of: id)) {
                try remove(existing)
                report.deleted += 1
                report.changed += 1
            } else {
                try mergeDeletionOfAbsent(id, &report)
            }
        }
        for id in command.archives { try mergeArchiving(id, at: command.at, &report) }
    }

    /// - Parameter isFetched: the row was pulled, so the peer has it now. A pushed row may already be outdated there.
    private func mergeMemory(
        _ incoming: Memory, isFetched: Bool, at: String, _ report: inout PushReport
    ) throws(StoreError) {
        // The sender may not have seen the local TTL, so an expiry time in the past must not expire the memory.
        let offered = incoming.withoutPastExpiry(at: at)
        if let existing = try memory(namespace: incoming.namespace, title: incoming.title) {
            report.applied += 1
            if !incoming.id.hasSameBytes(as: existing.memory.id) {
                try recordOtherID(incoming.id, of: existing.memory.id)
            }
            let merged = PushMerge.merged(offered, into: existing.memory)
            guard !merged.hasSameBytes(as: existing.memory) else { return }
            try write(merged.versioned(index), over: existing)
            report.changed += 1
            return
        }
        if let existing = try memory(id: incoming.id) {
            // The same memory under another title or namespace. ai-memory v0.6.3 skips such a row, and so misses the
            // rename.
            report.applied += 1
            guard PushMerge.isNewer(incoming, than: existing.memory) else { return }
            var merged = PushMerge.merged(offered, into: existing.memory)
            merged.title = incoming.title
            merged.namespace = incoming.namespace
            try write(merged.versioned(index), over: existing)
            report.changed += 1
            return
        }
        if try hasTombstone(incoming.id) {
            // Send the deletion again to the peers that still have the memory.
            report.noop += 1
            return try with(\.origin, nil) { () throws(StoreError) in try record(.deleted, id: incoming.id) }
        }
        if let info = try database.archiveInfo(incoming.id) {
            guard Timestamp.isLater(incoming.updatedAt, than: info.time) else {
                report.noop += 1
                guard isFetched, info.shouldResend else { return }
                // Send the archiving again to the peers where the memory is still live.
                return try with(\.origin, nil) { () throws(StoreError) in try record(.archived, id: incoming.id) }
            }
            try remove(.archive, key: [.text(incoming.id)])
        }
        report.applied += 1
        // An expired row would be collected at once and return with the next push.
        if let expiry = incoming.expiresAt, !Timestamp.isLater(expiry, than: at) { return }
        try removeOtherID(incoming.id)
        try insert(incoming.versioned(index))
        try restoreLinks(of: incoming.id, at: at)
        report.changed += 1
    }

    private func mergeArchiving(_ id: String, at: String, _ report: inout PushReport) throws(StoreError) {
        let command = ArchiveCommand(ids: [try localID(of: id)], reason: ArchiveInfo.peerReason, at: at)
        guard case .archived(let ids, _) = try archive(command),
            !ids.isEmpty
        else {
            report.noop += 1
            return
        }
        report.archived += 1
        report.changed += 1
    }
}
