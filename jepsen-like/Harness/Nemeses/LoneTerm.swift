import JSON

/// The promise that a node which hears nobody keeps its term, so that it disturbs nobody when it is back.
///
/// A node is not blamed for what it heard before the cut, or for an election that had already begun.
enum LoneTerm {
    /// By then what was under way has come to nothing, also on a machine that is busy.
    private static let settling = Duration.milliseconds(1_500)
    /// Longer than any node waits before it would stand again.
    private static let interval = Duration.milliseconds(1_100)

    /// The same strike; its end also looks at the terms of this node, which hears nobody meanwhile.
    static func watched(_ strike: Strike, _ place: Int, _ mneme: MnemeDatabase) -> Strike {
        let process = mneme.nodes[place].processID
        let reading = Task { await readings(place, mneme) }
        let heal = strike.undo
        var watched = strike
        watched.undo = { () async throws(HarnessError) in
            reading.cancel()
            let terms = await reading.value
            let isSameProcess = process != nil && mneme.nodes[place].processID == process
            let evidence = try await heal()
            if isSameProcess, keepsRising(terms) {
                let list = terms.map(String.init).joined(separator: ", ")
                throw HarnessError(
                    "\(mneme.name(of: place)) heard nobody and raised its term all the same: \(list). A node that "
                        + "cannot win must not stand, or it deposes a leader when it is back",
                    isFinding: true)
            }
            return evidence
        }
        return watched
    }

    /// Twice, because one rise may come from a last message that was read late; a node that stands without asking first
    /// does so again and again.
    static func keepsRising(_ terms: [UInt64]) -> Bool { zip(terms, terms.dropFirst()).count { $0 < $1 } >= 2 }

    private static func readings(_ place: Int, _ mneme: MnemeDatabase) async -> [UInt64] {
        var terms: [UInt64] = []
        guard await pause(settling) else { return terms }
        repeat {
            if let term = await mneme.standing(of: place)?.term { terms.append(term) }
        } while await pause(interval)
        return terms
    }
}
