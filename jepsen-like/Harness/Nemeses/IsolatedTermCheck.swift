import JSON

/// Checks that an isolated node does not raise its term, which would depose the leader when the node reconnects.
///
/// A term change that comes from a message received before the partition, or from an election already in progress, is
/// not a violation.
enum IsolatedTermCheck {
    /// Long enough for in-flight messages and elections to finish, even on a busy machine.
    private static let settling = Duration.milliseconds(1_500)
    /// Longer than the maximum election timeout.
    private static let interval = Duration.milliseconds(1_100)

    /// Wraps a fault so that the isolated node's term is sampled while the fault is active and checked when it is
    /// healed.
    static func monitored(_ fault: InjectedFault, _ nodeIndex: Int, _ mneme: MnemeDatabase) -> InjectedFault {
        let process = mneme.nodes[nodeIndex].processID
        let reading = Task { await readings(nodeIndex, mneme) }
        let heal = fault.undo
        var watched = fault
        watched.undo = { () async throws(HarnessError) in
            reading.cancel()
            let terms = await reading.value
            let isSameProcess = process != nil && mneme.nodes[nodeIndex].processID == process
            let evidence = try await heal()
            if isSameProcess, keepsRising(terms) {
                let list = terms.map(String.init).joined(separator: ", ")
                throw HarnessError(
                    """
                    \(mneme.name(of: nodeIndex)) raised its term while it was isolated: \(list). A node that cannot \
                    win must not start an election, or it deposes the leader when it reconnects
                    """,
                    isFinding: true)
            }
            return evidence
        }
        return watched
    }

    /// Returns whether the term rose at least twice. One rise can come from a last message that was read late, whereas
    /// a node that campaigns without a pre-vote raises its term repeatedly.
    static func keepsRising(_ terms: [UInt64]) -> Bool { zip(terms, terms.dropFirst()).count { $0 < $1 } >= 2 }

    private static func readings(_ nodeIndex: Int, _ mneme: MnemeDatabase) async -> [UInt64] {
        var terms: [UInt64] = []
        guard await pause(settling) else { return terms }
        repeat {
            if let term = await mneme.status(of: nodeIndex)?.term { terms.append(term) }
        } while await pause(interval)
        return terms
    }
}
