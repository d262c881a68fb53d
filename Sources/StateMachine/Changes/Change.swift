// One committed change, as the stream of changes keeps it.
//
// A change does not hold the state after it. That state is either the row as it is now, or what the next change of the
// same thing holds as `before`.

/// What happened. Raw values are stored.
public enum ChangeKind: UInt8, Sendable, CaseIterable {
    /// A memory was made, changed or renamed.
    case stored = 1
    case deleted = 2
    case archived = 3
    case restored = 4
    /// A memory left because its time was over.
    case expired = 5
    case linked = 6
    case unlinked = 7
    /// A link was given an end.
    case invalidated = 8
    /// A write waits for approval.
    case queued = 9
    case voted = 10
    case decided = 11
    case standardSet = 12
    case standardCleared = 13
    /// An archived memory was deleted for good.
    case purged = 14
    /// An entity got another name.
    case aliased = 15
    /// A key was made or ended, or keys became required or optional; `detail` says which.
    case key = 16
    case signer = 17

    public var name: String { "\(self)" }
}

public struct Change: Hashable, Sendable {
    /// Index of the entry, shifted left by `placeBits`, plus the place among the changes of that entry. Equal on all nodes.
    public var number: Int64
    /// The store's own time, nanoseconds since 1970 UTC.
    public var atNanoseconds: Int64
    public var kind: ChangeKind
    /// Who asked for it; nil: nobody said.
    public var agentID: String?
    /// The other store that told of it; nil: it was made here.
    public var origin: String?
    /// This names the memory, the link's source, the pending action, the entity, or the namespace of a standard.
    public var id: String
    /// The memory's namespace, the link's target, the alias, the standard's memory.
    public var other: String?
    /// The link's relation, the decision, `renamed` for a memory that got another title or namespace, or `announced`.
    public var detail: String?
    /// The memory before the change; nil: there was none, or the archive has it.
    public var before: Memory?

    public init(
        number: Int64, kind: ChangeKind, id: String, other: String? = nil, detail: String? = nil,
        agentID: String? = nil, origin: String? = nil, atNanoseconds: Int64 = 0, before: Memory? = nil
    ) {
        self.number = number
        self.atNanoseconds = atNanoseconds
        self.kind = kind
        self.agentID = agentID
        self.origin = origin
        self.id = id
        self.other = other
        self.detail = detail
        self.before = before
    }

    public static let placeBits: Int64 = 24
    /// Detail of a memory that got another title or namespace.
    public static let renamed = "renamed"
    /// Detail of a memory that somebody stored by itself: subscribers are told of it.
    public static let announced = "announced"
    /// Detail of what other stores have under this id, and this one had under another.
    public static let otherID = "other id"

    /// The origin of a change that only sends a memory to the peers again, because one of them has it wrong.
    public static let correction = "peer correction"

    /// The origin of the changes that a Mneme store pushed. No agent id contains a space.
    public static func origin(ofStore id: String) -> String { "store \(id)" }

    public static func number(index: UInt64, place: Int64 = 0) -> Int64 {
        Int64(truncatingIfNeeded: index) << placeBits | place
    }

    /// Index of the entry that made the change.
    public static func index(ofNumber number: Int64) -> UInt64 { UInt64(bitPattern: number >> placeBits) }
}

/// Another store that is told of changes here.
public struct Peer: Hashable, Sendable {
    public var address: String
    /// It has everything up to this change.
    public var acked: Int64
    /// Telling it failed after this change was there.
    public var failed: Int64
    /// Where copying the whole store stands; empty: nothing is being copied.
    public var copy: String
    /// Everything it had up to this `updated_at` has been read; nil: nothing yet.
    public var pulledThrough: String?
    public var addedAt: String
    /// When it last took something.
    public var ackedAt: String?
    /// Changes that it refused for good.
    public var parkedCount: Int64
}

/// How far the peers are, kept in memory for those who wait for them.
public struct PeerStanding: Hashable, Sendable {
    public struct Position: Hashable, Sendable {
        public var acked: Int64
        public var failed: Int64
        /// The newest changes that it answered with an error. `acked` passes over them, but it lacks them.
        public var rejected: Set<Int64>
        public init(acked: Int64, failed: Int64, rejected: Set<Int64> = []) {
            self.acked = acked
            self.failed = failed
            self.rejected = rejected
        }
    }
    /// Number of the newest change.
    public var lastChange: Int64 = 0
    public var peers: [String: Position] = [:]
    public init() {}
}
