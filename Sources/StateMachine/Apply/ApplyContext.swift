/// The state that a command is applied to: the open transaction, the counters and the digest.
///
/// The context holds the working copy of the counters between BEGIN and COMMIT. Every replica must reach the same
/// state, so apply must not read a clock, use random numbers, or depend on batch boundaries.
package final class ApplyContext {
    package let database: Database
    var statements: ApplyStatements
    var touchTargets = TouchTargets()
    var digest: StateDigest
    package internal(set) var meta: Meta
    var outcomeLedger: OutcomeLedger
    /// Cached row counts of small tables, so that an unused feature costs no query.
    var standardsCount: Int64 = 0
    var subscriptionsCount: Int64 = 0
    var deliveriesCount: Int64 = 0
    var vectorsCount: Int64 = 0
    var nameKeysCount: Int64 = 0
    var mayHaveClaims = false
    var mayHaveSubtreePolicies = false
    var subtreeRules = SubtreeRules()
    /// nil until the store has the tables of feature level 3.
    var changeCounters: ChangeCounters?
    var retention = RetentionState()
    var streamChangesMax = ChangeLimits.countMax
    package internal(set) var evictions = Evictions()
    /// A cache by namespace, which is never iterated.
    var namespaceUsage: [[UInt8]: NamespaceUsage] = [:]
    /// Nil until it is first needed.
    var historySize: HistorySize?
    package internal(set) var peerProgress = PeerProgress()
    package internal(set) var agreedTime = AgreedTime()
    /// The log index of the last change to `leases`, or the applied index when this context was created.
    package internal(set) var lastLeaseChange: UInt64 = 0
    /// The version of the last write to `links`, or the current version when this context was created.
    package internal(set) var lastLinkVersion: UInt64 = 0
    package internal(set) var models = ModelState()
    package internal(set) var sites = Sites()
    package internal(set) var keys = KeyRing()
    package internal(set) var savedFleet = SavedFleet()
    /// No key that owns a subscription expires before this time.
    var subscriptionsCheckNanoseconds = Int64.min
    /// The last public key, signature and message that verified, cached because one write checks them several times.
    var lastValidSignature: [[UInt8]] = []
    /// The cost that `countRemoval` has counted for all commands of this context.
    var removedBytes = 0
    /// The row changes of this transaction, collected for the in-memory indexes.
    var changes: [RowChange] = []
    /// Saved by `finishBatch`, before COMMIT.
    package internal(set) var textChanges = TextIndexChanges()
    let textTailEntriesMax: Int
    /// Collects a batch's edits for `TextStatistics`. Nil while those are unused, or entries are applied a second time.
    package var textEdits: TextEdits?
    /// The rows that a batch writes and removes, for `TitleLookups`. Nil while entries are applied a second time.
    package var titleChanges: [TitleChange]?
    /// The namespaces that the current batch has written.
    package var written = WrittenNamespaces()
    /// The full-text index that will replace the current one, or nil unless stored rows are being migrated.
    var nextTextIndex: NextTextIndex?
    /// Whether pages of the replaced full-text index still have to be deleted.
    var hasOldTextIndex = false
    private var digests: [RecentDigests.Entry] = []
    /// Index of the entry being applied.
    private(set) var index: UInt64 = 0
    /// How far the version clock is ahead of the log index; see `VersionClock.swift`.
    var versionOffset: UInt64 = 0
    /// State machine time of the entry being applied, nanoseconds since 1970.
    var logTime: Int64 = 0
    package var entry = EntryState(time: 0)

    package init(database: Database, options: ApplyOptions) throws(StoreError) {
        self.database = database
        self.digest = StateDigest()
        self.meta = try Meta.read(database)
        database.schemaVersion = meta.schemaVersion
        self.statements = try ApplyStatements(database)
        self.outcomeLedger = try OutcomeLedger(database, options: options)
        self.textTailEntriesMax = options.textTailEntriesMax
        self.index = meta.applied.index
        self.logTime = meta.applied.logTimeNanoseconds
        textChanges = try TextIndexChanges(database)
        lastLeaseChange = index
        standardsCount = try database.integer("SELECT count(*) FROM standards")
        mayHaveSubtreePolicies = try database.integer("SELECT count(*) FROM standards WHERE instr(namespace, '**')") > 0
        subscriptionsCount = try database.integer("SELECT count(*) FROM subscriptions")
        deliveriesCount = try database.integer("SELECT count(*) FROM deliveries")
        vectorsCount = try database.integer("SELECT count(*) FROM vectors")
        if meta.has(.accessKeys) { keys = try KeyRing(database, index: index) }
        models = try ModelState(database)
        versionOffset = try database.versionOffset()
        lastLinkVersion = version
        sites = try Sites(database)
        savedFleet = try SavedFleet(database)
        subtreeRules = try SubtreeRules(database)
        if meta.has(.mergeAndAuthFixes) {
            mayHaveClaims = try database.integer("SELECT count(*) FROM title_claims") > 0
        }
        try loadChangeStreamState()
    }

    /// Creates a context on a read-only connection. It can evaluate policies, but lacks the counters to apply a command.
    package init(evaluatingOn database: Database) throws(StoreError) {
        self.database = database
        statements = try ApplyStatements(database)
        digest = StateDigest()
        meta = try Meta.read(database)
        outcomeLedger = OutcomeLedger(options: ApplyOptions())
        textTailEntriesMax = 0
        logTime = meta.applied.logTimeNanoseconds
        agreedTime = try Self.readAgreedTime(database)
        standardsCount = try database.integer("SELECT count(*) FROM standards")
        nameKeysCount = try database.integer("SELECT count(*) FROM name_keys")
        mayHaveSubtreePolicies = true
        savedFleet = try SavedFleet(database)
        subtreeRules = try SubtreeRules(database)
    }

    func loadChangeStreamState() throws(StoreError) {
        guard meta.has(.changeStream) else { return }
        let counters = try ChangeCounters(database)
        changeCounters = counters
        retention = try RetentionState(database)
        try loadCapacity()
        let removalCounts = peerProgress.removalCounts
        peerProgress = try PeerProgress(database, lastChange: counters.last)
        peerProgress.removalCounts = removalCounts
        agreedTime = try Self.readAgreedTime(database)
        nameKeysCount = try database.integer("SELECT count(*) FROM name_keys")
        try findTextIndexes()
    }

    /// Applies one entry. If this throws, the caller must roll back the whole transaction and discard this context.
    /// - Parameter decoded: the entry's command, if the caller has already decoded it.
    /// - Returns: the encoded outcome.
    package func apply(_ next: LogCommand, decoded: CommandEnvelope? = nil) throws(StoreError) -> [UInt8] {
        guard next.index == meta.applied.index + 1 else {
            throw StoreError(
                doing: "apply index \(next.index)",
                message: "the store is at index \(meta.applied.index); entries must follow without a gap")
        }
        guard next.term >= meta.applied.term else {
            throw StoreError(
                doing: "apply index \(next.index)",
                message: "its term \(next.term) is below the applied term \(meta.applied.term)")
        }
        index = next.index
        let envelope = decoded == nil ? try Self.decode(next) : decoded
        entry = EntryState(time: envelope?.timeNanoseconds ?? logTime)
        // After the first time agreement, a single node's clock no longer advances the store's time.
        if agreedTime.agreedRound == 0 { logTime = max(logTime, entry.time) }
        digest.begin(previous: meta.applied.digest, index: index, logTimeNanoseconds: logTime)
        var configuration = meta.applied.configuration
        if case .configuration(let level) = next.kind {
            configuration = try save(configuration: next.command)
            try migrate(toLevel: level)
        }
        let outcome = if let envelope { try execute(envelope) } else { OutcomeCodec.encode(.none) }
        meta.applied = AppliedState(
            index: index, term: next.term, digest: digest.finish(), logTimeNanoseconds: logTime,
            configuration: configuration)
        digests.append(RecentDigests.Entry(index: index, digest: meta.applied.digest))
        return outcome
    }

    /// Returns nil for a configuration or a no-op entry.
    private static func decode(_ entry: LogCommand) throws(StoreError) -> CommandEnvelope? {
        guard entry.kind == .command, !entry.command.isEmpty else { return nil }
        do { return try CommandCodec.decode(entry.command) } catch {
            throw StoreError(doing: "apply index \(entry.index)", message: "cannot decode its command: \(error)")
        }
    }

    /// Returns and clears the row changes collected since the last call.
    package func takeChanges() -> [RowChange] {
        defer { changes.removeAll(keepingCapacity: true) }
        return changes
    }

    /// Returns and clears the digests of the entries applied since the last call.
    package func takeDigests() -> [RecentDigests.Entry] {
        defer { digests.removeAll(keepingCapacity: true) }
        return digests.suffix(RecentDigests.countMax)
    }

    /// Stores a cluster configuration. It is written per entry rather than per batch, because it is rare and every
    /// configuration in a batch must go into the digest.
    private func save(configuration bytes: [UInt8]) throws(StoreError) -> StoredConfiguration {
        let statement = statements.updateConfiguration
        try statement.bind(1, Int64(bitPattern: index))
        try statement.bind(2, bytes)
        try statement.run()
        digest.configurationWritten(bytes)
        return StoredConfiguration(index: index, bytes: bytes)
    }

    /// Writes the state that is updated once per transaction: the full-text index and the counters.
    package func finishBatch() throws(StoreError) {
        try saveTextChanges()
        try meta.write(statements.updateMeta)
    }

    private func execute(_ envelope: CommandEnvelope) throws(StoreError) -> [UInt8] {
        written.add(command: envelope.command)
        // These run before the caller is set, so that their changes are not attributed to it.
        try expireOutcomes()
        try removeSubscriptionsOfInactiveKeys()
        entry.vectors = database.hasStandIn(for: .vectors) ? nil : envelope.vectors
        entry.caller = envelope.caller
        entry.options = envelope.options ?? CommandOptions()
        if let credential = envelope.credential { try require(level: credential.featureLevel) }
        // Authenticate before looking up stored outcomes, which a revoked key must not read.
        guard authenticate(envelope) else { return OutcomeCodec.encode(.refused(.notAdmitted, detail: "")) }
        if envelope.options != nil { try require(level: FeatureLevel.policyEnforcement) }
        if entry.options.intent != nil { try require(level: FeatureLevel.trustedTime) }
        if entry.options.needsHistoryFixes || envelope.leases.count > 1 {
            try require(level: FeatureLevel.historyFixes)
        }
        if !envelope.leases.isEmpty { try require(level: FeatureLevel.history) }
        guard let idempotency = envelope.idempotency else { return OutcomeCodec.encode(try outcome(of: envelope)) }
        let owned = meta.has(.policyEnforcement) ? idempotency.owned(by: envelope) : idempotency
        if let earlier = try earlierOutcome(idempotency, owned: owned, knowsOwner: envelope.options != nil) {
            return earlier
        }
        var namespace = fleet == nil ? nil : try namespaces(changedBy: envelope).first
        if case .eraseRecords(let erasure) = envelope.command, erasure.includesLabels { namespace = nil }
        let outcome = try outcome(of: envelope)
        let encoded = OutcomeCodec.encode(outcome)
        if outcome.isFinal, fleet == nil || !outcome.isAbsence {
            try saveOutcome(envelope.options == nil ? idempotency : owned, outcome: encoded, namespace: namespace)
        }
        return encoded
    }

    private func outcome(of envelope: CommandEnvelope) throws(StoreError) -> Outcome {
        if let refusal = try ownershipRefusal(of: envelope) { return refusal }
        return try guarded(by: envelope.leases) { () throws(StoreError) in
            try unlessRegistrationIsMissed(by: envelope.command) { () throws(StoreError) in
                if let refusal = try authorize(envelope.command) { return refusal }
                var applier = Applier(context: self)
                return try envelope.command.accept(&applier)
            }
        }
    }

    fileprivate func require(level: UInt16) throws(StoreError) {
        guard level > meta.featureLevel else { return }
        throw StoreError(
            doing: "apply index \(index)",
            message: "its command belongs to feature level \(level), which the cluster has not reached at this index")
    }
}

private struct Applier: CommandVisitor {
    let context: ApplyContext

    func visit<Definition: CommandDefinition>(_ typed: Definition) throws(StoreError) -> Outcome {
        try context.require(level: typed.requiredLevel)
        var command = typed
        if context.meta.has(.changeStream) { try command.normalizeNamespaces(in: context) }
        return try command.apply(in: context)
    }
}

/// A committed log entry, as passed to the store.
public struct LogCommand: Hashable, Sendable {
    public var index: UInt64
    public var term: UInt64
    public var kind: Kind
    /// An encoded `CommandEnvelope`, an encoded configuration, or empty for a no-op entry.
    public var command: [UInt8]

    /// Distinguishes commands from configuration entries.
    public enum Kind: Hashable, Sendable {
        case command
        /// A cluster configuration, which the store saves but never decodes. Its feature level determines which tables
        /// exist.
        case configuration(featureLevel: UInt16)
    }

    public init(index: UInt64, term: UInt64, kind: Kind = .command, command: [UInt8]) {
        self.index = index
        self.term = term
        self.kind = kind
        self.command = command
    }
}
