/// What an English text says has changed. This is the evidence for marking an earlier fact as outdated.
///
/// A word such as *now* or *removed* is not enough, because most notes with one report an addition or other work. The
/// text must name what has ended, or what has a new value, in words that the earlier fact has too.
struct ReportedChange {
    private typealias Words = ArraySlice<String>

    /// Verbs as in *moved X from OLD to NEW*.
    private static let moving: Set<String> = [
        "moved", "switched", "switching", "migrated", "changed", "renamed", "upgraded", "downgraded", "bumped",
        "raised", "lowered", "increased", "decreased", "reduced", "extended", "shortened", "reverted", "postponed",
        "rescheduled", "ported", "slipped", "relocated",
    ]
    /// Words as in *dropped OLD* and *OLD was dropped*.
    private static let ending: Set<String> = [
        "replaced", "replaces", "replacing", "swapped", "dropped", "removed", "deleted", "retired", "deprecated",
        "stopped", "cancelled", "canceled", "gone", "decommissioned", "discontinued", "obsolete", "ended", "ditched",
        "instead of", "rather than", "no more", "shut down", "gave up", "anymore", "any more",
    ]
    /// With these words, a subject can have several values at once.
    private static let adding: Set<String> = ["also", "too", "supports", "includes", "accepts", "has", "can", "am"]
    /// What follows these words in their clause is not stated as true.
    private static let denying: Set<String> = ["not", "never", "avoid", "don", "don't", "if", "when", "will"]
    private static let auxiliaries: Set<String> = ["is", "are", "was", "were", "been"]
    private static let fillers: Set<String> = ["use", "uses", "used", "using", "both", "back", "day", "don", "t"]

    /// The stems of what the text states as true, and the `pattern` of each.
    private var stated: Set<String> = []
    /// Each thing that has ended, and where it has.
    private var ended: [(thing: Set<String>, place: Set<String>)] = []
    private var assignments: [(subject: Set<String>, value: Set<String>)] = []

    /// - Parameter words: Returns the words of a text in lower case.
    init(_ text: String, words: (String) -> [String]) {
        var clauses: [[String]] = [[]]
        for part in text.split(whereSeparator: \.isWhitespace) {
            clauses[clauses.count - 1] += words(String(part))
            if part.last.map(".,;:!?".contains) == true { clauses.append([]) }
        }
        for clause in clauses {
            let affirmed = clause.prefix { !Self.denying.contains($0) }
            let plain = affirmed.filter { $0 != "now" }
            stated.formUnion(plain.map(Self.stem) + zip(plain, plain.dropFirst()).map(Self.pattern))
            for position in clause.indices where position < affirmed.count || clause[position].hasPrefix("any") {
                read(clause[position], between: clause[..<position], clause[(position + 1)...])
            }
        }
        // A later text that reports the same change is then a repetition.
        stated.subtract(ended.flatMap(\.thing))
    }

    /// Whether the text reports no change, and so replaces nothing.
    var isEmpty: Bool { ended.isEmpty && assignments.isEmpty }

    func replaces(_ earlier: ReportedChange) -> Bool {
        ended.contains { !$0.thing.isEmpty && earlier.stated.isSuperset(of: $0.thing.union($0.place)) }
            || assignments.contains {
                earlier.stated.isSuperset(of: $0.subject) && !earlier.stated.isSuperset(of: $0.value)
            }
    }

    private mutating func read(_ word: String, between before: Words, _ after: Words) {
        if Self.ending.contains(word) {
            readEnd(between: before, after)
        } else if word == "no", after.first == "longer" {
            ended.append((Self.names(after.dropFirst()), Self.names(before)))
        } else if let next = after.first, Self.ending.contains("\(word) \(next)") {
            readEnd(between: before, after.dropFirst())
        } else if Self.moving.contains(word), let start = after.firstIndex(where: ["from", "to"].contains) {
            let subject = Self.names(start == after.startIndex ? before : after[..<start])
            let named = Self.phrase(after[start...])
            if after[start] == "from" { ended.append((named, subject)) } else { assignments.append((subject, named)) }
        } else if word == "now", Self.adding.isDisjoint(with: before + after) {
            readNow(between: before, after)
        }
    }

    /// *Sessions are deleted on logout* and *Cancelled orders are refunded* describe behaviour, and end nothing.
    private mutating func readEnd(between before: Words, _ after: Words) {
        if after.isEmpty || before.last.map(Self.auxiliaries.contains) == true {
            let isHabit = ["is", "are"].contains(before.last) && ![nil, "and"].contains(after.first)
            if !isHabit { ended.append((Self.names(before), [])) }
        } else if Self.auxiliaries.isDisjoint(with: after) {
            ended.append((Self.phrase(after), Self.phrase(after.drop { $0 != "from" && $0 != "in" })))
        }
    }

    /// The subject includes its verb, as in *X is now*, *X is now stored* and *X now uses*. If *now* is the first or the
    /// last word, the subject is the first half of the clause.
    private mutating func readNow(between before: Words, _ after: Words) {
        let all = Array(before + after)
        let isParticiple = ["ing", "ed", "ly"].contains { after.first?.hasSuffix($0) == true }
        var count = before.count + (before.last.map(Self.auxiliaries.contains) == true && !isParticiple ? 0 : 1)
        if before.isEmpty || after.isEmpty { count = (all.count + 1) / 2 }
        guard count < all.count else { return }
        let verb = Self.pattern(all[count - 1], all[count])
        assignments.append((Self.names(all[..<count]).union([verb]), Self.names(all[count...])))
    }

    /// A word with the preposition or article after it. *Is in src* and *is faster* are not two values of one thing.
    private static func pattern(_ word: String, _ next: String) -> String {
        "\(stem(word)) \(isName(next) ? "" : next)"
    }

    /// Returns the first run of words that name something.
    private static func phrase(_ words: Words) -> Set<String> {
        names(words.drop { !isName($0) }.prefix(while: isName))
    }

    private static func names(_ words: Words) -> Set<String> { Set(words.filter(isName).map(stem)) }

    private static func isName(_ word: String) -> Bool {
        !RecallTerms.stopWords.contains(word) && !fillers.contains(word)
    }

    private static func stem(_ word: String) -> String {
        let ending = ["ing", "ed", "es", "s", "e"].first { word.hasSuffix($0) && word.count > $0.count + 1 }
        return String(word.dropLast(ending?.count ?? 0))
    }
}
