/// What the cases do to messages between nodes.
///
/// The fault proxy does the work. Each link has a direction.
extension CaseStage {
    /// Nothing passes between the two sides any more, in either direction.
    func cut(_ left: [CaseNode], from right: [CaseNode]) async {
        var links: [Link] = []
        for one in left {
            for other in right { links += [Link(one.place, other.place), Link(other.place, one.place)] }
        }
        await set(links, LinkRule(cut: .drop))
    }

    /// One node alone.
    func isolate(_ node: CaseNode) async { await cut([node], from: nodes.filter { $0.place != node.place }) }

    /// Messages in this direction are lost.
    func drop(from: CaseNode, to: CaseNode) async { await set([Link(from.place, to.place)], LinkRule(cut: .drop)) }

    /// Messages in this direction wait, and arrive late when the links are healed.
    func hold(from: CaseNode, to: CaseNode) async { await set([Link(from.place, to.place)], LinkRule(cut: .hold)) }

    /// Every message takes this long, so that requests to two nodes are under way together.
    func slowDown(milliseconds: Int) async {
        var rule = LinkRule()
        rule.delayMilliseconds = milliseconds...milliseconds
        await set(nodes.flatMap { one in nodes.map { Link(one.place, $0.place) } }.filter { $0.from != $0.to }, rule)
    }

    func heal() async { await mneme.proxy?.healAll() }

    /// Messages that got through in this direction since the cluster was started.
    func passed(from: CaseNode, to: CaseNode) async -> Int {
        await mneme.proxy?.counters()[Link(from.place, to.place)]?.forwarded ?? 0
    }

    private func set(_ links: [Link], _ rule: LinkRule) async {
        await mneme.proxy?.set(Dictionary(uniqueKeysWithValues: links.map { ($0, rule) }))
    }
}
