import JSON

/// The stored record of a run: its settings, every event in order, and the checker results.
///
/// The file has one JSON object per line: a header (`"header"`), the events, and finally the checker results
/// (`"verdicts"`). The file is append-only, so one that is truncated inside a line still loads, without results. Events
/// are never reordered.
public struct RunHistory: Sendable {
    /// The settings of the run: database, workload, faults, seed, commit and machine.
    public var header: JSONObject
    public var events: [Event]
    /// The checker results as stored; nil if the run did not finish.
    public var results: JSONValue?
    /// Whether the last line is unterminated and its value may be truncated. Never true for JSON lines, where
    /// truncation is detectable.
    var lastValueMayBeTruncated = false

    public init(header: JSONObject = JSONObject(), events: [Event] = [], results: JSONValue? = nil) {
        self.header = header
        self.events = events
        self.results = results
    }

    /// Pairs the events into calls, and throws if they are not well formed.
    public func calls() throws(HistoryError) -> [Call] { try Call.pair(events) }

    // MARK: lines

    /// Encodes the first line of a history file.
    public static func headerLine(_ header: JSONObject) -> [UInt8] { line(["header": .object(header)]) }
    /// Encodes the line for the event at position `number`.
    public static func eventLine(_ event: Event, number: Int) -> [UInt8] { line(event.json(number: number)) }
    /// Encodes the last line of a history file, which holds the checker results.
    public static func resultsLine(_ verdicts: JSONValue) -> [UInt8] { line(["verdicts": verdicts]) }

    private static func line(_ value: JSONValue) -> [UInt8] { value.encoded() + [UInt8(ascii: "\n")] }

    /// Parses a history file, ignoring a last line that has no newline.
    /// - Throws: an error with the line number and the cause.
    public init(jsonLines bytes: [UInt8]) throws(HistoryError) {
        self.init()
        var start = 0
        var number = 0
        while let end = bytes[start...].firstIndex(of: UInt8(ascii: "\n")) {
            number += 1
            defer { start = end + 1 }
            if start == end { continue }
            let value: JSONValue
            do throws(JSONError) { value = try JSONValue.parse(Array(bytes[start..<end])) } catch {
                throw HistoryError("line \(number): \(error.description)")
            }
            if let header = value["header"]?.objectValue {
                self.header = header
            } else if let verdicts = value["verdicts"] {
                self.results = verdicts
            } else {
                do throws(HistoryError) { events.append(try Event(value)) } catch {
                    throw HistoryError("line \(number): \(error)")
                }
            }
        }
    }
}
