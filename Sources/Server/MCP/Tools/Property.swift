import JSON
import Operations

/// One argument in a tool's input schema.
///
/// Schemas stay simple, with a single type per argument and `items` on every array, because some clients drop tools
/// that use other features.
struct Property: Sendable {
    let name: String
    let type: String
    private(set) var schema: JSONValue
    private(set) var isRequired = false
    /// Whether the `core` profile, the short tool list, omits the argument from the schema. The argument is still
    /// accepted.
    private(set) var isAdvanced = false
    /// Whether any profile shows the argument in the schema.
    private(set) var isListed = true
    /// The values that are recognized in any letter case.
    private(set) var knownValues: [String] = []
    private(set) var allowsOtherValues = true
    /// Whether a string argument also takes a list.
    private(set) var acceptsList = false
    /// Whether a negative integer reaches the handler.
    private(set) var isSigned = false

    private init(_ name: String, type: String, _ summary: String?) {
        self.name = name
        self.type = type
        schema = JSONValue.object(JSONObject([("type", .string(type))])).adding(
            "description", summary.map { .string($0) })
    }

    static func text(_ name: String, _ summary: String? = nil) -> Property { Property(name, type: "string", summary) }
    static func object(_ name: String, _ summary: String? = nil) -> Property { Property(name, type: "object", summary) }
    static func integer(_ name: String, _ summary: String? = nil) -> Property {
        Property(name, type: "integer", summary)
    }
    static func number(_ name: String, _ summary: String? = nil) -> Property { Property(name, type: "number", summary) }

    static func flag(_ name: String, _ summary: String? = nil) -> Property {
        Property(name, type: "boolean", summary).or(false)
    }

    /// Creates a Boolean argument without a default in the schema, because the default depends on the node.
    static func optionalFlag(_ name: String, _ summary: String) -> Property { Property(name, type: "boolean", summary) }

    static func texts(_ name: String, _ summary: String? = nil) -> Property {
        Property(name, type: "array", summary).with("items", ["type": "string"])
    }

    static func choice(_ name: String, _ values: [String], _ summary: String? = nil) -> Property {
        text(name, summary).with("enum", .strings(values)).recognizing(values).changed { $0.allowsOtherValues = false }
    }

    static func limit(_ fallback: Int, max: Int) -> Property {
        integer("limit").or(.count(fallback)).with("maximum", .count(max))
    }

    static let id = text("id").required
    static let namespace = text("namespace")
    static let tier = choice("tier", Tier.allCases.map(\.name))
    static let priority = integer("priority").within(1, 10).changed { $0.isSigned = true }
    static let confidence = number("confidence").within(0.0, 1.0).advanced
    static let format = choice("format", ["json", "toon", "toon_compact"]).or("toon_compact")
    static let author = text("agent_id", "Filter by author.").advanced
    static let claimant = text("agent_id").unlisted
    static let signature = object("signature").unlisted
    static let tagFilter = text("tags", "One tag.").advanced.changed { $0.acceptsList = true }
    static let filter = object("filter", #"On metadata, such as {"user":"ann","year":{"$gte":2025}}."#)
    static let minScore = number("min_score", "Omit unrelated hits; use \(RecallQuery.usualMinScore).").within(0.0, 1.0)
    static let since = text("since", "Created at or after; RFC 3339.").advanced
    static let until = text("until", "Created at or before.").advanced
    static let subtree = flag("subtree", "Include the namespaces below.").advanced
    static let fullContent = flag("full_content", "Do not cut long texts.").advanced
    static let viewingNamespace = text("as_agent", "Only memories visible to this namespace.").advanced
    static let version = integer("expected_version", "From memory_get; fails if changed since.")
    static let versionAlias = integer("version").unlisted
    /// The error of a read that lacks a shard names this argument.
    static let partial = flag("partial").unlisted
    static let dryRun = flag("dry_run", "Only count.")
    static let lease = text("lease", "From memory_lease_acquire; fails if that lease has ended.")
    static let idempotencyKey = text("idempotency_key", "A retry with the same key takes effect once.").advanced

    var required: Property { changed { $0.isRequired = true } }
    var advanced: Property { changed { $0.isAdvanced = true } }
    var unlisted: Property { changed { $0.isListed = false } }
    var allowingOtherValues: Property { changed { $0.allowsOtherValues = true } }
    func recognizing(_ values: [String]) -> Property { changed { $0.knownValues = values } }
    func or(_ fallback: JSONValue) -> Property { with("default", fallback) }
    func within(_ low: JSONValue, _ high: JSONValue) -> Property { with("minimum", low).with("maximum", high) }
    func with(_ key: String, _ value: JSONValue) -> Property { changed { $0.schema = $0.schema.adding(key, value) } }

    private func changed(_ change: (inout Property) -> Void) -> Property {
        var property = self
        change(&property)
        return property
    }
}
