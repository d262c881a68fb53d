import HistoryCheckers
import JSON

/// Checks the harness itself: whether this run was able to find a violation at all.
///
/// It covers what no history checker does: every requested fault is proven, every node was read at the end, every final
/// read got a response, and the timestamps are plausible for network requests.
enum HarnessChecker {
    /// A lower bound on the time that a request over a socket takes.
    private static let shortestNanoseconds: Int64 = 20_000

    static func check(
        _ events: [Event], _ calls: [Call], _ database: any Database, _ readers: [Worker], _ schedule: FaultSchedule?,
        _ options: RunOptions
    ) -> CheckResult {
        var judgement = CheckResult("harness", subject: .harness)
        let skipped = Set(schedule?.skipped.map(\.name) ?? [])
        for fault in options.faults where schedule?.results[fault]?.proven ?? 0 == 0 {
            judgement.markUnknown(
                """
                \(fault) was requested but \
                \(skipped.contains(fault) ? "is not supported here" : "has no evidence of taking effect")
                """
            )
        }
        for reader in readers where reader.hasGivenUp {
            judgement.markUnknown("\(database.name(of: reader.home)) did not respond at the end")
        }
        if let final = events.firstIndex(where: { $0.process == Event.nemesis && $0.function == "final" }) {
            let read = Set(calls.filter { $0.invoked > final && $0.outcome == .ok }.compactMap(\.node))
            for nodeIndex in 0..<database.initialMemberCount where !read.contains(database.name(of: nodeIndex)) {
                judgement.markUnknown("\(database.name(of: nodeIndex)) was not read at the end")
            }
            checkFinalReads(calls.filter { $0.invoked > final }, &judgement)
        } else {
            judgement.markUnknown("there was no final read")
        }
        // Webhook deliveries are not requests, and are recorded with no duration.
        let requests = calls.filter { $0.outcome == .ok && $0.function != "event" }
        let times = requests.compactMap { call in call.endedNanoseconds.map { $0 - call.invokedNanoseconds } }.sorted()
        if !times.isEmpty, times[times.count / 2] < shortestNanoseconds {
            judgement.markUnknown(
                "half of all operations took less than \(shortestNanoseconds / 1_000) µs: the timestamps are wrong")
        }
        return judgement
    }

    private struct Query: Hashable {
        var key: String?
        var input: JSONValue
    }

    /// Checks that each final read succeeded on at least one node. Otherwise that data went unchecked, however much
    /// else was read.
    static func checkFinalReads(_ calls: [Call], _ judgement: inout CheckResult) {
        // Webhook deliveries are not reads.
        let reads = calls.filter { $0.function != "event" }
        let answered = Set(reads.filter { $0.outcome == .ok }.map { Query(key: $0.key, input: $0.input) })
        var open: Set<Query> = []
        for call in reads {
            let query = Query(key: call.key, input: call.input)
            guard !answered.contains(query), open.insert(query).inserted else { continue }
            judgement.markUnknown("no node responded to this final read: \(call)", events: [call.invoked])
        }
    }
}
