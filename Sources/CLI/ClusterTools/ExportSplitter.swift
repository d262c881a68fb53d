/// Takes the elements of `records` out of an export that arrives in pieces, so that they need not all fit in memory.
///
/// It only finds where each element ends. Invalid JSON is noticed when the element or the rest is parsed.
public struct ExportSplitter {
    private static let key = Array(#""records":"#.utf8)

    /// The export so far, with an empty list of records. Line ends are kept, so that line numbers stay right.
    public private(set) var rest: [UInt8] = []
    /// The text of the current record, or nil outside the list.
    private var record: [UInt8]?
    private var depth = 0
    private var isInString = false
    private var isEscaped = false

    public init() {}

    /// Returns the records that end in these bytes.
    public mutating func consume(_ bytes: [UInt8]) -> [[UInt8]] {
        var records: [[UInt8]] = []
        for byte in bytes {
            if isInString {
                isInString = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
                keep(byte)
                continue
            }
            switch Unicode.Scalar(byte) {
            case "\"": isInString = true
            case "{", "[": depth += 1
            case "}", "]": depth -= 1
            default: break
            }
            if record == nil {
                if byte == UInt8(ascii: "["), depth == 2, followsKey { record = [] }
                rest.append(byte)
            } else if depth < 2 || (depth == 2 && byte == UInt8(ascii: ",")) {
                if let ended = record, !ended.isEmpty { records.append(ended) }
                record = depth < 2 ? nil : []
                if depth < 2 { rest.append(byte) }
            } else if byte == 0x0a {
                rest.append(byte)
            } else if byte > 0x20 || record?.isEmpty == false {
                keep(byte)
            }
        }
        return records
    }

    private mutating func keep(_ byte: UInt8) { if record == nil { rest.append(byte) } else { record?.append(byte) } }

    private var followsKey: Bool {
        let last = Array(rest.reversed().lazy.filter { $0 > 0x20 }.prefix(Self.key.count + 1))
        // After a backslash, the quote would be part of a longer name.
        return last.starts(with: Self.key.reversed()) && last.last != UInt8(ascii: "\\")
    }
}
