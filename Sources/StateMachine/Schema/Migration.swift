/// Migrates the tables from one feature level to the next, at the same log index on every replica.
///
/// A migration runs in the transaction of the entry that raises the level, so it is atomic and snapshots include it. It
/// must never run at any other time, such as at startup, or replicas would differ at the same index.
enum Migration {
    /// The schema that commands of a feature level need.
    static func schemaVersion(featureLevel: UInt16) -> Int64 {
        if featureLevel >= FeatureLevel.changeStream { return Schema.changesVersion }
        return BaselineSchema.version(for: featureLevel)
    }

    /// Creates the missing tables up to `version`. It does nothing if the store already has that version.
    static func run(to version: Int64, from found: Int64, in database: Database) throws(StoreError) {
        guard found < version else { return }
        if found < BaselineSchema.version {
            for definition in BaselineSchema.stepDefinitions { try database.execute(definition) }
        }
        if found < Schema.changesVersion, version >= Schema.changesVersion {
            for definition in Table.changeDefinitions { try database.execute(definition) }
        }
        try database.execute("UPDATE meta SET schema_version = \(version) WHERE one = 1")
        database.schemaVersion = version
    }
}
