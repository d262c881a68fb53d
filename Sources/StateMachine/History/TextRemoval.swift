// Removes the copies of a memory's text that other tables hold, from feature level 9 on.
//
// A deletion removes the aliases and the copies in approval requests. A purge also drops the history and the copies in
// stored idempotency outcomes. An erasure does all of that for a memory in any state. None of them touches the files.

import JSON

extension PendingRow {
    /// Copies the title of a request to store from its payload to the indexed column `title`. An index on the expression
    /// is not possible, because SQLite 3.40 refuses JSON functions in a schema that is not trusted.
    static let indexTitleSQL = "UPDATE pending SET title = member_text(payload, '$.title') WHERE memory_id IS NULL"
    /// The same for its id and `stored_id`, from feature level 13 on. For a revert, that is the id of the removed memory.
    static let indexIDSQL = "UPDATE pending SET stored_id = member_text(payload, '$.id') WHERE memory_id IS NULL"
    /// Replaces a removed title or content. An empty text would not be valid in an export.
    package static let removedText = "(removed)"

    /// Returns the request without the memory's title, content, tags and metadata.
    func withoutText() throws(StoreError) -> PendingRow {
        var (command, options) = try request()
        var object = MetadataFields.object(payload) ?? JSONObject()
        // The scope decides who may see the request.
        var metadata = JSONObject()
        metadata[MetadataKey.scope] = object["metadata"]?[MetadataKey.scope]
        for key in ["title", "content"] where object[key] != nil { object[key] = .string(Self.removedText) }
        if object["tags"] != nil { object["tags"] = .array([]) }
        if object["metadata"] != nil { object["metadata"] = .object(metadata) }
        switch command.action {
        case .store(var store):
            store.title = Self.removedText
            store.content = Self.removedText
            store.tags = []
            store.metadata = metadata.text
            command.action = .store(store)
        case .update(var update):
            update.title = update.title.map { _ in Self.removedText }
            update.content = update.content.map { _ in Self.removedText }
            update.tags = update.tags.map { _ in [] }
            update.metadata = update.metadata.map { _ in metadata.text }
            if options.intent?.derivedTitle != nil { options.intent?.derivedTitle = Self.removedText }
            object["signature"] = nil
            command.action = .update(update)
        case .delete, .promote: break
        }
        var bytes = ByteWriter(capacity: 512)
        command.write(to: &bytes)
        options.write(to: &bytes)
        try token()?.write(to: &bytes)
        var row = self
        row.payload = object.text
        row.command = bytes.bytes
        return row
    }
}

extension ApplyContext {
    /// Call this after writing a request's payload, so that `removeCopies` finds the request.
    func indexTitle(ofRequest number: Int64) throws(StoreError) {
        guard meta.has(.history) else { return }
        let condition = " AND \(database.hasReadablePayload) AND number = ?1"
        _ = try rows(PendingRow.indexTitleSQL + condition, [.integer(number)]) { _ in }
        guard meta.has(.historyFixes) else { return }
        _ = try rows(PendingRow.indexIDSQL + condition, [.integer(number)]) { _ in }
    }

    /// Removes the aliases of a memory that is neither live nor archived, and its text from approval requests.
    /// - Parameters:
    ///   - isDeleted: an archived row with this id is only an earlier text, as a late approval or an import leaves.
    ///   - isErasing: undecided requests to store under one of the memory's titles are included, unless another memory
    ///     has that title now. An undecided revert of the memory is always included.
    func removeCopies(of id: String, last: Memory?, isDeleted: Bool = false, isErasing: Bool = false) throws(StoreError)
    {
        guard meta.has(.history), try isGone(id) || isDeleted && meta.has(.historyFixes) else { return }
        try removeAliases(of: id)
        guard try row("SELECT 1 FROM pending LIMIT 1", [], { _ in true }) != nil else { return }
        var numbers = try rows("SELECT number FROM pending WHERE memory_id = ?1", [.text(id)]) { $0.int64(0) }
        if meta.has(.historyFixes) {
            // The request for a revert can outlive the titles in the history.
            let reverts = try rows("SELECT number, namespace FROM pending WHERE stored_id = ?1", [.text(id)]) {
                (number: $0.int64(0), namespace: $0.text(1))
            }
            numbers += reverts.filter { isErasing || entry.auth.namespaces?.contains($0.namespace) != false }.map(
                \.number)
        }
        // A request to store names no id, so it is found by the titles that the memory has had.
        for (namespace, title) in try titles(of: id) + (last.map { [($0.namespace, $0.title)] } ?? []) {
            var isShared = false
            if meta.has(.historyFixes) {
                guard isErasing || entry.auth.namespaces?.contains(namespace) != false else { continue }
                if let last, MessageRow.isInbox(namespace) || title.hasSuffix(" (\(id))") {
                    numbers += try requests(creating: last, in: namespace, as: title, isErasing: isErasing)
                    isShared = !title.hasSuffix(" (\(id))")
                }
            }
            let takesUndecided = try memory(equivalentTo: namespace, title) == nil && isErasing
            for spelling in ComposedText.variants(of: title) {
                numbers += try rows(
                    """
                    SELECT number FROM pending WHERE namespace = ?1 AND title = ?2
                    AND (NOT ?5 AND (?3 OR status <> 'pending') OR member_text(payload, '$.id') = ?4)
                    """,
                    [
                        .text(namespace), .text(spelling), .integer(takesUndecided ? 1 : 0), .text(id),
                        .integer(isShared ? 1 : 0),
                    ]
                ) { $0.int64(0) }
            }
        }
        for number in Set(numbers).sorted() { try removeText(ofRequest: number) }
    }

