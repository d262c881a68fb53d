import HistoryCheckers

/// The run second by second: how many operations of each kind began, how they ended, and how long they took.
///
/// An operation belongs to the second in which it began, so that all charts agree on where it is. Durations count only
/// for operations that succeeded.
struct SecondSeries: Sendable {
    /// On the clock of the run.
    let firstSecond: Int
    /// Names of the operations, the most frequent first.
    let functions: [String]
    /// By function, then by outcome in the order of `Call.Outcome.allInOrder`, then by second.
    private(set) var counts: [[[Int]]]
    /// Of the operations that succeeded; nil in a second without any.
    private(set) var p50Nanoseconds: [Int64?]
    private(set) var p99Nanoseconds: [Int64?]

    /// - Parameters:
    ///   - beganNanoseconds: not after the first call.
    ///   - endedNanoseconds: not before the last call began.
    init(_ calls: [Call], beganNanoseconds: Int64, endedNanoseconds: Int64) {
        firstSecond = SecondSeries.second(beganNanoseconds)
        let length = SecondSeries.second(endedNanoseconds) - firstSecond + 1
        var frequency: [String: Int] = [:]
        for call in calls { frequency[call.function, default: 0] += 1 }
        functions = frequency.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map(\.key)
        let place = Dictionary(uniqueKeysWithValues: zip(functions, functions.indices))

        counts = functions.map { _ in Call.Outcome.allInOrder.map { _ in [Int](repeating: 0, count: length) } }
        var durations = [[Int64]](repeating: [], count: length)
        for call in calls {
            guard let function = place[call.function] else { continue }
            let second = SecondSeries.second(call.invokedNanoseconds) - firstSecond
            counts[function][call.outcome.place][second] += 1
            if call.outcome == .ok, let ended = call.endedNanoseconds {
                durations[second].append(ended - call.invokedNanoseconds)
            }
        }
        let quantiles = durations.map { DurationQuantiles($0) }
        p50Nanoseconds = quantiles.map(\.p50)
        p99Nanoseconds = quantiles.map(\.p99)
    }

    private static func second(_ nanoseconds: Int64) -> Int {
        // Rounded down, also below zero.
        Int((Double(nanoseconds) / 1e9).rounded(.down))
    }
}

extension Call.Outcome {
    /// The order in which counts and the page number them.
    static let allInOrder: [Call.Outcome] = [.ok, .fail, .unknown]

    var place: Int {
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
