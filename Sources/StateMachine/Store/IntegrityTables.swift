/// The replicated tables of feature level 8, and the migration that creates them.
extension Table {
    static let ofIntegrity: [Table] = []

    static let integrityDefinitions: [String] = []
}

extension ApplyContext {
    func addIntegrityTables() throws(StoreError) {
        for definition in Table.integrityDefinitions { try database.execute(definition) }
        try setSchemaVersion(meta.hasWords ? Schema.integrityAndWordsVersion : Schema.integrityVersion)
    }
}

extension Database {
    var hasIntegrityTables: Bool { schemaVersion >= Schema.integrityVersion }
}
