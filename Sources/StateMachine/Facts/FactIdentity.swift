// Decides whether two memories are the same fact: they have the same namespace, text and details.

import JSON

/// The tags and metadata by which a caller tells equal texts apart, such as those of two users.
public struct FactDetails: Equatable, Sendable {
    /// The caller's own members.
    public let metadata: JSONObject
    private let tags: Set<[UInt8]>
    private let scope: JSONValue?

    public init(metadata all: JSONObject, tags: [String]) {
        let own = all.members.filter { MetadataKey.isDetail($0.key, value: $0.value) }
        metadata = JSONObject(own.map { ($0.key, $0.value) })
        self.tags = Set(tags.map { Array($0.utf8) })
        scope = all[MetadataKey.scope]
    }

    public init(_ memory: Memory) { self.init(metadata: memory.metadataObject, tags: memory.tags) }

    /// Whether a member has different values in the two, so that they may be about different users.
    /// - Parameter countsOccasions: Whether a ticket and the like count, as they do below feature level 18.
    public func contradicts(_ other: Self, countsOccasions: Bool = false) -> Bool {
        metadata.members.contains { member in
            other.metadata[member.key] ?? member.value != member.value
                && (countsOccasions || !MetadataKey.namesOccasion(member.key))
        }
    }

    /// Whether the two differ at most in the occasion on which a text was said. A user on one side only keeps them apart.
    package func areOfOneFact(with other: Self) -> Bool {
        let unshared = (metadata.members + other.metadata.members).map(\.key).filter {
            metadata[$0] == nil || other.metadata[$0] == nil
        }
        return tags == other.tags && scope == other.scope && !contradicts(other)
            && unshared.allSatisfy { MetadataKey.namesOccasion($0) || $0 == MetadataKey.role }
    }

    /// The details as feature level 13 compares them, or nil if there are none. Stored titles have their hash.
    fileprivate static func hashed(metadata: JSONObject, tags: [String]) -> [UInt8]? {
        let own = metadata.members.filter { MetadataKey.isHashedInTitle($0.key) }
        if own.isEmpty, tags.isEmpty { return nil }
        let sortedTags = tags.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        return Array((JSONObject(own.map { ($0.key, $0.value) }).text + TagsText.encode(sortedTags)).utf8)
    }

    /// Returns what follows a derived title, so that each fact with that text has a title of its own.
    /// - Parameter others: What else tells the facts apart, such as a date.
    package static func titleSuffix(metadata: JSONObject, tags: [String], and others: [JSONValue]) -> String {
        let details = (hashed(metadata: metadata, tags: tags) ?? []) + others.flatMap { $0.encoded() }
        return details.isEmpty ? "" : titleSuffix(details)
    }

    fileprivate static func titleSuffix(_ hashed: [UInt8]) -> String {
        " #" + hexadecimal(SHA256Digest.of(hashed).prefix(6))
    }
}

extension Memory {
    fileprivate var hashedDetails: [UInt8]? { FactDetails.hashed(metadata: metadataObject, tags: tags) }
    /// What follows the derived title of this memory's text.
    var detailsSuffix: String { FactDetails.titleSuffix(metadata: metadataObject, tags: tags, and: []) }
}

extension RememberCommand {
    /// The digest that the text has if it is new, and its title needs no number.
    package func expectedText(statedAt date: String?) -> TextDigest {
        TextDigest(title: store.title + store.titleSuffix(statedAt: date), content: store.content)
    }
}

extension StoreCommand {
    /// Returns what follows the derived title of a remembered text.
    func titleSuffix(statedAt date: String?) -> String {
        let sent = memory(version: 0)
        return FactDetails.titleSuffix(metadata: sent.metadataObject, tags: tags, and: date.map { [.string($0)] } ?? [])
    }
}

extension ApplyContext {
    /// The numbers that are appended to a title that is in use. The id is appended if those titles are in use too.
    static let titleNumbers = 2...9
    /// How long after `remember` a correction to that text counts as its second step.
    private static let followUpSeconds: Int64 = 600
    private static let followUpCandidatesMax = 64

