import ClusterTools
import Foundation
import JSON

/// What `min_score` removes: the results of unanswerable questions, which it should, and answers, which it should not.
struct MinScoreResult: Sendable {
    struct Share: Sendable {
        var count = 0
        var total = 0

        var fraction: Double { Double(count) / Double(max(1, total)) }

        mutating func add(_ counts: Bool) {
            total += 1
            if counts { count += 1 }
        }
    }

    let mode: RecallMode
    let minScore: Double
    /// The unanswerable questions that returned nothing.
    var empty: [Unanswerable.Kind: Share] = [:]
    /// The relevant memories among the first ten without `min_score` that are not among them with it.
    var lost = Share()

    private var rows: [(name: String, share: Share)] {
        let all = empty.values.reduce(Share()) { Share(count: $0.count + $1.count, total: $0.total + $1.total) }
        let kinds = Unanswerable.Kind.allCases.compactMap { kind in
            empty[kind].map { (name: "unanswerable and empty, \(kind.rawValue)", share: $0) }
        }
        return [("unanswerable and empty", all)] + kinds + [("answers lost", lost)]
    }

    var text: String {
        var table = TextTable([("min_score \(minScore), \(mode.ranking)", .left), ("of", .right), ("%", .right)])
        for (name, share) in rows { table.add([name, "\(share.total)", String(format: "%.1f", share.fraction * 100)]) }
        return table.text
    }

    var json: JSONObject {
        var object = JSONObject([("min_score", .double(minScore)), ("mode", .string(mode.ranking))])
        for (name, share) in rows { object[name] = .double(share.fraction) }
        return object
    }
}

extension Measurement {
    /// Repeats the queries of `unfiltered` with `min_score`, and asks the unanswerable ones.
    func measure(
        minScore: Double, against unfiltered: ModeResult, _ unanswerable: [Unanswerable]
    ) async throws -> MinScoreResult {
        var result = MinScoreResult(mode: unfiltered.mode, minScore: minScore)
        func ids(_ query: EvalQuery) async throws -> [String] {
            try Task.checkCancellation()
            return try await node.recall(query, mode: unfiltered.mode, touches: false, minScore: minScore).ids
        }
        for question in unanswerable {
            result.empty[question.kind, default: .init()].add(try await ids(question.query).isEmpty)
        }
        for (query, answers) in unfiltered.answered {
            let kept = try await ids(query).prefix(10)
            for answer in answers { result.lost.add(!kept.contains(answer)) }
        }
        return result
    }
}
