/// Removes every memory that matches all given conditions. A large removal takes several commands, called steps (see
/// `RemovalStep`).
public struct ForgetCommand: CommandDefinition {
    static let number: UInt8 = 29
    static let featureLevel = FeatureLevel.baseline

    public var namespace: String?
    public var tier: Tier?
    /// A full-text pattern. All of its words must match; below feature level 4, any one word is enough.
    public var pattern: String?
    public var archives: Bool
    public var at: String
    public init(namespace: String?, tier: Tier?, pattern: String?, archives: Bool, at: String) {
        self.namespace = namespace
        self.tier = tier
        self.pattern = pattern
        self.archives = archives
        self.at = at
    }

    var hasCondition: Bool { namespace != nil || tier != nil || pattern != nil }

    package func write(to writer: inout ByteWriter) {
        writer.optionalText(namespace)
        writer.optionalTier(tier)
        writer.optionalText(pattern)
        writer.byte(archives ? 1 : 0)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        namespace = try reader.optionalText("namespace")
        tier = try reader.optionalTier("tier")
        pattern = try reader.optionalText("pattern")
        archives = try reader.bool("archives")
        at = try reader.text("at")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        if let typed = namespace { namespace = try context.storedSpelling(typed) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.forget(self) }
}

extension ApplyContext {
    func forget(_ command: ForgetCommand) throws(StoreError) -> Outcome {
        var targets = try matches(of: command)
        let pageEnd = targets.count == laterRowsMax ? targets.last : nil
        if standardsCount > 0 || needsAuthorization || !entry.options.tags.isEmpty {
            let tags = Set(entry.options.tags.map { Array(ComposedText.of($0).utf8) })
            for number in exchange(&targets, with: []) {
                guard let memory = try memory(row: number)?.memory, try canSee(memory),
                    tags.isSubset(of: memory.tags.map { Array(ComposedText.of($0).utf8) })
                else { continue }
                if try isProtectedStandard(memory), memory.metadataObject[MetadataKey.governance] != nil { continue }
                if needsAuthorization, let refusal = try evaluate(forgetting: memory, by: callerName).refusal {
                    return refusal
                }
                targets.append(number)
            }
        }
        for number in targets where fleet?.move?.phase == .frozen {
            guard let namespace = try memory(row: number)?.memory.namespace, !mayChange(namespace) else { continue }
            return .refused(.frozen, detail: namespace)
        }
        if entry.options.isDryRun, meta.has(.historyFixes) {
            targets += try replacedRows(beside: targets)
            var ids: [String] = []
            for number in targets.firstMatches {
                ids += try rows("SELECT id FROM memories WHERE row = ?1", [.integer(number)]) { $0.text(0) }
            }
            return .matched(count: targets.count, ids: ids)
        }
        // Later steps compare `firstIndex` with versions.
        var cursor = entry.options.step?.cursor ?? RemovalCursor(firstIndex: version)
        var count = entry.options.isDryRun ? targets.count : 0
        for number in targets where !entry.options.isDryRun {
            if isStepFull { return .unfinished(count: count, cursor) }
            guard let row = try memory(row: number) else { continue }
            cursor.row = number
            countRemoval(of: row.memory)
            count += try 1 + forget(row, archives: command.archives, reason: "forget", at: command.at).count
        }
        guard let pageEnd else { return .counted(count) }
        cursor.row = pageEnd
        return .unfinished(count: count, cursor)
    }

    /// Returns the rows that do not match, but go with the texts that have replaced them.
    private func replacedRows(beside targets: [Int64]) throws(StoreError) -> [Int64] {
        guard intends(.followsV2) else { return [] }
        var replaced = Set<Int64>()
        for number in targets {
            guard let memory = try memory(row: number)?.memory else { continue }
            replaced.formUnion(try replacedTexts(of: memory).map(\.row))
        }
        return replaced.subtracting(targets).sorted()
    }

    private func matches(of command: ForgetCommand) throws(StoreError) -> [Int64] {
        var conditions: [String] = []
        var values: [Value] = []
        func require(_ condition: String, _ value: Value) {
            values.append(value)
            conditions.append(condition + " ?\(values.count)")
        }
        if let namespace = command.namespace {
            require("namespace =", .text(namespace))
        } else if meta.has(.policyEnforcement) {
            require("\(MessageRow.isNotMessageSQL) AND namespace <>", .text(AgentRow.namespace))
        }
        if let tier = command.tier { require("tier =", .integer(Int64(tier.rawValue))) }
        if let tag = entry.options.tags.first(where: {
            $0.utf8.allSatisfy { ASCII.isVisible($0) && !#""\"#.utf8.contains($0) }
        }
        ) {
            // This is only a prefilter that avoids reading most rows. Such a tag appears unescaped in the JSON column.
            values.append(.text(tag))
            conditions.append("instr(tags, ?\(values.count))")
        }
        if let pattern = command.pattern {
            // Flush this batch's pending text to the index first, so that the matches do not depend on batch
            // boundaries.
            try flushTextIndex()
            values.append(.text(textQuery(pattern).expression))
            conditions.append("row IN (SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?\(values.count))")
        }
        if let own = entry.auth.namespaces, command.namespace == nil, !isLaterStep {
            // The first step blocks all writes, so limit it to the key's namespaces instead of scanning every row.
            let listed = "row IN (\(own.selecting("row", from: "memories")))"
            conditions.append(command.pattern == nil ? listed : own.condition(on: "+namespace"))
            // SQLite numbers a bare `?` one higher than the highest parameter before it.
            for text in own.bounds { values.append(.text(text)) }
        }
        var table = "memories"
        if let cursor = entry.options.step?.cursor {
            require("row >", .integer(cursor.row))
            require("version <", .integer(Int64(clamping: cursor.firstIndex)))
            // Without an index, the later steps together scan the table once. With one, each step would sort all
            // remaining rows.
            table += " NOT INDEXED"
            if let namespace = command.namespace, try hasFewRows(namespace) {
                conditions.append("row IN (SELECT row FROM memories WHERE namespace = ?1)")
            }
        }
        values.append(.count(laterRowsMax ?? -1))
        let filter = conditions.joined(separator: " AND ") + ownershipCondition(orFrozen: true)
        return try rows("SELECT row FROM \(table) WHERE \(filter) ORDER BY row LIMIT ?\(values.count)", values) {
            $0.int64(0)
        }
    }

    /// Returns true if each step can afford to list the namespace, instead of scanning the rows of all others.
    private func hasFewRows(_ namespace: String) throws(StoreError) -> Bool {
        let sql = "SELECT row FROM memories WHERE namespace = ?1 LIMIT 1 OFFSET 16384"
        return try rows(sql, [.text(namespace)]) { $0.int64(0) }.isEmpty
    }

    private func textQuery(_ pattern: String) -> PhraseQuery {
        var text = pattern
        var join = FullTextQuery.Join.any
        if meta.has(.policyEnforcement) {
            // Search drops the words "not" and "or". Quoting keeps them, so that "not approved" does not match every
            // approved memory.
            let words = pattern.unicodeScalars.split { $0.properties.isWhitespace }
            text = words.map { "\"\(String($0))\"" }.joined(separator: " ")
            join = .all
        }
        return meta.hasWordIndex
            ? WordQuery.make(text, join: join, database.segmenter) : FullTextQuery.make(text, join: join)
    }
}
