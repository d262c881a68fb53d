import Client
import ClusterTools
import JSON

/// The results of a freshness drill: counts, latencies and faults. A miss is an acknowledged write that a recall did
/// not find, and a ghost is deleted or replaced content that a recall returned.
///
/// A run fails if it found a fault, and also if it observed too little to prove anything.
public struct FreshnessReport: Hashable, Sendable {
    /// The largest fraction of rounds that may have an unknown outcome. Above it the run is inconclusive.
    private static let unknownShareMax = 0.1

    public var seed: UInt64 = 0
    /// Whether the nodes have an embedding model, in which case half of the queries use vector ranking.
    public var embeds = false
    public var roundsPlanned = 0
    public var rounds = 0
    public var stores = 0
    public var updates = 0
    /// This count includes memories that were forgotten or archived.
    public var deletes = 0
    /// The number of promotions, moves to another namespace and restores from the archive.
    public var others = 0
    public var recalls = 0
    /// The number of recalls that used `ranking=vector`.
    public var vectorRecalls = 0
    public var misses = 0
    public var ghosts = 0
    /// The number of faults that are neither misses nor ghosts.
    public var wrongs = 0
    /// The number of requests whose outcome is unknown.
    public var unknown = 0
    public var storeMicroseconds: [Int64] = []
    public var recallMicroseconds: [Int64] = []
    public var seconds = 0.0
    /// Descriptions of the first hundred faults.
    public var faults: [String] = []
    /// The reasons for the first few unknown outcomes.
    public var unknownReasons: [String] = []

    public init() {}

    /// Whether the run observed too little to prove anything.
    public var isInconclusive: Bool {
        rounds < roundsPlanned || recalls == 0 || Double(unknown) > Self.unknownShareMax * Double(rounds)
    }
    public var passed: Bool { misses == 0 && ghosts == 0 && wrongs == 0 && !isInconclusive }

    public var summary: String {
        var lines = [
            "\(rounds) rounds (seed \(seed)): \(stores) stores, \(updates) updates, \(deletes) deletes, "
                + "\(others) promotions, moves and restores",
            """
            \(recalls) recalls through other nodes, \(vectorRecalls) of them with vector ranking: \(misses) memories \
            missing from results,\u{20}
            """
                + "\(ghosts) outdated results, \(wrongs) other faults; \(unknown) outcomes unknown",
            "store p50 \(Self.milliseconds(storeMicroseconds, 50)) ms, p99 \(Self.milliseconds(storeMicroseconds, 99)) "
                + "ms; recall p50 \(Self.milliseconds(recallMicroseconds, 50)) ms, "
                + "p99 \(Self.milliseconds(recallMicroseconds, 99)) ms",
            "\(Console.fixed(seconds, decimals: 1)) s",
        ]
        lines += unknownReasons.map { "unknown: \($0)" }
        if isInconclusive {
            lines.append("BLIND: too few rounds completed with a known outcome, so the run is inconclusive")
        }
        lines.append(passed ? "PASSED" : "FAILED")
        return lines.joined(separator: "\n")
    }

    public var json: JSONValue {
        func number(_ value: Int) -> JSONValue { .integer(Int64(value)) }
        func latency(_ values: [Int64]) -> JSONValue {
            ["p50": .integer(Percentile.of(values, 50)), "p99": .integer(Percentile.of(values, 99))]
        }
        return [
            "by_meaning": number(vectorRecalls), "deletes": number(deletes), "embeds": .bool(embeds),
            "faults": .array(faults.map(JSONValue.string)), "ghosts": number(ghosts), "misses": number(misses),
            "others": number(others), "passed": .bool(passed), "recall_us": latency(recallMicroseconds),
            "recalls": number(recalls), "rounds": number(rounds), "seconds": .double(seconds),
            "seed": .string("\(seed)"), "store_us": latency(storeMicroseconds), "stores": number(stores),
            "unknown": number(unknown), "updates": number(updates), "wrongs": number(wrongs),
        ]
    }

    private static func milliseconds(_ microseconds: [Int64], _ rank: Double) -> String {
        Console.fixed(Double(Percentile.of(microseconds, rank)) / 1_000, decimals: 1)
    }
}
