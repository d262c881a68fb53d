/// A model that says whether a later English fact replaces an earlier one. A call takes a millisecond or two.
public protocol FactJudging: Sendable {
    /// Returns a value above 0 if `later` probably replaces `earlier`.
    func logit(of later: String, replacing earlier: String) -> Float
}

/// Asks the judge which later facts have replaced a hit.
///
/// The judge does not read the query, and errs on near copies, so only few pairs reach it. Each limit is a count and
/// none is a time, so the load has no effect. docs/internals/ranking.md gives the rules.
struct ReplacingFacts {
    struct Found {
        /// The current fact first, then those that it has replaced in turn.
        var replacing: [Fact] = []
        /// A fact that may replace the current one, although the judge is unsure or cannot tell.
        var possible: Fact?
    }

    private static let replacingLogitMin: Float = 0
    private static let possibleLogitMin: Float = -4
    private static let roundsMax = 3
    private static let candidatesMax = 4
    /// The least sum of a candidate's cosines with the fact and with the query.
    private static let closenessMin = 0.4
    /// Another earlier fact must be nearer to a candidate by this much. Copies of one text differ by less.
    private static let cosineTolerance = 0.002

    let finder: FactFinder
    let judge: any FactJudging

    /// Returns nil if the judge does not apply to the hit. A chat's message may be a wish or a question.
    func find(for hit: Fact, _ memory: Memory) throws(StoreError) -> Found? {
        guard hit.isEnglish, memory.metadataObject[MetadataKey.role] == nil, try !finder.isTurn(hit) else { return nil }
        var found = Found()
        var chain = [hit]
        while chain.count <= Self.roundsMax, let change = try change(of: chain) {
            guard change.isSure else {
                found.possible = change.fact
                break
            }
            chain.append(change.fact)
        }
        found.replacing = chain.dropFirst().reversed()
        return found
    }

    /// - Parameter chain: The hit, and the facts that have replaced it so far. The last one is judged.
    private func change(of chain: [Fact]) throws(StoreError) -> (fact: Fact, isSure: Bool)? {
        guard let earlier = chain.last else { return nil }
        let earlierMemory = try finder.reader.memory(row: earlier.row)
        var possible: Fact?
        var unjudged: Fact?
        for later in try candidates(after: earlier) {
            let laterMemory = try finder.reader.memory(row: later.row)
            let subjects = Subjects(laterMemory, earlierMemory)
            guard subjects != .different, try isNearestToChain(later, chain) else { continue }
            guard subjects == .same, later.statesChange(beside: earlier) || !isNearCopy(laterMemory, of: earlierMemory)
            else {
                unjudged = unjudged ?? later
                continue
            }
            let logit = earlier.verdict(on: later) {
                judge.logit(of: laterMemory.content, replacing: earlierMemory.content)
            }
            if logit > Self.replacingLogitMin { return (later, true) }
            if logit > Self.possibleLogitMin { possible = possible ?? later }
        }
        return (possible ?? unjudged).map { ($0, false) }
    }

    /// The judge takes many near copies for changes, so it does not read them.
    private func isNearCopy(_ later: Memory, of earlier: Memory) -> Bool {
        Wording(later.content).isAboutOtherThing(than: Wording(earlier.content), asked: Wording(finder.query.context))
    }

    /// Returns the later, current facts that are closest to both the fact and the query.
    private func candidates(after earlier: Fact) throws(StoreError) -> [Fact] {
        guard var sum = finder.view.vector(earlier.row), let asked = finder.query.vector else { return [] }
        asked.withUnsafeBufferPointer { sum.addElements(of: $0) }
        let length = sum.reduce(0) { $0 + $1 * $1 }.squareRoot()
        guard length > 0 else { return [] }
        var found: [Fact] = []
        for (later, cosine) in try finder.facts(near: sum.map { $0 / length }, besides: earlier)
        where found.count < Self.candidatesMax && cosine * Double(length) > Self.closenessMin {
            guard later.isLater(than: earlier), later.isEnglish, try finder.correction(of: later) == nil else {
                continue
            }
            found.append(later)
        }
        return found
    }

    /// Whether no other earlier fact is nearer to a candidate than those of the chain. It would rather replace that one.
    private func isNearestToChain(_ later: Fact, _ chain: [Fact]) throws(StoreError) -> Bool {
        let earlier = try finder.neighbours(of: later).filter { later.isLater(than: $0.fact) }
        guard let own = earlier.first(where: { neighbour in chain.contains { $0.row == neighbour.fact.row } }) else {
            return false
        }
        for other in earlier where other.similarity > own.similarity + Self.cosineTolerance {
            if try mayBeReplaced(other.fact, by: later) { return false }
        }
        return true
    }

    /// A corrected text is replaced already, and a fact with other details may be about another user.
    private func mayBeReplaced(_ earlier: Fact, by later: Fact) throws(StoreError) -> Bool {
        guard try finder.correction(of: earlier) == nil else { return false }
        return try Subjects(finder.reader.memory(row: later.row), finder.reader.memory(row: earlier.row)) != .different
    }
}

/// Whether two memories are facts about the same user or thing, as far as their metadata says.
private enum Subjects {
    case same
    /// Only one of them has some member.
    case unknown
    case different

    init(_ one: Memory, _ other: Memory) {
        let first = FactDetails(one).metadata
        let second = FactDetails(other).metadata
        let keys = (first.members + second.members).map(\.key).filter { !MetadataKey.namesOrigin($0) }
        let shared = keys.filter { first[$0] != nil && second[$0] != nil }
        if shared.contains(where: { first[$0] != second[$0] }) {
            self = .different
        } else {
            self = shared.count < keys.count ? .unknown : .same
        }
    }
}
