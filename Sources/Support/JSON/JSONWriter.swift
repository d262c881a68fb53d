/// Writes canonical JSON into a byte array.
///
/// The output is compact. Slashes and non-ASCII characters are not escaped, doubles use the shortest digits that
/// round-trip, and whole doubles keep a fraction. Keys appear in the order written, so canonical output requires the
/// caller to sort them bytewise. The writer builds no tree, so hot paths can write their fields straight into the
/// output.
public struct JSONWriter: Sendable {
    public private(set) var bytes: [UInt8]
    private var needsComma = false

    /// - Parameter capacity: An estimate of the output size in bytes.
    public init(capacity: Int = 256) {
        bytes = []
        bytes.reserveCapacity(capacity)
    }

    /// Removes and returns the bytes written so far. Writing then continues the same document, so it can be sent in
    /// chunks.
    public mutating func takeBytes() -> [UInt8] { exchange(&bytes, with: []) }

    /// Opens an object, which `endObject()` must close.
    public mutating func beginObject() { open(UInt8(ascii: "{")) }
    /// Closes the innermost open object.
    public mutating func endObject() { close(UInt8(ascii: "}")) }
    /// Opens an array, which `endArray()` must close.
    public mutating func beginArray() { open(UInt8(ascii: "[")) }
    /// Closes the innermost open array.
    public mutating func endArray() { close(UInt8(ascii: "]")) }

    private mutating func open(_ bracket: UInt8) {
        comma()
        bytes.append(bracket)
        needsComma = false
    }
    private mutating func close(_ bracket: UInt8) {
        bytes.append(bracket)
        needsComma = true
    }
    private mutating func comma() {
        if needsComma { bytes.append(UInt8(ascii: ",")) }
        needsComma = true
    }

    /// Writes a literal key, which must not need escaping.
    public mutating func key(_ name: StaticString) {
        comma()
        bytes.append(UInt8(ascii: "\""))
        bytes.append(contentsOf: UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount))
        bytes.append(UInt8(ascii: "\""))
        bytes.append(UInt8(ascii: ":"))
        needsComma = false
    }
    /// Writes a key from run-time data, escaping it.
    public mutating func key(text: String) {
        comma()
        quoted(text)
        bytes.append(UInt8(ascii: ":"))
        needsComma = false
    }

    /// Writes the literal `null`.
    public mutating func null() { raw("null") }
    /// Writes the literal `true` or `false`.
    public mutating func bool(_ value: Bool) { raw(value ? "true" : "false") }
    /// Writes an integer in decimal.
    public mutating func integer(_ value: some FixedWidthInteger) { raw(String(value)) }

    /// Writes a double in its shortest round-trip form. Infinities and NaN become `null`, because JSON cannot express
    /// them.
    public mutating func double(_ value: Double) {
        comma()
        JSONWriter.append(value, to: &bytes)
    }
    /// Writes a quoted string, escaping it as necessary.
    public mutating func string(_ value: String) {
        comma()
        quoted(value)
    }
    /// Writes the string, or `null` for nil.
    public mutating func string(_ value: String?) {
        if let value { string(value) } else { null() }
    }
    /// Copies JSON text that is already in canonical form.
    public mutating func raw(_ text: String) {
        comma()
        bytes.append(contentsOf: text.utf8)
    }
    /// Copies JSON bytes that are already in canonical form.
    public mutating func raw(_ json: [UInt8]) {
        comma()
        bytes.append(contentsOf: json)
    }

    /// Writes any JSON value, including its nested values.
    public mutating func value(_ value: JSONValue) {
        switch value {
        case .null: null()
        case .bool(let flag): bool(flag)
        case .integer(let number): integer(number)
        case .unsigned(let number): integer(number)
        case .double(let number): double(number)
        case .string(let text): string(text)
        case .array(let elements):
            beginArray()
            for element in elements { self.value(element) }
            endArray()
        case .object(let object): self.object(object)
        }
    }
    /// Writes a complete object with all its members.
    public mutating func object(_ object: JSONObject) {
        beginObject()
        for member in object.members {
            key(text: member.key)
            value(member.value)
        }
        endObject()
    }

    private mutating func quoted(_ text: String) {
        bytes.append(UInt8(ascii: "\""))
        let done: Void? = text.utf8.withContiguousStorageIfAvailable { escape($0) }
        if done == nil {
            var contiguous = text
            contiguous.withUTF8 { escape($0) }
        }
        bytes.append(UInt8(ascii: "\""))
    }

    private mutating func escape(_ text: UnsafeBufferPointer<UInt8>) {
        var chunkStart = 0
        for index in text.indices {
            let byte = text[index]
            if byte >= 0x20 && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\") { continue }
            bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[chunkStart..<index]))
            chunkStart = index + 1
            bytes.append(UInt8(ascii: "\\"))
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"): bytes.append(byte)
            case 0x08: bytes.append(UInt8(ascii: "b"))
            case 0x09: bytes.append(UInt8(ascii: "t"))
            case 0x0a: bytes.append(UInt8(ascii: "n"))
            case 0x0c: bytes.append(UInt8(ascii: "f"))
            case 0x0d: bytes.append(UInt8(ascii: "r"))
            default:
                bytes.append(contentsOf: "u00".utf8)
                bytes.append(byte < 0x10 ? UInt8(ascii: "0") : UInt8(ascii: "1"))
                let digit = byte & 0x0f
                bytes.append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
            }
        }
        bytes.append(contentsOf: UnsafeBufferPointer(rebasing: text[chunkStart...]))
    }
}

extension JSONValue {
    /// Returns the canonical encoding as UTF-8.
    public func encoded() -> [UInt8] {
        var writer = JSONWriter()
        writer.value(self)
        return writer.bytes
    }
    /// The canonical encoding as a string.
    public var text: String { String(decoding: encoded(), as: UTF8.self) }
}

extension JSONObject {
    /// The canonical encoding as a string.
    public var text: String {
        var writer = JSONWriter()
        writer.object(self)
        return String(decoding: writer.bytes, as: UTF8.self)
    }
}
