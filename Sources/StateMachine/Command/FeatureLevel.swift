/// The feature levels, which say which commands and apply rules a build or a cluster supports. A cluster's level never
/// decreases.
public enum FeatureLevel {
    /// Level 0, at which every log begins: memories and registers.
    static let initial: UInt16 = 0
    /// Level 2, that of the first release: links, archive, governance, subscriptions and vectors.
    public static let baseline: UInt16 = 2
    /// Level 3 adds the change stream, peers, caller names, and the agreed time. Its apply rules preserve TTLs, version
    /// conditions and policies where ai-memory v0.6.3 and lower levels lose them (docs/internals/state-machine.md).
    public static let changeStream: UInt16 = 3
    /// Level 4 adds `CommandOptions`, policy and visibility checks for every command, explicit expiries, and link
    /// history.
    public static let policyEnforcement: UInt16 = 4
    /// Level 5 adds access keys with their permissions, command credentials, and signatures.
    public static let accessKeys: UInt16 = 5
    /// Level 6 adds the cluster-wide embedding model, passages of long memories, and vectors of 16-bit floats.
    public static let embeddingModels: UInt16 = 6
    // Level 7 adds the log's compression dictionary and does not change the store.
    /// Level 8 adds reversible peer merges and corrected rules for the agreed time and access keys. They prevent peers,
    /// wrong clocks and other teams from destroying or exposing data.
    public static let mergeAndAuthFixes: UInt16 = 8
    /// Level 9 adds history with its retention, erasure, leases, subtree policies and updates that wait for approval.
    public static let history: UInt16 = 9
    /// Level 10 adds records.
    public static let records: UInt16 = 10
    /// Level 11 adds external embedding models, callers' own vectors on records, and indexing of text in batches.
    public static let externalVectors: UInt16 = 11
    /// Level 12 adds fleets: shards that own subtrees, moves between them, and settings that hold on every shard.
    public static let fleet: UInt16 = 12
    /// Level 13 adds a total limit on history, and corrects the rules of undo, erasure, policies and `remember`.
    public static let historyFixes: UInt16 = 13
    /// Level 14 adds the rules of `ApplyRule`: which texts are one fact, which of them is current, and how long it lives.
    public static let facts: UInt16 = 14
    /// Level 15 corrects how rows from peers and imports are merged. `ApplyRule` lists its rules.
    public static let mergeFixes: UInt16 = 15
    /// Level 16 makes apply read JSON without SQLite, whose results differ between its versions. It also lets apply copy
    /// the fields that a correction inherits, and stores the vectors that come with a write as passages.
    public static let portableJSON: UInt16 = 16
    /// Level 17 records whether a purge or an erasure has left the audit log, and makes both hold at Mneme peers.
    public static let removals: UInt16 = 17
    /// Level 18 trims the history only up to the time of the command, which the leader has reason to trust.
    public static let trustedTime: UInt16 = 18
    /// From this level on, every node centres the vectors of an external model whose tag says so.
    public static let centring = removals
    /// The lowest level at which a node serves, which is that of the last release. Only Raft and apply work below it.
    public static let min = removals
    /// The highest level that this build supports.
    public static let max = trustedTime
}
