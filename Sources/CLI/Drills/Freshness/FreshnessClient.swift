import Client
import JSON

/// One client of the freshness drill. It writes its own memories, tracks their expected state and checks recalls
/// against that state.
///
/// No other client writes to these memories, so the client knows exactly what a recall must find. If a write's outcome
/// is unknown, the client stops querying for that memory.
struct FreshnessClient: Sendable {
    static let namespaces = ["fresh", "fresh/left", "fresh/left/deep", "fresh/right", "crisp"]
    static let tiers = ["short", "mid", "long"]
    static let tags = ["red", "green", "blue", "amber"]

    let number: Int
    let wire: FreshnessWire
    let ledger: FreshnessLedger
    let embeds: Bool
    var random: SeededGenerator
    var texts: FreshnessTexts
    /// The IDs of the memories known to exist. Unlike the keys of `own`, their order depends only on the random
    /// choices.
    private(set) var ids: [String] = []
    private(set) var own: [String: FreshnessMemory] = [:]
    /// The IDs of the memories known to be deleted.
    private(set) var gone: Set<String> = []
    var archived: [FreshnessMemory] = []
    private(set) var round = 0

    init(number: Int, wire: FreshnessWire, ledger: FreshnessLedger, embeds: Bool, seed: UInt64) {
        self.number = number
        self.wire = wire
        self.ledger = ledger
        self.embeds = embeds
        random = SeededGenerator(seed: seed &* 1_000_003 &+ UInt64(number))
        texts = FreshnessTexts(client: number)
    }

    mutating func run(rounds: Int) async {
        while round < rounds, !Task.isCancelled {
            round += 1
            await playRound()
            ledger.endRound()
        }
    }

    // MARK: tracked memories

    /// A completed write and the node that handled it, kept for the report of a failed check.
    struct Done: Sendable {
        var request: ClientRequest
        var place: Int
        var reply: FreshnessWire.Reply
    }

    mutating func keep(_ memory: FreshnessMemory) {
        if own[memory.id] == nil { ids.append(memory.id) }
        own[memory.id] = memory
        gone.remove(memory.id)
    }

    /// Stops tracking a memory, so that nothing more is expected of it.
    mutating func drop(_ id: String) {
        if let index = ids.firstIndex(of: id) { ids.remove(at: index) }
        own[id] = nil
        gone.remove(id)
    }

    /// Records that the deletion of a memory was acknowledged.
    mutating func bury(_ memory: FreshnessMemory) {
        drop(memory.id)
        gone.insert(memory.id)
        ledger.bury(memory.text.content)
    }

    mutating func anyMemory() -> FreshnessMemory? {
        guard !ids.isEmpty else { return nil }
        return own[ids[random.below(ids.count)]]
    }

    /// Picks two different nodes at random: one for the write and one for the recall.
    mutating func twoNodes() -> (writing: Int, asked: Int) {
        let writing = random.below(wire.nodes)
        return (writing, other(than: writing))
    }

    mutating func other(than index: Int) -> Int { (index + 1 + random.below(wire.nodes - 1)) % wire.nodes }

    // MARK: queries

    /// Builds a random query for which this memory is the best match.
    mutating func question(about memory: FreshnessMemory) -> FreshnessQuestion {
        var query = FreshnessQuestion(context: memory.text.content, ranking: .default)
        if embeds, random.chance(50) {
            query.context = memory.text.whole
            query.ranking = .vector
        } else if random.chance(40) {
            var words = memory.text.words.filter { $0 != memory.text.mark }
            words.shuffle(using: &random)
            query.context = (words.prefix(words.count / 2) + [memory.text.mark]).joined(separator: " ")
        } else if random.chance(20) {
            query.context = memory.text.mark
            query.ranking = .keyword
        }
        filter(&query, memory)
        return query
    }

