/// A feature level says what a build or a cluster can do. It only ever grows.
public enum FeatureLevel {
    /// Every log begins at this level, with memories and registers.
    static let founding: UInt16 = 0
    /// This is the level of the first release: links, archive, governance, subscriptions and vectors.
    public static let baseline: UInt16 = 2
    /// This level adds the stream of changes, peers, callers, an agreed time, and the promises that apply keeps.
    public static let changes: UInt16 = 3
    /// This build follows every level up to this one.
    public static let max: UInt16 = 4
}
