/// Checks foreign histories, which come from other harnesses and may be incomplete: the start is missing, only
/// completions were recorded, the last line is unterminated, or a process reuses its number after a crash.
///
/// This code interprets unpaired events and weakens the results accordingly. Do not use it for our own histories, where
/// a missing event is a bug in the harness.
extension RunHistory {
    /// Runs checkers on a history that may be incomplete.
    /// - Parameter checkers: runs the checkers on the paired calls.
    /// - Returns: their results, with each violation that missing data could explain downgraded to unknown.
    public func judgeForeign(by checkers: ([Call]) -> [Judgement]) -> [Judgement] {
        let results = ForeignCalls(events).judge(by: checkers)
        guard lastAnswerMayBeCut, results.overallResult == .invalid,
            ForeignCalls(Array(events.dropLast())).judge(by: checkers).overallResult != .invalid
        else { return results }
        return results.map { result in
            result.doubted(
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
                begun.append(Call(begun: event, at: position))
            } else if let number = open.removeValue(forKey: event.process), begun[number].function == event.function {
                begun[number].end(with: event, at: position)
            } else {
                // The operation may have been pending since the start. Its input is taken from the completion.
                var call = Call(begun: event, at: 0)
                call.end(with: event, at: position)
                orphans.append(call)
            }
        }
        calls = orphans + begun
        orphanCount = orphans.count
    }

    func judge(by checkers: ([Call]) -> [Judgement]) -> [Judgement] {
        let results = checkers(calls)
        if orphanCount == 0 { return results }
        if orphanCount < calls.count {
            return results.map { result in
                result.doubted(
                    """
                    part of the history is missing, which may explain the anomaly; completions without an invocation: \
                    \(orphanCount)
                    """
                )
            }
        }
        return results.map { result in
            result.doubted("the history has no invocations, so stale reads cannot be detected") {
                // List reads reveal the version order without real time. Only a phantom value can be explained by
                // missing events.
                result.name == "list-append" && !$0.text.hasPrefix("phantom")
            }
        }
    }
}

extension Judgement {
    /// Returns a copy that is marked unknown for `reason`, with its violations downgraded to reasons for an unknown
    /// result.
    /// - Parameter isCertain: returns true for a violation that must not be downgraded.
    func doubted(_ reason: String, unless isCertain: (Finding) -> Bool = { _ in false }) -> Judgement {
        var result = Judgement(name)
        result.doubt(reason)
        for finding in violations {
            if isCertain(finding) {
                result.violated(finding.text, events: finding.events)
            } else {
                result.doubt(finding.text, events: finding.events)
            }
        }
        for finding in doubts { result.doubt(finding.text, events: finding.events) }
        result.facts = facts
        return result
    }
}
