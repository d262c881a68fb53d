/// Network faults for the named cases. They are injected by the fault proxy, separately for each direction.
extension CaseFixture {
    /// Drops all messages between the two sides, in both directions.
    func cut(_ left: [CaseNode], from right: [CaseNode]) async {
        var links: [Link] = []
        for one in left {
            for other in right { links += [Link(one.index, other.index), Link(other.index, one.index)] }
        }
        await set(links, LinkRule(cut: .drop))
    }

    /// Cuts one node off from all others.
    func isolate(_ node: CaseNode) async { await cut([node], from: nodes.filter { $0.index != node.index }) }

    /// Drops messages in this direction.
    func drop(from: CaseNode, to: CaseNode) async { await set([Link(from.index, to.index)], LinkRule(cut: .drop)) }

    /// Holds messages in this direction, and delivers them when the links are healed.
    func hold(from: CaseNode, to: CaseNode) async { await set([Link(from.index, to.index)], LinkRule(cut: .hold)) }

    /// Delays every message, so that requests to two nodes overlap.
    func slowDown(milliseconds: Int) async {
        var rule = LinkRule()
        rule.delayMilliseconds = milliseconds...milliseconds
        await set(nodes.flatMap { one in nodes.map { Link(one.index, $0.index) } }.filter { $0.from != $0.to }, rule)
    }

    func heal() async { await mneme.proxy?.healAll() }

    /// Returns the number of messages forwarded in this direction since the cluster started.
    func forwarded(from: CaseNode, to: CaseNode) async -> Int {
        await mneme.proxy?.counters()[Link(from.index, to.index)]?.forwarded ?? 0
    }

    private func set(_ links: [Link], _ rule: LinkRule) async {
        await mneme.proxy?.set(Dictionary(uniqueKeysWithValues: links.map { ($0, rule) }))
    }
}