    /// Finds the requests for a memory that may share the requested title with others, as messages share a subject. Its
    /// own title is then the beginning of that title, followed by its id.
    private func requests(
        creating memory: Memory, in namespace: String, as title: String, isErasing: Bool
    ) throws(StoreError) -> [Int64] {
        let suffix = " (\(memory.id))"
        let isSuffixed = title.hasSuffix(suffix)
        let start = String(decoding: title.utf8.dropLast(isSuffixed ? suffix.utf8.count : 0), as: UTF8.self)
        return try rows(
            """
            SELECT number FROM pending WHERE namespace = ?1 AND title BETWEEN ?2 AND ?3 AND (
                status = 'approved' AND decided_at = ?4
                OR (?5 OR status <> 'pending') AND instr(command, CAST(?6 AS BLOB))
                    AND member_text(payload, '$.content') = ?6)
            """,
            [
                .text(namespace), .text(start), .text(isSuffixed ? start + "\u{10FFFF}" : start),
                .text(memory.createdAt), .integer(isErasing ? 1 : 0), .text(memory.content),
            ]
        ) { $0.int64(0) }
    }

    /// Removes the text of the decided requests to store under the title that a rename or move gave up. Call this before
    /// the change loses its earlier memory, because nothing else connects those requests with the memory.
    func removeRequestTexts(precedingRename number: Int64) throws(StoreError) {
        guard let rename = try change(number), let before = rename.before else { return }
        if meta.has(.historyFixes), before.title.hasSuffix(" (\(before.id))") {
            let found = try requests(creating: before, in: before.namespace, as: before.title, isErasing: false)
            for request in found.sorted() { try removeText(ofRequest: request) }
        }
        for spelling in ComposedText.variants(of: before.title) {
            let requests = try rows(
                """
                SELECT number FROM pending WHERE namespace = ?1 AND title = ?2 AND number < ?3 AND status <> 'pending'
                ORDER BY number
                """, [.text(before.namespace), .text(spelling), .unsigned(rename.version)]
            ) { $0.int64(0) }
            for request in requests { try removeText(ofRequest: request) }
        }
    }

    /// Removes what earlier feature levels left behind: the history of purged memories, which a revert could otherwise
    /// bring back, and the aliases of removed ones.
    func removeEarlierCopies() throws(StoreError) {
        let entities = try rows("SELECT DISTINCT entity_id FROM aliases ORDER BY 1", []) { $0.text(0) }
        for id in entities where try isGone(id) { try removeAliases(of: id) }
        let purges = try rows(
            "SELECT id, number FROM changes WHERE kind = \(ChangeKind.purged.rawValue) ORDER BY number", []
        ) { ($0.text(0), $0.int64(1)) }
        for (id, purge) in purges where try isGone(id) {
            for number in try changeNumbers(of: id) where number < purge { try dropText(ofChange: number) }
        }
    }

    /// Removes an archived memory permanently, with its history. Call `removeText(fromOutcomesOf:)` afterwards.
    func purgeArchived(id: String) throws(StoreError) {
        let archived = try archivedRow(id)
        let memory = archived?.memory
        try remove(.archive, key: [.text(id)])
        try cleanUpAfterRemoval(of: id, in: memory?.namespace)
        if meta.has(.history), let memory {
            try removeCopies(of: id, last: memory)
            var isCopy = try self.memory(id: id) != nil
            if meta.has(.historyFixes), !isCopy, archived?.reason != ArchiveInfo.consolidatedReason {
                isCopy = try database.lastWrite(of: id)?.kind == .deleted
            }
            // An import can reuse the id of a memory that was deleted outside the key's namespaces. That history stays.
            var start: Int64 = 0
            for number in try changeNumbers(of: id, where: "kind = \(ChangeKind.deleted.rawValue)") {
                if let name = try change(number)?.namespace, entry.auth.namespaces?.contains(name) == false {
                    start = number
                }
            }
            for number in try changeNumbers(of: id) where number > start {
                // The archive may hold an earlier text of a live or deleted memory, whose other versions must stay.
                if isCopy, try change(number)?.before?.content.hasSameBytes(as: memory.content) != true { continue }
                try dropOwnText(ofChange: number)
            }
        }
        let isEarlierText = try self.memory(id: id) != nil && meta.has(.purgeMarksEarlierText)
        try record(.purged, id: id, detail: isEarlierText ? Change.earlierText : nil, subject: memory)
    }

