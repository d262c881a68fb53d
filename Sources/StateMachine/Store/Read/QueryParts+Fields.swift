/// The conditions on the fields of a memory, which only reads use.
extension QueryParts {
    mutating func requireFields(
        tier: Tier?, minPriority: Int?, since: String?, until: String?, tag: String?, agentID: String?
    ) {
        if let tier { require("memories.tier = ?", .integer(Int64(tier.rawValue))) }
        if let minPriority { require("memories.priority >= ?", .integer(Int64(minPriority))) }
        if let since { require("memories.created_at >= ?", .text(since)) }
        if let until { require("memories.created_at <= ?", .text(until)) }
        if let tag { requireTag(tag) }
        if let agentID { require("memories.agent_id = ?", .text(agentID)) }
    }

    mutating func requireMetadata(_ filter: ValueFilter?) {
        if let filter { require("filter_matches(?, memories.metadata)", .filter(filter)) }
    }

    /// Requires a tag, in any Unicode normalization form.
    mutating func requireTag(_ tag: String) {
        let variants = ComposedText.variants(of: tag)
        let placeholders = variants.map { _ in "?" }.joined(separator: ", ")
        require(
            "EXISTS (SELECT 1 FROM json_each(memories.tags) WHERE json_each.value IN (\(placeholders)))",
            with: variants.map { .text($0) })
    }
}
