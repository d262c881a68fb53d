import Raft
import SimulationCheckers

/// The reference log of a run. The first entry applied at an index is the one that every node must apply there
/// (invariant 17).
///
/// All state machines report their entries, outcomes and digests as they apply, and never read them back. Records are
/// never discarded, so a node that reapplies entries after a crash is checked against its earlier results.
public final class CanonicalLog: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private struct Record {
        var command: CommittedCommand
        var outcome: Outcome
        var digest: UInt64
        var node: NodeID
    }

    /// The index interval at which whole states are compared. Digests are compared at every index.
    public static let hashEvery: UInt64 = 64
    private static let violationsMax = 20

    /// `records[n]` belongs to log index n + 1.
    private var records: [Record] = []
    private var hashes: [UInt64: (hash: UInt64, node: NodeID)] = [:]
    public private(set) var violations: [String] = []

    public init() {}

    public var lastIndex: LogIndex { LogIndex(UInt64(records.count)) }
    public var lastTerm: Term { records.last?.command.position.term ?? .zero }

    /// Returns the entry at `index`, or nil if no node has applied that index.
    public func command(at index: LogIndex) -> CommittedCommand? {
        guard index > .zero, index <= lastIndex else { return nil }
        return records[Int(index.rawValue) - 1].command
    }

    /// Returns the digest after applying `index`.
    public func digest(at index: LogIndex) -> UInt64? {
        guard index > .zero, index <= lastIndex else { return nil }
        return records[Int(index.rawValue) - 1].digest
    }

    /// Returns the client requests in log order, in the form that the checkers use.
    public func requests() -> [LoggedRequest] {
        records.compactMap { record in
            guard record.command.kind == .command, let request = RegisterCommand.decode(record.command.command) else {
                return nil
            }
            return LoggedRequest(
                index: record.command.position.index.rawValue, request: request, outcome: record.outcome)
        }
    }

    // MARK: Reports from state machines

    func applied(_ command: CommittedCommand, outcome: Outcome, digest: UInt64, by node: NodeID) {
        let offset = Int(command.position.index.rawValue) - 1
        guard offset < records.count else {
            if offset > records.count {
                report("invariant 5: \(node) applied \(command.position) while nobody applied \(lastIndex.next)")
            } else {
                records.append(Record(command: command, outcome: outcome, digest: digest, node: node))
            }
            return
        }
        let known = records[offset]
        if known.command != command {
            report(
                "invariant 17: \(known.node) applied \(describe(known.command)) at \(known.command.position), "
                    + "\(node) applied \(describe(command)) at \(command.position)")
        } else if known.outcome != outcome {
            report(
                "invariant 17: at \(command.position) \(describe(command)) led to \(known.outcome) on \(known.node), "
                    + "to \(outcome) on \(node)")
        } else if known.digest != digest {
            report("invariant 17: \(known.node) and \(node) have different digests at \(command.position)")
        }
    }

    func installed(_ position: LogPosition, digest: UInt64, stateHash: UInt64, by node: NodeID) {
        let offset = Int(position.index.rawValue) - 1
        guard offset < records.count, records[offset].command.position == position, records[offset].digest == digest
        else {
            report("invariant 17: \(node) installed a snapshot of \(position) that is not what was applied there")
            return
        }
        reached(position, stateHash: stateHash, by: node)
    }

    func reached(_ position: LogPosition, stateHash: UInt64, by node: NodeID) {
        guard let known = hashes[position.index.rawValue] else {
            hashes[position.index.rawValue] = (stateHash, node)
            return
        }
        if known.hash != stateHash {
            report("invariant 17: the whole states of \(known.node) and \(node) differ at \(position)")
        }
    }

    private func report(_ text: @autoclosure () -> String) {
        if violations.count < Self.violationsMax { violations.append(text()) }
    }

    private func describe(_ command: CommittedCommand) -> String {
        guard command.kind == .command else { return "\(command.kind)" }
        guard let request = RegisterCommand.decode(command.command) else {
            return "a command of \(command.command.count) bytes"
        }
        return "client \(request.client) #\(request.sequence) \(request.action) of key \(request.key)"
    }
}
