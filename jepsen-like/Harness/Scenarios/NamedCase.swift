/// The interleavings that break a store in which the last writer wins, by name.
///
/// S1 to S24 are the faults of ai-memory v0.6.3 when several nodes share their memories. Each case brings about the
/// same situation here and demands what a log in one order promises.
public struct NamedCase: Sendable {
    /// S1 to S24 and S14b, or D1 to D6 for a damaged disk.
    public let number: String
    public let title: String
    /// What v0.6.3 does in this situation, in a few words.
    public let before: String
    /// Nodes that found the cluster.
    let founders: Int
    /// Nodes that can join it.
    let joiners: Int
    /// Clocks can be set and power can be cut.
    let hasShims: Bool
    let play: @Sendable (CaseStage) async throws(CaseFailure) -> Void

    init(
        _ number: String, _ title: String, before: String, founders: Int = 3, joiners: Int = 0, hasShims: Bool = false,
        play: @escaping @Sendable (CaseStage) async throws(CaseFailure) -> Void
    ) {
        self.number = number
        self.title = title
        self.before = before
        self.founders = founders
        self.joiners = joiners
        self.hasShims = hasShims
        self.play = play
    }

    public static let all = updates + deletes + acknowledgements + catchingUp + operations + partitions + damage
}
