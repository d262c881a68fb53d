import HistoryCheckers

/// Per-second statistics of a run: the number of operations by kind and outcome, and their latencies.
///
/// An operation belongs to the second in which it began, so that all charts place it alike. Latencies include only
/// successful operations.
struct SecondSeries: Sendable {
    /// The first second, on the run's clock.
    let firstSecond: Int
    /// The names of the operations, most frequent first.
    let functions: [String]
    /// Operation counts, indexed by function, then by outcome in the order of `Call.Outcome.allInOrder`, then by
    /// second.
    private(set) var counts: [[[Int]]]
    /// The median latency of each second, or nil for a second without successful operations.
    private(set) var p50Nanoseconds: [Int64?]
    private(set) var p99Nanoseconds: [Int64?]

    /// - Parameters:
    ///   - beganNanoseconds: Must not be later than the start of the first call.
    ///   - endedNanoseconds: Must not be earlier than the start of the last call.
    init(_ calls: [Call], beganNanoseconds: Int64, endedNanoseconds: Int64) {
        firstSecond = SecondSeries.second(beganNanoseconds)
        let length = SecondSeries.second(endedNanoseconds) - firstSecond + 1
        var frequency: [String: Int] = [:]
        for call in calls { frequency[call.function, default: 0] += 1 }
        functions = frequency.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map(\.key)
        let functionIndex = Dictionary(uniqueKeysWithValues: zip(functions, functions.indices))

        counts = functions.map { _ in Call.Outcome.allInOrder.map { _ in [Int](repeating: 0, count: length) } }
        var durations = [[Int64]](repeating: [], count: length)
        for call in calls {
            guard let function = functionIndex[call.function] else { continue }
            let second = SecondSeries.second(call.invokedNanoseconds) - firstSecond
            counts[function][call.outcome.index][second] += 1
            if call.outcome == .ok, let ended = call.endedNanoseconds {
                durations[second].append(ended - call.invokedNanoseconds)
            }
        }
        let quantiles = durations.map { DurationQuantiles($0) }
        p50Nanoseconds = quantiles.map(\.p50)
        p99Nanoseconds = quantiles.map(\.p99)
    }

    private static func second(_ nanoseconds: Int64) -> Int {
        // Round down, for negative times too.
        Int((Double(nanoseconds) / 1e9).rounded(.down))
    }
}

extension Call.Outcome {
    /// The order in which the counts and the page's script index the outcomes.
    static let allInOrder: [Call.Outcome] = [.ok, .fail, .unknown]

    var index: Int {
        switch self {
        case .ok: 0
        case .fail: 1
        case .unknown: 2
        }
    }

    var word: String {
        switch self {
        case .ok: "ok"
        case .fail: "failed"
        case .unknown: "unknown"
        }
    }
}
