import JSON

/// Reads events from the log of a register test. Each line has a process, a type, an operation, a value and an optional
/// error, separated by whitespace and preceded by any logger prefix:
///
///     INFO  jepsen.util - 3   :invoke  :cas   [1 4]
///     INFO  jepsen.util - 3   :info    :cas   :timed-out
///
/// Other lines and incomplete lines are skipped. A last line without a newline is still read.
enum RegisterLog {
    static func read(_ bytes: [UInt8]) -> RunHistory {
        var history = RunHistory()
        var start = 0
        while start < bytes.count {
            let newline = bytes[start...].firstIndex(of: UInt8(ascii: "\n"))
            let end = newline ?? bytes.count
            if let event = event(bytes, start, end, number: history.events.count) {
                history.events.append(event)
                history.lastValueMayBeTruncated = newline == nil && mayBeTruncated(event, bytes[end - 1])
            }
            start = end + 1
        }
        return history
    }

    /// Whether a read's result may have been truncated at the last byte: `1` may have been `12`. The completions of
    /// other operations only repeat their invocations.
    private static func mayBeTruncated(_ event: Event, _ last: UInt8) -> Bool {
        guard event.kind == .ok, event.function == "read", !event.value.isNull else { return false }
        return last > 0x20 && !"])}\"".utf8.contains(last)
    }

    private static func event(_ bytes: [UInt8], _ start: Int, _ end: Int, number: Int) -> Event? {
        var offset = start
        func word() -> Substring {
            while offset < end, bytes[offset] <= 0x20 { offset += 1 }
            let first = offset
            while offset < end, bytes[offset] > 0x20 { offset += 1 }
            return Substring(decoding: bytes[first..<offset], as: UTF8.self)
        }
        var processWord = word()
        var type = word()
        while !type.isEmpty {
            if type.hasPrefix(":"), let kind = Event.Kind(rawValue: String(type.dropFirst())),
                let process = process(processWord)
            {
                let function = word()
                guard function.hasPrefix(":") else { return nil }
                var event = Event(
                    process: process, nanoseconds: Int64(number) * EDNHistory.stepNanoseconds, kind: kind,
                    function: String(function.dropFirst()))
                return readValue(bytes, offset, end, into: &event) ? event : nil
            }
            (processWord, type) = (type, word())
        }
        return nil
    }

    private static func process(_ word: Substring) -> Int? {
        word == ":nemesis" ? Event.nemesis : Int(word).flatMap { $0 >= 0 ? $0 : nil }
    }

    /// Parses the event's value and error. Returns false if they are malformed, in which case the event is unusable.
    private static func readValue(_ bytes: [UInt8], _ start: Int, _ end: Int, into event: inout Event) -> Bool {
        if event.process == Event.nemesis {
            // Fault injectors write free text.
            event.value = .string(String(decoding: bytes[start..<end], as: UTF8.self))
            return true
        }
        var parser = EDNParser(bytes, from: start, to: end)
        do throws(HistoryError) {
            let value = try parser.next()
            let error = try parser.next()
            // On a `fail` or `info` event, a lone keyword is the error rather than the value.
            if error == nil, case .keyword(let reason)? = value, event.kind == .fail || event.kind == .info {
                event.error = reason
            } else {
                event.value = value?.json ?? .null
                event.error = error?.name
            }
            return value != nil
        } catch {
            return false
        }
    }
}
