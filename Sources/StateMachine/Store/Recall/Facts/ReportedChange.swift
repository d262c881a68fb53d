/// What an English text says has changed. This is the evidence for marking an earlier fact as outdated.
///
/// A word such as *now* or *removed* is not enough, because most notes with one report an addition or other work. The
/// text must name what has ended, or what has a new value, in words that the earlier fact has too.
struct ReportedChange {
    private typealias Words = ArraySlice<String>

    /// Verbs as in *moved X from OLD to NEW*.
    private static let moving: Set<String> = [
        "moved", "switched", "switching", "migrated", "changed", "renamed", "upgraded", "downgraded", "bumped",
        "raised",
        "lowered", "increased", "decreased", "reduced", "extended", "shortened", "reverted", "postponed", "rescheduled",
        "ported", "slipped", "relocated",
    ]
    /// Words as in *dropped OLD* and *OLD was dropped*.
    private static let ending: Set<String> = [
        "replaced", "replaces", "replacing", "swapped", "dropped", "removed", "deleted", "retired", "deprecated",
        "stopped", "cancelled", "canceled", "gone", "decommissioned", "discontinued", "obsolete", "ended", "ditched",
        "instead of", "rather than", "no longer", "no more", "shut down", "gave up", "anymore", "any more",
    ]
    private static let adding: Set<String> = ["also", "too", "both", "supports", "includes", "accepts", "has", "can"]
    private static let auxiliaries: Set<String> = ["is", "are", "was", "were", "been"]
    private static let weekdays: Set<String> = [
        "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday",
    ]

    private let stems: Set<String>
    /// The units of its numbers, and `day` for a weekday.
    private var valueKinds: Set<String> = []
    /// Each thing that has ended.
    private var ended: [Set<String>] = []
    private var assignments: [(subject: Set<String>, value: Set<String>)] = []

    /// - Parameter words: Returns the words of a text in lower case.
    init(_ text: String, words: (String) -> [String]) {
        var clauses: [[String]] = [[]]
        for part in text.split(whereSeparator: \.isWhitespace) {
            clauses[clauses.count - 1] += words(String(part))
            if part.last.map(".,;:!?".contains) == true { clauses.append([]) }
        }
        stems = Set(clauses.joined().map(Self.stem))
        if !stems.isDisjoint(with: Self.weekdays) { valueKinds.insert("day") }
        for clause in clauses {
            for position in clause.indices {
                read(clause[position], between: clause[..<position], clause[(position + 1)...])
            }
        }
    }

    func replaces(_ earlier: ReportedChange) -> Bool {
        // A text that reports the same change is a repetition.
        let stated = earlier.stems.subtracting(earlier.ended.joined())
        if ended.contains(where: { !$0.isEmpty && $0.isSubset(of: stated) }) { return true }
        let hasSameKind = !valueKinds.isDisjoint(with: earlier.valueKinds)
        return assignments.contains { subject, value in
            let shared = subject.intersection(stated).count
            return !value.isSubset(of: stated) && (hasSameKind ? 2 * shared : shared) >= subject.count
        }
    }

    private mutating func read(_ word: String, between before: Words, _ after: Words) {
        if word.allSatisfy(\.isNumber), after.first?.first?.isLetter == true {
            valueKinds.formUnion(Self.names(after.prefix(1)))
        }
        if Self.ending.contains(word) {
            let isPassive = after.isEmpty || before.last.map(Self.auxiliaries.contains) == true
            ended.append(isPassive ? Self.names(before) : Self.phrase(after))
        } else if let next = after.first, Self.ending.contains("\(word) \(next)") {
            // In *I am no longer allergic to nuts*, every word tells which fact is meant.
            let isStatement = next == "longer" || after.count == 1
            ended.append(isStatement ? Self.names(before + after.dropFirst()) : Self.phrase(after.dropFirst()))
        } else if Self.moving.contains(word) {
            if let from = after.firstIndex(of: "from") { return ended.append(Self.phrase(after[from...])) }
            guard let to = after.firstIndex(of: "to") else { return }
            let object = Self.names(after[..<to])
            assignments.append((object.isEmpty ? Self.names(before) : object, Self.phrase(after[to...])))
        } else if word == "now", Self.adding.isDisjoint(with: before + after) {
            // The subject includes its verb, as in *X is now* and *X now uses*. Otherwise it is the clause's first half.
            let all = before + after
            var count = before.count + (before.last.map(Self.auxiliaries.contains) == true ? 0 : 1)
            if before.isEmpty || after.isEmpty { count = (all.count + 1) / 2 }
            let subject = all.prefix(count)
            assignments.append(
                (Self.names(subject).union(subject.suffix(1).map(Self.stem)), Self.names(all.dropFirst(count))))
        }
    }

    /// Returns the first run of words that name something.
    private static func phrase(_ words: Words) -> Set<String> {
        names(words.drop { !isName($0) }.prefix(while: isName))
    }

    private static func names(_ words: Words) -> Set<String> { Set(words.filter(isName).map(stem)) }

    private static func isName(_ word: String) -> Bool {
        !RecallTerms.stopWords.contains(word) && !["use", "uses", "used", "using", "both", "back"].contains(word)
    }

    private static func stem(_ word: String) -> String {
        let ending = ["ing", "ed", "es", "s", "e"].first { word.hasSuffix($0) && word.count > $0.count + 1 }
        return String(word.dropLast(ending?.count ?? 0))
    }
}
