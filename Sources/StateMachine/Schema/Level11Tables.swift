/// The replicated tables and indexes of feature level 11, and the migration that creates them.
extension Table {
    static let ofLevel11: [Table] = [externalModels, recordVectors, recordCodes]

    static let level11Definitions: [String] = externalModelDefinitions + ownVectorDefinitions
}

extension ApplyContext {
    func addLevel11Tables() throws(StoreError) {
        for definition in Table.level11Definitions { try database.execute(definition) }
        // The feed reads new vectors through this index. Only a write of vectors updates it, always at its end.
        try database.execute("CREATE INDEX passages_changed ON passages (changed_index, row)")
        try database.execute(TextIndexChanges.journalDefinition)
        // No query uses this index, and every write would have to update it.
        try database.execute("DROP INDEX memories_version")
        try setSchemaVersion(meta.hasWordIndex ? Schema.level11AndWordsVersion : Schema.level11Version)
    }
}

extension Database {
    var hasLevel11Tables: Bool { schemaVersion >= Schema.level11Version }
}
