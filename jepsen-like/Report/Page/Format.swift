import JSON

/// Formats numbers and values for display.
///
/// Do not use these formats for anything that a program parses.
enum Format {
    /// Formats 12345 as `12,345`.
    static func count(_ number: Int) -> String {
        let digits = String(number.magnitude)
        var text = number < 0 ? "-" : ""
        for (index, digit) in digits.enumerated() {
            if index > 0, (digits.count - index) % 3 == 0 { text.append(",") }
            text.append(digit)
        }
        return text
    }

    /// Formats a count with its noun, such as `1 call` or `2 calls`.
    static func count(_ number: Int, _ singular: String, _ plural: String? = nil) -> String {
        "\(count(number)) \(number == 1 ? singular : plural ?? singular + "s")"
    }

    static func decimal(_ number: Double, places: Int) -> String {
        var scale = 1
        for _ in 0..<places { scale *= 10 }
        guard number.isFinite, let scaled = Int(exactly: (number.magnitude * Double(scale)).rounded()) else {
            return String(number)
        }
        let sign = number < 0 && scaled > 0 ? "-" : ""
        guard places > 0 else { return sign + count(scaled) }
        let fraction = String(scaled % scale)
        return sign + count(scaled / scale) + "." + String(repeating: "0", count: places - fraction.count) + fraction
    }

    /// Formats a fraction as a percentage. It never rounds to `0 %` or `100 %`, which would hide rare outcomes.
    static func share(_ part: Int, of whole: Int) -> String {
        guard whole > 0 else { return "–" }
        if part == 0 { return "0 %" }
        if part == whole { return "100 %" }
        let percent = Double(part) * 100 / Double(whole)
        if percent < 0.1 { return "< 0.1 %" }
        if percent > 99.9 { return "> 99.9 %" }
        return decimal(percent, places: 1) + " %"
    }

    static func duration(nanoseconds: Int64) -> String {
        let number = Double(nanoseconds)
        switch nanoseconds.magnitude {
        case ..<1_000_000: return decimal(number / 1e3, places: 0) + " µs"
        case ..<10_000_000: return decimal(number / 1e6, places: 1) + " ms"
        case ..<1_000_000_000: return decimal(number / 1e6, places: 0) + " ms"
        default: return decimal(number / 1e9, places: 1) + " s"
        }
    }

    /// Formats a time on the run's clock.
    static func moment(nanoseconds: Int64) -> String { decimal(Double(nanoseconds) / 1e9, places: 3) + " s" }

    /// Formats a value as plain text: strings without quotes, arrays with commas, and objects as `name value`.
    static func value(_ value: JSONValue) -> String {
        switch value {
        case .null: "–"
        case .bool(let flag): flag ? "yes" : "no"
        // No digit grouping, because the number may be a port, a seed or a process id.
        case .integer, .unsigned, .double: value.text
        case .string(let text): text
        case .array(let elements) where elements.isEmpty: "–"
        case .array(let elements): elements.map(Format.value).joined(separator: ", ")
        case .object(let object) where object.isEmpty: "–"
        case .object(let object):
            object.members.map { "\(words($0.key)) \(Format.value($0.value))" }.joined(separator: ", ")
        }
    }

    /// Formats a checker's statistic. One with several values has them in parentheses.
    static func statistic(_ value: JSONValue) -> String {
        value.integerValue.map { count($0) }
            ?? (value.objectValue == nil ? Format.value(value) : "(\(Format.value(value)))")
    }

    /// Returns whether a statistic is an object of objects.
    static func isTable(_ value: JSONValue) -> Bool {
        value.objectValue?.members.allSatisfy { $0.value.objectValue != nil } ?? false
    }

    /// Replaces the underscores in a field name with spaces.
    static func words(_ name: String) -> String { String(name.map { $0 == "_" ? " " : $0 }) }

    /// Shortens a long text in the middle. The end is kept, because the latest elements of a list are there.
    static func shortened(_ text: String, charactersMax: Int) -> String {
        // Fast path: counting bytes is cheap, and a string never has more characters than bytes.
        guard text.utf8.count > charactersMax else { return text }
        let length = text.count
        guard length > charactersMax else { return text }
        let tail = charactersMax / 3
        let omitted = length - charactersMax
        return "\(text.prefix(charactersMax - tail)) … (\(count(omitted)) more) … \(text.suffix(tail))"
    }
}
