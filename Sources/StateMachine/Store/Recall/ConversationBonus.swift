/// Raises the hits that their place in a conversation makes likely answers: turns by the person whom the query names,
/// replies to a matching question, and turns near a better match.
///
/// Only hits take part, so a row that the caller may not see has no effect.
struct ConversationBonus {
    /// The number of best candidates that are compared, unless the limit is higher.
    static let candidates = 40
    private static let nearbyTurns = 5
    /// A turn gains this fraction of the amount by which a nearby turn scores higher.
    private static let nearbyGapFraction = 0.3
    /// A hit with a lower score barely matches, and raises no other.
    private static let matchMin = 0.2

    private let hits: [RecallHit]
    private let speakers: [String?]
    /// The pairs of hits that are at most `nearbyTurns` rows apart in their namespace.
    private var pairs: [(earlier: Int, later: Int, isAdjacent: Bool)] = []

    /// - Parameter rows: The row of each hit.
    init(_ hits: [RecallHit], rows: [Int64], _ directory: RowDirectory) {
        self.hits = hits
        speakers = hits.map { ConversationTurns.soleSpeaker(of: $0.memory.content) }
        let indexByRow = Dictionary(zip(rows, rows.indices)) { first, _ in first }
        for (later, row) in rows.enumerated() {
            let before = sequence(first: row) { directory.packed($0)?.previous }.dropFirst().prefix(Self.nearbyTurns)
            for (offset, row) in before.enumerated() {
                guard let earlier = indexByRow[row], max(hits[earlier].score, hits[later].score) >= Self.matchMin else {
                    continue
                }
                pairs.append((earlier, later, offset == 0))
            }
        }
    }

    /// Returns the bonus of each hit.
    func values(for question: String) -> [Double] {
        var bonuses = nearbyBonuses()
        for (turn, reply, isAdjacent) in pairs
        where isAdjacent && ConversationTurns.isLikelyReply(hits[reply].memory, to: hits[turn].memory) {
            bonuses[reply] += ConversationTurns.replyGapFraction * max(0, hits[turn].score - hits[reply].score)
        }
        let named = ConversationTurns.areLikelyByNamedSpeaker(hits.map(\.memory), speakers: speakers, in: question)
        return zip(bonuses, named).map { $0 + ($1 ? ConversationTurns.speakerBoost : 0) }
    }

    /// Notes get none, because those that are stored together are seldom about one subject.
    private func nearbyBonuses() -> [Double] {
        var bonuses = hits.map { _ in 0.0 }
        let participants = ConversationTurns.participants(among: speakers)
        guard !participants.isEmpty else { return bonuses }
        let isTurn = speakers.map { $0.map(participants.contains) ?? false }
        for (earlier, later, _) in pairs
        where isTurn[earlier] && isTurn[later]
            && ConversationTurns.areCloseInTime(hits[earlier].memory, hits[later].memory)
        {
            let gain = Self.nearbyGapFraction * (hits[earlier].score - hits[later].score)
            bonuses[later] = max(bonuses[later], gain)
            bonuses[earlier] = max(bonuses[earlier], -gain)
        }
        return bonuses
    }
}

extension StoreReader {
    /// Like `verified`, but the default ranking first gives the best candidates their conversation bonus.
    func verifiedWithBonus(
        _ candidates: [RecallCandidate], _ query: RecallQuery, _ view: RecallView, now: String
    ) throws(StoreError) -> VerifiedHits {
        guard query.hasBonuses, query.limit > 0, try mayGetBonus(candidates, query) else {
            return try verified(candidates, query, now: now)
        }
        var wide = query
        wide.limit = max(query.limit, ConversationBonus.candidates)
        var (hits, rows, refused) = try verified(candidates, wide, now: now)
        let bonuses = ConversationBonus(hits, rows: rows, view.directory).values(for: query.context)
        for (index, bonus) in bonuses.enumerated() where bonus > 0 {
            hits[index].parts.conversation = bonus
            hits[index].score += bonus
        }
        // Of equal hits, the newest are selected. They keep their order by id.
        let best = hits.indices.sorted { (hits[$0].score, rows[$0]) > (hits[$1].score, rows[$1]) }.prefix(query.limit)
            .sorted { (hits[$0].score, $1) > (hits[$1].score, $0) }
        return (best.map { hits[$0] }, best.map { rows[$0] }, refused)
    }

    /// Returns false only if no candidate gets a bonus, whichever of them pass the SQL conditions. A recall among notes
    /// then loads only the rows that it returns.
    private func mayGetBonus(_ candidates: [RecallCandidate], _ query: RecallQuery) throws(StoreError) -> Bool {
        guard let settled = snapshotRowCache else { return true }
        let possibleTurns = candidates.filter { settled[$0.row]?.isPlainNote != true }
        guard possibleTurns.count < 2 * ConversationTurns.participantTurnsMin else { return true }
        var speakers: [String] = []
        for candidate in possibleTurns {
            guard let memory = try memoryIfPresent(row: candidate.row) else { continue }
            if ConversationTurns.containsQuestion(memory) { return true }
            if let speaker = ConversationTurns.soleSpeaker(of: memory.content) { speakers.append(speaker) }
        }
        return ConversationTurns.mayNameSpeaker(query.context, among: speakers)
    }
}
