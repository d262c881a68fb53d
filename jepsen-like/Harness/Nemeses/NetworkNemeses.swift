// Network nemeses: partitions of various shapes, and unreliable links.
//
// The evidence is the traffic that the proxy or the packet filter affected.

import JSON
import Randomness

/// The topology of a partition.
enum PartitionShape: String, CaseIterable {
    /// One node is isolated, with a bias towards the leader.
    case isolate
    case halves
    /// Each node reaches a majority, and no two nodes reach the same one.
    case ring
    /// Two halves are separated, but one node can reach both.
    case bridge
    /// One node receives no messages.
    case oneWayIn
    /// One node's outgoing messages are lost.
    case oneWayOut

    /// Returns the links to cut.
    /// - Parameter first: The node that the shape singles out, if it singles one out.
    func links(_ count: Int, first: Int, _ rng: inout SplitMix64) -> Set<Link> {
        let others = (0..<count).filter { $0 != first }.shuffled(using: &rng)
        switch self {
        case .isolate: return Link.between([first], others)
        case .oneWayIn: return Set(others.map { Link($0, first) })
        case .oneWayOut: return Set(others.map { Link(first, $0) })
        case .halves:
            let side = [first] + others.prefix(count / 2 - (rng.chance(1, of: 2) ? 1 : 0))
            return Link.between(Array(side), others.filter { !side.contains($0) })
        case .bridge:
            let half = others.count / 2
            return Link.between(Array(others[..<half]), Array(others[half...]))
        case .ring:
            // The nodes form a ring, and each keeps links to just enough neighbours to form a majority.
            let circle = [first] + others
            let reach = (count / 2 + 1) / 2
            var cut: Set<Link> = []
            for left in 0..<count {
                for right in 0..<count where left != right {
                    let distance = min((left - right + count) % count, (right - left + count) % count)
                    if distance > reach { cut.insert(Link(circle[left], circle[right])) }
                }
            }
            return cut
        }
    }
}

/// Partitions the cluster, through the proxy or through packet filters in network namespaces.
public struct PartitionNemesis: Nemesis {
    public let name: String
    public let summary: String
    public let holdMilliseconds: ClosedRange<Int>
    /// Nil picks a random shape each time.
    private let shape: PartitionShape?

    public init() {
        name = "partition"
        summary = "the network is partitioned: one isolated node, halves, a ring, a bridge, or one direction only"
        holdMilliseconds = 1_000...7_000
        shape = nil
    }

    /// Creates a nemesis that always uses one shape, and holds it long enough to observe how an isolated node behaves.
    init(always shape: PartitionShape) {
        name = shape.rawValue
        summary = "the network is partitioned in a fixed shape: \(shape.rawValue)"
        holdMilliseconds = 4_500...5_500
        self.shape = shape
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let count = bed.database.nodes.count
        guard count > 1, let first = await Targets.one(bed, &rng) else { return nil }
        // With three nodes a ring cuts no link, and a bridge may only separate two followers, which exchange no
        // messages.
        let shapes = PartitionShape.allCases.filter { count > 3 || $0 != .ring && $0 != .bridge }
        let shape = shape ?? rng.pick(shapes)
        let links = shape.links(count, first: first, &rng)
        let detail: JSONValue = ["shape": .string(shape.rawValue)]
        if let namespaces = bed.mneme?.options.namespaces {
            try await namespaces.cut(links)
            let fault = InjectedFault(nodes: [first], detail: detail) { () async throws(HarnessError) in
                var dropped = 0
                for nodeIndex in 0..<count { dropped += try await namespaces.droppedPackets(at: nodeIndex) }
                try await namespaces.cut([])
                return dropped > 0 ? ["packets_dropped": .integer(Int64(dropped))] : nil
            }
            return Self.monitored(fault, shape, first, bed)
        }
        guard let proxy = bed.database.proxy else { return nil }
        // Another database's byte stream has no known message boundaries, so it can be held or reset but not dropped.
        let cuts: [LinkRule.Cut] = bed.mneme == nil ? [.hold, .reset] : [.drop, .hold, .reset, .halfOpen]
        let cut = bed.sabotage == .idlePartitions ? .open : rng.pick(cuts)
        let fault = await Self.disturb(
            proxy, links, LinkRule(cut: cut), [first], ["shape": .string(shape.rawValue), "by": .string(cut.rawValue)])
        return cut == .open ? fault : Self.monitored(fault, shape, first, bed)
    }

    /// Adds the check that a fully isolated Mneme node does not raise its term.
    private static func monitored(
        _ fault: InjectedFault, _ shape: PartitionShape, _ nodeIndex: Int, _ bed: TestBed
    ) -> InjectedFault {
        guard shape == .isolate, let mneme = bed.mneme else { return fault }
        return IsolatedTermCheck.monitored(fault, nodeIndex, mneme)
    }

    static func disturb(
        _ proxy: FaultProxy, _ links: Set<Link>, _ rule: LinkRule, _ nodes: [Int], _ detail: JSONValue
    ) async -> InjectedFault {
        let before = await proxy.counters()
        await proxy.set(Dictionary(uniqueKeysWithValues: links.map { ($0, rule) }))
        return InjectedFault(nodes: nodes, detail: detail) { () async throws(HarnessError) in
            let after = await proxy.counters()
            await proxy.set(Dictionary(uniqueKeysWithValues: links.map { ($0, .open) }))
            let disturbed = links.reduce(0) { $0 + (after[$1]?.disturbed ?? 0) - (before[$1]?.disturbed ?? 0) }
            return disturbed > 0 ? ["messages_disturbed": .integer(Int64(disturbed))] : nil
        }
    }
}

/// Delays, drops, duplicates, reorders and corrupts messages on the links of one node or of all nodes.
public struct FlakyLinkNemesis: Nemesis {
    public let name = "slow"
    public let summary = "messages are delayed, dropped, duplicated, reordered or corrupted"
    public let holdMilliseconds = 2_000...8_000
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? {
        bed.database.proxy == nil ? "needs the proxy, which this run does not use" : nil
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let proxy = bed.database.proxy, let first = await Targets.one(bed, &rng) else { return nil }
        let count = bed.database.nodes.count
        let isAll = rng.chance(1, of: 2)
        let links = (0..<count).flatMap { from in (0..<count).map { Link(from, $0) } }
            .filter { $0.from != $0.to && (isAll || $0.from == first || $0.to == first) }
        var rule = LinkRule.flaky
        if rng.chance(1, of: 3) { rule.delayMilliseconds = 50...400 }
        // A corrupted message closes its connection, so a low rate is enough.
        if rng.chance(1, of: 3) { rule.corruptedPerMille = 3 }
        return await PartitionNemesis.disturb(proxy, Set(links), rule, [first], ["all": .bool(isAll)])
    }
}
