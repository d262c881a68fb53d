import JSON

/// Exports a history as EDN.
extension RunHistory {
    /// Encodes the events as EDN. The header and the checker results are omitted, because the format has no fields for
    /// them.
    public func edn() -> [UInt8] {
        var bytes: [UInt8] = []
        for (number, event) in events.enumerated() {
            EDNWriter.append(event, number: number, to: &bytes)
            bytes.append(UInt8(ascii: "\n"))
        }
        return bytes
    }
}

/// Writes histories in EDN, one map per line, for external checkers.
///
/// An event looks like `{:process 0, :type :invoke, :f :write, :value 3, :time 123, :index 0}`. If it has a key, its
/// value is `[key value]`. The importer must read every event back unchanged.
enum EDNWriter {
    static func append(_ event: Event, number: Int, to bytes: inout [UInt8]) {
        let process = event.process == Event.nemesis ? ":nemesis" : String(event.process)
        bytes.append(contentsOf: "{:process \(process), :type :\(event.kind.rawValue), :f ".utf8)
        appendName(event.function, to: &bytes)
        bytes.append(contentsOf: ", :value ".utf8)
        if let key = event.key {
            bytes.append(UInt8(ascii: "["))
            append(.string(key), to: &bytes)
            bytes.append(UInt8(ascii: " "))
        }
        if event.function == "txn" {
            appendTransaction(event.value, to: &bytes)
        } else {
            append(event.value, to: &bytes)
        }
        if event.key != nil { bytes.append(UInt8(ascii: "]")) }
        bytes.append(contentsOf: ", :time \(event.nanoseconds), :index \(number)".utf8)
        if let error = event.error {
            bytes.append(contentsOf: ", :error ".utf8)
            append(.string(error), to: &bytes)
        }
        if let node = event.node {
            bytes.append(contentsOf: ", :node ".utf8)
            append(.string(node), to: &bytes)
        }
        if let index = event.index { bytes.append(contentsOf: ", :log-index \(index)".utf8) }
        bytes.append(UInt8(ascii: "}"))
    }

    /// Writes the names of micro-operations as keywords: `[[:append 5 1] [:r 5 nil]]`.
    private static func appendTransaction(_ value: JSONValue, to bytes: inout [UInt8]) {
        guard case .array(let operations) = value else { return append(value, to: &bytes) }
        appendElements(operations, "[", "]", to: &bytes) { operation, bytes in
            guard case .array(let parts) = operation, case .string(let name)? = parts.first else {
                return append(operation, to: &bytes)
            }
            bytes.append(UInt8(ascii: "["))
            appendName(name, to: &bytes)
            for part in parts.dropFirst() {
                bytes.append(UInt8(ascii: " "))
                append(part, to: &bytes)
            }
            bytes.append(UInt8(ascii: "]"))
        }
    }

    /// Writes a name as a keyword if its characters allow it, and as a string otherwise.
    private static func appendName(_ name: String, to bytes: inout [UInt8]) {
        let isPlain = name.utf8.allSatisfy { byte in
            UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte || UInt8(ascii: "A")...UInt8(ascii: "Z") ~= byte
                || UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte || "-_.?!*+".utf8.contains(byte)
        }
        guard isPlain, !name.isEmpty else { return append(.string(name), to: &bytes) }
        bytes.append(contentsOf: ":\(name)".utf8)
    }

    private static func appendElements<Element>(
        _ elements: [Element], _ open: String, _ close: String, to bytes: inout [UInt8],
        each: (Element, inout [UInt8]) -> Void
    ) {
        bytes.append(contentsOf: open.utf8)
        for (number, element) in elements.enumerated() {
            if number > 0 { bytes.append(UInt8(ascii: " ")) }
            each(element, &bytes)
        }
        bytes.append(contentsOf: close.utf8)
    }

    static func append(_ value: JSONValue, to bytes: inout [UInt8]) {
        switch value {
        case .null: bytes.append(contentsOf: "nil".utf8)
        // A number above `Int64.max` needs the big-integer suffix.
        case .unsigned(let number): bytes.append(contentsOf: "\(number)N".utf8)
        // JSON's string escapes, booleans and numbers are valid EDN.
        case .bool, .integer, .double, .string: bytes.append(contentsOf: value.encoded())
        case .array(let elements): appendElements(elements, "[", "]", to: &bytes) { append($0, to: &$1) }
        case .object(let object):
            appendElements(object.members, "{", "}", to: &bytes) { member, bytes in
                append(.string(member.key), to: &bytes)
                bytes.append(UInt8(ascii: " "))
                append(member.value, to: &bytes)
            }
        }
    }
}
