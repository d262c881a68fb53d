import Operations

/// Percent-decoding for URL paths and query strings.
public enum PercentEncoding {
    /// Decodes a path segment. A `%` that does not start an escape sequence is left unchanged.
    /// - Returns: Nil if the result is not valid UTF-8.
    public static func decoded(_ bytes: ArraySlice<UInt8>) -> String? {
        guard bytes.contains(UInt8(ascii: "%")) else { return String(validating: bytes, as: UTF8.self) }
        return String(validating: bytesDecoded(bytes, plusIsSpace: false), as: UTF8.self)
    }

    /// Decodes a query key or value. `+` becomes a space, and invalid UTF-8 becomes U+FFFD.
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
