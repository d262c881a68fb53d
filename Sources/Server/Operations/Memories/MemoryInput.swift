// The input for creating or updating a memory: its fields, their defaults and the order of validation.

import JSON
import MnemeStore

/// The default TTL of each tier, used when a request sets no expiry.
public struct TimeToLive: Hashable, Sendable {
    /// The TTL in seconds. Nil means that memories of the tier do not expire.
    public var shortSeconds: Int64?
    public var midSeconds: Int64?
    public var longSeconds: Int64?
    public init(shortSeconds: Int64? = 21_600, midSeconds: Int64? = 604_800, longSeconds: Int64? = nil) {
        self.shortSeconds = shortSeconds
        self.midSeconds = midSeconds
        self.longSeconds = longSeconds
    }
    func seconds(_ tier: Tier) -> Int64? {
        switch tier {
        case .short: shortSeconds
        case .mid: midSeconds
        case .long: longSeconds
        }
    }
}

/// The fields of a memory to store, with their defaults.
public struct CreateInput: Sendable {
    public var title = ""
    public var content = ""
    public var tier = Tier.mid
    /// What the store requires of the memory that has this title.
    public var condition: TitleCondition?
    public var namespace = "global"
    public var tags: [String] = []
    public var priority = 5
    public var confidence = 1.0
    public var source = "api"
    /// An RFC 3339 expiry time, which takes precedence over `ttlSeconds`. If both are nil, the tier's default TTL
    /// applies.
    public var expiresAt: String?
    public var ttlSeconds: Int64?
    public var metadata = JSONValue.object(JSONObject())
    public var scope: String?
    /// When merging into a memory with the same title, replace priority and confidence instead of only raising them,
    /// and keep the existing source.
    public var replacesRank = false
    public var signature: MemorySignature?
    /// If set, a memory with the same title gets the fields as they are, except for those that these flags keep.
    public var keptFields: WriteIntent.Flags?

    public init() {}

    var hasExplicitExpiry: Bool { expiresAt != nil || ttlSeconds != nil }

    /// Returns the first validation error in the order that v0.6.3 checks fields, or nil if the input is valid.
    func validationError(at now: MemoryOperations.Moment) -> String? {
        if let reason = Validation.title(title) { return reason }
        if let reason = Validation.content(content) { return reason }
        if let reason = Validation.namespace(namespace) { return reason }
        if let reason = Validation.source(source) { return reason }
        if let reason = Validation.tags(tags) { return reason }
        if let reason = Validation.priority(priority) { return reason }
        if let reason = Validation.confidence(confidence) { return reason }
        if let expiresAt, let reason = Validation.expiresAt(expiresAt, nowNanoseconds: now.nanoseconds) {
            let isWellFormed = Validation.expiresAt(expiresAt, nowNanoseconds: nil) == nil
            guard isWellFormed, let disagreement = now.clockDisagreement else { return reason }
            return "\(reason): \(disagreement)"
        }
        if let ttlSeconds, let reason = Validation.ttlSeconds(ttlSeconds) { return reason }
        return Validation.metadata(metadata)
    }

    /// Builds the store command for this input.
    /// - Parameters:
    ///   - agentID: Overwrites `agent_id` in the metadata, unless nil.
    ///   - scope: Overwrites `scope` in the metadata, unless nil.
    func command(
        id: String, at now: MemoryOperations.Moment, timeToLive: TimeToLive, agentID: String?, scope: String?,
        _ caller: Caller
    ) -> StoreCommand {
        var object = caller.sanitized(metadata).objectValue ?? JSONObject()
        if let signature { object[MemorySignature.metadataKey] = signature.json }
        if let agentID { object["agent_id"] = .string(agentID) }
        if let scope { object["scope"] = .string(scope) }
        var expiry = expiresAt
        if expiry == nil, let seconds = ttlSeconds ?? timeToLive.seconds(tier) {
            let (nanoseconds, overflow) = now.ttlStartNanoseconds.addingReportingOverflow(seconds * 1_000_000_000)
            expiry = Timestamp.text(nanoseconds: overflow ? .max : nanoseconds)
        }
        return StoreCommand(
            id: id, tier: tier, namespace: namespace, title: title, content: content, tags: tags, priority: priority,
            confidence: confidence, source: source, at: now.text,
            expiresAt: expiry, metadata: object.text)
    }

    /// Sets the title that is derived from the content, and records that in the metadata.
    mutating func deriveTitle() {
        let derived = DerivedTitle(of: content)
        title = derived.text
        metadata = metadata.adding(MetadataKey.derivedTitle, .string(derived.hash))
    }
}

/// The fields to change in a memory. Nil fields are left unchanged.
public struct UpdateInput: Sendable {
    public var title: String?
    public var content: String?
    public var tier: Tier?
    public var namespace: String?
    public var tags: [String]?
    public var priority: Int?
    public var confidence: Double?
    public var expiresAt: String?
    /// Removes the expiry without changing the tier. Takes precedence over `expiresAt`.
    public var clearsExpiry = false
    public var metadata: JSONValue?
    /// A signature over the memory as it will be after the update.
    public var signature: MemorySignature?

    public init() {}

    var validationError: String? {
        if let title, let reason = Validation.title(title) { return reason }
        if let content, let reason = Validation.content(content) { return reason }
        if let namespace, let reason = Validation.namespace(namespace) { return reason }
        if let tags, let reason = Validation.tags(tags) { return reason }
        if let priority, let reason = Validation.priority(priority) { return reason }
        if let confidence, let reason = Validation.confidence(confidence) { return reason }
        if let expiresAt, let reason = Validation.expiresAt(expiresAt, nowNanoseconds: nil) { return reason }
        if let metadata, let reason = Validation.metadata(metadata) { return reason }
        return nil
    }

    /// Returns the command of an imported request for approval, or nil if a field is invalid.
    public func importedCommand(id: String, at: String) -> UpdateCommand? {
        validationError == nil ? command(id: id, at: at, expectedVersion: nil, Caller(permissions: .all)) : nil
    }

    func command(id: String, at: String, expectedVersion: UInt64?, _ caller: Caller) -> UpdateCommand {
        var command = UpdateCommand(
            id: id, title: title, content: content, tier: tier, namespace: namespace, tags: tags, priority: priority,
            confidence: confidence, expiresAt: clearsExpiry ? "" : expiresAt,
            metadata: metadata.map(caller.sanitized)?.objectValue?.text,
            at: at, expectedVersion: expectedVersion)
        if let signature { command.add(signature) }
        return command
    }
}
