import NIOCore

/// Checks two Raft invariants on the wire that clients cannot see: each term has at most one leader, and terms never
/// decrease.
///
/// Only the fixed header of a message is decoded (docs/internals/wire-format.md), so that the proxy also works with
/// other builds.
struct WireMonitor {
    /// The state of one connection. Its sender is a single process that sends in order, so its terms must not decrease.
    struct Connection {
        var highestTerm: UInt64 = 0
    }
    private static let violationsMax = 20
    private static let appendType: UInt8 = 5
    private static let heartbeatType: UInt8 = 7
    /// Pre-vote messages are exempt from the term check, because they carry a term that their sender has not entered.
    private static let preVoteTypes: ClosedRange<UInt8> = 1...2
    private static let lastType: UInt8 = 16

    private(set) var violations: [String] = []
    private(set) var messages = 0
    private var leaders: [UInt64: UInt64] = [:]

    mutating func observe(_ frame: ByteBuffer, on connection: inout Connection) {
        let body = frame.readerIndex + 8
        guard let type = frame.getInteger(at: body, as: UInt8.self), (1...Self.lastType).contains(type),
            let sender = frame.getInteger(at: body + 2, endianness: .little, as: UInt64.self),
            let term = frame.getInteger(at: body + 18, endianness: .little, as: UInt64.self)
        else { return }
        messages += 1
        if type == Self.appendType || type == Self.heartbeatType {
            if let other = leaders[term], other != sender {
                violated("term \(term) has two leaders on the wire: node \(other) and node \(sender)")
            }
            leaders[term] = sender
        }
        guard !Self.preVoteTypes.contains(type) else { return }
        if term < connection.highestTerm {
            violated("node \(sender) went back from term \(connection.highestTerm) to \(term) on one connection")
        }
        connection.highestTerm = max(connection.highestTerm, term)
    }

    private mutating func violated(_ text: String) {
        if violations.count < Self.violationsMax, !violations.contains(text) { violations.append(text) }
    }
}