    /// Drops the texts of a change that are in the caller's namespaces. A move has its title in one namespace, and its
    /// earlier memory in another.
    private func dropOwnText(ofChange number: Int64) throws(StoreError) {
        guard meta.has(.historyFixes), let own = entry.auth.namespaces, let change = try change(number) else {
            return try dropText(ofChange: number)
        }
        let ownsTitle = change.namespace.map { own.contains($0) } ?? true
        if change.before.map({ own.contains($0.namespace) }) ?? ownsTitle {
            try dropText(ofChange: number, keepsTitle: !ownsTitle)
        } else if ownsTitle {
            try update(Table.changes.view(key: ["number"], ["title"]), [.integer(number), .null])
        }
    }

    /// Returns the ids under which peers have a memory, or under which its removal has archived their texts.
    func mergedIDs(of id: String) throws(StoreError) -> [String] {
        let texts =
            try meta.has(.laterTextSurvivesDeletion)
            ? knownVersions(of: id).map { $0.contentFingerprint(under: id) } : []
        var ids = try otherIDs(of: id)
        let last = try lastState(of: id)
        for (namespace, title) in try titles(of: id) + (last.map { [($0.namespace, $0.title)] } ?? []) {
            let archived = try rows(
                "SELECT \(ArchivedMemory.columns) FROM archive WHERE namespace = ?1 AND title = ?2 ORDER BY id",
                [.text(namespace), .text(title)]
            ) { ArchivedMemory($0) }
            ids += archived.filter { row in
                // With these reasons, another text belongs to another memory that has had the title.
                row.reason == ArchiveInfo.removedHolderReason
                    || [ArchiveInfo.mergedReason, ArchiveInfo.laterTextReason].contains(row.reason)
                        && texts.contains(row.memory.contentFingerprint(under: id))
            }.map(\.memory.id)
        }
        var found: [String] = []
        for other in ids where other != id && !found.contains(other) {
            if try memory(id: other) == nil { found.append(other) }
        }
        return found
    }

    /// Removes a memory and every copy of its text, whether it is live, archived or deleted. The id of an approval
    /// request removes that request's text.
    /// - Returns: false if the store knows nothing about the id.
    func eraseText(of id: String) throws(StoreError) -> Bool {
        let request = try row("SELECT number, namespace FROM pending WHERE id = ?1", [.text(id)]) {
            (number: $0.int64(0), namespace: $0.text(1))
        }
        if let request {
            try removeText(ofRequest: request.number)
            var decision = Change(number: 0, kind: .decided, id: id, other: request.namespace)
            try database.locate(&decision)
            var erased = Change(number: 0, kind: .erased, id: id)
            erased.place = decision.place
            try append(erased)
            return true
        }
        let live = try memory(id: id)
        let archived = try archivedIDs(of: id)
        let place = try changeNumbers(of: id, where: "namespace IS NOT NULL").last.flatMap(change)?.place
        let isMentioned = try row(
            "SELECT 1 FROM aliases WHERE entity_id = ?1 UNION ALL SELECT 1 FROM pending WHERE memory_id = ?1",
            [.text(id)]
        ) { _ in true }
        let isDeleted = try hasTombstone(id)
        guard live != nil || !archived.isEmpty || place != nil || isMentioned != nil || isDeleted else { return false }
        let last = try lastState(of: id)
        try recordErasedTexts(of: id)
        if let live { try remove(live) }
        // Erase the requests before a purge drops the titles by which they are found.
        for archivedID in archived {
            let memory = try archivedRow(archivedID)?.memory
            try remove(.archive, key: [.text(archivedID)])
            try cleanUpAfterRemoval(of: archivedID, in: memory?.namespace)
            try removeCopies(of: archivedID, last: memory, isErasing: true)
        }
        // The deletion stops federation peers from sending the memory back.
        if try !hasTombstone(id) {
            if last == nil, let place, meta.has(.importKeepsErasures) {
                // A purge leaves no last state, and a move takes along only the deletions that have a place.
                var deletion = Change(number: 0, kind: .deleted, id: id, other: place.namespace)
                deletion.place = place
                try append(deletion)
            } else {
                try record(.deleted, id: id, other: last?.namespace, subject: last)
            }
        }
        try dropClaim(of: id)
        try removeCopies(of: id, last: last, isErasing: true)
        for number in try changeNumbers(of: id) { try dropText(ofChange: number) }
        try removeText(fromOutcomesOf: [id])
        var erased = Change(number: 0, kind: .erased, id: id)
        erased.place = last.map(Change.Place.init(of:)) ?? place
        try append(erased)
        return true
    }

