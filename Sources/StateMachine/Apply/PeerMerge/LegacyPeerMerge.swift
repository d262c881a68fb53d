/// How feature levels 3 to 7 merge a peer's memories, deletions and archivings: by title first, and irreversibly.
///
/// These rules lose data when a title is reused. They stay only because logs of those levels must replay to the same
/// digests. `PeerMerge` replaces them.
extension ApplyContext {
    func mergeByTitle(_ command: PushCommand, from teller: String, _ report: inout PushReport) throws(StoreError) {
        for memory in command.memories {
            try take(memory.memory, from: teller, isShown: command.origin != nil, at: command.at, &report)
        }
        for id in command.deletions {
            if let existing = try memory(id: ownID(of: id)) {
                try remove(existing)
                report.deleted += 1
                report.changed += 1
            } else {
                try takeDeletionOfAbsent(id, &report)
            }
        }
        for id in command.archives { try takeArchive(id, at: command.at, &report) }
    }

    /// - Parameter isShown: the row was fetched, so the peer has it now. A pushed row may be outdated there.
    private func take(
        _ incoming: Memory, from teller: String, isShown: Bool, at: String, _ report: inout PushReport
    ) throws(StoreError) {
        // The sender may not have seen the local TTL, so an expiry time in the past must not expire the memory.
        let offered = incoming.lasting(at: at)
        if let standing = try memory(namespace: incoming.namespace, title: incoming.title) {
            report.applied += 1
            if !incoming.id.hasSameBytes(as: standing.memory.id) {
                try noteOtherID(incoming.id, of: standing.memory.id)
            }
            let merged = PushMerge.merged(offered, into: standing.memory)
            guard !merged.hasSameBytes(as: standing.memory) else { return }
            try write(merged.versioned(index), over: standing)
            report.changed += 1
            return
        }
        if let standing = try memory(id: incoming.id) {
            // The same memory under another title or namespace. v0.6.3 skips it, and never hears of the new name.
            report.applied += 1
            guard PushMerge.isNewer(incoming, than: standing.memory) else { return }
            var merged = PushMerge.merged(offered, into: standing.memory)
            merged.title = incoming.title
            merged.namespace = incoming.namespace
            try write(merged.versioned(index), over: standing)
            report.changed += 1
            return
        }
        if try isBuried(incoming.id) {
            // Send the deletion again to the peers that still have the memory.
            report.noop += 1
            origin = nil
            defer { origin = teller }
            return try record(.deleted, id: incoming.id)
        }
        if let end = try database.archiveEnd(incoming.id) {
            guard Timestamp.isLater(incoming.updatedAt, than: end.time) else {
                report.noop += 1
                guard isShown, end.isToldAgain else { return }
                // Send the archiving again to the peers where the memory is still live.
                origin = nil
                defer { origin = teller }
                return try record(.archived, id: incoming.id)
            }
            try remove(.archive, key: [.text(incoming.id)])
        }
        report.applied += 1
        // It would be collected at once, and come back with the next message.
        if let expiry = incoming.expiresAt, !Timestamp.isLater(expiry, than: at) { return }
        try forgetOtherID(incoming.id)
        try insert(incoming.versioned(index))
        try restoreLinks(of: incoming.id, at: at)
        report.changed += 1
    }

    private func takeArchive(_ id: String, at: String, _ report: inout PushReport) throws(StoreError) {
        let command = ArchiveCommand(ids: [try ownID(of: id)], reason: ArchiveEnd.toldReason, at: at)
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
