/// A leader that hears its followers late, and then nobody.
///
/// Its last answers arrive when the others are already about to elect another. Whoever counts a lease from the answer,
/// and not from the question, still believes to lead alone when that has happened. The evidence is what the proxy
/// delayed and held back.
public struct LateCutNemesis: Nemesis {
    public let name = "late-cut"
    public let summary = "answers reach the leader late, and then it is cut off"
    public let holdMilliseconds = 1_500...4_000
    /// Less than an election timeout, or the leader would step down by itself.
    private static let lateMilliseconds = 380
    private static let beforeCut = Duration.milliseconds(300)
    public init() {}

    public func problem(in bed: TestBed) async -> String? { needsProxy(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let proxy = bed.database.proxy, let leader = await bed.database.leader() else { return nil }
        let links = Link.around([leader], of: bed.database.nodes.count)
        guard !links.isEmpty else { return nil }
        await proxy.set(links.filter { $0.to == leader }, .late(Self.lateMilliseconds...Self.lateMilliseconds))
        await pause(Self.beforeCut)
        // What is on its way by now still arrives.
        return await PartitionNemesis.disturb(
            proxy, links, LinkRule(cut: .drop), [leader], ["late_ms": .integer(Int64(Self.lateMilliseconds))])
    }
}
