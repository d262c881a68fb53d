/// Collects the lines of a file that have the same problem, so that it is printed once.
struct RepeatedMessages {
    private struct Repeats {
        let firstLine: Int
        var count = 0
        var lines: [ClosedRange<Int>] = []
    }

    /// These bound the memory that a large file needs. Further messages are printed each time.
    private static let messagesMax = 1_000
    private static let rangesMax = 20

    private var repeats: [String: Repeats] = [:]

    /// Returns whether the message is new. Its digits do not count, since they quote a value such as a date.
    mutating func add(_ text: String, line: Int) -> Bool {
        let message = text.filter { !$0.isNumber }
        guard var known = repeats.removeValue(forKey: message) else {
            if repeats.count < Self.messagesMax { repeats[message] = Repeats(firstLine: line) }
            return true
        }
        known.count += 1
        if let last = known.lines.last, last.upperBound + 1 == line {
            known.lines[known.lines.count - 1] = last.lowerBound...line
        } else if known.lines.count < Self.rangesMax {
            known.lines.append(line...line)
        }
        repeats[message] = known
        return false
    }

    /// One line for each message that was repeated.
    var summary: [String] {
        repeats.values.filter { $0.count > 0 }.sorted { $0.firstLine < $1.firstLine }.map { known in
            var named = known.lines.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound) to \($0.upperBound)" }
            if known.lines.map(\.count).reduce(0, +) < known.count { named.append("…") }
            return "the same as for line \(known.firstLine), in \(known.count) more: \(named.joined(separator: ", "))"
        }
    }
}
