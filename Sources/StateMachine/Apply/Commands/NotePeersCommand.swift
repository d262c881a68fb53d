/// Records the delivery progress of peers and webhook subscribers, and how far each peer has been pulled, as reported
/// by the leader. Fields that are nil keep their stored value.
public struct NotePeersCommand: CommandDefinition {
    static let number: UInt8 = 49
    static let featureLevel = FeatureLevel.changes

    /// A change to the stored progress of one peer.
    public struct Note: CommandBody {
        /// The peer's base URL. An unknown address is added as a new peer.
        public var address: String
        /// The peer has acknowledged all changes up to this number.
        public var acked: Int64?
        /// Pushing to the peer failed twice after this change was made.
        public var failed: Int64?
        /// The position of a full copy to the peer, or empty when the copy is complete. It is opaque to the state
        /// machine.
        public var copy: String?
        /// All of the peer's rows up to this `updated_at` have been pulled.
        public var pulledThrough: String?
        /// Whether the peer accepted a push, as opposed to `acked` advancing because there was nothing to send.
        public var hasTaken: Bool
        /// Changes that the peer refused permanently.
        public var parked: [ParkedItem]
        /// The numbers of dead-lettered changes that the peer no longer needs.
        public var unparked: [Int64]
        public init(
            address: String, acked: Int64? = nil, failed: Int64? = nil, copy: String? = nil,
            pulledThrough: String? = nil, hasTaken: Bool = false, parked: [ParkedItem] = [], unparked: [Int64] = []
        ) {
            self.address = address
            self.acked = acked
            self.failed = failed
            self.copy = copy
            self.pulledThrough = pulledThrough
            self.hasTaken = hasTaken
            self.parked = parked
            self.unparked = unparked
        }

        func write(to writer: inout ByteWriter) {
            writer.text(address)
            writer.optional(acked) { $0.signed($1) }
            writer.optional(failed) { $0.signed($1) }
            writer.optionalText(copy)
            writer.optionalText(pulledThrough)
            writer.byte(hasTaken ? 1 : 0)
            writer.bodies(parked)
            writer.bodies(unparked.map { ChangeNumber(value: $0) })
        }
        init(from reader: inout ByteReader) throws(CodecError) {
            address = try reader.text("address")
            acked = try reader.optional("acked") { reader throws(CodecError) in try reader.signed("acked") }
            failed = try reader.optional("failed") { reader throws(CodecError) in try reader.signed("failed") }
            copy = try reader.optionalText("copy")
            pulledThrough = try reader.optionalText("pulled through")
            hasTaken = try reader.bool("taken")
            parked = try reader.bodies("parked", countMax: CommandLimits.batchMax, as: ParkedItem.self)
            unparked = try reader.bodies("unparked", countMax: CommandLimits.batchMax, as: ChangeNumber.self)
                .map(\.value)
        }
    }
    public var notes: [Note]
    /// The addresses of peers to remove.
    public var dropped: [String]
    public var subscribers: [SubscriberNote]
    public var at: String
    public init(notes: [Note] = [], dropped: [String] = [], subscribers: [SubscriberNote] = [], at: String) {
        self.notes = notes
        self.dropped = dropped
        self.subscribers = subscribers
        self.at = at
    }

    func write(to writer: inout ByteWriter) {
        writer.bodies(notes)
        writer.texts(dropped)
        writer.bodies(subscribers)
        writer.text(at)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        notes = try reader.bodies("notes", countMax: CommandLimits.batchMax, as: Note.self)
        dropped = try reader.ids("dropped")
        subscribers = try reader.bodies("subscribers", countMax: CommandLimits.batchMax, as: SubscriberNote.self)
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.notePeers(self) }
}

