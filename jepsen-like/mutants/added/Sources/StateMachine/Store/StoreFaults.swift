/// What the bugs of `StoreMutant` do where leaving out a line is not enough.
///
/// This code runs only when its mutant is chosen. It must not end the process: a node with a bug has to go on, or no
/// client could notice.
enum StoreFaults {
    /// M27. The snapshot stays a sound database at the same position.
    static func removeSessions(fromSnapshot path: String, files: any StoreFiles) throws(StoreError) {
        let database = try Database(path: path, files: files, mode: .readWrite, cacheBytes: 1 << 20)
        // Only one file is sent: nothing may be left beside it.
        try database.setCheckpointsOnClose(true)
        try database.execute("DELETE FROM sessions")
    }

    /// M31 and M34, before a store is opened: its position falls one entry behind its content, so the log gives that entry
    /// again. Only for a write with an idempotency key, whose session bears its index: such an entry is never the first of
    /// its term, so the position keeps the right term. Nor does it go back to a snapshot's own entry, which the log no
    /// longer has.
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

    /// M32, before the first step of an install: the old state claims to be the snapshot. Only a crash before the switch
    /// shows it.
    static func adopt(_ position: InstalledPosition, by writer: Writer) throws(StoreError) {
        let directory = writer.generation.directory
        // Without this the node would find its log too short for its state, and refuse to start.
        try position.write(
            generationPath: directory.generationPath(writer.generation.number), files: directory.files)
        writer.context.meta.applied.index = position.index
        writer.context.meta.applied.term = position.term
        try writer.database.statement("BEGIN IMMEDIATE").run()
        // A node that had applied next to nothing would stop at the first command that wants the newer tables.
        try Migration.run(to: Schema.version, from: writer.context.meta.schemaVersion, in: writer.database)
        if !writer.context.meta.hasRules {
            for definition in Table.ruleDefinitions { try writer.database.execute(definition) }
        }
        if !writer.context.meta.hasKeys {
            for definition in Table.keyDefinitions { try writer.database.execute(definition) }
        }
        if !writer.context.meta.hasModels {
            for definition in Table.modelDefinitions { try writer.database.execute(definition) }
        }
        if !writer.context.meta.hasIntegrityRules {
            for definition in Table.integrityDefinitions { try writer.database.execute(definition) }
        }
        try writer.context.meta.write(writer.context.statements.updateMeta)
        try writer.database.statement("COMMIT").run()
        try writer.checkpoint()
    }
}

// M43: the same question without its filters, and what they would have let pass.

extension RecallQuery {
    /// nil when there is nothing to leave out.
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
        }
    }
}

extension SearchQuery {
    /// nil when there is nothing to leave out.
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
