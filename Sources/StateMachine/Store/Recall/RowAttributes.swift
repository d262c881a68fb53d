/// The fields that recall filters on before it reads a row.
struct RowAttributes: Hashable {
    var namespace: String
    var tier: Tier
    var scope: String
    var createdAt: String
    var expiresAt: String?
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
        scope = fields.scope
        author = fields.agentID
        createdAt = memory.createdAt
        expiresAt = memory.expiresAt
        tags = memory.tags
        version = memory.version
        isPlainNote = memory.content.withRawBytes(ConversationTurns.isPlainNote)
        scoreBound = ScoreUpperBound(
            priority: Int64(memory.priority), accessCount: Int64(memory.accessCount), confidence: memory.confidence,
            updatedAt: memory.updatedAt)
    }
}
