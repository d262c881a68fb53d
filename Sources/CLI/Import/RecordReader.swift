import JSON
import Posix

/// Reads the elements of a JSON array, or the lines of JSON Lines, one at a time.
///
/// It only finds where a record ends, and leaves the parsing to `JSONValue`. An export therefore needs the memory of
/// its largest record, and an invalid record does not affect the others.
package struct RecordReader {
    /// The line on which the last record begins.
    package private(set) var recordLine = 0
    private let stream: ByteStream
    private let path: String
    private var chunk: [UInt8]
    private var offset = 0
    private var line = 1
    /// Whether each record has one line, so that a line end also ends an incomplete record.
    private var isLines: Bool
    private var isInArray = false
    private var hasFailed = false

    package init(_ stream: ByteStream, path: String, isLines: Bool) throws(ToolError) {
        self.stream = stream
        self.path = path
        self.isLines = isLines
        let start = try stream.next() ?? []
        chunk = try ImportedText.utf8(start: start) { () throws(ToolError) in
            try stream.remainder(after: start, of: path)
        }
    }

    /// Returns the next record, or nil at the end. After an error, reading continues with the following record.
    package mutating func next() throws(ToolError) -> JSONValue? {
        guard !hasFailed else { return nil }
        let record: [UInt8]
        do {
            guard try findRecord() else { return nil }
            recordLine = line
            record = try takeRecord()
        } catch {
            hasFailed = true
            throw error
        }
        do {
            do { return try JSONValue.parse(record) } catch {
                return try JSONValue.parse(Self.repairingSurrogates(record))
            }
        } catch {
            let line = recordLine + (error.kind == .unexpectedEnd ? 0 : error.line - 1)
            let remedy = error.kind == .invalidUTF8 ? "save the file as UTF-8" : "correct it or export it again"
            throw ToolError(
                "invalid JSON on line \(line) of \(path): \(error.reason); \(remedy)")
        }
    }

    private mutating func hasByte() throws(ToolError) -> Bool {
        if offset == chunk.count {
            chunk = try stream.next() ?? []
            offset = 0
        }
        return offset < chunk.count
    }

    /// Skips whitespace and the punctuation of the outer array. Returns false at the end of the file.
    private mutating func findRecord() throws(ToolError) -> Bool {
        while try hasByte() {
            switch chunk[offset] {
            case 0x0A: line += 1
            case 0x20, 0x09, 0x0D, UInt8(ascii: ","): break
            // Joined files may each have a byte-order mark.
            case let byte where ImportedText.utf8Mark.contains(byte): break
            case UInt8(ascii: "[") where !isInArray, UInt8(ascii: "]") where isInArray: isInArray.toggle()
            default: return true
            }
            offset += 1
        }
        guard !isInArray else { throw ToolError("\(path) ends early, on line \(line): download or export it again") }
        return false
    }

    private mutating func takeRecord() throws(ToolError) -> [UInt8] {
        var record: [UInt8] = []
        var scanner = Scanner(isLines: isLines && !isInArray, isInArray: isInArray)
        while !scanner.isDone, try hasByte() {
            let end = chunk.withUnsafeBufferPointer { [offset] in scanner.scan($0, from: offset) }
            record += chunk[offset..<end]
            offset = end
            guard record.count <= ByteStream.heldBytesMax else {
                throw ToolError(
                    "the record on line \(line) of \(path) is larger than \(ByteStream.heldBytesMax >> 20) MiB: "
                        + "remove it from the file")
            }
        }
        // The incomplete record is reported, so the missing end of the array need not be.
        if !scanner.isDone, scanner.depth > 0 { isInArray = false }
        line += scanner.lineEnds
        isLines = scanner.lineEnds == 0
        return record
    }

    /// Tracks strings and nesting to find the end of one record.
    private struct Scanner {
        let isLines: Bool
        let isInArray: Bool
        var depth = 0
        var lineEnds = 0
        var count = 0
        var isInString = false
        var isEscaped = false
        var isDone = false

        /// Returns the offset after the record's last byte in this chunk.
        mutating func scan(_ bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
            var index = start
            while index < bytes.count, !isDone {
                let byte = bytes[index]
                if byte == 0x0A {
                    // A brace alone on its line begins an indented record.
                    isDone = depth == 0 || (isLines && lineEnds == 0 && count > 2)
                    if isDone { break }
                    lineEnds += 1
                } else if isInString {
                    isInString = isEscaped || byte != 0x22
                    isEscaped = !isEscaped && byte == 0x5C
                } else if byte == 0x22 {
                    isInString = true
                } else if byte == 0x7B || byte == 0x5B {
                    depth += 1
                } else if depth > 0, byte == 0x7D || byte == 0x5D {
                    depth -= 1
                    isDone = depth == 0
                } else if depth == 0, isInArray, byte == 0x2C || byte == 0x5D {
                    isDone = true
                    break
                }
                index += 1
                count += 1
            }
            return index
        }
    }

    /// Repairs the UTF-16 surrogates that programs leave when they cut or encode a text by 16-bit units. A pair becomes
    /// its character, and a lone surrogate becomes U+FFFD.
    private static func repairingSurrogates(_ bytes: [UInt8]) -> [UInt8] {
        var repaired = [UInt8]()
        var halves = [UInt16]()
        var index = 0
        while index < bytes.count {
            if let (half, width) = surrogate(in: bytes, at: index) {
                halves.append(half)
                index += width
                continue
            }
            if !halves.isEmpty { repaired += String(decoding: halves, as: UTF16.self).utf8 }
            halves = []
            let end = min(bytes.count, index + (bytes[index] == 0x5C ? 2 : 1))
            repaired += bytes[index..<end]
            index = end
        }
        return repaired
    }

    /// Reads a surrogate that is written as a `\u` escape or as three bytes in the pattern of UTF-8.
    private static func surrogate(in bytes: [UInt8], at index: Int) -> (UInt16, width: Int)? {
        if bytes[index] == 0xED, index + 3 <= bytes.count, bytes[index + 1] & 0xE0 == 0xA0,
            bytes[index + 2] & 0xC0 == 0x80
        {
            return (0xD000 | UInt16(bytes[index + 1] & 0x3F) << 6 | UInt16(bytes[index + 2] & 0x3F), 3)
        }
        guard bytes[index] == 0x5C, index + 6 <= bytes.count, bytes[index + 1] == UInt8(ascii: "u"),
            let unit = UInt16(String(decoding: bytes[(index + 2)..<(index + 6)], as: UTF8.self), radix: 16),
            UTF16.isSurrogate(unit)
        else { return nil }
        return (unit, 6)
    }
}
