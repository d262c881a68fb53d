/// The replicated tables of feature level 8, and the migration that creates them.
extension Table {
    /// The namespaces that a short id has left. In these it is never taken for the prefix of another id.
    static let formerIDNamespaces = Table(46, "former_id_namespaces", key: ["id", "namespace"], [])
    /// The parent of a standard, if a caller who could read it has named it.
    static let namedParents = Table(47, "named_parents", key: ["namespace", "parent"], [])

    static let ofIntegrity: [Table] = [formerIDNamespaces, namedParents]

    static let integrityDefinitions: [String] = [
        """
        CREATE TABLE former_id_namespaces (
            id TEXT NOT NULL COLLATE NOCASE, namespace TEXT NOT NULL, PRIMARY KEY (id, namespace)) WITHOUT ROWID
        """,
        """
        CREATE TABLE named_parents (
            namespace TEXT NOT NULL, parent TEXT NOT NULL, PRIMARY KEY (namespace, parent)) WITHOUT ROWID
        """,
    ]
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