    /// Builds a query for which the deleted or replaced `text` used to be the best match.
    mutating func question(after text: FreshnessText, of memory: FreshnessMemory) -> FreshnessQuestion {
        var query = FreshnessQuestion(context: text.content, ranking: .default)
        if embeds, random.chance(50) {
            query.context = text.whole
            query.ranking = .vector
        }
        if random.chance(50) { filter(&query, memory) }
        return query
    }

    /// In half of the calls, adds random filters that the memory passes.
    private mutating func filter(_ query: inout FreshnessQuestion, _ memory: FreshnessMemory) {
        guard random.chance(50) else { return }
        if random.chance(50) {
            query.namespace = memory.namespace
            let top = memory.namespace.prefix { $0 != "/" }
            if random.chance(50) {
                query.namespace = String(top)
                query.reachesSubtree = true
            }
        }
        if random.chance(40) { query.tag = memory.tags[random.below(memory.tags.count)] }
        if random.chance(40) { query.tier = memory.tier }
    }

    /// Sends a recall to one node and records every fault in the result.
    /// - Parameters:
    ///   - wanted: The memory that must be in the result, if any.
    ///   - done: The preceding write, which is quoted in fault reports.
    mutating func ask(
        _ query: FreshnessQuestion, through index: Int, wanted: FreshnessMemory?, after done: Done?
    ) async {
        let removalCount = ledger.burials
        let request = query.request(wire.consistency)
        let reply = await wire.send(request, to: index)
        let details = tale(request, index, reply, after: done)
        guard case .answered(let status, let body, _) = reply.answer else { return ledger.unknown(details) }
        ledger.recalled(byMeaning: query.ranking == .vector, microseconds: reply.microseconds)
        guard status == 200, let rows = body["memories"]?.arrayValue else {
            return ledger.fault(.wrong, "\(FreshnessFault.Kind.wrong.rawValue): a recall was rejected\n\(details)")
        }
        let ledger = ledger
        let checker = FreshnessJudge(
            question: query, wanted: wanted, own: own, gone: gone,
            isBuried: { ledger.isBuried($0, before: removalCount) })
        let hits = rows.compactMap(MemoryRecord.init)
        let faults = checker.faults(in: hits)
        guard !faults.isEmpty else { return }
        let later = await sightings(faults, request, asked: index, wrote: done?.place)
        for fault in faults {
            ledger.fault(fault.kind, "\(fault.kind.rawValue) of \(fault.id): \(fault.reason)\n\(details)\(later)")
            // Report each memory only once. After a fault its state is unknown, so stop tracking it.
            if let hit = hits.first(where: { $0.id == fault.id }) { ledger.exhume(hit.content) }
            drop(fault.id)
        }
    }

    /// Repeats the recall and reports whether the affected memories are found now, which distinguishes a delay from a
    /// loss.
    private func sightings(
        _ faults: [FreshnessFault], _ request: ClientRequest, asked: Int, wrote: Int?
    ) async -> String {
        var lines = ""
        for index in [asked, wrote ?? asked, asked] {
            let reply = await wire.send(request, to: index)
            guard case .answered(_, let body, _) = reply.answer else { continue }
            let ids = Set((body["memories"]?.arrayValue ?? []).compactMap { $0["id"]?.stringValue })
            let seen = faults.map { "\($0.id) \(ids.contains($0.id) ? "found" : "not found")" }
            lines += "\n  again through \(wire.client.endpoints[index]): \(seen.joined(separator: ", "))"
        }
        return lines
    }

    private static let answerCharactersMax = 4_000

    /// Formats a request, its response and any preceding write for a fault report.
    func tale(_ request: ClientRequest, _ index: Int, _ reply: FreshnessWire.Reply, after done: Done? = nil) -> String {
        var text = "  client \(number), round \(round)"
        if let done {
            text += "\n  through \(wire.client.endpoints[done.place]): \(done.request.summary)"
            text += "\n    response: \(done.reply.text)"
        }
        text += "\n  through \(wire.client.endpoints[index]): \(request.summary)"
        return text + "\n    response: \(reply.text.prefix(Self.answerCharactersMax))"
    }
}
