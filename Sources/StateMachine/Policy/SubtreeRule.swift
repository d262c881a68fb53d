import JSON

/// An administrator's rule for a subtree: a policy that holds beside those of its namespaces, and the regions in which
/// it may be stored.
///
/// A standard is a memory, and so lives on one shard. Every shard of a fleet has all subtree rules.
public struct SubtreeRule: Hashable, Sendable {
    public static let countMax = 1_000
    public static let regionsMax = 64

    /// Whole segments in NFC, or empty for all namespaces.
    public var prefix: String
    public var policy: GovernancePolicy?
    /// Empty if the subtree may be stored anywhere.
    public var regions: [String] = []
    /// The agent that set the policy, and counts as its owner.
    public var author: String?

    public init(prefix: String) { self.prefix = prefix }

    public var pattern: String { prefix.isEmpty ? Grant.everywhere : prefix + "/**" }
    /// An empty rule is not stored.
    public var isEmpty: Bool { policy == nil && regions.isEmpty }

    /// Whether the subtree may be stored in a region. An unknown region is outside all.
    public func allows(region: String?) -> Bool { regions.isEmpty || region.map(regions.contains) ?? false }

    /// The prefixes whose rules hold in a namespace, innermost first.
    package static func prefixes(around namespace: String) -> [String] {
        NamespacePath.ancestors(ComposedText.of(namespace)) + [""]
    }

    /// The shards that own a part of the subtree.
    public func owners(in map: FleetMap) -> [String] { map.owners(within: prefix.isEmpty ? nil : prefix) }
}

extension SubtreeRule: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.text(prefix)
        writer.optionalText(policy?.json.text)
        writer.texts(regions)
        writer.optionalText(author)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        prefix = try reader.text("subtree", max: Subtree.prefixBytesMax)
        if let text = try reader.optionalText("policy") {
            do { policy = try GovernancePolicy(JSONValue.parse(text)) } catch {
                throw reader.failure("policy: invalid")
            }
            guard text.hasSameBytes(as: policy?.json.text ?? "") else { throw reader.failure("policy: not canonical") }
        }
        regions = try reader.texts("regions", countMax: Self.regionsMax, bytesMax: Shard.addressBytesMax)
        author = try reader.optionalText("author")
    }
}

/// All subtree rules at one log index.
public struct SubtreeRules: Sendable {
    private var byPrefix: [[UInt8]: SubtreeRule] = [:]

    init() {}

    package init(_ database: Database) throws(StoreError) {
        guard database.has(.fleet) else { return }
        for body in try database.rows("SELECT body FROM subtree_rules", [], { $0.blob(0) }) {
            let rule = try SubtreeRule(stored: body)
            self[rule.prefix] = rule
        }
    }

    var count: Int { byPrefix.count }

    /// Ordered by the bytes of the prefix.
    public var all: [SubtreeRule] { byPrefix.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value) }

    /// The rule for exactly this prefix, which is empty if there is none.
    public internal(set) subscript(prefix: String) -> SubtreeRule {
        get { byPrefix[Array(prefix.utf8)] ?? SubtreeRule(prefix: prefix) }
        set { byPrefix[Array(prefix.utf8)] = newValue.isEmpty ? nil : newValue }
    }

    package func filter(_ isIncluded: (SubtreeRule) -> Bool) -> SubtreeRules {
        var rules = self
        rules.byPrefix = byPrefix.filter { isIncluded($0.value) }
        return rules
    }

    /// Returns the rules that hold in a namespace, innermost first.
    package func over(_ namespace: String) -> [SubtreeRule] {
        guard !byPrefix.isEmpty else { return [] }
        return SubtreeRule.prefixes(around: namespace).compactMap { byPrefix[Array($0.utf8)] }
    }
}

extension ApplyContext {
    /// Stores a rule, or removes it if it is empty.
    func save(_ rule: SubtreeRule) throws(StoreError) {
        try removeIfPresent(.subtreeRules, key: [.text(rule.prefix)])
        if !rule.isEmpty { try insert(.subtreeRules, [.text(rule.prefix), rule.stored]) }
        subtreeRules[rule.prefix] = rule
    }
}
