// Faults between nodes: links cut in every shape, and links that are merely bad.
//
// The evidence is what the proxy or the packet filter kept from arriving.

import JSON

/// Which links a partition cuts.
enum PartitionShape: String, CaseIterable {
    /// One node alone; the leader more often than others.
    case isolate
    case halves
    /// Each node sees a majority, no two the same.
    case ring
    /// Two halves that one node belongs to both of.
    case bridge
    /// One node hears nobody.
    case oneWayIn
    /// One node is heard by nobody.
    case oneWayOut

    /// - Parameter first: the node that the shape is about, where it is about one.
    func links(_ count: Int, first: Int, _ dice: inout Dice) -> Set<Link> {
        let others = (0..<count).filter { $0 != first }.shuffled(using: &dice)
        switch self {
        case .isolate: return Link.between([first], others)
        case .oneWayIn: return Set(others.map { Link($0, first) })
        case .oneWayOut: return Set(others.map { Link(first, $0) })
        case .halves:
            let side = [first] + others.prefix(count / 2 - (dice.chance(1, of: 2) ? 1 : 0))
            return Link.between(Array(side), others.filter { !side.contains($0) })
        case .bridge:
            let half = others.count / 2
            return Link.between(Array(others[..<half]), Array(others[half...]))
        case .ring:
            // In a circle each keeps the neighbours that make a majority with it.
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

public struct PartitionNemesis: Nemesis {
    public let name: String
    public let summary: String
    public let holdMilliseconds: ClosedRange<Int>
    /// nil: another one each time.
    private let shape: PartitionShape?

    public init() {
        name = "partition"
        summary = "links between nodes are cut: one node alone, halves, a ring, a bridge, one direction"
        holdMilliseconds = 1_000...7_000
        shape = nil
    }

    /// The same shape each time, for long enough to see what a node does that is left alone.
    init(always shape: PartitionShape) {
        name = shape.rawValue
        summary = "links are cut in one shape: \(shape.rawValue)"
        holdMilliseconds = 4_500...5_500
        self.shape = shape
    }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let count = bed.database.nodes.count
        guard count > 1, let first = await Targets.one(bed, &dice) else { return nil }
        // Of three nodes a ring cuts nothing, and a bridge may cut two followers, who have nothing to say to each other.
        let shapes = PartitionShape.allCases.filter { count > 3 || $0 != .ring && $0 != .bridge }
        let shape = shape ?? dice.pick(shapes)
        let links = shape.links(count, first: first, &dice)
        let detail: JSONValue = ["shape": .string(shape.rawValue)]
        if let namespaces = bed.mneme?.options.namespaces {
            try await namespaces.cut(links)
            let strike = Strike(nodes: [first], detail: detail) { () async throws(HarnessError) in
                var dropped = 0
                for place in 0..<count { dropped += try await namespaces.droppedPackets(at: place) }
                try await namespaces.cut([])
                return dropped > 0 ? ["packets_dropped": .integer(Int64(dropped))] : nil
            }
            return Self.watched(strike, shape, first, bed)
        }
        guard let proxy = bed.database.proxy else { return nil }
        // Of a stream that is not ours nothing can be left out: it is held back.
        let cuts: [LinkRule.Cut] = bed.mneme == nil ? [.hold, .reset] : [.drop, .hold, .reset, .halfOpen]
        let cut = bed.sabotage == .idlePartitions ? .open : dice.pick(cuts)
        let strike = await Self.disturb(
            proxy, links, LinkRule(cut: cut), [first], ["shape": .string(shape.rawValue), "by": .string(cut.rawValue)])
        return cut == .open ? strike : Self.watched(strike, shape, first, bed)
    }

    /// A node that is quite alone is watched: it has a promise to keep.
    private static func watched(_ strike: Strike, _ shape: PartitionShape, _ place: Int, _ bed: TestBed) -> Strike {
        guard shape == .isolate, let mneme = bed.mneme else { return strike }
        return LoneTerm.watched(strike, place, mneme)
    }

    static func disturb(
        _ proxy: FaultProxy, _ links: Set<Link>, _ rule: LinkRule, _ nodes: [Int], _ detail: JSONValue
    ) async -> Strike {
        let before = await proxy.counters()
        await proxy.set(Dictionary(uniqueKeysWithValues: links.map { ($0, rule) }))
        return Strike(nodes: nodes, detail: detail) { () async throws(HarnessError) in
            let after = await proxy.counters()
            await proxy.set(Dictionary(uniqueKeysWithValues: links.map { ($0, .open) }))
            let disturbed = links.reduce(0) { $0 + (after[$1]?.disturbed ?? 0) - (before[$1]?.disturbed ?? 0) }
            return disturbed > 0 ? ["messages_disturbed": .integer(Int64(disturbed))] : nil
        }
    }
}

public struct PoorLinkNemesis: Nemesis {
    public let name = "slow"
    public let summary = "messages are late, lost, doubled, out of order or damaged"
    public let holdMilliseconds = 2_000...8_000
    public init() {}

    public func problem(in bed: TestBed) async -> String? {
        bed.database.proxy == nil ? "needs the proxy, which this run does without" : nil
    }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let proxy = bed.database.proxy, let first = await Targets.one(bed, &dice) else { return nil }
        let count = bed.database.nodes.count
        let isAll = dice.chance(1, of: 2)
        let links = (0..<count).flatMap { from in (0..<count).map { Link(from, $0) } }
            .filter { $0.from != $0.to && (isAll || $0.from == first || $0.to == first) }
        var rule = LinkRule.poor
        if dice.chance(1, of: 3) { rule.delayMilliseconds = 50...400 }
        // A damaged message ends its connection, so a few are enough.
        if dice.chance(1, of: 3) { rule.corruptedPerMille = 3 }
        return await PartitionNemesis.disturb(proxy, Set(links), rule, [first], ["all": .bool(isAll)])
    }
}
