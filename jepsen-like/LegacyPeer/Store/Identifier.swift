/// Generates unique ids.
enum Identifier {
    /// A random UUID (version 4) in lower case.
    static func random() -> String {
        let high = UInt64.random(in: .min ... .max) & ~0xf000 | 0x4000
        let low = UInt64.random(in: .min ... .max) & ~(0b11 << 62) | (0b10 << 62)
        let digits = Array(hexadecimal(high, 16) + hexadecimal(low, 16))
        return [digits[0..<8], digits[8..<12], digits[12..<16], digits[16..<20], digits[20..<32]]
            .map { String($0) }.joined(separator: "-")
    }

    /// A new id for a request that names no agent. Each request gets a different one.
    static func anonymous() -> String { "anonymous:req-" + hexadecimal(.random(in: 0...0xffff_ffff), 8) }

    private static func hexadecimal(_ value: UInt64, _ width: Int) -> String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: width - digits.count) + digits
    }
}
