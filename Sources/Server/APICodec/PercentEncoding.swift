import Operations

/// Percent-decoding as URLs and forms use it.
public enum PercentEncoding {
    /// Decodes a path segment; a `%` that does not start an escape stays.
    /// - Returns: nil when the result is not UTF-8.
    public static func decoded(_ bytes: ArraySlice<UInt8>) -> String? {
        guard bytes.contains(UInt8(ascii: "%")) else { return String(validating: bytes, as: UTF8.self) }
        return String(validating: bytesDecoded(bytes, plusIsSpace: false), as: UTF8.self)
    }

    /// Decodes one key or value of a query: `+` is a space, bytes that are not UTF-8 become U+FFFD.
    public static func formDecoded(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytesDecoded(bytes, plusIsSpace: true), as: UTF8.self)
    }

    private static func bytesDecoded(_ bytes: some Collection<UInt8>, plusIsSpace: Bool) -> [UInt8] {
        let input = Array(bytes)
        var output: [UInt8] = []
        output.reserveCapacity(input.count)
        var index = 0
        while index < input.count {
            let byte = input[index]
            if byte == UInt8(ascii: "%"), index + 2 < input.count,
                let high = ASCII.hexadecimalDigit(input[index + 1]),
                let low = ASCII.hexadecimalDigit(input[index + 2])
            {
                output.append(high << 4 | low)
                index += 3
            } else {
                output.append(plusIsSpace && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
                index += 1
            }
        }
        return output
    }
}
