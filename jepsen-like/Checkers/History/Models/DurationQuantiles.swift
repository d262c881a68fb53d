import JSON

/// How long something took, over many times.
///
/// Quantiles are by nearest rank, so each is a duration that was seen. An empty list has none.
public struct DurationQuantiles: Hashable, Sendable {
    /// Ascending.
    public let nanoseconds: [Int64]

    public init(_ nanoseconds: [Int64] = []) { self.nanoseconds = nanoseconds.sorted() }

    public var count: Int { nanoseconds.count }

    /// The smallest duration that at least `percent` of all do not exceed; nil when there is none.
    public func at(percent: Int) -> Int64? {
        guard !nanoseconds.isEmpty else { return nil }
        return nanoseconds[max(0, (percent * count + 99) / 100 - 1)]
    }

    public var p50: Int64? { at(percent: 50) }
    public var p99: Int64? { at(percent: 99) }
    public var maximum: Int64? { nanoseconds.last }

    /// In milliseconds; null where there is none.
    var json: JSONValue { json(["p50": 50, "p99": 99, "max": 100]) }

    func json(_ percents: KeyValuePairs<String, Int>) -> JSONValue {
        .object(JSONObject(percents.map { ($0.key, DurationQuantiles.milliseconds(at(percent: $0.value))) }))
    }

    /// Whole microseconds are exact enough, and short to print.
    private static func milliseconds(_ nanoseconds: Int64?) -> JSONValue {
        guard let nanoseconds else { return .null }
        return .double(Double(nanoseconds / 1_000) / 1_000)
    }
}