    /// Finds the current memory of a fact. The title of a text with details ends with their hash, so that any number
    /// of users can have the same text in one namespace.
    func lookUp(textAndDetailsOf store: StoreCommand) throws(StoreError) -> (known: Memory?, freeTitle: String?) {
        let sent = store.memory(version: 0)
        let hashed = meta.has(.historyFixes) ? sent.hashedDetails : nil
        func matches(_ memory: Memory) -> Bool {
            if meta.has(.detailsSeparateFacts) { return FactDetails(memory) == FactDetails(sent) }
            return hashed == nil || memory.hashedDetails == hashed
        }
        // A correction has the plain title.
        let plain = try lookUp(textOf: store, where: matches)
        guard plain.known == nil, let hashed else { return plain }
        var detailed = store
        detailed.title += FactDetails.titleSuffix(hashed)
        return try lookUp(textOf: detailed, where: matches)
    }

    /// Finds the memory that a correction reuses: a permanent one of the same fact, or else the text that the caller
    /// has just remembered, after the corrected one, if its details do not contradict. That keeps its lifetime, so it
    /// is not used for a correction that is explicitly permanent.
    func memory(reusedBy correction: StoreCommand, of id: String) throws(StoreError) -> Memory? {
        var known = try lookUp(textAndDetailsOf: correction).known
        if known == nil, !meta.has(.correctionReusesOwnText) { known = try lookUp(textOf: correction).known }
        if let known, known.expiresAt == nil { return known }
        guard meta.has(.correctionReusesOwnText), let now = Timestamp.parse(correction.at) else { return nil }
        let recently = Timestamp.text(nanoseconds: Timestamp.adding(seconds: -Self.followUpSeconds, to: now))
        let since = max(recently, try memory(id: id)?.memory.createdAt ?? recently)
        let isPermanent = correction.expiresAt == nil && entry.options.hasExplicitExpiry(of: correction.id)
        let details = FactDetails(correction.memory(version: 0))
        // The range has the title, and the title with any suffix that begins with ` #` or ` (`.
        let ids = try rows(
            """
            SELECT id FROM memories INDEXED BY memories_title WHERE namespace = ?1 AND title >= ?2 AND title < ?2 || ' )'
            AND updated_at >= ?3 AND content = ?4 ORDER BY updated_at DESC, id LIMIT \(Self.followUpCandidatesMax)
            """, [correction.namespace, correction.title, since, correction.content].map { .text($0) }
        ) { $0.text(0) }
        for id in ids {
            guard let memory = try visibleMemory(id: id)?.memory, memory.hasSoleWriter(callerName),
                isPermanent ? memory.expiresAt == nil : memory.expiresAfter(correction.at),
                !FactDetails(memory).contradicts(details, countsOccasions: !meta.has(.correctionReachesCopies)),
                try successors(of: memory, at: correction.at).isEmpty
            else { continue }
            return memory
        }
        return nil
    }

    /// Looks under a derived title and its numbered forms for a current, visible memory with the same text.
    /// - Returns: that memory, or else the first of the titles that is free.
    private func lookUp(
        textOf store: StoreCommand, where matches: (Memory) -> Bool = { _ in true }
    ) throws(StoreError) -> (known: Memory?, freeTitle: String?) {
        var freeTitle: String?
        for suffix in [""] + Self.titleNumbers.map({ " (\($0))" }) + [" (\(store.id))"] {
            guard let holder = try titleHolder(store.namespace, store.title + suffix, at: store.at) else {
                freeTitle = freeTitle ?? store.title + suffix
                continue
            }
            var chains = try SuccessorChains(database, visibility: VisibilityScope(), now: store.at)
            let current = try visibleMemory(id: chains.chain(after: holder).last?.id ?? holder.id)?.memory
            if let current, current.content.hasSameBytes(as: store.content), matches(current) { return (current, nil) }
        }
        return (nil, freeTitle)
    }
}
