/// The replicated tables and indexes of feature level 11, and the migration that creates them.
extension Table {
    static let ofLevel11: [Table] = []

    static let level11Definitions: [String] = []
}

extension ApplyContext {
    func addLevel11Tables() throws(StoreError) {
        for definition in Table.level11Definitions { try database.execute(definition) }
        try setSchemaVersion(meta.hasWordIndex ? Schema.level11AndWordsVersion : Schema.level11Version)
    }
}

extension Database {
    var hasLevel11Tables: Bool { schemaVersion >= Schema.level11Version }
}
