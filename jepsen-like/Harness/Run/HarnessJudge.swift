import HistoryCheckers
/// Judges the harness: whether this run could have found anything.
///
/// It checks what no history checker does: every requested fault is proven, every node was read at the end, every final
/// question was answered, and the time stamps are those of requests that went over a wire.
import JSON

enum HarnessJudge {
    /// Less than any answer through a socket takes.
    private static let shortestNanoseconds: Int64 = 20_000

    static func judge(
        _ events: [Event], _ calls: [Call], _ database: any Database, _ schedule: FaultSchedule, _ options: RunOptions
    ) -> Judgement {
        var judgement = Judgement("harness")
        let skipped = Set(schedule.skipped.map(\.name))
        for fault in options.faults where schedule.results[fault]?.proven ?? 0 == 0 {
            judgement.doubt(
                "\(fault) was asked for and \(skipped.contains(fault) ? "could not be done here" : "is not proven")")
        }
        if let final = events.firstIndex(where: { $0.process == Event.nemesis && $0.function == "final" }) {
            let read = Set(calls.filter { $0.invoked > final && $0.outcome == .ok }.compactMap(\.node))
            for place in 0..<database.founderCount where !read.contains(database.name(of: place)) {
                judgement.doubt("\(database.name(of: place)) was not read at the end")
            }
            judgeLastQuestions(calls.filter { $0.invoked > final }, &judgement)
        } else {
            judgement.doubt("there was no last read")
        }
        // Deliveries come by themselves and take no time.
        let asked = calls.filter { $0.outcome == .ok && $0.function != "event" }
        let times = asked.compactMap { call in call.endedNanoseconds.map { $0 - call.invokedNanoseconds } }.sorted()
        if !times.isEmpty, times[times.count / 2] < shortestNanoseconds {
            judgement.doubt(
                "half of all answers took less than \(shortestNanoseconds / 1_000) µs: the stamps are wrong")
        }
        return judgement
    }

    private struct Question: Hashable {
        var key: String?
        var input: JSONValue
    }

    /// The same is asked of every node. What none of them answered nobody has seen, however much else was read.
    static func judgeLastQuestions(_ calls: [Call], _ judgement: inout Judgement) {
        // Deliveries are no questions.
        let asked = calls.filter { $0.function != "event" }
        let answered = Set(asked.filter { $0.outcome == .ok }.map { Question(key: $0.key, input: $0.input) })
        var open: Set<Question> = []
        for call in asked {
            let question = Question(key: call.key, input: call.input)
            guard !answered.contains(question), open.insert(question).inserted else { continue }
            judgement.doubt("no node answered this at the end: \(call)", events: [call.invoked])
        }
    }
}
