import RaftCore

/// The extremes that the explored states reached. They reveal a setting whose bounds exclude all interesting behaviour.
public struct ExplorationCoverage: Hashable, Sendable {
    public var committedMax = 0
    /// The highest number of terms that had a leader within a single execution.
    public var leadersMax = 0
    public var jointSeen = false
    public var votersMin = Int.max
    public var votersMax = 0
    public var readsAnswered = false
    /// The number of states with more in-flight messages than the bound. For these, every choice of messages to drop
    /// was explored.
    public var overflows = 0

    mutating func record(_ history: History) {
        committedMax = max(committedMax, history.committed.count)
        var leaders = 0
        for leader in history.leaders where leader != nil { leaders += 1 }
        leadersMax = max(leadersMax, leaders)
        if history.readFloors.contains(nil) { readsAnswered = true }
    }

    mutating func record(_ info: NodeStateInfo) {
        guard info.role == .leader else { return }
        if info.configuration.isJoint { jointSeen = true }
        votersMin = min(votersMin, info.configuration.voters.count)
        votersMax = max(votersMax, info.configuration.voters.count)
    }
}

/// The statistics of an exploration, and its counterexample if it found a violation.
public struct ExplorationReport: Sendable {
    public var setting: ModelSetting
    /// The number of distinct states. States that differ only by a permutation of interchangeable nodes count once.
    public var states: Int
    public var transitions: Int
    /// The depth of the breadth-first search in events. After a violation, the length of the counterexample.
    public var depth: Int
    public var nodeStates: Int
    public var messages: Int
    public var histories: Int
    /// Whether every reachable state within the bounds was visited and satisfied all invariants.
    public var isComplete: Bool
    public var time: Duration
    public var coverage: ExplorationCoverage
    public var violation: Violation?
    /// The shortest trace that leads to the violation, with one event per element.
    public var trace: [String]

    public var secondsTaken: Double {
        Double(time.components.seconds) + Double(time.components.attoseconds) / 1e18
    }

    public var lines: [String] {
        let tenths = Int(secondsTaken * 10)
        var result = [
            """
            \(setting.name): \(states) states, \(transitions) transitions, depth \(depth), \
            \(tenths / 10).\(tenths % 10) s
            """,
            "  \(nodeStates) node states, \(messages) messages, \(histories) histories; up to "
                + "\(coverage.leadersMax) leaders and \(coverage.committedMax) committed entries in one behaviour",
        ]
        if !setting.changes.isEmpty {
            result.append(
                "  leaders with \(coverage.votersMin) to \(coverage.votersMax) voters"
                    + (coverage.jointSeen ? ", joint configurations among them" : ", never a joint configuration"))
        }
        if let violation {
            result.append("  VIOLATION of \(violation)")
            result.append(contentsOf: trace.map { "  \($0)" })
        } else {
            result.append(
                isComplete ? "  complete, no violation" : "  NOT complete: stopped at \(setting.statesMax) states")
        }
        return result
    }
}
