/// Records the delivery progress of federation peers and webhook subscribers, and how far each peer has been pulled, as
/// reported by the leader. Fields that are nil keep their stored value.
public struct RecordProgressCommand: CommandDefinition {
    static let number: UInt8 = 49
    static let featureLevel = FeatureLevel.changeStream

    /// A change to the stored progress of one peer.
    public struct PeerUpdate: CommandBody {
        /// The peer's base URL. An unknown address is added as a new peer.
        public var address: String
        /// The peer has acknowledged all changes up to this number.
        public var acked: Int64?
        /// Writes up to this change number stop waiting for the peer, because pushing to it failed twice.
        public var failed: Int64?
        /// The position of a full copy to the peer, or empty when the copy is complete. It is opaque to the state
        /// machine.
        public var copy: String?
        /// All of the peer's rows up to this `updated_at` have been pulled.
        public var pulledThrough: String?
        /// Whether the peer accepted a push, as opposed to `acked` advancing because there was nothing to send.
        public var hasAccepted: Bool
        /// Changes that the peer refused permanently.
        public var deadLetters: [DeadLetter]
        /// The numbers of dead-lettered changes that the peer no longer needs.
        public var resolved: [Int64]
        public init(
            address: String, acked: Int64? = nil, failed: Int64? = nil, copy: String? = nil,
            pulledThrough: String? = nil, hasAccepted: Bool = false, deadLetters: [DeadLetter] = [],
            resolved: [Int64] = []
        ) {
            self.address = address
            self.acked = acked
            self.failed = failed
            self.copy = copy
            self.pulledThrough = pulledThrough
            self.hasAccepted = hasAccepted
            self.deadLetters = deadLetters
            self.resolved = resolved
        }

        package func write(to writer: inout ByteWriter) {
            writer.text(address)
            writer.optional(acked) { $0.signed($1) }
            writer.optional(failed) { $0.signed($1) }
            writer.optionalText(copy)
            writer.optionalText(pulledThrough)
            writer.byte(hasAccepted ? 1 : 0)
            writer.bodies(deadLetters)
            writer.bodies(resolved.map { ChangeNumber(value: $0) })
        }
        package init(from reader: inout ByteReader) throws(CodecError) {
            address = try reader.text("address")
            acked = try reader.optional("acked") { reader throws(CodecError) in try reader.signed("acked") }
            failed = try reader.optional("failed") { reader throws(CodecError) in try reader.signed("failed") }
            copy = try reader.optionalText("copy")
            pulledThrough = try reader.optionalText("pulled through")
            hasAccepted = try reader.bool("taken")
            deadLetters = try reader.bodies("parked", countMax: CommandLimits.batchMax, as: DeadLetter.self)
            resolved = try reader.bodies("unparked", countMax: CommandLimits.batchMax, as: ChangeNumber.self)
                .map(\.value)
        }
    }
    public var peers: [PeerUpdate]
    /// The addresses of peers to remove.
    public var dropped: [String]
    public var subscribers: [SubscriberUpdate]
    public var at: String
    public init(peers: [PeerUpdate] = [], dropped: [String] = [], subscribers: [SubscriberUpdate] = [], at: String) {
        self.peers = peers
        self.dropped = dropped
        self.subscribers = subscribers
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.bodies(peers)
        writer.texts(dropped)
        writer.bodies(subscribers)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        peers = try reader.bodies("notes", countMax: CommandLimits.batchMax, as: PeerUpdate.self)
        dropped = try reader.ids("dropped")
        subscribers = try reader.bodies("subscribers", countMax: CommandLimits.batchMax, as: SubscriberUpdate.self)
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.recordProgress(self) }
}

