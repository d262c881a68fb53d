// Migrates the tables from one feature level to the next, at the same log index on every replica.
//
// A migration runs in the transaction of the entry that raises the level, so it is atomic and snapshots include it. It
// must never run at any other time, such as at startup, or replicas would differ at the same index.

extension ApplyContext {
    /// Takes the steps up to a feature level that the store has not taken yet.
    func migrate(toLevel level: UInt16) throws(StoreError) {
        for step in SchemaStep.allCases where step.definition.level <= level && !meta.has(step) {
            for statement in step.definition.statements { try database.execute(statement) }
            // Released logs fix two details of the digest: an entry that reaches both level 2 and level 3 adds only
            // the later version, and level 3 rewrites rows before it adds its version.
            if step == .baseline, level >= FeatureLevel.changeStream { continue }
            try setSchemaVersion(step.rawValue + (meta.hasWordIndex ? 1 : 0))
            if step == .changeStream { try normalizeAuxiliaryTables() }
            if step == .accessesAreSeparate { statements = try ApplyStatements(database) }
            digest.migrated(to: meta.schemaVersion)
            try prepareRows(for: step)
        }
    }

    private func prepareRows(for step: SchemaStep) throws(StoreError) {
        switch step {
        case .changeStream:
            try loadChangeStreamState()
            try beginRowMigration()
        case .history: try removeEarlierCopies()
        case .records:
            try insert(.recordTotals, RecordTotals().values)
            try insert(.recordChangesRemoved, [.integer(1), .integer(0)])
        case .historyFixes: try exemptEarlierHistory()
        case .notesTrimmedRemovals: try noteEarlierTrimming()
        default: break
        }
    }

    /// The caller must also add the version to the digest.
    func setSchemaVersion(_ version: Int64) throws(StoreError) {
        try database.execute("UPDATE meta SET schema_version = \(version) WHERE one = 1")
        meta.schemaVersion = version
        database.schemaVersion = version
    }
}
