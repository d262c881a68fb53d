/// Implements the `StoreMutant` bugs that need more than skipping a line.
///
/// This code runs only when its mutant is enabled. It must not crash the process: clients can observe the bug only if
/// the node keeps running.
enum StoreFaults {
    /// M27: deletes the sessions from a snapshot, which remains a valid database at the same log position.
    static func removeSessions(fromSnapshot path: String, files: any StoreFiles) throws(StoreError) {
        let database = try Database(path: path, files: files, mode: .readWrite, cacheBytes: 1 << 20)
        // Only the database file is sent, so no changes may remain in its WAL.
        try database.setCheckpointsOnClose(true)
        try database.execute("DELETE FROM sessions")
    }

    /// M31 and M34: moves the applied index back by one before the store is opened, so that the last entry is applied
    /// again.
    ///
    /// This happens only if that entry is a write with an idempotency key, whose session records its index. Such an
    /// entry is never the first of its term, so the stored term stays correct. The index never moves back before an
    /// installed snapshot, whose entries are no longer in the log.
    static func stepBack(_ generation: Generation) throws(StoreError) {
        guard StoreMutant.appliesTwice || StoreMutant.reappliesAfterInstall else { return }
        let directory = generation.directory
        let installed = try InstalledPosition.read(
            generationPath: directory.generationPath(generation.number), files: directory.files)
        guard StoreMutant.appliesTwice || installed.index > 0 else { return }
        let database = try Database(
            path: generation.databasePath, files: directory.files, mode: .readWrite, cacheBytes: 1 << 20)
        try database.execute(
            """
            UPDATE meta SET applied_index = applied_index - 1
            WHERE applied_index > \(installed.index) AND applied_index IN (SELECT number FROM sessions)
            """)
    }

    /// M32: gives the old state the snapshot's log position before the installation starts. The bug is visible only
    /// after a crash before the switch to the new state.
    static func adopt(_ position: InstalledPosition, by writer: Writer) throws(StoreError) {
        let directory = writer.generation.directory
        // Otherwise the node would find its log too short for its state and refuse to start.
        try position.write(
            generationPath: directory.generationPath(writer.generation.number), files: directory.files)
        try writer.context.adopt(index: position.index, term: position.term)
        try writer.checkpoint()
    }
}

// M43: helpers to run a query without its filters and to apply the filters afterwards.

extension RecallQuery {
    /// The query without its namespace and tag filters, or nil if it has none.
    var withoutFilters: RecallQuery? {
        guard namespace != nil || !tags.isEmpty else { return nil }
        var wider = self
        wider.namespace = nil
        wider.tags = []
        return wider
    }

    func passes(_ memory: Memory) -> Bool {
        guard tags.allSatisfy({ tag in memory.tags.contains { $0.hasSameBytes(as: tag) } }) else { return false }
        guard let namespace else { return true }
        if memory.namespace.hasSameBytes(as: namespace) { return true }
        switch reach {
        case .exact: return false
        case .ancestors:
            return NamespacePath.isHierarchical(namespace)
                && NamespacePath.ancestors(namespace).contains { $0.hasSameBytes(as: memory.namespace) }
        case .subtree: return memory.namespace.utf8.starts(with: (namespace + "/").utf8)
        case .project:
            return NamespacePath.visible(fromProject: namespace).contains { $0.hasSameBytes(as: memory.namespace) }
        }
    }
}

extension SearchQuery {
    /// The query without its namespace and tag filters, or nil if it has none.
    var withoutFilters: SearchQuery? {
        guard namespace != nil || tag != nil else { return nil }
        var wider = self
        wider.namespace = nil
        wider.tag = nil
        return wider
    }

    func passes(_ memory: Memory) -> Bool {
        if let namespace, !memory.namespace.hasSameBytes(as: namespace) { return false }
        guard let tag else { return true }
        return memory.tags.contains { $0.hasSameBytes(as: tag) }
    }
}
