// The basic Raft value types: node ids, terms, log positions, entries and hard state.
//
// All other Raft modules use them. They must never do I/O, read a clock or interpret a payload.

/// Identifies a node within a cluster. An id is never reused, even after its data directory is lost.
public struct NodeID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public var rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    public var description: String { "n\(rawValue)" }
}

/// An election period (Raft paper §5.1). Zero is "before any election".
public struct Term: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public var rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static let zero = Term(0)
    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    public var next: Term { Term(rawValue + 1) }
    public var description: String { "t\(rawValue)" }
}

/// Position of an entry in the log. The first entry has index 1; zero is "before the log".
public struct LogIndex: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public var rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static let zero = LogIndex(0)
    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    public var next: LogIndex { LogIndex(rawValue + 1) }
    /// The index before this one; zero stays zero.
    public var previous: LogIndex { LogIndex(rawValue == 0 ? 0 : rawValue - 1) }
    /// Returns the index `count` entries after this one.
    public func advanced(by count: Int) -> LogIndex { LogIndex(rawValue + UInt64(count)) }
    /// Number of positions from `other` up to this one; `other` must not be greater.
    public func distance(from other: LogIndex) -> Int { Int(rawValue - other.rawValue) }
    public var description: String { "i\(rawValue)" }
}

/// The index and term of a log entry, which identify it for log matching (paper §5.3).
public struct LogPosition: Hashable, Sendable, CustomStringConvertible {
    public var index: LogIndex
    public var term: Term
    public init(index: LogIndex, term: Term) {
        self.index = index
        self.term = term
    }
    public static let zero = LogPosition(index: .zero, term: .zero)
    public var description: String { "\(index)@\(term)" }

    /// "At least as up to date" of the paper §5.4.1. It compares the last terms before the indexes; the reverse order
    /// could elect a stale node (bug 7 in Tests/bug-catalogue.md).
    public func isAtLeastAsUpToDate(as other: LogPosition) -> Bool {
        term != other.term ? term > other.term : index >= other.index
    }
}

/// Uniquely identifies a proposal, so that the proposing node recognizes the entry when it is applied. The upper bits
/// of `nonce` increase with each start of the `origin` process, and the lower bits with each proposal. An all-zero id
/// means that no client is waiting for the entry.
public struct ProposalID: Hashable, Sendable, CustomStringConvertible {
    public var origin: NodeID
    public var nonce: UInt64
    public init(origin: NodeID, nonce: UInt64) {
        self.origin = origin
        self.nonce = nonce
    }
    public static let none = ProposalID(origin: NodeID(0), nonce: 0)
    public var description: String { "\(origin)/\(nonce)" }
}

/// The purpose of an entry. Raw values are part of the disk and wire formats.
public enum EntryKind: UInt8, Sendable, CaseIterable {
    /// The empty entry a leader commits first in its term (thesis §6.4).
    case noop = 0
    /// A state machine command. Raft treats it as opaque bytes.
    case command = 1
    /// A cluster configuration (`Configuration.encode`).
    case configuration = 2
}

/// One log entry. `payload` is compressed once when proposed, and is written to disk and sent to peers unchanged.
public struct Entry: Hashable, Sendable {
    public var index: LogIndex
    public var term: Term
    public var kind: EntryKind
    public var proposal: ProposalID
    public var payload: [UInt8]

    public init(index: LogIndex, term: Term, kind: EntryKind, proposal: ProposalID = .none, payload: [UInt8] = []) {
        self.index = index
        self.term = term
        self.kind = kind
        self.proposal = proposal
        self.payload = payload
    }
    public var position: LogPosition { LogPosition(index: index, term: term) }
    /// The size of this entry for all windows and limits: the payload plus 48 bytes for the fixed fields.
    public var costBytes: Int { payload.count + 48 }
}

/// The kind of entry that a proposal asks the leader to append. Raw values are part of the wire format.
public enum ProposalKind: UInt8, Sendable, CaseIterable {
    /// The payload becomes a `command` entry unchanged.
    case command = 0
    /// The payload is a `MembershipChange`, which the leader applies to its configuration to produce the entry.
    case membershipChange = 1
}

/// A request from node `id.origin` for the leader to append an entry.
public struct Proposal: Hashable, Sendable {
    public var id: ProposalID
    public var kind: ProposalKind
    public var payload: [UInt8]
    public init(id: ProposalID, kind: ProposalKind = .command, payload: [UInt8]) {
        self.id = id
        self.kind = kind
        self.payload = payload
    }
    public var costBytes: Int { payload.count + 48 }
}

/// The state that must be durable before any message that depends on it is sent (paper figure 2, "persistent state").
/// `commit` is a hint that speeds up restarts and may lag behind the actual commit index.
public struct HardState: Hashable, Sendable {
    public var term: Term
    public var vote: NodeID?
    public var commit: LogIndex
    public init(term: Term = .zero, vote: NodeID? = nil, commit: LogIndex = .zero) {
        self.term = term
        self.vote = vote
        self.commit = commit
    }
}

/// A node's current Raft role.
public enum Role: String, Sendable {
    case follower, preCandidate, candidate, leader
}
