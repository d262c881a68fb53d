import JSON

/// Checks that register responses agree with their log indexes, and that the indexes agree with real time.
///
/// A write reports its own index, and a read reports the applied index that it observed. In index order, each response
/// must follow from the preceding ones, and an operation that completed before another was invoked must not have the
/// higher index. This takes one sort regardless of concurrency, so it works where a linearizability search gives up. It
/// trusts the nodes' indexes, so it complements `RegisterHistoryChecker` and never replaces it. If only this checker
/// finds a violation, the server reports wrong indexes.
///
/// An indeterminate write never makes a history invalid; see `IndeterminateWrites`.
public enum IndexOrderChecker {
    /// Replays each register in log index order and compares the indexes with real time.
    /// - Parameters:
    ///   - calls: `read`, `write` and `cas` operations; see `RegisterHistory`.
    ///   - initialValue: the value of a register that was never written.
    public static func check(_ calls: [Call], initialValue: JSONValue = .null) -> CheckResult {
        var result = CheckResult("index-order")
        let history = RegisterHistory(calls, initialValue: initialValue)
        for number in history.unreadable {
            result.markUnknown("\(calls[number]) is not a register operation", events: calls[number].eventPositions)
        }
        let steps = history.keys.flatMap(\.steps)
        let indexed = steps.filter { !$0.isUnknown && calls[$0.call].index != nil }
        let completedCount = steps.count { !$0.isUnknown }
        if indexed.isEmpty {
            result.markUnknown("no response had a log index")
        } else if indexed.count < completedCount {
            result.markUnknown("\(completedCount - indexed.count) of \(completedCount) responses had no log index")
        }
        let earliest = compareWithTime(steps, calls, &result)
        let taken = takenIndexes(indexed, calls, &result)
        var explainedCount = 0
        for key in history.keys {
            var replay = IndexReplay(
                history: history, calls: calls, title: key.title, taken: taken,
                unknown: IndeterminateWrites(key.steps, calls, earliest))
            replay.run(key.steps, &result)
            explainedCount += replay.explainedCount
        }
        result.addStatistic("operations", indexed.count)
        result.addStatistic("without_index", completedCount - indexed.count)
        result.addStatistic("explained_by_unknown", explainedCount)
        return result
    }

    /// Reports indexes that contradict real-time order.
    /// - Returns: for each write without a known index, the highest index of the calls that completed before its
    ///   invocation.
    private static func compareWithTime(
        _ steps: [RegisterHistory.Step], _ calls: [Call], _ result: inout CheckResult
    ) -> [Int: UInt64] {
        var stamps: [(position: Int, isEnd: Bool, step: Int)] = []
        for (number, step) in steps.enumerated() {
            stamps.append((calls[step.call].invoked, false, number))
            if calls[step.call].completed != .max { stamps.append((calls[step.call].completed, true, number)) }
        }
        stamps.sort { ($0.position, $0.isEnd ? 1 : 0) < ($1.position, $1.isEnd ? 1 : 0) }
        var earliest: [Int: UInt64] = [:]
        var highest: Int?
        for stamp in stamps {
            let step = steps[stamp.step]
            let call = calls[step.call]
            let highestIndex = highest.flatMap { calls[$0].index } ?? 0
            if stamp.isEnd {
                if let index = call.index, highest == nil || index > highestIndex { highest = step.call }
                continue
            }
            let isChange = step.operation.kind != .read
            guard let index = call.index, !step.isUnknown else {
                if isChange { earliest[step.call] = highestIndex }
                continue
            }
            guard let highest, isChange ? index <= highestIndex : index < highestIndex else { continue }
            result.addViolation(
                """
                real time: \(call) was invoked after another operation had completed at the higher index \
                \(highestIndex)\n    \(calls[highest])
                """,
                events: call.eventPositions + calls[highest].eventPositions)
        }
        return earliest
    }

    /// Returns the indexes of all writes in ascending order, and reports two writes that share an index.
    private static func takenIndexes(
        _ steps: [RegisterHistory.Step], _ calls: [Call], _ result: inout CheckResult
    ) -> [UInt64] {
        let changes = steps.filter { $0.operation.kind != .read }.map(\.call)
            .sorted { (calls[$0].index ?? 0) < (calls[$1].index ?? 0) }
        for (first, second) in zip(changes, changes.dropFirst()) where calls[first].index == calls[second].index {
            result.addViolation(
                "two writes at the same index: \(calls[first])\n    \(calls[second])",
                events: calls[first].eventPositions + calls[second].eventPositions)
        }
        return changes.compactMap { calls[$0].index }
    }
}
