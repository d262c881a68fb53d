import Raft

/// Stores incoming snapshots for the in-memory state machines.
///
/// As on a disk, data becomes durable in steps, so a transfer can resume from the bytes that an earlier transfer or
/// process made durable. It never returns a byte that a power loss would have discarded.
public final class IncomingSnapshotStore: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private struct Transfer {
        var content: IncomingSnapshot?
        var bytes: [UInt8]
        var syncedCount = 0
    }
    private static let syncBytes = 1_024

    private var transfers: [UInt64: Transfer] = [:]
    private var durable: (content: IncomingSnapshot, bytes: [UInt8])?

    public init() {}

    /// Simulates a restart, which keeps only the durable data.
    func restart() { transfers.removeAll() }

    func begin(identifier: UInt64, content: IncomingSnapshot) -> UInt64 {
        transfers.removeAll()
        let held = durable?.content == content ? durable?.bytes ?? [] : []
        if held.isEmpty { durable = nil }
        transfers[identifier] = Transfer(content: content, bytes: held, syncedCount: held.count)
        return UInt64(held.count)
    }

    func write(identifier: UInt64, atBytes offset: UInt64, bytes: [UInt8]) throws(StateMachineError) {
        var transfer = transfers[identifier] ?? Transfer(content: nil, bytes: [])
        if offset == 0 {
            transfer.bytes = []
            transfer.syncedCount = 0
        }
        guard transfer.bytes.count == Int(offset) else { throw StateMachineError("piece out of order") }
        transfer.bytes += bytes
        if let content = transfer.content,
            transfer.bytes.count >= transfer.syncedCount + Self.syncBytes
                || transfer.bytes.count == Int(content.totalBytes)
        {
            transfer.syncedCount = transfer.bytes.count
            durable = (content, transfer.bytes)
        }
        transfers[identifier] = transfer
    }

    /// Removes and returns the bytes received for a transfer.
    func take(identifier: UInt64) -> [UInt8]? {
        defer { discard(identifier: identifier) }
        return transfers[identifier]?.bytes
    }

    func discard(identifier: UInt64) {
        guard let content = transfers.removeValue(forKey: identifier)?.content else { return }
        if durable?.content == content { durable = nil }
    }
}
