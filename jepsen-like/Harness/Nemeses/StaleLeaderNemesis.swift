import JSON
import Randomness

/// The sides of the partition in a `stale-leader` fault.
struct StaleSides: Hashable, Sendable {
    var leader: Int
    /// The minority that stays connected to the old leader and is cut off from the other nodes.
    var companions: [Int]
    /// The majority that elects a new leader.
    var others: [Int]

    /// - Returns: Nil if the cluster is too small to form a majority without the leader.
    init?(count: Int, leader: Int, _ rng: inout SplitMix64) {
        let majority = count / 2 + 1
        let rest = (0..<count).filter { $0 != leader }.shuffled(using: &rng)
        guard rest.count >= majority else { return nil }
        self.leader = leader
        others = rest.prefix(majority).sorted()
        companions = rest.dropFirst(majority).sorted()
    }

    /// The links that carry the majority's responses to the old leader.
    var responseLinks: Set<Link> { Set(others.map { Link($0, leader) }) }
    /// The links to cut. The companions must not learn of the new term either, or they would pass it on to the old
    /// leader.
    var severed: Set<Link> { Set(others.map { Link(leader, $0) }).union(Link.between(companions, others)) }
}

/// Feeds a leader delayed responses while a majority elects a new leader.
///
/// A nemesis that makes a leader believe that it still leads after the other nodes have replaced it.
///
/// A leader steps down when it gets no responses from a majority for an election timeout. Here the majority's responses
/// are delayed more and more, so that several seconds of them are still in flight when the links are cut:
///  1. The delay of the followers' responses grows gradually, without a gap.
///  2. The leader's messages are dropped. The followers elect a new leader, which accepts writes.
///  3. The old leader keeps receiving old responses for more than a second. It must not serve stale data in that time.
///
/// No delayed message may be delivered after the fault is healed.
public struct StaleLeaderNemesis: Nemesis {
    public let name = "stale-leader"
    public let summary = "a leader keeps receiving delayed responses while the other nodes elect a new leader"
    /// The new leader's first message reaches the old leader after about three seconds.
    public let holdMilliseconds = 3_400...3_600
    private static let latestMilliseconds = 2_500
    private static let stepMilliseconds = 100
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let count = bed.database.nodes.count
        guard let proxy = bed.database.proxy, Targets.running(bed).count == count,
            let leader = await bed.database.leader(), let sides = StaleSides(count: count, leader: leader, &rng)
        else { return nil }
        let before = await proxy.disturbed(on: sides.responseLinks.union(sides.severed))
        // Raise the delay gradually. A single step would leave the leader without responses for more than an election
        // timeout.
        for late in stride(from: Self.stepMilliseconds, through: Self.latestMilliseconds, by: Self.stepMilliseconds) {
            await proxy.set(sides.responseLinks, .delayed(late...late))
            await pause(.milliseconds(Self.stepMilliseconds))
        }
        guard await bed.database.leader() == leader else {
            await proxy.resetAndHeal(sides.responseLinks)
            return nil
        }
        await proxy.set(sides.severed, LinkRule(cut: .drop))
        let monitor = Task { await Self.seesTwoLeaders(bed.database) }
        let detail: JSONValue = ["late_ms": .integer(Int64(Self.latestMilliseconds))]
        return InjectedFault(nodes: [leader] + sides.companions, detail: detail) { () async throws(HarnessError) in
            let successor = await bed.database.awaitLeader(among: sides.others, within: .seconds(10))
            monitor.cancel()
            let hadTwo = await monitor.value
            let disturbed = await proxy.disturbed(on: sides.responseLinks.union(sides.severed)) - before
            await proxy.set(sides.severed, .open)
            await proxy.resetAndHeal(sides.responseLinks)
            guard disturbed > 0, successor != nil else { return nil }
            return ["messages_disturbed": .integer(Int64(disturbed)), "two_leaders_at_once": .bool(hadTwo)]
        }
    }

    /// Polls until two nodes claim leadership in different terms, or until the task is cancelled.
    private static func seesTwoLeaders(_ database: any Database) async -> Bool {
        repeat {
            let leading = await database.statuses().compactMap(\.self).filter(\.isLeader)
            if Set(leading.map(\.term)).count > 1 { return true }
        } while await pause(.milliseconds(100))
        return false
    }
}
