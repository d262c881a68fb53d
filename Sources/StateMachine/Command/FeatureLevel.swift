/// What builds and clusters can do, as numbers that only grow.
public enum FeatureLevel {
    /// Every log begins at this level, with memories and registers.
    static let founding: UInt16 = 0
    /// The tables beside the memories, and the commands about them.
    public static let tables: UInt16 = 2
    /// The stream of changes, peers, who asked for a command, a time that the nodes agree on, and promises kept by apply.
    public static let changes: UInt16 = 3
    /// Of this build.
    public static let max: UInt16 = 3
}
