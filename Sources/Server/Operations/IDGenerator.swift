/// Generates ids before a command is proposed, because the state machine must be deterministic and cannot use
/// randomness.
enum IDGenerator {
    /// Returns a lower-case, hyphenated version 4 UUID (RFC 9562, section 5.4).
    /// - Parameter shardNumber: The last four digits, which tell a fleet where to look for the id first.
    static func uuid(_ random: (high: UInt64, low: UInt64), shardNumber: UInt16? = nil) -> String {
        let high: UInt64 = random.high & 0xffff_ffff_ffff_0fff | 0x4000
        var low: UInt64 = random.low & 0x3fff_ffff_ffff_ffff | 0x8000_0000_0000_0000
        if let shardNumber { low = low & ~0xffff | UInt64(shardNumber) }
        return String(unsafeUninitializedCapacity: 36) { buffer in
            var position = 0
            for index in 0..<32 {
                if index == 8 || index == 12 || index == 16 || index == 20 {
                    buffer[position] = UInt8(ascii: "-")
                    position += 1
                }
                let half: UInt64 = index < 16 ? high : low
                let shift = UInt64(60 - 4 * (index & 15))
                buffer[position] = hexadecimal(UInt8(truncatingIfNeeded: half >> shift & 0xf))
                position += 1
            }
            return 36
        }
    }

    /// Returns the number of the shard that made an id. It is arbitrary if the id was made outside a fleet.
    static func shardNumber(in id: String) -> UInt16? { isFullID(id) ? UInt16(id.suffix(4), radix: 16) : nil }

    /// Returns an anonymous agent id: `anonymous:req-` followed by 8 hexadecimal digits.
    static func anonymous(_ random: UInt64) -> String {
        var text = "anonymous:req-"
        for shift in stride(from: 28, through: 0, by: -4) {
            let digit = hexadecimal(UInt8(truncatingIfNeeded: random >> UInt64(shift) & 0xf))
            text.unicodeScalars.append(Unicode.Scalar(digit))
        }
        return text
    }

    /// Returns whether `id` is a complete UUID in the format that this server generates, and thus not a prefix.
    static func isFullID(_ id: String) -> Bool {
        guard id.utf8.count == 36 else { return false }
        for (index, byte) in id.utf8.enumerated() {
            if index == 8 || index == 13 || index == 18 || index == 23 {
                if byte != UInt8(ascii: "-") { return false }
            } else if ASCII.hexadecimalDigit(byte) == nil || ASCII.lowercased(byte) != byte {
                return false
            }
        }
        return true
    }

    private static func hexadecimal(_ digit: UInt8) -> UInt8 {
        digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
    }
}
