import JSON

/// Recognizes the titles that `DerivedTitle` makes. It compares only bytes, so apply may use it.
package enum DerivedTitles {
    /// Twelve hexadecimal digits that identify a text.
    package static func hash(of text: String) -> String { hexadecimal(SHA256Digest.of(Array(text.utf8)).prefix(6)) }

    /// Whether this is the title that a memory was given for its text, and not one that was set since.
    package static func isRecorded(_ title: String, in metadata: JSONObject) -> Bool {
        metadata[MetadataKey.derivedTitle]?.stringValue.map { isDerived(title, fromTextWithHash: $0) } ?? false
    }

    /// Returns what the derived titles of a text begin with, given any title of it.
    static func start(of title: String, content: String) -> String {
        let mark = " #" + hash(of: content)
        guard !title.utf8.starts(with: content.utf8), let range = title.utf8.firstRange(of: mark.utf8) else {
            return content
        }
        return String(decoding: title.utf8[..<range.upperBound], as: UTF8.self)
    }

    static func isDerived(_ title: String, fromTextWithHash hash: String) -> Bool {
        let whole = Array(title.utf8)[...]
        let unnumbered = withoutSuffix(" (", 1, ")", whole) ?? withoutSuffix(" (", 36, ")", whole) ?? whole
        let bare = withoutSuffix(" #", 12, "", unnumbered) ?? unnumbered
        return [whole, unnumbered, bare].contains { stem in
            stem.reversed().starts(with: (" #" + hash).utf8.reversed())
                || Self.hash(of: String(decoding: stem, as: UTF8.self)) == hash
        }
    }

    /// Removes a suffix that has this many hexadecimal digits or dashes between two marks.
    private static func withoutSuffix(
        _ opening: String, _ count: Int, _ closing: String, _ title: ArraySlice<UInt8>
    ) -> ArraySlice<UInt8>? {
        let suffix = title.suffix(opening.utf8.count + count + closing.utf8.count)
        let digits = suffix.dropFirst(opening.utf8.count).prefix(count)
        guard digits.count == count, digits.allSatisfy("0123456789abcdef-".utf8.contains),
            suffix.elementsEqual(Array(opening.utf8) + digits + closing.utf8)
        else { return nil }
        return title.dropLast(suffix.count)
    }
}

/// Finds a memory by the derived title that it had before an edit, so that repeating an import or a chat does not bring
/// the old text back.
extension Database {
    private static let firstTitleStart = #""\#(MetadataKey.firstTitle)":""#
    private static let hasFirstTitleSQL = "instr(metadata, '\(firstTitleStart)') > 0"
    private static let firstTitleSQL =
        "substr(metadata, instr(metadata, '\(firstTitleStart)') + \(firstTitleStart.utf8.count), 12)"
    static let firstTitleIndex =
        "CREATE INDEX memories_first_title ON memories (namespace, \(firstTitleSQL)) WHERE \(hasFirstTitleSQL)"

    package func id(firstTitled title: String, in namespace: String) throws(StoreError) -> String? {
        guard has(.updateKeepsTitleMark) else { return nil }
        let sql = """
            SELECT id FROM memories INDEXED BY memories_first_title
            WHERE namespace = ?1 AND \(Self.firstTitleSQL) = ?2 AND \(Self.hasFirstTitleSQL) ORDER BY id LIMIT 1
            """
        return try row(sql, [.text(namespace), .text(DerivedTitles.hash(of: title))]) { $0.text(0) }
    }
}

/// **A derived title follows its text**, so that an edit leaves no word of the old text behind.
extension ApplyContext {
    /// Gives an updated memory the title of its new text, or else keeps the mark of its derived title.
    func deriveTitle(of updated: inout Memory, over old: Memory, by command: UpdateCommand) throws(StoreError) {
        // Clients also send back the title that they have read.
        guard meta.has(.updateKeepsTitleMark), !isReverting, updated.title.hasSameBytes(as: old.title) else { return }
        guard command.metadata != nil || command.rewrites(old) else { return }
        var fields = updated.metadataObject
        let before = old.metadataObject
        for key in [MetadataKey.derivedTitle, MetadataKey.firstTitle] { fields[key] = before[key] ?? fields[key] }
        // A signature covers the title.
        if let title = entry.options.intent?.derivedTitle, command.rewrites(old), command.signature == nil,
            try hasDerivedTitle(old)
        {
            let wanted = title + updated.detailsSuffix
            guard let free = try unusedTitle(wanted, in: updated.namespace, for: old.id, at: command.at) else { return }
            try freeTitle(updated.namespace, free, at: command.at, sparing: [old.id])
            updated.title = free
            fields[MetadataKey.derivedTitle] = .string(DerivedTitles.hash(of: updated.content))
            fields[MetadataKey.firstTitle] =
                before[MetadataKey.firstTitle] ?? .string(DerivedTitles.hash(of: old.title))
        }
        if fields != updated.metadataObject { updated.metadata = fields.text }
    }

    /// Returns the title to which a revert goes back. Another memory may have taken a derived one since.
    func title(revertingTo old: Memory, at: String) throws(StoreError) -> String {
        guard meta.has(.updateKeepsTitleMark), try hasDerivedTitle(old) else {
            return old.title
        }
        return try unusedTitle(old.title, in: old.namespace, for: old.id, at: at) ?? old.title
    }

    /// Returns the title, with a number or the id if another memory has it.
    func unusedTitle(_ title: String, in namespace: String, for id: String, at: String) throws(StoreError) -> String? {
        for suffix in [""] + Self.titleNumbers.map({ " (\($0))" }) + [" (\(id))"] {
            let holder = try titleHolder(namespace, title + suffix, at: at)
            if holder?.id.hasSameBytes(as: id) ?? true { return title + suffix }
        }
        return nil
    }

    private func hasDerivedTitle(_ memory: Memory) throws(StoreError) -> Bool {
        if DerivedTitles.isRecorded(memory.title, in: memory.metadataObject) { return true }
        guard DerivedTitles.isDerived(memory.title, fromTextWithHash: DerivedTitles.hash(of: memory.content)) else {
            return false
        }
        // `mneme store` marks no title, and below feature level 18 an update could drop the mark.
        if intends(.followsV2), memory.source == "cli" { return true }
        var isMarked = false
        try database.forEachVersion(of: memory.id, below: memory.version) { earlier in
            isMarked = DerivedTitles.isRecorded(memory.title, in: earlier.metadataObject)
            return !isMarked
        }
        return isMarked
            || (!memory.title.hasSameBytes(as: memory.content) && memory.title.utf8.contains(UInt8(ascii: "#")))
    }
}
