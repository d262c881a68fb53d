import JSON

/// A run as it is kept in a file: what was run, every event in order, and what the judges said.
///
/// The file has one JSON object per line: a header (`"header"`), the events, and at the end the verdicts
/// (`"verdicts"`). It is only ever appended to, so one that was cut off in the middle of a line still loads, without
/// verdicts.
///
/// Events are never reordered.
public struct RunHistory: Sendable {
    /// What was run: database, workload, faults, seed, commit, machine.
    public var header: JSONObject
    public var events: [Event]
    /// As they were stored; nil when the run never came to its end.
    public var verdicts: JSONValue?
    /// The last line has no end, and the answer in it may have been longer. A line of ours shows whether it is whole.
    var lastAnswerMayBeCut = false

    public init(header: JSONObject = JSONObject(), events: [Event] = [], verdicts: JSONValue? = nil) {
        self.header = header
        self.events = events
        self.verdicts = verdicts
    }

    public func calls() throws(HistoryError) -> [Call] { try Call.pair(events) }

    // MARK: lines

    public static func headerLine(_ header: JSONObject) -> [UInt8] { line(["header": .object(header)]) }
    public static func eventLine(_ event: Event, number: Int) -> [UInt8] { line(event.json(number: number)) }
    public static func verdictsLine(_ verdicts: JSONValue) -> [UInt8] { line(["verdicts": verdicts]) }

    private static func line(_ value: JSONValue) -> [UInt8] { value.encoded() + [UInt8(ascii: "\n")] }

    /// - Throws: the number of the line and what is wrong with it. A last line without its end is left out.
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
                self.verdicts = verdicts
            } else {
                do throws(HistoryError) { events.append(try Event(value)) } catch {
                    throw HistoryError("line \(number): \(error)")
                }
            }
        }
    }
}
