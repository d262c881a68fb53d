import JSON

/// Checks that every register of a history is linearizable. Each is checked separately, because linearizability is a
/// local property (Herlihy and Wing 1990).
///
/// The check ignores log indexes and any other ordering information from the nodes.
public enum RegisterHistoryChecker {
    /// The whole run is reported as inconclusive if more than one key in this many is undecided.
    private static let keysPerUndecidedMin = 100
    private static let evidenceMax = 6

    /// Searches for a linearization of each register. A register that exceeds `limits` makes the result unknown.
    /// - Parameters:
    ///   - calls: `read`, `write` and `cas` operations; see `RegisterHistory`.
    ///   - initialValue: the value of a register that was never written.
    public static func check(
        _ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits(), initialValue: JSONValue = .null
    ) -> CheckResult {
        var result = CheckResult("registers")
        let history = RegisterHistory(calls, initialValue: initialValue)
        for number in history.unreadable {
            result.markUnknown("\(calls[number]) is not a register operation", events: calls[number].eventPositions)
        }
        if history.completedReadCount == 0 { result.markUnknown("no read succeeded, so nothing was observed") }
        if history.completedChangeCount == 0 {
            result.markUnknown("no write was acknowledged, so there was nothing to observe")
        }
        var undecidedCount = 0
        var stepsLeft = limits.stepsMax
        for key in history.keys {
            let steps = relevant(key.steps)
            let timed = steps.map { step in
                TimedOperation(
                    step.operation, invoked: calls[step.call].invoked, completed: calls[step.call].completed)
            }
            let (outcome, stepCount) = LinearizabilityCheck.run(
                RegisterModel(), timed, stepsMax: min(limits.stepsPerKeyMax, stepsLeft),
                cacheBytesMax: limits.cacheBytesMax)
            stepsLeft -= stepCount
            switch outcome {
            case .linearizable: break
            case .stuck(let failure): explain(failure, key, steps, history, calls, &result)
            case .tooHard:
                undecidedCount += 1
                result.markUnknown("\(key.title): \(steps.count) operations were too many to search")
            }
        }
        if undecidedCount * keysPerUndecidedMin > history.keys.count {
            result.markUnknown("\(undecidedCount) of \(history.keys.count) keys are undecided: the run is inconclusive")
        }
        result.addStatistic("keys", history.keys.count)
        result.addStatistic("calls", calls.count)
        result.addStatistic("undecided_keys", undecidedCount)
        return result
    }

    /// Drops the indeterminate writes whose value no read returned and no compare-and-set expected.
    static func relevant(_ steps: [RegisterHistory.Step]) -> [RegisterHistory.Step] {
        var needed: Set<Int32> = []
        for step in steps where !step.isUnknown && step.operation.kind != .write {
            needed.insert(step.operation.kind == .read ? step.operation.value : step.operation.expected)
        }
        // If the value of an indeterminate compare-and-set is needed, so is the value that it expects.
        var expectations: [Int32: Set<Int32>] = [:]
        for step in steps where step.isUnknown && step.operation.kind == .swap {
            expectations[step.operation.value, default: []].insert(step.operation.expected)
        }
        var open = Array(needed)
        while let value = open.popLast() {
            for expected in expectations[value] ?? [] where needed.insert(expected).inserted { open.append(expected) }
        }
        return steps.filter { !$0.isUnknown || needed.contains($0.operation.value) }
    }

    // MARK: explanations

    private static func explain(
        _ failure: LinearizabilityFailure<Int32>, _ key: RegisterHistory.Key, _ steps: [RegisterHistory.Step],
        _ history: RegisterHistory, _ calls: [Call], _ result: inout CheckResult
    ) {
        let blocked = calls[steps[failure.blocked].call]
        let values = failure.states.map { history.values[Int($0)].text }.sorted().joined(separator: " or ")
        var text =
            """
            \(key.title) is not linearizable: \(blocked) cannot be linearized; the register could only hold \(values) \
            at that point
            """
        let placed = Set(failure.longestPrefix)
        text += "\n\(placed.count) of \(steps.count) operations can be linearized, ending with"
        var shown = [steps[failure.blocked].call]
        for number in failure.longestPrefix.suffix(evidenceMax) {
            text += "\n    \(calls[steps[number].call])"
            shown.append(steps[number].call)
        }
        let beside = steps.indices.filter { number in
            number != failure.blocked && !placed.contains(number)
                && calls[steps[number].call].invoked < blocked.completed
        }
        if !beside.isEmpty { text += "\nthese concurrent operations do not explain it either" }
        for number in beside.suffix(evidenceMax) {
            text += "\n    \(calls[steps[number].call])"
            shown.append(steps[number].call)
        }
        result.addViolation(text, events: shown.flatMap { calls[$0].eventPositions })
    }
}