extension ApplyContext {
    func notePeers(_ command: NotePeersCommand) throws(StoreError) -> Outcome {
        for address in command.dropped { try drop(peer: address) }
        var count = 0
        for progress in command.notes {
            let known = try peer(progress.address)
            if known == nil {
                // At the limit, evict the peer that has been inactive the longest. If it is still configured, it starts
                // over.
                if peerStanding.peers.count >= ChangeLimits.peersMax, let oldest = try longestSilentPeer() {
                    try drop(peer: oldest)
                }
            }
            var peer =
                known
                ?? Peer(
                    address: progress.address, acked: 0, failed: 0, copy: "", pulledThrough: nil, addedAt: command.at,
                    ackedAt: nil, parkedCount: 0)
            if let acked = progress.acked {
                // A deposed leader may report late, so the acknowledged position never moves back.
                peer.acked = max(peer.acked, acked)
                if progress.hasTaken { peer.ackedAt = command.at }
            }
            if let failed = progress.failed { peer.failed = max(peer.failed, failed) }
            if let copy = progress.copy { peer.copy = copy }
            if let pulled = progress.pulledThrough { peer.pulledThrough = pulled }
            for item in progress.parked {
                let isNew = try park(item, of: peer.address, at: command.at, countMax: ChangeLimits.parkedMax)
                if isNew { peer.parkedCount += 1 }
            }
            for change in progress.unparked where try isParked(change, of: peer.address) {
                try remove(.parked, key: [.text(peer.address), .integer(change)])
                peer.parkedCount = max(0, peer.parkedCount - 1)
            }
            if known == nil { try insert(.peers, peer.values) } else { try update(.peers, peer.values) }
            var rejected: Set<Int64> = peerStanding.peers[peer.address]?.rejected ?? []
            if !progress.parked.isEmpty || !progress.unparked.isEmpty {
                rejected = try database.rejectedChanges(of: peer.address)
            }
            peerStanding.peers[peer.address] = .init(acked: peer.acked, failed: peer.failed, rejected: rejected)
            count += 1
        }
        for note in command.subscribers { count += try noteSubscriber(note, at: command.at) }
        return .counted(count)
    }

    private func longestSilentPeer() throws(StoreError) -> String? {
        try row("SELECT address FROM peers ORDER BY coalesce(acked_at, added_at), address LIMIT 1", []) { $0.text(0) }
    }

    private func drop(peer address: String) throws(StoreError) {
        guard try peer(address) != nil else { return }
        try forgetParked(of: address)
        try remove(.peers, key: [.text(address)])
        peerStanding.peers[address] = nil
    }

    private func peer(_ address: String) throws(StoreError) -> Peer? {
        try row("SELECT \(Peer.columns) FROM peers WHERE address = ?1", [.text(address)]) { Peer($0) }
    }
}

/// A change to the stored delivery progress of one webhook subscription.
public struct SubscriberNote: CommandBody {
    /// The subscription's id.
    public var id: String
    /// The subscriber needs no event up to this change number. If nil, the stored cursor stays unchanged.
    public var told: Int64?
    /// The number of events delivered since the last update.
    public var deliveredCount: Int64
    /// Events that the subscriber refused permanently.
    public var parked: [ParkedItem]
    /// The change numbers of dead letters that have now been delivered.
    public var taken: [Int64]
    /// The change numbers of dead letters to schedule for another delivery attempt.
    public var again: [Int64]
    public init(
        id: String, told: Int64? = nil, deliveredCount: Int64 = 0, parked: [ParkedItem] = [], taken: [Int64] = [],
        again: [Int64] = []
    ) {
        self.id = id
        self.told = told
        self.deliveredCount = deliveredCount
        self.parked = parked
        self.taken = taken
        self.again = again
    }

    func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.optional(told) { $0.signed($1) }
        writer.signed(deliveredCount)
        writer.bodies(parked)
        writer.bodies(taken.map { ChangeNumber(value: $0) })
        writer.bodies(again.map { ChangeNumber(value: $0) })
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("subscription")
        told = try reader.optional("told") { reader throws(CodecError) in try reader.signed("told") }
        deliveredCount = try reader.signed("delivered")
        parked = try reader.bodies("parked", countMax: CommandLimits.batchMax, as: ParkedItem.self)
        taken = try reader.bodies("taken", countMax: CommandLimits.batchMax, as: ChangeNumber.self).map(\.value)
        again = try reader.bodies("again", countMax: CommandLimits.batchMax, as: ChangeNumber.self).map(\.value)
    }
}

/// The number of a change, as an element of a list.
private struct ChangeNumber: CommandBody {
    var value: Int64
    init(value: Int64) { self.value = value }
    func write(to writer: inout ByteWriter) { writer.signed(value) }
    init(from reader: inout ByteReader) throws(CodecError) { value = try reader.signed("change") }
}

/// A change that a peer or a webhook subscriber refused permanently. It is stored in the `parked` table.
public struct ParkedItem: CommandBody {
    /// The stored prefix of `reason` when the receiver responded with an error. Other dead letters are items that a
    /// peer skipped, which count toward a write quorum, as in v0.6.3.
    public static let rejection = "answered "

    /// Number of the change.
    public var change: Int64
    /// The name of the change's `ChangeKind`.
    public var kind: String
    /// The change's `Change.id`, usually a memory id.
    public var id: String
    public var reason: String
    public init(change: Int64, kind: String, id: String, reason: String) {
        self.change = change
        self.kind = kind
        self.id = id
        self.reason = reason
    }

    func write(to writer: inout ByteWriter) {
        writer.signed(change)
        writer.text(kind)
        writer.text(id)
        writer.text(reason)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        change = try reader.signed("change")
        kind = try reader.text("kind")
        id = try reader.text("id")
        reason = try reader.text("reason")
    }
}
