/// Deduplicates the proposals that one node forwarded to the leader in this term, so that a duplicated message does not
/// append a command twice (bug 70 in Tests/bug-catalogue.md).
///
/// It is a sliding window of `windowCount` nonces, and nonces older than the window count as seen. It relies on two
/// guarantees: nonces increase with every proposal and by more than a window with every restart, and a leader accepts
/// only proposals forwarded in its own term.
package struct SeenProposals: Hashable, Sendable {
    package static let windowCount: UInt64 = 16_384

    package let origin: NodeID
    private var highest: UInt64 = 0
    private var bits = [UInt64](repeating: 0, count: Int(windowCount / 64))

    init(origin: NodeID) { self.origin = origin }

    /// Records `nonce`. Returns false if it may have been recorded before.
    package mutating func insert(_ nonce: UInt64) -> Bool {
        if nonce > highest {
            clear(after: highest, through: nonce)
            highest = nonce
        } else if highest - nonce >= Self.windowCount {
            return false
        }
        let bit = nonce % Self.windowCount
        let mask = UInt64(1) << (bit % 64)
        if bits[Int(bit / 64)] & mask != 0 { return false }
        bits[Int(bit / 64)] |= mask
        return true
    }

    private mutating func clear(after low: UInt64, through high: UInt64) {
        if high - low >= Self.windowCount {
            for wordIndex in bits.indices { bits[wordIndex] = 0 }
            return
        }
        for number in (low + 1)...high {
            let bit = number % Self.windowCount
            bits[Int(bit / 64)] &= ~(UInt64(1) << (bit % 64))
        }
    }
}
