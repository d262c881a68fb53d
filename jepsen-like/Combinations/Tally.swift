import Synchronization

/// Counts how often each exemption was used, and how many of a fleet's answers were compared.
final class Tally: Sendable {
    static let current = TaskLocal<Tally?>(wrappedValue: nil)

    private let uses = Mutex<[String: Int]>([:])
    private let answers = Mutex((all: 0, compared: 0))

    /// Counts the calling exemption if it applies, and returns that.
    @discardableResult
    static func use(_ applies: Bool, _ name: String = #function) -> Bool {
        current.get()?.uses.withLock { $0[String(name.prefix { $0 != "(" }), default: 0] += applies ? 1 : 0 }
        return applies
    }

    static func countAnswer(isCompared: Bool) {
        current.get()?.answers.withLock { $0 = ($0.all + 1, $0.compared + (isCompared ? 1 : 0)) }
    }

    /// The share of a fleet's answers that was compared, or nil if there were none.
    var comparedPercent: Int? { answers.withLock { $0.all > 0 ? 100 * $0.compared / $0.all : nil } }

    var lines: [String] {
        let used = uses.withLock { $0 }.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
        let (all, compared) = answers.withLock { $0 }
        let share = comparedPercent.map { "compared with one store: \(compared) of \(all) answers (\($0) %)" }
        return ["exemptions used: " + used.joined(separator: ", "), share].compactMap(\.self)
    }
}
