import JSON
import MnemeStore

/// Validation of links, agents, subscriptions, consolidations and imported rows.
///
/// Like the rest of `Validation`, these functions return an error message or nil, and never modify a value.
extension Validation {
    public static let relations = ["related_to", "supersedes", "contradicts", "derived_from"]
    public static let relationBytesMax = 64
    public static let agentTypeBytesMax = 64
    public static let consolidationMax = 100
    public static let aliasesMax = 1_000
    public static let archiveReasonBytesMax = 1_024
    static let eventsBytesMax = 1_024
    /// The event names that v0.6.3 declares. Like v0.6.3, this server sends only the first.
    private static let knownEvents = [Subscription.storeEvent, "memory_delete", "memory_promote", "*"]

    /// Returns an error message unless `relation` is a known link relation.
    public static func relation(_ relation: String) -> String? {
        if isBlank(relation) { return "relation cannot be empty" }
        if relation.utf8.count <= relationBytesMax, relations.contains(relation) { return nil }
        return "invalid relation '\(shortened(relation))': must be one of \(relations.joined(separator: ", "))"
    }

    /// Returns an error message if a link has an invalid ID or relation, or links a memory to itself.
    public static func link(_ key: LinkKey) -> String? {
        if let reason = id(key.sourceID) { return reason }
        if let reason = id(key.targetID) { return reason }
        if let reason = relation(key.relation) { return reason }
        if key.sourceID.utf8.elementsEqual(key.targetID.utf8) { return "cannot link a memory to itself" }
        return nil
    }

    /// Validates a timestamp.
    /// - Parameter text: A value from `BodyFields.storedTime`, which has already normalized any time that it could
    ///   parse.
    public static func timestamp(_ text: String, _ field: String) -> String? {
        guard text.utf8.count <= WrittenTime.bytesMax, Timestamp.instant(text) != nil else {
            return "\(field) is not valid RFC3339: '\(shortened(text))' (use \(WrittenTime.forms))"
        }
        return nil
    }

    /// Returns an error message if there are too many aliases or one is invalid.
    public static func aliases(_ aliases: [String]) -> String? {
        if aliases.count > aliasesMax { return "too many aliases (max \(aliasesMax))" }
        for alias in aliases {
            if alias.unicodeScalars.count > titleCharactersMax {
                return "alias '\(shortened(alias))' exceeds max length of \(titleCharactersMax) characters"
            }
            if hasControl(alias) { return "alias contains invalid characters" }
        }
        return nil
    }

    static func alias(_ alias: ImportedAlias) -> String? {
        id(alias.entityID) ?? aliases([alias.alias]) ?? timestamp(alias.createdAt, "created_at")
    }

    static func standard(_ standard: ImportedStandard) -> String? {
        namespace(standard.namespace) ?? id(standard.memoryID) ?? standard.parent.flatMap(namespace)
    }

    /// Splits a comma-separated list of events into trimmed, non-empty names.
    public static func eventNames(_ events: String) -> [String] {
        events.split(separator: ",").compactMap { WrittenText.trimmed(String($0)).nonEmpty }
    }

    static func events(_ events: String) -> String? {
        let names = eventNames(events)
        guard !names.isEmpty, events.utf8.count <= eventsBytesMax, !hasControl(events) else {
            return "events must be 1 to \(eventsBytesMax) bytes without control characters"
        }
        return names.first { !knownEvents.contains($0) }.map {
            "unknown event '\(shortened($0))': events must be among \(knownEvents.joined(separator: ", "))"
        }
    }

    /// Returns an error message unless `type` is `human`, `system` or a valid `ai:NAME`.
    public static func agentType(_ type: String) -> String? {
        if type.isEmpty { return "agent_type cannot be empty" }
        let isNamed = type == "human" || type == "system"
        let isModel =
            type.hasPrefix("ai:") && type.utf8.count > 3
            && type.utf8.dropFirst(3).allSatisfy { byte in
                ASCII.isVisible(byte)
                    && "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-".utf8
                        .contains(byte)
            }
        if type.utf8.count <= agentTypeBytesMax, isNamed || isModel { return nil }
        return "invalid agent_type '\(shortened(type))': must be human, system or ai:<name>"
    }

    /// Returns an error message if the reason is too long or contains control characters.
    public static func archiveReason(_ reason: String) -> String? {
        if reason.utf8.count > archiveReasonBytesMax {
            return "reason exceeds max length of \(archiveReasonBytesMax) bytes"
        }
        return hasControl(reason) ? "reason contains invalid characters" : nil
    }

    /// Returns an error message if a consolidation has too few or too many memories, or an invalid field.
    public static func consolidation(_ ids: [String], title: String, summary: String, namespace: String) -> String? {
        if ids.count < 2 { return "need at least 2 memory IDs" }
        if ids.count > consolidationMax { return "cannot consolidate more than \(consolidationMax) memories" }
        for (index, id) in ids.enumerated() {
            if let reason = Validation.id(id) { return reason }
            if ids[..<index].contains(where: { $0.utf8.elementsEqual(id.utf8) }) { return "duplicate memory ID: \(id)" }
        }
        if let reason = Validation.title(title) { return reason }
        if let reason = content(summary) { return reason }
        return Validation.namespace(namespace)
    }

    /// Validates an imported or synced row, including its timestamps and access count.
    ///
    /// - Parameter allowsAnySource: Accept any source, because the `mine` and `curator` commands of v0.6.3 write
    ///   sources that its API rejects. Also raises the tag and metadata limits, which merges in the original store may
    ///   have exceeded.
    public static func importedMemory(_ memory: Memory, allowsAnySource: Bool = false) -> String? {
        if let reason = id(memory.id) { return reason }
        if let reason = title(memory.title) { return reason }
        if let reason = allowsAnySource ? storedContent(memory.content) : content(memory.content) { return reason }
        if let reason = namespace(memory.namespace) { return reason }
        if allowsAnySource {
            if memory.source.utf8.count > sourceBytesMax || hasControl(memory.source) {
                return "source exceeds max length of \(sourceBytesMax) bytes or has invalid characters"
            }
        } else if let reason = source(memory.source) {
            return reason
        }
        if let reason = tags(memory.tags, countMax: allowsAnySource ? CommandLimits.tagsMax : tagsMax) { return reason }
        if let reason = priority(memory.priority) { return reason }
        if let reason = confidence(memory.confidence) { return reason }
        guard (0...1_000_000).contains(memory.accessCount) else {
            return "access_count must be between 0 and 1000000 (got \(memory.accessCount))"
        }
        if let reason = timestamp(memory.createdAt, "created_at") { return reason }
        if let reason = timestamp(memory.updatedAt, "updated_at") { return reason }
        if let text = memory.lastAccessedAt, let reason = timestamp(text, "last_accessed_at") { return reason }
        if let text = memory.expiresAt, let reason = expiresAt(text, nowNanoseconds: nil) { return reason }
        do {
            return metadata(
                try JSONValue.parse(memory.metadata), bytesMax: metadataBytesMax * (allowsAnySource ? 2 : 1))
        } catch {
            return "metadata must be a JSON object"
        }
    }
}
