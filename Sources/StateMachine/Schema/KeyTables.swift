/// The replicated tables of feature level 5, and the statements that create them.
extension Table {
    /// `body` is an encoded `AccessKey`.
    static let accessKeys = Table(
        24, "access_keys", key: ["id"], ["body"], move: .stays, export: .omitted, erase: .nothing)
    /// One row with the `KeyRing.Mode`, present once the first key has been created.
    static let keyMode = Table(25, "key_mode", key: ["one"], ["mode"], move: .stays, export: .omitted, erase: .nothing)
    /// The key that owns each subscription. The subscription is removed when that key expires or is revoked.
    static let keySubscriptions = Table(
        26, "key_subscriptions", key: ["subscription_id"], ["key_id"],
        move: .carried(with: .subscription, by: "subscription_id", order: 2), export: .omitted, erase: .nothing)
    /// The `Credential` of each log entry that has rows in the change stream.
    static let entryCredentials = Table(
        27, "askers", key: ["entry_index"], ["credential"], move: .stays, export: .omitted, erase: .nothing)
    /// The public keys of agents that sign.
    package static let signers = Table(
        28, "signers", key: ["name"], ["public_key", "revoked"],
        move: .stays, export: .list("signers"), erase: .nothing)
    package static let linkSignatures = Table(
        29, "link_signatures", key: ["source_id", "target_id", "relation"], ["signer", "signature"],
        move: .carried(with: .live, by: "source_id", order: 7), export: .list("link_signatures"), erase: .nothing)

    static let ofKeys = [accessKeys, keyMode, keySubscriptions, entryCredentials, signers, linkSignatures]

    static let keyDefinitions = [
        "CREATE TABLE access_keys (id INTEGER PRIMARY KEY, body BLOB NOT NULL)",
        "CREATE TABLE key_mode (one INTEGER PRIMARY KEY CHECK (one = 1), mode INTEGER NOT NULL)",
        "CREATE TABLE key_subscriptions (subscription_id TEXT PRIMARY KEY, key_id INTEGER NOT NULL) WITHOUT ROWID",
        "CREATE TABLE askers (entry_index INTEGER PRIMARY KEY, credential BLOB NOT NULL)",
        """
        CREATE TABLE signers (name TEXT PRIMARY KEY, public_key BLOB NOT NULL, revoked INTEGER NOT NULL) WITHOUT ROWID
        """,
        """
        CREATE TABLE link_signatures (
            source_id TEXT NOT NULL, target_id TEXT NOT NULL, relation TEXT NOT NULL, signer TEXT NOT NULL,
            signature BLOB NOT NULL, PRIMARY KEY (source_id, target_id, relation)) WITHOUT ROWID
        """,
    ]
}
