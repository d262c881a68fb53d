import JSON

/// A value that can be bound to a statement. Users' text reaches PostgreSQL only in this way.
protocol Parameter {
    /// The value in PostgreSQL's text format, or nil for NULL.
    var sqlText: String? { get }
}

extension String: Parameter {
    var sqlText: String? { self }
}

extension Int: Parameter {
    var sqlText: String? { description }
}

extension Double: Parameter {
    var sqlText: String? { description }
}

extension Bool: Parameter {
    var sqlText: String? { description }
}

extension JSONValue: Parameter {
    var sqlText: String? { text }
}

extension Optional: Parameter where Wrapped: Parameter {
    var sqlText: String? { self?.sqlText }
}

extension [String]: Parameter {
    /// An array literal with every element quoted.
    var sqlText: String? {
        let quote = UInt8(ascii: "\"")
        let backslash = UInt8(ascii: "\\")
        var bytes: [UInt8] = []
        for element in self {
            if !bytes.isEmpty { bytes.append(UInt8(ascii: ",")) }
            bytes.append(quote)
            for byte in element.utf8 {
                if byte == quote || byte == backslash { bytes.append(backslash) }
                bytes.append(byte)
            }
            bytes.append(quote)
        }
        return "{\(String(decoding: bytes, as: UTF8.self))}"
    }
}

/// One row of a result, in text format.
struct Row {
    var values: [String?]

    /// The text of a column, which is empty for NULL.
    subscript(column: Int) -> String { values[column] ?? "" }

    func integer(_ column: Int) -> Int? { Int(self[column]) }
    func double(_ column: Int) -> Double? { Double(self[column]) }
    func bool(_ column: Int) -> Bool { self[column] == "t" }
}
