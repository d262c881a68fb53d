// The entries of the change stream, and the replication state of federation peers.
//
// A change does not hold the resulting state. That state is either the current row, or the `before` of the next change
// to the same item.

/// The type of a change. Raw values are stored, and so are the case names, in dead letters.
public enum ChangeKind: UInt8, Sendable, CaseIterable, Codable {
    /// A memory was created, changed or renamed.
    case stored = 1
    case deleted = 2
    case archived = 3
    case restored = 4
    /// A memory expired and was removed.
    case expired = 5
    case linked = 6
    case unlinked = 7
    /// A link's `valid_until` was set or cleared.
    case invalidated = 8
    /// A write was queued for approval.
    case queued = 9
    case voted = 10
    case decided = 11
    case standardSet = 12
    case standardCleared = 13
    /// An archived memory was permanently deleted.
    case purged = 14
    /// An alias was added to an entity.
    case aliased = 15
    /// A key was created, replaced or revoked, or keys became required or optional. `detail` says which.
    case key = 16
    case signer = 17
    /// The text of a memory or an approval request was erased.
    case erased = 18
    /// A record was put, or was removed by a deletion or after it expired. See `Change.record`.
    case recordPut = 19
    case recordDeleted = 20
    /// A recall raised a memory's priority, or extended a TTL that the feed may have reported as ended. The change has
    /// no place, and only the feed reads it.
    case recalled = 21
    /// A memory came from another shard, or went to one. Only the feed reads these changes.
    case movedIn = 22
    case movedOut = 23
    /// This shard gave a subtree to another, or took one. The change has no place. See `Handover`.
    case handover = 30

    public var name: String { "\(self)" }
}

/// One committed change in the change stream.
public struct Change: Hashable, Sendable, Codable {
    /// The entry's log index shifted left by `sequenceBits`, plus the change's position within that entry. It is the
    /// same on all nodes.
    public var number: Int64
    /// The proposer's time for the entry, in nanoseconds since 1970 UTC.
    public var atNanoseconds: Int64
    public var kind: ChangeKind
    /// The agent that requested the change, if known.
    public var agentID: String?
    /// The peer that the change came from, or nil for a local change.
    public var origin: String?
    /// Depending on the kind: the memory, the link's source, the pending action, the entity, or the namespace whose
    /// standard (the memory with its instructions and policy) was set or cleared.
    public var id: String
    /// Depending on the kind: the memory's namespace, the link's target, the alias, or the standard's memory.
    public var other: String?
    /// Depending on the kind: the link's relation, the decision, or one of the markers `renamed`, `announced` and
    /// `otherID`.
    public var detail: String?
    /// The memory before the change, or nil if it did not exist, went to the archive, or is no longer kept.
    public var before: Memory?
    /// The title of the memory, the link's source or the entity. It is nil once the text is no longer kept.
    public var title: String?
    /// Where the subject of the change is. It is nil for keys and signers.
    public var place: Place?
    /// Where the link's target or the standard's memory is, or where a memory was before the change moved it.
    public var otherPlace: Place?

    public var namespace: String? { place?.namespace }
    public var scope: String? { place?.scope }
    /// The time of the version clock, if that differs from the log index.
    package var clockVersion: UInt64?
    /// After a write, the memory's version. Outside a fleet, it is the log index of the change.
    public var version: UInt64 { clockVersion ?? Self.index(ofNumber: number) }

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

    public static let sequenceBits: Int64 = 24
    /// The highest log index for which change numbers can be computed.
    package static let indexMax = UInt64(Int64.max >> sequenceBits) - 1
    /// The `detail` of a change to a memory's title or namespace.
    public static let renamed = "renamed"
    /// The `detail` of a single (not bulk) store, which is delivered to webhook subscribers.
    public static let announced = "announced"
    /// The `detail` of a change to a peer's id that was merged into a local memory with a different id.
    public static let otherID = "other id"
    /// The `detail` of a promotion that recalls caused, from feature level 9 on. It does not change the version.
    public static let promotedByRecall = "promoted by recall"

    /// The `detail`s of a deletion that is repeated because a peer has written the memory since.
    public static let laterTextArchived = "later text archived"
    public static let laterTextRefused = "later text refused"
    /// The `detail` of a purge that removes only an earlier text of a live memory.
    public static let earlierText = "earlier_text"
    /// The origin of the removal of a link or standard together with its memory. Peers remove those themselves.
    public static let cascade = "removed with its memory"
    /// The origin of a change that only resends a memory to the peers, because one of them has a wrong version.
    public static let correction = "peer correction"

    /// The origin of the changes that a Mneme store pushed. No agent id contains a space.
    public static func origin(ofStore id: String) -> String { "store \(id)" }

    /// Returns the number of the change at position `sequence` within the entry at `index`.
    public static func number(index: UInt64, sequence: Int64 = 0) -> Int64 {
        Int64(truncatingIfNeeded: index) << sequenceBits | sequence
    }

    /// Returns the highest number that a change of the entry at `index` can have.
    public static func lastNumber(atIndex index: UInt64) -> Int64 { number(index: index + 1) - 1 }

    /// Index of the entry that made the change.
    public static func index(ofNumber number: Int64) -> UInt64 { UInt64(bitPattern: number >> sequenceBits) }
}

/// Another store that this one pushes its changes to.
public struct Peer: Hashable, Sendable {
    public var address: String
    /// The peer has acknowledged all changes up to this number.
    public var acked: Int64
    /// Writes up to this change number stop waiting for the peer, because pushing to it failed twice.
    public var failed: Int64
    /// The position of a full copy to the peer, or empty if none is in progress.
    public var copy: String
    /// All of the peer's rows up to this `updated_at` have been pulled. It is nil before the first pull.
    public var pulledThrough: String?
    public var addedAt: String
    /// The time at which the peer last accepted a push.
    public var ackedAt: String?
    /// The number of changes that the peer refused permanently.
    public var deadLetterCount: Int64
}

/// The replication progress of all peers, kept in memory for writes that wait for a quorum.
public struct PeerProgress: Hashable, Sendable {
    /// The progress of one peer, as change numbers. See `Peer.acked` and `Peer.failed`.
    public struct Position: Hashable, Sendable {
        public var acked: Int64
        public var failed: Int64
        /// The newest changes that the peer rejected with an error. `acked` moves past them, although the peer does not
        /// have them.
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
    /// How often this process has removed the record of each peer. `peers` may never show a removal, because a progress
    /// update in flight creates the record again. The counts are not replicated, so no command may read them.
    public var removalCounts: [String: Int] = [:]
    public init() {}
}
