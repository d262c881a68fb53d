import JSON

/// The limit on combining marks in a row.
///
/// Normalising a string takes time in proportion to the square of such a run, and Swift normalises whenever it compares
/// or hashes one. The interfaces therefore check all strings of a request before they read any.
public enum CombiningMarks {
    public static let inRowMax = 1_000
    /// The least size of a run that is too long. No mark is ASCII.
    public static let runBytesMin = 2 * (inRowMax + 1)
    /// The members that a request with many rows leaves to the validation of each row, so that one refused row does not
    /// fail the others. Earlier releases have stored some of them without this limit.
    public static let rowMembers = ["content", "metadata", "tags", "title"]

    private static let backslash = UInt8(ascii: "\\")

    /// Returns an error message if a string or a member's name has too many marks in a row.
    ///
    /// Marks also count as JSON escapes, because filters and arguments may be JSON text that is parsed later.
    /// - Parameters:
    ///   - name: What the message calls the whole value.
    ///   - exempt: The names of the members whose values are not checked, at any depth.
    public static func problem(in value: JSONValue, named name: String, except exempt: [String] = []) -> String? {
        guard let path = pathToLongRun(in: value, except: exempt) else { return nil }
        return message(about: path.hasPrefix(".") ? String(path.dropFirst()) : name + path)
    }

    /// Returns an error message if the text has too many marks in a row.
    public static func problem(inText text: String, named name: String) -> String? {
        var text = text
        return text.withUTF8(hasLongRun) ? message(about: name) : nil
    }

    private static func message(about name: String) -> String {
        "\(name) has more than \(inRowMax) combining marks in a row"
    }

    /// Returns a path such as `.steps[0].key`, which is empty for the value itself.
    private static func pathToLongRun(in value: JSONValue, except exempt: [String]) -> String? {
        switch value {
        case .string(let text):
            return isRefused(text) ? "" : nil
        case .array(let elements):
            for index in elements.indices {
                if let path = pathToLongRun(in: elements[index], except: exempt) { return "[\(index)]" + path }
            }
        case .object(let object):
            for member in object.members {
                if isRefused(member.key) { return "" }
                if exempt.contains(member.key) { continue }
                guard let path = pathToLongRun(in: member.value, except: exempt) else { continue }
                return "." + Validation.shortened(member.key) + path
            }
        case .null, .bool, .integer, .unsigned, .double: break
        }
        return nil
    }

    private static func isRefused(_ text: String) -> Bool {
        guard text.utf8.count >= runBytesMin else { return false }
        var text = text
        return text.withUTF8 { bytes in
            bytes.contains(backslash) ? unescaped(bytes).withUnsafeBufferPointer(hasLongRun) : hasLongRun(bytes)
        }
    }

    /// Looks at one scalar in each `runBytesMin` bytes, which no long run can avoid, and measures only the runs there.
    private static func hasLongRun(_ bytes: UnsafeBufferPointer<UInt8>) -> Bool {
        stride(from: runBytesMin - 1, to: bytes.count, by: runBytesMin).contains { sample in
            var start = sample
            while UTF8.isContinuation(bytes[start]) { start -= 1 }
            var end = start
            var count = 0
            while count <= inRowMax, end < bytes.count, let width = widthOfMark(at: end, in: bytes) {
                end += width
                count += 1
            }
            while (1...inRowMax).contains(count), start > 0 {
                repeat { start -= 1 } while UTF8.isContinuation(bytes[start])
                guard widthOfMark(at: start, in: bytes) != nil else { break }
                count += 1
            }
            return count > inRowMax
        }
    }

    /// Returns the size of the scalar that begins at `offset`, or nil if it is not a mark.
    private static func widthOfMark(at offset: Int, in bytes: UnsafeBufferPointer<UInt8>) -> Int? {
        var decoder = UTF8()
        var rest = bytes[offset...].makeIterator()
        guard case .scalarValue(let scalar) = decoder.decode(&rest), !scalar.isASCII else { return nil }
        let isMark = scalar.properties.isGraphemeExtend || scalar.properties.canonicalCombiningClass != .notReordered
        return isMark ? UTF8.width(scalar) : nil
    }

    /// Replaces each `\uXXXX` with the character that it stands for.
    private static func unescaped(_ bytes: UnsafeBufferPointer<UInt8>) -> [UInt8] {
        var result: [UInt8] = []
        var offset = 0
        while let start = bytes[offset...].firstIndex(of: backslash) {
            result += UnsafeBufferPointer(rebasing: bytes[offset..<start])
            offset = start
            var units: [UInt16] = []
            while let unit = escapedUnit(at: offset, in: bytes) {
                units.append(unit)
                offset += 6
            }
            if units.isEmpty {
                result.append(backslash)
                offset += 1
            } else {
                result += String(decoding: units, as: UTF16.self).utf8
            }
        }
        return result + UnsafeBufferPointer(rebasing: bytes[offset...])
    }

    private static func escapedUnit(at offset: Int, in bytes: UnsafeBufferPointer<UInt8>) -> UInt16? {
        guard offset + 6 <= bytes.count, bytes[offset] == backslash, bytes[offset + 1] == UInt8(ascii: "u") else {
            return nil
        }
        return UInt16(String(decoding: bytes[(offset + 2)..<(offset + 6)], as: UTF8.self), radix: 16)
    }
}
