import Client
import JSON
import Randomness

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
    let connection: FreshnessConnection
    let ledger: FreshnessLedger
    let embeds: Bool
    var random: SplitMix64
    var texts: FreshnessTexts
    /// The IDs of the memories known to exist. Unlike the keys of `own`, their order depends only on the random
    /// choices.
    private(set) var ids: [String] = []
    private(set) var own: [String: FreshnessMemory] = [:]
    /// The IDs of the memories known to be deleted.
    private(set) var deletedIDs: Set<String> = []
    var archived: [FreshnessMemory] = []
    private(set) var round = 0

    init(number: Int, connection: FreshnessConnection, ledger: FreshnessLedger, embeds: Bool, seed: UInt64) {
        self.number = number
        self.connection = connection
        self.ledger = ledger
        self.embeds = embeds
        random = SplitMix64(seed: seed &* 1_000_003 &+ UInt64(number))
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
    struct CompletedWrite: Sendable {
        var request: ClientRequest
        var nodeIndex: Int
        var reply: FreshnessConnection.Reply
    }

    mutating func track(_ memory: FreshnessMemory) {
        if own[memory.id] == nil { ids.append(memory.id) }
        own[memory.id] = memory
        deletedIDs.remove(memory.id)
    }

    /// Stops tracking a memory, so that nothing more is expected of it.
    mutating func untrack(_ id: String) {
        if let index = ids.firstIndex(of: id) { ids.remove(at: index) }
        own[id] = nil
        deletedIDs.remove(id)
    }

    /// Records that the deletion of a memory was acknowledged.
    mutating func markDeleted(_ memory: FreshnessMemory) {
        untrack(memory.id)
        deletedIDs.insert(memory.id)
        ledger.markRemoved(memory.text.content)
    }

    mutating func randomMemory() -> FreshnessMemory? {
        guard !ids.isEmpty else { return nil }
        return own[ids[random.below(ids.count)]]
    }

    /// Picks two different nodes at random: one for the write and one for the recall.
    mutating func twoNodes() -> (writing: Int, asked: Int) {
        let writing = random.below(connection.nodes)
        return (writing, other(than: writing))
    }

    mutating func other(than index: Int) -> Int { (index + 1 + random.below(connection.nodes - 1)) % connection.nodes }

    // MARK: queries

    /// Builds a random query for which this memory is the best match.
    mutating func makeQuery(matching memory: FreshnessMemory) -> FreshnessQuery {
        var query = FreshnessQuery(context: memory.text.content, ranking: .default)
        if embeds, random.chance(50) {
            query.context = memory.text.embeddedText
            query.ranking = .vector
        } else if random.chance(40) {
            var words = memory.text.words.filter { $0 != memory.text.marker }
            words.shuffle(using: &random)
            query.context = (words.prefix(words.count / 2) + [memory.text.marker]).joined(separator: " ")
        } else if random.chance(20) {
            query.context = memory.text.marker
            query.ranking = .keyword
        }
        filter(&query, memory)
        return query
    }

    /// Builds a query for which the deleted or replaced `text` used to be the best match.
    mutating func makeQuery(matchingOld text: FreshnessText, of memory: FreshnessMemory) -> FreshnessQuery {
        var query = FreshnessQuery(context: text.content, ranking: .default)
        if embeds, random.chance(50) {
            query.context = text.embeddedText
            query.ranking = .vector
        }
        if random.chance(50) { filter(&query, memory) }
        return query
    }

    /// With a probability of 50%, adds random filters that the memory passes.
    private mutating func filter(_ query: inout FreshnessQuery, _ memory: FreshnessMemory) {
        guard random.chance(50) else { return }
        if random.chance(50) {
            query.namespace = memory.namespace
            let top = memory.namespace.prefix { $0 != "/" }
            if random.chance(50) {
                query.namespace = String(top)
                query.includesSubtree = true
            }
        }
        if random.chance(40) { query.tag = memory.tags[random.below(memory.tags.count)] }
        if random.chance(40) { query.tier = memory.tier }
    }

    /// Sends a recall to one node and records every fault in the result.
    /// - Parameters:
    ///   - wanted: The memory that must be in the result, if any.
    ///   - done: The preceding write, which is quoted in fault reports.
    mutating func checkRecall(
        _ query: FreshnessQuery, through index: Int, wanted: FreshnessMemory?, after done: CompletedWrite?
    ) async {
        let removalCount = ledger.removalCount
        let request = query.request(connection.consistency)
        let reply = await connection.send(request, to: index)
        let details = transcript(request, index, reply, after: done)
        guard case .responded(let status, let body, _) = reply.outcome else { return ledger.recordUnknown(details) }
        ledger.recordRecall(byVector: query.ranking == .vector, microseconds: reply.microseconds)
        guard status == 200, let rows = body["memories"]?.arrayValue else {
            return ledger.recordFault(
                .wrong, "\(FreshnessFault.Kind.wrong.rawValue): a recall was rejected\n\(details)")
        }
        let ledger = ledger
        let checker = FreshnessChecker(
            query: query, wanted: wanted, own: own, deletedIDs: deletedIDs,
            isRemoved: { ledger.isRemoved($0, before: removalCount) })
        let hits = rows.compactMap(MemoryRecord.init)
        let faults = checker.faults(in: hits)
        guard !faults.isEmpty else { return }
        let later = await recheck(faults, request, asked: index, wrote: done?.nodeIndex)
        for fault in faults {
            ledger.recordFault(fault.kind, "\(fault.kind.rawValue) of \(fault.id): \(fault.reason)\n\(details)\(later)")
            // Report each memory only once. After a fault its state is unknown, so stop tracking it.
            if let hit = hits.first(where: { $0.id == fault.id }) { ledger.unmarkRemoved(hit.content) }
            untrack(fault.id)
        }
    }

    /// Repeats the recall and reports whether the affected memories are found now, which distinguishes a delay from a
    /// loss.
    private func recheck(
        _ faults: [FreshnessFault], _ request: ClientRequest, asked: Int, wrote: Int?
    ) async -> String {
        var lines = ""
        for index in [asked, wrote ?? asked, asked] {
            let reply = await connection.send(request, to: index)
            guard case .responded(_, let body, _) = reply.outcome else { continue }
            let ids = Set((body["memories"]?.arrayValue ?? []).compactMap { $0["id"]?.stringValue })
            let seen = faults.map { "\($0.id) \(ids.contains($0.id) ? "found" : "not found")" }
            lines += "\n  again through \(connection.client.endpoints[index]): \(seen.joined(separator: ", "))"
        }
        return lines
    }

    private static let responseCharactersMax = 4_000

    /// Formats a request, its response and any preceding write for a fault report.
    func transcript(
        _ request: ClientRequest, _ index: Int, _ reply: FreshnessConnection.Reply, after done: CompletedWrite? = nil
    ) -> String {
        var text = "  client \(number), round \(round)"
        if let done {
            text += "\n  through \(connection.client.endpoints[done.nodeIndex]): \(done.request.summary)"
            text += "\n    response: \(done.reply.text)"
        }
        text += "\n  through \(connection.client.endpoints[index]): \(request.summary)"
        return text + "\n    response: \(reply.text.prefix(Self.responseCharactersMax))"
    }
}
