import JSON
import Operations

/// Rows of files that people and their tools have written again: numbers with a point or in quotes, a tier in capitals.
///
/// Another spelling of a value is accepted only if it cannot mean a different value. Requests get no such leniency:
/// they are held to the strictness of the contract.
enum ImportedFields {
    /// The row with its values as an export has them; what has no such value stays, for the reader to name it.
    static func plain(_ row: JSONValue) -> JSONValue {
        guard var object = row.objectValue else { return row }
        for key in ["priority", "access_count"] {
            if let value = object[key], let number = number(value), let whole = Int64(exactly: number) {
                object[key] = .integer(whole)
            }
        }
        if let value = object["confidence"], let number = number(value) { object["confidence"] = .double(number) }
        if let tier = object["tier"]?.stringValue { object["tier"] = .string(WrittenText.trimmed(tier).lowercased()) }
        return .object(object)
    }

    private static func number(_ value: JSONValue) -> Double? {
        guard let text = value.stringValue else { return value.doubleValue }
        return Double(WrittenText.trimmed(text)).flatMap { $0.isFinite ? $0 : nil }
    }
}
