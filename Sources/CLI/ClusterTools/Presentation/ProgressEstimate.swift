import Client

/// Formats the progress, rate and remaining time of one stage of a long operation as a line of text.
///
/// It neither reads the clock nor prints; `ProgressLine` does both.
public struct ProgressEstimate: Sendable {
    /// The unit in which progress is counted.
    public enum Unit: Sendable { case bytes, rows }

    /// The rate is averaged over this window, so that a stall is visible and a slow start does not distort it.
    private static let window = Duration.seconds(10)
    /// No rate is shown until the samples span this long, because it would be too noisy.
    private static let spanMillisecondsMin: Int64 = 500
    private static let barCells = 20

    public let label: String
    public var unit = Unit.bytes
    /// The work done so far. If nil, progress is unknown and only the elapsed time is shown.
    public var amount: (done: Int, total: Int)?
    private let start: ContinuousClock.Instant
    private var samples: [(at: ContinuousClock.Instant, done: Int)] = []

    public init(_ label: String, at start: ContinuousClock.Instant) {
        self.label = label
        self.start = start
    }

    /// Records the progress at `now` and returns the line. Parts that do not fit are dropped, starting with the bar.
    public mutating func line(at now: ContinuousClock.Instant, columns: Int) -> String {
        guard let (done, total) = amount, total > 0, done < total else {
            return String("\(label)  \(Self.text(seconds: Int((now - start).components.seconds)))".prefix(columns))
        }
        let share = Double(max(0, done)) / Double(total)
        let filled = Int(share * Double(Self.barCells))
        let bar = "[" + String(repeating: "#", count: filled).rightPadded(to: Self.barCells) + "]"
        let percent = "\(Int(share * 100))%"
        let counts = "\(text(done)) of \(text(total))"
        var speed = ""
        var left = ""
        if let rate = rate(done, at: now) {
            speed = "\(text(Int(rate)))\(unit == .rows ? " rows" : "")/s"
            left = rate < 1 ? "stalled" : "\(Self.text(seconds: Int(min(1e9, Double(total - done) / rate + 1)))) left"
        }
        let forms = [
            [label, bar, percent, counts, speed, left], [label, percent, counts, speed, left],
            [label, percent, speed, left], [label, percent, left], [percent, left],
        ]
        let lines = forms.map { $0.filter { !$0.isEmpty }.joined(separator: "  ") }
        return lines.first { $0.count <= columns } ?? String(percent.prefix(columns))
    }

    /// Returns the rate in units per second.
    private mutating func rate(_ done: Int, at now: ContinuousClock.Instant) -> Double? {
        // A falling count means that the work has restarted, so the earlier samples no longer apply.
        if let last = samples.last, last.done > done { samples = [] }
        samples.append((now, done))
        while samples.count > 2, now - samples[1].at >= Self.window { samples.removeFirst() }
        let milliseconds = (now - samples[0].at).milliseconds
        guard milliseconds >= Self.spanMillisecondsMin else { return nil }
        return Double(done - samples[0].done) * 1_000 / Double(milliseconds)
    }

    private func text(_ count: Int) -> String { unit == .bytes ? Self.text(bytes: count) : "\(count)" }

    /// Formats a size, such as `980 B`, `4.2 MiB` or `310 GiB`.
    public static func text(bytes: Int) -> String {
        var value = Double(bytes)
        var units = ["B", "KiB", "MiB", "GiB", "TiB"][...]
        while value >= 1_000, units.count > 1 {
            value = value / 1_024
            units = units.dropFirst()
        }
        let decimals = value < 10 && units.startIndex > 0 ? 1 : 0
        return "\(Console.fixed(value, decimals: decimals)) \(units[units.startIndex])"
    }

    /// Formats a duration, such as `45 s`, `3 min 20 s` or `2 h 5 min`.
    public static func text(seconds: Int) -> String {
        if seconds < 60 { return "\(seconds) s" }
        if seconds < 3_600 { return "\(seconds / 60) min \(seconds % 60) s" }
        return "\(seconds / 3_600) h \(seconds % 3_600 / 60) min"
    }
}
