/// Histories of other harnesses, which may have holes: their beginning is missing, only ends were written down, the
/// last line has no end, or a process goes on under its old number after a crash.
///
/// This code decides what an unpaired event means and what a verdict is then worth. Do not use it for our own
/// histories, where a hole is an error of the harness.
extension RunHistory {
    /// - Parameter judges: what looks at the calls.
    /// - Returns: what they say, with a doubt in place of each violation that something missing may explain.
    public func judgeForeign(by judges: ([Call]) -> [Judgement]) -> [Judgement] {
        let judgements = ForeignCalls(events).judge(by: judges)
        guard lastAnswerMayBeCut, judgements.overallResult == .invalid,
            ForeignCalls(Array(events.dropLast())).judge(by: judges).overallResult != .invalid
        else { return judgements }
        return judgements.map { judgement in
            judgement.doubted(
                "only the last answer contradicts the others, and its line has no end, so it may have been longer: add "
                    + "a new line to the file if it is whole")
        }
    }
}

/// The calls of such a history.
struct ForeignCalls {
    /// Ascending by invocation.
    let calls: [Call]
    /// How many of them ended without having begun.
    let orphanCount: Int

    init(_ events: [Event]) {
        var open: [Int: Int] = [:]
        var begun: [Call] = []
        var orphans: [Call] = []
        for (place, event) in events.enumerated() where event.process != Event.nemesis {
            if event.kind == .invoke {
                // What the process had begun before has no end: it stays unknown.
                open[event.process] = begun.count
                begun.append(Call(begun: event, at: place))
            } else if let number = open.removeValue(forKey: event.process), begun[number].function == event.function {
                begun[number].end(with: event, at: place)
            } else {
                // It may have been under way from the start. What it answers says what was asked.
                var call = Call(begun: event, at: 0)
                call.end(with: event, at: place)
                orphans.append(call)
            }
        }
        calls = orphans + begun
        orphanCount = orphans.count
    }

    func judge(by judges: ([Call]) -> [Judgement]) -> [Judgement] {
        let judgements = judges(calls)
        if orphanCount == 0 { return judgements }
        if orphanCount < calls.count {
            return judgements.map { judgement in
                judgement.doubted(
                    "a part of the history is missing, which may explain what does not fit: operations that end but "
                        + "never began: \(orphanCount)")
            }
        }
        return judgements.map { judgement in
            judgement.doubted("no operation has a beginning here, so nobody can tell which answers were too old") {
                // Lists tell their own order. Only a value that nobody appended may come from what is missing.
                judgement.name == "list-append" && !$0.text.hasPrefix("phantom")
            }
        }
    }
}

extension Judgement {
    /// The same with one more doubt, and with doubts in place of violations.
    /// - Parameter isCertain: whether a violation stays one all the same.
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
