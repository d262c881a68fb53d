import JSON

/// A sample of durations and its quantiles.
///
/// Quantiles use the nearest-rank method, so each is an observed duration. An empty sample has none.
public struct DurationQuantiles: Hashable, Sendable {
    /// The durations in ascending order.
    public let nanoseconds: [Int64]

    public init(_ nanoseconds: [Int64] = []) { self.nanoseconds = nanoseconds.sorted() }

    public var count: Int { nanoseconds.count }

    /// Returns the smallest duration that at least `percent` percent of the sample do not exceed, or nil for an empty
    /// sample.
    public func at(percent: Int) -> Int64? {
        guard !nanoseconds.isEmpty else { return nil }
        return nanoseconds[max(0, (percent * count + 99) / 100 - 1)]
    }

    public var p50: Int64? { at(percent: 50) }
    public var p99: Int64? { at(percent: 99) }
    public var maximum: Int64? { nanoseconds.last }

    /// The median, 99th percentile and maximum in milliseconds; each is null for an empty sample.
    var json: JSONValue { json(["p50": 50, "p99": 99, "max": 100]) }

    func json(_ percents: KeyValuePairs<String, Int>) -> JSONValue {
        .object(JSONObject(percents.map { ($0.key, DurationQuantiles.milliseconds(at(percent: $0.value))) }))
    }

    /// Truncates to whole microseconds, which are precise enough and short to print.
    private static func milliseconds(_ nanoseconds: Int64?) -> JSONValue {
        guard let nanoseconds else { return .null }
        return .double(Double(nanoseconds / 1_000) / 1_000)
    }
}
