// The rules that every `Table` declares. Moves read theirs. Export and erasure have their own code, which
// `TableRuleTests` compares with these rules.

/// What a move between shards does with the rows of a table.
enum MoveRule {
    /// The rows in which the column `by` holds the id of an item of this kind travel with that item. The `order` of an
    /// item's tables is part of the digest, so a new table comes last.
    case carried(with: ItemKind, by: String, order: Int)
    /// The rows travel with their item, but are found and written by its own code, because their keys are local.
    case converted
    /// Each shard derives the rows from those that it holds. Counters are raised to the source's; see `MoveCounters`.
    case derived
    /// The rows belong to the shard, to the fleet, or to federation, which a fleet refuses.
    case stays
}

/// Whether an export has the rows of a table.
enum ExportRule: Hashable {
    /// The rows are in the list of this name, and an import restores them.
    case list(String)
    /// The rows belong to this cluster, or an import derives them again.
    case omitted
}

/// What a table holds of a memory or record that is erased.
enum ErasureRule {
    /// Titles, contents, tags, metadata, aliases, keys or values, which an erasure removes.
    case text
    /// Vectors, whose rows an erasure removes.
    case vectors
    /// A title or key that marks the progress of a move or a large deletion. An erasure removes it, or, on a shard that
    /// does not own the item, the scrub at the end of the move does.
    case position
    /// At most ids and namespaces, which may stay.
    case nothing
}
