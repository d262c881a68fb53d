/// The fields that recall filters on before it reads a row.
struct RowAttributes: Hashable {
    var namespace: String
    var tier: Tier
    /// The number of its `RowScope`.
    var scope: UInt8
    /// `created` and `expires` are `SortableTime` values, or nil if the text is absent or no timestamp.
    var created: UInt64?
    var expires: UInt64?
    var tags: [String]
    var version: UInt64
    var scoreBound = ScoreUpperBound()
    var author: String?
    /// False if it is not known.
    var isPlainNote = false
}

extension RowAttributes {
    init(_ memory: Memory, _ fields: MetadataFields) {
        namespace = memory.namespace
        tier = memory.tier
        scope = RowScope.number(fields.scope)
        author = fields.agentID
        created = SortableTime.pack(memory.createdAt)
        expires = memory.expiresAt.flatMap(SortableTime.pack)
        tags = memory.tags
        version = memory.version
        isPlainNote = memory.content.withRawBytes(ConversationTurns.isPlainNote)
        scoreBound = ScoreUpperBound(
            priority: Int64(memory.priority), accessCount: Int64(memory.accessCount), confidence: memory.confidence,
            updated: Timestamp.instant(memory.updatedAt))
    }
}
