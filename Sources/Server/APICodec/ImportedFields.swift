import JSON
import Operations

/// Normalizes import rows that were edited by hand or by other tools: numbers with a decimal point or in quotes, and
/// upper-case tiers.
///
/// An alternative spelling is accepted only if it is unambiguous. Other requests are parsed as strictly as in v0.6.3.
package enum ImportedFields {
    /// Returns the row with its values in export format. Values that cannot be converted are left for the decoder to
    /// report.
    package static func normalized(_ row: JSONValue) -> JSONValue {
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
