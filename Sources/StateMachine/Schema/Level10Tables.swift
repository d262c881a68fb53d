/// The replicated tables of feature level 10, and the migration that creates them.
extension Table {
    static let ofLevel10 = ofRecords + [capacity]

    static let level10Definitions = recordDefinitions + [capacityDefinition]
}

extension ApplyContext {
    func addLevel10Tables() throws(StoreError) {
        for definition in Table.level10Definitions { try database.execute(definition) }
        try setSchemaVersion(meta.hasWordIndex ? Schema.level10AndWordsVersion : Schema.level10Version)
        try insert(.recordTotals, RecordTotals().values)
        try insert(.recordChangesRemoved, [.integer(1), .integer(0)])
    }
}

extension Database {
    var hasLevel10Tables: Bool { schemaVersion >= Schema.level10Version }
}
