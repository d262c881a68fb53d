import Randomness

/// Delays the followers' responses to the leader, then isolates the leader.
///
/// The last responses arrive when the followers are about to elect a new leader. A leader that measured its lease from
/// the response instead of the request would still consider the lease valid after that election. The evidence is the
/// number of messages that the proxy delayed or dropped.
public struct LateCutNemesis: Nemesis {
    public let name = "late-cut"
    public let summary = "responses to the leader are delayed, and then the leader is isolated"
    public let holdMilliseconds = 1_500...4_000
    /// Less than an election timeout, so that the leader does not step down.
    private static let lateMilliseconds = 380
    private static let beforeCut = Duration.milliseconds(300)
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsProxy(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let proxy = bed.database.proxy, let leader = await bed.database.leader() else { return nil }
        let links = Link.around([leader], of: bed.database.nodes.count)
        guard !links.isEmpty else { return nil }
        await proxy.set(links.filter { $0.to == leader }, .delayed(Self.lateMilliseconds...Self.lateMilliseconds))
        await pause(Self.beforeCut)
        // Messages that are already in flight still arrive.
        return await PartitionNemesis.disturb(
            proxy, links, LinkRule(cut: .drop), [leader], ["late_ms": .integer(Int64(Self.lateMilliseconds))])
    }
}
