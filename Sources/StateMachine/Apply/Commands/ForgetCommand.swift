/// This command removes every memory that matches all given conditions.
public struct ForgetCommand: CommandDefinition {
    static let number: UInt8 = 29
    static let featureLevel = FeatureLevel.baseline

    public var namespace: String?
    public var tier: Tier?
    /// Free text of which all words have to match; before feature level 4, any.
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

    func write(to writer: inout ByteWriter) {
        writer.optionalText(namespace)
        writer.optionalTier(tier)
        writer.optionalText(pattern)
        writer.byte(archives ? 1 : 0)
        writer.text(at)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        namespace = try reader.optionalText("namespace")
        tier = try reader.optionalTier("tier")
        pattern = try reader.optionalText("pattern")
        archives = try reader.bool("archives")
        at = try reader.text("at")
    }

    mutating func spellNamespaces(in context: ApplyContext) throws(StoreError) {
        if let typed = namespace { namespace = try context.spelled(typed) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.forget(self) }
}

extension ApplyContext {
    func forget(_ command: ForgetCommand) throws(StoreError) -> Outcome {
        var doomed = try matches(of: command)
        let pageEnd = doomed.count == laterRowsMax ? doomed.last : nil
        if standardsCount > 0 || isGuarded || !terms.tags.isEmpty {
            let tags = Set(terms.tags.map { Array(ComposedText.of($0).utf8) })
            for number in exchange(&doomed, with: []) {
                guard let memory = try memory(row: number)?.memory, try sees(memory),
                    tags.isSubset(of: memory.tags.map { Array(ComposedText.of($0).utf8) })
                else { continue }
                if try isKeptStandard(memory), memory.metadataObject["governance"] != nil { continue }
                if isGuarded, let refusal = try verdict(onSweeping: memory, by: asker).refusal { return refusal }
                doomed.append(number)
            }
        }
        var place = removalPlace
        for (count, number) in doomed.enumerated() where !terms.isDryRun {
            if isStepFull { return .unfinished(count: count, place) }
            guard let row = try memory(row: number) else { continue }
            place.row = number
            countRemoval(of: row.memory)
            try drop(
                row, archives: command.archives, reason: "forget", at: command.at,
                as: command.archives ? .archived : .deleted)
        }
        guard let pageEnd else { return .counted(doomed.count) }
        place.row = pageEnd
        return .unfinished(count: doomed.count, place)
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
        } else if meta.hasRules {
            require("\(MessageRow.isNoneSQL) AND namespace <>", .text(AgentRow.namespace))
        }
        if let tier = command.tier { require("tier =", .integer(Int64(tier.rawValue))) }
        if let tag = terms.tags.first(where: { $0.utf8.allSatisfy { ASCII.isVisible($0) && !#""\"#.utf8.contains($0) } }
        ) {
            // This only spares reading most rows. Such a tag stands in their JSON as it is.
            values.append(.text(tag))
            conditions.append("instr(tags, ?\(values.count))")
        }
        if let pattern = command.pattern {
            // The index has to hold what this batch wrote before: which rows match must not depend on its bounds.
            try writeText()
            values.append(.text(textQuery(pattern)))
            conditions.append("row IN (SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?\(values.count))")
        }
        if let own = admission.namespaces, command.namespace == nil, !isLaterStep {
            // All writes wait for the first step, which would otherwise read everybody's rows.
            let listed = "row IN (\(own.selecting("row", from: "memories")))"
            conditions.append(command.pattern == nil ? listed : own.condition(on: "+namespace"))
            // A bare `?` takes the number after the highest one before it.
            for text in own.bounds { values.append(.text(text)) }
        }
        var table = "memories"
        if let place = terms.step?.place {
            require("row >", .integer(place.row))
            require("version <", .integer(Int64(clamping: place.firstIndex)))
            // All later steps together walk the table once. Through an index each would sort all that is left.
            table += " NOT INDEXED"
        }
        values.append(.count(laterRowsMax ?? -1))
        let filter = conditions.joined(separator: " AND ")
        return try rows("SELECT row FROM \(table) WHERE \(filter) ORDER BY row LIMIT ?\(values.count)", values) {
            $0.int64(0)
        }
    }

    private func textQuery(_ pattern: String) -> String {
        var text = pattern
        var join = FullTextQuery.Join.any
        if meta.hasRules {
            // A search leaves out "not" and "or". In quotes they stay, so "not approved" does not take all that is.
            let words = pattern.unicodeScalars.split { $0.properties.isWhitespace }
            text = words.map { "\"\(String($0))\"" }.joined(separator: " ")
            join = .all
        }
        return meta.hasWords ? WordQuery.make(text, join: join, database.cutter) : FullTextQuery.make(text, join: join)
    }
}
