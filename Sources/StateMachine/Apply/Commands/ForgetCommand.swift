/// This command removes every memory that matches all given conditions.
public struct ForgetCommand: CommandDefinition {
    static let number: UInt8 = 29
    static let featureLevel = FeatureLevel.baseline

    public var namespace: String?
    public var tier: Tier?
    /// Free text of which any word matches.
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
        guard namespace != nil || tier != nil || pattern != nil else { throw reader.failure("forget: no condition") }
    }

    mutating func spellNamespaces(in context: ApplyContext) throws(StoreError) {
        if let typed = namespace { namespace = try context.spelled(typed) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.forget(self) }
}

extension ApplyContext {
    func forget(_ command: ForgetCommand) throws(StoreError) -> Outcome {
        var conditions: [String] = []
        var values: [Value] = []
        func require(_ condition: String, _ value: Value) {
            values.append(value)
            conditions.append(condition + " ?\(values.count)")
        }
        if let namespace = command.namespace { require("namespace =", .text(namespace)) }
        if let tier = command.tier { require("tier =", .integer(Int64(tier.rawValue))) }
        if let pattern = command.pattern {
            // The index has to hold what this batch wrote before: which rows match must not depend on its bounds.
            try writeText()
            values.append(
                .text(
                    meta.hasWords
                        ? WordQuery.make(pattern, join: .any, database.cutter)
                        : FullTextQuery.make(pattern, join: .any)))
            conditions.append(
                "row IN (SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?\(values.count))")
        }
        let matches = try rows(
            "SELECT row FROM memories WHERE \(conditions.joined(separator: " AND ")) ORDER BY row", values
        ) { $0.int64(0) }
        var count = 0
        for number in matches {
            guard let row = try memory(row: number) else { continue }
            if try isKeptStandard(row.memory), row.memory.metadataObject["governance"] != nil { continue }
            count += 1
            try drop(
                row, archives: command.archives, reason: "forget", at: command.at,
                as: command.archives ? .archived : .deleted)
        }
        return .counted(count)
    }
}
