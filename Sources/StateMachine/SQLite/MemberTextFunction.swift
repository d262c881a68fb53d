import CSQLite

/// The SQL function `member_text(json, '$.name.name')`, which returns a member of nested objects as text.
///
/// It replaces `json_extract`, whose results depend on SQLite's version: 3.40 ends a string at `\u0000`, and later
/// versions print more digits of a fraction. The text is the one that `MetadataFields` gives a scope, so a request and
/// the memory that it creates agree. A missing member and a JSON null give NULL.
enum MemberTextFunction {
    static func register(_ handle: OpaquePointer) -> Int32 {
        sqlite3_create_function_v2(
            handle, "member_text", 2, SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_DIRECTONLY, nil,
            { context, _, values in
                guard let values else { return sqlite3_result_null(context) }
                let json = MemberTextFunction.bytes(of: values[0])
                guard let text = MemberTextFunction.text(in: json, at: MemberTextFunction.bytes(of: values[1])) else {
                    return sqlite3_result_null(context)
                }
                // An empty array may have no address, which SQLite would take for NULL.
                (text + [0]).withUnsafeBytes { bytes in
                    let start = bytes.baseAddress?.assumingMemoryBound(to: CChar.self)
                    sqlite3_result_text(context, start, Int32(clamping: text.count), mneme_sqlite_transient())
                }
            }, nil, nil, nil)
    }

    private static func bytes(of value: OpaquePointer?) -> UnsafeRawBufferPointer {
        let start = sqlite3_value_blob(value)
        return UnsafeRawBufferPointer(start: start, count: start == nil ? 0 : Int(sqlite3_value_bytes(value)))
    }

    private static func text(in bytes: UnsafeRawBufferPointer, at path: UnsafeRawBufferPointer) -> [UInt8]? {
        let json = JSONText(bytes: bytes)
        var offset = json.skippingSpace(0)
        for name in path.split(separator: UInt8(ascii: ".")).dropFirst() {
            let member = json.children(at: offset).first { member in
                member.name.map { json.string(at: $0.lowerBound, bytesMax: name.count).elementsEqual(name) } ?? false
            }
            guard let member else { return nil }
            offset = member.value
        }
        switch json.kind(at: offset) {
        case .null: return nil
        case .bool(let flag): return [UInt8(ascii: flag ? "1" : "0")]
        case .string: return json.string(at: offset, bytesMax: bytes.count)
        // Stored JSON is canonical, so its source is its text.
        case .number, .array, .object: return Array(bytes[offset..<json.end(ofValueAt: offset)])
        }
    }
}
