/// From the tables of one feature level to those of the next, at the same index on every replica.
///
/// A migration runs inside the transaction of the entry that raised the level, so a replica has all of it or none, and
/// a snapshot carries it. It must never run at another moment, such as a start, or replicas would differ at one index.
enum Migration {
    /// The schema that commands of a feature level need.
    static func schemaVersion(featureLevel: UInt16) -> Int64 {
        if featureLevel >= FeatureLevel.changes { return Schema.changesVersion }
        return BaselineSchema.version(for: featureLevel)
    }

    /// Does nothing when the store is there already.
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
