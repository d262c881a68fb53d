/// A feature level says what a build or a cluster can do. It only ever grows.
public enum FeatureLevel {
    /// Every log begins at this level, with memories and registers.
    static let founding: UInt16 = 0
    /// This is the level of the first release: links, archive, governance, subscriptions and vectors.
    public static let baseline: UInt16 = 2
    /// This level adds the stream of changes, peers, callers, an agreed time, and the promises that apply keeps.
    public static let changes: UInt16 = 3
    /// This level adds the terms of a request, policy and visibility at every door, set lives, and the past of links.
    public static let rules: UInt16 = 4
    /// This level adds keys with their rights, the credential of a command, and signatures.
    public static let keys: UInt16 = 5
    /// This level adds the cluster's embedding model, the passages of long memories, and vectors of 16-bit floats.
    public static let models: UInt16 = 6
    // Level 7 adds the log's dictionary, and nothing to the store.
    /// This level adds the apply rules that keep peers, clocks and other teams from destroying or exposing data.
    public static let integrity: UInt16 = 8
    /// This build follows every level up to this one.
    public static let max = integrity
}
