/// The replicated tables and indexes of feature level 11, and the statements that create them.
extension Table {
    static let ofLevel11: [Table] = [externalModels, recordVectors, recordCodes]

    static let level11Definitions: [String] =
        externalModelDefinitions + ownVectorDefinitions + [
            // The feed reads new vectors through this index. Only a write of vectors updates it, always at its end.
            "CREATE INDEX passages_changed ON passages (changed_index, row)",
            TextIndexChanges.journalDefinition,
            // No query uses this index, and every write would have to update it.
            "DROP INDEX memories_version",
        ]
}
