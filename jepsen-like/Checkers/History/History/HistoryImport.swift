import JSON

/// Imports histories in three formats: our own JSON lines, Jepsen's EDN, and the plain logs of register tests.
///
/// It detects the format and unpacks Jepsen's key-value pairs. It never invents a completion for a pending operation.
public enum HistoryImport {
    /// Detects the format of a history file and parses it. A truncated last event is dropped.
    /// - Parameters:
    ///   - bytes: the contents of a file in any supported format.
    ///   - hasKeys: whether values are `[key value]` pairs, as in Jepsen's tests of many independent objects. If nil,
    ///     pairs are assumed when all operations are register or set operations whose values can only be such pairs.
    /// - Throws: an error with the location and cause of the parse failure.
    public static func read(_ bytes: [UInt8], hasKeys: Bool? = nil) throws(HistoryError) -> RunHistory {
        let whitespace = " \t\r\n,".utf8
        let first = bytes.firstIndex { !whitespace.contains($0) }
        let second = first.flatMap { first in bytes[(first + 1)...].first { !whitespace.contains($0) } }
        var history: RunHistory
        switch (first.map { bytes[$0] }, second) {
        case (UInt8(ascii: "{"), UInt8(ascii: "\"")): history = try jsonLines(bytes)
        case (UInt8(ascii: "{"), _), (UInt8(ascii: "["), _), (UInt8(ascii: "("), _), (UInt8(ascii: "#"), _),
            (UInt8(ascii: ";"), _):
            history = RunHistory(events: try EDNHistory.events(bytes))
        default: history = RegisterLog.read(bytes)
        }
        if history.events.isEmpty { throw HistoryError("it contains no events in any known format") }
        if hasKeys ?? usesKeys(history.events) { extractKeys(&history.events) }
        return history
    }

    /// Parses a single EDN or JSON value, such as the initial value of a register.
    public static func value(_ text: String) throws(HistoryError) -> JSONValue {
        var parser = EDNParser(Array(text.utf8))
        guard let value = try parser.next(), try parser.next() == nil else {
            throw HistoryError("'\(text)' is not one value")
        }
        // EDN parses JSON's `null` as a symbol.
        return value == .symbol("null") ? .null : value.json
    }

    /// Parses JSON lines, accepting a complete last line even without a trailing newline.
    private static func jsonLines(_ bytes: [UInt8]) throws(HistoryError) -> RunHistory {
        let start = bytes.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
        guard start < bytes.count else { return try RunHistory(jsonLines: bytes) }
        do throws(JSONError) { _ = try JSONValue.parse(Array(bytes[start...])) } catch {
            // The last line is truncated, and `RunHistory` ignores it.
            return try RunHistory(jsonLines: bytes)
        }
        return try RunHistory(jsonLines: bytes + [UInt8(ascii: "\n")])
    }

    // MARK: keys

    private static func pair(_ value: JSONValue) -> (key: JSONValue, value: JSONValue)? {
        guard case .array(let parts) = value, parts.count == 2 else { return nil }
        return (parts[0], parts[1])
    }

    /// Whether all operations are on registers or sets and every invocation's value is a `[key value]` pair.
    private static func usesKeys(_ events: [Event]) -> Bool {
        var isCertain = false
        for event in events where event.kind == .invoke && event.process != Event.nemesis {
            // Our own histories store the key in a separate field.
            guard event.key == nil, let pair = pair(event.value) else { return false }
            switch event.function {
            case "read":
                guard pair.value.isNull else { return false }
                isCertain = true
            case "cas":
                guard self.pair(pair.value) != nil else { return false }
                isCertain = true
            case "write", "add": break
            default: return false
            }
        }
        return isCertain
    }

    private static func extractKeys(_ events: inout [Event]) {
        var open: [Int: String] = [:]
        for number in events.indices where events[number].process != Event.nemesis {
            let process = events[number].process
            if let pair = pair(events[number].value) {
                events[number].key = pair.key.stringValue ?? pair.key.text
                events[number].value = pair.value
            } else if events[number].kind != .invoke {
                events[number].key = open[process]
            }
            open[process] = events[number].key
        }
    }
}