extension ApplyContext {
    func recordProgress(_ command: RecordProgressCommand) throws(StoreError) -> Outcome {
        for address in command.dropped { try drop(peer: address) }
        var count = 0
        for progress in command.peers {
            let known = try peer(progress.address)
            if known == nil {
                // At the limit, evict the peer that has been inactive the longest. If it is still configured, it starts
                // over.
                if peerProgress.peers.count >= ChangeLimits.peersMax, let oldest = try longestSilentPeer() {
                    try drop(peer: oldest)
                }
            }
            var peer =
                known
                ?? Peer(
                    address: progress.address, acked: 0, failed: 0, copy: "", pulledThrough: nil, addedAt: command.at,
                    ackedAt: nil, deadLetterCount: 0)
            if let acked = progress.acked {
                // A deposed leader may report late, so the acknowledged position never moves back.
                peer.acked = max(peer.acked, acked)
                if progress.hasAccepted { peer.ackedAt = command.at }
            }
            if let failed = progress.failed { peer.failed = max(peer.failed, failed) }
            if let copy = progress.copy { peer.copy = copy }
            if let pulled = progress.pulledThrough { peer.pulledThrough = pulled }
            for item in progress.deadLetters {
                let isNew = try addDeadLetter(
                    item, of: peer.address, at: command.at, countMax: ChangeLimits.deadLettersPerPeerMax)
                if isNew { peer.deadLetterCount += 1 }
            }
            for change in progress.resolved where try isDeadLettered(change, of: peer.address) {
                try remove(.deadLetters, key: [.text(peer.address), .integer(change)])
                peer.deadLetterCount = max(0, peer.deadLetterCount - 1)
            }
            if known == nil { try insert(.peers, peer.values) } else { try update(.peers, peer.values) }
            var rejected: Set<Int64> = peerProgress.peers[peer.address]?.rejected ?? []
            if !progress.deadLetters.isEmpty || !progress.resolved.isEmpty {
                rejected = try database.rejectedChanges(of: peer.address)
            }
            peerProgress.peers[peer.address] = .init(acked: peer.acked, failed: peer.failed, rejected: rejected)
            count += 1
        }
        for note in command.subscribers { count += try recordSubscriberProgress(note, at: command.at) }
        return .counted(count)
    }

    private func longestSilentPeer() throws(StoreError) -> String? {
        try row("SELECT address FROM peers ORDER BY coalesce(acked_at, added_at), address LIMIT 1", []) { $0.text(0) }
    }

    private func drop(peer address: String) throws(StoreError) {
        guard try peer(address) != nil else { return }
        try removeDeadLetters(of: address)
        try remove(.peers, key: [.text(address)])
        peerProgress.peers[address] = nil
        peerProgress.removalCounts[address, default: 0] += 1
    }

    private func peer(_ address: String) throws(StoreError) -> Peer? {
        try row("SELECT \(Peer.columns) FROM peers WHERE address = ?1", [.text(address)]) { Peer($0) }
    }
}

/// A change to the stored delivery progress of one webhook subscription.
public struct SubscriberUpdate: CommandBody {
    /// The subscription's id.
    public var id: String
    /// The subscriber needs no event up to this change number. If nil, the stored cursor stays unchanged.
    public var cursor: Int64?
    /// The number of events delivered since the last update.
    public var deliveredCount: Int64
    /// Events that the subscriber refused permanently.
    public var deadLetters: [DeadLetter]
    /// The change numbers of dead letters that have now been delivered.
    public var redelivered: [Int64]
    /// The change numbers of dead letters to schedule for another delivery attempt.
    public var retries: [Int64]
    public init(
        id: String, cursor: Int64? = nil, deliveredCount: Int64 = 0, deadLetters: [DeadLetter] = [],
        redelivered: [Int64] = [],
        retries: [Int64] = []
    ) {
        self.id = id
        self.cursor = cursor
        self.deliveredCount = deliveredCount
        self.deadLetters = deadLetters
        self.redelivered = redelivered
        self.retries = retries
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.optional(cursor) { $0.signed($1) }
        writer.signed(deliveredCount)
        writer.bodies(deadLetters)
        writer.bodies(redelivered.map { ChangeNumber(value: $0) })
        writer.bodies(retries.map { ChangeNumber(value: $0) })
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("subscription")
        cursor = try reader.optional("told") { reader throws(CodecError) in try reader.signed("told") }
        deliveredCount = try reader.signed("delivered")
        deadLetters = try reader.bodies("parked", countMax: CommandLimits.batchMax, as: DeadLetter.self)
        redelivered = try reader.bodies("taken", countMax: CommandLimits.batchMax, as: ChangeNumber.self).map(\.value)
        retries = try reader.bodies("again", countMax: CommandLimits.batchMax, as: ChangeNumber.self).map(\.value)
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
public struct DeadLetter: CommandBody {
    /// The stored prefix of `reason` when the receiver responded with an error. A dead letter without it is an item
    /// that a peer skipped in an accepted push, so that peer still counts toward the write quorum, as in ai-memory
    /// v0.6.3.
    public static let rejectionPrefix = "answered "
    /// The number of dead letters that are kept for one peer.
    public static let perPeerMax = Int(ChangeLimits.deadLettersPerPeerMax)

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

    package func write(to writer: inout ByteWriter) {
        writer.signed(change)
        writer.text(kind)
        writer.text(id)
        writer.text(reason)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        change = try reader.signed("change")
        kind = try reader.text("kind")
        id = try reader.text("id")
        reason = try reader.text("reason")
    }
}
