/// The replicated tables of feature level 8, and the statements that create them.
extension Table {
    /// When an id was last deleted (it has a tombstone) or revived (it has none), and which sender deleted it.
    static let presenceTimes = Table(
        40, "presence_times", key: ["id"], ["at", "sender"], move: .stays, export: .omitted, erase: .nothing)
    /// The newest row of an id, if `memories` holds something else because two ids claim one title.
    static let titleClaims = Table(
        41, "title_claims", key: ["id"], ["namespace", "title", "memory"], move: .stays, export: .omitted, erase: .text)
    /// The id under which each recent version of a text was written. Only a store with peers fills it.
    static let versionOwners = Table(
        42, "version_owners", key: ["fingerprint"], ["id", "is_first_hand", "number"],
        move: .stays, export: .omitted, erase: .nothing)
    /// The namespaces from which a memory with a non-UUID id was removed. In them, that id is never taken for an
    /// abbreviation of another id.
    package static let removedIDNamespaces = Table(
        46, "former_id_namespaces", key: ["id", "namespace"], [], move: .converted, export: .omitted, erase: .nothing)
    /// The parent that a namespace inherits instructions from, if an administrator of the parent has named it.
    /// A row grants access, so like API keys it is not exported.
    package static let namedParents = Table(
        47, "named_parents", key: ["namespace", "parent"], [],
        move: .carried(with: .standard, by: "namespace", order: 3), export: .omitted, erase: .nothing)

    static let ofLevel8 = [presenceTimes, titleClaims, versionOwners, removedIDNamespaces, namedParents]

    static let level8Definitions = [
        "CREATE TABLE presence_times (id TEXT PRIMARY KEY, at INTEGER NOT NULL, sender TEXT) WITHOUT ROWID",
        """
        CREATE TABLE title_claims (
            id TEXT PRIMARY KEY, namespace TEXT NOT NULL, title TEXT NOT NULL, memory BLOB NOT NULL)
        """,
        "CREATE INDEX title_claims_title ON title_claims (namespace, title)",
        """
        CREATE TABLE version_owners (
            fingerprint INTEGER PRIMARY KEY, id TEXT NOT NULL, is_first_hand INTEGER NOT NULL, number INTEGER NOT NULL)
        """,
        "CREATE INDEX version_owners_order ON version_owners (number)",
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
