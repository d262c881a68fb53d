/// Checks foreign histories, which come from other harnesses and may be incomplete: the start is missing, only
/// completions were recorded, the last line is unterminated, or a process reuses its number after a crash.
///
/// This code interprets unpaired events and weakens the results accordingly. Do not use it for our own histories, where
/// a missing event is a bug in the harness.
extension RunHistory {
    /// Runs checkers on a history that may be incomplete.
    /// - Parameter checkers: runs the checkers on the paired calls.
    /// - Returns: their results, with each violation that missing data could explain downgraded to unknown.
    public func checkForeign(by checkers: ([Call]) -> [CheckResult]) -> [CheckResult] {
        let results = ForeignCalls(events).check(by: checkers)
        guard lastValueMayBeTruncated, results.overallValidity == .invalid,
            ForeignCalls(Array(events.dropLast())).check(by: checkers).overallValidity != .invalid
        else { return results }
        return results.map { result in
            result.downgraded(
                """
                only the last response contradicts the others, and its line may be truncated: if the file is complete, \
                end it with a newline
                """
            )
        }
    }
}

/// The calls of a possibly incomplete history, paired leniently.
struct ForeignCalls {
    /// The calls in invocation order.
    let calls: [Call]
    /// The number of completions that have no matching invocation.
    let orphanCount: Int

    init(_ events: [Event]) {
        var open: [Int: Int] = [:]
        var begun: [Call] = []
        var orphans: [Call] = []
        for (position, event) in events.enumerated() where event.process != Event.nemesis {
            if event.kind == .invoke {
                // If the process has a pending operation, that operation never completes and stays unknown.
                open[event.process] = begun.count
                begun.append(Call(invocation: event, at: position))
            } else if let number = open.removeValue(forKey: event.process), begun[number].function == event.function {
                begun[number].complete(with: event, at: position)
            } else {
                // The operation may have been pending since the start. Its input is taken from the completion.
                var call = Call(invocation: event, at: 0)
                call.complete(with: event, at: position)
                orphans.append(call)
            }
        }
        calls = orphans + begun
        orphanCount = orphans.count
    }

    func check(by checkers: ([Call]) -> [CheckResult]) -> [CheckResult] {
        let results = checkers(calls)
        if orphanCount == 0 { return results }
        if orphanCount < calls.count {
            return results.map { result in
                result.downgraded(
                    """
                    part of the history is missing, which may explain the anomaly; completions without an invocation: \
                    \(orphanCount)
                    """
                )
            }
        }
        return results.map { result in
            result.downgraded("the history has no invocations, so stale reads cannot be detected") {
                // List reads reveal the version order without real time. Only a phantom value can be explained by
                // missing events.
                result.name == "list-append" && !$0.text.hasPrefix("phantom")
            }
        }
    }
}

extension CheckResult {
    /// Returns a copy that is marked unknown for `reason`, with its violations downgraded to reasons for an unknown
    /// result.
    /// - Parameter isCertain: returns true for a violation that must not be downgraded.
    func downgraded(_ reason: String, unless isCertain: (Finding) -> Bool = { _ in false }) -> CheckResult {
        var result = CheckResult(name)
        result.markUnknown(reason)
        for finding in violations {
            if isCertain(finding) {
                result.addViolation(finding.text, events: finding.events)
            } else {
                result.markUnknown(finding.text, events: finding.events)
            }
        }
        for finding in unknownReasons { result.markUnknown(finding.text, events: finding.events) }
        result.statistics = statistics
        return result
    }
}