    /// Removes the titles and texts of these memories from the stored idempotency outcomes. The outcomes stay, so that
    /// a retry is still not applied twice.
    func removeText(fromOutcomesOf ids: [String]) throws(StoreError) {
        guard meta.has(.history), !ids.isEmpty else { return }
        let removed = Set(ids.map { Array($0.utf8) })
        try rewriteOutcomes(of: OutcomeCodec.kindsWithText) { $0.withoutText { removed.contains(Array($0.utf8)) } }
    }

    private func isGone(_ id: String) throws(StoreError) -> Bool {
        if try isArchived(id) { return false }
        return try memory(id: id) == nil
    }

    private func removeAliases(of id: String) throws(StoreError) {
        let aliases = try rows("SELECT alias FROM aliases WHERE entity_id = ?1 ORDER BY 1", [.text(id)]) { $0.text(0) }
        for alias in aliases { try remove(.aliases, key: [.text(id), .text(alias)]) }
        if !aliases.isEmpty {
            for number in try changeNumbers(of: id, where: "kind = \(ChangeKind.aliased.rawValue)") {
                try dropText(ofChange: number)
            }
        }
    }

    /// Removes the text of an approval request. One that would write that text can no longer be approved.
    private func removeText(ofRequest number: Int64) throws(StoreError) {
        let found = try row("SELECT \(PendingRow.columns) FROM pending WHERE number = ?1", [.integer(number)]) {
            statement throws(StoreError) in try PendingRow(statement)
        }
        guard var row = try found?.withoutText() else { return }
        let isRejected = row.status == PendingRow.pending && row.action != .delete && row.action != .promote
        if isRejected {
            row.status = PendingRow.rejected
            row.decidedBy = entry.caller ?? StandardRow.owner
            row.decidedAt = Timestamp.text(nanoseconds: entry.time)
        }
        try update(.pending, row.values)
        try indexTitle(ofRequest: number)
        if isRejected { try record(.decided, id: row.id, other: row.namespace, detail: row.status) }
    }

    /// The id itself if it is archived, and the ids to which `saveToArchive` has moved its earlier texts.
    func archivedIDs(of id: String) throws(StoreError) -> [String] {
        let found = try rows(
            "SELECT id FROM archive WHERE id = ?1 OR (id > ?1 || '-' AND id < ?1 || '.') ORDER BY id DESC", [.text(id)]
        ) { $0.text(0) }
        let createdAt = try lastState(of: id)?.createdAt
        var copies: [String] = []
        for other in found {
            let suffix = other.utf8.dropFirst(id.utf8.count)
            guard suffix.allSatisfy({ $0 == UInt8(ascii: "-") || (0x30...0x39).contains($0) }) else { continue }
            // An imported id such as `note-2` is not a copy of `note`, unless both were created at the same time.
            let isSameAge = try archivedRow(other)?.memory.createdAt == createdAt
            if suffix.isEmpty || id.utf8.count == 36 || isSameAge { copies.append(other) }
        }
        return copies
    }

    private func lastState(of id: String) throws(StoreError) -> Memory? {
        if let live = try memory(id: id) { return live.memory }
        if let archived = try archivedRow(id) { return archived.memory }
        return try changeNumbers(of: id, where: "length(before) > 0").last.flatMap(change)?.before
    }

    /// The namespaces and titles that the history knows for a memory.
    private func titles(of id: String) throws(StoreError) -> [(String, String)] {
        var titles = try rows(
            "SELECT namespace, title FROM changes WHERE id = ?1 AND title IS NOT NULL GROUP BY +namespace, title "
                + "ORDER BY min(number)", [.text(id)]
        ) { ($0.text(0), $0.text(1)) }
        for number in try changeNumbers(of: id, where: "(detail = '\(Change.renamed)' OR kind <> 1)") {
            if let before = try change(number)?.before { titles.append((before.namespace, before.title)) }
        }
        return titles
    }

    func changeNumbers(of id: String, where condition: String = "1") throws(StoreError) -> [Int64] {
        try rows("SELECT number FROM changes WHERE id = ?1 AND \(condition) ORDER BY number", [.text(id)]) {
            $0.int64(0)
        }
    }

    func change(_ number: Int64) throws(StoreError) -> Change? {
        try row("SELECT \(database.changeColumns) FROM changes WHERE number = ?1", [.integer(number)]) {
            statement throws(StoreError) in try Change(statement)
        }
    }
}
