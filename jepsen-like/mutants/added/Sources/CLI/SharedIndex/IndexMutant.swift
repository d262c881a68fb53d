import Foundation

/// The deliberate bugs of mneme-index. `MNEME_INDEX_MUTANT` enables one by its number, which no `StoreMutant` has.
enum IndexMutant {
    private static let chosen = ProcessInfo.processInfo.environment["MNEME_INDEX_MUTANT"].flatMap { Int($0) }

    /// The position is committed before the rows of its page.
    static var positionCommitsApart: Bool { chosen == 140 }
    /// An instance writes its page although another one has moved the position.
    static var writesOlderPage: Bool { chosen == 141 }
    /// A row that PostgreSQL refuses fails its page, again and again.
    static var rowStopsFeed: Bool { chosen == 143 }
}
